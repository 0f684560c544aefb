"""Transactions as people write them ↔ columns."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.errors import UsageError
from spanproof.history.building import OUTCOMES, Coder, Names, assumed_first, value_of
from spanproof.history.operations import NEVER, NOTHING, Assumed, Outcome, expect_in_time
from spanproof.history.transactions import Access, Transactions
from spanproof.vocabulary.consistency import OBJECTS

ACCESS: Final = {"r": Access.READ, "w": Access.WRITE, "append": Access.APPEND}
_SPELLED: Final = {Access.READ: "r", Access.WRITE: "w", Access.APPEND: "append"}


class Transaction(NamedTuple):
    """One transaction. Each of its `ops` is a tuple `("r" | "w" | "append", key, value)`.

    The value of a read of a list is a list. Use `...` for a read whose result is unknown.
    """

    ops: Sequence[tuple[str, Hashable, Any]]
    session: Hashable = None
    begin: int | None = None
    commit: int | None = None
    outcome: str = "ok"
    row: int = -1


def transactions_of(
    kind: str,
    transactions: Iterable[Transaction],
    *,
    initial: Any = ...,
    complete: bool = True,
    repeats: bool = True,
) -> Transactions:
    """Build `Transactions` from a sequence in which each session's transactions are in order.

    - `kind`: "transactions", "rw-register" or "list-append". In a "list-append" history, a read of
      None means the empty list.
    - `initial`: each key's initial value, if it differs from the default in OBJECTS. Pass
      `NotImplemented` for no initial value (the code NOTHING), so that every value that is read
      must have been written.
    - `complete`: False if some transactions were not recorded.
    - `repeats`: whether a missing transaction may have written a recorded value again.

    Raises UsageError for an unsupported kind or function. O(operations).
    """
    if kind not in OBJECTS or OBJECTS[kind].functions:
        raise UsageError(f"a {kind} does not support transactions", "omit --object")
    told = list(transactions)
    coder, sessions, keys = Coder(), Names(), Names()
    access: list[tuple[int, int, int]] = []
    lists, items = [0], list[int]()
    for t in told:
        for f, key, value in t.ops:
            if f not in ACCESS:
                raise UsageError(
                    f"unknown function {f!r} in a transaction", f"use one of {', '.join(ACCESS)}"
                )
            if f == ("w" if kind == "list-append" else "append"):
                raise UsageError(
                    f"{kind} has no function {f!r}", "a history has appends or writes, not both"
                )
            what, code = ACCESS[f], NOTHING
            if f == "r" and kind == "list-append":
                what = Access.READ_LIST
                if value is not ...:
                    if not isinstance(value, list | tuple | None):
                        raise UsageError(
                            f"a read of the list {key!r} returned {value!r:.40}",
                            "the value must be a list",
                        )
                    code = len(lists) - 1
                    items += map(coder.code, value or ())
                    lists.append(len(items))
            elif value is not ...:
                code = coder.code(value)
            access.append((what, keys.code(key), code))
    first = initial if initial is not ... else OBJECTS[kind].initial
    columns = np.array(access, np.int64).reshape(-1, 3)
    timed = any(t.begin is not None for t in told)
    begin = np.array([t.begin or 0 for t in told] if timed else [], np.int64)
    commit = np.array(
        [NEVER if t.commit is None else t.commit for t in told] if timed else [], np.int64
    )
    expect_in_time(begin, commit, "transaction")
    return Transactions(
        object=kind,
        session=np.array(
            [NOTHING if t.session is None else sessions.code(t.session) for t in told], np.int32
        ),
        begin=begin,
        commit=commit,
        outcome=np.array([OUTCOMES[t.outcome] for t in told], np.uint8),
        first=np.cumsum([0, *(len(t.ops) for t in told)], dtype=np.int64),
        f=columns[:, 0].astype(np.uint8),
        key=columns[:, 1].astype(np.int32),
        value=columns[:, 2].astype(np.int32),
        initial=NOTHING if first is NotImplemented else coder.code(first),
        values=coder.array(),
        lists=np.array(lists, np.int64),
        items=np.array(items, np.int32),
        sessions=sessions.array(),
        keys=keys.array(),
        row=np.array([t.row for t in told] if any(t.row >= 0 for t in told) else [], np.int64),
        complete=complete,
        assumed=assumed_first(initial) | (set() if repeats else {Assumed.NO_REPEATS}),
    )


def transaction(history: Transactions, row: int) -> Transaction:
    """Return one row of a history as a `Transaction`, the form that `transactions_of` accepts."""
    ops = []
    for i in range(int(history.first[row]), int(history.first[row + 1])):
        what, code = Access(history.f[i]), int(history.value[i])
        value: Any = ...
        if code != NOTHING and what is not Access.READ_LIST:
            value = value_of(history.values, code)
        elif code != NOTHING:
            held = history.items[history.lists[code] : history.lists[code + 1]]
            value = [value_of(history.values, item) for item in held.tolist()]
        key = history.keys[int(history.key[i])].as_py()
        ops.append((_SPELLED.get(what, "r"), key, value))
    session, timed = int(history.session[row]), bool(history.begin.size)
    commit = int(history.commit[row]) if timed else NEVER
    return Transaction(
        ops=ops,
        session=None if session < 0 else history.sessions[session].as_py(),
        begin=int(history.begin[row]) if timed else None,
        commit=None if commit == NEVER else commit,
        outcome=Outcome(history.outcome[row]).name.lower(),
        row=int(history.row[row]) if history.row.size else -1,
    )
