"""A run as a sequence diagram: a line for each node, a row for each step, time going down."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from textwrap import wrap
from typing import Final

from spanproof.drawing.svg import document
from spanproof.experiments.report import subject
from spanproof.experiments.story import Scene, scenes
from spanproof.experiments.verdicts import judged
from spanproof.findings.printable import escaped, printable
from spanproof.simulation.host import FAULT
from spanproof.simulation.world import World
from spanproof.vocabulary.consensus import Kind

STEPS_MAX: Final = 300
_ROW, _LANE, _LEFT, _CHARACTER, _TEXT_MAX = 22, 72, 80, 7.3, 90
_STYLE: Final = (
    "text{font:12px ui-monospace,'DejaVu Sans Mono',monospace;fill:#1f2430}"
    ".head{font-size:14px;font-weight:bold}.soft{fill:#5c6675}.bad{fill:#c0172c;font-weight:bold}"
    ".fault{stroke:#c0172c;stroke-width:2}"
    ".up{stroke:#9aa3b1;stroke-width:2}.down{stroke:#c9ced6;stroke-dasharray:2 4}"
    ".leads{stroke:#e69f00;stroke-width:8}.sent{stroke:#0a6cb3;stroke-width:1.3;marker-end:url(#tip)}"
)
_TIP: Final = (
    '<marker id="tip" markerWidth="10" markerHeight="8" refX="10" refY="3" orient="auto">'
    '<path d="M0 0L7 3L0 6z" fill="#0a6cb3"/></marker>'
)
_LEGEND: Final = (
    "thick line: leader · dotted line: down · ×: fault · 1@2: entry 1 of term 2 · "
    "undelivered messages are hidden"
)


def svg(world: World) -> str:
    """O(steps · nodes). The steps at which a property first fails are red."""
    every, outcome = scenes(world), judged(world)
    shown = every[:STEPS_MAX]
    labels = [
        printable(": ".join(filter(None, (s.what, ", ".join(s.done)))), _TEXT_MAX) for s in shown
    ]
    x = {node: _LEFT + _LANE * nth for nth, node in enumerate(world.ids)}
    right = max(x.values()) + 40
    width = max(right + int(_CHARACTER * max(map(len, labels), default=0)) + 20, 820)
    cut = f"; the first {len(shown)} of {len(every):,} steps" if len(every) > len(shown) else ""
    title = f"{outcome.verdict.word}: {subject(world.setup)}{cut}"
    said = [f"{each.code}: {printable(each.message, 400)}" for each in outcome.violations]
    said = [line for text in said for line in wrap(text, int((width - 32) / _CHARACTER))]
    top = 74 + 16 * len(said)
    bottom = top + _ROW * (len(shown) + 1)
    failing = {violation.step for violation in outcome.violations}
    steps = [scene.step for scene in shown]

    def y(step: int) -> int:
        return top + _ROW * bisect_right(steps, step)

    parts = [
        _TIP,
        '<rect width="100%" height="100%" fill="#fff"/>',
        _text(16, 24, title, "head"),
        *(_text(16, 44 + 16 * nth, line, "bad") for nth, line in enumerate(said)),
    ]
    for nth, (scene, label) in enumerate(zip(shown, labels, strict=True), 1):
        at, fails = y(scene.step), scene.step in failing
        if fails or nth % 2:
            fill = "#fde8ea" if fails else "#f4f6f9"
            parts.append(f'<rect y="{at - _ROW // 2}" width="100%" height="{_ROW}" fill="{fill}"/>')
        parts += [
            _text(16, at + 4, str(nth), "soft"),
            _text(right, at + 4, label, "bad" if fails else ""),
        ]
    for node, lane in x.items():
        parts.append(_text(lane - 22, top - 12, f"node {node}", ""))
        turns = [(y(step), style) for step, style in _turns(world, shown, node)]
        for (begin, style), (end, _next) in zip(
            [(top, "up"), *turns], [*turns, (bottom, "")], strict=True
        ):
            parts.append(f'<path class="{style}" d="M{lane} {begin}V{end}"/>')
    for scene in (scene for scene in shown if scene.node >= 0):
        lane, at = x[scene.node], y(scene.step)
        if scene.source >= 0:
            parts.append(
                f'<path class="sent" d="M{x[scene.source]} {y(scene.cause)}L{lane} {at}"/>'
            )
        if scene.source == FAULT:
            parts.append(f'<path class="fault" d="M{lane - 5} {at - 5}l10 10m0 -10l-10 10"/>')
        else:
            parts.append(f'<circle cx="{lane}" cy="{at}" r="3.5" fill="#1f2430"/>')
    return document(
        width, bottom + 36, title, _STYLE, *parts, _text(16, bottom + 22, _LEGEND, "soft")
    )


def _turns(world: World, shown: list[Scene], node: int) -> Iterator[tuple[int, str]]:
    """(step, style) wherever a node's line changes."""
    noted = {Kind.BECAME_LEADER: "leads", Kind.STEPPED_DOWN: "up", Kind.PANICKED: "down"}
    turns = {
        step: noted[kind] for kind, who, *_, step in world.notes if who == node and kind in noted
    }
    for scene in shown:
        if (
            scene.node == node
            and scene.source == FAULT
            and scene.what.startswith(("crash", "restart"))
        ):
            yield scene.step, "up" if scene.what == "restart" else "down"
        elif scene.step in turns:
            yield scene.step, turns[scene.step]


def _text(x: int, y: int, text: str, style: str) -> str:
    styled = f' class="{style}"' if style else ""
    return f'<text x="{x}" y="{y}"{styled}>{escaped(text)}</text>'
