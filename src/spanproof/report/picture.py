"""A recording → one of its traces with its findings: a space-time diagram, or a waterfall."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Unpack

from spanproof.calls.waits import waits_of
from spanproof.diagnosis.causes import fold_causes
from spanproof.drawing.spacetime.diagram import SPANS_MAX, SpaceTimes
from spanproof.drawing.spacetime.picture import Picture
from spanproof.drawing.spacetime.svg import WIDTH_PX
from spanproof.drawing.waterfall.bars import Drawer, TraceLine
from spanproof.drawing.waterfall.model import Drawing
from spanproof.errors import UsageError
from spanproof.findings import Finding
from spanproof.findings.durations import unread
from spanproof.recording import Options, Recording, Source
from spanproof.recording.files import can_look_up
from spanproof.report.assembly import drop_own_evidence
from spanproof.report.failures import concerns
from spanproof.report.judging import run_checks
from spanproof.rules.check import Check
from spanproof.topics.registry import add_checks
from spanproof.topics.speed.critical import Until, calls_of, critical_rows


def draw(
    source: Source,
    trace: str = "",
    *,
    axis: str | None = None,
    spans_max: int = SPANS_MAX,
    critical_path: Until | None = "root",
    width: int = WIDTH_PX,
    checks: Check | str | Iterable[Check | str] = (),
    **options: Unpack[Options],
) -> Picture:
    """Draw a trace as a space-time diagram with its violations marked, as `spanproof draw` does.

    The source is a file, a table or an order. A notebook shows the result as SVG, and `print` shows
    it as text.

    - `trace`: a prefix of a trace id. By default the trace with the worst findings is drawn, or
      else the first.
    - `axis`: "time" or "logical". With None, time is used if the spans have times.
    - `critical_path`: mark the critical path to this end ("root" or "last"), or None.
    - `spans_max`: the most spans to draw, including those in findings and on the critical path. The
      picture states what it leaves out.
    - `checks`: your own checks, whose findings are marked too.

    Raises UsageError and TraceError as `check` does, and UsageError if no trace matches.
    """
    drawer, findings = _judged(_open(source, trace, options), checks)
    chosen, mine = _one_trace(drawer, findings, trace)
    identity = drawer.order.identity
    path = []
    if critical_path:
        segments = critical_rows(waits_of(calls_of(identity)).calls, chosen, until=critical_path)
        # No span shows the time in flight.
        path = [(one.row, one.start_ns, one.end_ns) for one in segments if not one.waits]
    diagram = SpaceTimes(drawer).draw(
        *drawer.rows(chosen), mine, axis=axis, spans_max=spans_max, path=path
    )
    if drawer.n_unread:
        diagram = replace(diagram, left_out=(*diagram.left_out, unread(drawer.n_unread)))
    return Picture(diagram=diagram, n_traces=identity.n_traces, width=width)


def traces(
    source: Source, *, checks: Iterable[str] = (), **options: Unpack[Options]
) -> Iterator[TraceLine]:
    """The traces of a file, those with findings first, a line each: `spanproof show --list`."""
    drawer, findings = _judged(Recording.of(source, **options), checks)
    return drawer.traces(findings)


def waterfall(
    source: Source,
    trace_id: str = "",
    *,
    room: int | None = None,
    group: bool = False,
    checks: Iterable[str] = (),
    **options: Unpack[Options],
) -> tuple[Drawing, int]:
    """One trace, chosen as in `draw`, and how many there are: `spanproof show`.

    At most `room` bars, first the spans that findings name or that failed. With `group`, equal
    siblings share a bar.
    """
    recording = _open(source, trace_id, options).in_spans
    drawer, findings = _judged(recording, checks)
    chosen, mine = _one_trace(drawer, findings, trace_id)
    drawing = drawer.draw(chosen, mine, room, labels=recording.labels, group=group)
    return drawing, recording.identity.n_traces


def _open(source: Source, trace_id: str, options: Options) -> Recording:
    """Of a server's store only that trace is read, if the index can find it."""
    if not isinstance(source, Recording) and can_look_up(source, trace_id):
        return Recording(source, trace=trace_id, **options)
    return Recording.of(source, **options)


def _judged(
    recording: Recording, own: Check | str | Iterable[Check | str]
) -> tuple[Drawer, list[Finding]]:
    """What draws its traces, and every finding about spans, causes first.

    Raises UsageError if a user's check goes wrong, since a picture cannot say so.
    """
    registry, recording = add_checks(own), recording.in_spans
    skipped = {"status"}  # pictures mark errors themselves
    if any(one.found_at and ":" in one.object for one in recording.mappings):
        skipped.add("consistency")  # it would refuse to import code from settings that nobody named
    checks = [
        name
        for name, check in registry.checks.items()
        if check.signal == "traces" and name not in skipped and concerns(check, recording)
    ]
    judgements = recording.run(run_checks(recording, checks, None, registry=registry))
    for each in judgements:
        if each.stopped_by == "mistake":
            raise UsageError(f"{each.check}: {each.lacking}")
    findings = [f for f in fold_causes(judgements, registry).findings if f.rows]
    drawer = Drawer(recording.order, registry.list_codes(), len(recording.left_out))
    return drawer, drop_own_evidence(findings, registry)


def _one_trace(
    drawer: Drawer, findings: Sequence[Finding], trace_id: str
) -> tuple[int, list[Finding]]:
    """(the number of the trace that is asked for, the findings in it).

    That whose id begins with the text; without one, that of the first finding, else the first.
    """
    trace = drawer.order.identity.trace
    worst = None if trace_id or not findings else int(trace[findings[0].rows[0]])
    chosen = drawer.find(trace_id) if worst is None else worst
    return chosen, [f for f in findings if any(trace[row] == chosen for row in f.rows)]
