"""A race in words and as evidence: the two accesses, their locks, the edge that nearly was.

Decides nothing about what is a race.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.execution import Execution, Op
from spanproof.execution.events import OPERAND, Operand
from spanproof.findings import Finding
from spanproof.findings.harm import Impact
from spanproof.order.names import base
from spanproof.topics.threads.race.codes import CODES
from spanproof.topics.threads.race.containers import find_variable, is_reversed
from spanproof.topics.threads.race.exact import Meeting
from spanproof.topics.threads.race.lines import Lines

SPELLED: Final = {Op.READ: "reads", Op.WRITE: "writes"}


class RaceFindings:
    """Evidence from one execution. O(events) once, O(log events) for each race."""

    def __init__(self, execution: Execution, laid: Lines) -> None:
        self._execution, self._laid = execution, laid
        self._threads = execution.threads.to_pylist()
        self._key, self._heard, self._source = _handovers(execution)
        self._ranges = _ranges(execution, laid)

    def finding(self, code: str, event: int, earlier: int, revision: int, **more: Any) -> Finding:
        """The race of two accesses, the later one first; `more` is evidence of its detector."""
        execution, both = self._execution, (event, earlier)
        location = execution.variables[int(execution.object[event])].as_py()
        ops = [Op(execution.op[row]) for row in both]
        if is_reversed(location):
            ops.reverse()
        variable = find_variable(location)
        what = "its items" if variable else "it"
        told = [
            f"{self._thread(row)} {SPELLED[op]} {what}{self._at(row)}"
            for row, op in zip(both, ops, strict=True)
        ]
        return Finding.of(
            CODES,
            code,
            f"{variable or location}: {told[0]}, and {told[1]}",
            tuple(int(execution.row[row]) for row in both) if execution.row.size else (),
            {
                "event": event,
                "earlier_event": earlier,
                "location": variable or location,
                "operations": [op.name.lower() for op in ops],
                "threads": [self._thread(row) for row in both],
                "places": [self._place(row) for row in both],
                "locks": [self._locks(row) for row in both],
                "last_handover": self._handover(event, earlier),
                **more,
            },
            impact=Impact(revision=revision),
        )

    def schedule(self, event: int, until: Int32) -> dict[str, dict[str, int]]:
        """The recording up to the later access, except that some threads stop before an event.

        `until`: where each line's part of it ends. O(threads).
        """
        slots, first, last = self._ranges
        stops = np.maximum(until[slots], first)
        threads = np.flatnonzero(stops <= last)
        rows = self._laid.entry[4 * stops[threads] + 2]
        order = np.argsort(rows)
        told = zip(threads[order].tolist(), rows[order].tolist(), strict=True)
        return {"as_recorded_but_before": {self._threads[t]: row for t, row in told if row < event}}

    @staticmethod
    def window(meeting: Meeting) -> dict[str, Any]:
        """A schedule: the recording up to a window, and then some of its events in this order."""
        return {"as_recorded_before": meeting.window, "then": list(meeting.schedule)}

    def _thread(self, row: int) -> str:
        return self._threads[int(self._execution.thread[row])]

    def _place(self, row: int) -> str | None:
        place = int(self._execution.place[row])
        return None if place < 0 else self._execution.places[place].as_py()

    def _at(self, row: int) -> str:
        place = self._place(row)
        return "" if place is None else f" at {base(place)}"

    def _locks(self, row: int) -> list[str]:
        """Held there, the last acquired first."""
        held = self._laid.list_held(row)
        names = (self._execution.locks[hold.lock].as_py() for hold in held)
        return [
            f"{name} (shared)" if hold.is_shared else name
            for name, hold in zip(names, held, strict=True)
        ]

    def _handover(self, event: int, earlier: int) -> dict[str, Any] | None:
        """The last time that the later access's thread heard directly from the other: what the
        earlier one did after that is not ordered by it."""
        thread, n = self._execution.thread, len(self._execution)
        pair = (int(thread[earlier]) * len(self._threads) + int(thread[event])) * n
        at = int(np.searchsorted(self._key, pair + event)) - 1
        if at < 0 or self._key[at] < pair:
            return None
        heard, source = int(self._heard[at]), int(self._source[at])
        op = Op(self._execution.op[heard])
        by_lock = op == Op.WAKE and self._execution.op[source] < Op.NOTIFY
        column = self._execution.lock if by_lock else self._execution.object
        names = self._execution.names(Operand.LOCK if by_lock else OPERAND[op])
        return {
            "operation": op.name.lower(),
            "object": names[int(column[heard])].as_py(),
            "from_event": source,
            "to_event": heard,
        }


def _ranges(execution: Execution, laid: Lines) -> tuple[Int32, Int32, Int32]:
    """(the line of each thread, its first and its last entry there); 0, 1, 0 for one that did
    nothing."""
    line, first, last = (np.full(len(execution.threads), k, np.int32) for k in (0, 1, 0))
    last[execution.thread] = laid.at
    first[execution.thread[::-1]] = laid.at[::-1]
    line[execution.thread] = laid.entry[4 * laid.at]
    return line, first, last


def _handovers(execution: Execution) -> tuple[Integers, Integers, Integers]:
    """(sorted key of the two threads and the event that heard, that event, what it heard from)."""
    from spanproof.kernels.race_handover import handovers

    n, thread = len(execution), execution.thread
    n_threads = len(execution.threads)
    source = np.empty(n, np.int32)
    handovers(
        thread,
        execution.op,
        execution.object,
        execution.lock,
        execution.token,
        np.full(len(execution.locks), -1, np.int32),
        np.full(execution.n_tokens, -1, np.int32),
        np.full(n_threads, -1, np.int32),
        source,
    )
    heard = np.flatnonzero(source >= 0)
    heard = heard[thread[heard] != thread[source[heard]]]
    forks = np.flatnonzero(execution.op == Op.FORK)
    into = np.concatenate([thread[heard], execution.object[forks]]).astype(np.int64)
    heard = np.concatenate([heard, forks])
    source = np.concatenate([source[heard[: heard.size - forks.size]], forks])
    key = (thread[source].astype(np.int64) * n_threads + into) * n + heard
    order = np.argsort(key)
    return key[order], heard[order], source[order]
