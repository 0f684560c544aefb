"""How a machine's time and space grow, as text, JSON and a picture."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any, Final

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import table
from spanproof.findings.printable import escaped, printable
from spanproof.topics.machines.complexity.growth import Complexity, Growth

_WORD_MAX: Final = 40
_WIDTH, _HEIGHT, _LEFT, _TOP, _BOTTOM, _RIGHT = 760, 440, 70, 64, 44, 24
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.head{font-weight:600;font-size:14px}.dim{opacity:.68}
.end{text-anchor:end}.mid{text-anchor:middle}line{stroke:#8a929e;stroke-opacity:.4}
.time{fill:#3a87c8}.space{fill:#d1640f}path{stroke-width:1.5}
path.time{fill:none;stroke:#3a87c8}path.space{fill:none;stroke:#d1640f}
@media (prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}}
"""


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
    plot = _Plot(max((each.n for each in found.lengths), default=1), math.log10(greatest + 1))
    head = f"{printable(found.name)}: {_sentence(found)}"
    size = f'viewBox="0 0 {_WIDTH} {_HEIGHT}" width="{_WIDTH}" height="{_HEIGHT}"'
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" role="img" {size}>',
        f"<title>{escaped(head)}</title><style>{_STYLE}</style>",
        f'<text class="head" x="14" y="24">{escaped(printable(head, 95))}</text>',
        f'<text class="time" x="14" y="44">● T(n), configurations: {_best(found.time)}</text>',
        f'<text class="space" x="330" y="44">● S(n), cells: {_best(found.space)}</text>',
        *plot.axes(),
    ]
    for kind, grown in (("time", found.time), ("space", found.space)):
        if grown.fits:
            fit = grown.fits[0]
            ns = [each.n for each in found.lengths if each.n]
            points = (plot.at(n, max(fit.at(n), 1)) for n in ns)
            parts.append(f'<path class="{kind}" d="M{" L".join(points)}"/>')
        for each in found.lengths:
            value = getattr(each, kind)
            x, y = plot.at(each.n, value).split()
            parts.append(
                f'<circle class="{kind}" cx="{x}" cy="{y}" r="3">'
                f"<title>n = {each.n}: {value:,}</title></circle>"
            )
    return "\n".join([*parts, "</svg>\n"])


class _Plot:
    """Lengths across, logarithms upwards."""

    def __init__(self, n_max: int, log_max: float) -> None:
        self.n_max, self.log_max = max(n_max, 1), max(log_max, 1e-9)

    def at(self, n: float, value: float) -> str:
        x = _LEFT + (_WIDTH - _LEFT - _RIGHT) * n / self.n_max
        share = math.log10(value) / self.log_max
        return f"{x:.1f} {_HEIGHT - _BOTTOM - (_HEIGHT - _TOP - _BOTTOM) * share:.1f}"

    def axes(self) -> Iterator[str]:
        for power in range(int(self.log_max) + 1):
            y = float(self.at(0, 10**power).split()[1])
            yield f'<line x1="{_LEFT}" x2="{_WIDTH - _RIGHT}" y1="{y}" y2="{y}"/>'
            yield f'<text class="end dim" x="{_LEFT - 8}" y="{y + 4}">{10**power:,}</text>'
        step = max(1, 10 ** int(math.log10(self.n_max)) // (1 if self.n_max >= 50 else 2))
        step = step if self.n_max / step <= 12 else 2 * step
        for n in range(0, self.n_max + 1, step):
            x = float(self.at(n, 1).split()[0])
            yield f'<text class="mid dim" x="{x}" y="{_HEIGHT - _BOTTOM + 20}">{n}</text>'
        right, below = _WIDTH - _RIGHT, _HEIGHT - 6
        yield f'<text class="end dim" x="{right}" y="{below}">n, the input\'s length</text>'
