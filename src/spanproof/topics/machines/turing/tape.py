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
from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.palette import rgb
from spanproof.drawing.charts.shapes import element, legend, text, translate
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.machines.turing.engine import Answer, packed

ROWS_MAX: Final = 1200
COLUMNS_MAX: Final = 1200
RUNS_MAX: Final = 20_000  # of one colour in a row: beyond, a PNG is shorter
_SMALL: Final = 640  # px that a small picture is enlarged to
_SCALE_MAX: Final = 16
_HEAD: Final = rgb("red")
_COLOURS: Final = tuple(map(rgb, ("grid", "c4", "ink", "c1", "c2")))
_STYLE: Final = "image{image-rendering:pixelated}.cells{shape-rendering:crispEdges}"
# Pixels are mixed from the light colours. Dark screens invert their lightness and keep their hue.
_DARK: Final = (
    "<style>@media(prefers-color-scheme:dark){"
    "svg.chart .pixels{filter:invert(.9) hue-rotate(180deg) saturate(2)}}</style>"
)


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
    left = 20 + 8 * len(f"{run.steps:,}")
    right = max(left + width + 20, 560)
    last = f"{run.leftmost + run.cells - 1:,}" if width > 160 else ""
    name = f"{printable(answer.name, 60)}: {run.result.value}, {plural(run.steps, 'step')}"
    symbols = enumerate(["head", *answer.machine.symbols[:8]])
    entries = [(printable(symbol, 12), f"s{i} pixels stroke-c8") for i, symbol in symbols]
    fills = "".join(f".s{i}{{fill:#{bytes(c).hex()}}}" for i, c in enumerate([_HEAD, *_palette(8)]))
    keys, below = legend(entries, 14, right, 66)
    top, cells = below + 30, "\n".join(_cells(picture.pixels))
    scaled = element("g", "cells", cells, transform=f"scale({picture.scale})")
    marks = [
        text(14, 24, name, "head"),
        text(14, 44, _sampled(picture, run.steps), "dim"),
        *keys,
        text(left, top - 6, f"cell {run.leftmost:,}", "dim"),
        text(left + width, top - 6, last, "dim end"),
        element("g", "pixels", translate(left, top, scaled)),
    ]
    for row in dict.fromkeys(np.linspace(0, picture.steps.size - 1, 6).astype(int).tolist()):
        y = top + picture.scale * row + min(max(picture.scale, 8), 12)
        marks.append(text(left - 8, y, f"{picture.steps[row]:,}", "dim end"))
    return chart(right, top + height + 20, name, _DARK, *marks, style=_STYLE + fills)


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
