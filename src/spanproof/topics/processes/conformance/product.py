"""The product of a trace and a specification, and the searches through it.

With n events on w chains it has up to (n/w + 1)^w cuts, and the questions are NP- and coNP-complete
(Warmuth & Haussler 1984). Only events that are concurrent and dependent cause any branching.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.kernels import conform_order
from spanproof.kernels import conform_search as kernel
from spanproof.kernels.conform_search import FILL, FORBIDDEN, FREE, LONGEST, OTHER, REPAIR
from spanproof.topics.processes.conformance.posets import Poset
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts

UNLIMITED: Final = 1 << 60
"""Effort is counted in the kernel's steps, some nanoseconds each, so that runs agree."""

_SLICE: Final = 1 << 26  # effort between two signs of life
_STATE: Final = 20_000  # effort that the moves of a term are worth
_CELLS: Final = 1 << 22  # that a search takes without a look at the bounds
GAVE_UP: Final = "the search stopped early (set --max-states N to search further)"


class Result(NamedTuple):
    """The moves to the goal, else the longest way that was seen; why the search stopped early."""

    found: bool
    moves: Int32
    bound: str = ""
    effort: int = 0


@dataclass(frozen=True, eq=False)
class Product:
    """`word` has each event's label in the specification, `start` the nodes to begin at."""

    spec: Specification
    poset: Poset
    word: Int32
    start: Int32
    bounds: Bounds

    def projected(self, k: int) -> Product:
        """With component k alone; the events of others only carry the order."""
        mine = self.spec.alphabets[k][self.word]
        start = np.full_like(self.start, -1)
        start[k] = self.start[k]
        return replace(self, word=self.word * mine, start=start)

    @property
    def automata(self) -> list[tuple[Lts, Mask]]:
        """The components that take part, each with its alphabet; none if made on the fly."""
        numbered = enumerate(self.spec.components)
        return [(each.lts, self.spec.alphabets[k]) for k, each in numbered if self.start[k] >= 0]

    def longest(self, effort: int, goal: int | None = None, late: Mask | None = None) -> Result:
        """An allowed run of `goal` events, by default all. `late` ones are tried last."""
        n = len(self.word)
        if self.spec.follow(self.word, self.start)[0] == n:
            return Result(True, self._turn)
        turn = self._turn if late is None else self._turn + late.astype(np.int32) * n
        return self._search(LONGEST, [0], effort, self._conflicts, self._conflicts, turn, goal)

    def extended(self, run: Int32) -> Int32:
        """An allowed run that a bound cut short, continued until it is stuck."""
        events, cut = run.tolist(), self.poset.cut(run)
        nodes = self.spec.follow(self.word[run], self.start)[1]
        while True:
            for event in self.poset.enabled(cut):
                allowed, nodes = self.spec.follow(self.word[event : event + 1], nodes)
                if allowed:
                    events.append(event)
                    cut[self.poset.chain[event]] += 1
                    break
            else:
                return np.array(events, np.int32)

    def forbidden(self, effort: int, *, exact: bool = True) -> Result:
        """A shortest run whose last event is refused, given that some whole run is allowed.

        Unless `exact`, each event is only tried right after its own past.
        """
        if self.poset.width < 2 or not (self._enablers.any() or self._conflicts.any()):
            return Result(False, self._turn)  # all linearisations are equivalent
        conflicts = self._conflicts if exact else 0 * self._conflicts
        chains = [-1] if exact and not self.spec.components else list(range(self.poset.width))
        return self._search(FORBIDDEN, chains, effort, conflicts, conflicts, self._turn, -1)

    def edited(self, effort: int, n_edits: int | None, *, exact: bool = True) -> Result:
        """A whole run with at most so many edits; with None, any number of insertions.

        Unless `exact`, events that commute keep their order, though an edit may need another.
        """
        mode, tag = (FILL, 1) if n_edits is None else (REPAIR, n_edits)
        kin = self._kin if exact else self._conflicts
        return self._search(mode, [tag], effort, self._conflicts, kin, self._turn, None)

    @cached_property
    def _turn(self) -> Int32:
        return np.arange(len(self.word), dtype=np.int32)

    @cached_property
    def _conflicts(self) -> Int32:
        return self._rivals(self.spec.dependence.conflicts)

    @cached_property
    def _enablers(self) -> Int32:
        return self._rivals(self.spec.dependence.enablers)

    @cached_property
    def _kin(self) -> Int32:
        return self._rivals(self.spec.dependence.kin)

    def _rivals(self, related: Mask) -> Int32:
        poset, kind = self.poset, self.word
        if len(related) < len(self.spec.names):
            kind = np.where(kind == FREE, kind, np.int32(OTHER))
        rival, seen = np.zeros(poset.past.size, np.int32), np.empty(2 * len(related), np.int32)
        order = poset.line, poset.starts, poset.past.ravel()
        conform_order.rivals(kind, *order, related.ravel(), rival, seen)
        return rival

    def _search(
        self,
        mode: int,
        tags: list[int],
        effort: int,
        conflicts: Int32,
        kin: Int32,
        turn: Int32,
        goal: int | None,
    ) -> Result:
        spec, poset, room = self.spec, self.poset, _Room(self, tags)
        order = self.word, turn, poset.chain, poset.line, poset.starts, poset.past.ravel()
        given = *order, conflicts, self._enablers, kin
        state, spent, status = room.state, 0, kernel.PAUSED
        state[kernel.MODE], state[kernel.GOAL] = mode, len(poset) if goal is None else goal
        try:
            while spent <= effort:
                state[kernel.EFFORT] = granted = min(effort - spent, _SLICE)
                work = np.empty(6 * poset.width + spec.n_offers, np.int32)
                status = kernel.search(
                    *given, *spec.tables, spec.dependence.group, room.store, room.slots, work, state
                )
                spent += granted - int(state[kernel.EFFORT])
                if status in (kernel.FOUND, kernel.EXHAUSTED):
                    return Result(status == kernel.FOUND, room.moves(), "", spent)
                if status >= 0:
                    spent += _STATE * spec.expand(status)
                elif status == kernel.FULL:
                    room.grow()
        except BoundError as error:
            return Result(False, room.moves(), str(error), spent)
        return Result(False, room.moves(), GAVE_UP, spent)


