"""Pairs of spans that are ordered otherwise in another trace: all of them, by bits.

Two spans are ordered (one way, the other, or both on a cycle) or not. Every change follows
from those of pairs that time or a link orders directly, and from spans that moved, vanished
or appeared; of the direct ones, those are told that no parent explains by being in the same
place of such a pair. Thirty spans and their parents are looked at at once.
Refuses to know which span is which, and what the changes are called.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.order import Order
from spanproof.order.relation_bits import CHUNK, Relations, Words
from spanproof.order.relations import Relation
from spanproof.order.tree import reading_order
from spanproof.table.facts import parent_cycles

_LOW: Final = np.int64((1 << CHUNK) - 1)


@dataclass
class Found:
    """Changes of one kind: pairs of rows of the first trace, the earlier first."""

    n_all: int = 0
    n_told: int = 0
    pairs: list[tuple[int, int]] = field(default_factory=list)


def state_changes(
    a: Order,
    b: Order,
    partner: Int32,
    moved: Mask,
    relations: frozenset[Relation],
    *,
    n_max: int | None,
) -> tuple[Found, Found, Found]:
    """Pairs that are ordered otherwise, that became ordered, and that no longer are.

    Left out are pairs of a span and its ancestor in either trace. O(k · (n + edges) / 30) for
    k partners.
    """
    rows = reading_order(a)[0]
    rows = rows[partner[rows] >= 0]
    k = rows.size
    number = np.full(len(a.table) + 1, -1, np.int32)
    number[rows] = np.arange(k, dtype=np.int32)
    parent = a.identity.parent[rows]
    above = np.where((parent >= 0) & ~moved[rows], number[np.maximum(parent, 0)], -1)
    above[parent_cycles(above)[0] >= 0] = -1
    sides = Relations(a, rows, relations), Relations(b, partner[rows], relations)
    found = Found(), Found(), Found()
    for first in range(0, k, CHUNK):
        chunk = np.arange(first, min(first + CHUNK, k), dtype=np.int32)
        one, two = (side.of(chunk, above[chunk]) for side in sides)
        ordered, now = one.before | one.after, two.before | two.after
        turned = (one.before ^ two.before) | (one.after ^ two.after)
        apart = ~(one.kin | two.kin)
        kinds = (
            (ordered & now & turned & apart, one.before),
            (now & ~ordered & apart, two.before),
            (ordered & ~now & apart, one.before),
        )
        direct = (kinds[0][0] | kinds[1][0] | kinds[2][0]) & (one.direct | two.direct)
        direct &= ~((direct >> CHUNK) | np.where(above >= 0, direct[above], 0))
        for kind, (words, earlier) in zip(found, kinds, strict=True):
            if words.any():
                _collect(kind, words, words & direct, earlier, chunk, rows, n_max)
    return found


def _collect(
    found: Found,
    words: Words,
    told: Words,
    earlier: Words,
    chunk: Int32,
    rows: Int32,
    n_max: int | None,
) -> None:
    """Count the pairs of the chunk's spans with later ones, and keep the first that are told."""
    later = np.where(np.arange(words.size) > chunk[-1], _LOW, 0)
    later[chunk] = (1 << (chunk - chunk[0])) - 1
    found.n_all += _bits(words & later)
    told = told & later
    found.n_told += _bits(told)
    others = np.flatnonzero(told)
    for bit, source in enumerate(chunk.tolist() if others.size else ()):
        if n_max is not None and len(found.pairs) >= n_max:
            return
        for other in others[(told[others] >> bit & 1) != 0].tolist():
            pair = int(rows[source]), int(rows[other])
            found.pairs.append(pair if earlier[other] >> bit & 1 else pair[::-1])
    if n_max is not None:
        del found.pairs[n_max:]


def _bits(words: Words) -> int:
    return int.from_bytes(words.tobytes(), "little").bit_count()


# -- whether everything is as before, without looking at pairs


def same_relations(
    a: Order, b: Order, partner: Int32, moved: Mask, relations: frozenset[Relation]
) -> bool:
    """Whether every span has a partner, and the edges are the same. O(n log n).

    Then no pair differs; where this says no, none may differ all the same.
    """
    if partner.size != len(b.table) or (partner < 0).any() or moved.any():
        return False
    for mine, other in zip(a.edges, b.edges, strict=True):
        if mine.relation in relations:
            edges = (partner[mine.cause], partner[mine.effect]), (other.cause, other.effect)
            one, two = (np.unique(cause.astype(np.int64) << 32 | effect) for cause, effect in edges)
            if not np.array_equal(one, two):
                return False
    return Relation.TEMPORAL not in relations or _same_precedence(a, b, partner)


def _same_precedence(a: Order, b: Order, partner: Int32) -> bool:
    """Whether the same spans ended before each start, on the same resources."""
    one, two = a.precedence, b.precedence
    if one is None or two is None:
        return one is two
    groups = np.unique(np.stack([one.group, two.group[partner]]), axis=1)
    if not groups.shape[1] == np.unique(groups[0]).size == np.unique(groups[1]).size:
        return False
    # The spans before a start are the first to end on its resource: so many of them, and
    # none of those ended later than so many in the other trace.
    first_one, first_two = _firsts(one.group, one.by_end), _firsts(two.group, two.by_end)
    count = one.high - first_one
    if one.by_end.size != two.by_end.size or (count != (two.high - first_two)[partner]).any():
        return False
    place = np.full(partner.size, np.iinfo(np.int32).max, np.int64)
    place[two.by_end] = np.arange(two.by_end.size) - first_two[two.by_end]
    places = place[partner[one.by_end]]
    group = one.group[one.by_end].astype(np.int64) << 32
    latest = np.maximum.accumulate(group + places) - group
    some = count > 0
    return bool((latest[one.high[some] - 1] == count[some] - 1).all())


def _firsts(group: Int32, by_end: Int32) -> Int64:
    """int64[n]: where each row's group begins in `by_end`."""
    return np.searchsorted(group[by_end], group)
