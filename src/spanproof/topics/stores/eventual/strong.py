"""Strong eventual consistency: whoever has received the same updates reads the same.

Decides by the updates that each read had received (`History.heard`): reads of one key with the same
updates must agree, and their answer must be what those updates make of the object. A counter is
their sum; a set has what was added and not removed by anyone who knew of that addition (OR-set); a
register holds a write that no other one knew of. O(updates received).
Shapiro, Preguiça, Baquero & Zawirski, SSS 2011, definition 3 and section 3.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any, Final

import numpy as np

from spanproof.history import History, operation
from spanproof.history.operations import NOTHING, Outcome
from spanproof.topics.stores.decision import Answer, entry, holds, unknown, violated

LEVEL: Final = "strong-eventual"
RULE: Final = "updates received"
READS: Final = frozenset({"read", "get", "contains"})


def strongly(history: History) -> Answer:
    """The answer for "strong-eventual"."""
    if not history.heard.size:
        return unknown(
            LEVEL, RULE, "the history does not record which updates each read had received"
        )
    heard = _heard(history)
    made = MADE.get(history.object)
    agreed: dict[tuple[Any, ...], int] = {}
    reads = np.isin(history.f, [i for i, f in enumerate(history.functions) if f in READS])
    reads &= (history.outcome == Outcome.OK) & (history.ret != NOTHING)
    for row in np.flatnonzero(reads).tolist():
        updates = frozenset(u for u in heard.get(row, ()) if history.key[u] == history.key[row])
        asked = (int(history.key[row]), int(history.f[row]), int(history.arg[row]), updates)
        first = agreed.setdefault(asked, row)
        if history.ret[first] != history.ret[row]:
            one, other = operation(history, first), operation(history, row)
            return violated(
                LEVEL, RULE,
                f"sessions {one.process} and {other.process} had received the same {len(updates)} "
                f"updates of {one.key or 'the object'}, but read {one.ret} and {other.ret}",
                (first, row), anomaly="divergence",
            )  # fmt: skip
        if first == row and made and not made(history, row, updates, heard):
            op = operation(history, row)
            return violated(
                LEVEL, RULE,
                f"session {op.process} read {entry(op.key, op.ret)}, which is not the result of "
                f"the {len(updates)} updates that it had received",
                (row, *sorted(updates)), anomaly="lost update",
            )  # fmt: skip
    return holds(LEVEL, RULE, evidence={"reads": int(reads.sum()), "recomputed": made is not None})


Heard = dict[int, set[int]]
Made = Callable[[History, int, Collection[int], Heard], bool]


def _heard(history: History) -> Heard:
    """The updates that each operation knew of; those that failed are none."""
    found: Heard = {}
    failed = history.outcome == Outcome.FAIL
    for row, update in history.heard.tolist():
        if not failed[update]:
            found.setdefault(row, set()).add(update)
    return found


def _counter(history: History, row: int, updates: Collection[int], _heard: Heard) -> bool:
    total = operation(history, row).ret
    start: Any = 0 if history.initial < 0 else history.values[history.initial]
    return bool(total == start + sum(operation(history, u).arg for u in updates))


def _set(history: History, row: int, updates: Collection[int], heard: Heard) -> bool:
    told = [(u, operation(history, u)) for u in updates]
    gone = {(a, op.arg) for u, op in told if op.f == "remove" for a in heard.get(u, ())}
    there = {op.arg for u, op in told if op.f == "add" and (u, op.arg) not in gone}
    read = operation(history, row)
    if read.f == "contains":
        return (read.arg in there) == read.ret
    return set(read.ret or ()) == there


def _register(history: History, row: int, updates: Collection[int], heard: Heard) -> bool:
    known = {w for u in updates for w in heard.get(u, ()) if w != u}
    latest = {int(history.arg[u]) for u in updates if u not in known}
    return int(history.ret[row]) in (latest or {history.initial})


MADE: Final[dict[str, Made]] = {"counter": _counter, "set": _set, "register": _register}
