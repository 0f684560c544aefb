"""Does a state satisfy a property? The defender says yes, and wins the game if that is true.

Only (state, claim) pairs that the formula leads to are built: by a kernel for a transition
system, on the fly for any other process. O(transitions · formula) where min and max do not
depend on each other. Shares nothing with partition refinement, whose formulas it replays.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.kernels import games as kernel
from spanproof.topics.processes.logic.arenas import NO_ACTION, Rule, Search
from spanproof.topics.processes.logic.claims import STAY, Claim, claims_of
from spanproof.topics.processes.logic.formulas import Actions, Formula, Property, negated, text
from spanproof.topics.processes.logic.games import DEFENDER, Game, Solution, solve
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import AnyProcess, Stored

Position = tuple[Any, int]  # a state, and a claim about it
_ON_THE_FLY: Final = 40_000  # moves, before the whole state space is tried instead
_WHAT: Final = "checking the formula"


class FormulaArena:
    """The model-checking game of a process."""

    def __init__(self, process: AnyProcess, claims: Sequence[Claim], state: Any) -> None:
        self.process, self.claims = process, claims
        self.initial: Position = (state, 0)
        self._known: dict[Any, Sequence[tuple[str, Any]]] = {}

    @property
    def actions_met(self) -> set[str]:
        return {action for moves in self._known.values() for action, _ in moves}

    def rule(self, position: Position) -> Rule:
        return self.claims[position[1]].rule

    def moves(self, position: Position) -> list[tuple[str, Position]]:
        state, claim = position
        return [
            (action, (target, then))
            for actions, then in self.claims[claim].options
            for action, target in ([(NO_ACTION, state)] if actions == STAY else self._moves(state))
            if not actions or action in actions
        ]

    def claim(self, position: Position) -> str:
        formula, negative, _ = self.claims[position[1]].meaning
        return text(negated(formula) if negative else formula)

    def show(self, position: Position) -> str:
        return f"state: {self.process.show(position[0])}\nclaim: {self.claim(position)}"

    def offer(self, _position: Position, action: str, target: Position) -> str:
        if action == NO_ACTION:
            return f"continue with {self.claim(target)}"
        return f"--{action}--> {self.process.show(target[0])}"

    def _moves(self, state: Any) -> Sequence[tuple[str, Any]]:
        if state not in self._known:
            self._known[state] = self.process.moves(state)
        return self._known[state]


class Evaluation(NamedTuple):
    """A solved game, and what each of its positions stands for."""

    arena: FormulaArena
    solution: Solution
    states: Sequence[Any]
    state: Int32  # of each position, in `states`
    claim: Int32

    def position(self, i: int) -> Position:
        return self.states[self.state[i]], int(self.claim[i])

    @property
    def holds(self) -> bool:
        return bool(self.solution.winner[0] == DEFENDER)


def satisfied(
    process: AnyProcess | Lts, formula: Formula, state: Any, bounds: Bounds = DEFAULT
) -> bool:
    """Whether a state satisfies a formula without variables. Raises BoundError."""
    system = Stored(process) if isinstance(process, Lts) else process
    return evaluate(system, Property(formula), state, bounds).holds


def evaluate(process: AnyProcess, asked: Property, state: Any, bounds: Bounds) -> Evaluation:
    """Raises BoundError."""
    arena = FormulaArena(process, claims_of(asked), state)
    if isinstance(process, Stored):
        return _in_columns(arena, bounds)
    search = Search(arena, _WHAT, bounds)
    if state == process.initial and not process.may_grow:
        with suppress(BoundError):
            return _numbered(arena, search.solution(_ON_THE_FLY), search.positions)
        with suppress(BoundError):
            whole = Stored(process.lts(bounds), process.name)
            return _in_columns(FormulaArena(whole, arena.claims, whole.initial), bounds)
    return _numbered(arena, search.solution(), search.positions)


def _numbered(arena: FormulaArena, solution: Solution, positions: list[Position]) -> Evaluation:
    ids: dict[Any, int] = {}
    rows = np.array([(ids.setdefault(s, len(ids)), claim) for s, claim in positions], np.int32)
    return Evaluation(arena, solution, list(ids), rows[:, 0], rows[:, 1])


def _in_columns(arena: FormulaArena, bounds: Bounds) -> Evaluation:
    lts = arena.process.lts()
    options = [
        [(label, then) for actions, then in claim.options for label in _labels(actions, lts)]
        for claim in arena.claims
    ]
    first = np.cumsum([0, *map(len, options)], dtype=np.int32)
    flat = np.array([pair for mine in options for pair in mine], np.int32).ravel()
    given = lts.offsets, lts.label, lts.target, first, flat
    positions, moves = np.zeros(4 * 64, np.int32), np.empty(2 * 64, np.int32)
    heads, counts = np.full(64, -1, np.int32), np.array([0, 1, 0], np.int64)
    positions[0] = arena.initial[0]
    while (status := kernel.unfold(*given, positions, moves, heads, counts)) != 1:
        bounds.check(_WHAT, int(counts[kernel.N_POSITIONS]), 4 * (positions.nbytes + moves.nbytes))
        if status:
            moves = np.resize(moves, 2 * len(moves))
        else:
            positions = np.resize(positions, 2 * len(positions))
            heads, counts[kernel.N_HASHED] = np.full(2 * len(heads), -1, np.int32), 0
    state, claim, offsets, _ = positions.reshape(-1, 4)[: counts[kernel.N_POSITIONS] + 1].T
    label, target = moves.reshape(-1, 2)[: offsets[-1]].T.copy()
    graph = Lts((NO_ACTION, *lts.labels), offsets.copy(), label, target)
    rules = np.array([each.rule for each in arena.claims], np.int32).T
    game = Game(graph, *(column[claim[:-1]] for column in rules))
    return Evaluation(arena, solve(game), range(lts.n_states), state[:-1], claim[:-1])


def _labels(actions: Actions, lts: Lts) -> list[int]:
    if not actions:
        return [kernel.STAY if actions == STAY else kernel.ANY]
    return [lts.ids[action] for action in actions if action in lts.ids]
