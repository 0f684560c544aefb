"""`History`: operations on shared objects, as columns.

Decides how an operation is stored. Refuses to know formats, spans and what an object does.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum, StrEnum
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.errors import UsageError

NEVER: Final = int(np.iinfo(np.int64).max)
"""The return time of an operation that never returned."""

# Codes of `arg`, `new`, `ret` and `initial` that are no row of `values`.
NOTHING: Final = -1
"""The code for a value that is absent or unknown."""
NIL: Final = -2
"""The code for a register that has no value yet, or for a missing key."""
EMPTY: Final = -3
"""The code for the answer of an empty container."""
FALSE: Final = -4
"""The code for the answer false."""
TRUE: Final = -5
"""The code for the answer true."""


class Outcome(IntEnum):
    """What is known of an operation's end."""

    OK = 0  # it took effect between its invocation and its return
    FAIL = 1  # it certainly had no effect
    INFO = 2  # it may have taken effect at any time after its invocation, or never


class Assumed(StrEnum):
    """What a reader took for granted, since neither the file nor the caller said it."""

    OBJECT = "object"
    INITIAL = "initial"
    EMPTY = "empty"  # a removal that answered nil found its container empty
    DRAIN = "drain"  # removals of one process that begin together were in the order of their rows
    FAILED_CAS = "failed-cas"  # it found another value
    NO_GAPS = "no-gaps"  # a trace shows no loss, so only writes of unknown values are missing
    NO_REPEATS = "no-repeats"  # no missing operation wrote a recorded value, or the first one


class Remarks(NamedTuple):
    """What a reader left out or had to guess, a sentence each.

    `lacking`: what a verdict may depend on, so that no level can be said to hold.
    """

    notes: tuple[str, ...] = ()
    lacking: tuple[str, ...] = ()


def _names() -> pa.StringArray:
    return pa.array([], pa.string())


def _none() -> Int64:
    return np.zeros(0, np.int64)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class History:
    """Operations in any order; every array has one entry an operation unless it says otherwise.

    object    what each key is: a name in `vocabulary.consistency.OBJECTS`, or the name of a
              user's specification
    process   int32   row of `processes`; −1 where nobody can tell
    key       int32   row of `keys`: which object; a map's operations go by their key as well
    f         uint8   place in `functions`
    arg       int32   code of the argument: a row of `values`, or a constant below zero; of a
                      `cas` what it expects
    new       int32   code of what a `cas` writes; NOTHING for all others
    ret       int32   code of the answer; NOTHING if there is none or it is not known
    invoke    int64   when it was asked for …
    returned  int64   … and answered; NEVER. Intervals are closed: a precedes b where
                      returned[a] < invoke[b]. Any unit, one origin
    outcome   uint8   `Outcome`
    row       int64   the span or the line that it was read from; empty where there are none
    clock     int32   which clock timed it; empty where one timed all
    heard     int64[·, 2]  pairs: an operation, and an update that had reached its replica when it
              took effect; empty where nobody tells

    `values` are distinct: int64 where all are integers, else objects that hash. `initial`: code of
    what each key holds at first; NOTHING for containers. `complete`: no operation is missing, so
    that a value nobody wrote is a violation. `settling`: so long after the last write, all replicas
    are said to have heard of it; −1: nothing is said. `assumed`: what nobody said. `strange`: the
    functions of a file of which no object has any, so that it has no operations.
    """

    object: str
    process: Int32
    key: Int32
    f: Bytes
    arg: Int32
    new: Int32
    ret: Int32
    invoke: Int64
    returned: Int64
    outcome: Bytes
    values: npt.NDArray[Any]
    functions: tuple[str, ...]
    initial: int = NOTHING
    processes: pa.StringArray = field(default_factory=_names)
    keys: pa.StringArray = field(default_factory=_names)
    row: Int64 = field(default_factory=_none)
    clock: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    complete: bool = True
    heard: Int64 = field(default_factory=lambda: np.zeros((0, 2), np.int64))
    settling: int = -1
    assumed: frozenset[Assumed] = frozenset()
    strange: tuple[str, ...] = ()
    remarks: Remarks = field(default_factory=Remarks)

    def __len__(self) -> int:
        return int(self.f.size)

    def keep(self, rows: npt.NDArray[Any]) -> History:
        """These operations alone (row numbers, or a mask), in that order; names stay."""
        from dataclasses import replace

        columns = ("process", "key", "f", "arg", "new", "ret", "invoke", "returned", "outcome")
        changes = {name: getattr(self, name)[rows] for name in columns}
        for name in ("row", "clock"):
            if getattr(self, name).size:
                changes[name] = getattr(self, name)[rows]
        if self.heard.size:
            place = np.full(len(self), -1, np.int64)
            kept = np.arange(len(self))[rows]
            place[kept] = np.arange(kept.size)
            heard = place[self.heard]
            changes["heard"] = heard[(heard >= 0).all(axis=1)]
        return replace(self, **changes)


def expect_in_time(begin: Int64, end: Int64, what: str) -> None:
    """Raise UsageError for the first that ended before it began."""
    if (early := np.flatnonzero(end < begin)).size:
        row = int(early[0])
        raise UsageError(
            f"{what} {row + 1} ended at {end[row]:,}, before it began at {begin[row]:,}",
            "take both times from one clock; leave out the end if it is unknown",
        )
