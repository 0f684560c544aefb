"""Jepsen's `:drain` → a removal for each element that it returned, and one that found nothing.

Decides when these took effect: one after the other where nothing else happened meanwhile, else each
at any moment of the drain. A drain without an answer may have removed whatever nobody else got.
Source: `expand-queue-drain-ops` in jepsen.checker.
"""

from __future__ import annotations

from collections import Counter
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import TraceError
from spanproof.formats.histories.events import FAIL, INFO, OK, Calls, Events, calls_of

DRAIN: Final = "drain"


class Drained(NamedTuple):
    """Calls, with the token of what each was answered, or −1; `empty`: it found nothing."""

    calls: Calls
    told: Int64
    empty: Mask


def drained(events: Events, puts: Mask) -> Drained:
    """The calls, each drain as its removals. `puts`: events that add an element.

    Raises TraceError for a drain that does not say what it removed. O(tokens).
    """
    tokens, drains = events.tokens, events.does(DRAIN)
    lists = tokens.are_vectors(events.value) | tokens.are_sets(events.value)
    lists &= drains & (events.type == OK)
    other = drains & (events.type == OK) & ~lists & (events.value >= 0)
    if (other := other & ~tokens.spell(events.value, ("nil", "null"))).any():
        hint = "a drain returns the elements that it removed; ignore drains with --skip drain"
        raise TraceError("a drain without a list", tokens.place(int(events.event[other][0])), hint)
    first, elements = tokens.inside(events.value[lists])
    size, begin = np.zeros((2, lists.size), np.int64)
    size[lists], begin[lists] = np.diff(first), first[:-1]
    calls = calls_of(events, room=np.where(lists, 2 * size + 1, 0))
    whole = drains[calls.asked] & (calls.outcome == OK)
    n = np.where(whole, size[calls.answered] + 1, 1)
    for row, most in _unanswered(events, calls, puts, n - whole).items():
        n[row] = most
    of = np.repeat(np.arange(n.size), n)
    nth = np.arange(of.size) - np.repeat(np.cumsum(n) - n, n)
    calls, whole = calls.keep(of), whole[of]
    empty = whole & (nth == n[of] - 1)
    told = np.where((calls.outcome == OK) & ~whole, events.value[calls.answered], -1)
    told[whole & ~empty] = elements[(begin[calls.answered] + nth)[whole & ~empty]]
    unordered = whole & tokens.are_sets(events.value[calls.answered])
    alone = whole & ~unordered & (calls.answered == calls.asked + 1)
    calls.invoke[alone] += 2 * nth[alone]
    calls.returned[alone & ~empty] = calls.invoke[alone & ~empty] + 1
    calls.process[unordered] = -1
    return Drained(calls, told, empty)


def _unanswered(events: Events, calls: Calls, puts: Mask, taken: Int64) -> dict[int, int]:
    """For the first unanswered drain of each key, how many elements never came out."""
    crashed = np.flatnonzero(events.does(DRAIN)[calls.asked] & (calls.outcome == INFO))
    if not crashed.size:
        return {}
    tokens, adds = events.tokens, puts[calls.asked]
    keys, answers = (
        tokens.plain(column) for column in (events.key[calls.asked], events.value[calls.answered])
    )
    left = Counter(keys[row] for row in np.flatnonzero(adds & (calls.outcome != FAIL)).tolist())
    removes = ~adds & ~events.does("peek")[calls.asked] & (calls.outcome == OK)
    for row in np.flatnonzero(removes).tolist():
        left[keys[row]] -= int(taken[row]) * (answers[row] is not None)
    firsts = {keys[row]: row for row in crashed[::-1].tolist()}
    return {row: max(left[key], 1) for key, row in firsts.items()}
