"""Compile a term to its state space: packed states where networks run, terms elsewhere.

A process is interpreted until a network starts in it. From then on its states are packed, with a
format for each tree of operators that runs. If the formats are many and have few states each,
building them costs more than it saves, and searches with and without them take turns. The
interpreter alone is the last resort, for a network with too many rules.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, TypeVar

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.formats import Shapes, is_network
from spanproof.topics.processes.csp.growth import Growth, Stops, WatchedUnfolding
from spanproof.topics.processes.csp.machines import Machine, Restart, Space
from spanproof.topics.processes.csp.offers import Offers
from spanproof.topics.processes.csp.packed import Strategy, TermSearch, Toolkit
from spanproof.topics.processes.csp.reduction import NETWORK_MAX, Machines, Reduction, Starts
from spanproof.topics.processes.csp.semantics import CHASING, Semantics
from spanproof.topics.processes.csp.states import States
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.csp.watchdogs import watchdog
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement.prefixes import Unfolding

_Answer = TypeVar("_Answer")
_TURNS: Final = (
    Strategy(n_formats=128),
    Strategy(n_terms=2_048),
    Strategy(n_formats=2_048),
    Strategy(),
)
_SEQUENTIAL_MAX: Final = 1_000  # states of a process without a network that lazynorm compresses
_LAST_WORK: Final = 16  # transitions of leaves, for each state that the user allows
_TRACE_WORK: Final = 64_000  # transitions of leaves, before a search that cannot start again
_KEPT_MIN: Final = 20_000  # states of a space that is worth keeping for later questions
_SAMPLE: Final = 17  # of so many interpreted states, one is searched for networks
_NESTING_MAX: Final = 12  # compressions that start while another one explores
_LAZY: Final = {"lazynorm": "normal", "lazyenumerate": "explicate"}


class Compiler:
    """With `compress`, leaves and networks that hide events are reduced before they are composed.

    Without it, a space has the states of the semantics. Work is shared between terms.
    """

    def __init__(self, bounds: Bounds = DEFAULT, *, compress: bool = True) -> None:
        self.bounds = bounds
        self._states = States(self._applied, bounds)
        self.semantics = Semantics(self._states, bounds)
        self.offers = Offers(self.semantics)
        kit = Toolkit(self.semantics, self.offers, Shapes(self._states), bounds)
        self._machines = Machines(kit, compress=compress)
        self._kept: dict[Term, _Attempts] = {}  # the oldest first
        self._compressing: list[Term] = []

    def ask(self, question: Callable[..., _Answer], *processes: tuple[Term, str]) -> _Answer:
        """Ask a question of the spaces of some (term, name). Raises ModelError and BoundError.

        It is asked again whenever a space gives way to a better one. Only the first process is
        given up for being infinite: a finite part of a specification may be enough. And it is given
        up only when it has outrun the others, since a finite specification may forbid its growth.
        """

        def has_outrun(n_states: int) -> bool:
            return all(attempt.growth.is_outrun(n_states) for attempt in attempts[1:])

        states = [(self._states.start(term), name) for term, name in processes]
        attempts: list[_Attempts] = [
            self._kept.pop(state)
            if state in self._kept
            else _Attempts(self._machines, state, name, stops=None if place else has_outrun)
            for place, (state, name) in enumerate(states)
        ]
        while True:
            try:
                answer = question(*[attempt.space for attempt in attempts])
            except Restart as restart:
                [attempt] = [a for a in attempts if a.space.system is restart.system]
                attempt.restart(again=restart.again)
            except BoundError:
                if self._kept:  # it may be their memory that is missing
                    self._kept.clear()
                elif not any(attempt.compress_further() for attempt in attempts):
                    raise
            else:
                self._keep(attempts)
                return answer

    def _keep(self, attempts: list[_Attempts]) -> None:
        """Large spaces that are complete, since the next assertion is often of the same process."""
        for attempt in attempts:
            if _KEPT_MIN <= attempt.space.system.n_expanded == attempt.space.system.n_states:
                self._kept[attempt.state] = attempt
        while sum(kept.n_bytes for kept in self._kept.values()) > self.bounds.memory // 4:
            del self._kept[next(iter(self._kept))]

    def machine(self, function: str, term: Term, name: str, budget: int = sys.maxsize) -> Machine:
        """A whole process, compressed. Raises ModelError and BoundError."""
        state, reduction = self._states.start(term), Reduction(self._machines)
        tree = reduction.reduce(state)
        if is_network(tree) and not reduction.waiting:
            with suppress(Restart):  # it has too many rules
                return self._machines.of_network(function, tree, name, budget)
        return self.ask(partial(self._machines.of_space, function, budget=budget), (state, name))

    def process(self, term: Term, name: str) -> Process[Term]:
        """On the fly over compiled components, for a search that follows one trace."""
        state, reduction = self._states.start(term), Reduction(self._machines)
        tree = reduction.reduce(state)
        if reduction.explore_leaves(_TRACE_WORK):
            tree = Reduction(self._machines).reduce(state)
        return _Interpreted(self.semantics, tree, name)

    def _if_small(self, function: str, state: Term) -> Machine | None:
        """A process compressed, unless it is large or has an error that may never be reached."""
        budget = NETWORK_MAX if is_network(state) else _SEQUENTIAL_MAX
        try:
            return self.machine(function, state, "a component", budget)
        except (ModelError, BoundError):
            return None

    def _applied(self, term: t.Compressed | t.Watchdog) -> Term:
        """The meaning of a function of processes. A compression inside itself is the identity."""
        if isinstance(term, t.Watchdog):
            if term in self._compressing or len(self._compressing) > 2 * _NESTING_MAX:
                raise BoundError("a process calls itself inside a watchdog")
        elif term.function in CHASING:
            return term
        elif term in self._compressing or len(self._compressing) > _NESTING_MAX:
            return term.process
        self._compressing.append(term)
        try:
            if isinstance(term, t.Watchdog):
                return watchdog(term, self.machine("normal", term.process, "a watchdog").lts)
            if term.function in _LAZY:
                machine = self._if_small(_LAZY[term.function], term.process)
                return machine.initial if machine else term.process
            name = f"the argument of {term.function}"
            return self.machine(term.function, term.process, name).initial
        finally:
            self._compressing.pop()


class _Attempts:
    """The `space` of one process, and those to try after it."""

    def __init__(self, machines: Machines, state: Term, name: str, *, stops: Stops | None) -> None:
        self._machines, self._kit, self.state, self._name = machines, machines.kit, state, name
        self._stops = stops if self._kit.bounds.states is None else None
        self._starts = Starts(machines)
        self._reduction: Reduction | None = None
        self._turn = 0 if self._kit.shapes.is_compound(state) else -1
        self.restart(again=True)

    @property
    def n_bytes(self) -> int:
        """Roughly what a complete space holds: its states, and its transitions twice."""
        lts = self.space.system.prefix.lts
        return 48 * lts.n_states + 24 * lts.n_transitions

    @property
    def growth(self) -> Growth:
        return Growth(self.space.system, self.space.term, self._name)

    def restart(self, *, again: bool) -> None:
        """Take a new space: with the same strategy `again`, or else with the next."""
        while True:
            self._turn += not again
            try:
                self.space = self._build()
            except Restart as restart:
                again = restart.again
            else:
                return

    def compress_further(self) -> bool:
        """Whether a bound that the user set may be met with machines for more leaves."""
        reduction, allowed = self._reduction, self._kit.bounds.states or 0
        if not (reduction and reduction.explore_leaves(_LAST_WORK * min(allowed, NETWORK_MAX))):
            return False
        self.restart(again=True)
        return True

    def _build(self) -> Space:
        state, self._reduction = self.state, None
        if self._turn < 0:
            return self._interpret(self._meets_network)
        if self._turn == len(_TURNS):
            return self._interpret(lambda *_: False)
        strategy = _TURNS[self._turn]
        if not (strategy.n_formats or is_network(state)):
            return self._interpret(lambda n_expanded, _: n_expanded == strategy.n_terms)
        if self._machines.compress:
            reduction = Reduction(self._machines, self._starts if strategy.n_formats else None)
            state, self._reduction = reduction.reduce(state), reduction
            strategy = strategy._replace(reduce=reduction.reduce, watch=reduction.catch_up)
        else:  # a machine beside lazy components would repeat states that they can reach
            reduction, strategy = Reduction(self._machines), strategy._replace(exact=True)
            if is_network(state) and (tree := reduction.reduce(state)) and not reduction.waiting:
                state, strategy = tree, Strategy()
        return TermSearch(self._kit, state, self._name, strategy._replace(stops=self._stops)).space

    def _meets_network(self, n_expanded: int, state: Term) -> bool:
        """After the first states a sample will do: rare networks cost little to interpret."""
        is_due = n_expanded <= Unfolding.first_instalment or n_expanded % _SAMPLE == 0
        return is_due and self._kit.shapes.is_compound(state)

    def _interpret(self, gives_up: Callable[[int, Term], bool]) -> Space:
        """`gives_up` is given the number of states that were expanded, and the next one."""

        def watch(state: Term) -> None:
            if gives_up(unfolding.n_expanded + 1, state):
                raise Restart(unfolding)

        process = _Interpreted(self._kit.semantics, self.state, self._name, watch)
        unfolding = WatchedUnfolding(process, self._kit.bounds, stops=self._stops)
        return Space(unfolding, unfolding.states.__getitem__)


class _Interpreted(Process[Term]):
    def __init__(
        self, semantics: Semantics, state: Term, name: str, watch: Callable[[Term], object] = id
    ) -> None:
        self.name, self.initial, self._semantics, self._watch = name, state, semantics, watch

    def moves(self, state: Term) -> Sequence[tuple[str, Term]]:
        self._watch(state)
        moves = self._semantics.moves(state)
        return moves if len(dict(moves)) == len(moves) else list(dict.fromkeys(moves))
