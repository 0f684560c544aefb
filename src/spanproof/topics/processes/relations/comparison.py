"""Two processes under any relation: by their state spaces where those fit, else on the fly."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Final

from spanproof.errors import UsageError
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.answers import Answer, Question
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.runs import Step
from spanproof.topics.processes.refinement.prefixes import System, Unfolding
from spanproof.topics.processes.relations import evidence
from spanproof.topics.processes.relations.catalogue import RELATIONS
from spanproof.topics.processes.relations.duels import Duel, decide

_GLANCE: Final = 10_000  # states or moves, before a process that may be infinite is explored


class Comparison:
    """Each state space is built once, however many questions are asked."""

    def __init__(self, left: AnyProcess, right: AnyProcess, bounds: Bounds = DEFAULT) -> None:
        self.left, self.right, self.bounds = left, right, bounds

    def ask(self, relation: str, question: Question, *, explain: bool = True) -> Answer:
        """Unknown at a bound. Raises UsageError for a relation of another language."""
        if RELATIONS[relation].room == "pi":
            raise UsageError(
                f"{relation} applies only to two π-calculus processes", "use strong or weak"
            )
        if self.left.may_grow or self.right.may_grow:
            with suppress(BoundError):
                few = replace(self.bounds, states=min(self.bounds.limit(), _GLANCE))
                return self._on_the_fly(relation, question, few)
        if isinstance(whole := self._whole, BoundError):
            with suppress(BoundError):
                return self._on_the_fly(relation, question, self.bounds)
            return Answer(
                question=question, relation=relation, verdict=Verdict.UNKNOWN, reason=str(whole)
            )
        if RELATIONS[relation].room == "refinement":
            return _by_refinement(*whole, relation, question, self.bounds, explain=explain)
        from spanproof.topics.processes.bisimulation.comparison import compare

        return compare(*whole, relation, question, self.bounds, explain=explain)

    def steps(self, answer: Answer) -> tuple[Step, ...]:
        """The run behind a "no". Raises BoundError."""
        return evidence.steps(answer, self.left, self.right, self.bounds)

    @cached_property
    def _whole(self) -> tuple[Lts, Lts] | BoundError:
        try:
            return self.left.lts(self.bounds), self.right.lts(self.bounds)
        except BoundError as error:
            return error.with_traceback(None)  # which holds the states

    def _on_the_fly(self, relation: str, question: Question, bounds: Bounds) -> Answer:
        """By the relation itself, or refuted by a weaker one. Raises BoundError."""
        room, _, game = RELATIONS[relation]
        if game:
            answer = decide(Duel(self.left, self.right, game, question), bounds)
        else:
            weaker = relation if room == "refinement" else "weak-trace"
            left, right = Unfolding(self.left, bounds), Unfolding(self.right, bounds)
            answer = _by_refinement(left, right, weaker, question, bounds, explain=True)
        proved = answer.verdict is Verdict.HOLDS and answer.relation == relation
        if not proved and answer.verdict is not Verdict.VIOLATED:
            raise BoundError(answer.reason)
        return replace(answer, relation=relation)


def _by_refinement(
    left: System, right: System, relation: str, question: Question, bounds: Bounds, *, explain: bool
) -> Answer:
    from spanproof.topics.processes.refinement.comparison import compare

    return compare(left, right, relation, question, bounds, explain=explain)
