"""The operational semantics of CSP, on the fly (Roscoe 2010, chapter 9).

Every ✓ leads to Ω. A transition keeps its premises, so it says which components took part.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from itertools import count, repeat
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
_RECURSION_MAX: Final = 24  # nested operators whose transitions are derived on Python's stack
_RESOLVED: Final = frozenset([t.External, t.Timeout])  # by any event of a running operand


class Transition(NamedTuple):
    """`premises` are the transitions of operands, by their place, that this one follows from."""

    label: str
    target: Term
    premises: tuple[tuple[int, Transition], ...] = ()


_transition: Final[Callable[[tuple[object, ...]], Transition]] = partial(tuple.__new__, Transition)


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
            if state.depth > _RECURSION_MAX:
                return bottom_up(state, operands, self.derive, self._known)
            return self._recursively(state)
        except RecursionError:
            raise BoundError("a process calls itself inside a function such as chase") from None

    def moves(self, state: Term) -> list[tuple[str, Term]]:
        """The label and the target of each of the `transitions`, which is less work."""
        if type(state) is t.Prefix:
            return self._branches(state)
        if type(state) is t.External and state.depth == 1:
            moves = []
            for option in state.options:
                if type(option) is not t.Prefix:
                    break
                moves += self._branches(option)
            else:
                check_width(len(moves), "transitions")
                return moves
        return [(label, target) for label, target, _ in self.transitions(state)]

    def _recursively(self, state: Term) -> list[Transition]:
        if (found := self._known.get(state)) is None:
            below = list(map(self._recursively, operands(state)))
            found = self._known[state] = self.derive(state, below)
        return found

    def derive(self, state: Term, below: list[list[Transition]]) -> list[Transition]:
        """The transitions of a state, from those of its operands."""
        if not below:
            return [_transition((label, target, ())) for label, target in self._axioms(state)]
        if type(state) is t.Compressed:
            return self._chasing(state)
        if type(state) is t.Parallel:
            found = self._parallel(state, below)
        else:
            found = [
                _transition((label, target, ((place, move),)))
                for place, moves in enumerate(below)
                for move in moves
                for label, target in self.lift(state, place, move)
            ]
        if type(state) is t.Timeout:
            found.append(Transition(TAU, self.reach(state.then)))
        elif type(state) is t.Urgent and any(move.label == TAU for move in found):
            found = [m for m in found if m.label in (TAU, TICK) or m.label not in state.events]
        check_width(len(found), "transitions")
        return found

    def _branches(self, prefix: t.Prefix) -> list[tuple[str, Term]]:
        events, key, source = prefix.events, prefix.key, prefix.source
        if len(events) == 1:
            return [(events[0], self.reach(source.after(key, 0) if source else key))]
        if isinstance(key, Term):
            return list(zip(events, repeat(self.reach(key))))
        return list(zip(events, map(self.reach, map(prefix.after, count())), strict=False))

    def _axioms(self, state: Term) -> Sequence[tuple[str, Term]]:
        """The moves of a term without running operands."""
        moves: Sequence[tuple[str, Term]] = ()
        match state:
            case t.Prefix():
                return self._branches(state)
            case At(machine, number):
                return [(a, machine.at(target)) for a, target in machine.lts.moves(number)]
            case t.Internal(options):
                moves = [(TAU, option) for option in options]
            case t.Run(events):
                moves = [(event, state) for event in events]
            case t.Chaos(events):
                moves = [(TAU, t.STOP), *((TAU, t.Prefix(((e, state),))) for e in events)]
            case t.Call():  # left by `reach`: now its error counts
                moves = [move[:2] for move in self.transitions(self.states.start(state))]
            case t.SKIP:
                moves = [(TICK, OMEGA)]
            case t.DIV:
                moves = [(TAU, state)]
        return [(label, self.reach(target)) for label, target in moves]

    def lift(self, state: Term, place: int, move: Transition) -> list[tuple[str, Term]]:
        """What an operator makes of a move of one operand."""
        label, target, _ = move
        if label == TICK:
            return [(TAU, self.reach(state.then)) if type(state) is t.Sequential else (TICK, OMEGA)]
        if label != TAU:
            if type(state) in _RESOLVED or (place and type(state) is t.Interrupt):
                return [(label, target)]
            if type(state) is t.Throw and label in state.events:
                return [(label, self.reach(state.then))]
        after = self._advanced(state, ((place, move),))
        if label != TAU:
            if type(state) is t.Hide and label in state.events:
                return [(TAU, after)]
            if type(state) is t.Rename:
                return [(renamed, after) for renamed in state.relation.renamed(label)]
        return [(label, after)]

    def _parallel(self, state: t.Parallel, below: list[list[Transition]]) -> list[Transition]:
        found = [
            _transition((label, self._advanced(state, premises), premises))
            for label, premises in together(state.sync, below)
        ]
        if not found and all(part is OMEGA for part in state.parts):
            found.append(Transition(TICK, OMEGA))
        return found

    def _advanced(self, state: Term, premises: Sequence[tuple[int, Transition]]) -> Term:
        parts = list(operands(state))
        for place, move in premises:
            parts[place] = move.target
        return self.states.made(rebuilt(state, parts))

    def reach(self, term: Term) -> Term:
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
