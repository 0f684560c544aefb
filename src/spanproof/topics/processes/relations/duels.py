"""The bisimulation and simulation games of two processes (Stirling 1997), on the fly.

The attacker makes a move on one side, the defender matches it on the other. Users play these
games, and they compare processes whose states cannot all be listed: a winning strategy of the
attacker is a distinguishing formula, one of the defender is a relation.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.findings.durations import plural
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.logic import formulas
from spanproof.topics.processes.logic.arenas import NO_ACTION, Rule, Search
from spanproof.topics.processes.logic.evaluation import satisfied
from spanproof.topics.processes.logic.formulas import Formula, Reach, all_of, any_of, negated
from spanproof.topics.processes.logic.games import ATTACKER, DEFENDER, strategy
from spanproof.topics.processes.lts.answers import Answer, Question, Related, Side
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.process import AnyProcess

SIDES: Final[tuple[Side, Side]] = ("left", "right")
_REACH: Final[dict[str, Reach]] = {"weak": "weak", "delay": "delay", "branching": "delay"}
_CLOSURE_MAX: Final = 5000
_MOVES_A_STATE: Final = 4  # of the bound on states: weak games have far more moves than positions


class Pair(NamedTuple):
    """The attacker moves on one of `sides`."""

    states: tuple[Any, Any]
    sides: tuple[int, ...]


class Challenge(NamedTuple):
    """The attacker went to `target`; the defender answers on the other side."""

    pair: Pair
    side: int
    action: str
    target: Any


class Doubt(NamedTuple):
    """Branching: the attacker may go on from just before the defender's matching move."""

    before: Pair
    after: Pair
    action: str


Position = Pair | Challenge | Doubt


class Duel:
    """The arena of one of `catalogue.GAMES`."""

    def __init__(
        self, left: AnyProcess, right: AnyProcess, relation: str, question: Question
    ) -> None:
        self.processes, self.relation, self.question = (left, right), relation, question
        self.reach = _REACH.get(relation, "strong")
        sides = (0,) if question == "preorder" else (0, 1)
        self.initial: Position = Pair((left.initial, right.initial), sides)
        self._moves = cache(left.moves), cache(right.moves)

    def rule(self, position: Position) -> Rule:
        return Rule(DEFENDER if isinstance(position, Challenge) else ATTACKER, priority=2)

    def moves(self, position: Position) -> list[tuple[str, Position]]:
        match position:
            case Pair():
                return [(each.action, each) for each in self._challenges(position)]
            case Challenge():
                return [(position.action, each) for each in dict.fromkeys(self._answers(position))]
        return [(NO_ACTION, position.before), (NO_ACTION, position.after)]

    def show(self, position: Position) -> str:
        if not isinstance(position, Pair):
            return ""
        return "left:  {}\nright: {}".format(*self.terms(position))

    def offer(self, position: Position, action: str, target: Position) -> str:
        if isinstance(target, Challenge):
            state = self.processes[target.side].show(target.target)
            return f"{SIDES[target.side]} --{action}--> {state}"
        after = self.terms(target if isinstance(target, Pair) else target.after)
        if not isinstance(position, Challenge):
            return f"continue with {after[0]} and {after[1]}"
        side = 1 - position.side
        arrow = f"--{action}-->" if self.reach == "strong" else f"=={action}==>"
        way = f", via {self.terms(target.before)[side]}" if isinstance(target, Doubt) else ""
        return f"{SIDES[side]} {arrow} {after[side]}{way}"

    def terms(self, pair: Pair) -> list[str]:
        return [each.show(state) for each, state in zip(self.processes, pair.states, strict=True)]

    def _challenges(self, pair: Pair) -> Iterator[Challenge]:
        for side in (0, 1):
            for action, target in self._moves[side](pair.states[side]):
                if side in pair.sides or (
                    self.relation == "ready-simulation"
                    and not self._after(1 - side, pair.states[1 - side], action)
                ):
                    yield Challenge(pair, side, action, target)

    def _answers(self, challenge: Challenge) -> Iterator[Pair | Doubt]:
        (states, sides), side, action, target = challenge
        other, weak = 1 - side, self.reach != "strong"
        sides = (side,) if self.relation.endswith("simulation") else sides

        def pair(attacked: Any, answered: Any) -> Pair:
            return Pair((answered, attacked) if side else (attacked, answered), sides)

        ways = [
            (before, after)
            for before in (self._closure(other, [states[other]]) if weak else [states[other]])
            for after in [before] * (weak and action == TAU) + self._after(other, before, action)
        ]
        if self.relation == "branching":
            return (Doubt(pair(states[side], s), pair(target, t), action) for s, t in ways)
        ends = [after for _, after in ways]
        return (
            pair(target, t) for t in (self._closure(other, ends) if self.reach == "weak" else ends)
        )

    def _after(self, side: int, state: Any, action: str) -> list[Any]:
        return [target for label, target in self._moves[side](state) if label == action]

    def _closure(self, side: int, starts: Iterable[Any]) -> list[Any]:
        states = list(dict.fromkeys(starts))
        seen = set(states)
        for state in states:
            new = [target for target in self._after(side, state, TAU) if target not in seen]
            seen.update(new)
            states += new
            if len(states) > _CLOSURE_MAX:
                raise BoundError(
                    f"one state reaches more than {_CLOSURE_MAX:,} others by tau steps"
                )
        return states


