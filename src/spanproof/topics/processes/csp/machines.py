"""Processes that have been turned into transition systems, as leaves of terms."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from spanproof.topics.processes.csp.terms import OMEGA, Term, term
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TICK
from spanproof.topics.processes.refinement.counterexamples import Path
from spanproof.topics.processes.refinement.prefixes import Growing

if TYPE_CHECKING:
    from spanproof.topics.processes.csp.semantics import Transition


class OverBudgetError(BoundError):
    """An attempt was given up, and there is another way to go on."""


class Restart(Exception):  # noqa: N818 - not an error
    """A `system` gives way to another of the same process.

    With `again`, that one is built in the same way, from what has been learned meanwhile.
    """

    def __init__(self, system: Growing | None = None, *, again: bool = False) -> None:
        super().__init__()
        self.system, self.again = system, again


def unchanged(state: Term) -> Term:
    """The state itself."""
    return state


class Walk(NamedTuple):
    """A path from the initial state and then a cycle, as (label, key); `term` gives each state.

    `moves` gives a state's transitions with a label, where they are not those of the semantics.
    """

    initial: Term
    path: Sequence[tuple[str, Any]]
    cycle: Sequence[tuple[str, Any]]
    term: Callable[[Any], Term] = unchanged
    moves: Callable[[Term, str], list[Transition]] | None = None

    @property
    def last(self) -> Term:
        return self.term(self.path[-1][1]) if self.path else self.initial


class Space(NamedTuple):
    """The states of a process, numbered as far as they are explored, and the term of each."""

    system: Growing
    term: Callable[[int], Term]
    moves: Callable[[Term, str], list[Transition]] | None = None

    def walk(self, path: Path, cycle: Path) -> Walk:
        """Along the numbers of states."""
        return Walk(self.term(0), path, cycle, self.term, self.moves)

    def whole(self, budget: int = sys.maxsize) -> Lts:
        """All of it. Raises OverBudgetError, or BoundError, if it has more states."""
        while self.system.n_expanded < self.system.n_states:
            if self.system.n_states > budget:
                raise OverBudgetError(f"more than {budget:,} states")
            self.system.grow()
        return self.system.lts()


@dataclass(frozen=True, eq=False)
class Machine:
    """`lts` has the traces, failures and divergences of `origin()`, and is `terminating`.

    `size` counts the machines that it is built from, itself included.
    """

    lts: Lts
    origin: Callable[[], Space]
    size: int = 1

    def at(self, state: int) -> Term:
        """One of its states as a term."""
        return OMEGA if state == self._omega else At(self, state)

    @property
    def initial(self) -> Term:
        return At(self, self.lts.initial)

    @cached_property
    def _omega(self) -> int:
        ends = self.lts.target[self.lts.label == self.lts.ids.get(TICK, -1)]
        return int(ends[0]) if len(ends) else -1


@term
class At(Term):
    """A machine in one of its states."""

    machine: Machine
    state: int


def terminating(lts: Lts) -> Lts:
    """With one state for Ω, which every ✓ and nothing else leads to; numbered breadth-first.

    A compression merges Ω with STOP, but a parallel operator must tell them apart.
    """
    target = np.where(lts.label == lts.ids.get(TICK, -1), lts.n_states, lts.target)
    apart = Lts.of(lts.labels, lts.n_states + 1, lts.source, lts.label, target, lts.initial)
    return apart.tidy().reachable().tidy()
