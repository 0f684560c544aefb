"""Why a property holds or fails: the winner's strategy, as a part of the system and as one run."""

from __future__ import annotations

from itertools import pairwise
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.logic.arenas import NO_ACTION
from spanproof.topics.processes.logic.evaluation import Evaluation, evaluate
from spanproof.topics.processes.logic.formulas import FALSE, TRUE, Property
from spanproof.topics.processes.logic.games import strategy
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.runs import Step
from spanproof.topics.processes.lts.walks import along, first_actions

_LOOKED_AT: Final = 200  # states, for an action that the formula did not meet


class Witness(NamedTuple):
    """`part` has the transitions that the verdict rests on, and gives the same verdict.

    `path` is the play in which the loser holds out longest. It goes round `loop` for ever, or
    ends in `state`, where `claim` is plainly true (false, if the property fails).
    """

    part: Lts
    path: tuple[Step, ...]
    loop: tuple[Step, ...]
    state: str
    claim: str
    is_one_run: bool  # the loser never has a choice of states

    @property
    def steps(self) -> tuple[Step, ...]:
        return self.path + self.loop


class Checked(NamedTuple):
    """The verdict on a formula, and its witness. An unknown verdict has a `reason` instead."""

    verdict: Verdict
    witness: Witness | None
    reason: str = ""


def checked(process: AnyProcess, asked: Property, bounds: Bounds) -> Checked:
    try:
        evaluation = evaluate(process, asked, process.initial, bounds)
    except BoundError as error:
        return Checked(Verdict.UNKNOWN, None, str(error))
    verdict, shown = Verdict.HOLDS if evaluation.holds else Verdict.VIOLATED, witness(evaluation)
    searched = bool(asked.equations and shown.steps)
    note = _unmet(evaluation, look_further=not searched) if searched or evaluation.holds else ""
    return Checked(verdict, shown, note)


def _unmet(evaluation: Evaluation, *, look_further: bool) -> str:
    """A mistyped action makes `[a]ff` true everywhere."""
    met = {TAU, *evaluation.solution.game.graph.labels}
    named = {a for claim in evaluation.arena.claims for a in claim.meaning.formula.actions or ()}
    never = named - met - evaluation.arena.actions_met
    if never and look_further:
        never -= first_actions(evaluation.arena.process, _LOOKED_AT)
    return f"note: no explored state can perform {', '.join(sorted(never))}" * bool(never)


def witness(evaluation: Evaluation) -> Witness:
    """From the strategy, which is checked on the way."""
    arena, solution = evaluation.arena, evaluation.solution
    played = strategy(solution)
    steps: list[tuple[str, Any]] = []
    here, met = 0, dict[int, int]()
    while here not in met and solution.choice[here] >= 0:
        met[here], there = len(steps), int(solution.choice[here])
        action = next(action for action, target in played.moves(here) if target == there)
        if action != NO_ACTION:
            steps.append((action, evaluation.position(there)[0]))
        here = there
    last, n = evaluation.position(here), met.get(here, len(steps))
    plain = here in met or arena.claims[last[1]].meaning.formula in (TRUE, FALSE)
    part, run = _part(played, evaluation), tuple(along(arena.process, arena.initial[0], steps))
    return Witness(
        part,
        run[:n],
        run[n:],
        arena.process.show(last[0]),
        "" if plain else arena.claim(last),
        part.n_transitions
        == len({(a[1], b) for a, b in pairwise([("", arena.initial[0]), *steps])}),
    )


def _part(played: Lts, evaluation: Evaluation) -> Lts:
    moves, state, ids = played.where(played.label > 0), evaluation.state, {TAU: 0}
    label = np.array([0, *(ids.setdefault(name, len(ids)) for name in played.labels[1:])])
    columns = state[moves.source], label[moves.label], state[moves.target]
    return Lts.of(tuple(ids), int(state.max()) + 1, *columns, state[0]).reachable().tidy()
