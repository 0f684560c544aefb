"""Elle's transactions, [[:append k v] [:r k [v …]]] or [[:w k v] [:r k v]] → columns.

Decides which value of a transaction counts: that of its completion if it is known to have
committed, else that of its invocation, of whose reads nothing is known. Refuses to know anomalies.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.errors import TraceError
from spanproof.formats.histories.events import OK, Calls, Events, find_nodes
from spanproof.formats.histories.notation import Tokens
from spanproof.history import NOTHING, Access, Outcome, Transactions
from spanproof.history.building import Coder, Names, assumed_first
from spanproof.vocabulary.consistency import OBJECTS

KINDS: Final = ("list-append", "rw-register", "transactions", "long-fork")
ACCESS: Final = {
    "r": Access.READ, "read": Access.READ, "w": Access.WRITE, "write": Access.WRITE,
    "append": Access.APPEND,
}  # fmt: skip
SHAPE: Final = "a transaction is written [[:append 1 2] [:r 1 nil]], or [[:w 1 2] [:r 1 nil]]"
_OUTCOMES: Final = np.array([0, Outcome.OK, Outcome.FAIL, Outcome.INFO], np.uint8)


def transactions(events: Events, calls: Calls, kind: str, initial: Any) -> Transactions:
    """Transactions in the order of their invocations. Raises TraceError. O(tokens)."""
    tokens, coder, keys, sessions = events.tokens, Coder(), Names(), Names()
    known = calls.outcome == OK
    answer = np.where(known, events.value[calls.answered], -1)
    value = np.where(answer < 0, events.value[calls.asked], answer)
    if (value < 0).any():
        place = tokens.place(int(events.event[calls.asked[np.argmin(value)]]))
        raise TraceError("a transaction without a value", place, SHAPE)
    begins, op = tokens.inside(value)
    f, key, last = _parts(tokens, op)
    _remark_on(events, calls, answer, np.diff(begins))
    if (other := f == (Access.WRITE if kind == "list-append" else Access.APPEND)).any():
        what = "write" if kind == "list-append" else "append"
        raise TraceError(f"{kind} does not allow {what}s", tokens.place(int(op[other][0])), SHAPE)
    if (events.key >= 0).any():  # each key of jepsen.independent has registers of its own
        outer = tokens.plain(np.repeat(events.key[calls.asked], np.diff(begins)))
        named = [f"{a}/{b}" for a, b in zip(outer, tokens.plain(key), strict=True)]
        key_codes = np.array(keys.codes(named), np.int32)
    else:
        key_codes = tokens.coded(key, keys.codes)
    if kind == "list-append":
        f[f == Access.READ] = Access.READ_LIST
    column = np.full(op.size, NOTHING, np.int32)
    answered = np.repeat(answer >= 0, np.diff(begins))  # of others, nobody knows what was read
    plain = np.flatnonzero(np.where(f == Access.READ, answered, f != Access.READ_LIST))
    column[plain] = tokens.coded(last[plain], coder.codes)
    full = np.flatnonzero((f == Access.READ_LIST) & answered)
    column[full] = np.arange(full.size)
    lists, items = tokens.inside(last[full])
    first = OBJECTS[kind].initial if initial is ... else initial
    codes = tokens.coded(items, coder.codes)
    return Transactions(
        object=kind,
        session=np.array(sessions.codes(calls.clients()), np.int32),
        begin=calls.invoke,
        commit=calls.returned,
        outcome=_OUTCOMES[calls.outcome],
        first=begins,
        f=f.astype(np.uint8),
        key=key_codes,
        value=column,
        initial=NOTHING if first is NotImplemented else coder.code(first),
        values=coder.array(),
        lists=lists,
        items=codes,
        sessions=sessions.array(),
        keys=keys.array(),
        row=tokens.lines(events.event[calls.asked]),
        assumed=assumed_first(initial),
        servers=find_nodes(events, calls),
    )


def _remark_on(events: Events, calls: Calls, answer: Int64, sizes: Int64) -> None:
    """Name the commits that do not answer all that was asked."""
    mute = (calls.outcome == OK) & (answer < 0)
    events.remark(calls.answered[mute], "commit", "without a value", lacking=True)
    asked = events.value[calls.asked]
    rows = np.flatnonzero((answer >= 0) & events.tokens.are_vectors(asked))
    rows = rows[np.diff(events.tokens.inside(asked[rows])[0]) > sizes[rows]]
    what = "with fewer reads and writes than were invoked"
    events.remark(calls.answered[rows], "commit", what, lacking=True)


def are_transactions(tokens: Tokens, values: Int64) -> Mask:
    """Where a list stands that begins with `[:r …]`, `[:w …]` or `[:append …]`."""
    found = tokens.are_vectors(values)
    for depth in range(2):  # the list, then its first operation: a vector that holds something
        at = values[found] + depth
        found[found] = tokens.are_vectors(at) & (tokens.value[at] > at + 1)
    if found.any():
        found[found] = tokens.spell(values[found] + 2, ACCESS)
    return found


def is_long_fork(history: Transactions) -> bool:
    """Whether it has the form of that workload: reads of several keys, single writes of 1."""
    sizes = np.diff(history.first)
    writes = history.f == Access.WRITE
    alone = np.repeat(sizes == 1, sizes)
    once = np.unique(history.key[writes]).size == writes.sum()
    return history.values.tolist() == [1] and bool(
        once and (writes == alone).all() and not alone.all()
    )


def reads_lists(tokens: Tokens, values: Int64) -> bool:
    """Whether any of these transactions has a list as the value of an operation."""
    _begins, op = tokens.inside(values)
    return bool(tokens.are_vectors(_parts(tokens, op)[2]).any())


def names(tokens: Tokens, values: Int64) -> set[Any]:
    """What the operations of these transactions are called."""
    lists = values[tokens.are_vectors(values)]
    _begins, op = tokens.inside(lists)
    op = op[tokens.are_vectors(op)]
    first = op[tokens.value[op] > op + 1] + 1
    return set(tokens.plain(first[np.unique(tokens.value[first], return_index=True)[1]]))


def _parts(tokens: Tokens, op: Int64) -> tuple[Int32, Int64, Int64]:
    """Of each operation: what it does, and the tokens of its key and its value."""
    begins, part = tokens.inside(op)
    if (wrong := np.flatnonzero(np.diff(begins) != 3)).size:
        place = tokens.place(int(op[wrong[0]]))
        raise TraceError("expected a read, write or append", place, SHAPE)
    name, key, value = part.reshape(-1, 3).T

    def access(names: Iterable[Any]) -> list[int]:
        told = list(names)
        if strange := [name for name in told if name not in ACCESS]:
            at = name[[n == strange[0] for n in tokens.plain(name)].index(True)]
            raise TraceError(
                f"unknown function {strange[0]!r} in a transaction", tokens.place(int(at)), SHAPE
            )
        return [ACCESS[name] for name in told]

    return tokens.coded(name, access), key, value
