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
"""The code for the result of reading from an empty container."""
FALSE: Final = -4
"""The code for the result false."""
TRUE: Final = -5
"""The code for the result true."""


class Outcome(IntEnum):
    """What is known about the effect of an operation.

    - `OK`: it took effect between its invocation and its return.
    - `FAIL`: it definitely had no effect.
    - `INFO`: it may have taken effect at any time after its invocation, or never.
    """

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


@dataclass(frozen=True, slots=True, eq=False)
class Servers:
    """The server that each operation or transaction was sent to.

    `of` has an index into `names` for each, or −1. It is empty if the input names no server.
    """

    of: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    names: tuple[str, ...] = ()

    def at(self, row: int) -> str:
        """Return the name of its server, or "" if that is unknown."""
        return self.names[self.of[row]] if self.of.size and self.of[row] >= 0 else ""

    def keep(self, rows: npt.NDArray[Any]) -> Servers:
        """Return the servers of only these rows."""
        return Servers(self.of[rows], self.names) if self.of.size else self


def _names() -> pa.StringArray:
    return pa.array([], pa.string())


def _none() -> Int64:
    return np.zeros(0, np.int64)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class History:
    """A history of operations, stored as columns. Create one with `history_of`.

    Operations may be in any order. Values are stored as *codes*: an index into `values`, or a
    negative constant such as `NOTHING`. These arrays have one entry for each operation:

    - `process`, int32: an index into `processes`, or −1 if the process is unknown.
    - `key`, int32: an index into `keys`, which identifies the object or the entry of a map.
    - `f`, uint8: an index into `functions`.
    - `arg`, int32: the code of the argument. For a `cas`, this is the expected value.
    - `new`, int32: the code of the value that a `cas` writes, and otherwise NOTHING.
    - `ret`, int32: the code of the result, or NOTHING if there is none or it is unknown.
    - `invoke`, `returned`, int64: the times of the invocation and of the return (or NEVER), in any
      unit with a common origin. Intervals are closed, so a precedes b if `returned[a] < invoke[b]`.
    - `outcome`, uint8: an `Outcome`.
    - `row`, int64: the span or line that the operation was read from. The array is empty if there
      are none.
    - `clock`, int32: the clock that timed the operation. The array is empty if there is only one.

    The other fields describe the whole history:

    - `object`: the type of each key's object. It is a name in `vocabulary.consistency.OBJECTS`, or
      the name of a user's specification.
    - `values`: the distinct values, as int64 if all are integers, and otherwise as hashable
      objects.
    - `initial`: the code of each key's initial value, or NOTHING for containers.
    - `complete`: no operation is missing, so reading a value that was never written is a violation.
    - `heard`, int64[·, 2]: pairs of an operation and an update that had reached its replica when it
      took effect. The array is empty if the input does not record this.
    - `settling`: the declared time after the last write by which it has reached all replicas, or
      −1.
    - `assumed`: the assumptions that the reader made because neither the file nor the caller stated
      them.
    - `strange`: the functions of a file that match no known type of object. Such a history has no
      operations.
    - `unique`: in the whole run, no key gets an earlier value again and no element is added twice.
    - `servers`: the server that each operation was sent to, if the input names it.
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
    unique: bool = False
    servers: Servers = field(default_factory=Servers)

    def __len__(self) -> int:
        return int(self.f.size)

    def keep(self, rows: npt.NDArray[Any]) -> History:
        """Return a history of only these operations, given as row numbers or as a mask.

        The operations are in the given order, and the tables of names are unchanged.
        """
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
        return replace(self, servers=self.servers.keep(rows), **changes)


def expect_in_time(begin: Int64, end: Int64, what: str) -> None:
    """Raise UsageError for the first that ended before it began."""
    if (early := np.flatnonzero(end < begin)).size:
        row = int(early[0])
        raise UsageError(
            f"{what} {row + 1} ended at {end[row]:,}, before it began at {begin[row]:,}",
            "take both times from one clock; leave out the end if it is unknown",
        )
