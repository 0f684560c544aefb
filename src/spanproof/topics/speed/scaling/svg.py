"""How work scales, as a picture: the curve with its laws, and beside it what was at work over time.

Decides layout and colours. Self-contained: no script, no font, no link; readable on light and dark
pages, titles as tooltips.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.drawing.svg import document
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import escaped, printable
from spanproof.topics.speed.scaling.curve import Box, curve
from spanproof.topics.speed.scaling.report import FittedSeries, ScalingReport
from spanproof.topics.speed.scaling.sentences import best, laws, number, title

SERIES_MAX: Final = 20
PROFILES_MAX: Final = 6
_WIDTH: Final = 1000
_CURVE: Final = Box(56, 56, 500, 300)
_PROFILES: Final = Box(640, 56, 320, 300)
_LINE_PX: Final = 18
_SAID_MAX: Final = 132  # characters: about as wide as the picture
# No variables: not every viewer of SVG knows them.
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.dim{opacity:.68}.head{font-weight:600;font-size:14px}
.end{text-anchor:end}.mid{text-anchor:middle}
line{stroke:#c9d0d9}path{fill:none}.ideal{stroke:currentColor;stroke-dasharray:2 4;opacity:.5}
.linear{stroke:#8a929e}.amdahl{stroke:#3d8b5f}.usl{stroke:#2f7ab8}.gustafson{stroke:#c4570b}
.best{stroke-width:2.2}.beyond{stroke-dasharray:6 4}
.band{stroke:none;opacity:.16}.band.linear{fill:#8a929e}.band.amdahl{fill:#3d8b5f}
.band.usl{fill:#2f7ab8}.band.gustafson{fill:#c4570b}
.bar{stroke:currentColor;stroke-width:1.4}circle{fill:currentColor}.odd{fill:#c4570b}
.work{fill:#2f7ab8;fill-opacity:.5;stroke:none}
@media(prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}line{stroke:#39424d}}"""


def svg(report: ScalingReport) -> str:
    """The picture as an SVG document; a part for each series of runs."""
    parts, top = [], 0
    for told in report.series[:SERIES_MAX]:
        lines = list(_said(told))
        parts.append(f'<g transform="translate(0 {top})">')
        parts += [*_one(told), *_below(lines), "</g>"]
        top += _CURVE.bottom + 56 + _LINE_PX * len(lines)
    if (left_out := len(report.series) - SERIES_MAX) > 0:
        parts.append(text(16, top + 14, f"{left_out:,} more series: --format json", "dim"))
        top += 30
    if not report.series:
        parts.append(text(16, 24, "no runs: no span has a start and a later end", "head"))
        top = 40
    return document(_WIDTH, top, _title(report), _STYLE, *parts)


def _title(report: ScalingReport) -> str:
    return "; ".join(title(told.scaling) for told in report.series[:SERIES_MAX]) or "no runs"


def _one(told: FittedSeries) -> Iterator[str]:
    scaling = told.scaling
    n = sum(len(at.runs) for at in scaling.counts) + len(scaling.unknown)
    yield text(16, 24, printable(f"{title(scaling)}: {plural(n, 'run')}"), "head")
    if scaling.counts:
        yield from curve(told, _CURVE)
    yield from _profiles(told)


def _profiles(told: FittedSeries) -> Iterator[str]:
    """Spans at work over time: a strip for each number of workers, to one scale."""
    shown = _spread(sorted(told.profiles), PROFILES_MAX)
    if not shown:
        return
    box = _PROFILES
    yield text(box.left, box.top - 10, "active spans over time, in a typical run", "dim")
    most = max(*shown, *(max(told.profiles[n]) for n in shown), 1)
    height = box.height / len(shown)
    length = {at.workers: at.length_ns for at in told.scaling.counts}
    for i, workers in enumerate(shown):
        base = box.top + height * (i + 1) - 6
        levels = told.profiles[workers]
        room, step = height - 24, box.width / len(levels)
        points = "".join(
            f"L{box.left + step * k:.1f} {base - room * level / most:.1f}h{step:.1f}"
            for k, level in enumerate(levels)
        )
        said = f"{plural(workers, 'worker')}, {duration(length[workers])}" if workers else "a run"
        yield f"<g><title>{escaped(f'{said}: {number(sum(levels) / len(levels))} on average')}"
        yield f'</title><path class="work" d="M{box.left} {base:.1f}{points}V{base:.1f}z"/></g>'
        yield f'<line x1="{box.left}" x2="{box.right}" y1="{base:.1f}" y2="{base:.1f}"/>'
        yield text(box.left, base - room - 4, said)


def _spread(counts: list[int], most: int) -> list[int]:
    """At most so many of them, from the first to the last."""
    if len(counts) <= most:
        return counts
    return [counts[round(i * (len(counts) - 1) / (most - 1))] for i in range(most)]


def _said(told: FittedSeries) -> Iterator[tuple[str, str]]:
    """(the law whose curve it is about, or ""; a line below the picture)."""
    if not told.scaling.counts:
        yield "", "the number of workers is unknown; help: add --workers N"
        return
    for name, law, said in laws(told):
        yield name, f"{law}: {said}"
    if said := best(told.scaling):
        yield "", said


def _below(lines: list[tuple[str, str]]) -> Iterator[str]:
    for i, (name, line) in enumerate(lines):
        y = _CURVE.bottom + 48 + _LINE_PX * i
        if name:
            yield f'<path class="{name} best" d="M16 {y - 4}h20"/>'
        yield text(44, y, printable(line, _SAID_MAX))


def text(x: float, y: float, said: str, style: str = "") -> str:
    named = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y:.1f}"{named}>{escaped(said)}</text>'
