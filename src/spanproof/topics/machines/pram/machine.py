"""A PRAM: processors in lockstep over one shared memory.

Decides what a step is, and whose value stays where several write to one cell. Refuses to know
which accesses a model forbids (that is judged from the trace), and how long anything takes.

Source: Fortune & Wyllie 1978, Parallelism in random access machines; JáJá 1992, §1.3 to 1.4.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from enum import Enum
from random import Random
from typing import Final, NamedTuple, TypeAlias

from spanproof.errors import LimitError, UsageError

READS_MAX: Final = 4
"""Cells that a processor may read, or write, in one step: a constant, or steps mean nothing."""

WORK_MAX: Final = 1_000_000
"""Steps of single processors in one run, unless the caller says otherwise."""

_IDLE: Final = 16  # steps that are let pass cost as much as one

Reads: TypeAlias = tuple[int, ...]
Writes: TypeAlias = dict[int, int]
Processor: TypeAlias = Generator[Reads | Writes, Reads, None]
"""A PRAM processor, written as a generator. Its local variables are its registers.

    left, right = yield i, j  # read cells i and j
    yield {k: left + right}  # write cell k, which ends the step

A second read without a write in between starts a new step. `yield {}` skips a step.
"""


class Model(Enum):
    """The concurrent accesses to one cell that a PRAM allows in a step, strictest first.

    - `EREW`: only one processor may access the cell.
    - `CREW`: several may read it, but only one may write it.
    - `COMMON`: several may write it, if they all write the same value.
    - `ARBITRARY`: several may write it, and any one of them wins.
    - `PRIORITY`: several may write it, and the lowest-numbered processor wins.
    """

    EREW = "erew"  # one processor may touch it
    CREW = "crew"  # several may read it, one may write it
    COMMON = "crcw-common"  # several may write it, if they write the same value
    ARBITRARY = "crcw-arbitrary"  # several may write it: any one of them wins
    PRIORITY = "crcw-priority"  # several may write it: the lowest number wins


class Step(NamedTuple):
    """One step of one processor. `reads` and `writes` map cells to their values."""

    processor: int
    reads: Writes
    writes: Writes


def run(
    processors: Sequence[Processor],
    memory: list[int],
    model: Model,
    *,
    seed: int = 0,
    work_max: int = WORK_MAX,
) -> Iterator[list[Step]]:
    """Run the processors until all have ended, modifying `memory` in place.

    For each step of the machine, this yields a list with the `Step` of each active processor, in
    order of processor number. Within a step, all reads happen before all writes.

    If several processors write one cell, `seed` determines the winner under `Model.ARBITRARY`.
    Under every other model the lowest-numbered processor wins, even if the model forbids concurrent
    writes.

    Raises UsageError if a processor accesses a cell outside the memory, or too many cells in one
    step. Raises LimitError if the work exceeds `work_max`, towards which skipped steps also count.
    O(work).
    """
    random = Random(seed).random  # noqa: S311 - a choice that can be repeated
    memory[:] = map(_word, memory)
    waiting = {p: asked for p, own in enumerate(processors) if (asked := _next(own, p)) is not None}
    work = idle = 0
    while waiting:
        steps = []
        for p, asked in list(waiting.items()):
            reads: Writes = {}
            if isinstance(asked, tuple):
                reads = {cell: memory[cell] for cell in _cells(asked, memory, p)}
                asked = _next(processors[p], p, tuple(reads[cell] for cell in asked))  # noqa: PLW2901
            writes: Writes = {}
            if isinstance(asked, dict):
                writes = {cell: _word(asked[cell]) for cell in _cells(asked, memory, p)}
                asked = _next(processors[p], p)  # noqa: PLW2901
            if reads or writes:
                steps.append(Step(p, reads, writes))
            else:
                idle += 1
            if asked is None:
                del waiting[p]
            else:
                waiting[p] = asked
        work += len(steps)
        if work + idle // _IDLE > work_max:
            raise LimitError(f"more than {work_max:,} processor steps", "", "use a smaller input")
        _write(memory, steps, random if model is Model.ARBITRARY else None)
        yield steps


def _next(own: Processor, processor: int, values: Reads | None = None) -> Reads | Writes | None:
    """What a processor asks for, told what it read; None when it has ended. Raises UsageError."""
    if not isinstance(own, Generator):
        raise UsageError(f"processor {processor} is {own!r}", "write a function with `yield` in it")
    try:
        asked = next(own) if values is None else own.send(values)
    except StopIteration:
        return None
    if isinstance(asked, tuple | dict):
        return asked
    raise UsageError(
        f"processor {processor} yields {asked!r}",
        "yield a tuple of cells to read, such as (i,), or a dict of cells and values to write",
    )


def _word(value: int) -> int:
    """What a cell can hold. Raises UsageError."""
    if isinstance(value, int) and -(2**63) <= value < 2**63:
        return int(value)
    raise UsageError(f"no cell can hold {value!r}", "cells hold 64-bit integers")


def _cells(asked: Reads | Writes, memory: list[int], processor: int) -> Reads | Writes:
    """The same cells, if they are some. Raises UsageError."""
    if len(asked) > READS_MAX:
        raise UsageError(
            f"processor {processor} reads {len(asked)} cells in one step",
            f"the limit is {READS_MAX}; spread the reads over several steps",
        )
    for cell in asked:
        if not (isinstance(cell, int) and 0 <= cell < len(memory)):
            raise UsageError(
                f"processor {processor} accesses cell {cell!r} of {len(memory)}",
                "allocate all cells before the program starts",
            )
    return asked


def _write(memory: list[int], steps: list[Step], random: Callable[[], float] | None) -> None:
    """All writes of a step at once: of several to one cell, one stays."""
    asked: dict[int, list[int]] = {}
    for step in steps:
        for cell, value in step.writes.items():
            asked.setdefault(cell, []).append(value)
    for cell, values in asked.items():
        winner = int(random() * len(values)) if random and len(values) > 1 else 0
        memory[cell] = values[winner]