def decide(duel: Duel, bounds: Bounds) -> Answer:
    """With a checked strategy and a replayed formula. Raises BoundError."""
    search = Search(duel, "comparing on the fly", bounds)
    solution, positions = (
        search.solution(_MOVES_A_STATE * bounds.limit(terms=True)),
        search.positions,
    )
    played = strategy(solution)
    if solution.winner[0] == DEFENDER:
        pairs = [p for i in played.breadth_first([0]) if isinstance(p := positions[i], Pair)]
        related = Related(
            f"a relation of {plural(len(pairs), 'pair')}",
            lambda: (([left], [right]) for left, right in map(duel.terms, pairs)),
        )
        return Answer(
            question=duel.question, relation=duel.relation, verdict=Verdict.HOLDS, related=related
        )
    opening = positions[solution.choice[0]]
    side = opening.side if isinstance(opening, Challenge) and duel.question != "preorder" else 0
    formula = _formula(duel, played, positions, side)
    truths = [satisfied(each, formula, each.initial, bounds) for each in duel.processes]
    assert truths == [side == 0, side == 1], "the formula does not tell the processes apart"
    return Answer(
        question=duel.question,
        relation=duel.relation,
        verdict=Verdict.VIOLATED,
        side=SIDES[side],
        formula=formulas.text(formula),
    )


def _formula(duel: Duel, played: Lts, positions: list[Position], side: int) -> Formula:
    """The attacker's strategy, which has no cycle, as a formula that is true on `side`."""
    met = played.breadth_first([0])
    found: dict[int, Formula] = {}
    for i in met[np.argsort(played.hidden().tau_components[met])].tolist():
        position, following = positions[i], [target for _, target in played.moves(i)]
        parts = [found[target] for target in following]
        if not isinstance(position, Challenge):
            found[i] = parts[0]
        elif duel.relation == "branching":
            before: list[Formula] = []
            after: list[Formula] = []
            for doubt, part in zip(following, parts, strict=True):
                early = positions[played.moves(doubt)[0][1]] == positions[doubt][0]
                (before if early else after).append(
                    part if position.side == side else negated(part)
                )
            whole = formulas.until(all_of(before), position.action, all_of(after))
            found[i] = whole if position.side == side else negated(whole)
        elif position.side == side:
            found[i] = formulas.may(position.action, all_of(parts), duel.reach)
        else:
            found[i] = formulas.must(position.action, any_of(parts), duel.reach)
    return found[0]
