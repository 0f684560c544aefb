"""One more thing that a component can do with data, under a condition that the file leaves open."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from spanproof.topics.processes.collector.configuration import Component

# discard: the component loses the data, and reports success
# fail:    it returns an error, whose cause is the hazard's
# partial: it delivers a part, and returns an error for the whole
# resend:  it delivers a part, and then tries the whole again
# other:   no event describes it, as with a record that is cut in two
Effect = Literal["discard", "fail", "partial", "resend", "other"]
CAUSES: Final = {  # with their words in the first line of a report
    "shutdown": "a shutdown during an outage",
    "deadline": "duplicates",
    "part": "duplicates",
    "disk_full": "a full disk",
    "partial": "partial success",
    "late": "late spans",
    "expired": "series that expire",
    "oversized": "size limits",
    "restart": "data skipped at a restart",
    "start": "data skipped at the first start",
    "rollout": "backends that leave",
    "throttled": "errors that are not retried",
    "outage": "errors that are not retried",
    "stuck": "endless retries",
    "statement": "failing statements",
    "delta": "delta temporality",
    "unit": "a duration without a unit",
    "orphans": "orphaned spans",
    "port": "an exporter's port",
    "loop": "a loop of logs",
}


class Hazard(NamedTuple):
    """A component has at most one for each cause."""

    component: Component
    cause: str
    effect: Effect
    what: str  # a sentence without its subject, which is the component
    help: str
    common: bool = False  # whether most files have it, so that it says little about this one

    @property
    def message(self) -> str:
        return f"{self.component} {self.what}"

    @property
    def is_in_headline(self) -> bool:
        """A pass must not hide that a backend can discard data, although most files allow it."""
        return not self.common or self.cause == "partial"

    @property
    def is_fault(self) -> bool:
        """Whether the file alone shows a mistake, whatever the data and the backend."""
        return self.cause == "unit"

    @property
    def prevents_pass(self) -> bool:
        return self.is_fault or self.cause in ("shutdown", "outage")

    @property
    def repeats_part(self) -> bool:
        return self.effect in ("partial", "resend")

    @property
    def duplicates(self) -> bool:
        return self.repeats_part or self.cause in ("deadline", "disk_full")
