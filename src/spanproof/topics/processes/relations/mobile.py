"""Two π processes: names must be chosen for both at once, which no pair of state spaces does."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.answers import Answer, Question
from spanproof.topics.processes.lts.runs import Step
from spanproof.topics.processes.pi import comparison
from spanproof.topics.processes.pi.process import PiProcess
from spanproof.topics.processes.relations.catalogue import OF_PI
from spanproof.topics.processes.relations.comparison import Comparison

_AS_SPELLED: Final = (
    "this relation compares bound names literally, which alone can explain the difference; "
    "use early, late or open for an exact answer"
)


class MobileComparison(Comparison):
    left: PiProcess
    right: PiProcess

    def ask(self, relation: str, question: Question, *, explain: bool = True) -> Answer:
        if own := self._own(relation):
            answer = comparison.compare(self.left, self.right, own, self.bounds)
            return replace(answer, relation=relation)
        answer = super().ask(relation, question, explain=explain)
        if answer.verdict is Verdict.VIOLATED and self.left.semantics != "reduction":
            return replace(answer, reason=_AS_SPELLED)
        return answer

    def steps(self, answer: Answer) -> tuple[Step, ...]:
        if not self._own(answer.relation):
            return super().steps(answer)
        return comparison.run(
            self.right if answer.side == "right" else self.left, answer.trace or ()
        )

    def _own(self, relation: str) -> str:
        """Strong and weak bisimilarity of early or late transitions have names of their own."""
        semantics = self.left.semantics
        name = {"strong": semantics, "weak": f"weak-{semantics}"}.get(relation, relation)
        return name if name in OF_PI else ""
