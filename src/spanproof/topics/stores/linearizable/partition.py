"""Parts of a history: keys that were explained apart, and values that came from nowhere.

Decides how orders of single keys become one of all, and what a gap in the recording excuses.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask, distinct
from spanproof.history import FALSE, NOTHING, TRUE, History, Outcome
from spanproof.table.disjoint_sets import DisjointSets

_READS: Final = ("read", "get", "deq", "pop", "poll", "pop_front", "pop_back")
_PEEKS: Final = ("peek", "peek_front", "peek_back")
PUTS: Final = ("write", "put", "enq", "push", "insert", "push_front", "push_back")
_TAKE: Final = (*PUTS, "cas", "append", "add", "fetch_add", "remove", "contains")


def woven(history: History, rows: Int64) -> Int64:
    """One order of all keys, from rows in which those of each key are in an order that fits.

    Each takes effect as early as it may: when it and all before it on its key have been invoked.
    Sorted by that, no order of a key is broken, nor that of real time. O(n log n).
    """
    rows = rows[np.argsort(history.key[rows], kind="stable")]
    key, invoke = history.key[rows].astype(np.int64), history.invoke[rows]
    moments = np.unique(invoke)
    line = key * moments.size + np.searchsorted(moments, invoke)
    point = np.maximum.accumulate(line) - key * moments.size if rows.size else line
    woven: Int64 = rows[np.argsort(point, kind="stable")]
    return woven


def tied(groups: Sequence[Sequence[Hashable]]) -> list[Hashable]:
    """For each group of names one name that stands for all that groups tie together."""
    sets = DisjointSets[Hashable]()
    for names in groups:
        for name in names[1:]:
            sets.join(names[0], name)
    return [sets.find(names[0] if names else None) for names in groups]


def untold(history: History) -> Mask:
    """Operations with an argument that nobody knows, where it matters which it is.

    Of a register it does not: a write of something fits whatever is read next.
    """
    takes = [f for f, name in enumerate(history.functions) if name in _TAKE]
    hidden = (history.arg == NOTHING) & np.isin(history.f, takes)
    hidden &= history.outcome != Outcome.FAIL
    if history.object not in {"register", "cas-register", "kv"}:
        return hidden
    writes = np.isin(history.f, _at(history, ("write", "put")))
    appended = history.key[np.isin(history.f, _at(history, ("append",)))]
    return hidden & (~writes | np.isin(history.key, appended))


def without_unseen(history: History) -> History | None:
    """The history as if nobody had told what only a missing operation explains.

    Who shows a value that no other operation put there is left out, and of a compare-and-set its
    writing stays. The same history if there is none; None where a missing operation may explain
    anything, as of a counter. O(n log n).
    """
    used = {history.functions[f] for f in distinct(history.f).tolist()}
    if history.object == "set":
        if "read" in used:
            return None
        told, put = np.isin(history.f, _at(history, ("add",))), history.ret != FALSE
        sees = np.where(told != put, history.arg, NOTHING)  # it was there, before or after all
        makes = np.where(told & put, history.arg, NOTHING)
    elif used <= {*_READS, *_PEEKS, *PUTS, "cas", "delete"}:
        cas = np.isin(history.f, _at(history, ("cas",)))
        sees = np.where(cas & (history.ret == TRUE), history.arg, NOTHING)
        reads = np.isin(history.f, _at(history, (*_READS, *_PEEKS)))
        sees[reads] = history.ret[reads]
        makes = np.where(cas & (history.ret != FALSE), history.new, NOTHING)
        puts = np.isin(history.f, _at(history, PUTS))
        makes[puts] = history.arg[puts]
    else:
        return None
    certain = history.outcome == Outcome.OK
    key = history.key.astype(np.int64) << 32
    made = (key + makes)[(makes >= 0) & (history.outcome != Outcome.FAIL)]
    strange = certain & (sees >= 0) & (sees != history.initial) & ~np.isin(key + sees, made)
    if not strange.any():
        return history
    writes = strange & (history.new != NOTHING)
    return replace(
        history,
        outcome=np.where(strange & ~writes, Outcome.FAIL, history.outcome).astype(np.uint8),
        f=np.where(writes, 1, history.f).astype(np.uint8),
        arg=np.where(writes, history.new, history.arg),
        new=np.where(writes, NOTHING, history.new),
        ret=np.where(writes, NOTHING, history.ret),
    )


def _at(history: History, names: tuple[str, ...]) -> list[int]:
    return [i for i, name in enumerate(history.functions) if name in names]
