"""Steps: what single events are made of, before their order is known.

Decides how a step lies in memory and how objects are told apart: by kind, process and id.
Refuses to know what any span means.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.events import Op
from spanproof.execution.records import Records
from spanproof.table import views
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import THREAD_ID

STEP: Final = np.dtype(
    [
        ("record", np.int32),
        ("task", np.int64),  # key of who did it
        ("seq", np.int64),  # the operation's number there; −1 unknown
        ("part", np.int8),  # place among the steps of one operation
        ("op", np.uint8),
        ("object", np.int64),  # key of what it was done to; −1 for none
        ("lock", np.int64),  # of WAIT and WAKE, key of the lock; else −1
        ("signal", np.int64),  # which one of its object was given or taken; UNNUMBERED for none
        ("chain", np.int64),  # steps of one chain were done in the order of their turns
        ("turn", np.int64),  # −1 unknown
        ("time", np.int64),  # Unix time in ns
        ("unsure", np.bool_),  # it may follow from something that is not recorded
    ]
)
UNNUMBERED: Final = np.iinfo(np.int64).min
_ABSENT: Final = {
    "object": NONE,
    "lock": NONE,
    "signal": UNNUMBERED,
    "chain": NONE,
    "turn": NONE,
    "unsure": False,
}

Steps = npt.NDArray[Any]
"""An array of STEP."""


class Space(IntEnum):
    """Which ids an id counts among."""

    TASK = 0
    THREAD = 1
    LOCK = 2
    LOCATION = 3
    # From here on, what judges know as signals.
    CONDITION = 4
    SIGNAL = 5  # semaphores, events, barriers
    CHANNEL = 6  # its messages
    ROOM = 7  # what lets a sender go on: a place in the channel, or a taker
    ATOMIC = 8  # what atomic accesses of a location hand on
    MAILBOX = 9  # an actor's messages
    ANSWER = 10  # what it answers
    PERMIT = 11  # acquisitions of a semaphore, which are counted for themselves


class Objects:
    """Keys of objects: one int64 for space, process instance and id."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._n_texts = max(len(records.texts), 1)
        self._n_processes = int(records.process.max(initial=0)) + 1

    def key(self, space: Space, id_: str, or_: str = "") -> Int64:
        """int64[n]: of the object that the attribute names, else a second one; −1 for none."""
        code = self._records.codes(id_)
        if or_:
            code = np.where(code >= 0, code, self._records.codes(or_))
        key = (space * self._n_processes + self._records.process) * self._n_texts + code
        return np.where(code >= 0, key, NONE)

    def named(self, space: Space, record: int, id_: str) -> int:
        """The key of one object of the record's process; its id is a text of the records."""
        process = int(self._records.process[record])
        code = views.code_of(self._records.texts, id_)
        return (space * self._n_processes + process) * self._n_texts + code

    def tasks(self) -> Int64:
        """int64[n]: who did it: the task that it names, else its thread; −1 where neither is."""
        task, thread = self.key(Space.TASK, names.PROC), self.key(Space.THREAD, THREAD_ID)
        return np.where(task >= 0, task, thread)

    def told(self, keys: Int64) -> tuple[Int32, Int32, Int32]:
        """(space, process, text) of each key."""
        rest, text = np.divmod(keys, self._n_texts)
        space, process = np.divmod(rest, self._n_processes)
        return space.astype(np.int32), process.astype(np.int32), text.astype(np.int32)


class Maker:
    """Makes steps out of records; `done` is when each record's operation took effect."""

    def __init__(self, records: Records) -> None:
        self.objects = Objects(records)
        self.open = records.end == 0
        self.start = records.start
        # Of a span that ends before it starts, only the start is believed.
        self.done = np.maximum(records.start, records.end)
        self.waited = self.open | (self.start < self.done)
        self.task = self.objects.tasks()
        self.seq = records.numbers(names.SEQ)

    def __call__(
        self,
        where: Mask | Int64,
        part: int,
        op: Op | npt.NDArray[Any],
        time: Int64,
        **columns: Int64,
    ) -> Steps:
        """A step of every record in `where`, a mask or rows. Columns have an entry a record."""
        rows = np.flatnonzero(where) if where.dtype == np.bool_ else where
        made = np.empty(rows.size, STEP)
        made["record"], made["part"], made["time"] = rows, part, time[rows]
        made["op"] = op[rows] if isinstance(op, np.ndarray) else op
        columns = {"task": self.task, "seq": self.seq} | columns
        for name, absent in _ABSENT.items():
            made[name] = columns[name][rows] if name in columns else absent
        made["task"], made["seq"] = columns["task"][rows], columns["seq"][rows]
        return made
