"""`Report.drawings`: which traces it has room for, as waterfalls and as space-time diagrams."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from spanproof.calls.paths import Segment
from spanproof.calls.waits import waits_of
from spanproof.drawing.spacetime.diagram import Path, SpaceTimes
from spanproof.drawing.spacetime.model import SpaceTime
from spanproof.drawing.waterfall.bars import Drawer
from spanproof.drawing.waterfall.model import Drawing
from spanproof.findings import Finding
from spanproof.table.views import values
from spanproof.topics.speed.critical import Calls, calls_of, critical_rows
from spanproof.vocabulary.otlp import StatusCode

BARS_MAX: Final = 3000  # in one report
BARS_A_TRACE_MAX: Final = 1000
STAYS_MAX: Final = 500  # spans in space-time diagrams
STAYS_A_TRACE_MAX: Final = 150
_EXAMPLE_ROWS_MAX: Final = 5
_ERRORS_MAX: Final = 50  # that a trace keeps where it is cut


def drawings(drawer: Drawer, findings: Sequence[Finding]) -> tuple[Drawing, ...]:
    """As many traces as fit: those with the example of a cause, with other findings,
    with errors, then the rest.

    A trace that is cut keeps the spans that findings name, errors, and the spans above them. Traces
    with findings in which anything went from one process to another are space-time diagrams too.
    """
    from spanproof.drawing.waterfall.contents import SpanContents  # `draw` needs only `along`

    trace_of = drawer.order.identity.trace
    by_trace: dict[int, list[Finding]] = defaultdict(list)
    for finding in findings:
        for trace in dict.fromkeys(int(trace_of[row]) for row in finding.rows):
            by_trace[trace].append(finding)
    examples: dict[int, list[int]] = defaultdict(list)
    for row in _examples(findings):
        examples[int(trace_of[row])].append(row)
    failed = values(drawer.order.table.spans.column("status_code")) == StatusCode.ERROR
    marked = failed.copy()
    marked[[row for finding in findings for row in finding.rows]] = True
    contents = SpanContents(drawer.order.table, marked)
    diagrams = _Diagrams(drawer) if by_trace else None
    drawn: list[Drawing] = []
    room = BARS_MAX
    for trace in dict.fromkeys([*examples, *by_trace, *trace_of[failed].tolist(), *drawer.numbers]):
        if room <= 0:
            break
        rows = drawer.rows(trace)[0]
        n_shares = max(len(examples) - len(drawn), 0) + 1  # each example to come, and the rest
        drawing = drawer.draw(
            trace,
            by_trace[trace],
            min(max(room // n_shares, 1), BARS_A_TRACE_MAX),
            above_all=[*examples.get(trace, ()), *rows[failed[rows]][:_ERRORS_MAX].tolist()],
            contents=contents,
        )
        if diagrams is not None and by_trace[trace]:
            drawing = replace(drawing, spacetime=diagrams.draw(trace, by_trace[trace]))
        drawn.append(drawing)
        room -= len(drawing.bars)
    return tuple(drawn)


def _examples(findings: Sequence[Finding]) -> list[int]:
    """The first rows of the first finding of each cause."""
    first: dict[str, Finding] = {}
    for finding in findings:
        if not finding.explained_by:
            first.setdefault(finding.code, finding)
    return [row for finding in first.values() for row in finding.rows[:_EXAMPLE_ROWS_MAX]]


class _Diagrams:
    """Space-time diagrams while there is room for them."""

    def __init__(self, drawer: Drawer) -> None:
        self._drawer, self._room = drawer, STAYS_MAX
        self._of = SpaceTimes(drawer)
        self._calls: Calls = waits_of(calls_of(drawer.order.identity)).calls

    def draw(self, trace: int, findings: Sequence[Finding]) -> SpaceTime | None:
        if self._room <= 0:
            return None
        diagram = self._of.draw(
            *self._drawer.rows(trace),
            findings,
            spans_max=min(self._room, STAYS_A_TRACE_MAX),
            path=along(critical_rows(self._calls, trace)),
        )
        if not diagram.messages:
            return None
        self._room -= len(diagram.stays)
        return diagram


def along(segments: Iterable[Segment]) -> Path:
    """The path as diagrams want it: without what was in flight, which no span shows."""
    return [(s.row, s.start_ns, s.end_ns) for s in segments if not s.waits]
