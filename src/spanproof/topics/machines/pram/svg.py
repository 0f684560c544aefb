"""Who touched which cell when, drawn: a line a step, a column a cell, what was forbidden in red.

Decides layout and colours. Self-contained: no script, no font, no link; readable on light and dark
pages, titles as tooltips.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.drawing.svg import document
from spanproof.findings.durations import plural
from spanproof.findings.printable import escaped, printable
from spanproof.topics.machines.pram.report import Cell, Played

CELLS_MAX: Final = 20_000  # that are drawn of one run
RUNS_MAX: Final = 20
FAULTS_TOLD: Final = 10
_LEFT: Final = 64
_WIDTH: Final = 912
_SIDE_MAX: Final = 26  # px of a cell
_HEIGHT_MAX: Final = 4000
_LINE_PX: Final = 18
_SAID_MAX: Final = 130  # characters: about as wide as the picture
_KINDS: Final = {  # class: what it is, in the order of the legend
    "r": "read",
    "w": "written",
    "b": "both",
    "x": "forbidden on this model",
}
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.dim{opacity:.68}.head{font-weight:600;font-size:14px}
.end{text-anchor:end}.mid{text-anchor:middle}.box{fill:currentColor;fill-opacity:.05}
.r{fill:#8fb8da}.w{fill:#e2a13c}.b{fill:#5f9e78}.x{fill:#cf2f2a}.n{fill:#1a1f26;text-anchor:middle}
.x+.n{fill:#fff}
@media(prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}}"""


def svg(runs: Sequence[Played]) -> str:
    """The picture as an SVG document, a part for each run."""
    parts, top = [], 0
    for run in runs[:RUNS_MAX]:
        drawn, height = _run(run)
        parts += [f'<g transform="translate(0 {top})">', *drawn, "</g>"]
        top += height
    if (left_out := len(runs) - RUNS_MAX) > 0:
        parts.append(_text(16, top + 14, f"{plural(left_out, 'more run')}: --format json", "dim"))
        top += 30
    width, title = _LEFT + _WIDTH + 24, f"{runs[0].program} on {runs[0].model}"
    return document(width, top, printable(title), _STYLE, *parts)


def _run(run: Played) -> tuple[list[str], int]:
    """(its part of the picture, how high that is)."""
    parts = [
        _text(16, 24, f"{run.program} {run.size:,} on {run.model}", "head"),
        _text(16, 24 + _LINE_PX, _figures(run), "dim"),
    ]
    n_cells = 1 + max((cell.cell for cell in run.cells), default=0)
    side = min(_WIDTH // n_cells, _HEIGHT_MAX // max(run.steps, 1), _SIDE_MAX)
    if not side or len(run.cells) > CELLS_MAX:
        large = f"too large to draw: {plural(n_cells, 'cell')}, {plural(run.steps, 'step')}"
        return [*parts, _text(16, 78, f"{large}; use a smaller --size")], 100
    top, height = 88, side * run.steps
    parts += _axes(n_cells, run.steps, side, top)
    for cell in run.cells:
        parts += _cell(cell, side, top)
    bottom = top + height + 24
    parts += _legend(bottom)
    bottom += 6
    for message, _evidence in run.conflicts[:FAULTS_TOLD]:
        bottom += _LINE_PX
        parts.append(_text(16, bottom, message))
    if run.n_conflicts > FAULTS_TOLD:
        bottom += _LINE_PX
        parts.append(_text(16, bottom, f"… and {run.n_conflicts - FAULTS_TOLD:,} more", "dim"))
    return parts, bottom + 28


def _figures(run: Played) -> str:
    """T, W and what they are worth."""
    told = [
        plural(run.processors, "processor"),
        plural(run.steps, "step"),
        f"work {run.work:,}",
        plural(run.sequential_steps, "sequential step"),
    ]
    if run.speedup is not None and run.efficiency is not None:
        told += [f"speed-up {run.speedup:.2f}", f"efficiency {run.efficiency:.0%}"]
    if run.n_conflicts:
        told.append(plural(run.n_conflicts, "conflict"))
    return ", ".join(told)


def _axes(n_cells: int, n_steps: int, side: int, top: int) -> Iterator[str]:
    """The box, with a number at every so many cells and steps."""
    yield f'<rect class="box" x="{_LEFT}" y="{top}" width="{side * n_cells}"'
    yield f' height="{side * n_steps}"/>'
    yield _text(_LEFT - 10, top - 6, "cell", "dim end")
    for cell in range(0, n_cells, _every(side, 8 * len(str(n_cells)) + 8)):
        yield _text(_LEFT + side * (cell + 0.5), top - 6, str(cell), "dim mid")
    for step in range(0, n_steps, _every(side, 14)):
        said = f"step {step + 1}" if not step else str(step + 1)
        yield _text(_LEFT - 10, top + side * (step + 0.5) + 4, said, "dim end")


def _every(side: int, needed: int) -> int:
    """Of how many neighbours one has room for a number."""
    return next(n for n in (1, 2, 4, 8, 16, 32, 64, 128) if n * side >= needed)


def _cell(cell: Cell, side: int, top: int) -> Iterator[str]:
    """A square; with the number of those who met there, if there is room."""
    x, y = _LEFT + side * cell.cell, top + side * (cell.step - 1)
    gap = int(side > 6)
    told = [f"read by {cell.n_readers:,}"] if cell.n_readers else []
    told += [f"written by {cell.n_writers:,}"] if cell.n_writers else []
    size = f'width="{side - gap}" height="{side - gap}"'
    yield f"<g><title>step {cell.step}, cell {cell.cell}: {', '.join(told)}</title>"
    yield f'<rect class="{_kind(cell)}" x="{x}" y="{y}" {size}/>'
    most = max(cell.n_readers, cell.n_writers)
    if most > 1 and side >= 8 * len(str(most)) + 4:
        yield _text(x + (side - gap) / 2, y + side / 2 + 4, str(most), "n")
    yield "</g>"


def _kind(cell: Cell) -> str:
    if cell.is_forbidden:
        return "x"
    return "b" if cell.n_readers and cell.n_writers else "w" if cell.n_writers else "r"


def _legend(y: float) -> Iterator[str]:
    x = float(_LEFT)
    for kind, what in _KINDS.items():
        yield f'<rect class="{kind}" x="{x:.0f}" y="{y - 10}" width="12" height="12"/>'
        yield _text(x + 18, y, what, "dim")
        x += 18 + 8 * len(what) + 16
    yield _text(x, y, "a number counts the processors", "dim")


def _text(x: float, y: float, said: str, style: str = "") -> str:
    named = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y:.1f}"{named}>{escaped(printable(said, _SAID_MAX))}</text>'
