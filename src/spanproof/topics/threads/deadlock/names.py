"""What findings of one execution are made of: names, places and numbers of events.

Threads, locks and places by their names, events by their numbers from 0. Refuses to know how
anything was found.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import Any, Final

from spanproof.execution import Execution, Op
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import plural
from spanproof.findings.harm import Impact
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.codes import CODES
from spanproof.topics.threads.holds import Holds

Evidence = dict[str, Any]

_SAID_MOST: Final = 4  # threads named in a sentence


class Names:
    """Looks up what an execution's rows are called."""

    def __init__(self, execution: Execution, holds: Holds) -> None:
        self.execution, self.holds = execution, holds

    @cached_property
    def ended(self) -> frozenset[int]:
        """The threads whose end was recorded."""
        return frozenset(self.execution.thread[self.execution.op == Op.END].tolist())

    def thread(self, row: int) -> str:
        return str(self.execution.threads[row].as_py())

    def lock(self, row: int) -> str:
        return str(self.execution.locks[row].as_py())

    def signal(self, row: int) -> str:
        return str(self.execution.signals[row].as_py())

    def at(self, event: int, what: str = "") -> Evidence:
        """An event's number, its place and time as far as they are known: `since_event`, …"""
        execution = self.execution
        place = int(execution.place[event])
        found: Evidence = {f"{what}event": event}
        if place >= 0:
            found[f"{what}place"] = execution.places[place].as_py()
        if execution.time_ns.size:
            found[f"{what}time_ns"] = int(execution.time_ns[event])
        return found

    def where(self, event: int) -> str:
        """ " at jobs.py:12", or nothing where that is not known. Evidence has the folders."""
        place = int(self.execution.place[event])
        return f" at {base(self.execution.places[place].as_py())}" if place >= 0 else ""

    def finding(
        self,
        code: str,
        message: str,
        events: Iterable[int],
        evidence: Evidence,
        harm: Harm | None = None,
    ) -> Finding:
        """With the spans of these events; with the code's harm unless another is given."""
        row = self.execution.row
        rows = dict.fromkeys(int(row[e]) for e in events if row.size and row[e] >= 0)
        return Finding(
            code=code,
            severity=CODES[code].severity,
            impact=Impact(harm),
            message=message,
            rows=tuple(rows),
            evidence=evidence,
        )


def verb(subjects: Sequence[object], verb: str) -> str:
    return verb if len(subjects) > 1 else verb + "s"


def listed(parts: Sequence[str], between: str = "; ") -> str:
    """All of up to five parts, else four and how many there are."""
    if len(parts) <= _SAID_MOST + 1:
        return between.join(parts)
    return between.join(parts[:_SAID_MOST]) + f"; and so on through {plural(len(parts), 'thread')}"
