"""Who waits for whom when the recording ends, and who of them can never go on.

Waits for a lock or a thread need every thread that they wait for (AND); waits for a condition
or another signal need any one that may give it (OR). Whoever cannot be freed by repeating "a
thread can go on once those it needs can" is stuck for ever; who merely waits for a thread that
still runs is not. Source: Knapp 1987, Deadlock Detection in Distributed Databases (AND and OR
models, knots). Refuses to know sentences and evidence.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, distinct, without
from spanproof.execution import Execution, Op
from spanproof.topics.threads.holds import Holds

LOCK: Final = "lock"
THREAD: Final = "thread"
CONDITION: Final = "condition"
SIGNAL: Final = "signal"
_KINDS: Final = {
    Op.REQUEST: LOCK,
    Op.REQUEST_SHARED: LOCK,
    Op.REQUEST_JOIN: THREAD,
    Op.WAIT: CONDITION,
    Op.AWAIT: SIGNAL,
}
# Stands for whoever runs, or would run once it had a lock: it may give a signal that nobody ever
# gave. A thread of its own keeps the graph as small as the recording.
ANYONE: Final = -1
Threads = tuple[int, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Need:
    """Threads without which a wait does not end: all of them if `every`, else any one.

    `held` are the holds in the way of a lock. All who wait alike share one need.
    """

    every: bool
    on: Threads
    held: tuple[int, ...] = ()


class Wait(NamedTuple):
    """What one thread waits for since which event.

    `objects` are rows of the names that `kind` counts in: several are alternatives.
    """

    thread: int
    kind: str
    objects: tuple[int, ...]
    since: int
    need: Need


class Waits:
    """The wait-for graph after the last event: `of[thread]`.

    O(events) in bulk, and O(waiting threads + those that they need).
    """

    def __init__(self, execution: Execution, holds: Holds) -> None:
        self.execution, self.holds = execution, holds
        n_threads = len(execution.threads)
        self._last = np.full(n_threads, -1, np.int64)
        self._last[execution.thread] = np.arange(len(execution))  # of equals the last one stays
        seen = np.flatnonzero(self._last >= 0)
        last_op = execution.op[self._last[seen]]
        self._blocked = seen[np.isin(last_op, [int(op) for op in _KINDS])]
        idle = without(np.arange(n_threads), self._blocked)
        self.ended = frozenset((idle if execution.complete else seen[last_op == Op.END]).tolist())
        wanted = self._wanted_locks()
        self._in_hand = _current_holds(holds, wanted)
        self._holders = {
            lock: set(holds.thread[list(rows)].tolist()) for lock, rows in self._in_hand.items()
        }
        self._upgraders = Counter(
            lock
            for t, (lock, shared) in wanted.items()
            if not shared and t in self._holders.get(lock, ())
        )
        self._needs: dict[tuple[object, ...], Need] = {}
        self.givers = _by_signal(execution, self._blocked, (Op.POST, Op.NOTIFY, Op.NOTIFY_ALL))
        self._takers = _by_signal(execution, self._blocked, (Op.TAKE,))
        anyone = Need(every=False, on=tuple(wanted))
        self._runs = idle.size > len(self.ended)
        self._anyone = (ANYONE,) if wanted or self._runs else ()
        alternatives = self._alternatives()
        self.of: Mapping[int, Wait] = {
            **{
                t: self._for_lock(t, *wanted[t]) if t in wanted else self._wait(t, alternatives)
                for t in self._blocked.tolist()
            },
            **({ANYONE: Wait(ANYONE, SIGNAL, (), -1, anyone)} if self._anyone else {}),
        }

    def stuck(self, among: Collection[int] | None = None, *, certain: bool = False) -> set[int]:
        """Threads that can never go on. O(threads + what they need).

        With `among`, every other thread is taken to go on. With `certain`, so is whoever waits
        for a condition or a signal: one may come after the end of a recording that was cut.
        """
        asked = self.of if among is None else {t: self.of[t] for t in among}
        waiting: dict[Need, list[int]] = {}
        for t, wait in asked.items():
            waiting.setdefault(wait.need, []).append(t)
        left: dict[Need, int] = {}  # how many more threads must go on first
        needed_by: dict[int, list[Need]] = {}
        for need in waiting:
            inside = [u for u in need.on if among is None or u in asked]
            others = any(u not in asked and u not in self.ended for u in need.on)
            left[need] = len(inside) if need.every else int(not (certain or others))
            for u in inside:
                needed_by.setdefault(u, []).append(need)
        free = [t for need, n in left.items() if n == 0 for t in waiting[need]]
        free += [u for u in needed_by if u not in asked and u not in self.ended]
        if ANYONE in asked and self._runs and among is None:
            free.append(ANYONE)
        stuck = set(asked)
        while free:
            t = free.pop()
            stuck.discard(t)
            for need in needed_by.pop(t, ()):
                left[need] -= 1
                if left[need] == 0:
                    free += waiting[need]
        return stuck

    def _for_lock(self, thread: int, lock: int, shared: bool) -> Wait:
        """Conflicting holds; a thread's own ones only where the lock cannot be had twice.

        Of several that read a lock and ask to write it each needs the others: then one need for
        all of them, themselves among it, is as true.
        """
        holds = self.holds
        alone = thread in self._holders.get(lock, ()) and self._upgraders[lock] < 2
        apart = alone and lock not in self.execution.non_reentrant
        key = LOCK, lock, shared, thread if apart else -1
        if key not in self._needs:
            held = tuple(
                row
                for row in self._in_hand.get(lock, ())
                if not (shared and holds.shared[row])
                and not (apart and holds.thread[row] == thread)
            )
            on = dict.fromkeys(int(holds.thread[row]) for row in held)
            self._needs[key] = Need(every=True, on=tuple(on), held=held)
        return Wait(thread, LOCK, (lock,), int(self._last[thread]), self._needs[key])

    def _wait(self, thread: int, alternatives: Mapping[int, tuple[int, ...]]) -> Wait:
        """A wait for a thread, a condition or other signals."""
        since = int(self._last[thread])
        kind = _KINDS[Op(int(self.execution.op[since]))]
        objects = alternatives.get(thread, (int(self.execution.object[since]),))
        key: tuple[object, ...] = kind, objects
        if key not in self._needs:
            if kind == THREAD:
                need = Need(every=True, on=tuple(set(objects) - self.ended))
            else:
                need = Need(every=False, on=self._who_may(objects))
            self._needs[key] = need
        return Wait(thread, kind, objects, since, self._needs[key])

    def _who_may(self, signals: tuple[int, ...]) -> Threads:
        """Who ever gave one of them. Of one that nobody gave, who took it, as one takes a permit
        to give it back, or anyone."""
        found: dict[int, None] = {}
        for signal in signals:
            givers = self.givers.get(signal, ())
            found |= dict.fromkeys(givers or (*self._takers.get(signal, ()), *self._anyone))
        return tuple(found)

    def _wanted_locks(self) -> dict[int, tuple[int, bool]]:
        """By thread: the lock that it asked for last, and whether only to read.

        Who waits on a condition and was notified asks for its lock as well.
        """
        execution = self.execution
        wanted = {}
        waiters: dict[int, list[int]] = {}
        for thread in self._blocked[np.argsort(self._last[self._blocked])].tolist():
            since = int(self._last[thread])
            op = execution.op[since]
            if op in (Op.REQUEST, Op.REQUEST_SHARED):
                wanted[thread] = (int(execution.object[since]), bool(op == Op.REQUEST_SHARED))
            elif op == Op.WAIT:
                waiters.setdefault(int(execution.object[since]), []).append(thread)
        for thread in self._notified(waiters):
            wanted[thread] = (int(execution.lock[self._last[thread]]), False)
        return wanted

    def _notified(self, waiters: dict[int, list[int]]) -> list[int]:
        """Waiters for whom there was a notification that woke nobody else; first come, first."""
        if not waiters:
            return []
        execution = self.execution
        notified: list[int] = []
        coming = {condition: deque(threads) for condition, threads in waiters.items()}
        there: dict[int, deque[int]] = {condition: deque() for condition in waiters}
        used = set(execution.token[execution.op == Op.WAKE].tolist()) - {-1}
        gives = np.isin(execution.op, [int(Op.NOTIFY), int(Op.NOTIFY_ALL)])
        for event in np.flatnonzero(gives & np.isin(execution.object, list(waiters))).tolist():
            condition = int(execution.object[event])
            while coming[condition] and self._last[coming[condition][0]] < event:
                there[condition].append(coming[condition].popleft())
            if execution.op[event] == Op.NOTIFY_ALL:
                notified += there[condition]
                there[condition].clear()
            elif there[condition] and int(execution.token[event]) not in used:
                notified.append(there[condition].popleft())
        return notified

    def _alternatives(self) -> dict[int, tuple[int, ...]]:
        """By thread: the signals of its last AWAITs in a row, where it still waits for them."""
        execution = self.execution
        awaits = execution.op == Op.AWAIT
        before = np.full(len(execution.threads), -1, np.int64)
        others = np.flatnonzero(~awaits)
        before[execution.thread[others]] = others
        at = np.flatnonzero(awaits)
        at = at[at > before[execution.thread[at]]]
        found: dict[int, dict[int, None]] = {}
        pairs = zip(execution.thread[at].tolist(), execution.object[at].tolist(), strict=True)
        for thread, signal in pairs:
            found.setdefault(thread, {})[signal] = None
        return {thread: tuple(signals) for thread, signals in found.items()}


def _current_holds(
    holds: Holds, wanted: Mapping[int, tuple[int, bool]]
) -> dict[int, tuple[int, ...]]:
    """By lock that is asked for: the holds that have not ended."""
    asked = np.zeros(holds.handed.size, np.bool_)
    asked[[lock for lock, _shared in wanted.values()]] = True
    asked &= ~holds.handed
    current: dict[int, list[int]] = {}
    in_hand = (holds.acquired >= 0) & (holds.ended < 0)
    for row in np.flatnonzero(in_hand & asked[holds.lock]).tolist():
        current.setdefault(int(holds.lock[row]), []).append(row)
    return {lock: tuple(rows) for lock, rows in current.items()}


def _by_signal(execution: Execution, blocked: Int64, ops: tuple[Op, ...]) -> dict[int, Threads]:
    """By signal that blocked threads ever waited for: the threads that ever did one of `ops`."""
    op, signal, thread = execution.op, execution.object, execution.thread
    awaits = np.isin(op, [int(Op.WAIT), int(Op.AWAIT)]) & np.isin(thread, blocked)
    asked = np.zeros(len(execution.signals), np.bool_)
    asked[signal[awaits]] = True
    at = np.flatnonzero(np.isin(op, [int(o) for o in ops]))
    at = at[asked[signal[at]]]
    pairs = distinct(np.stack([signal[at], thread[at]]), axis=1)
    found: dict[int, list[int]] = {}
    for given, by in pairs.T.tolist():
        found.setdefault(given, []).append(by)
    return {given: tuple(threads) for given, threads in found.items()}
