"""What an operation needs of the state and makes of it, as numbers for compiled code.

A literal table: a state is one number, an operation is allowed within a range of states (or
outside of one), and then sets the state or adds to it. Decides nothing else; `objects` says the
same in plain Python, and covers what has no such form.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int64, Mask
from spanproof.history import NIL, History
from spanproof.history.building import value_of
from spanproof.kernels import linear_entries as kernel
from spanproof.kernels.linear_entries import ARG, GONE, LEAST, LESS, MOST, NEW, ONE, RET, ZERO
from spanproof.kernels.linear_search import ADDS, OPTIONAL, OUTSIDE, READS, TABLE
from spanproof.vocabulary.consistency import OBJECTS

# What a number of the table stands for: a constant, or a column of the history.
_SOURCES: Final = np.array([0, 1, -1, NIL, -(2**60), 2**60, 0, 0, 0], np.int64)
_FAR: Final = 2**59  # no number that is added up gets there


class Effect(NamedTuple):
    """Allowed while low ≤ state ≤ high; `value` is set or added."""

    low: int
    high: int
    how: int
    value: int


def _reads(low: int, high: int | None = None, how: int = 0) -> Effect:
    return Effect(low, low if high is None else high, how | ADDS | READS, ZERO)


def _sets(value: int, needs: int | None = None, how: int = 0) -> Effect:
    low, high = (LEAST, MOST) if needs is None else (needs, needs)
    return Effect(low, high, how, value)


def _adds(value: int, low: int = LEAST, high: int = MOST, how: int = 0) -> Effect:
    return Effect(low, high, ADDS | how, value)


class Answered(NamedTuple):
    """One function's effect if it answered (anything but false), if it answered false, and if
    nobody knows. None: that tells nothing, and changes nothing."""

    plain: Effect
    false: Effect
    unknown: Effect | None


def _always(effect: Effect, unknown: Effect | None = None) -> Answered:
    return Answered(effect, effect, unknown)


_REGISTER: Final = {
    "read": _always(_reads(RET)),
    "write": _always(_sets(ARG), _sets(ARG)),
}
_COUNTER: Final = {"read": _always(_reads(RET)), "add": _always(_adds(ARG), _adds(ARG))}
EFFECTS: Final[dict[str, dict[str, Answered]]] = {
    "register": _REGISTER,
    "cas-register": {
        **_REGISTER,
        "cas": Answered(_sets(NEW, ARG), _reads(ARG, how=OUTSIDE), _sets(NEW, ARG, OPTIONAL)),
    },
    "kv": {
        "get": _always(_reads(RET)),
        "put": _always(_sets(ARG), _sets(ARG)),
        "append": _always(Effect(ARG, ARG, TABLE, ZERO), Effect(ARG, ARG, TABLE, ZERO)),
        "delete": _always(_sets(GONE), _sets(GONE)),
    },
    "counter": _COUNTER,
    "fetch-add": {
        "read": _always(_reads(RET)),
        "fetch_add": _always(_adds(ARG, RET, RET), _adds(ARG)),
    },
    "set": {  # one element, in or out; who reads all of them at once needs `objects`
        "add": Answered(_sets(ONE, ZERO), _reads(ONE), _sets(ONE)),
        "remove": Answered(_sets(ZERO, ONE), _reads(ZERO), _sets(ZERO)),
        "contains": Answered(_reads(ONE), _reads(ZERO), None),
        "read": _always(_reads(RET)),
    },
    "mutex": {
        "acquire": _always(_sets(ONE, ZERO), _sets(ONE, ZERO)),
        "release": _always(_sets(ZERO, ONE), _sets(ZERO, ONE)),
    },
    "semaphore": {
        "try_acquire": Answered(_adds(LESS, ONE), _reads(ZERO), _adds(LESS, ONE, MOST, OPTIONAL)),
        "release": _always(_adds(ONE), _adds(ONE)),
    },
}
NUMBERS: Final = frozenset({"counter", "fetch-add", "semaphore"})  # their states are no codes


class Effects(NamedTuple):
    """One entry for each row that says something; columns are those of `kernels.linear_search`."""

    rows: Int64
    low: Int64
    high: Int64
    how: Bytes
    value: Int64
    certain: Mask  # it took effect before it returned
    initial: int


def effects(history: History) -> Effects | None:
    """Each operation in the form of the table, or None where there is none for such a history:
    containers, whole sets being read, numbers that are no 64-bit integers. O(n)."""
    kind = history.object
    if kind not in _TABLES or (kind == "set" and (history.f == 3).any()):
        return None
    initial, numbers = history.initial, np.zeros(0, np.int64)
    if kind in NUMBERS:
        first = value_of(history.values, initial)
        added = history.arg[(history.f == 1) & (kind != "semaphore")]
        if history.values.dtype != np.int64 or not isinstance(first, int) or (added < 0).any():
            return None
        if np.abs(history.values[added].astype(float)).sum() + abs(first) > _FAR:
            return None
        initial = first
        numbers = np.append(history.values, 2 * _FAR)  # what is no number is never the state
    elif kind in {"set", "mutex"}:
        initial = 0
    rows, low, high, value = np.empty((4, len(history)), np.int64)
    how, certain = np.empty((2, len(history)), np.uint8)
    n = kernel.effects(
        *(history.f, history.arg, history.new, history.ret, history.outcome),
        *(_TABLES[kind], numbers, _SOURCES.copy(), rows, low, high, value, how, certain),
    )
    return Effects(
        rows[:n], low[:n], high[:n], how[:n], value[:n], certain[:n].view(np.bool_), initial
    )


def _table(kind: str) -> Int64:
    """A row for each function and answer, the answers being true, false, empty, nil, none that is
    known, and a value; −1 where an operation tells nothing."""
    rows = []
    for f, (plain, false, unknown) in EFFECTS[kind].items():
        other = unknown if OBJECTS[kind].functions[f] == "flag" else plain
        rows += [plain, false, other, other, unknown, other]
    return np.array([effect or (-1, 0, 0, 0) for effect in rows], np.int64).ravel()


_TABLES: Final = {kind: _table(kind) for kind in EFFECTS}
