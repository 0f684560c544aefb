"""Runs: from a configuration, as far as the machine goes or as it may.

Decides "halts within max_steps"; a time-out says nothing about ever. The step into a halting state
counts and writes, an undefined entry takes no step. Refuses to know why a machine does not halt.
Source: Turing 1936; the step convention of wiki.bbchallenge.org.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.errors import UsageError
from spanproof.topics.machines.turing.configuration import Configuration, initial, trimmed
from spanproof.topics.machines.turing.machine import (
    ACCEPT,
    HALT,
    REJECT,
    UNDEFINED,
    Arrays,
    Machine,
)

CELLS_MAX: Final = 1 << 30
_AT_ONCE: Final = 1 << 27  # steps between two looks at the world outside: half a second
_MARGIN: Final = 256  # cells; a tape of a few steps stays small
_ENDED, _LEFT, _RIGHT, _UNDEFINED = -1, 0, 1, 2  # what the kernel returns

Tape = Bytes


class Result(StrEnum):
    """How a run ended.

    - `ACCEPT`, `REJECT`: the machine reached its accepting or rejecting state.
    - `HALT`: it reached a halting state that neither accepts nor rejects.
    - `UNDEFINED`: δ has no entry for the current state and symbol.
    - `TIMEOUT`: it reached the limit on steps or cells, and may or may not halt later.
    """

    ACCEPT = "accept"
    REJECT = "reject"
    HALT = "halt"  # in a halting state that is neither
    UNDEFINED = "undefined"  # δ has no entry
    TIMEOUT = "timeout"  # not within the steps or cells allowed: no claim about ever


_ENDS: Final = {ACCEPT: Result.ACCEPT, REJECT: Result.REJECT, HALT: Result.HALT}


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """The outcome of running a machine.

    - `steps`: the number of steps taken since the configuration in which this run began.
    - `nonzeros`: the number of non-blank cells at the end.
    - `cells`: the space used, which is the number of cells that the head visited, including the
      last.
    - `leftmost`: the leftmost of those cells.
    - `final`: the last configuration.
    """

    result: Result
    steps: int
    nonzeros: int
    cells: int
    leftmost: int
    final: Configuration


class Answer(NamedTuple):
    """A machine, its run on one input, and any proof that it never halts.

    - `name`: the machine as the caller named it, in one-line notation or as a file.
    - `word`: the input, as symbol numbers.
    - `non_termination`: the kind and parameters of a proof that it never halts, or None.
    """

    name: str
    machine: Machine
    word: tuple[int, ...]
    run: Run
    non_termination: dict[str, Any] | None

    @property
    def begin(self) -> Configuration:
        """The first configuration."""
        return initial(self.word)

    @property
    def open(self) -> bool:
        """Whether it is still unknown if the machine halts: it timed out, with no proof."""
        return self.run.result is Result.TIMEOUT and self.non_termination is None


def run(
    machine: Machine,
    tape: str | Iterable[str] = "",
    max_steps: int = 1_000_000,
    *,
    cells_max: int = CELLS_MAX,
    progress: Callable[[int], None] | None = None,
) -> Run:
    """Run a machine on an input that starts at cell 0, with the head on its first symbol.

    The result is a timeout after `max_steps` steps, or earlier if the tape would need more than
    `cells_max` cells. `progress` is called periodically with the number of steps taken. O(steps)
    time and O(cells) space.
    """
    begin = initial(machine.read(tape))
    return resume(machine.arrays, begin, max_steps, cells_max=cells_max, progress=progress)


def resume(
    arrays: Arrays,
    begin: Configuration,
    max_steps: int,
    *,
    cells_max: int = CELLS_MAX,
    progress: Callable[[int], None] | None = None,
) -> Run:
    """Like `run`, but take the machine as `Arrays`, and start from the configuration `begin`.

    Resuming from the final configuration of an earlier run ends in the same way as one
    uninterrupted run.
    """
    from spanproof.kernels.turing import run as steps_of

    if max_steps < 0:
        raise UsageError(f"{max_steps} steps", "give 0 or more")
    table, n_symbols = packed(arrays), arrays.n_symbols
    tape, first = _laid_out(begin, n_symbols)
    row = begin.state * 2 * n_symbols if begin.state >= 0 else begin.state
    at = np.array([row, begin.head - first, 0], np.int64)
    left, status = max_steps, _ENDED
    while left > 0 and at[0] >= 0 and status != _UNDEFINED:
        at[2] = now = min(left, _AT_ONCE)
        status = steps_of(table, tape, at, _MARGIN)
        left -= now - int(at[2])
        if status in (_LEFT, _RIGHT):
            if 2 * tape.size > cells_max:
                break
            tape, first = _grown(tape, first, at, n_symbols, left=status == _LEFT)
        elif progress:
            progress(max_steps - left)
    return _ended(arrays, at, tape, first, max_steps - left)


def packed(arrays: Arrays) -> Int32:
    """The table as the kernel reads it: each row twice, for cells left before and fresh ones."""
    to = np.where(arrays.next >= 0, arrays.next * (2 * arrays.n_symbols), arrays.next)
    code = to * 512 + arrays.write.astype(np.int32) * 2 + (arrays.move > 0)
    rows = code.astype(np.int32).reshape(-1, arrays.n_symbols)
    return np.hstack([rows, rows]).ravel()


def _laid_out(begin: Configuration, n_symbols: int) -> tuple[Tape, int]:
    """The tape in an array, and the cell of its first element; no cell was left yet."""
    first = min(begin.head, begin.first) - 2 * _MARGIN
    end = max(begin.head + 1, begin.first + len(begin.tape)) + 2 * _MARGIN
    return np.frombuffer(begin.window(first, end), np.uint8) + np.uint8(n_symbols), first


def _grown(tape: Tape, first: int, at: Int64, n_symbols: int, *, left: bool) -> tuple[Tape, int]:
    """Twice the tape, the new half on the side that ran out; the head's index moves along."""
    fresh = np.full(tape.size, n_symbols, np.uint8)
    if not left:
        return np.concatenate([tape, fresh]), first
    at[1] += fresh.size
    return np.concatenate([fresh, tape]), first - fresh.size


def _ended(arrays: Arrays, at: Int64, tape: Tape, first: int, steps: int) -> Run:
    """What the kernel left. Where δ has no entry the machine has halted, with no step to spare."""
    row, head = int(at[0]), int(at[1])
    tape[head] %= arrays.n_symbols  # the head is there: the cell is used
    used = np.flatnonzero(tape < arrays.n_symbols)
    tape %= arrays.n_symbols
    state, result = row, _ENDS.get(row, Result.TIMEOUT)
    if row >= 0:
        state = row // (2 * arrays.n_symbols)
        if arrays.next[state * arrays.n_symbols + int(tape[head])] == UNDEFINED:
            result = Result.UNDEFINED
    return Run(
        result=result,
        steps=steps,
        nonzeros=int(np.count_nonzero(tape)),
        cells=int(used.size),
        leftmost=first + int(used[0]),
        final=trimmed(state, first + head, first, tape.tobytes()),
    )
