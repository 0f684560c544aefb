"""`Program`: a parallel algorithm as a value, beside the sequential one it is measured against."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from random import Random

from spanproof.errors import LimitError
from spanproof.topics.machines.pram.machine import WORK_MAX, Model, Processor, Step, run


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """What its processors do, and how problem and answer lie in the memory.

    Every function is given n, the size of the problem, where it needs it. `sequential` solves the
    same problem on the same memory as well as one processor can: speed-up over a bad one is none.
    """

    name: str
    does: str
    needs: Model  # the strictest model that allows all its accesses, whatever the input
    n_processors: Callable[[int], int]
    processor: Callable[[int, int], Processor]  # (its number, n)
    sequential: Callable[[int], Processor]
    memory: Callable[[list[int], int], list[int]]  # input → cells
    answer: Callable[[list[int], int], list[int]]  # cells → output
    example: Callable[[Random, int], list[int]]  # an input of that size
    source: str


def play(
    program: Program,
    given: list[int],
    n: int,
    model: Model,
    *,
    seed: int = 0,
    sequential: bool = False,
    work_max: int = WORK_MAX,
) -> tuple[Iterator[list[Step]], list[int]]:
    """(the steps, the memory that they change as they are taken).

    Raises LimitError where there are more processors than steps allowed.
    """
    if program.n_processors(n) > work_max:
        raise LimitError(
            f"{program.n_processors(n):,} processors",
            f"{program.name} {n}",
            f"at most {work_max:,}: use a smaller input",
        )
    memory = program.memory(given, n)
    processors = (
        [program.sequential(n)]
        if sequential
        else [program.processor(p, n) for p in range(program.n_processors(n))]
    )
    return run(processors, memory, model, seed=seed, work_max=work_max), memory
