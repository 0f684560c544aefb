"""All Turing machines with so many states and symbols: which halt, and which are proved never to.

All begin on the blank tape. Where every machine is decided, the longest run is the busy beaver's:
nothing of this size halts later. Source: Radó 1962, On non-computable functions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import UsageError
from spanproof.topics.machines.deciders.certificates import Cycle, TranslatedCycle
from spanproof.topics.machines.deciders.search import BLANK, Effort, find
from spanproof.topics.machines.deciders.tree import Halting, Leaves, leaves, line

ENTRIES_MAX: Final = 8  # states · symbols: four million machines
STEPS_MAX: Final = 10_000_000  # of each machine
_SOON: Final = 300  # steps within which most machines that cycle are seen to
_LIGHT: Final = Effort(steps=2_000, length=4, classes=3)


@dataclass(frozen=True, slots=True, kw_only=True)
class Census:
    """What became of all machines of a size.

    halting    how many halt
    longest    of them; its steps are the busy beaver's S
    fullest    of them; the symbols that it leaves are the busy beaver's Σ
    proofs     how many never halt, by kind of certificate
    undecided  those that did not halt within max_steps, and for which no certificate was found
    """

    n_states: int
    n_symbols: int
    max_steps: int
    halting: int
    longest: Halting
    fullest: Halting
    proofs: dict[str, int]
    undecided: tuple[str, ...]


def take(
    n_states: int,
    n_symbols: int,
    max_steps: int = 200,
    told: Callable[[str], None] | None = None,
) -> Census:
    """Enumerate and decide all machines of a size; `told` hears how many are done.

    The figures are the busy beaver's if nothing is undecided. 3 states of 2 symbols take a second,
    4 of 2 about a minute.
    """
    if n_states < 1 or n_symbols < 2 or n_states * n_symbols > ENTRIES_MAX:
        raise UsageError(
            f"{n_states} states and {n_symbols} symbols", "choose a size from 1x2 to 4x2 or 2x4"
        )
    if not 1 <= max_steps <= STEPS_MAX:
        raise UsageError(f"{max_steps} steps", f"from 1 to {STEPS_MAX:,}")
    halting = n_done = 0
    longest = fullest = Halting(-1, -1, "")
    proofs: Counter[str] = Counter()
    undecided = []
    for some in leaves(n_states, n_symbols, max_steps):
        halts = some.steps >= 0
        halting += int(halts.sum())
        longest = max(longest, some.longest(), key=lambda found: (found.steps, found.nonzeros))
        fullest = max(fullest, some.fullest(), key=lambda found: (found.nonzeros, found.steps))
        kinds = _cycles(some)
        proofs[Cycle.kind] += int((kinds == 1).sum())
        proofs[TranslatedCycle.kind] += int((kinds == 2).sum())
        for row in np.flatnonzero(~halts & (kinds == 0)).tolist():
            arrays = some.arrays(row)
            found = find(arrays, BLANK, _LIGHT) or find(arrays)
            if found:
                proofs[found.kind] += 1
            else:
                undecided.append(line(arrays))
        n_done += halts.size
        if told:
            told(f"{n_done:,} machines")
    return Census(
        n_states=n_states,
        n_symbols=n_symbols,
        max_steps=max_steps,
        halting=halting,
        longest=longest,
        fullest=fullest,
        proofs=dict(proofs),
        undecided=tuple(undecided),
    )


def _cycles(some: Leaves) -> Bytes:
    """1: the machine cycles, 2: it does so along the tape, 0: it does not soon, or halts."""
    from spanproof.kernels.turing_cycles import cycles_of_many

    kinds = np.empty(some.steps.size, np.uint8)
    tape, kept = np.empty((2, 2 * _SOON + 3), np.uint8)
    table = some.next.ravel(), some.write.ravel(), some.move.ravel()
    cycles_of_many(*table, some.n_symbols, _SOON, tape, kept, np.empty(3, np.int64), kinds)
    return kinds
