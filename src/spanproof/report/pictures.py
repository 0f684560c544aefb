"""The pictures of a report's page: of a whole recording, or of the traces that findings name."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from operator import add
from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Finding
from spanproof.order import build
from spanproof.recording import Recording
from spanproof.recording.steps import collect
from spanproof.report.model import Report
from spanproof.table import Table

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

_EXAMPLES_MAX: Final = 5  # findings of each code whose traces are fetched from the parts
_TRACE_SPANS_MAX: Final = 5000


def draw_recording(recording: Recording, findings: Sequence[Finding], report: Report) -> Report:
    """The report with all that its page shows."""
    from spanproof.report.html import describe_report
    from spanproof.topics.threads.pictures.selection import drawings_of

    recording.how.announce("drawing")
    of_threads = {name for name, check in report.registry.checks.items() if check.draws_threads}
    if any(finding.check in of_threads for finding in findings):
        report = replace(report, threads=drawings_of(recording.executions, findings))
    report = add_overview(recording, report)
    return replace(report, documents=describe_report(report, recording, is_whole=True))


def add_overview(recording: Recording | Parted, report: Report) -> Report:
    """The report with the table of operations and the flame graph of its page."""
    from spanproof.topics.speed.critical.overview import analyse_overview

    return replace(report, overview=recording.run(analyse_overview()))


def fetch_examples(parted: Parted, findings: Sequence[Finding]) -> Table:
    """The traces of the first findings of each code, but for very large ones."""
    from spanproof.findings import Judgement
    from spanproof.table.parts import merged_by_position

    examples = Judgement.of("", findings, _EXAMPLES_MAX).findings
    positions = np.array([row for finding in examples for row in finding.rows], np.int64)
    if not positions.size:
        return Table.empty()
    return merged_by_position(parted.run(collect(partial(_keep_traces, positions), add)))


def draw_examples(spans: Table, report: Report) -> Report:
    """The same, with only the traces of `fetch_examples`."""
    from spanproof.report.html import describe_report

    recording = Recording(build(spans), config=False)
    return replace(report, documents=describe_report(report, recording))


def _keep_traces(positions: Int64, part: Recording) -> list[Table]:
    from spanproof.table.parts import compacted, take

    rows, trace = part.find_rows(positions), part.identity.trace + 1
    if not (rows >= 0).any():
        return []
    sizes = np.bincount(trace)
    wanted = np.zeros(sizes.size, np.bool_)
    wanted[trace[rows[rows >= 0]]] = True
    wanted &= sizes <= _TRACE_SPANS_MAX
    return [compacted(take(part.spans, np.flatnonzero(wanted[trace])))]
