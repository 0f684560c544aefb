"""A Turing machine as a transition diagram: states on a circle, `read/write,move` on the arrows.

Decides where everything lies; Graphviz does it better for large machines, and gets the same graph
from `dot`. Halting states have a second ring, and an arrow from nowhere leads to the start.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Final

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.shapes import TIP, circle, path, step_towards, text
from spanproof.findings.printable import printable
from spanproof.topics.machines.turing.machine import Machine

LINES_MAX: Final = 6  # of one arrow
_LINE: Final = 14
_AT: Final = 0.4  # of the way, where the label is: arrows meet at their ends
_STYLE: Final = """\
circle{stroke-width:1.5}
.label{font-size:11px;stroke:var(--paper);stroke-width:4px;paint-order:stroke}
.edge{fill:none;stroke:var(--soft);stroke-width:1.2;marker-end:url(#tip)}
"""


def _edges(machine: Machine) -> dict[tuple[str, str], list[str]]:
    """(from, to) → what is on the arrow, a line an entry of δ."""
    edges: dict[tuple[str, str], list[str]] = {}
    for (state, symbol), (following, write, move) in machine.delta.items():
        read, written = ("␣" if each == " " else printable(each, 12) for each in (symbol, write))
        label = f"{read}/{written},{move}"
        edges.setdefault((state, following), []).append(label)
    return edges


def dot(machine: Machine) -> str:
    """The diagram for Graphviz."""
    lines = ["digraph machine {", "  rankdir=LR", '  "" [shape=none]']
    lines += [
        f"  {_quoted(q)} [shape={'doublecircle' if q in machine.halting else 'circle'}]"
        for q in machine.states
    ]
    lines.append(f'  "" -> {_quoted(machine.start)}')
    for (state, following), labels in _edges(machine).items():
        label = _quoted(*labels)
        lines.append(f"  {_quoted(state)} -> {_quoted(following)} [label={label}]")
    return "\n".join([*lines, "}\n"])


def _quoted(*lines: str) -> str:
    """A text of one or more lines, as Graphviz reads it."""
    shown = (printable(line).replace("\\", "\\\\").replace('"', '\\"') for line in lines)
    return '"' + "\\n".join(shown) + '"'


class _Layout:
    """States around a circle, the start on the left, clockwise in their order."""

    def __init__(self, machine: Machine) -> None:
        states = [*machine.working, *machine.halting]
        self.names = {q: printable(q, 16) for q in states}
        self.radius = max(22, *(4 * len(name) + 10 for name in self.names.values()))
        around = len(states) * (2 * self.radius + 96) / (2 * math.pi)
        self.circle = max(around, 96) if len(states) > 1 else 0.0
        self.middle = self.circle + self.radius + 96
        self.angle = {q: math.pi + 2 * math.pi * i / len(states) for i, q in enumerate(states)}

    def place(self, state: str) -> tuple[float, float]:
        angle = self.angle[state]
        return (
            self.middle + self.circle * math.cos(angle),
            self.middle + self.circle * math.sin(angle),
        )


def svg(machine: Machine) -> str:
    """The diagram as a picture of its own."""
    layout = _Layout(machine)
    marks = [TIP]
    labels: list[str] = []
    for (state, following), told in _edges(machine).items():
        curve, x, y = _arrow(layout, state, following)
        marks.append(path(curve, "edge"))
        labels += _label(told, x, y)
    x, y = layout.place(machine.start)
    marks.append(path(f"M{x - layout.radius - 40:.1f} {y:.1f} h36", "edge"))
    side = round(2 * layout.middle)
    title = f"{len(machine.states)} states, {len(machine.delta)} transitions"
    return chart(side, side, title, *marks, *_nodes(machine, layout), *labels, style=_STYLE)


def _nodes(machine: Machine, layout: _Layout) -> Iterator[str]:
    colours = {machine.accept: "green", machine.reject: "red"}
    for state, name in layout.names.items():
        (x, y), colour = layout.place(state), colours.get(state, "blue")
        for inset in (0, 4) if state in machine.halting else (0,):
            yield circle(x, y, layout.radius - inset, f"fill-{colour}-soft stroke-{colour}")
        yield text(x, y + 4, name, "bold mid")


def _arrow(layout: _Layout, state: str, following: str) -> tuple[str, float, float]:
    """The arrow's path, and the middle of its label."""
    (x1, y1), (x2, y2), r = layout.place(state), layout.place(following), layout.radius
    if state == following:
        return _loop(layout, state)
    length = math.hypot(x2 - x1, y2 - y1)
    normal = (y1 - y2) / length, (x2 - x1) / length
    x, y = (x1 + x2) / 2, (y1 + y2) / 2
    inward = (layout.middle - x) * normal[0] + (layout.middle - y) * normal[1]
    turn = (layout.angle[following] - layout.angle[state]) % (2 * math.pi)
    bend = length * (0.08 if turn < math.pi else 0.34)  # the arrow back lies elsewhere
    bend = -bend if inward < -1 else bend
    cx, cy = x + normal[0] * bend, y + normal[1] * bend
    start, end = step_towards((x1, y1), (cx, cy), r), step_towards((x2, y2), (cx, cy), r + 2)
    curve = f"M{start[0]:.1f} {start[1]:.1f} Q{cx:.1f} {cy:.1f} {end[0]:.1f} {end[1]:.1f}"
    near, middle, far = (1 - _AT) ** 2, 2 * _AT * (1 - _AT), _AT**2
    return (
        curve,
        near * start[0] + middle * cx + far * end[0],
        near * start[1] + middle * cy + far * end[1],
    )


def _loop(layout: _Layout, state: str) -> tuple[str, float, float]:
    """From a state to itself, outside of the circle."""
    (x, y), r, out = layout.place(state), layout.radius, layout.angle[state]
    ends = [(x + r * math.cos(out + by), y + r * math.sin(out + by)) for by in (-0.45, 0.45)]
    reach = r + 46
    bends = [(x + reach * math.cos(out + by), y + reach * math.sin(out + by)) for by in (-0.5, 0.5)]
    points = " ".join(f"{a:.1f} {b:.1f}" for a, b in (*bends, ends[1]))
    curve = f"M{ends[0][0]:.1f} {ends[0][1]:.1f} C{points}"
    return curve, x + (r + 48) * math.cos(out), y + (r + 48) * math.sin(out)


def _label(told: list[str], x: float, y: float) -> Iterator[str]:
    shown = told if len(told) <= LINES_MAX else [*told[: LINES_MAX - 1], f"… {len(told)} in all"]
    top = y + 4 - _LINE * (len(shown) - 1) / 2
    for i, line in enumerate(shown):
        yield text(x, top + _LINE * i, line, "label mid")
