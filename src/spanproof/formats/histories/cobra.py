"""Cobra's binary logs: a directory with one `*.log` a session → transactions.

    S id8                 a transaction begins
    W write8 key8 value8  it writes; the write's id is its own
    R txn8 write8 key8 value8  it reads what that write of that transaction wrote
    C id8                 it commits

Numbers are big-endian. Decides that a transaction that does not commit has an unknown outcome.
"""

from __future__ import annotations

import struct
from pathlib import Path
from typing import Any, Final

from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.histories.remarks import Remarker, some
from spanproof.formats.source import open_source
from spanproof.history import Transaction, Transactions, transactions_of

_NUMBERS: Final = {b"S": 1, b"W": 3, b"R": 4, b"C": 1}
_NONE: Final[list[tuple[str, Any, Any]]] = []  # no transaction is open
_INITIAL: Final = frozenset({0xBEBEEBEE, 0xDEADBEEF})
"""The ids of the write that nobody made: what was there at first."""


def transactions(path: str, initial: Any, max_bytes: int | None) -> Transactions:
    """Raises TraceError with the byte of what is no such log. O(bytes)."""
    files = sorted(Path(path).glob("*.log"))
    if not files:
        raise NotATraceError(
            "the directory contains no logs", "", "Cobra writes one *.log file for each session"
        )
    found: list[Transaction] = []
    remarks = Remarker()
    others = sorted(file.name for file in Path(path).iterdir() if file.suffix != ".log")
    has_logs = any(".log." in name for name in others)  # rotated or compressed ones
    what = f"left out, not named *.log: {some(others)}"
    remarks.add(len(others), "file", what, lacking=has_logs)
    for file in files:
        try:
            data = open_source(str(file), max_bytes=max_bytes).data.tobytes()
            found += _session(data, file.stem)
        except TraceError as error:
            raise type(error)(f"{file.name}: {error.found}", error.place, error.hint) from None
    sessions = {t.session for t in found}
    empty = [file.name for file in files if file.stem not in sessions]
    remarks.add(len(empty), "log", f"without a transaction: {some(empty)}")
    cut = [f"{t.session}.log" for t in found if t.outcome == "info"]
    remarks.add(len(cut), "transaction", f"without a commit: outcome unknown, in {some(cut)}")
    wrote = {(key, write): value for t in found for f, key, (write, value) in t.ops if f == "w"}
    other = [
        f"{t.session}.log"
        for t in found
        for _f, key, (write, value) in t.ops
        if wrote.get((key, write), value) != value
    ]
    what = f"whose value differs from the write with that id, in {some(other)}"
    remarks.add(len(other), "read", what, lacking=True)
    first = 0 if initial is ... else initial
    values = _values([op for t in found for op in t.ops if op[0] == "w"], first)
    told = [
        t._replace(ops=[(f, key, values.get(write, write)) for f, key, (write, _value) in t.ops])
        for t in found
    ]
    return remarks.onto(transactions_of("transactions", told, initial=initial))


def _values(writes: list[tuple[str, Any, Any]], first: Any) -> dict[int, Any]:
    """What to call each write: its value, or its id where a key was given one value twice."""
    distinct = {(key, value) for _f, key, (_write, value) in writes}
    unique = len(distinct) == len(writes) and not any(value == first for _key, value in distinct)
    named = {write: value for _f, _key, (write, value) in writes} if unique else {}
    return named | dict.fromkeys(_INITIAL, first)


def _session(data: bytes, session: str) -> list[Transaction]:
    """What one client did; each value is (id of its write, value)."""
    found: list[Transaction] = []
    if data and data[:1] != b"S":
        raise NotATraceError("not a Cobra log", "byte 0", "a Cobra log begins with S")
    at, ops = 0, _NONE
    while at < len(data):
        what, begin = data[at : at + 1], at
        n = _NUMBERS.get(what, 0)
        at += 1 + 8 * n
        if not n or at > len(data) or (ops is _NONE) != (what == b"S"):
            told = "the record is truncated" if n and at > len(data) else "unexpected record"
            raise TraceError(
                told,
                f"byte {begin}",
                "a transaction is an S record, then W and R records, then a C record",
            )
        numbers = struct.unpack_from(f">{n}Q", data, begin + 1)
        if what == b"S":
            ops = []
        elif what == b"C":
            found.append(Transaction(ops, session))
            ops = _NONE
        else:
            write, key, value = numbers[-3:]
            ops.append(("rw"[what == b"W"], key, (write, value)))
    if ops is not _NONE:
        found.append(Transaction(ops, session, outcome="info"))
    return found
