"""A history as spans that say themselves what they are: what an instrumented client writes.

Decides how an operation is told (docs/reference/semantic-conventions.md, "Operations"). Read back,
the spans give the same history, so that every tool for traces can be tried on histories.
"""

from __future__ import annotations

from collections.abc import Iterator
from hashlib import blake2b
from typing import Any

import numpy as np
import pyarrow as pa

from spanproof.history import (
    NEVER,
    NOTHING,
    History,
    Operation,
    Outcome,
    Transactions,
    operation,
    transaction,
)
from spanproof.history.building import value_of
from spanproof.table import Table
from spanproof.table.building import attributes, batch
from spanproof.table.facts import MODERN_NS, ORIGIN_NS
from spanproof.vocabulary import operations as names
from spanproof.vocabulary.otlp import SpanKind, StatusCode


def spans_of(history: History | Transactions, *, id: str = "", level: str = "") -> Table:  # noqa: A002
    """One client span an operation, or a transaction, each a trace of its own.

    `id` tells several histories of one file apart; `level` is what clients were promised. What
    never returned is an open span. O(operations), a loop over them.
    """
    n, resource = len(history), _resource(history, id, level)
    if isinstance(history, History):
        begin, end, told = history.invoke, history.returned, list(_operations(history))
    else:
        begin, end, told = history.begin, history.commit, list(_transactions(history))
        if not begin.size:  # nothing was timed
            begin = end = np.zeros(n, np.int64)
    known = end[end != NEVER]
    shift = ORIGIN_NS if begin.any() or known.any() else 0
    shift *= int(max(begin.max(initial=0), known.max(initial=0)) < MODERN_NS)
    seed = blake2b(repr(resource).encode(), digest_size=8).digest()
    return Table.empty().replacing(
        resources=batch("resources", 1, present=True),
        resource_attributes=attributes("resource_attributes", [resource]),
        scopes=batch("scopes", 1, present=True, name="spanproof.history"),
        spans=batch(
            "spans",
            n,
            trace_id=_ids(n, seed),
            span_id=_ids(n),
            name=[name for name, _attributes in told],
            kind=int(SpanKind.CLIENT),
            start_time_unix_nano=begin + shift,
            end_time_unix_nano=np.where(end == NEVER, 0, end + shift),
            status_code=np.where(history.outcome == Outcome.OK, StatusCode.UNSET, StatusCode.ERROR),
        ),
        span_attributes=attributes("span_attributes", [more for _name, more in told]),
        links=_links(history, seed),
    )


def _links(history: History | Transactions, seed: bytes) -> pa.RecordBatch:
    """From each operation to the updates that had reached its replica."""
    pairs = history.heard if isinstance(history, History) else np.zeros((0, 2), np.int64)
    owner, update = pairs[np.lexsort((pairs[:, 1], pairs[:, 0]))].T
    ids = [_ids(len(history), each).take(pa.array(update)) for each in (seed, b"")]
    return batch(
        "links", owner.size, parent_id=owner.astype(np.int32), trace_id=ids[0], span_id=ids[1]
    )


def _resource(history: History | Transactions, id_: str, level: str) -> dict[str, Any]:
    """What is true of the whole history."""
    settling = history.settling if isinstance(history, History) else -1
    first: Any = value_of(history.values, history.initial)
    if history.initial == NOTHING:
        first = ()
    return {
        "service.name": "history",
        names.OBJECT: history.object,
        names.INITIAL: _sendable(first),
        names.COMPLETE: history.complete,
        **({names.UNIQUE: True} if history.unique else {}),
        **({names.ID: id_} if id_ else {}),
        **({names.LEVEL: level} if level else {}),
        **({names.SETTLING: settling} if settling >= 0 else {}),
    }


def _operations(history: History) -> Iterator[tuple[str, dict[str, Any]]]:
    """(the span's name, its attributes) of each operation."""
    keyed = any(history.keys.to_pylist())
    for row in range(len(history)):
        op = operation(history, row)
        key, arg = op.key, op.arg
        if history.object == "kv":
            key, arg = arg if isinstance(arg, list | tuple) else (arg, None)
        told: dict[str, Any] = {names.FUNCTION: op.f}
        if op.process is not None:
            told[names.SESSION] = str(op.process)
        if keyed:
            told[names.KEY] = str(key or "")
        if history.heard.size:
            told[names.HEARD] = True
        if history.arg[row] != NOTHING:
            told[names.ARGUMENT] = _sendable(arg)
        if history.ret[row] != NOTHING:
            told[names.RESULT] = _sendable(op.ret)
        if op.outcome != "ok":
            told[names.OUTCOME] = op.outcome
        yield _named(op, key), told


def _named(op: Operation, key: Any) -> str:
    return f"{op.f} {key}" if key else op.f


def _transactions(history: Transactions) -> Iterator[tuple[str, dict[str, Any]]]:
    for row in range(len(history)):
        t = transaction(history, row)
        ops = tuple(
            (f, _sendable(key), _sendable(value)) if value is not ... else (f, _sendable(key))
            for f, key, value in t.ops
        )
        told: dict[str, Any] = {names.TRANSACTION: ops, names.OUTCOME: t.outcome}
        if t.session is not None:
            told[names.SESSION] = str(t.session)
        yield "transaction", told


def _sendable(value: Any) -> Any:
    """As an attribute can have it: sets are lists, in an order that does not change."""
    if isinstance(value, set | frozenset):
        return tuple(map(_sendable, sorted(value, key=repr)))
    if isinstance(value, list | tuple):
        return tuple(map(_sendable, value))
    if value is None or isinstance(value, bool | int | float | str | bytes):
        return value
    return str(value)


def _ids(n: int, seed: bytes = b"") -> pa.Array:
    """Ids counted from 1, behind the seed."""
    data = np.empty((n, len(seed) + 8), np.uint8)
    data[:, : len(seed)] = np.frombuffer(seed, np.uint8)
    data[:, len(seed) :] = (np.arange(n) + 1).astype(">u8").view(np.uint8).reshape(n, 8)
    return pa.Array.from_buffers(pa.binary(len(seed) + 8), n, [None, pa.py_buffer(data)])
