"""Starvation: a thread waits long for a lock or a pool, while another gets it again and again.

Fair turns let each other thread pass once. A pool is a semaphore or queue whose takers give back,
or a condition whose notifiers pass where others wait; idle workers of a job queue do not starve.
O(events) where nobody waited long; else a sort, and O(threads) for each such wait.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline

WAIT_LEAST_NS: Final = 500_000_000
ROUNDS_LEAST: Final = 10  # of one other thread, during that wait
_WAITS_MOST: Final = 1000  # the longest are looked at

_ASKS: Final = (Op.REQUEST, Op.REQUEST_SHARED, Op.AWAIT, Op.WAIT)
_HAS_LOCK: Final = (Op.ACQUIRE, Op.ACQUIRE_SHARED)


class Starved(NamedTuple):
    """One wait, perhaps of many tries. `asked` is its first event; `rounds`, by thread, how often
    others had it meanwhile; `served`: it got it in the end."""

    thread: int
    asked: int
    wait_ns: int
    rounds: dict[int, int]
    served: bool


def starved_of(execution: Execution) -> list[list[Starved]]:
    """For each lock or pool, of each thread that starved there its longest wait, longest first."""
    waits = sorted(_long_waits(execution), key=lambda wait: -wait[2])[:_WAITS_MOST]
    rounds_at: dict[tuple[int, ...], Int64] = {}
    found: dict[tuple[bool, int], dict[int, Starved]] = {}
    for asked, until, wait_ns in waits:
        check_deadline()
        thread, what = int(execution.thread[asked]), int(execution.object[asked])
        is_lock = execution.op[asked] in (Op.REQUEST, Op.REQUEST_SHARED)
        key = (int(execution.op[asked]), what, _gate(execution, asked))
        if key not in rounds_at:
            rounds_at[key] = _rounds(execution, *key)
        events = rounds_at[key]
        during = events[np.searchsorted(events, asked) : np.searchsorted(events, until)]
        who, n = np.unique(execution.thread[during], return_counts=True)
        rounds = {u: k for u, k in zip(who.tolist(), n.tolist(), strict=True) if u != thread}
        if max(rounds.values(), default=0) >= ROUNDS_LEAST:
            served = until < len(execution) and execution.op[until] != Op.GIVE_UP
            served = served and not (execution.op[until] == Op.WAKE and execution.token[until] < 0)
            one = Starved(
                thread=thread, asked=asked, wait_ns=wait_ns, rounds=rounds, served=bool(served)
            )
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


def _gate(execution: Execution, asked: int) -> int:
    """Of a wait on a condition: the place at which its thread took the lock; else −1."""
    if execution.op[asked] != Op.WAIT:
        return -1
    before = slice(0, asked)
    took = (execution.thread[before] == execution.thread[asked]) & (
        execution.op[before] == Op.ACQUIRE
    )
    at = np.flatnonzero(took & (execution.object[before] == execution.lock[asked]))
    return int(execution.place[at[-1]]) if at.size else -1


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
