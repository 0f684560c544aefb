"""All Turing machines of a size, in tree normal form, and which of them halt soon.

One machine stands for all that differ in names or by mirroring only, or in entries that are never
met: states and symbols are numbered in the order of their use, and the first move is to the right.
Source: Brady 1983, The determination of the value of Rado's noncomputable function Σ(k) for
four-state Turing machines.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from string import ascii_uppercase
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.topics.machines.turing.machine import UNDEFINED, Arrays

_STEPS_AT_ONCE: Final = 100_000_000  # of machines together: half a second


@dataclass(frozen=True, slots=True)
class Halting:
    """A machine that halts: after how many steps, with how many symbols on the tape."""

    steps: int
    nonzeros: int
    machine: str


class Leaves(NamedTuple):
    """Some machines, a row each: as in `Arrays`, and what came of their runs.

    steps     until the machine halts, −1: not within max_steps
    nonzeros  symbols that it leaves if it halts
    """

    next: Int32
    write: Bytes
    move: npt.NDArray[np.int8]
    n_symbols: int
    steps: Int64
    nonzeros: Int64

    def arrays(self, row: int) -> Arrays:
        return Arrays(self.next[row], self.write[row], self.move[row], self.n_symbols)

    def longest(self) -> Halting:
        """Of the machines that halt the one that runs longest, then leaves the most."""
        return self._halting(int(np.lexsort((self.nonzeros, self.steps))[-1]))

    def fullest(self) -> Halting:
        """Of the machines that halt the one that leaves the most, then runs longest."""
        left = np.where(self.steps >= 0, self.nonzeros, -1)
        return self._halting(int(np.lexsort((self.steps, left))[-1]))

    def _halting(self, row: int) -> Halting:
        return Halting(int(self.steps[row]), int(self.nonzeros[row]), line(self.arrays(row)))


def leaves(n_states: int, n_symbols: int, max_steps: int) -> Iterator[Leaves]:
    """All machines of a size, each run for max_steps or until it halts."""
    from spanproof.kernels.turing_tree import grow

    n = n_states * n_symbols
    n_at_once = max(1, min(_STEPS_AT_ONCE // max_steps, 16_384))
    table = np.full(n, UNDEFINED, np.int32), np.zeros(n, np.uint8), np.ones(n, np.int8)
    filled, depth = np.zeros(n, np.int32), np.zeros(1, np.int64)
    tape = np.zeros(2 * max_steps + 3, np.uint8)
    while depth[0] >= 0:
        rows = (
            np.empty(n_at_once * n, np.int32),
            np.empty(n_at_once * n, np.uint8),
            np.empty(n_at_once * n, np.int8),
        )
        steps, nonzeros = np.empty((2, n_at_once), np.int64)
        k = grow(n_symbols, max_steps, *table, filled, depth, tape, *rows, steps, nonzeros)
        to, write, move = rows
        yield Leaves(
            to.reshape(-1, n)[:k],
            write.reshape(-1, n)[:k],
            move.reshape(-1, n)[:k],
            n_symbols,
            steps[:k],
            nonzeros[:k],
        )


def line(arrays: Arrays) -> str:
    """The machine in the one-line format."""
    entries = [
        "---" if to == UNDEFINED else f"{write}{'R' if move > 0 else 'L'}{_letter(to)}"
        for to, write, move in zip(*(column.tolist() for column in arrays[:3]), strict=True)
    ]
    s = arrays.n_symbols
    return "_".join("".join(entries[at : at + s]) for at in range(0, len(entries), s))


def _letter(state: int) -> str:
    return ascii_uppercase[state] if state >= 0 else "Z"
