"""Runs of a PRAM as text and as JSON lines: a table of figures, and who touched which cell when.

Decides words and the picture. Refuses to know how anything was measured.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import table

CELLS_MAX: Final = 96  # of a picture
STEPS_MAX: Final = 40
CONFLICTS_TOLD: Final = 5
VALUES_TOLD: Final = 16

_LEGEND: Final = "r read, w written, b both, R/W by several processors, ! forbidden"


class Cell(NamedTuple):
    """What a step did to a cell."""

    step: int
    cell: int
    n_readers: int
    n_writers: int
    is_forbidden: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Played:
    """A run, as its trace tells it. `is_right`: one processor alone came to the same answer."""

    program: str
    does: str
    model: str
    size: int
    processors: int
    steps: int
    work: int
    sequential_steps: int
    speedup: float | None
    efficiency: float | None
    given: Sequence[int]
    answer: Sequence[int]
    is_right: bool
    n_conflicts: int
    conflicts: Sequence[tuple[str, dict[str, Any]]]
    cells: Sequence[Cell]


def text(runs: Sequence[Played]) -> str:
    """The table; of a single small run the picture too; and the first conflicts."""
    first = runs[0]
    lines = [f"{first.program} on {first.model}: {first.does}", ""]
    head = ("n", "processors", "steps", "work", "alone", "speed-up", "efficiency", "conflicts")
    rows = [
        (
            f"{run.size:,}",
            f"{run.processors:,}",
            f"{run.steps:,}",
            f"{run.work:,}",
            f"{run.sequential_steps:,}",
            "–" if run.speedup is None else f"{run.speedup:.2f}",
            "–" if run.efficiency is None else f"{run.efficiency:.0%}",
            f"{run.n_conflicts:>9,}",
        )
        for run in runs
    ]
    lines += table([head, *rows])
    if len(runs) == 1:
        lines += _picture(first)
    for run in runs:
        lines += _faults(run)
    return "\n".join(lines) + "\n"


def _picture(run: Played) -> Iterator[str]:
    """A line a step, a character a cell."""
    n_cells = max((cell.cell for cell in run.cells), default=0) + 1
    if len(run.given) <= VALUES_TOLD:
        yield ""
        yield f"given   {' '.join(map(str, run.given))}"
        yield f"answer  {' '.join(map(str, run.answer))}"
    if n_cells > CELLS_MAX or run.steps > STEPS_MAX:
        return
    rows = {number: ["·"] * n_cells for number in range(1, run.steps + 1)}
    for cell in run.cells:
        rows[cell.step][cell.cell] = _letter(cell)
    yield ""
    yield f"cells by step: {_LEGEND}"
    for number, row in rows.items():
        yield f"{number:>4}  {''.join(row)}"


def _letter(cell: Cell) -> str:
    if cell.is_forbidden:
        return "!"
    if cell.n_readers and cell.n_writers:
        return "b"
    n, letter = (cell.n_writers, "w") if cell.n_writers else (cell.n_readers, "r")
    return letter if n == 1 else letter.upper()


def _faults(run: Played) -> Iterator[str]:
    if run.conflicts:
        yield ""
        for message, _evidence in run.conflicts[:CONFLICTS_TOLD]:
            yield f"pram.conflict: {message}"
        if run.n_conflicts > CONFLICTS_TOLD:
            yield f"… and {run.n_conflicts - CONFLICTS_TOLD:,} more"
    if not run.is_right:
        yield ""
        yield f"{run.program} {run.size}: the sequential program gives a different answer"


def json(runs: Sequence[Played]) -> str:
    """An object a run, on a line each."""
    return "".join(
        written(
            {
                "program": run.program,
                "model": run.model,
                "size": run.size,
                "processors": run.processors,
                "steps": run.steps,
                "work": run.work,
                "sequential_steps": run.sequential_steps,
                "speedup": run.speedup,
                "efficiency": run.efficiency,
                "given": run.given,
                "answer": run.answer,
                "is_right": run.is_right,
                "n_conflicts": run.n_conflicts,
                "conflicts": [evidence for _message, evidence in run.conflicts],
            },
            indent=None,
        )
        for run in runs
    )
