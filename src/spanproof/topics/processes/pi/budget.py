"""How far a search over terms of the π-calculus goes.

Outside finite control bisimilarity is undecidable, and states grow as the search goes on. So the
default bound there is on their size in all, which ends a hopeless search within seconds.
"""

from __future__ import annotations

from math import inf
from typing import Final

from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.pi.terms import Term

VISITS_MAX: Final = 300_000
_CHECK_EVERY: Final = 4096


class Budget:
    """Counts the components of a state each time it is visited. Raises BoundError."""

    def __init__(self, bounds: Bounds, what: str, *, finite_control: bool, scale: int = 1) -> None:
        self._bounds, self._what, self._limit = bounds, what, bounds.limit(terms=True)
        self._visits_max = inf if finite_control or bounds.states else VISITS_MAX * scale
        self.spent = self._due = self._n_states = 0

    def hold(self, n_states: int) -> None:
        """The search keeps this many states, or pairs of them, in one place."""
        self._n_states = max(self._n_states, n_states)
        if n_states > self._limit:
            self._bounds.check(self._what, n_states, terms=True)

    def visit(self, state: Term) -> None:
        self.spent += _width(state)
        if self.spent > self._visits_max:
            raise BoundError(
                f"{self._what} stopped after visiting {self._visits_max:,} parallel components, "
                "the limit for processes without finite control (set --max-states to go further)"
            )
        if self.spent > self._due:
            self._due = self.spent + _CHECK_EVERY
            self._bounds.check(self._what, self._n_states, terms=True)


def _width(state: Term) -> int:
    return sum(map(_width, state.shape.parts)) or 1 if state.kind == "par" else 1
