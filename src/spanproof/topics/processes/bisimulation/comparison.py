"""Two systems under a bisimilarity or a simulation: the verdict, then its evidence.

Both are reduced as one system. The verdict is settled before any evidence is built. A formula is
replayed by the model checker, and a relation is checked against its definition.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.findings.durations import plural
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.bisimulation import certificates
from spanproof.topics.processes.bisimulation.distinguishing import Branching, Modal
from spanproof.topics.processes.bisimulation.quotients import idling
from spanproof.topics.processes.bisimulation.reduction import (
    BISIMILARITIES,
    Reduction,
    WeakReduction,
)
from spanproof.topics.processes.bisimulation.rows import row
from spanproof.topics.processes.bisimulation.similarity import SIMULATIONS
from spanproof.topics.processes.bisimulation.simulation import Game, Refutation
from spanproof.topics.processes.logic import formulas
from spanproof.topics.processes.logic.evaluation import satisfied
from spanproof.topics.processes.logic.formulas import Formula
from spanproof.topics.processes.lts.answers import Answer, Question, Related, Side
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts, united
from spanproof.topics.processes.lts.labels import TAU

_Rows = Iterator[tuple[list[int], list[int]]]


class _Yes(NamedTuple):
    related: Callable[[], Related]


class _No(NamedTuple):
    side: Side
    formula: Callable[[], Formula]


def compare(
    left: Lts,
    right: Lts,
    relation: str,
    question: Question,
    bounds: Bounds = DEFAULT,
    *,
    explain: bool = True,
) -> Answer:
    """Whether the initial states are related; for a preorder, whether right simulates left.

    A bound makes the verdict unknown, or leaves it without evidence; `reason` then names it.
    """
    answer = Answer(question=question, relation=relation, verdict=Verdict.UNKNOWN)
    try:
        comparison = _Comparison(left, right, relation, bounds)
        found = comparison.decide(question)
        holds = isinstance(found, _Yes)
        answer = replace(answer, verdict=Verdict.HOLDS if holds else Verdict.VIOLATED)
        if not explain:
            return answer
        if isinstance(found, _Yes):
            return replace(answer, related=found.related())
        formula = found.formula()
        assert comparison.satisfying(formula) == [found.side], "the formula fails its replay"
        return replace(answer, side=found.side, formula=formulas.text(formula))
    except BoundError as error:
        return replace(answer, reason=str(error))


class _Comparison:
    """The reachable parts of two systems, reduced by strong or branching bisimilarity."""

    def __init__(self, left: Lts, right: Lts, relation: str, bounds: Bounds) -> None:
        self.relation, self.bounds, self.n_left = relation, bounds, left.n_states
        both, *self.initials = united(left, right)
        self.reached = np.zeros(both.n_states, np.bool_)
        self.reached[both.breadth_first(self.initials)] = True
        self.both = both if self.reached.all() else both.where(self.reached[both.source])
        self.base = Reduction(self.both, (BISIMILARITIES | SIMULATIONS)[relation], bounds)
        self.left, self.right = self.base.classes[self.initials].tolist()

    def decide(self, question: Question) -> _Yes | _No:
        if self.left == self.right and self._first_tau(self.base.classes) is None:
            return _Yes(self._bisimulation)
        if self.relation in SIMULATIONS:
            return self._by_game(question)
        if self.base.kind.reach != "strong":
            return self._by_weak_moves()
        return _No("left", self._apart)

    def satisfying(self, formula: Formula) -> list[str]:
        """The sides of which the model checker finds a formula true.

        Each τ* would walk through most of a system again, so a formula that cannot see inert
        steps is replayed on the branching quotient, once that has passed its own check.
        """
        system, states = self.both, self.initials
        if self.base.kind.silent and self.relation != "observation-congruence":
            self._check_reduction()
            system, states = self.base.quotient, [self.left, self.right]
        sides = zip(("left", "right"), states, strict=True)
        return [side for side, state in sides if satisfied(system, formula, state, self.bounds)]

    def _first_tau(self, classes: Int32) -> Side | None:
        """Under observation congruence, the side that alone has a first τ inside its class."""
        if self.relation != "observation-congruence":
            return None
        left, right = idling(self.both, classes)[self.initials]
        return None if left == right else "left" if left else "right"

    def _apart(self) -> Formula:
        base = self.base
        if base.kind.silent:
            return Branching(base, self.bounds).formula(self.left, self.right)
        history = base.history._replace(block=base.history.block.take(base.classes))
        return Modal(self.both, self.both, "strong", history, self.bounds).formula(*self.initials)

    def _by_weak_moves(self) -> _Yes | _No:
        base, weak = self.base, WeakReduction(self.base, self.bounds)
        modal = Modal(base.quotient, weak.moves, base.kind.reach, weak.history, self.bounds)
        if weak.merged[self.left] != weak.merged[self.right]:
            return _No("left", partial(modal.formula, self.left, self.right))
        if (side := self._first_tau(weak.classes)) is None:
            return _Yes(partial(self._bisimulation, weak))

        def stays() -> Formula:
            """After one τ or more, that side can be as it was; the other cannot."""
            other = self.right if side == "left" else self.left
            label, end = row(weak.moves, other)
            unchanged = modal.formula(other, *end[(label == 0) & (end != other)].tolist())
            if unchanged is not formulas.TRUE:
                unchanged = formulas.may(TAU, unchanged, "weak")
            return formulas.may(TAU, unchanged)

        return _No(side, stays)

    def _by_game(self, question: Question) -> _Yes | _No:
        roots = [(self.left, self.right), (self.right, self.left)][: 1 + (question != "preorder")]
        game = Game(self.base, self.relation, roots, self.bounds)
        if (lost := game.lost) is None:
            mutual = question == "equivalence" or self.base.kind.silent
            return _Yes(partial(self._simulation, game, mutual=mutual))
        side: Side = "left" if lost == roots[0] else "right"
        return _No(side, lambda: Refutation(game, self.bounds).formula(*lost))

    def _check_reduction(self) -> None:
        base = self.base
        sound = certificates.is_bisimulation(self.both, base.classes, base.system, base.kind)
        assert sound, "the classes are not a bisimulation"

    def _bisimulation(self, weak: WeakReduction | None = None) -> Related:
        self._check_reduction()
        base, classes = self.base, (weak or self.base).classes
        sound = not weak or certificates.is_weak_bisimulation(base.quotient, weak.merged, base.kind)
        assert sound, "the classes are not a weak bisimulation"
        on_left, on_right = self._present(classes)
        shared = (on_left & on_right).nonzero()[0]
        name: str = base.kind.reach if weak else "branching" if base.kind.silent else "strong"
        name = "divergence-preserving " * base.kind.divergence + name
        summary = f"a {name} bisimulation with {plural(len(shared), 'class')}"
        return Related(summary, partial(self._rows, classes, np.stack([shared, shared], 1)))

    def _simulation(self, game: Game, *, mutual: bool) -> Related:
        """Where it is mutual, the rows in which left simulates right come last."""
        self._check_reduction()
        lower, upper = game.relation()
        sound = certificates.is_simulation(game.lts, lower, upper, self.relation)
        assert sound, "the pairs are not a simulation"
        on_left, on_right = self._present(self.base.classes)
        identity = np.arange(len(on_left), dtype=np.int32).repeat(2).reshape(-1, 2)
        pairs = np.concatenate([np.stack([lower, upper], 1), identity])
        ways = [pairs, pairs[:, ::-1]] if mutual else [pairs]
        ways = [way[on_left[way[:, 0]] & on_right[way[:, 1]]] for way in ways]
        summary = (
            f"a {self.relation.replace('-', ' ')} with {plural(len(ways[0]), 'pair')} of classes"
        )
        if mutual:
            summary += f", and {len(ways[1]):,} for the opposite direction"
        return Related(summary, partial(self._rows, self.base.classes, np.concatenate(ways)))

    def _present(self, classes: Int32) -> Mask:
        """For each side, the classes that hold a reachable state of it."""
        present, states = np.zeros((2, classes.max() + 1), np.bool_), self.reached.nonzero()[0]
        present[(states >= self.n_left).astype(np.intp), classes[states]] = True
        return present

    def _rows(self, classes: Int32, pairs: Integers) -> _Rows:
        """For each pair of classes, left's states in the first and right's in the second."""
        members = defaultdict(list)
        states = self.reached.nonzero()[0]
        for state, own in zip(states.tolist(), classes[states].tolist(), strict=True):
            on_right = state >= self.n_left
            members[on_right, own].append(state - self.n_left * on_right)
        return ((members[False, first], members[True, second]) for first, second in pairs.tolist())