class _Room:
    """The configurations of one search, their hash table, and where the search stands."""

    def __init__(self, product: Product, tags: list[int]) -> None:
        n, k, self._bounds = len(product.word), len(product.start), product.bounds
        self._stride = stride = kernel.CUT + product.poset.width + k
        size = min((n + 128) * (len(tags) + 1), 16 * _CELLS // stride, self._bounds.limit())
        self.store = np.empty((size + len(tags)) * stride, np.int32)
        self.slots = self._table()
        roots = self.store[: len(tags) * stride].reshape(-1, stride)
        roots[:] = 0
        roots[:, kernel.PARENT], roots[:, kernel.TAG], roots[:, -k:] = -1, tags, product.start
        self.state: Int64 = np.array([0, 0, stride, len(tags), 0, 0, 0, -1], np.int64)

    def _table(self) -> Int32:
        return np.zeros(1 << (len(self.store) // self._stride * 3 // 2).bit_length(), np.int32)

    def grow(self) -> None:
        """Raises BoundError."""
        old, size, limit = self.store, len(self.store) // self._stride, self._bounds.limit()
        if len(old) > _CELLS or size > limit:
            self._bounds.check("searching the schedules", size, 2 * old.nbytes + 24 * size)
        self.store = np.empty(min(2 * size, limit + 1) * self._stride, np.int32)
        self.store[: len(old)] = old
        slots, self.slots = self.slots, self._table()
        kernel.rehash(self.store, slots, self._stride, self.slots)

    def moves(self) -> Int32:
        """The way to the best configuration, and then the event that was refused, if any."""
        best, last = int(self.state[kernel.BEST]), self.state[kernel.LAST]
        moves = np.empty(best + 1, np.int32)
        moves[best] = last
        first = kernel.path(self.store, self._stride, best, moves[:best])
        return moves[first : best + int(last >= 0)].copy()
