"""What each span and event of the vocabulary says was done, as steps.

Decides the meaning of locks, conditions, memory and tasks; channels have their own file.
Refuses to know in which order steps were done, and what judges make of them.
Source: docs/reference/semantic-conventions.md.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, Mask, distinct, is_in, without
from spanproof.execution.attributes import NONE
from spanproof.execution.attributes import which as among
from spanproof.execution.events import Op
from spanproof.execution.gaps import Gaps
from spanproof.execution.numbering import dense
from spanproof.execution.records import Records
from spanproof.execution.steps import UNNUMBERED, Maker, Space, Steps
from spanproof.vocabulary import concurrency as names

ASKED, HAD = 0, 1


def locks(records: Records, make: Maker) -> Iterator[Steps]:
    """Mutexes and read-write locks: asked for, had or given up, given back."""
    lock = make.objects.key(Space.LOCK, names.LOCK_ID, names.LOCK_NAME)
    shared = records.has(names.LOCK_MODE, names.SHARED)
    turn = records.numbers(names.LOCK_SEQ)
    acquire, release = records.named(names.LOCK_ACQUIRE), records.named(names.LOCK_RELEASE)
    asked, had, gave_up = outcomes(records, make, acquire, names.LOCK_OUTCOME, names.ACQUIRED)
    kinds = {kind: records.has(names.LOCK_KIND, kind) for kind in ("semaphore", "event", "barrier")}
    kinds["handed"] = _handed_over(records, make, lock, had, release)
    signal = np.logical_or.reduce(list(kinds.values()))
    asks = np.where(shared, Op.REQUEST_SHARED, Op.REQUEST)
    has = np.where(shared, Op.ACQUIRE_SHARED, Op.ACQUIRE)
    gives = np.where(shared, Op.RELEASE_SHARED, Op.RELEASE)
    yield make(asked & ~signal, ASKED, asks, make.start, object=lock)
    yield make(had & ~signal, HAD, has, make.done, object=lock, chain=lock, turn=turn)
    yield make(release & ~signal, ASKED, gives, make.start, object=lock, chain=lock, turn=turn)
    yield make(gave_up, HAD, Op.GIVE_UP, make.done)
    if signal.any():
        yield from _signals(records, make, kinds, (asked & signal, had & signal, release & signal))


def handing(records: Records, make: Maker) -> Iterator[Steps]:
    """Of locks that protect what is not recorded: each holder goes on from the one before."""
    of = make.objects.key(Space.SIGNAL, names.LOCK_ID, names.LOCK_NAME)
    turn = records.numbers(names.LOCK_SEQ)
    has = records.named(names.LOCK_ACQUIRE) | records.named(names.CONDITION_WAIT)
    has &= ~make.open & (turn > 0) & (records.numbers(names.LOCK_HANDS_ON) > 0)
    yield make(has, HAD + 1, Op.TAKE, make.done, object=of, signal=turn - 1)
    yield make(has, HAD + 2, Op.POST, make.done, object=of, signal=turn)


def _handed_over(records: Records, make: Maker, lock: Int64, had: Mask, release: Mask) -> Mask:
    """bool[n]: of mutexes that one task acquired and another released: they are no locks, whose
    holder gives them back, but semaphores of one permit."""
    rows = np.flatnonzero((had | release) & records.has(names.LOCK_KIND, "mutex"))
    turn = records.numbers(names.LOCK_SEQ)[rows]
    rows, turn = rows[turn >= 0], turn[turn >= 0]
    which = dense(lock[rows], turn)
    holder = np.full(int(which.max(initial=0)) + 1, NONE, np.int64)
    acquires = had[rows]
    holder[which[acquires]] = make.task[rows[acquires]]
    other = ~acquires & (holder[which] >= 0) & (holder[which] != make.task[rows])
    waits = lock[records.named(names.CONDITION_WAIT)]
    return is_in(lock, without(lock[rows[other]], waits)) & (lock >= 0)


def _signals(
    records: Records, make: Maker, kinds: dict[str, Mask], masks: tuple[Mask, Mask, Mask]
) -> Iterator[Steps]:
    """Semaphores: a permit given back lets a later acquisition be. Events: a `set` frees waits."""
    asked, had, release = masks
    of = make.objects.key(Space.SIGNAL, names.LOCK_ID, names.LOCK_NAME)
    permit = make.objects.key(Space.PERMIT, names.LOCK_ID, names.LOCK_NAME)
    turn = records.numbers(names.LOCK_SEQ)
    permits = np.where(kinds["handed"], 1, np.maximum(records.numbers(names.LOCK_PERMITS), 0))
    counted = kinds["semaphore"] | kinds["handed"]
    # Where no number was recorded, one unlike all others: it orders nothing.
    given = np.where(turn >= 0, turn, UNNUMBERED + 1 + np.arange(turn.size))
    taken = np.where(counted & (turn >= 0), turn - permits, given)
    passes = ~kinds["barrier"]
    yield make(asked & passes, ASKED, Op.AWAIT, make.start, object=of)
    yield make(
        had & passes, HAD, Op.TAKE, make.done,
        object=of, signal=taken, chain=permit, turn=np.where(counted, turn, NONE),
    )  # fmt: skip
    yield make(release, ASKED, Op.POST, make.start, object=of, signal=given, chain=of, turn=turn)
    yield from _barriers(make, of, turn, asked & ~passes, had & ~passes)


def _barriers(make: Maker, of: Int64, generation: Int64, asked: Mask, had: Mask) -> Iterator[Steps]:
    """Every arrival of a generation comes before every departure.

    Each party hands on what it and those before it have done; all leave with the last one's.
    Between arrival and departure a party does nothing, so this orders nothing else.
    """
    rows = np.flatnonzero(had)
    rows = rows[np.lexsort((make.seq[rows], make.start[rows], generation[rows], of[rows]))]
    same = (np.diff(of[rows]) == 0) & (np.diff(generation[rows]) == 0)
    before, last = np.full(of.size, NONE), np.full(of.size, NONE)
    before[rows[1:]] = np.where(same, rows[:-1], NONE)
    ends = np.flatnonzero(np.append(~same, True)[: rows.size])
    last[rows] = rows[ends[np.searchsorted(ends, np.arange(rows.size))]]
    own = np.arange(of.size)
    yield make(had & (before >= 0), 0, Op.TAKE, make.start, object=of, signal=before)
    yield make(had, 1, Op.POST, make.start, object=of, signal=own)
    yield make(asked, 2, Op.AWAIT, make.start, object=of)
    yield make(had, 3, Op.TAKE, make.done, object=of, signal=last)


def conditions(records: Records, make: Maker) -> Iterator[Steps]:
    """A wait gives the lock up and has it again; a notification is numbered by its condition."""
    of = make.objects.key(Space.CONDITION, names.CONDITION_ID, names.LOCK_NAME)
    lock = make.objects.key(Space.LOCK, names.LOCK_ID, names.LOCK_NAME)
    number = records.numbers(names.CONDITION_GENERATION)
    which = np.where(number > 0, number, UNNUMBERED)
    wait, notify = records.named(names.CONDITION_WAIT), records.named(names.CONDITION_NOTIFY)
    ends = wait & _will_end(records, make)
    turn = records.numbers(names.LOCK_SEQ)
    all_ = (records.numbers(names.CONDITION_ALL) > 0) | (records.numbers(names.CONDITION_WOKEN) > 1)
    yield make(wait & ~ends, ASKED, Op.WAIT, make.start, object=of, lock=lock, chain=lock)
    yield make(ends, ASKED, Op.RELEASE, make.start, object=lock, chain=lock)
    yield make(
        wait & ~make.open, HAD, Op.WAKE, make.done,
        object=of, lock=lock, signal=which, chain=lock, turn=turn,
    )  # fmt: skip
    tells = np.where(all_, Op.NOTIFY_ALL, Op.NOTIFY)
    yield make(notify, HAD, tells, make.start, object=of, signal=which, chain=of, turn=number)


def memory(records: Records, make: Maker) -> Iterator[Steps]:
    """Reads and writes; an atomic access takes what the atomic one before it handed on.

    An event loop is as a lock: tasks have it in turns, and each access is made with it.
    """
    access = records.named(names.MEMORY_ACCESS)
    of = make.objects.key(Space.LOCATION, names.MEMORY_LOCATION)
    atomic = access & records.has(names.MEMORY_OP, "atomic")
    turn = records.numbers(names.MEMORY_SEQ)
    ops = np.where(records.has(names.MEMORY_OP, "write"), Op.WRITE, Op.READ)
    yield make(access & ~atomic, HAD, ops, make.start, object=of, chain=of, turn=turn)
    within = make.objects.key(Space.LOCK, names.LOOP_ID)
    loop = _or_own_loop(records, make, within)
    alone = access & ~atomic & (loop >= 0) & ~_outdated(records, make, access & (within >= 0), of)
    for part, op in (ASKED, Op.ACQUIRE), (HAD + 1, Op.RELEASE):
        yield make(alone, part, op, make.start, object=loop, chain=of, turn=turn)
    if not atomic.any():
        return
    rows = np.flatnonzero(atomic)
    rows = rows[np.lexsort((make.start[rows], turn[rows], of[rows]))]
    before = np.full(of.size, NONE)
    before[rows[1:]] = np.where(np.diff(of[rows]) == 0, rows[:-1], NONE)
    handed = make.objects.key(Space.ATOMIC, names.MEMORY_LOCATION)
    follows = atomic & (before >= 0)
    yield make(
        follows, ASKED, Op.TAKE, make.start, object=handed, signal=before, chain=of, turn=turn
    )
    own = np.arange(of.size)
    yield make(atomic, HAD, Op.POST, make.start, object=handed, signal=own, chain=of, turn=turn)


def _or_own_loop(records: Records, make: Maker, loop: Int64) -> Int64:
    """int64[n]: also what a thread does before and after it runs a loop is never beside that."""
    loops = distinct(loop[loop >= 0])
    if not loops.size:
        return loop
    _space, process, text = make.objects.told(loops)
    ids = records.texts.take(pa.array(text)).to_pylist()
    thread = among(records.texts, [id_.removeprefix(names.LOOP_OF) for id_ in ids])
    proc = records.codes(names.PROC)
    runs = np.where(proc >= 0, thread[proc], NONE)
    is_its = (loop < 0) & (runs >= 0) & (process[runs] == records.process)
    return np.where(is_its, loops[runs], loop)


def _outdated(records: Records, make: Maker, access: Mask, of: Int64) -> Mask:
    """bool[n]: reads in an event loop after which their task awaited before it wrote: what others
    wrote meanwhile is lost, so the loop does not protect them."""
    rows = np.flatnonzero(access)
    rows = rows[np.lexsort((make.seq[rows], of[rows], make.task[rows]))]
    step, writes = records.numbers(names.LOOP_STEP), records.has(names.MEMORY_OP, "write")
    first, then = rows[:-1], rows[1:]
    same = (make.task[first] == make.task[then]) & (of[first] == of[then])
    late = same & ~writes[first] & writes[then] & (step[first] != step[then])
    # Of tasks whose starts and joins are unknown, only where another did come in between.
    turn = records.numbers(names.MEMORY_SEQ)
    followed = np.isin(make.task[first], make.task[records.named(names.TASK_RUN)])
    late &= followed | (turn[then] != turn[first] + 1)
    first, then = first[late], then[late]
    if first.size:  # across a gap, it may have read again
        stretch = Gaps(records, make).stretch(make.task, make.seq)
        first = first[stretch[first] == stretch[then]]
    found = np.zeros(access.size, np.bool_)
    found[first] = True
    return found


def tasks(records: Records, make: Maker) -> Iterator[Steps]:
    """A task starts after its fork, an operation of its parent, and is joined after its end."""
    run, join = records.named(names.TASK_RUN), records.named(names.TASK_JOIN)
    parent = make.objects.key(Space.TASK, names.TASK_PARENT)
    forked_as = records.numbers(names.TASK_PARENT_SEQ)
    yield make(
        run & (parent >= 0), HAD, Op.FORK, make.start, object=make.task, task=parent, seq=forked_as
    )
    last = np.full(run.size, np.iinfo(np.int64).max)
    yield make(run & ~make.open, HAD, Op.END, make.done, seq=last)
    joined = make.objects.key(Space.TASK, names.TASK_JOINED)
    asked, had, gave_up = outcomes(records, make, join, names.LOCK_OUTCOME, names.ACQUIRED)
    yield make(asked, ASKED, Op.REQUEST_JOIN, make.start, object=joined)
    yield make(had, HAD, Op.JOIN, make.done, object=joined)
    yield make(gave_up, HAD, Op.GIVE_UP, make.done)


def outcomes(
    records: Records, make: Maker, of: Mask, outcome: str, success: str
) -> tuple[Mask, Mask, Mask]:
    """(asked and waited, had, waited in vain) of these records.

    Without an outcome, what ended was had. What gave up without waiting was a mere try.
    """
    ended = of & ~make.open
    had = ended & ((records.codes(outcome) < 0) | records.has(outcome, success))
    tried = records.has(outcome, names.BUSY)
    asked = of & make.waited & ~tried & ~_will_end(records, make)
    return asked, had, ended & ~had & asked


def _will_end(records: Records, make: Maker) -> Mask:
    """bool[n]: waits that go on, but not for ever: whoever waits so is as one who runs."""
    return make.open & (records.numbers(names.TIMEOUT_MS) >= 0)
