"""`Transactions`: reads, writes and appends that took effect together, as columns.

Decides how a transaction is stored. Refuses to know formats and isolation levels.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.history.operations import NOTHING, Assumed, Remarks, Servers


class Access(IntEnum):
    """The kind of an operation within a transaction. `APPEND` and `READ_LIST` act on lists."""

    READ = 0
    WRITE = 1
    APPEND = 2  # to a list
    READ_LIST = 3


def _names() -> pa.StringArray:
    return pa.array([], pa.string())


def _none() -> Int64:
    return np.zeros(0, np.int64)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Transactions:
    """A history of transactions, stored as columns. Create one with `transactions_of`.

    There are t transactions with m operations in total. The transactions of each session are in
    session order. Values are stored as codes, as in `History`.

    - `object`: "transactions", "rw-register" or "list-append".
    - `session`, int32[t]: an index into `sessions`, or −1 if the session is unknown.
    - `begin`, `commit`, int64[t]: the times of the request and of the response (or NEVER).
      Intervals are closed, as in `History`. Both arrays are empty if no times were recorded.
    - `outcome`, uint8[t]: an `Outcome`. Failed transactions are kept, because others may have read
      their writes.
    - `first`, int64[t+1]: the operations of transaction i are `first[i]:first[i + 1]`, in order.
    - `f`, uint8[m]: an `Access`.
    - `key`, int32[m]: an index into `keys`.
    - `value`, int32[m]: the code of the value that was read, written or appended. For READ_LIST it
      is an index into `lists`. It is NOTHING if the result of a read is unknown.
    - `lists`, int64[l+1]: the codes of the elements of list i are `items[lists[i]:lists[i + 1]]`.
    - `row`, int64[t]: the span or line that the transaction was read from. The array is empty if
      there are none.
    - `initial`: the code of each key's initial value. With NOTHING there is no initial value, so
      every value that is read must have been written.
    - `assumed`: the assumptions that the reader made because neither the file nor the caller stated
      them.
    - `unique`: in the whole run, no key gets an earlier value again.
    - `servers`: the server that each transaction was sent to, if the input names it.
    """

    object: str
    session: Int32
    begin: Int64
    commit: Int64
    outcome: Bytes
    first: Int64
    f: Bytes
    key: Int32
    value: Int32
    values: npt.NDArray[Any]
    initial: int = NOTHING
    lists: Int64 = field(default_factory=lambda: np.zeros(1, np.int64))
    items: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    sessions: pa.StringArray = field(default_factory=_names)
    keys: pa.StringArray = field(default_factory=_names)
    row: Int64 = field(default_factory=_none)
    complete: bool = True
    assumed: frozenset[Assumed] = frozenset()
    remarks: Remarks = field(default_factory=Remarks)
    unique: bool = False
    servers: Servers = field(default_factory=Servers)

    def __len__(self) -> int:
        return int(self.outcome.size)
