"""What a recording counts and STD text does not: the numbers of a thread's and an object's events.

Decides which request an event ends, and the how-manieth it is. Refuses to know spans.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Numbers
from spanproof.errors import TraceError
from spanproof.execution.events import Execution, Op
from spanproof.execution.numbering import dense

NONE: Final = -1
LEADS_TO: Final = {
    Op.REQUEST: Op.ACQUIRE,
    Op.REQUEST_SHARED: Op.ACQUIRE_SHARED,
    Op.REQUEST_JOIN: Op.JOIN,
    Op.AWAIT: Op.TAKE,
    Op.WAIT: Op.WAKE,
}
"""What is asked for, and how it is had."""
_ACQUIRES: Final = (Op.ACQUIRE, Op.ACQUIRE_SHARED, Op.WAKE)
_RELEASES: Final = (Op.RELEASE, Op.RELEASE_SHARED, Op.WAIT)
_SHARED: Final = (Op.ACQUIRE_SHARED, Op.RELEASE_SHARED)


class Counts(NamedTuple):
    """An entry for each event; −1 where it has none.

    asked    int64  the event in which its thread asked for it
    pending  bool   it asks, and its thread never had that
    seq      int64  its number among its thread's operations, from 1
    turn     int64  its number on its object: of an acquisition, of the one that a release ends,
                    of an access, of a notification, of the signal that is given or taken
    follows  int64  of WAKE: the number of the notification that it followed, 0 for none
    held     int64  of a release: the event in which its thread had acquired
    """

    asked: Numbers
    pending: Numbers
    seq: Numbers
    turn: Numbers
    follows: Numbers
    held: Numbers


def counted(x: Execution) -> Counts:
    """Raises TraceError where a thread wakes or gives up without having waited. O(n log n)."""
    asked, pending = _requests(x)
    asks = np.isin(x.op, list(LEADS_TO))
    seq = np.full(len(x), NONE, np.int64)
    operations = np.flatnonzero(~asks | (pending & (x.op == Op.WAIT)))
    seq[operations] = nth(x.thread[operations])
    turn = np.full(len(x), NONE, np.int64)
    for ops in ((Op.READ, Op.WRITE), (Op.NOTIFY, Op.NOTIFY_ALL)):
        rows = np.flatnonzero(np.isin(x.op, ops))
        turn[rows] = nth(x.object[rows])
    signals = np.flatnonzero((x.op == Op.POST) | (x.op == Op.TAKE))
    turn[signals] = x.token[signals].astype(np.int64) + 1
    held = _sections(x, turn)
    number = np.zeros(max(x.n_tokens, int(x.token.max(initial=0)) + 1) + 1, np.int64)
    tells = np.flatnonzero(((x.op == Op.NOTIFY) | (x.op == Op.NOTIFY_ALL)) & (x.token >= 0))
    number[x.token[tells]] = turn[tells]
    follows = np.where(x.op == Op.WAKE, number[x.token], NONE)
    return Counts(asked, pending, seq, turn, follows, held)


def nth(group: Numbers) -> Numbers:
    """int64[n]: the how-manieth of its group each entry is, from 1."""
    order = np.argsort(group, kind="stable")
    begins = np.flatnonzero(np.append(True, np.diff(group[order]) != 0)[: order.size])
    sizes = np.diff(np.append(begins, order.size))
    number = np.empty(order.size, np.int64)
    number[order] = np.arange(order.size) - np.repeat(begins, sizes) + 1
    return number


def _requests(x: Execution) -> tuple[Numbers, Numbers]:
    """A request ends with the next event of its thread, if that has or gives up what it asked."""
    order = np.argsort(x.thread, kind="stable")
    first, then = order[:-1], order[1:]
    leads_to = np.full(len(Op), NONE)
    leads_to[list(LEADS_TO)] = list(LEADS_TO.values())
    asks = (leads_to[x.op[first]] >= 0) & (x.thread[first] == x.thread[then])
    same = (x.object[first] == x.object[then]) & (x.lock[first] == x.lock[then])
    had = asks & same & (leads_to[x.op[first]] == x.op[then])
    ends = had | (asks & (x.op[then] == Op.GIVE_UP) & (x.op[first] != Op.WAIT))
    asked = np.full(len(x), NONE, np.int64)
    asked[then[ends]] = first[ends]
    lone = np.flatnonzero(((x.op == Op.WAKE) | (x.op == Op.GIVE_UP)) & (asked < 0))
    if lone.size:
        row = int(lone[0])
        does = "wakes" if x.op[row] == Op.WAKE else "gives up"
        told = f"{x.threads[int(x.thread[row])]} {does} without having waited just before"
        raise TraceError(told, f"event {row}")
    pending = leads_to[x.op] >= 0
    pending[first[ends]] = False
    return asked, pending


def _sections(x: Execution, turn: Numbers) -> Numbers:
    """Number acquisitions by lock; a release ends the last one that was not yet released."""
    rows = np.flatnonzero(np.isin(x.op, _ACQUIRES + _RELEASES))
    op = x.op[rows]
    lock = np.where(x.lock[rows] >= 0, x.lock[rows], x.object[rows])
    had = np.isin(op, _ACQUIRES)
    turn[rows[had]] = nth(lock[had])
    held = dense(lock, x.thread[rows], np.isin(op, _SHARED))
    order = np.argsort(held, kind="stable")
    depth = np.cumsum(np.where(had[order], 1, NONE))
    begins = np.append(True, np.diff(held[order]) != 0)[: order.size]
    before = np.where(begins, depth - np.where(had[order], 1, NONE), 0)
    depth -= before[np.maximum.accumulate(np.where(begins, np.arange(order.size), 0))]
    depth += ~had[order]  # as deep as what it ends
    order = order[np.lexsort((np.arange(order.size), depth, held[order]))]
    ends = np.flatnonzero(~had[order] & (op[order] != Op.WAIT))
    acquired = np.full(len(x), NONE, np.int64)
    acquired[rows[order[ends]]] = rows[order[ends - 1]]
    turn[acquired >= 0] = turn[acquired[acquired >= 0]]
    return acquired


__all__ = ["LEADS_TO", "NONE", "Counts", "counted", "nth"]
