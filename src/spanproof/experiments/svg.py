"""A run as a sequence diagram: a line for each node, a row for each step, time going down."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from textwrap import wrap
from typing import Final

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.shapes import arrowhead, box, circle, path, step_towards, text
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.experiments.report import subject
from spanproof.experiments.story import Scene, scenes
from spanproof.experiments.verdicts import judged
from spanproof.findings.printable import printable
from spanproof.simulation.host import FAULT
from spanproof.simulation.world import World
from spanproof.vocabulary.consensus import Kind

STEPS_MAX: Final = 300
_ROW, _LANE, _LEFT, _TEXT_MAX = 22, 72, 80, 90
_STYLE: Final = """\
.bad{fill:var(--red);font-weight:600}.fault{stroke:var(--red);stroke-width:2}
.up{stroke:var(--c8);stroke-width:2}.down{stroke:var(--muted);stroke-dasharray:2 4}
.leads{stroke:var(--c1);stroke-width:8}.sent{stroke:var(--c0);stroke-width:1.3}
"""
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
    width = max(right + int(CHARACTER_PX * max(map(len, labels), default=0)) + 20, 820)
    cut = f"; the first {len(shown)} of {len(every):,} steps" if len(every) > len(shown) else ""
    title = f"{outcome.verdict.word}: {subject(world.setup)}{cut}"
    messages = [f"{each.code}: {printable(each.message, 400)}" for each in outcome.violations]
    messages = [line for each in messages for line in wrap(each, int((width - 32) / CHARACTER_PX))]
    top = 74 + 16 * len(messages)
    bottom = top + _ROW * (len(shown) + 1)
    failing = {violation.step for violation in outcome.violations}
    steps = [scene.step for scene in shown]

    def y(step: int) -> int:
        return top + _ROW * bisect_right(steps, step)

    parts = [
        text(16, 24, title, "head"),
        *(text(16, 44 + 16 * nth, line, "bad") for nth, line in enumerate(messages)),
    ]
    for nth, (scene, label) in enumerate(zip(shown, labels, strict=True), 1):
        at, fails = y(scene.step), scene.step in failing
        if fails or nth % 2:
            fill = "fill-red-soft" if fails else "fill-band"
            parts.append(box(0, at - _ROW // 2, width, _ROW, fill, 0))
        parts += [
            text(16, at + 4, str(nth), "dim"),
            text(right, at + 4, label, "bad" if fails else ""),
        ]
    for node, lane in x.items():
        parts.append(text(lane - 22, top - 12, f"node {node}"))
        turns = [(y(step), style) for step, style in _turns(world, shown, node)]
        for (begin, style), (end, _next) in zip(
            [(top, "up"), *turns], [*turns, (bottom, "")], strict=True
        ):
            parts.append(path(f"M{lane} {begin}V{end}", style))
    for scene in (scene for scene in shown if scene.node >= 0):
        lane, at = x[scene.node], y(scene.step)
        if scene.source >= 0:
            start = x[scene.source], y(scene.cause)
            _neck, tip = arrowhead(start, step_towards((lane, at), start, 4), "fill-c0")
            parts += [path(f"M{start[0]} {start[1]}L{lane} {at}", "sent"), tip]
        if scene.source == FAULT:
            parts.append(path(f"M{lane - 5} {at - 5}l10 10m0 -10l-10 10", "fault"))
        else:
            parts.append(circle(lane, at, 3.5, "fill-ink"))
    parts.append(text(16, bottom + 22, _LEGEND, "dim"))
    return chart(width, bottom + 36, title, *parts, style=_STYLE)


def _turns(world: World, shown: list[Scene], node: int) -> Iterator[tuple[int, str]]:
    """(step, style) wherever a node's line changes."""
    noted = {Kind.BECAME_LEADER: "leads", Kind.STEPPED_DOWN: "up", Kind.PANICKED: "down"}
    turns = {
        step: noted[kind] for kind, who, *_, step in world.notes if who == node and kind in noted
    }
    for scene in shown:
        if scene.node == node and scene.fault in ("crash", "restart"):
            yield scene.step, "up" if scene.fault == "restart" else "down"
        elif scene.step in turns:
            yield scene.step, turns[scene.step]
