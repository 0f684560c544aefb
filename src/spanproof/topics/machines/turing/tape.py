"""The tape of a Turing machine over time: a row of pixels a configuration, time downwards.

Of a long run rows are sampled evenly, of a wide tape neighbouring cells share a pixel of their mean
colour, and the SVG says both. Refuses to know files.
"""

from __future__ import annotations

import colorsys
import struct
import zlib
from base64 import b64encode
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int64
from spanproof.findings.durations import plural
from spanproof.findings.printable import escaped, printable
from spanproof.topics.machines.turing.engine import Answer, packed

ROWS_MAX: Final = 1200
COLUMNS_MAX: Final = 1200
RUNS_MAX: Final = 20_000  # of one colour in a row: beyond, a PNG is shorter
_SMALL: Final = 640  # px that a small picture is enlarged to
_SCALE_MAX: Final = 16
_HEAD: Final = (228, 74, 38)
_COLOURS: Final = ((243, 240, 233), (38, 52, 71), (74, 144, 196), (240, 180, 60), (112, 168, 92))
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.head{font-weight:600;font-size:14px}.dim{opacity:.68}
.end{text-anchor:end}image{image-rendering:pixelated}path{shape-rendering:crispEdges}
@media (prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}}
"""


class _Picture(NamedTuple):
    """`steps` are the rows', `group` cells share a pixel."""

    pixels: Bytes
    steps: Int64
    group: int
    scale: int


def image(answer: Answer) -> bytes:
    """The picture alone, as PNG. O(steps + pixels · cells of each)."""
    picture = _painted(answer)
    return png(picture.pixels, picture.scale)


def svg(answer: Answer) -> str:
    """The picture with its steps, cells and colours."""
    picture, run = _painted(answer), answer.run
    height, width = (picture.scale * n for n in picture.pixels.shape[:2])
    left, top = 20 + 8 * len(f"{run.steps:,}"), 96
    right = max(left + width + 20, 560)
    size = f'width="{right}" height="{top + height + 20}"'
    last = f"{run.leftmost + run.cells - 1:,}" if width > 160 else ""
    name = f"{printable(answer.name, 60)}: {run.result.value}, {plural(run.steps, 'step')}"
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" role="img" {size}>',
        f"<title>{escaped(name)}</title><style>{_STYLE}</style>",
        f'<text class="head" x="14" y="24">{escaped(name)}</text>',
        f'<text class="dim" x="14" y="44">{_sampled(picture, run.steps)}</text>',
        *_legend(answer),
        f'<text class="dim" x="{left}" y="{top - 6}">cell {run.leftmost:,}</text>',
        f'<text class="dim end" x="{left + width}" y="{top - 6}">{last}</text>',
        f'<g transform="translate({left} {top}) scale({picture.scale})">',
        *_cells(picture.pixels),
        "</g>",
    ]
    for row in dict.fromkeys(np.linspace(0, picture.steps.size - 1, 6).astype(int).tolist()):
        y = top + picture.scale * row + min(max(picture.scale, 8), 12)
        label = f"{picture.steps[row]:,}"
        lines.append(f'<text class="dim end" x="{left - 8}" y="{y}">{label}</text>')
    return "\n".join([*lines, "</svg>\n"])


def _cells(pixels: Bytes) -> Iterator[str]:
    """A path for each colour, of a rectangle for each of its runs; a PNG where these are many."""
    height, width, _colours = pixels.shape
    codes = pixels.astype(np.int64) @ np.array([1 << 16, 1 << 8, 1])
    begins = np.ones((height, width), np.bool_)
    begins[:, 1:] = codes[:, 1:] != codes[:, :-1]
    at = np.flatnonzero(begins)
    if at.size > RUNS_MAX:
        data = b64encode(png(pixels)).decode()
        yield f'<image width="{width}" height="{height}" href="data:image/png;base64,{data}"/>'
        return
    lengths = np.diff(np.append(at, height * width))
    colours = codes.ravel()[at]
    for colour in np.unique(colours).tolist():
        own = colours == colour
        path = "".join(
            f"M{i % width} {i // width}h{n}v1h-{n}z"
            for i, n in zip(at[own].tolist(), lengths[own].tolist(), strict=True)
        )
        yield f'<path fill="#{colour:06x}" d="{path}"/>'


