"""Transactions of integers as text, a read or a write a line, as testers of isolation take them.

    Plume   r(key,value,session,transaction), w(…); transaction −1: a write that was aborted
    AWDIT   r key value, w key value; ----- ends a transaction, ===== a session

Plume's keys are 0 at first; AWDIT's were never written. To both, their words are EDN's.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError, UsageError
from spanproof.formats.histories.notation import Tokens, coded, edn
from spanproof.history import NOTHING, Access, Outcome, Transactions
from spanproof.history.building import Coder, Names, assumed_first

_PLUME: Final = "an operation is written r(key,value,session,transaction), or w(…)"
_AWDIT: Final = (
    "an operation is written r KEY VALUE or w KEY VALUE; ----- separates transactions and ===== "
    "sessions"
)
_LINE: Final = re.compile("-{3,}")
_KINDS: Final = ("transactions", "rw-register", "long-fork")


def plume(data: bytes, kind: str | None, initial: Any) -> Transactions:
    """Raises TraceError with the line of what is no operation. O(operations log operations)."""
    from spanproof.kernels.notation import ATOM, INTEGER, VECTOR

    tokens = _tokens(data, _PLUME)
    shape, n = np.array([ATOM, VECTOR, *4 * [INTEGER]], np.uint8), len(tokens) // 6
    wrong = (tokens.kind[: 6 * n].reshape(n, 6) != shape).any(axis=1)
    if wrong.any() or len(tokens) % 6:
        raise _refusal(tokens, 6 * int(np.argmax([*wrong, True])), _PLUME)
    key, value, session, transaction = tokens.value.reshape(n, 6)[:, 2:].T
    aborted = transaction == -1
    _names, client = np.unique(session, return_inverse=True)
    _names, place = np.unique(
        np.where(aborted, -1 - np.arange(n), transaction), return_inverse=True
    )
    _units, first, unit = np.unique(
        client * (n + 1) + place, return_index=True, return_inverse=True
    )
    in_file = np.argsort(first)  # units by their first line
    number = np.empty(in_file.size, np.int64)
    number[in_file] = np.arange(in_file.size)
    order, first = np.argsort(number[unit], kind="stable"), first[in_file]
    return _transactions(
        tokens, kind, initial, 0, 6 * order, key[order], value[order],
        number[unit][order], session[first], np.where(aborted[first], Outcome.FAIL, Outcome.OK),
    )  # fmt: skip


def awdit(data: bytes, kind: str | None, initial: Any) -> Transactions:
    """Raises TraceError with the line of what is no operation. O(operations)."""
    from spanproof.kernels.notation import ATOM, INTEGER

    tokens = _tokens(data, _AWDIT)
    between = _atoms(tokens, lambda name: 1 if _LINE.fullmatch(name) else 2 * (set(name) == {"="}))
    op = np.flatnonzero((tokens.kind == ATOM) & (between == 0))
    wrong = np.ones(len(tokens), bool)
    wrong[between > 0] = False
    for i, kind_of in enumerate((ATOM, INTEGER, INTEGER)):
        there = op[op + i < len(tokens)] + i
        wrong[there] = tokens.kind[there] != kind_of
    if wrong.any() or (op.size and op[-1] + 2 >= len(tokens)):
        raise _refusal(tokens, int(np.argmax([*wrong, True])), _AWDIT)
    units, first, unit = np.unique(
        np.cumsum(between > 0)[op], return_index=True, return_inverse=True
    )
    return _transactions(
        tokens, kind, initial, NotImplemented, op, tokens.value[op + 1],
        tokens.value[op + 2], unit, np.cumsum(between == 2)[op[first]], np.zeros_like(units),
    )  # fmt: skip


def _tokens(data: bytes, shape: str) -> Tokens:
    """Raises TraceError for what EDN would pass over, as a comment or a tag."""
    if marks := [at for at in (data.find(b";"), data.find(b"#")) if at >= 0]:
        raise TraceError(
            "expected an operation", f"line {data.count(10, 0, min(marks)) + 1}", shape
        )
    return edn(np.frombuffer(data, np.uint8))


def _transactions(
    tokens: Tokens, kind: str | None, initial: Any, usual: Any, op: Int64, key: Int64, value: Int64,
    unit: Int64, session: Int64, outcome: Int64,
) -> Transactions:  # fmt: skip
    """Of each operation, sorted by unit: op, key, value, unit. Of each unit: session, outcome.

    `usual`: what the format has a key hold at first.
    """
    held = usual if initial is ... else initial
    kind = kind or "transactions"
    if kind not in _KINDS:
        raise UsageError(
            f"this file holds transactions of reads and writes, not operations on a {kind}",
            f"use --object {' or '.join(_KINDS)}",
        )
    f = _atoms(tokens, lambda name: {"r": Access.READ, "w": Access.WRITE}.get(name, NOTHING))[op]
    if (f < 0).any():
        raise _refusal(tokens, int(op[np.argmin(f)]), "operations are r and w")
    coder, keys, sessions = Coder(), Names(), Names()
    first = np.searchsorted(unit, np.arange(session.size + 1))
    return Transactions(
        object=kind,
        session=coded(session, sessions.codes),
        begin=np.zeros(0, np.int64),
        commit=np.zeros(0, np.int64),
        outcome=outcome.astype(np.uint8),
        first=first.astype(np.int64),
        f=f.astype(np.uint8),
        key=coded(key, keys.codes),
        value=coded(value, coder.codes),
        initial=NOTHING if held is NotImplemented else coder.code(held),
        values=coder.array(),
        sessions=sessions.array(),
        keys=keys.array(),
        row=tokens.lines(op[first[:-1]]),
        assumed=assumed_first(initial),
    )


def _atoms(tokens: Tokens, told: Callable[[str], int]) -> Int64:
    """What is told of the spelling of each token that is a word; 0 of all others."""
    from spanproof.kernels.notation import ATOM

    words = tokens.kind == ATOM
    names = [told(tokens.spelled(atom)) for atom in range(tokens.atoms.size // 3)]
    found = np.zeros(len(tokens), np.int64)
    found[words] = np.array([*names, 0])[tokens.value[words]]
    return found


def _refusal(tokens: Tokens, token: int, shape: str) -> TraceError:
    place = tokens.place(min(token, len(tokens) - 1))
    return TraceError("expected an operation", place, shape)
