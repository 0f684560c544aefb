"""Tables and judges → a report."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Literal

import numpy as np
import numpy.typing as npt

from spanproof.drawing.waterfall.bars import Drawer, SpanLines, TraceLine
from spanproof.drawing.waterfall.model import Drawing
from spanproof.findings import CODES, Finding, Judgement, Severity, Verdict
from spanproof.findings.durations import plural, unread
from spanproof.order import Order, build
from spanproof.recording.assumptions import Groups, vouched_for
from spanproof.recording.files import Paths
from spanproof.recording.history_mappings import read_mappings
from spanproof.recording.inputs import Input
from spanproof.recording.rules import normalised
from spanproof.recording.tables import describe, in_our_names, readings_of, table_of
from spanproof.report.model import CheckResult, Report, Told
from spanproof.report.page import drawings
from spanproof.report.registry import CHECKS
from spanproof.report.subject import FINDINGS_MAX, NOTHING_KNOWN, Subject, Threads, chosen
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.topics.threads.pictures.selection import drawings_of


def check(
    source: Paths | Table,
    *,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    names: str | None = None,
    only: str | Iterable[str] = (),
    trust: str | Iterable[str] = (),
    same_clock: Groups = (),
    model: Literal["constant", "drift"] = "constant",
    threads: Threads = NOTHING_KNOWN,
    fail_on: Severity = Severity.ERROR,
    limit: int | None = FINDINGS_MAX,
    draw: bool = False,
    told: Callable[[str], None] | None = None,
) -> Report:
    """Judge the traces of files, directories and globs, or of a table: `spanproof check`.

    `only` names checks or finding codes (several by commas, or as a list); `trust` names kinds of
    assumed edges that hold here ("sync-end", "link-start"), `same_clock` clocks that are one
    ("web,db", or a list of such groups); with `model="drift"` clocks may gain or lose up to 500
    ppm, and that is no contradiction; `threads` is what is known of recorded threads;
    `fail_on` is the least severity that makes a check violated; `limit` bounds the findings
    listed of one code (None: all), never the counts; `log_regex` is as in `read`; `names` is a file
    that says which names mean ours (else `spanproof.toml`, if it is there); `draw` adds the
    drawings that a page wants; `told` hears what is being done.
    Raises UsageError for unknown names, TraceError for input that cannot be read whole.
    """
    checks, codes = chosen(only)
    mappings = read_mappings(names)
    vouched = vouched_for(trust, same_clock, model)
    say = told or (lambda _what: None)
    readings = readings_of(
        source, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    readings = in_our_names(readings, names)
    identities = [identify(reading.table) for reading in readings]
    inputs = tuple(map(describe, readings, identities))
    bounds = np.cumsum([reading.table.resources.num_rows for reading in readings])
    if len(identities) != 1:
        identities = [identify(Table.concat(reading.table for reading in readings))]
    recorded = [(r.path, r.execution) for r in readings if r.execution is not None]
    logs = Logs.concat([reading.logs for reading in readings])
    metrics = Metrics.concat([reading.metrics for reading in readings])
    del readings
    identity, touched = normalised(identities.pop())
    say(f"ordering {len(identity.table):,} spans")
    order = build(identity, vouched=vouched)
    subject = Subject(order, recorded, threads, mappings, logs, metrics)
    judgements = list(subject.judgements(checks, codes, limit, say))
    lines = SpanLines(order)
    findings = sorted(
        (finding for judgement in judgements for finding in judgement.findings),
        key=lambda finding: -finding.severity,
    )
    of_threads = any("execution" in CHECKS[finding.check].needs for finding in findings)
    results = tuple(_result(judgement, inputs, fail_on) for judgement in judgements)
    counts: dict[str, int] = {}
    for judgement in judgements:
        counts |= judgement.counts
    return Report(
        verdict=Verdict.of([result.verdict for result in results]),
        inputs=inputs,
        normalisation={t.rule: t.count for t in touched},
        checks=results,
        counts=counts,
        figures={k: v for judgement in judgements for k, v in judgement.figures.items()},
        findings=tuple(_told(f, order, lines, inputs, bounds) for f in findings),
        drawings=drawings(Drawer(order, lines), findings) if draw else (),
        threads=drawings_of(subject.executions, findings) if draw and of_threads else (),
        n_traces=order.identity.n_traces,
        fail_on=fail_on,
    )


def traces(
    path: str,
    *,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> Iterator[TraceLine]:
    """The traces of a file, those with findings first, a line each: `spanproof show --list`."""
    drawer, findings = judged(
        path, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    return drawer.traces(findings)


def waterfall(
    path: str,
    trace_id: str = "",
    *,
    room: int | None = None,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> tuple[Drawing, int]:
    """One trace with its findings, and how many traces there are: `spanproof show`.

    `trace_id` may be the first digits of an id; without it, the trace with the worst
    findings is drawn, else the first; at most `room` spans of it, those that findings name
    among them. Raises as `check`, UsageError where no trace fits.
    """
    drawer, findings = judged(
        path, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    chosen, mine = one_trace(drawer, findings, trace_id)
    return drawer.draw(chosen, mine, room), drawer.order.identity.n_traces


def one_trace(
    drawer: Drawer, findings: Sequence[Finding], trace_id: str
) -> tuple[int, list[Finding]]:
    """(the number of the trace that is asked for, the findings in it).

    That whose id begins with the text; without one, that of the first finding, else the first.
    """
    trace = drawer.order.identity.trace
    worst = None if trace_id or not findings else int(trace[findings[0].rows[0]])
    chosen = drawer.find(trace_id) if worst is None else worst
    return chosen, [f for f in findings if any(trace[row] == chosen for row in f.rows)]


def judged(
    source: Paths | Table | Order,
    *,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> tuple[Drawer, list[Finding]]:
    """What draws the traces of a file, a table or an order, and every finding, the worst first."""
    if isinstance(source, Order):
        order, n_unread = source, 0
    else:
        table, n_unread = table_of(
            source, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
        )
        order = build(normalised(identify(table))[0])
    judgements = list(Subject(order).judgements(limit=None))
    findings = sorted((f for j in judgements for f in j.findings), key=lambda f: -f.severity)
    return Drawer(order, SpanLines(order), n_unread), findings


def verdict_of(
    judgement: Judgement, fail_on: Severity = Severity.ERROR, *, whole: bool = True
) -> Verdict:
    """Violated by a finding of at least that severity; else unknown if anything was lacking."""
    if any(_severity(judgement, code) >= fail_on for code in judgement.counts):
        return Verdict.VIOLATED
    return Verdict.UNKNOWN if judgement.lacking or not whole else Verdict.HOLDS


def _severity(judgement: Judgement, code: str) -> Severity:
    """The worst of the code's findings; where not all are listed, what the code says."""
    listed = [finding.severity for finding in judgement.findings if finding.code == code]
    return max(listed) if len(listed) == judgement.counts[code] else CODES[code].severity


