"""Gaps in the numbers that each task gives its operations, and the stretches between them.

Decides which numbers are accounted for. Refuses to know what a missing operation was.

Each task numbers its operations from 1, also those that are told elsewhere: forks by the child,
messages by their receiver, its end by its own span. A wait that has not ended has no number yet;
it says how many came before it, so that a gap just before it shows.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.numbering import distinct
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space
from spanproof.vocabulary import concurrency as names

_BITS: Final = 32
_SEQ_MAX: Final = 2**_BITS - 2
_WAITS: Final = (
    names.LOCK_ACQUIRE,
    names.CONDITION_WAIT,
    names.TASK_JOIN,
    names.CHANNEL_SEND,
    names.CHANNEL_RECV,
    names.CHANNEL_SELECT,
)


class Gaps:
    """s stretches: operations of one task with consecutive numbers. O(n log n) for n records.

    task       int64[s]  whose each is, as a key
    missing    int64[s]  how many numbers are missing just before it
    first      bool[s]   it is its task's first
    waiting    bool[n]   records of waits without an end
    overtaken  bool[n]   those of them whose task is known to have gone on
    unended    bool[n]   those of these whose own number is missing: their end was lost
    seq        int64[n]  each record's number; of a wait that goes on, the one it would get
    """

    def __init__(self, records: Records, make: Maker, unusable: Mask | None = None) -> None:
        """`unusable`: records that count as missing."""
        self.waiting = make.open & np.logical_or.reduce([records.named(name) for name in _WAITS])
        own = np.where(self.waiting, NONE, make.seq)
        if unusable is not None:
            own[unusable] = NONE
        task, seq = _numbers(records, make, own)
        self._tasks = distinct(np.concatenate([task, make.task[make.task >= 0]]))[0]
        keys = np.sort(self._key(task, seq))
        self._keys = keys[np.diff(keys, prepend=NONE) != 0]

        self.seq, self.overtaken = make.seq.copy(), np.zeros(len(records), np.bool_)
        self.unended = self.overtaken.copy()
        waits = np.flatnonzero(self.waiting & (make.task >= 0))
        if waits.size:
            before = records.numbers(names.SEQ_BEFORE)[waits]
            told = (make.seq[waits] < 0) & (before >= 0)
            self.seq[waits[told]] = np.minimum(before[told], _SEQ_MAX) + 1
            waits = waits[self.seq[waits] > 0]
            self.overtaken[waits] = self.seq[waits] <= self._last(make.task[waits])
            keys, overtaken = self._key(make.task[waits], self.seq[waits]), self.overtaken[waits]
            there = np.append(self._keys, NONE)[np.searchsorted(self._keys, keys)] == keys
            self.unended[waits] = overtaken & ~there
            keys = np.unique(keys[~overtaken])
            self._keys = np.insert(self._keys, np.searchsorted(self._keys, keys), keys)

        begins = np.diff(self._keys, prepend=NONE) != 1
        self._stretch = np.cumsum(begins) - 1
        at = np.flatnonzero(begins)
        whose = self._keys[at] >> _BITS
        self.task = self._tasks[whose]
        self.first = np.diff(whose, prepend=NONE) != 0
        self.missing = self._keys[at] - np.where(self.first, whose << _BITS, self._keys[at - 1]) - 1

    def stretch(self, task: Int64, seq: Int64) -> Int64:
        """The stretch of each operation, or its task's last one before it; −1 for none."""
        if not self._keys.size:
            return np.full(task.size, NONE, np.int64)
        at = np.searchsorted(self._keys, self._key(task, seq), side="right") - 1
        found = self._stretch[at]
        return np.where((at >= 0) & (seq > 0) & (self.task[found] == task), found, NONE)

    def _key(self, task: Int64, seq: Int64) -> Int64:
        return (np.searchsorted(self._tasks, task) << _BITS) | np.clip(seq, 0, _SEQ_MAX)

    def _last(self, task: Int64) -> Int64:
        """The greatest number of each of these tasks; 0 for none."""
        last = np.zeros(self._tasks.size, np.int64)
        last[self._keys >> _BITS] = self._keys & (2**_BITS - 1)  # of equals the last one stays
        return last[np.searchsorted(self._tasks, task)]


def _numbers(records: Records, make: Maker, own: Int64) -> tuple[Int64, Int64]:
    """(tasks, numbers) of all that the records tell.

    An answered `ask` is told by the span of its handling: its own says nothing of the answer.
    """
    answered = records.named(names.ACTOR_ASK) & ~make.open & (records.codes(names.RESULT) < 0)
    told = (
        (make.task, np.where(answered, NONE, own)),
        (make.objects.key(Space.TASK, names.TASK_PARENT), records.numbers(names.TASK_PARENT_SEQ)),
        (make.objects.key(Space.TASK, names.ACTOR_SENDER), records.numbers(names.ACTOR_SENDER_SEQ)),
        (make.task, records.numbers(names.ACTOR_ANSWERED_SEQ)),
        (make.task, records.numbers(names.TASK_ENDED_SEQ)),
    )
    there = [(task, seq, (task >= 0) & (seq > 0)) for task, seq in told]
    return (
        np.concatenate([task[known] for task, _seq, known in there]),
        np.concatenate([seq[known] for _task, seq, known in there]),
    )
