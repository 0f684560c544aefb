"""Steps from state to state as a table of numbers, filled when the search asks.

Decides which states of a specification are the same. A nondeterministic object is in several states
at once: all that its answers leave open. Refuses to know the search.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from sys import getsizeof
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import UsageError
from spanproof.guards.budget import check_deadline
from spanproof.history.building import frozen
from spanproof.kernels import linear_search as kernel
from spanproof.topics.stores.linearizable.specification import Spec

UNKNOWN: Final = object()
"""An answer that nobody knows."""
_MANY: Final = 10_000
_STATE: Final = 400  # bytes of a state's set and of its places in tables


class Table:
    """Which state follows a state, by column: what the kernel reads. It stays half empty."""

    def __init__(self) -> None:
        self.keys, self.nexts, self._known = np.full(1, -1), np.zeros(1, np.int64), 0

    def learn(self, states: Int64, columns: Int64, after: Int64) -> None:
        """Adds steps. O(steps), and now and then the whole table."""
        if 2 * (self._known + states.size) > self.keys.size:
            old, nexts = self.keys, self.nexts
            size = 1 << (4 * (self._known + states.size)).bit_length()
            self.keys, self.nexts = np.full(size, -1), np.zeros(size, np.int64)
            kernel.rehash(old, nexts, self.keys, self.nexts)
        self._known += int(kernel.learn(states, columns, after, self.keys, self.nexts))


class Column(NamedTuple):
    """Operations that cannot be told apart."""

    f: str
    arg: Any
    ret: Any


class Steps(Table):
    """Steps of a specification; states are numbers in the order in which they were met.

    `bytes`: what they take, without what their elements share.
    """

    def __init__(self, spec: Spec, columns: Sequence[Column]) -> None:
        super().__init__()
        self._step, self._columns = spec.step, columns
        first = frozenset((spec.init,))
        self._number: dict[frozenset[Hashable], int] = {first: 0}
        self._states = [first]
        self.bytes = 0

    def anything(self) -> int:
        """The state of an object that may be in any that was met, or −1 if these are too many."""
        met = frozenset().union(*self._states)
        if len(met) > _MANY:
            return -1
        return self._numbered(met)

    def ask(self, states: Int64, columns: Int64) -> None:
        """Learns what the specification says of these."""
        pairs = zip(states.tolist(), columns.tolist(), strict=True)
        self.learn(states, columns, np.array([self._after(*pair) for pair in pairs], np.int64))

    def _after(self, state: int, column: int) -> int:
        f, arg, ret = self._columns[column]
        found = frozenset(
            after
            for before in self._states[state]
            for told, after in self._told(before, f, arg)
            if ret is UNKNOWN or same(told, ret)
        )
        return self._numbered(found) if found else kernel.ILLEGAL

    def _numbered(self, found: frozenset[Hashable]) -> int:
        number = self._number.setdefault(found, len(self._states))
        if number == len(self._states):
            self._states.append(found)
            self.bytes += _STATE + sum(map(getsizeof, found))
        return number

    def _told(self, state: Hashable, f: str, arg: Any) -> Sequence[tuple[Any, Hashable]]:
        check_deadline()
        try:
            answers = [(told, after) for told, after in self._step(state, f, arg)]
            hash(tuple(after for _told, after in answers))
        except Exception as error:
            raise UsageError(
                f"the Spec's step function failed on {f} with the argument {arg!r} in state "
                f"{state!r}: {type(error).__name__}: {error}",
                "step must return a list of (answer, next state) pairs, and states must be "
                "hashable",
            ) from error
        return answers


def same(told: Any, recorded: Any) -> bool:
    """Whether a step's answer is the recorded one, which is frozen."""
    if isinstance(told, set | frozenset) and isinstance(recorded, tuple):
        return len(recorded) == len(told) and frozenset(recorded) == told
    held = told if type(told) is type(recorded) else frozen(told)
    return bool(held == recorded) and isinstance(held, bool) == isinstance(recorded, bool)
