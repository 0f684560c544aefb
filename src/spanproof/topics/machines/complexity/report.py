"""How a machine's time and space grow, as text, JSON and a picture."""

from __future__ import annotations

import math
from typing import Any, Final

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.json_text import written
from spanproof.drawing.tables import table
from spanproof.findings.printable import printable
from spanproof.topics.machines.complexity.growth import Complexity, Growth

_WORD_MAX: Final = 40
_WIDTH, _HEIGHT, _LEFT, _TOP, _BOTTOM, _RIGHT = 760, 440, 70, 64, 44, 24


def text(found: Complexity) -> str:
    """A row a length, then every class of growth with its error."""
    lines = [f"{printable(found.name)}: {_sentence(found)}", ""]
    rows = [("n", "T(n)", "S(n)", "slowest input")]
    for each in found.lengths:
        word = printable(each.slowest, _WORD_MAX)
        rows.append((f"{each.n}", f"{each.time:,}", f"{each.space:,}", word))
    lines += table(rows)
    for letter, grown in (("T", found.time), ("S", found.space)):
        lines += ["", *_classes(letter, grown)]
    return "\n".join([*lines, "", *_limits(found)]) + "\n"


def _sentence(found: Complexity) -> str:
    if found.time.lacking:
        return found.time.lacking
    return f"time grows as {_best(found.time)}, space as {_best(found.space)}"


def _best(grown: Growth) -> str:
    return " or ".join(fit.growth for fit in grown.best)


def _classes(letter: str, grown: Growth) -> list[str]:
    if grown.lacking:
        return [f"{letter}(n): {grown.lacking}"]
    rows = [(f"{letter}(n) ~", "off by", "ΔAICc", "")]
    for fit in grown.fits:
        formula = f"{fit.c:.3g}·{fit.growth} {'+' if fit.d >= 0 else '−'} {abs(fit.d):.3g}"
        shown = formula if fit.growth != "1" else f"{fit.d:.3g}"
        chosen = "best" if fit is grown.fits[0] else "as good" if fit in grown.best else ""
        off = 100 * math.expm1(min(fit.error, 20))
        rows.append((shown, f"{off:,.1f} %", f"+{fit.aicc - grown.fits[0].aicc:,.1f}", chosen))
    return table(rows)


def _limits(found: Complexity) -> list[str]:
    """What the figures do not say."""
    lines = ["T counts configurations, and S counts the cells that the head visited."]
    if sampled := [each.n for each in found.lengths if not each.all_words]:
        lines.append(f"Inputs were sampled for n ≥ {sampled[0]}, so T and S may be greater.")
    if found.stopped is not None:
        lines.append(
            f"An input of length {found.stopped} does not halt in {found.max_steps:,} steps."
        )
    return lines


def json(found: Complexity) -> str:
    """Everything, on one line."""

    def told(grown: Growth) -> dict[str, Any]:
        return {
            "best": [fit.growth for fit in grown.best],
            "fits": [fit._asdict() for fit in grown.fits],
            "lacking": grown.lacking,
        }

    return written(
        {
            "machine": found.name,
            "lengths": [each._asdict() for each in found.lengths],
            "time": told(found.time),
            "space": told(found.space),
            "stopped": found.stopped,
            "max_steps": found.max_steps,
        },
        compact=True,
    )


def svg(found: Complexity) -> str:
    """T and S as points over n, the best class as a line; values are logarithmic."""
    greatest = max((max(each.time, each.space) for each in found.lengths), default=1)
    n_max = max([1, *(each.n for each in found.lengths)])
    powers = Scale(0, math.log10(greatest + 1), _HEIGHT - _BOTTOM, _TOP)
    plot = Plot(Scale(0, n_max, _LEFT, _WIDTH - _RIGHT), powers)
    head = f"{printable(found.name)}: {_sentence(found)}"
    names = f"T(n), configurations: {_best(found.time)}", f"S(n), cells: {_best(found.space)}"
    marks = [
        shapes.text(14, 24, printable(head, 95), "head"),
        *shapes.legend(zip(names, ("fill-c0", "fill-c1"), strict=True), 14, _WIDTH, 44)[0],
        *plot.x_axis({n: f"{n:.0f}" for n in plot.x.ticks(min(n_max, 10))}),
        *plot.y_axis({power: f"{10**power:,}" for power in range(int(powers.high) + 1)}),
        shapes.text(_WIDTH - _RIGHT, _HEIGHT - 8, "n, the input's length", "end dim"),
    ]
    for kind, grown, colour in (("time", found.time, "c0"), ("space", found.space, "c1")):
        values = {each.n: getattr(each, kind) for each in found.lengths}
        for fit in grown.fits[:1]:
            points = (plot.at(n, math.log10(max(fit.at(n), 1))) for n in values if n)
            marks.append(shapes.polyline(points, f"stroke-{colour}", 1.5))
        for n, value in values.items():
            x, y = plot.at(n, math.log10(value))
            marks.append(shapes.circle(x, y, 3, f"fill-{colour}", f"n = {n}: {value:,}"))
    return chart(_WIDTH, _HEIGHT, head, *marks)
