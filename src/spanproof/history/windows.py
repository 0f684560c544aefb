"""A history that was cut out of a longer one: any of its operations may be missing."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.history.operations import FALSE, NOTHING, TRUE, Assumed, History, Outcome
from spanproof.history.transactions import Access, Transactions

_REGISTERS: Final = ("register", "cas-register", "kv")


def mark_as_window(history: History | Transactions) -> History | Transactions:
    """It is not complete, and its values are unique only if they are declared and look so.

    A window alone cannot show that values are unique: any of them may be written again outside it.
    O(n log n).
    """
    assumed = history.assumed - {Assumed.NO_GAPS}
    if not history.unique or _repeats_values(history):
        assumed -= {Assumed.NO_REPEATS}
    return replace(history, complete=False, assumed=assumed)


def _repeats_values(history: History | Transactions) -> bool:
    """Whether a key gets a flag, a value twice, or a value that it was seen to have already.

    A register may get its own value again, as in a lost update: that brings no old value back.
    """
    if isinstance(history, Transactions):
        sizes = np.diff(history.first)
        done = np.repeat(history.outcome != Outcome.FAIL, sizes)
        written = np.where(done & (history.f == Access.WRITE), history.value, NOTHING)
        seen = np.where(done & (history.f == Access.READ), history.value, NOTHING)
        begin = end = np.zeros(written.size, np.int64)
        if history.begin.size:
            begin, end = np.repeat(history.begin, sizes), np.repeat(history.commit, sizes)
    else:
        swaps = history.new != NOTHING
        done = (history.outcome != Outcome.FAIL) & (history.ret != FALSE)
        written = np.where(done, np.where(swaps, history.new, history.arg), NOTHING)
        seen = np.where(swaps & (history.ret == TRUE), history.arg, history.ret)
        begin, end = history.invoke, history.returned
    if ((written == TRUE) | (written == FALSE)).any():
        return True
    key = history.key.astype(np.int64) << 32
    writes = np.flatnonzero(written >= 0)
    writes = writes[np.lexsort((begin[writes], key[writes]))]
    if history.object in _REGISTERS:
        writes = writes[np.diff((key + written)[writes], prepend=-1) != 0]
    is_later = np.diff(key[writes], prepend=-1) == 0
    values, first = np.unique((key + written)[writes], return_index=True)
    if values.size < writes.size or (written[writes[is_later]] == history.initial).any():
        return True
    reads = (seen >= 0) & (seen != history.initial) & np.isin(key + seen, values)
    since = begin[writes[first]][np.searchsorted(values, (key + seen)[reads])]
    return bool((end[reads] < since).any())