def _result(judgement: Judgement, inputs: Sequence[Input], fail_on: Severity) -> CheckResult:
    left_out = sum(len(i.left_out) for i in inputs)
    verdict = verdict_of(judgement, fail_on, whole=not left_out)
    told = [
        f"{plural(n, 'time')} {CODES[code].title}" for code, n in sorted(judgement.counts.items())
    ]
    match verdict:
        case Verdict.VIOLATED:
            reason = "; ".join(filter(None, [*told, judgement.lacking]))
        case Verdict.UNKNOWN if judgement.lacking:
            reason = judgement.lacking
        case Verdict.UNKNOWN:
            reason = unread(left_out)
        case Verdict.HOLDS:
            reason = f"nothing against it in {_amount(judgement.covered)}"
            reason += f" (warnings: {'; '.join(told)})" if told else ""
    row = CHECKS[judgement.check]
    return CheckResult(
        check=row.name,
        question=row.question,
        verdict=verdict,
        sound=row.sound,
        complete=row.complete,
        covered={**judgement.covered, "left_out": left_out},
        reason=reason,
    )


def _amount(covered: dict[str, Any]) -> str:
    """How much a check saw: spans, log records, metric points, or the events of threads."""
    nouns = ("log_record", "span", "event", "point")
    noun = next((noun for noun in nouns if covered.get(noun + "s")), "span")
    return plural(int(covered.get(noun + "s", 0)), noun.replace("_", " "))


def _told(
    finding: Finding,
    order: Order,
    lines: SpanLines,
    inputs: Sequence[Input],
    bounds: npt.NDArray[np.int64],
) -> Told:
    evidence = dict(finding.evidence)
    if len(inputs) > 1 and finding.rows:
        resource = int(order.identity.resource[finding.rows[0]])
        evidence["input"] = inputs[int(np.searchsorted(bounds, resource, side="right"))].path
    if CHECKS[finding.check].about and (stacks := lines.stacks(finding.rows)):
        evidence["stacks"] = stacks
    return Told(
        code=finding.code,
        severity=finding.severity,
        message=finding.message,
        trace_id=lines.trace_id(finding.rows[0]) if finding.rows else "",
        spans=tuple(lines(row) for row in finding.rows),
        evidence=evidence,
    )
