"""The outcome of a trace in the trace's own names, and as JSON."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from spanproof.topics.processes.conformance.outcomes import Outcome
from spanproof.topics.processes.conformance.posets import Case
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.lts.labels import TICK


class Event(NamedTuple):
    """An event, and where it was recorded."""

    id: int | str
    event: str
    process: str
    span: str = ""


THE_END: Final = Event("end", TICK, "")


class Judged(NamedTuple):
    """Of a stream, the case lacks `forgotten` events, `n_before` of them before the evidence."""

    case: Case
    outcome: Outcome
    spec: Specification
    forgotten: int = 0
    n_before: int = 0

    @property
    def n_events(self) -> int:
        return self.forgotten + len(self.case.ids)

    @property
    def prefix(self) -> Sequence[int]:
        """The events that the evidence shows to be allowed."""
        return self.outcome.forbidden[:-1] if self.outcome.forbidden else self.outcome.run

    @property
    def refused(self) -> list[Event]:
        """The events that may follow them in the trace, and not in the specification."""
        return list(map(self.event, self.outcome.forbidden[-1:] or self.outcome.blocked))

    def event(self, number: int) -> Event:
        case, poset = self.case, self.case.poset
        if poset is None or number == len(poset):
            return THE_END
        k = int(poset.given[number])
        span = case.spans[k] if case.spans else ""
        return Event(case.ids[k], poset.name(number), str(case.processes[k]), span)

    def ids(self, events: Sequence[int]) -> list[int | str]:
        if self.case.poset is None or not events:
            return []
        ids, given = [*self.case.ids, THE_END.id], [*self.case.poset.given.tolist(), -1]
        return [ids[given[event]] for event in events]

    def data(self) -> dict[str, Any]:
        """As docs/conform.md describes it."""
        outcome = self.outcome
        return {
            "id": self.case.id,
            "exists": outcome.exists.value,
            "forall": outcome.forall.value,
            "projection": outcome.projection.value,
            "events": self.n_events,
            "run": self.ids(outcome.run),
            "offered": outcome.offered,
            "forbidden": self.ids(outcome.forbidden),
            "refused": [event._asdict() for event in self.refused],
            "components": outcome.refusing,
            "optimal": outcome.optimal,
            "repair": self._repair(),
            "reason": outcome.reason,
        }

    def _repair(self) -> dict[str, Any] | None:
        if (repair := self.outcome.repair) is None:
            return None
        edits = [
            {"action": action, "event": event, "at": None if at is None else self.event(at).id}
            for action, event, at in repair.edits
        ]
        return {"edits": edits, "minimal": repair.minimal}