def _sampled(picture: _Picture, steps: int) -> str:
    told = "every step a row"
    if picture.steps.size <= steps:
        told = f"{picture.steps.size:,} of {steps + 1:,} configurations, evenly"
    return f"time runs down; {told}; " + (
        "a pixel is a cell" if picture.group == 1 else f"a pixel is {picture.group} cells"
    )


def _legend(answer: Answer) -> list[str]:
    """A square a symbol, as many as there is room for; the head first."""
    lines, x = [], 14
    named = [("head", _HEAD), *zip(answer.machine.symbols, _palette(8), strict=False)]
    for name, colour in named:
        told = escaped(printable(name, 12))
        lines.append(
            f'<rect x="{x}" y="56" width="10" height="10" stroke="#8a929e" fill="rgb{colour}"/>'
        )
        lines.append(f'<text x="{x + 15}" y="66">{told}</text>')
        x += 34 + 8 * len(printable(name, 12))
    return lines


def _painted(answer: Answer) -> _Picture:
    from spanproof.kernels.turing import paint

    run, machine, begin = answer.run, answer.machine, answer.begin
    steps = np.unique(np.linspace(0, run.steps, min(run.steps + 1, ROWS_MAX)).astype(np.int64))
    group = -(-run.cells // COLUMNS_MAX)
    width = -(-run.cells // group)
    tape = np.frombuffer(begin.window(run.leftmost, run.leftmost + run.cells), np.uint8).copy()
    n_symbols = machine.arrays.n_symbols
    at = np.array([begin.state * 2 * n_symbols, begin.head - run.leftmost], np.int64)
    palette = np.array([*_palette(n_symbols), _HEAD], np.uint8).ravel()
    pixels = np.zeros(3 * steps.size * width, np.uint8)
    status = paint(packed(machine.arrays), tape, at, steps, palette, 0, group, pixels)
    assert status == -1, "the run was another one"
    scale = min(max(_SMALL // max(width, steps.size), 1), _SCALE_MAX)
    return _Picture(pixels.reshape(steps.size, width, 3), steps, group, scale)


def _palette(n: int) -> list[tuple[int, int, int]]:
    """Colours of the symbols; beyond the first ones, hues around the circle."""
    more = ((i * 0.382 % 1, 0.55, 0.8) for i in range(len(_COLOURS), n))
    found = [*_COLOURS, *(_whole(colorsys.hsv_to_rgb(*hue)) for hue in more)]
    return found[:n]


def _whole(colour: tuple[float, float, float]) -> tuple[int, int, int]:
    red, green, blue = colour
    return round(255 * red), round(255 * green), round(255 * blue)


# -- Pixels → a PNG file. Source: W3C, Portable Network Graphics (PNG) Specification, 3rd edition.


def png(pixels: Bytes, scale: int = 1) -> bytes:
    """An image of uint8[height, width, 3]; each pixel a square of `scale`. O(pixels · scale²)."""
    large: Any = pixels.repeat(scale, axis=0).repeat(scale, axis=1)
    height, width, _colours = large.shape
    rows = np.zeros((height, 1 + 3 * width), np.uint8)  # each begins with its filter: none
    rows[:, 1:] = large.reshape(height, 3 * width)
    header = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    parts = ((b"IHDR", header), (b"IDAT", zlib.compress(rows.tobytes(), 9)), (b"IEND", b""))
    return b"\x89PNG\r\n\x1a\n" + b"".join(_chunk(*part) for part in parts)


def _chunk(kind: bytes, content: bytes) -> bytes:
    check = zlib.crc32(kind + content)
    return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", check)
