"""`Execution`: events of threads on locks, memory, threads and signals, as columns.

Decides what an event can be and which names its operands come from. The order of rows is the
observed order: a linear extension of thread order and of every synchronisation in it.

Source: the STD format of RAPID (r, w, acq, rel, fork, join), and the extensions of it that
blocked threads, read-write locks and conditions need.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Mask, Nanoseconds

NONE: Final = -1


class Op(IntEnum):
    """What an event did. The kernels share these numbers."""

    READ = 0
    WRITE = 1
    ACQUIRE = 2  # exclusive
    RELEASE = 3
    FORK = 4
    JOIN = 5
    ACQUIRE_SHARED = 6
    RELEASE_SHARED = 7
    POST = 8  # a signal with a number is given: what came before it is before its TAKE
    TAKE = 9  # that signal is received
    # What is asked for and not yet had: the thread waits from here until its next event.
    REQUEST = 10
    REQUEST_SHARED = 11
    REQUEST_JOIN = 12
    AWAIT = 13  # of a signal; several in a row by one thread are alternatives (select)
    WAIT = 14  # gives up a lock and waits on a condition
    WAKE = 15  # has the lock again, for a notification that came meanwhile
    NOTIFY = 16
    NOTIFY_ALL = 17
    END = 18  # of the thread
    GIVE_UP = 19  # the last request ended without success: time-out, cancelled


ACQUIRES: Final = (Op.ACQUIRE, Op.ACQUIRE_SHARED, Op.WAKE)
RELEASES: Final = (Op.RELEASE, Op.RELEASE_SHARED, Op.WAIT)
GIVES: Final = (Op.POST, Op.NOTIFY, Op.NOTIFY_ALL)
TAKES: Final = (Op.TAKE, Op.WAKE)


class Operand(IntEnum):
    """Which names an event's `object` counts in."""

    NOTHING = 0
    VARIABLE = 1
    LOCK = 2
    THREAD = 3
    SIGNAL = 4  # condition, event, semaphore, barrier, channel


OPERAND: Final = {
    Op.READ: Operand.VARIABLE,
    Op.WRITE: Operand.VARIABLE,
    Op.ACQUIRE: Operand.LOCK,
    Op.RELEASE: Operand.LOCK,
    Op.FORK: Operand.THREAD,
    Op.JOIN: Operand.THREAD,
    Op.ACQUIRE_SHARED: Operand.LOCK,
    Op.RELEASE_SHARED: Operand.LOCK,
    Op.POST: Operand.SIGNAL,
    Op.TAKE: Operand.SIGNAL,
    Op.REQUEST: Operand.LOCK,
    Op.REQUEST_SHARED: Operand.LOCK,
    Op.REQUEST_JOIN: Operand.THREAD,
    Op.AWAIT: Operand.SIGNAL,
    Op.WAIT: Operand.SIGNAL,
    Op.WAKE: Operand.SIGNAL,
    Op.NOTIFY: Operand.SIGNAL,
    Op.NOTIFY_ALL: Operand.SIGNAL,
    Op.END: Operand.NOTHING,
    Op.GIVE_UP: Operand.NOTHING,
}


def _names() -> pa.StringArray:
    return pa.array([], pa.string())


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Execution:
    """Events in observed order; every array has one entry an event unless it says otherwise.

    thread   int32   row of `threads`
    op       uint8   `Op`
    object   int32   row of the names that OPERAND tells; −1 for none
    lock     int32   of WAIT and WAKE: the lock given up and had again; else −1
    token    int32   of POST and TAKE: dense number of the one signal that is given and received.
                     Posted once at most; taken by several where all are let through (an event,
                     a barrier, a broadcast); taken without a POST where it was there from the
                     start (a semaphore's first permits). Of WAKE, that of the notification it
                     followed (which NOTIFY carries too), −1 after a time-out; else −1
    place    int32   row of `places` (where in the code); −1 unknown
    row      int32   row of the span that the event was read from; empty where there are no spans
    time_ns  int64   Unix time; empty where nothing was timed
    limited  bool    a lock was had by who would not have waited for ever; empty where nobody was
    unsure   bool    what is not recorded may order it after any earlier event; empty where none is
    returned bool    an access on a line that only returns what it reads; empty where none is
    value    int32   of an access: row of `values`, what it read or stored; −1 unknown

    `process` and `python` have an entry for each of `variables`: a number for its process, and
    whether that runs Python. Like `value`, they are empty where there are no spans.

    `complete`: no thread does anything after the last event; else the recording was cut, and a
    thread that seems to wait may yet go on. `non_reentrant`: rows of `locks` that their holder
    cannot acquire again. `lossy`: operations were sampled or dropped, so that silence proves
    nothing; `missing` says which. `partial`, a bool a thread: its process lost some, or shows that
    it did more before or after; it is not complete then, whatever is said.
    """

    thread: Int32
    op: Bytes
    object: Int32
    lock: Int32
    token: Int32
    place: Int32
    row: Int32 = field(default_factory=lambda: np.empty(0, np.int32))
    time_ns: Nanoseconds = field(default_factory=lambda: np.empty(0, np.int64))
    limited: Mask = field(default_factory=lambda: np.empty(0, np.bool_))
    unsure: Mask = field(default_factory=lambda: np.empty(0, np.bool_))
    returned: Mask = field(default_factory=lambda: np.empty(0, np.bool_))
    value: Int32 = field(default_factory=lambda: np.empty(0, np.int32))
    values: pa.StringArray = field(default_factory=_names)
    process: Int32 = field(default_factory=lambda: np.empty(0, np.int32))
    python: Mask = field(default_factory=lambda: np.empty(0, np.bool_))
    threads: pa.StringArray
    variables: pa.StringArray = field(default_factory=_names)
    locks: pa.StringArray = field(default_factory=_names)
    signals: pa.StringArray = field(default_factory=_names)
    places: pa.StringArray = field(default_factory=_names)
    n_tokens: int = 0
    complete: bool = False
    non_reentrant: frozenset[int] = frozenset()
    lossy: bool = False
    missing: str = ""
    partial: Mask = field(default_factory=lambda: np.empty(0, np.bool_))

    def __len__(self) -> int:
        """How many events."""
        return int(self.op.size)

    def names(self, operand: Operand) -> pa.StringArray:
        """The names that `object` counts in, for events with that operand."""
        return {
            Operand.NOTHING: _names(),
            Operand.VARIABLE: self.variables,
            Operand.LOCK: self.locks,
            Operand.THREAD: self.threads,
            Operand.SIGNAL: self.signals,
        }[operand]
