"""The span `actor_supervision`: from a child's end until what was decided has been carried out.

It holds all that a judge needs to tell whether the decision was right: the rule, the children
as they were, and every stop and start in its order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from spanproof.runtime.actors.children import Reason, is_calm, told
from spanproof.runtime.actors.decisions import Decided, Decision, Kill, Settled, Start, Stop, Verb
from spanproof.runtime.actors.supervision import State
from spanproof.vocabulary import concurrency as names

if TYPE_CHECKING:
    from opentelemetry.util.types import AttributeValue

    from spanproof.runtime.actors.branch import Branch
    from spanproof.runtime.actors.choices import Choice
    from spanproof.runtime.actors.spans import Spans


class SupervisionSpan:
    """Open from the decision on; `note` hears of everything that is done, up to `Settled`."""

    def __init__(
        self, spans: Spans, branch: Branch, decided: Decided, choice: Choice | None, ended_ns: int
    ) -> None:
        policy, child = branch.spec, decided.child
        self._spans, self._stopping = spans, set[str]()
        attributes: dict[str, AttributeValue] = {
            names.ACTOR_ID: branch.ref.path,
            names.ACTOR_INCARNATION: branch.incarnation,
            names.STRATEGY: policy.strategy.value,
            names.SUPERVISOR_CHILD: child,
            names.SUPERVISOR_REASON: told(decided.reason),
            names.SUPERVISOR_DECISION: decided.verb.value,
            names.SUPERVISOR_RESTARTS: decided.restarts,
            names.SUPERVISOR_INTENSITY: policy.intensity,
            names.SUPERVISOR_PERIOD_S: policy.period_s,
            names.SUPERVISOR_CHILDREN: [
                f"{spec.restart} {_state(state, lives=spec.id in branch.nodes)} {spec.id}"
                for spec, state in branch.core.children()
            ],
        }
        if child:
            attributes[names.SUPERVISOR_RESTART] = branch.restart_type(child).value
        if choice is not None and choice.rules:
            attributes[names.SUPERVISOR_ERROR] = choice.told_classes()
            attributes[names.SUPERVISOR_ON_ERROR] = choice.told_rules()
        if decided.exit is not None:
            attributes[names.SUPERVISOR_EXIT] = told(decided.exit)
        self._span = spans.supervise(branch.proc, attributes, ended_ns)
        if child:
            self._event(_ending(decided.reason), child, decided.reason)
        if decided.verb is Verb.ESCALATE:
            self._event(names.ESCALATING_ERROR, child, decided.reason)

    def note(self, decision: Decision) -> None:
        """Write down what is about to be done."""
        match decision:
            case Start(child):
                self._event(names.RESTARTING_ACTOR, child)
            case Stop(child):
                self._stopping.add(child)
                self._event(names.STOPPING_ACTOR, child, "shutdown")
            case Kill(child):
                self._stopping.add(child)
                self._event(names.STOPPING_ACTOR, child, "killed")
            case Settled():
                self._span.end(self._spans.clock_ns())

    def ended(self, child: str, reason: Reason, *, had_started: bool) -> None:
        """A child ended meanwhile; of one that was told to, nothing is new."""
        if not had_started:
            self._event(names.ACTOR_FAILED, child, reason, result=names.NOT_STARTED)
        elif child not in self._stopping:
            self._event(_ending(reason), child, reason)

    def _event(self, name: str, child: str, reason: Reason = "", result: str = "") -> None:
        attributes = {
            names.SUPERVISOR_CHILD: child,
            names.SUPERVISOR_REASON: told(reason),
            names.RESULT: result,
        }
        attributes = {key: value for key, value in attributes.items() if value}
        self._span.add_event(name, attributes, self._spans.clock_ns())


def _state(state: State, *, lives: bool) -> str:
    """One whose end still waits for its turn does not run, whatever its record says."""
    return "running" if state is State.RUNNING and lives else "undefined"


def _ending(reason: Reason) -> str:
    return names.ACTOR_COMPLETED if is_calm(reason) else names.ACTOR_FAILED
