"""From when to when threads had their locks, and waited: what pictures of them are drawn from.

Refuses to know findings and pictures.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution import Execution, Op
from spanproof.topics.threads.holds import Holds, holds_of


class Sections(NamedTuple):
    """A row for each time that a thread had a lock or (`waits`) waited for it.

    `lock` is a row of `names_of`: signals have numbers after the locks, and are only waited for.
    From event `start` to event `end`, which is the number of all events where it never ended.
    """

    lock: Int64
    thread: Int64
    start: Int64
    end: Int64
    shared: Mask
    waits: Mask

    def where(self, chosen: Mask | Int64) -> Sections:
        return Sections(
            lock=self.lock[chosen],
            thread=self.thread[chosen],
            start=self.start[chosen],
            end=self.end[chosen],
            shared=self.shared[chosen],
            waits=self.waits[chosen],
        )


def names_of(execution: Execution) -> pa.StringArray:
    """What can be held or waited for: locks, then signals."""
    return pa.concat_arrays([execution.locks, execution.signals])


def sections(execution: Execution) -> Sections:
    """Every hold, every wait for a lock or a signal, and on a condition that gave a lock up.

    A request that was answered at once is no wait: nothing happened meanwhile. O(events).
    """
    holds, n = holds_of(execution), len(execution)
    had = holds.acquired >= 0
    until = np.where(had, holds.acquired, _or_open(holds.ended, n))
    waited = (until > holds.asked + 1) | (~had & (holds.ended < 0))
    parts = (
        _part(holds, had, holds.acquired, _or_open(holds.ended, n), waits=False),
        _part(holds, waited, holds.asked, until, waits=True),
        _on_conditions(execution),
        _for_signals(execution),
    )
    return Sections(*(np.concatenate(columns) for columns in zip(*parts, strict=True)))


def _or_open(ended: Int32, n_events: int) -> Int64:
    return np.where(ended >= 0, ended, n_events).astype(np.int64)


def _part(holds: Holds, chosen: Mask, start: Int32, end: Int64, *, waits: bool) -> Sections:
    return Sections(
        lock=holds.lock[chosen].astype(np.int64),
        thread=holds.thread[chosen].astype(np.int64),
        start=start[chosen].astype(np.int64),
        end=end[chosen].astype(np.int64),
        shared=holds.shared[chosen],
        waits=np.full(int(np.count_nonzero(chosen)), waits),
    )


def _on_conditions(execution: Execution) -> Sections:
    """From WAIT to the same thread's WAKE."""
    at = np.flatnonzero((execution.op == Op.WAIT) | (execution.op == Op.WAKE))
    at = at[np.argsort(execution.thread[at], kind="stable")]
    thread = execution.thread[at].astype(np.int64)
    end = np.append(at[1:], len(execution))
    end[np.append(thread[1:] != thread[:-1], True)] = len(execution)
    waits = execution.op[at] == Op.WAIT
    return Sections(
        lock=execution.lock[at][waits].astype(np.int64),
        thread=thread[waits],
        start=at[waits],
        end=end[waits],
        shared=np.zeros(int(np.count_nonzero(waits)), np.bool_),
        waits=np.ones(int(np.count_nonzero(waits)), np.bool_),
    )


def _for_signals(execution: Execution) -> Sections:
    """From AWAIT to what the same thread did next; of several in a row, each until then."""
    n = len(execution)
    at = np.flatnonzero(execution.op == Op.AWAIT)
    end = np.full(at.size, n)
    if at.size:
        order = np.argsort(execution.thread, kind="stable")
        thread, place = execution.thread[order], np.empty(n, np.int64)
        place[order] = np.arange(n)
        others = np.where(execution.op[order] == Op.AWAIT, n, np.arange(n))
        following = np.minimum.accumulate(others[::-1])[::-1][place[at]]
        found = following < n
        found[found] = thread[following[found]] == execution.thread[at[found]]
        end[found] = order[following[found]]
    waited = end > at + 1
    waited |= end == n
    return Sections(
        lock=execution.object[at][waited].astype(np.int64) + len(execution.locks),
        thread=execution.thread[at][waited].astype(np.int64),
        start=at[waited],
        end=end[waited],
        shared=np.zeros(int(np.count_nonzero(waited)), np.bool_),
        waits=np.ones(int(np.count_nonzero(waited)), np.bool_),
    )
