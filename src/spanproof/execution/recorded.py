"""From spans to an execution: what threads and tasks did to what they share, event by event.

Decides which events there are, in which order, and whether any are missing. Refuses to know
what is right. Source: docs/reference/semantic-conventions.md.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, Mask, distinct, without
from spanproof.errors import TraceError
from spanproof.execution import ordering
from spanproof.execution.actors import letters
from spanproof.execution.attributes import NONE
from spanproof.execution.channels import channels
from spanproof.execution.doubts import Doubts, current
from spanproof.execution.events import OPERAND, Execution, Op, Operand
from spanproof.execution.losses import SEPARATE, Losses, describe_repeat
from spanproof.execution.meanings import conditions, handing, locks, memory, tasks
from spanproof.execution.mending import counts_add_up, mended
from spanproof.execution.naming import labels, places
from spanproof.execution.numbering import first_met
from spanproof.execution.ready import ready
from spanproof.execution.records import Records
from spanproof.execution.sections import matched
from spanproof.execution.steps import UNNUMBERED, Maker, Space, Steps
from spanproof.findings.lists import keep_first
from spanproof.guards.budget import check_deadline
from spanproof.table import views
from spanproof.table.identity import Identity
from spanproof.vocabulary import concurrency as names

_MEANINGS: Final = (locks, handing, conditions, memory, tasks, channels, letters)
_ASKS: Final = (Op.REQUEST, Op.REQUEST_SHARED, Op.REQUEST_JOIN, Op.AWAIT, Op.WAIT, Op.FORK)
_SHOWN: Final = 6


def execution_of(identity: Identity, records: Records | None = None) -> Execution:
    """What the spans and events of the concurrency vocabulary tell, in an order that was
    possible: as tasks, locks, variables and signals counted, by time where they leave it open.

    Without such spans the execution is empty. `lossy` says that operations are known to be
    missing; what is left then keeps the rules of locks, and `unsure` says where order may be
    lost. A process whose counts contradict each other is left out, which is a loss; where it is
    the only one, raises TraceError.
    `records`: those of `identity`, where they are at hand. O(n log n) for n spans and events.
    """
    records = Records(identity) if records is None else records
    if not len(records):
        return _nothing()
    make = Maker(records)
    steps = np.concatenate([part for told in _MEANINGS for part in told(records, make)])
    named = _named(steps)
    unusable = np.zeros(len(records), np.bool_)
    if not named.all():
        unusable[steps["record"][~named]] = True
        steps = steps.take(np.flatnonzero(named))
    losses = Losses(records, make, unusable)
    if losses.repeats.size:
        if losses.mixed[records.process].all():
            row = int(losses.repeats[0])
            place = f"span {records.span[row]}"
            raise TraceError(describe_repeat(records, make, row), place, SEPARATE)
        steps = steps[~losses.mixed[records.process[steps["record"]]]]
    # What a process's steps mean depends on whether it lost spans, which they may show.
    while True:
        check_deadline()
        n_lossy = int(losses.lossy.sum())
        execution = _lawful(records, make, losses, steps)
        if int(losses.lossy.sum()) == n_lossy:
            return execution


class _Ordered(NamedTuple):
    """Steps in their order; of each who did it, whom it is about, its signal and its stretch."""

    steps: Steps
    task: Int64
    other: Int64
    token: Int64
    stretch: Int64
    threads: pa.StringArray


def _lawful(records: Records, make: Maker, losses: Losses, steps: Steps) -> Execution:
    """The execution, with its holds mended where they need it."""
    found = _ordered(records, make, losses, current(steps, losses))
    mutexes = make.objects.key(Space.LOCK, names.LOCK_ID, names.LOCK_NAME)
    mutexes = distinct(mutexes[records.has(names.LOCK_KIND, "mutex")])
    if not losses.lossy.any() and counts_add_up(found.steps, mutexes):
        execution = _execution(records, make, losses, found, mutexes)
        if matched(execution).wrong < 0:
            return execution
    steps, stood = mended(found.steps, found.stretch, mutexes, losses)
    token = np.where(steps["signal"] == UNNUMBERED, NONE, found.token[stood])
    other = np.where(_OPERANDS[steps["op"]] == Operand.THREAD, found.other[stood], NONE)
    found = found._replace(steps=steps, task=found.task[stood], other=other, token=token)
    return _execution(records, make, losses, found, mutexes)


def _ordered(records: Records, make: Maker, losses: Losses, steps: Steps) -> _Ordered:
    """Where counts contradict each other beside losses or other processes, that one is left out."""
    task, other, threads = _tasks(records, make, steps)
    order = ordering.by_program(steps, task)
    steps, task, other = steps.take(order), task[order], other[order]
    token = ordering.tokens(steps)
    stretch = Doubts(records, make, losses, steps, token).stretch
    edges = ordering.edges(steps, task, other, token, stretch)
    order, cycle = ordering.extension(ordering.in_time(steps, task), edges)
    if not cycle.size:
        task, other, token, stretch = (column[order] for column in (task, other, token, stretch))
        return _Ordered(steps.take(order), task, other, token, stretch, threads)
    process = records.process[steps["record"]]
    here = process == process[cycle[0]]
    if stretch[here].any():
        losses.note(steps["record"][cycle], "the first operations of its tasks are missing")
    if not losses.lossy[process[cycle[0]]]:
        contradiction = _contradiction(steps[cycle], threads.take(pa.array(task[cycle])))
        if (records.process == process[cycle[0]]).all():
            raise TraceError(contradiction, "", SEPARATE)
        losses.note(steps["record"][cycle], contradiction)
    return _ordered(records, make, losses, steps[~here])


def _nothing() -> Execution:
    none = np.empty(0, np.int32)
    return Execution(
        thread=none,
        op=np.empty(0, np.uint8),
        object=none,
        lock=none,
        token=none,
        place=none,
        threads=pa.array([], pa.string()),
    )


def _named(steps: Steps) -> Mask:
    """Is it told who did each step, and to what?"""
    op = steps["op"]
    known = (steps["object"] >= 0) | (_OPERANDS[op] == Operand.NOTHING)
    known &= (steps["lock"] >= 0) | ~np.isin(op, (Op.WAIT, Op.WAKE))
    return known & (steps["task"] >= 0)


def _tasks(records: Records, make: Maker, steps: Steps) -> tuple[Int64, Int64, pa.StringArray]:
    """(who did each step, whom a fork or join is about or −1, names): numbered by name, so that
    the order of rows in the trace decides nothing."""
    about = np.where(_OPERANDS[steps["op"]] == Operand.THREAD, steps["object"], NONE)
    keys = distinct(np.concatenate([steps["task"], about]))
    keys = keys[keys >= 0]
    names_ = labels(records, make.objects, keys)
    order = np.argsort(np.array(names_.to_pylist(), np.object_), kind="stable")
    rank = np.empty(keys.size + 1, np.int64)
    rank[order], rank[-1] = np.arange(keys.size), NONE
    task = rank[np.searchsorted(keys, steps["task"])]
    other = rank[np.where(about >= 0, np.searchsorted(keys, about), keys.size)]
    return task, other, views.taken(names_, order)


def _execution(
    records: Records, make: Maker, losses: Losses, found: _Ordered, mutexes: Int64
) -> Execution:
    """The steps in their final order, with all they name numbered as it is first met."""
    steps, token = found.steps, first_met(found.token)[0]
    parties, threads_met = first_met(np.stack([found.task, found.other], axis=1).reshape(-1))
    thread, other = parties[::2].copy(), parties[1::2]
    operand = _OPERANDS[steps["op"]]
    object_ = np.where(operand == Operand.THREAD, other, NONE).astype(np.int32)
    told: dict[Operand, pa.StringArray] = {}
    for kind in (Operand.VARIABLE, Operand.LOCK, Operand.SIGNAL):
        of = operand == kind
        keys = np.where(of, steps["object"], steps["lock"] if kind is Operand.LOCK else NONE)
        codes, met = first_met(keys)
        object_[of] = codes[of]
        told[kind] = labels(records, make.objects, met)
        if kind is Operand.LOCK:
            lock, locks_met = np.where(of, NONE, codes).astype(np.int32), met
    asked, had, texts = places(records)
    at = np.where(np.isin(steps["op"], _ASKS), asked[steps["record"]], had[steps["record"]])
    place, places_met = first_met(at)
    limited = records.numbers(names.TIMEOUT_MS)[steps["record"]] >= 0
    returned = records.numbers(names.MEMORY_RETURNED)[steps["record"]] > 0
    partial = np.zeros(threads_met.size, np.bool_)
    if (processes := _partial(records, make, losses, steps)).any():
        of = processes[records.process[steps["record"]]]
        partial[thread[of]] = partial[other[of & (other >= 0)]] = True
    accesses = operand == Operand.VARIABLE
    a_record = np.empty(len(told[Operand.VARIABLE]), np.int64)  # of each variable
    a_record[object_[accesses]] = steps["record"][accesses]
    return Execution(
        thread=thread,
        op=steps["op"].copy(),
        object=object_,
        lock=lock,
        token=token,
        place=place,
        row=records.span[steps["record"]],
        time_ns=steps["time"].copy(),
        limited=limited if limited.any() else limited[:0],
        unsure=_unsure(records, steps),
        returned=returned if returned.any() else returned[:0],
        value=records.codes(names.MEMORY_VALUE)[steps["record"]],
        values=records.texts,
        process=records.process[a_record],
        python=records.are_python(a_record),
        threads=views.taken(found.threads, threads_met),
        variables=told[Operand.VARIABLE],
        locks=told[Operand.LOCK],
        signals=told[Operand.SIGNAL],
        places=views.taken(texts, places_met),
        n_tokens=int(token.max(initial=NONE)) + 1,
        non_reentrant=frozenset(np.flatnonzero(np.isin(locks_met, mutexes)).tolist()),
        lossy=bool(losses.lossy.any()),
        missing=str(losses),
        partial=partial,
    )


def _partial(records: Records, make: Maker, losses: Losses, steps: Steps) -> Mask:
    """bool[processes]: those that lost spans, or show a beginning or an end that is not recorded.

    What a task did before it first started another is not missed.
    """
    partial = losses.lossy.copy()
    partial[records.process[steps["record"][steps["unsure"] & (steps["op"] != Op.FORK)]]] = True
    gaps, parents = losses.gaps, steps["task"][steps["op"] == Op.FORK]
    partial[make.objects.told(without(gaps.task[gaps.missing > 0], parents))[1]] = True
    partial[records.process[ready(records, make)]] = True
    return partial


def _unsure(records: Records, steps: Steps) -> Mask:
    """As `Execution` has it. The first step of a process has nothing to follow from, unless
    another task did something at the same time."""
    unsure = steps["unsure"].copy()
    if unsure.any():
        _processes, first, process = np.unique(
            records.process[steps["record"]], return_index=True, return_inverse=True
        )
        task, time = steps["task"], steps["time"]
        tied = (time == time[first][process]) & (task != task[first][process])
        unsure[np.delete(first, process[tied])] = False
    return unsure if unsure.any() else unsure[:0]


def _contradiction(steps: Steps, threads: pa.StringArray) -> str:
    """Each step must have come before the next one, and the last before the first."""
    shown = [
        f"operation {seq} of {thread} ({Op(op).name.lower().replace('_', ' ')})"
        for thread, op, seq in zip(
            threads.to_pylist(), steps["op"].tolist(), steps["seq"].tolist(), strict=True
        )
    ]
    return "their sequence numbers order them in a cycle: " + ", ".join(keep_first(shown, _SHOWN))


_OPERANDS: Final = np.array([OPERAND[op] for op in Op], np.uint8)
