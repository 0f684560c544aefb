"""A ring of transactions, each of which must come before the next: why no order explains them.

Decides what is in the picture, and draws it as SVG and in characters. Refuses to know how the ring
was found: its steps stand in the evidence, with rows "before" and "after", the "kind" of the
dependency and its "key".
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from rich.cells import cell_len
from rich.text import Text as Line

from spanproof.drawing.charts.shapes import box, titled
from spanproof.drawing.marks import MARGIN_PX, way
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.marks import text
from spanproof.findings.printable import printable
from spanproof.history import History, Transactions
from spanproof.topics.stores.report.wording import call

STEPS_MAX: Final = 12  # drawn of one ring
_RINGS_MAX: Final = 3
_BOX_PX: Final = 22
_STEP_PX: Final = 56
_LEFT_PX: Final = 40  # room for the way back


class Step(NamedTuple):
    """A transaction, and by what it is before the next one."""

    told: str
    how: str
    why: str


def rings(history: History | Transactions, evidence: Mapping[str, Any]) -> list[list[Step]]:
    """Those that the evidence tells of; the middle of a long one is left out."""
    found = [evidence["cycle"]] if "cycle" in evidence else evidence.get("cases", [])
    return [_ring(history, steps) for steps in found[:_RINGS_MAX]]


def _ring(history: History | Transactions, steps: list[dict[str, Any]]) -> list[Step]:
    ring = [
        Step(
            call(history, step["before"], 200),
            printable(" ".join(str(step[name]) for name in ("kind", "key") if name in step), 40),
            printable(str(step.get("why", "")), 400),
        )
        for step in (steps if len(steps) <= STEPS_MAX else [*steps[: STEPS_MAX - 1], steps[-1]])
    ]
    if n_more := len(steps) - len(ring):
        ring.insert(-1, Step(f"… {n_more:,} more", "", ""))
    return ring


def lines(ring: list[Step], width: int) -> Iterator[Line]:
    """A transaction a line, and between two why the one is before the other."""
    for i, step in enumerate(ring):
        last = i == len(ring) - 1
        sign = "┏▶ " if not i else "┗━ " if last else "┃  "
        yield Line.assemble((sign, "red"), fitted(step.told, max(width - 3, 20)))
        yield Line(f"{'   ' if last else '┃  '}  {'↑' if last else '↓'} {step.how}", "red")


def draw(ring: list[Step], width: int, top: float) -> tuple[list[str], float]:
    """(the ring's marks from `top` on, where it ends)."""
    left, right = MARGIN_PX + _LEFT_PX, width - MARGIN_PX
    cells = int((right - left - 16) / CHARACTER_PX)
    marks, y = [], top
    for i, step in enumerate(ring):
        told = fitted(step.told, cells)
        size = cell_len(told) * CHARACTER_PX + 16
        middle = y + _BOX_PX / 2
        shape = box(left, y, size, _BOX_PX, "cs-bar cs-core", 3)
        marks.append(titled(step.told, shape, text(Text(left + 8, middle, told))))
        if i < len(ring) - 1:
            down = way([(left + 20, y + _BOX_PX), (left + 20, y + _STEP_PX)], "cs-link")
            how = text(Text(left + 30, y + (_BOX_PX + _STEP_PX) / 2, step.how), "st-red")
            marks.append(titled(step.why, down, how))
            y += _STEP_PX
    back = MARGIN_PX + 8
    points = [(left, y + _BOX_PX / 2), (back, y + _BOX_PX / 2), (back, top + _BOX_PX / 2)]
    home = way([*points, (left, top + _BOX_PX / 2)], "cs-link")
    marks.append(
        titled(ring[-1].why, home, text(Text(back, y + _BOX_PX + 10, ring[-1].how), "st-red"))
    )
    return marks, y + _BOX_PX + 18
