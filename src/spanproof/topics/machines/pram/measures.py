"""T, W, speed-up and efficiency of a run, from its trace and that of one processor alone.

Source: JáJá 1992, §1.3: S = T₁ / T_p, E = S / p, and the work that a run does. T₁ is the time of a
good sequential program on the same problem, not that of the parallel one on one processor.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from spanproof.topics.machines.pram.runs import Run
from spanproof.vocabulary import pram as names


class Measures(NamedTuple):
    """Of a parallel run; None where no sequential one of the same problem is in the data."""

    steps: int
    work: int
    processors: int
    sequential_steps: int | None

    @property
    def speedup(self) -> float | None:
        if self.sequential_steps is None or not self.steps:
            return None
        return self.sequential_steps / self.steps

    @property
    def efficiency(self) -> float | None:
        return None if self.speedup is None else self.speedup / max(self.processors, 1)


class Outline(NamedTuple):
    """A run without its steps. `measures` has no sequential steps yet."""

    name: str
    model: str
    problem: tuple[object, object]
    is_sequential: bool
    is_whole: bool
    measures: Measures

    @staticmethod
    def of(run: Run) -> Outline:
        active = {access.processor for step in run.steps.values() for access in step}
        stated = run.told[names.PROCESSORS]
        processors = stated if isinstance(stated, int) else len(active)
        return Outline(
            run.name,
            run.model,
            (run.told[names.PROGRAM], run.told[names.SIZE]),
            bool(run.told[names.SEQUENTIAL]),
            run.is_whole,
            Measures(run.n_steps, run.work, processors, None),
        )


def measure(runs: Sequence[Outline]) -> list[tuple[int, Measures]]:
    """(its place, its measures) of every parallel run that is whole."""
    alone = {run.problem: run.measures.steps for run in runs if run.is_sequential and run.is_whole}
    return [
        (place, run.measures._replace(sequential_steps=alone.get(run.problem)))
        for place, run in enumerate(runs)
        if run.is_whole and not run.is_sequential
    ]
