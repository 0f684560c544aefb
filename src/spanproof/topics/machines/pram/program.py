"""`Program`: a parallel algorithm as a value, beside the sequential one it is measured against."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from random import Random

from spanproof.errors import LimitError
from spanproof.topics.machines.pram.machine import WORK_MAX, Model, Processor, Step, run


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """A PRAM program: its processors, and the layout of its input and output in memory.

    In the functions below, n is the size of the problem.

    - `needs`: the strictest model that allows all of the program's accesses, for any input.
    - `n_processors(n)`: the number of processors.
    - `processor(p, n)`: the processor with number p.
    - `sequential(n)`: a single processor that solves the same problem in the same memory. It should
      be as efficient as possible, because speed-up is measured against it.
    - `memory(input, n)`: the initial memory cells.
    - `answer(cells, n)`: the output, read from the final memory.
    - `example(random, n)`: a random input of size n.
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
    """Start a program on the input `given` of size `n`, and return `(steps, memory)`.

    `steps` is an iterator as returned by `run`, and `memory` changes as you consume it. With
    `sequential`, the program's single-processor version runs instead.

    Raises LimitError if the program has more than `work_max` processors.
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
