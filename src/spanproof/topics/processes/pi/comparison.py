"""Are two processes bisimilar: early, late or open, strongly or weakly?

Sound, and complete for finite control (Dam 1997). Elsewhere a difference or a finite
bisimulation found within the bound is an answer, and all else is unknown. Evidence is replayed
before it is returned.

Most processes only pass on the names that they receive. For those, one new name stands for all
values, so early and late bisimilarity first try the ground game, which notices if it does not.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Final

from spanproof.errors import UsageError, suggestion
from spanproof.findings.durations import plural
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.answers import Answer, Related
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.pi.bisimulations import Candidate
from spanproof.topics.processes.pi.budget import Budget
from spanproof.topics.processes.pi.evidence import Evidence
from spanproof.topics.processes.pi.formulas import text
from spanproof.topics.processes.pi.game import ComparedError, Game, Position
from spanproof.topics.processes.pi.pairs import Pair
from spanproof.topics.processes.pi.plays import run
from spanproof.topics.processes.pi.process import PiProcess
from spanproof.topics.processes.pi.satisfaction import satisfies
from spanproof.topics.processes.pi.search import Search
from spanproof.topics.processes.pi.transitions import Transitions

__all__ = ["RELATIONS", "compare", "run"]

RELATIONS: Final = ("early", "late", "open", "weak-early", "weak-late", "weak-open")


def compare(left: PiProcess, right: PiProcess, relation: str, bounds: Bounds = DEFAULT) -> Answer:
    """The answer's `trace` is one play along its formula; `run` turns it into steps."""
    if relation not in RELATIONS:
        hint = suggestion(relation, RELATIONS, f"choose from {', '.join(RELATIONS)}")
        raise UsageError(f"{relation!r} is not a relation of the π-calculus", hint)
    answer = Answer(question="equivalence", relation=relation, verdict=Verdict.UNKNOWN)
    try:
        comparison = _Comparison(left, right, relation, bounds)
    except BoundError as error:
        return replace(answer, reason=str(error))
    answer = replace(answer, verdict=Verdict.VIOLATED if comparison.differ else Verdict.HOLDS)
    try:
        return comparison.with_formula(answer) if comparison.differ else comparison.related(answer)
    except BoundError as error:
        return replace(answer, reason=str(error))


class _Comparison:
    """Decided when it is made."""

    def __init__(self, left: PiProcess, right: PiProcess, relation: str, bounds: Bounds) -> None:
        programs = left.program, right.program
        finite = all(program.finite_control for program in programs)
        mismatch = any(program.mismatch for program in programs)
        constants = sorted({x for program in programs for x in program.constants})
        self._number = {x: i for i, x in enumerate(constants)}
        self._system = system = Transitions(Budget(bounds, "the comparison", finite_control=finite))
        self._terms = [
            system.canon.state((), [p.term.renamed([self._number[x] for x in p.constants])])
            for p in programs
        ]
        pair, names = system.paired(tuple(self._terms), (0,) * len(constants))
        game = Game(system, relation.removeprefix("weak-"), relation.startswith("weak-"), mismatch)
        self._search = _decided(game, pair)
        self._evidence = Evidence(self._search, tuple(constants[x] for x in names), constants)
        self.differ = self._search.start in self._search.lost
        system.budget = Budget(bounds, "the replay of the evidence", finite_control=finite)

    def with_formula(self, answer: Answer) -> Answer:
        side, trace = self._evidence.play()
        formula = self._evidence.formula(side)
        for i, term in enumerate(self._terms):
            if satisfies(self._system, term, formula, self._number) != (i == side):
                raise AssertionError(f"{text(formula)} does not tell the processes apart")
        return replace(answer, side="right" if side else "left", formula=text(formula), trace=trace)

    def related(self, answer: Answer) -> Answer:
        game = self._search.game
        pairs = {p.pair: None for p in self._search.safe() if p.side is None}
        if not Candidate(
            self._system, pairs, game.style, game.weak, game.mismatch
        ).is_bisimulation():
            raise AssertionError(f"the relation found is no {answer.relation} bisimulation")
        closure = {"ground": "received names", "open": "substitution"}.get(game.style, "renaming")
        summary = f"a bisimulation of {plural(len(pairs), 'pair')}, up to {closure}"
        return replace(answer, related=Related(summary, self._evidence.rows))


def _decided(game: Game, pair: Pair) -> Search:
    if game.style != "open" and not game.mismatch:
        distinct = Pair(pair.terms, (1,) * len(pair.ages))
        with suppress(ComparedError):
            return Search(replace(game, style="ground"), Position(distinct))
    return Search(game, Position(pair))
