"""The operational semantics of CSP, on the fly (Roscoe 2010, chapter 9).

Every ✓ leads to Ω. A transition keeps its premises, so it says which components took part.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.machines import At
from spanproof.topics.processes.csp.states import States, check_width
from spanproof.topics.processes.csp.structure import bottom_up, operands, rebuilt
from spanproof.topics.processes.csp.synchronisation import together
from spanproof.topics.processes.csp.terms import OMEGA, Term
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.lts.sources import ModelError

CHASING: Final = ("chase", "chase_nocache", "deter")  # operators, not compressions: they refine
_REMEMBERED: Final = 50_000  # states whose transitions are kept


class Transition(NamedTuple):
    """`premises` are the transitions of operands, by their place, that this one follows from."""

    label: str
    target: Term
    premises: tuple[tuple[int, Transition], ...] = ()


class Semantics:
    """The transitions of the states that `states` makes."""

    def __init__(self, states: States, bounds: Bounds) -> None:
        self.states, self._bounds = states, bounds
        self._known: dict[Term, list[Transition]] = {}

    def transitions(self, state: Term) -> list[Transition]:
        """One for each derivation, in a fixed order. Raises ModelError and BoundError."""
        self.states.check_depth(state)
        if len(self._known) > _REMEMBERED:
            self._known = {}
        try:
            return bottom_up(state, operands, self._derived, self._known)
        except RecursionError:
            raise BoundError("a process calls itself inside a function such as chase") from None

    def _derived(self, state: Term, below: list[list[Transition]]) -> list[Transition]:
        if not below:
            return [Transition(*move) for move in self._axioms(state)]
        if isinstance(state, t.Compressed):
            return self._chasing(state)
        if isinstance(state, t.Parallel):
            found = list(self._parallel(state, below))
        else:
            found = [
                Transition(label, target, ((place, move),))
                for place, moves in enumerate(below)
                for move in moves
                for label, target in self._lifted(state, place, move)
            ]
        if isinstance(state, t.Timeout):
            found.append(Transition(TAU, self._next(state.then)))
        elif isinstance(state, t.Urgent) and any(move.label == TAU for move in found):
            found = [m for m in found if m.label in (TAU, TICK) or m.label not in state.events]
        check_width(len(found), "transitions")
        return found

    def _axioms(self, state: Term) -> Sequence[tuple[str, Term]]:
        """The moves of a term without running operands."""
        moves: Sequence[tuple[str, Term]] = ()
        match state:
            case t.Prefix(branches):
                moves = branches
            case At(machine, number):
                return [(a, machine.at(target)) for a, target in machine.lts.moves(number)]
            case t.Internal(options):
                moves = [(TAU, option) for option in options]
            case t.Run(events):
                moves = [(event, state) for event in events]
            case t.Chaos(events):
                moves = [(TAU, t.STOP), *((TAU, t.Prefix(((e, state),))) for e in events)]
            case t.Call():  # left by `_next`: now its error counts
                moves = [move[:2] for move in self.transitions(self.states.start(state))]
            case t.SKIP:
                moves = [(TICK, OMEGA)]
            case t.DIV:
                moves = [(TAU, state)]
        return [(label, self._next(target)) for label, target in moves]

    def _lifted(self, state: Term, place: int, move: Transition) -> list[tuple[str, Term]]:
        """What an operator makes of a move of one operand."""
        label, target, _ = move
        labels = [label]
        match state:
            case _ if label == TAU:
                pass
            case t.Sequential() if label == TICK:
                return [(TAU, self._next(state.then))]
            case _ if label == TICK:
                return [(TICK, OMEGA)]
            case t.External() | t.Timeout():
                return [(label, target)]
            case t.Interrupt() if place:
                return [(label, target)]
            case t.Throw() if label in state.events:
                return [(label, self._next(state.then))]
            case t.Hide() if label in state.events:
                labels = [TAU]
            case t.Rename():
                labels = state.relation.renamed(label)
        after = self._advanced(state, [(place, move)])
        return [(label, after) for label in labels]

    def _parallel(self, state: t.Parallel, below: list[list[Transition]]) -> Iterator[Transition]:
        for label, premises in together(state.sync, below):
            yield Transition(label, self._advanced(state, premises), premises)
        if all(part is OMEGA for part in state.parts):
            yield Transition(TICK, OMEGA)

    def _advanced(self, state: Term, premises: Sequence[tuple[int, Transition]]) -> Term:
        parts = list(operands(state))
        for place, move in premises:
            parts[place] = move.target
        return self.states.made(rebuilt(state, parts))

    def _next(self, term: Term) -> Term:
        """The state after a move. The context may block the move, so an error has to wait."""
        try:
            return self.states.start(term)
        except ModelError:
            return t.Call((ModelError, term), lambda: term)

    def _chasing(self, state: t.Compressed) -> list[Transition]:
        """`chase` takes the first τ while there is one; `deter` also keeps one move per event."""
        moves = self.transitions(self._chased(state.process, state.function))
        if state.function == "deter":
            moves = list({move.label: move for move in moves}.values())
        ends = [(move.label, self._chased(move.target, state.function)) for move in moves]
        return [
            Transition(label, OMEGA if label == TICK else self.states.made(rebuilt(state, [end])))
            for label, end in ends
        ]

    def _chased(self, state: Term, function: str) -> Term:
        seen: set[Term] = set()
        while state not in seen:
            seen.add(state)
            if len(seen) > self._bounds.limit(terms=True):
                self._bounds.check("chasing τ", len(seen), terms=True)
            if isinstance(state, t.Compressed) and state.function == function:
                state = state.process
            else:
                state = self._after_tau(state)
        return state

    def _after_tau(self, state: Term) -> Term:
        """Where the first τ leads, if there is one.

        A hidden network is what people chase; the targets of its other moves are not built.
        """
        if not (isinstance(state, t.Hide) and isinstance(network := state.process, t.Parallel)):
            return next((m.target for m in self.transitions(state) if m.label == TAU), state)
        for label, premises in together(network.sync, list(map(self.transitions, network.parts))):
            if label == TAU or label in state.events:
                return self.states.made(rebuilt(state, [self._advanced(network, premises)]))
        return state
