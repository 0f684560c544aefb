"""What had happened, by the time of a standstill, to the things that its parties wait for.

Who set an event or notified a condition, who has the items of a pool, who has ended and how: all
from the recorded events of that process. Refuses to know what follows from it.
"""

from __future__ import annotations

import re
from collections import Counter
from functools import cache
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.execution import Execution, Op
from spanproof.execution.events import GIVES
from spanproof.table.identity import Identity
from spanproof.topics.threads.certainty import is_whole
from spanproof.topics.threads.deadlock.standstill.parties import Party, Standstill
from spanproof.vocabulary.concurrency import TASK_ERROR, TASK_ERROR_AT
from spanproof.vocabulary.standstill import Doing

_OF_PROCESS: Final = re.compile(r"(?<=\d)( \(\w+\))? of [^#]*$")


class Act(NamedTuple):
    """Who did something where; of an end, `error` is the exception and `place` its line."""

    who: str
    place: str
    error: str = ""

    @property
    def has_failed(self) -> bool:
        """Whether an error ended it that nobody asked for."""
        return self.error not in ("", "CancelledError", "SystemExit")


class Uses(NamedTuple):
    """Of one queue, semaphore, event or condition.

    `given`: the last that anybody gave of it. `keepers` took more than they gave back, each with
    its last taking. `returned`: takers do give back. `filled`: all was there before the first came.
    """

    given: Act | None
    keepers: tuple[Act, ...]
    returned: bool
    filled: bool


class Past:
    """Of one process. O(events) at first, and for each object that is asked about."""

    def __init__(self, identity: Identity, execution: Execution, process: Standstill) -> None:
        self._execution = execution
        mine = np.isin(identity.resource[execution.row], process.resources)
        self._events = np.flatnonzero(mine & (execution.time_ns <= process.seen_ns))
        self._later = np.unique(execution.thread[mine & (execution.time_ns > process.seen_ns)])
        self.is_whole = all(is_whole(execution, t) for t in execution.thread[mine][:1].tolist())
        self._op, self._object = execution.op[self._events], execution.object[self._events]
        of_signals = np.isin(self._op, (*GIVES, Op.TAKE, Op.AWAIT, Op.WAIT))
        rows = np.unique(self._object[of_signals]).tolist()
        self._signals = {_own(execution.signals[row].as_py()): row for row in rows}
        errors, places = (
            identity.table.attribute("spans", key) for key in (TASK_ERROR, TASK_ERROR_AT)
        )
        self.ended = {
            self._who(end): Act(self._who(end), str(places[row] or ""), str(errors[row] or ""))
            for end in self._events[self._op == Op.END].tolist()
            for row in [execution.row[end]]
        }
        self.uses = cache(self._uses)

    def went_on(self, party: Party) -> bool:
        """Whether it did anything after the standstill was seen."""
        return party.name in map(_own, self._execution.threads.take(self._later).to_pylist())

    def is_signal(self, name: str) -> bool:
        """Whether a lock of that name was released by others than its holders."""
        return name in self._signals

    def awaited(self, party: Party) -> str:
        """The name of what it waits for; of a task that was not woken, by its last event."""
        if party.doing is not Doing.WAKEUP:
            return party.object
        for event in self._events[np.isin(self._op, (Op.AWAIT, Op.WAIT))][::-1].tolist():
            if self._who(event) == party.name:
                return _own(self._execution.signals[self._execution.object[event]].as_py())
        return ""

    def was_early(self, party: Party) -> Act | None:
        """Its condition's last notification, if that woke nobody and no predicate was tested."""
        execution = self._execution
        on_it = self._events[self._object == self._signals.get(party.object, -2)]
        notified = on_it[np.isin(execution.op[on_it], (Op.NOTIFY, Op.NOTIFY_ALL))]
        if not notified.size or "Condition.wait_for" in party.stack:
            return None
        since = on_it[on_it > notified[-1]]
        woke = (execution.op[since] == Op.WAKE) & (execution.token[since] >= 0)
        return None if woke.any() else self._act(int(notified[-1]))

    def _uses(self, name: str) -> Uses:
        on_it = self._object == self._signals.get(name, -2)
        gives = self._events[on_it & np.isin(self._op, GIVES)]
        takes = self._events[on_it & (self._op == Op.TAKE)]
        if not takes.size:
            takes = self._passed(self._events[on_it & (self._op == Op.WAIT)])
        thread = self._execution.thread
        has: Counter[int] = Counter()
        last: dict[int, int] = {}
        taking, returned = set(takes.tolist()), False
        for event in np.union1d(gives, takes).tolist():
            who = int(thread[event])
            if event in taking:
                has[who], last[who] = has[who] + 1, event
            elif has[who]:
                has[who], returned = has[who] - 1, True
        filled = bool(takes.size) and not (gives > takes[0]).any()
        return Uses(
            self._act(int(gives[-1])) if gives.size else None,
            tuple(self._act(last[who]) for who in sorted(+has)),
            returned,
            filled,
        )

    def _passed(self, waits: Int64) -> Int64:
        """Of a pool that is built on a condition: who left its lock where others now wait."""
        if not waits.size:
            return waits
        execution, wait = self._execution, int(waits[-1])
        on_lock = self._object == execution.lock[wait]
        held = self._events[on_lock & np.isin(self._op, (Op.ACQUIRE, Op.RELEASE))]
        entered = held[(held < wait) & (execution.thread[held] == execution.thread[wait])]
        if not entered.size:
            return entered
        at_gate = execution.place[held] == execution.place[entered[-1]]
        left = held[at_gate & (execution.op[held] == Op.RELEASE)]
        # Who notifies from there takes turns, or from a buffer, and owes nothing.
        tells = self._events[np.isin(self._op, GIVES) & (self._object == execution.object[wait])]
        sections = np.searchsorted(held, tells) - 1
        return left[:0] if at_gate[sections[sections >= 0]].any() else left

    def _who(self, event: int) -> str:
        return _own(self._execution.threads[self._execution.thread[event]].as_py())

    def _act(self, event: int) -> Act:
        place = int(self._execution.place[event])
        return Act(self._who(event), self._execution.places[place].as_py() if place >= 0 else "")


def _own(label: str) -> str:
    """Without the process, which is added to a name that another process has as well."""
    return _OF_PROCESS.sub("", label)
