"""The proof on one slide: the inputs' valences, the run, and the steps that the adversary
avoids."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from spanproof.drawing.charts.shapes import box, circle, polyline
from spanproof.experiments.flp import report
from spanproof.experiments.flp.adversary import Moment, Run
from spanproof.experiments.flp.escapes import played
from spanproof.experiments.flp.graph import BOTH, NONE, ONE, VALENCES, ZERO
from spanproof.experiments.flp.proof import Proof
from spanproof.experiments.slides import MARGIN, WIDTH, arrow, slide, text
from spanproof.simulation.host import START

_COLOURS: Final = {BOTH: "purple", ZERO: "blue", ONE: "amber", NONE: "soft"}
_LEFT, _RIGHT, _LANE, _TOP = 130, WIDTH - MARGIN - 20, 48, 330
_COLUMNS_MAX: Final = 56


def svg(proof: Proof, escapes: Sequence[dict[str, Any]]) -> str:
    run, marks = proof.wrong or proof.endless, list(_inputs(proof))
    y = _TOP - 90
    if run:
        y = _TOP + _LANE * len(proof.setup.ids)
        marks += _run(proof, run, y)
        y += 150 if run.cycle and run.stopped is None else 10
    marks.append(text(MARGIN, y + 12, "Workarounds", 16, style="bold"))
    for nth, (how, protocol, decided, rounds) in enumerate(report.escape_rows(escapes)):
        x = MARGIN + nth * (WIDTH - 2 * MARGIN) / 3
        marks += [
            text(x, y + 38, how, 15),
            text(x, y + 58, f"{protocol}: {decided} runs decide", 13, "soft"),
            text(x, y + 76, f"mean rounds: {rounds}", 13, "soft"),
        ]
    return slide(y + 100, f"FLP: {report.headline(proof)}", report.reason(proof), *marks)


def _inputs(proof: Proof) -> Iterator[str]:
    yield text(MARGIN, 122, "Inputs, one changed at a time", 16, style="bold")
    step = min(116, 540 / len(proof.chain))
    for nth, (inputs, valence) in enumerate(proof.chain.items()):
        x, colour, width = MARGIN + step * nth, _COLOURS[valence], step - 24
        yield box(x, 134, width, 32, f"fill-{colour}", 16)
        yield text(x + width / 2, 156, report.spelt(inputs), 17, "paper", "bold mid")
        yield text(x + width / 2, 184, VALENCES[valence], 13, colour, "mid")
        if nth:
            yield polyline([(x - 20, 150), (x - 4, 150)], "stroke-muted", 2)
    n, x = len(proof.graph.rows), WIDTH / 2
    yield text(x, 122, f"All {n:,} configurations", 16, style="bold")
    counts, room = report.valences(proof), WIDTH / 2 - MARGIN
    places = {ZERO: (x, ""), BOTH: (x + room / 2, "mid"), ONE: (x + room, "end")}
    for valence in (ZERO, BOTH, NONE, ONE):
        name, colour = VALENCES[valence], _COLOURS[valence]
        yield box(x, 134, room * counts[name] / n, 32, f"fill-{colour} stroke-paper", 0)
        x += room * counts[name] / n
        if valence in places:
            at, anchor = places[valence]
            yield text(at, 184, f"{counts[name]:,} {name}", 13, colour, anchor)


def _run(proof: Proof, run: Run, bottom: float) -> Iterator[str]:
    moments = [*run.prefix, *run.cycle]
    shown = [nth for nth, moment in enumerate(moments) if moment.ways or not moment.event]
    if len(moments) <= _COLUMNS_MAX // 2:
        shown = list(range(len(moments)))
    cut, shown = max(len(shown) - _COLUMNS_MAX, 0), shown[:_COLUMNS_MAX]
    step = (_RIGHT - _LEFT) / (len(shown) + 1)
    x = {nth: _LEFT + step * (column + 0.5) for column, nth in enumerate(shown)}
    y = {node: _TOP + _LANE * (place + 0.4) for place, node in enumerate(proof.setup.ids)}
    loop = next((x[nth] - step / 2 for nth in shown if nth >= len(run.prefix)), _RIGHT)
    note = "; messages without effect are not shown" * (len(shown) + cut < len(moments))
    note += f"; {cut} more steps follow" * bool(cut)
    yield text(
        MARGIN, 222, f"The run from inputs {report.spelt(run.inputs)}{note}", 16, style="bold"
    )
    if run.cycle:
        yield box(loop, _TOP - 4, _RIGHT - loop, bottom - _TOP, "fill-band", 8)
    for node, lane in y.items():
        yield text(MARGIN, lane + 5, f"node {node}", 15)
        end = loop if node == run.stopped else _RIGHT
        yield polyline([(_LEFT - 16, lane), (end, lane)], "stroke-muted", 2)
        if node == run.stopped:
            yield text(loop, lane + 6, "✗ stops", 17, "red", "bold")
    for nth, sent in _causes(proof, moments).items():
        if nth in x and sent in x:
            ends = (x[sent], y[moments[sent].node]), (x[nth], y[moments[nth].node])
            yield arrow("ink" if moments[nth].ways else "c8", 1.3, *ends, short=6)
    for nth, at in x.items():
        colour = "ink" if moments[nth].ways else "soft"
        yield circle(at, y[moments[nth].node], 4.5, f"fill-{colour}")
        if (value := moments[nth].decision) is not None and moments[nth].ways:
            colour = _COLOURS[(ZERO, ONE)[value]]
            yield text(at + 8, y[moments[nth].node] - 8, f"decides {value}", 15, colour, "bold")
        said = report.label(moments[nth]).replace(", ", ",")[:22]
        yield text(at, _TOP - 10, said, 12 if step > 26 else 10, colour, turn=-35)
    if run.cycle and run.stopped is None:
        yield from _valences({at: moments[nth] for nth, at in x.items()}, step, loop, bottom + 52)


def _causes(proof: Proof, moments: list[Moment]) -> dict[int, int]:
    """For each delivery, the moment at which its message left."""
    steps = enumerate(played(proof.setup, moments).world.steps, 1)
    taken = [(number, step[5]) for number, step in steps if step[3] != START]
    active = [nth for nth, moment in enumerate(moments) if moment.event]
    moment_of = {number: nth for (number, _cause), nth in zip(taken, active, strict=False)}
    return {moment_of[number]: moment_of[cause] for number, cause in taken if cause in moment_of}


def _valences(moments: dict[float, Moment], step: float, loop: float, y: float) -> Iterator[str]:
    end, radius = max(moments) + step / 2, min(step / 4, 8)
    for valence, offset in ((ZERO, -34), (BOTH, 0), (ONE, 34)):
        yield text(MARGIN, y + offset + 5, VALENCES[valence], 14, _COLOURS[valence], "bold")
    for at, moment in moments.items():
        for valence, offset in ((ZERO, -34), (ONE, 34)):
            if valence in moment.ways:
                yield arrow(_COLOURS[valence], 1.3, (at - step / 2, y), (at, y + offset), short=7)
                yield circle(at, y + offset, radius * 0.7, f"fill-{_COLOURS[valence]}")
        yield polyline([(at - step / 2, y), (at + step / 2, y)], "stroke-purple", 3)
        yield circle(at - step / 2, y, radius, "fill-purple")
    back = (end, y), (end + 14, y), (end + 14, y + 56), (loop, y + 56), (loop, y)
    yield arrow("purple", 3, *back, short=radius + 3)
    caption = "repeats forever, with higher round numbers"
    yield text((loop + end) / 2, y + 76, caption, 14, "purple", "mid")
