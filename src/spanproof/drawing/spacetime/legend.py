"""What stands below a space-time diagram: its signs explained, its violations told.

Decides which signs occur. A picture may be looked at where no tooltips are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from textwrap import wrap
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.charts.shapes import box, line, titled
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.layout import MARGIN_PX, Arrow
from spanproof.drawing.spacetime.marks import arrow, text
from spanproof.drawing.spacetime.model import Message, SpaceTime
from spanproof.drawing.spacetime.sentences import violation
from spanproof.findings.durations import plural
from spanproof.order.relations import Relation

TOLD_MAX: Final = 8
_ROW_PX: Final = 18
_SIGN_PX: Final = 30


class _Sign(NamedTuple):
    told: str
    draw: Callable[[float, float], str]  # at the left, the middle


def style_of(message: Message) -> str:
    """The classes of an arrow: what it is, and whether that is assumed."""
    kind = {Relation.SYNC_END: "answer", Relation.LINK_START: "link", Relation.LINK_END: "link"}
    told = "wrong" if message.wrong else kind.get(message.relation, "call")
    return f"st-{told}" + (" st-assumed" if message.grade == "assumed" else "")


def below(diagram: SpaceTime, width: int, top: float) -> tuple[list[str], float]:
    """(markup from `top` on, where the picture ends)."""
    marks, y = [], top + 20
    x = float(MARGIN_PX)
    for sign in _signs(diagram):
        length = _SIGN_PX + cell_len(sign.told) * CHARACTER_PX + 18
        if x > MARGIN_PX and x + length > width:
            x, y = float(MARGIN_PX), y + _ROW_PX
        marks += [sign.draw(x, y), text(Text(x + _SIGN_PX, y, sign.told), "st-dim")]
        x += length
    room = int((width - 2 * MARGIN_PX) / CHARACTER_PX)
    y += 4
    for told, style in _told(diagram):
        for part in wrap(told, room, subsequent_indent="  ", max_lines=3, placeholder=" …"):
            y += _ROW_PX
            marks.append(text(Text(MARGIN_PX, y, fitted(part, room)), style))
    return marks, y + 16


def _told(diagram: SpaceTime) -> Iterator[tuple[str, str]]:
    wrong = [message for message in diagram.messages if message.wrong]
    for message in wrong[:TOLD_MAX]:
        yield f"✗ {violation(diagram, message)}", "st-red"
    if len(wrong) > TOLD_MAX:
        yield f"… {plural(len(wrong) - TOLD_MAX, 'more violation')}: see the arrows", "st-dim"
    for sentence in diagram.left_out:
        yield f"… {sentence}", "st-dim"


def _signs(diagram: SpaceTime) -> Iterator[_Sign]:
    """Those that occur, in the order in which a reader meets them."""
    right = {(m.relation, style_of(m)) for m in diagram.messages if not m.wrong}
    for relation, told in (
        (Relation.PARENT_START, "call"),
        (Relation.CLOCK, "message"),
        (Relation.SYNC_END, "answer (assumed)"),
        (Relation.LINK_START, "link (assumed)"),
        (Relation.LINK_END, "link of a receive"),
    ):
        styles = [style for kind, style in right if kind is relation]
        if styles:
            yield _Sign(told, _arrow(styles[0]))
    if any(message.wrong for message in diagram.messages):
        yield _Sign("violation", _arrow("st-wrong"))
    if diagram.path:
        yield _Sign("critical path", lambda x, y: line(x, y, x + 22, y, "st-path"))
    if diagram.folds:
        yield _Sign("nothing happens: not to scale", tear)
    if any(stay.error for stay in diagram.stays):
        yield _Sign("status: error", lambda x, y: text(Text(x + 8, y, "!")))
    if any(stay.elsewhere for stay in diagram.stays):
        yield _Sign("span of another trace", _faint)
    if any(stay.missing_parent for stay in diagram.stays):
        yield _Sign("parent not in the data", lambda x, y: line(x, y - 5, x + 20, y + 5, "st-far"))


def _arrow(style: str) -> Callable[[float, float], str]:
    return lambda x, y: "".join(arrow(Arrow(x, y - 5, x + 22, y + 5, bent=False, told=None), style))


def _faint(x: float, y: float) -> str:
    return titled("", box(x, y - 5, 22, 10, "st-bar", 0), style="st-s0 st-else")


def tear(x: float, y: float) -> str:
    """Two torn edges, as folds have them."""
    return "".join(line(x + at, y - 6, x + at, y + 6, "st-tear st-far") for at in (6, 16))
