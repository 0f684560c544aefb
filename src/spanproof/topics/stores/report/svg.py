"""Pictures of histories as one SVG: what was asked and answered, and the lattice of levels.

Self-contained: no script, no font, no link. Light or dark as the reader has it, with tooltips.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.charts.document import diagram_frame
from spanproof.drawing.marks import MARGIN_PX
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.marks import text
from spanproof.findings import Verdict
from spanproof.findings.printable import printable
from spanproof.topics.stores.report import history_svg, lattice_svg, ring
from spanproof.topics.stores.report.model import Judged, alike, highest, promise, worth_telling
from spanproof.topics.stores.report.ring import rings
from spanproof.topics.stores.report.selection import AROUND, draw
from spanproof.topics.stores.report.sentences import (
    SIGNS,
    assumed,
    headline,
    overall,
    reason,
    summary,
)
from spanproof.topics.stores.report.style import STYLE
from spanproof.topics.stores.report.wording import extent

WIDTH_PX: Final = 1100
HISTORIES_MAX: Final = 30  # drawn; those that are violated first
_LINE_PX: Final = 17


def svg(
    histories: Sequence[Judged],
    *,
    why: Collection[str] = (),
    around: int = AROUND,
    width: int = WIDTH_PX,
) -> str:
    """The pictures below each other, `width` pixels wide and as high as they need.

    `why`: the levels whose evidence is drawn; without, those that are violated, or the strongest
    that holds. O(what is drawn).
    """
    shown = urgent(histories)[:HISTORIES_MAX]
    marks: list[str] = []
    y = 8.0
    for judged in shown:
        drawn, y = _history(judged, why, around, width, y)
        marks += drawn
        y += 26
    if n_more := len(histories) - len(shown):
        marks.append(text(Text(MARGIN_PX, y, f"… {n_more:,} more histories"), "st-dim"))
        y += 20
    title = f"{overall(histories).value}: {summary(histories)}"
    return diagram_frame(width, y, title, *marks, style=STYLE)


def urgent(histories: Sequence[Judged]) -> list[Judged]:
    """Those that are violated first, then those that nobody could decide."""
    first = (Verdict.VIOLATED, Verdict.UNKNOWN, Verdict.HOLDS)
    return sorted(histories, key=lambda judged: first.index(judged.verdict))


def told_of(judged: Judged, why: Collection[str] = ()) -> list[str]:
    """Levels whose evidence is worth a picture."""
    if known := [level for level in why if level in judged.answers]:
        return known
    return [levels[0] for levels in alike(judged, worth_telling(judged))] or highest(judged)[:1]


def _history(
    judged: Judged, why: Collection[str], around: int, width: int, top: float
) -> tuple[list[str], float]:
    sign = SIGNS[judged.verdict]
    room = int((width - 2 * MARGIN_PX) / CHARACTER_PX)
    head = fitted(f"{sign} {printable(judged.name)}: {headline(judged)}", int(room * 11 / 14))
    marks = [text(Text(MARGIN_PX, top + 12, head), "st-head")]
    marks.append(text(Text(MARGIN_PX, top + 32, fitted(extent(judged.history), room)), "st-dim"))
    y = top + 50
    for line in assumed([judged]):
        marks.append(text(Text(MARGIN_PX, y - 1, fitted(line, room)), "st-dim"))
        y += _LINE_PX
    for level in told_of(judged, why):
        drawn, y = evidence(judged, level, around, width, y)
        marks += drawn
        y += 16
    if len(judged.answers) == 1:
        return marks, y
    drawn, y = lattice_svg.draw(judged, width, y + 6)
    return [*marks, *drawn], y


def evidence(
    judged: Judged, level: str, around: int, width: int, top: float, *, titled: bool = True
) -> tuple[list[str], float]:
    """(a level's verdict in words and its operations drawn, where that ends)."""
    answer = judged.answers[level]
    marks, y = [], top
    if titled:
        style = "st-red" if answer.verdict is Verdict.VIOLATED else "st-name"
        cells = int((width - 2 * MARGIN_PX) / CHARACTER_PX)
        head = fitted(f"{answer.verdict.value} {level}: {promise(level, judged)}", cells - 2)
        marks.append(text(Text(MARGIN_PX, y + 8, head), style))
        y += _LINE_PX
        for line in _wrapped(reason(judged, level), cells):
            marks.append(text(Text(MARGIN_PX, y + 8, line)))
            y += _LINE_PX
    if found := rings(judged.history, answer.evidence):
        for each in found:
            drawn, y = ring.draw(each, width, y + 8)
            marks += drawn
        return marks, y
    drawing = draw(judged.history, answer, around=around)
    drawn, y = history_svg.draw(drawing, width, y + 6)
    marks += drawn
    for sentence in drawing.left_out:
        marks.append(text(Text(MARGIN_PX, y + 14, f"… {sentence}"), "st-dim"))
        y += _LINE_PX + 4
    return marks, y


def _wrapped(told: str, cells: int) -> Iterator[str]:
    """Lines no wider than that, broken between words; a longer word is cut."""
    line = ""
    for word in told.split():
        if line and cell_len(line) + 1 + cell_len(word) > cells:
            yield line
            line = ""
        line = f"{line} {fitted(word, cells)}".lstrip()
    if line:
        yield line
