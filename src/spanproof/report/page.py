"""What a page has room for: which traces it draws, as waterfalls and as space-time diagrams."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from spanproof.drawing.spacetime.diagram import Path, SpaceTimes
from spanproof.drawing.spacetime.model import SpaceTime
from spanproof.drawing.waterfall.bars import Drawer
from spanproof.drawing.waterfall.model import Drawing
from spanproof.findings import Finding
from spanproof.topics.speed.critical import Calls, calls_of, critical_rows
from spanproof.topics.speed.critical.paths import Segment

BARS_MAX: Final = 3000  # in one page: what a browser draws as SVG without a pause
BARS_A_TRACE_MAX: Final = 1000
STAYS_MAX: Final = 500  # spans in space-time diagrams: each costs a kilobyte of the page, or more
STAYS_A_TRACE_MAX: Final = 150


def drawings(drawer: Drawer, findings: Sequence[Finding]) -> tuple[Drawing, ...]:
    """The traces with findings, then others, as many as a page can hold.

    A trace that is cut keeps the spans that findings name and the spans above them. Traces with
    findings in which anything went from one process to another are space-time diagrams too.
    """
    by_trace: dict[int, list[Finding]] = defaultdict(list)
    for finding in findings:
        for trace in {int(drawer.order.identity.trace[row]) for row in finding.rows}:
            by_trace[trace].append(finding)
    wanted = [*by_trace, *(trace for trace in drawer.numbers if trace not in by_trace)]
    diagrams = _Diagrams(drawer) if by_trace else None
    drawn: list[Drawing] = []
    room = BARS_MAX
    for trace in wanted:
        if room <= 0:
            break
        drawing = drawer.draw(trace, by_trace[trace], min(room, BARS_A_TRACE_MAX))
        if diagrams is not None and by_trace[trace]:
            drawing = replace(drawing, spacetime=diagrams.draw(trace, by_trace[trace]))
        drawn.append(drawing)
        room -= len(drawing.bars)
    return tuple(drawn)


class _Diagrams:
    """Space-time diagrams while there is room for them."""

    def __init__(self, drawer: Drawer) -> None:
        self._drawer, self._room = drawer, STAYS_MAX
        self._of = SpaceTimes(drawer)
        self._calls: Calls = calls_of(drawer.order.identity)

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
