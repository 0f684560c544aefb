"""Who touched which cell when: a row for each step, a column for each cell, conflicts in red."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.shapes import box, legend, text, titled, translate
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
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
_KINDS: Final = {"read": "r", "written": "w", "both": "b", "forbidden on this model": "x"}
_STYLE: Final = """\
.r{fill:var(--c0-soft);stroke:var(--c0)}.w{fill:var(--c1-soft);stroke:var(--c1)}
.b{fill:var(--c2-soft);stroke:var(--c2)}.x{fill:var(--red);stroke:var(--red)}
.x+.mid{fill:var(--paper)}
"""


def svg(runs: Sequence[Played]) -> str:
    """The picture as an SVG document, a part for each run."""
    parts, top = [], 0
    for run in runs[:RUNS_MAX]:
        drawn, height = _run(run)
        parts.append(translate(0, top, *drawn))
        top += height
    if (left_out := len(runs) - RUNS_MAX) > 0:
        parts.append(text(16, top + 14, f"{plural(left_out, 'more run')}: --format json", "dim"))
        top += 30
    width, title = _LEFT + _WIDTH + 24, f"{runs[0].program} on {runs[0].model}"
    return chart(width, top, printable(title), *parts, style=_STYLE)


def _run(run: Played) -> tuple[list[str], int]:
    """(its part of the picture, how high that is)."""
    parts = [
        text(16, 24, printable(f"{run.program} {run.size:,} on {run.model}", _SAID_MAX), "head"),
        text(16, 24 + _LINE_PX, _figures(run), "dim"),
    ]
    n_cells = 1 + max((cell.cell for cell in run.cells), default=0)
    side = min(_WIDTH // n_cells, _HEIGHT_MAX // max(run.steps, 1), _SIDE_MAX)
    if not side or len(run.cells) > CELLS_MAX:
        large = f"too large to draw: {plural(n_cells, 'cell')}, {plural(run.steps, 'step')}"
        return [*parts, text(16, 78, f"{large}; use a smaller --size")], 100
    top, height = 88, side * run.steps
    parts += _axes(n_cells, run.steps, side, top)
    parts += [_cell(cell, side, top) for cell in run.cells]
    bottom = top + height + 24
    parts += legend(_KINDS.items(), _LEFT, _WIDTH, bottom)[0]
    parts.append(text(_LEFT + 420, bottom, "a number counts the processors", "dim"))
    bottom += 6
    for message, _evidence in run.conflicts[:FAULTS_TOLD]:
        bottom += _LINE_PX
        parts.append(text(16, bottom, printable(message, _SAID_MAX)))
    if run.n_conflicts > FAULTS_TOLD:
        bottom += _LINE_PX
        parts.append(text(16, bottom, f"… and {run.n_conflicts - FAULTS_TOLD:,} more", "dim"))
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
    yield box(_LEFT, top, side * n_cells, side * n_steps, "fill-band", 0)
    yield text(_LEFT - 10, top - 6, "cell", "dim end")
    for cell in range(0, n_cells, _every(side, 8 * len(str(n_cells)) + 8)):
        yield text(_LEFT + side * (cell + 0.5), top - 6, str(cell), "dim mid")
    for step in range(0, n_steps, _every(side, 14)):
        caption = f"step {step + 1}" if not step else str(step + 1)
        yield text(_LEFT - 10, top + side * (step + 0.5) + 4, caption, "dim end")


def _every(side: int, needed: int) -> int:
    """Of how many neighbours one has room for a number."""
    return next(n for n in (1, 2, 4, 8, 16, 32, 64, 128) if n * side >= needed)


def _cell(cell: Cell, side: int, top: int) -> str:
    """A square; with the number of those who met there, if there is room."""
    x, y = _LEFT + side * cell.cell, top + side * (cell.step - 1)
    inner = side - 2 if side > 6 else max(side - 1, 0.1)  # the outline adds a pixel
    accesses = [f"read by {cell.n_readers:,}"] if cell.n_readers else []
    accesses += [f"written by {cell.n_writers:,}"] if cell.n_writers else []
    square = box(x + 0.5, y + 0.5, inner, inner, _kind(cell), 0)
    most = max(cell.n_readers, cell.n_writers)
    if most > 1 and side >= 8 * len(str(most)) + 4:
        square += text(x + side / 2, y + side / 2 + 4, str(most), "mid")
    return titled(f"step {cell.step}, cell {cell.cell}: {', '.join(accesses)}", square)


def _kind(cell: Cell) -> str:
    if cell.is_forbidden:
        return "x"
    return "b" if cell.n_readers and cell.n_writers else "w" if cell.n_writers else "r"
