"""A term of CSP as a process."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

from spanproof.topics.processes.csp.compiler import Compiler
from spanproof.topics.processes.csp.components import Names, act, leaves
from spanproof.topics.processes.csp.compression import AUTOMATIC
from spanproof.topics.processes.csp.machines import Space
from spanproof.topics.processes.csp.notation import shown
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.runs import Step


class CspProcess(Process[Term]):
    """The states of the operational semantics, compressed only where the term asks for it.

    Making one, and each method, can raise ModelError and BoundError.
    """

    def __init__(self, term: Term, name: str, bounds: Bounds = DEFAULT) -> None:
        self.name, self._term = name, term
        self._offers = Compiler(bounds, compress=False).offers
        self._semantics = self._offers.semantics
        self.initial = self._semantics.states.start(term)

    def moves(self, state: Term) -> Sequence[tuple[str, Term]]:
        return list(dict.fromkeys(self._semantics.moves(state)))

    def show(self, state: Term) -> str:
        return shown(state)

    def steps(self, state: Term) -> Sequence[tuple[Step, Term]]:
        steps = [
            (self._names.step(act(self._offers, state, move)), move.target)
            for move in self._semantics.transitions(state)
        ]
        return list(dict.fromkeys(steps))

    def lts(self, bounds: Bounds = DEFAULT) -> Lts:
        return Compiler(bounds, compress=False).ask(Space.whole, (self._term, self.name))

    def reduced(self, bounds: Bounds = DEFAULT) -> Lts:
        """A small system with the same traces, failures and divergences, built part by part."""
        return Compiler(bounds).machine(AUTOMATIC, self._term, self.name).lts

    @cached_property
    def _names(self) -> Names:
        return Names(self.name, (position for position, _ in leaves(self.initial)))
