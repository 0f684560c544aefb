"""Paths, or a table → what the metrics say, as a report."""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import Unpack

from spanproof.errors import NotATraceError, UsageError
from spanproof.findings.durations import unread
from spanproof.findings.printable import printable
from spanproof.recording import Options, Recording, Source
from spanproof.topics.metrics.judge import judge
from spanproof.topics.metrics.report import MetricsReport
from spanproof.topics.metrics.summaries import QUANTILES, STEPS_MAX, summaries

FINDINGS_MAX = 10  # of one code
SHOWN = 3  # names, where none is the one asked for


def metric_report(
    source: Source,
    *,
    by: Sequence[str] | None = (),
    names: Sequence[str] = (),
    quantiles: Sequence[float] = QUANTILES,
    steps_max: int = STEPS_MAX,
    traces: str | None = None,
    **options: Unpack[Options],
) -> MetricsReport:
    """Summarise the metrics in files, directories and globs, or in a table, with a row for each
    metric.

    - `by`: make one row for each combination of values of these attributes of points or resources.
      With None, make one row for each series.
    - `names`: patterns of the metrics to include, such as "http.*".
    - `quantiles`: the quantiles to report.
    - `steps_max`: the most steps in a time series of the report.
    - `traces`: a file for spans that time the aggregation, with and without vector instructions.

    Raises TraceError as `check` does, and if there are no metrics.
    """
    recording = Recording.of(source, **options)
    metrics = recording.metrics
    if not metrics.n_points:
        raise NotATraceError(
            "there are no metric points", "", "run spanproof info FILE to see its contents"
        )
    if traces is not None:
        from spanproof.topics.metrics.aggregations import record_aggregations

        record_aggregations(metrics, traces, only=names)
    recording.how.announce(f"aggregating {metrics.n_points:,} points")
    rows, over = summaries(metrics, by=by, quantiles=quantiles, steps_max=steps_max)
    judgement = judge(recording, limit=FINDINGS_MAX)
    wanted = [row for row in rows if not names or any(fnmatchcase(row.name, n) for n in names)]
    if rows and not wanted:
        known = sorted({row.name for row in rows})
        raise UsageError(
            f"no metric is called {' or '.join(names)}",
            f"there are {len(known):,}, such as {', '.join(map(printable, known[:SHOWN]))}",
        )
    findings = [
        finding
        for finding in judgement.findings
        if not names or any(fnmatchcase(finding.evidence["metric"], n) for n in names)
    ]
    return MetricsReport(
        points=metrics.n_points,
        series=int(judgement.covered["series"]),
        repeated=int(judgement.covered["repeated"]),
        begin_unix_ns=over.begin_ns,
        end_unix_ns=over.end_ns,
        metrics=tuple(wanted),
        findings=tuple(findings),
        findings_left_out=0 if names else sum(judgement.counts.values()) - len(findings),
        lacking=unread(len(recording.left_out)) if recording.left_out else "",
    )
