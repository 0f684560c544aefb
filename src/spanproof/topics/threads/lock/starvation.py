"""Starvation: a thread waits long for a lock or a pool, while another gets it again and again.

Fair turns let each other thread pass once. A pool is a semaphore or queue whose takers give back,
or a condition whose notifiers pass where others wait; idle workers of a job queue do not starve.
O(events) where nobody waited long; else a sort, and O(threads) for each such wait.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline

WAIT_LEAST_NS: Final = 500_000_000
ROUNDS_LEAST: Final = 10  # of one other thread, during that wait
_WAITS_OF_REVISION_1: Final = 1000  # it looked only at so many, the longest

_ASKS: Final = (Op.REQUEST, Op.REQUEST_SHARED, Op.AWAIT, Op.WAIT)
_HAS_LOCK: Final = (Op.ACQUIRE, Op.ACQUIRE_SHARED)
_MAY_BE_ROUNDS: Final = (*_HAS_LOCK, Op.TAKE, Op.NOTIFY, Op.NOTIFY_ALL)


class Starved(NamedTuple):
    """One wait, perhaps of many tries. `asked` is its first event; `rounds`, by thread, how often
    others had it meanwhile; `served`: it got it in the end."""

    thread: int
    asked: int
    wait_ns: int
    rounds: dict[int, int]
    served: bool
    revision: int = 1  # the first of the rule that finds it


def starved_of(execution: Execution) -> list[list[Starved]]:
    """For each lock or pool, of each thread that starved there its longest wait, longest first."""
    waits = sorted(_long_waits(execution), key=lambda wait: -wait[2])
    list_acquisitions = cache(partial(_list_acquisitions, execution))
    rounds_at: dict[tuple[int, ...], Int64] = {}
    found: dict[tuple[bool, int], dict[int, Starved]] = {}
    for nth in _choose_passed(execution, waits):
        check_deadline()
        asked, until, wait_ns = waits[nth]
        thread, what = int(execution.thread[asked]), int(execution.object[asked])
        is_lock = execution.op[asked] in (Op.REQUEST, Op.REQUEST_SHARED)
        key = (int(execution.op[asked]), what, _gate(execution, asked, list_acquisitions))
        if key not in rounds_at:
            rounds_at[key] = _rounds(execution, *key)
        events = rounds_at[key]
        during = events[np.searchsorted(events, asked) : np.searchsorted(events, until)]
        who, n = np.unique(execution.thread[during], return_counts=True)
        rounds = {u: k for u, k in zip(who.tolist(), n.tolist(), strict=True) if u != thread}
        if max(rounds.values(), default=0) >= ROUNDS_LEAST:
            served = until < len(execution) and execution.op[until] != Op.GIVE_UP
            served = served and not (execution.op[until] == Op.WAKE and execution.token[until] < 0)
            revision = 1 if nth < _WAITS_OF_REVISION_1 else 2
            one = Starved(thread, asked, wait_ns, rounds, bool(served), revision)
            found.setdefault((bool(is_lock), what), {}).setdefault(thread, one)
    return [list(threads.values()) for threads in found.values()]


def _long_waits(execution: Execution) -> Iterator[tuple[int, int, int]]:
    """(first event, the event that ended it or the number of events, time spent waiting).

    A thread that is woken in vain, or times out and asks for the same again, is in the same wait.
    """
    time, op = execution.time_ns, execution.op
    if not len(execution) or time.max() - time.min() < WAIT_LEAST_NS:
        return
    order = np.argsort(execution.thread, kind="stable")
    after = np.append(order[1:], len(execution))
    after[np.append(np.diff(execution.thread[order]) != 0, True)] = len(execution)
    asks = np.isin(op[order], _ASKS)
    asked, ended = order[asks], after[asks]
    if not asked.size:
        return
    last = np.minimum(ended, len(execution) - 1)
    is_open = ended == len(execution)
    spent = np.where(is_open, time.max(), time[last]) - time[asked]
    timed_out = (op[last] == Op.GIVE_UP) | ((op[last] == Op.WAKE) & (execution.token[last] < 0))
    at_once = np.diff(np.flatnonzero(asks)) == 2  # nothing between but the end of the first
    again = ~is_open[:-1] & (timed_out[:-1] | (at_once & (op[last[:-1]] == Op.WAKE)))
    for column in (execution.thread, op, execution.object):
        again &= column[asked[1:]] == column[asked[:-1]]
    first = np.flatnonzero(np.append(True, ~again))
    total = np.add.reduceat(spent, first)
    until = ended[np.append(first[1:], asked.size) - 1]
    long = total >= WAIT_LEAST_NS
    yield from zip(
        asked[first][long].tolist(), until[long].tolist(), total[long].tolist(), strict=True
    )


def _choose_passed(execution: Execution, waits: list[tuple[int, int, int]]) -> list[int]:
    """The numbers of the waits during which enough has happened to their object."""
    if not waits:
        return []
    asked, until, _wait_ns = np.array(waits, np.int64).T
    first = execution.object.astype(np.int64) * (len(execution) + 1)
    events = np.flatnonzero(np.isin(execution.op, _MAY_BE_ROUNDS))
    by_object = np.sort(first[events] + events)
    begin, end = (np.searchsorted(by_object, first[asked] + at) for at in (asked, until))
    return list(np.flatnonzero(end - begin >= ROUNDS_LEAST).tolist())


def _list_acquisitions(execution: Execution, thread: int, lock: int) -> Int64:
    is_own = (execution.thread == thread) & (execution.object == lock)
    return np.flatnonzero(is_own & (execution.op == Op.ACQUIRE))


def _gate(execution: Execution, asked: int, list_acquisitions: Callable[[int, int], Int64]) -> int:
    """Of a wait on a condition: the place at which its thread took the lock; else −1."""
    if execution.op[asked] != Op.WAIT:
        return -1
    took = list_acquisitions(int(execution.thread[asked]), int(execution.lock[asked]))
    n_before = int(np.searchsorted(took, asked))
    return int(execution.place[took[n_before - 1]]) if n_before else -1


def _rounds(execution: Execution, asks: int, what: int, gate: int) -> Int64:
    """The events at which somebody had it once more."""
    op, thread = execution.op, execution.thread
    on_it = execution.object == what
    if asks in (Op.REQUEST, Op.REQUEST_SHARED):
        return np.flatnonzero(on_it & np.isin(op, _HAS_LOCK))
    if asks == Op.AWAIT:
        gives = thread[on_it & (op == Op.POST)]
        return np.flatnonzero(on_it & (op == Op.TAKE) & np.isin(thread, gives))
    passes = (op == Op.ACQUIRE) & (execution.place == gate) & (gate >= 0)
    notifies = on_it & np.isin(op, (Op.NOTIFY, Op.NOTIFY_ALL)) & (execution.place != gate)
    returns = np.isin(execution.place, _returns(execution))
    return np.flatnonzero(notifies & (np.isin(thread, thread[passes]) | returns))


def _returns(execution: Execution) -> Int32:
    """The places at which a thread puts into a queue from which it takes as well."""
    op, place = execution.op, execution.place
    user = execution.object.astype(np.int64) * len(execution.threads) + execution.thread
    takes = op == Op.TAKE
    puts = (op == Op.POST) & (place >= 0) & np.isin(user, user[takes])
    if execution.row.size:  # one span that takes and gives is a lock that hands something on
        puts &= ~np.isin(execution.row, execution.row[takes])
    return np.unique(place[puts])
