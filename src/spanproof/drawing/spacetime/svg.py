"""A space-time diagram as SVG: a line a process, time to the right, messages as slanted arrows.

Decides what covers what; layout.py says where everything lies. Self-contained: no script, no
font, no link, and no ids that several pictures on one page would share. Light or dark as the
reader has it, with tooltips.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.document import diagram_frame
from spanproof.drawing.charts.palette import N_SERIES
from spanproof.drawing.charts.shapes import box, circle, line, number, titled
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.layout import BAR_PX, INSTANT_PX, MARGIN_PX, Bar, Layout, layout
from spanproof.drawing.spacetime.legend import below, style_of
from spanproof.drawing.spacetime.marks import Drawn, arrow, text
from spanproof.drawing.spacetime.model import SpaceTime, Stay
from spanproof.drawing.spacetime.sentences import about_message, about_stay, description, heading
from spanproof.drawing.spacetime.style import STYLE
from spanproof.findings.printable import printable

WIDTH_PX: Final = 1200
WIDTH_MIN_PX: Final = 320
_HEAD_PX: Final = 44


def svg(diagram: SpaceTime, *, width: int = WIDTH_PX) -> str:
    """The picture, `width` pixels wide and as high as it needs. O(spans · log spans + messages)."""
    width = max(width, WIDTH_MIN_PX)
    laid = layout(diagram, width, _HEAD_PX)
    foot, height = below(diagram, width, laid.bottom)
    name, subtitle = heading(diagram)
    room = int((width - 2 * MARGIN_PX) / CHARACTER_PX)
    arrows = {False: _arrows(diagram, laid, wrong=False), True: _arrows(diagram, laid, wrong=True)}
    parts = [
        *_head(name, fitted(subtitle, room)),
        *_ground(laid),
        *(line(*piece[:4], "st-jump") for piece in laid.path if piece.jumps),
        *_spans(diagram, laid),
        *_folds(laid),
        *(line(*piece[:4], "st-path") for piece in laid.path if not piece.jumps),
        *(drawn.shaft for drawn in arrows[False]),
        *_names(laid),
        *(drawn.tip for drawn in arrows[False]),
        *("".join(drawn) for drawn in arrows[True]),  # nothing covers what is wrong
        '<g class="st-halo">',
        *(text(drawn.told, "st-red") for drawn in laid.arrows if drawn.told),
        "</g>",
        *foot,
    ]
    return diagram_frame(width, height, name, *parts, style=STYLE, description=description(diagram))


def _head(name: str, subtitle: str) -> list[str]:
    """What a picture needs that stands alone."""
    return [
        text(Text(MARGIN_PX, 17, name), "st-head"),
        text(Text(MARGIN_PX, 35, subtitle), "st-dim"),
    ]


def _ground(laid: Layout) -> Iterator[str]:
    """Bands, ticks, and the lines of the processes."""
    for i, process in enumerate(laid.lines):
        if i % 2 == 0:
            height = process.bottom - process.top
            yield box(0, process.top, laid.right + MARGIN_PX, height, "st-band", 0)
    for tick in laid.ticks:
        yield line(tick.x, laid.top - 3, tick.x, laid.bottom, "st-grid")
        yield shapes.text(tick.text_x, laid.head + 4, tick.text, "st-dim", text_anchor="middle")
    names = sorted((bar.label.y, *bar.beside) for bar in laid.bars if bar.label and bar.beside)
    for process in laid.lines:
        y, path = number(process.y), f"M{number(laid.left)} {number(process.y)}"
        for left, right in ((a - 3, b + 3) for at, a, b in names if at == process.y):
            path += f"H{number(left)}M{number(min(right, laid.right))} {y}"
        yield f'<path class="st-line" d="{path}H{number(laid.right)}"/>'


def _spans(diagram: SpaceTime, laid: Layout) -> Iterator[str]:
    """A group for each span: its bar, its events, its tooltip."""
    services = dict.fromkeys(process.service for process in diagram.processes)
    colour = {service: i % N_SERIES for i, service in enumerate(services)}
    told = {  # spans that an arrow accuses already
        (end, code) for m in diagram.messages for end in (m.cause, m.effect) for code in m.codes
    }
    dots: dict[int, list[str]] = {}
    for dot, (x, y) in zip(diagram.dots, laid.dots, strict=True):
        event = circle(x, y + BAR_PX / 2, 2.6, "st-dot", printable(dot.name))
        dots.setdefault(dot.stay, []).append(event)
    for i, (stay, bar) in enumerate(zip(diagram.stays, laid.bars, strict=True)):
        style = f"st-s{colour[diagram.processes[stay.process].service]}"
        style += " st-else" if stay.elsewhere else ""
        accused = any((i, code) not in told for code in stay.codes)
        shape = _shape(stay, bar, accused=accused and not stay.missing_parent)
        yield titled(about_stay(diagram, stay), shape, *dots.get(i, []), style=style)


def _shape(stay: Stay, bar: Bar, *, accused: bool) -> str:
    top = bar.y - BAR_PX / 2
    ring = ""
    if accused:
        ring = box(bar.x - 3, top - 3, max(bar.width, 0) + 6, BAR_PX + 6, "st-ring", 4)
    if stay.missing_parent:
        ring += line(bar.x - 12, top - 8, bar.x, top, "st-far")
    if bar.shape == "instant":
        return circle(bar.x, bar.y, INSTANT_PX, "st-dot") + ring
    style = "st-bar st-open" if bar.shape == "open" else "st-bar"
    return box(bar.x, top, bar.width, BAR_PX, style, 2) + ring


def _names(laid: Layout) -> Iterator[str]:
    """Of processes and spans; those beside a bar are read across lines and arrows."""
    yield '<g class="st-halo">'
    for process in laid.lines:
        yield text(process.name, "st-name")
        if process.detail:
            yield text(process.detail, "st-dim")
    yield from (text(bar.label) for bar in laid.bars if bar.label and bar.beside)
    yield "</g>"
    yield from (text(bar.label) for bar in laid.bars if bar.label and not bar.beside)


def _folds(laid: Layout) -> Iterator[str]:
    """A strip of paper over what is not to scale, with torn edges and its length."""
    for left, right, caption in laid.folds:
        width, height = max(right - left - 4, 1), laid.bottom - laid.top
        yield box(left + 2, laid.top, width, height, "st-fold", 0)
        yield from (_torn(x, laid.top, laid.bottom) for x in (left + 2, right - 2))
        yield text(caption, "st-dim")


def _torn(x: float, top: float, bottom: float) -> str:
    """A zigzag down the picture."""
    n = int((bottom - top) / 12)
    return f'<path class="st-tear" d="M{number(x)} {number(top)}' + "l2 6l-2 6" * n + '"/>'


def _arrows(diagram: SpaceTime, laid: Layout, *, wrong: bool) -> list[Drawn]:
    return [
        arrow(drawn, style_of(message), about_message(diagram, message))
        for message, drawn in zip(diagram.messages, laid.arrows, strict=True)
        if message.wrong == wrong
    ]
