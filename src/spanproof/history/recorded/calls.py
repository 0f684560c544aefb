"""Which spans are one logical call: a client library's span, and those of its tries within.

Decides whose start and end an operation has: the outermost span's, widened to its tries. Too wide
an interval only hides violations, too narrow a one makes them up. Refuses to know values.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Integers, Mask
from spanproof.history.operations import Outcome
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import OUTERMOST, SELF, Mapping, source
from spanproof.history.recorded.places import Places
from spanproof.vocabulary.otlp import SpanKind

_RESENT: Final = (source("attr:http.request.resend_count"), source("attr:http.resend_count"))


class Calls(NamedTuple):
    """c calls, made of candidates (spans that each look like an operation).

    first   int64[c]  the outermost candidate, or the first try …
    last    int64[c]  … and the last try
    speaks  int64[c]  that of the two which knows the outcome
    begin   int64[c]  earliest start of them …
    end     int64[c]  … and latest end
    again   int64[…]  tries before the last that may have had an effect of their own
    """

    first: Int64
    last: Int64
    speaks: Int64
    begin: Int64
    end: Int64
    again: Int64


def calls(
    places: Places,
    mapping: Mapping,
    candidates: Mask,
    alike: Integers,
    outcome: Bytes,
) -> Calls:
    """The calls by their first candidate. `alike`: the same number for the same function and key.

    O(n log n) for n spans.
    """
    start = places.start
    end = np.maximum(places.end, start)
    rows = np.flatnonzero(candidates)
    root = np.arange(len(places), dtype=np.int64)
    inner = np.zeros(len(places), np.bool_)
    if mapping.call == OUTERMOST:
        above = _above(places, candidates)
        nested = rows[(above[rows] >= 0) & (alike[above[rows]] == alike[rows])]
        root[nested] = above[nested]
        inner[root[nested]] = True  # has its tries within
        root = _followed(root)
        _joined(root, *_resent(places, rows, alike, start))
    elif mapping.call != SELF:
        shared, _names = places.names(mapping.call)  # type: ignore[arg-type] # the other cases are handled above
        named = rows[shared[rows] >= 0]
        key = np.unique(shared[named].astype(np.int64) << 32 | alike[named], return_inverse=True)[1]
        order = np.lexsort((named, start[named], key))
        fresh = np.r_[True, np.diff(key[order]) > 0][: order.size]
        root[named[order]] = named[order][np.flatnonzero(fresh)[np.cumsum(fresh) - 1]]
    if (root[rows] == rows).all():
        return Calls(rows, rows, rows, start[rows], end[rows], rows[:0])
    order = rows[np.lexsort((rows, start[rows], inner[rows] == 0, root[rows]))]
    fresh = np.r_[True, np.diff(root[order]) != 0]
    at = np.flatnonzero(fresh)
    last = order[np.r_[at[1:], order.size] - 1]
    tries = ~inner[order]
    tries[np.r_[at[1:], order.size] - 1] = False
    first = root[order[at]]
    return Calls(
        first,
        last,
        np.where(inner[first], first, last),
        np.minimum.reduceat(start[order], at),
        np.maximum.reduceat(end[order], at),
        order[tries & (outcome[order] != Outcome.FAIL)],
    )


def named_by_another(places: Places, nameless: Mask, named: Mask, f: Integers) -> Mask:
    """bool[spans]: candidates without a key that are a part of a call which has one, or around it:
    two libraries tell of one call, and one of them knows more."""
    found = np.zeros(len(places), np.bool_)
    if nameless.any():
        inner = _above(places, named)
        found |= nameless & (inner >= 0) & (f[inner] == f)
        outer = _above(places, nameless)
        found[outer[named & (outer >= 0) & (f[outer] == f)]] = True
    return found


def _above(places: Places, candidates: Mask) -> Int32:
    """int32[n]: the nearest candidate above each span on its side of the call, or −1.

    Above a server or a consumer something else was asked for. Circles of parents lead nowhere.
    """
    parent = places.identity.parent
    kind = places.table.numbers("spans", "kind")
    n = parent.size
    serves = (kind == SpanKind.SERVER) | (kind == SpanKind.CONSUMER)
    stop = candidates | serves
    follow = np.append(np.where(stop, np.arange(n), np.where(parent < 0, n, parent)), n)
    follow = _followed(follow)
    found = follow[np.where(parent < 0, n, parent)]
    good = np.append(candidates & ~serves, [False])[found]
    return np.where(good & ~serves & (found != np.arange(n)), found, -1).astype(np.int32)


def _followed(follow: Int64) -> Int64:
    """Where each row ends up, by doubling the steps; O(n log n), also where it is a circle."""
    for _ in range(int(follow.size).bit_length() + 1):
        further = follow[follow]
        if np.array_equal(further, follow):
            break
        follow = further
    return follow


def _resent(places: Places, rows: Int64, alike: Integers, start: Int64) -> tuple[Int64, Int64]:
    """(tries that say they are not the first, the try before each): siblings, by start."""
    pool, none = Pool("exact"), rows[:0]
    told = places.first(_RESENT, pool)
    if not told.there[rows].any():
        return none, none
    parent = places.identity.parent
    order = rows[np.lexsort((rows, start[rows], alike[rows], parent[rows]))]
    again = told.there[order] & (told.number[order] > 0) & (parent[order] >= 0)
    again[1:] &= (parent[order[1:]] == parent[order[:-1]]) & (alike[order[1:]] == alike[order[:-1]])
    again[:1] = False
    at = np.flatnonzero(again)
    return order[at], order[at - 1]


def _joined(root: Int64, tries: Int64, before: Int64) -> None:
    """Tries belong to the call of the one before; changes `root`. They come by start."""
    for row, previous in zip(tries.tolist(), before.tolist(), strict=True):
        if root[row] == row:
            root[row] = root[previous]
