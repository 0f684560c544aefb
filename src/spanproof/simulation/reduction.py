"""`Reduction`: which steps a search may leave out without missing a violation.

Two rules, which both need to know what a node may do later:

- A message is *dead* if it has no effect in its receiver's local state, nor in any later one. It is
  dropped at once. This keeps every run and its length, so it suits all properties and bounds.
- A set of nodes is *ample* if none of their steps changes a view, and no other node can send them a
  message that has an effect before one of them moves. The others' steps are then postponed,
  provided that an ample step leads to a state that is still to be expanded, so that no step is
  ignored around a cycle. This keeps the reachable views, which decide *always* and *sometimes*.

Handlers are opaque, so "later" means in the graph of the local steps that were possible in some
visited state. The answers are assumptions: `confirm` checks them against the graph when the search
has ended, and the search is repeated until they hold. Then the graph has every step of every run.
For suppose that a run from a visited state first leaves the graph with its last step. The
assumptions cover the steps before it, so either an ample step of the run can be moved to the front,
which shortens the rest, or the whole run is still possible after an ample step. The latter cannot
go on for ever, so the last step is possible in a visited state, and is in the graph after all.
"""

from __future__ import annotations

from collections import defaultdict

from spanproof.simulation.states import Outcome, System
from spanproof.simulation.views import Views


class Reduction:
    """`postpones`: whether ample sets are used. A set of messages is an integer, a bit a move."""

    def __init__(self, system: System, views: Views, *, postpones: bool) -> None:
        self._system, self._views, self.postpones = system, views, postpones
        self._after: defaultdict[int, dict[int, None]] = defaultdict(dict)
        self._before: defaultdict[int, dict[int, None]] = defaultdict(dict)
        self._may_send: defaultdict[int, int] = defaultdict(int)
        self._addressed: defaultdict[int, int] = defaultdict(int)  # to each node
        self._tried: defaultdict[int, int] = defaultdict(int)
        self._effective: defaultdict[int, int] = defaultdict(int)
        self._alive: defaultdict[int, set[int]] = defaultdict(set)  # local states, by move
        self._forget_assumptions()

    def record(self, local: int, outcome: Outcome, *, is_far: bool) -> None:
        """Add a step that is possible in a visited state, unless the bound on terms excludes it."""
        if is_far and outcome.local not in self._system.initial[0]:
            return
        self._after[local][outcome.local] = self._before[outcome.local][local] = None
        if not self.postpones:
            return
        sent = self._may_send[outcome.local]
        for move in outcome.sent:
            sent |= 1 << move
            self._addressed[self._system.moves[move].node] |= 1 << move
        todo = [local]
        while todo:
            at = todo.pop()
            if sent & ~self._may_send[at]:
                self._may_send[at] |= sent
                todo += self._before[at]

    def is_dead(self, local: int, move: int) -> bool:
        """Whether the message has no effect in this local state or a later one."""
        dead, alive = self._dead[move], self._alive[move]
        if local in dead or local in alive:
            return local in dead
        reached_from, todo = {local: -1}, [local]
        for at in todo:
            if at in alive or self._has_effect(at, move):
                earlier = at
                while earlier >= 0:
                    alive.add(earlier)
                    earlier = reached_from[earlier]
                return False
            for later in self._after[at]:
                if later not in reached_from and later not in dead:
                    reached_from[later] = at
                    todo.append(later)
        dead.update(todo)
        return True

    def disturbs(self, local: int, other: int) -> bool:
        """Whether a node in the `other` local state may yet send what has an effect in `local`."""
        possible = self._may_send[other] & self._addressed[self._system.locals[local].node.id]
        if possible & self._effective[local]:
            return True
        untried = possible & ~self._tried[local]
        while untried:
            bit = untried & -untried
            untried ^= bit
            self._tried[local] |= bit
            if self._has_effect(local, bit.bit_length() - 1):
                self._effective[local] |= bit
                return True
        self._undisturbed.append((local, other))
        return False

    def is_visible(self, local: int, later: int) -> bool:
        """Whether the properties may tell the two local states apart."""
        if not self.postpones or self._views.of_local(local) != self._views.of_local(later):
            return True
        self._invisible.append((local, later))
        return False

    def confirm(self) -> bool:
        """Whether the assumptions of the last search hold. The next starts afresh."""
        dead, undisturbed, invisible = self._dead, self._undisturbed, self._invisible
        self._forget_assumptions()
        holds = (
            not any(self.is_visible(*pair) for pair in invisible)
            and not any(self.disturbs(*pair) for pair in undisturbed)
            and all(self.is_dead(local, move) for move in dead for local in sorted(dead[move]))
        )
        self._forget_assumptions()
        return holds

    def _forget_assumptions(self) -> None:
        self._dead: defaultdict[int, set[int]] = defaultdict(set)  # local states, by move
        self._undisturbed: list[tuple[int, int]] = []
        self._invisible: list[tuple[int, int]] = []

    def _has_effect(self, local: int, move: int) -> bool:
        try:
            return bool(self._system.outcomes(local, move))
        except MemoryError:
            raise
        except Exception:  # noqa: BLE001 - the message may never meet this state in a run
            return True
