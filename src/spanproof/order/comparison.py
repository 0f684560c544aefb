"""What differs between the orders of two traces: appeared, vanished, moved, reordered.

Decides which pairs of spans stand in another relation to each other than before: by
parents, links and real time on one resource, as `Order` has them. That a span has another
ancestor is told by who has moved, and by no pair. Refuses to know whether a change is good.
Source: docs/view.md for what each change may mean.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.matching import match
from spanproof.order.order import EVERY, Order
from spanproof.order.pair_changes import Found, same_relations, state_changes
from spanproof.order.relations import Relation

PAIRED_MAX: Final = 30_000  # partners whose pairs are compared, unless all are as before
PAIRS_MAX: Final = 1_000  # of each kind that are kept


class Change(Enum):
    """What became of the order of two spans."""

    REVERSED = "reversed"  # one before the other, now the other way round
    SERIALISED = "serialised"  # unordered, now one after the other
    PARALLELISED = "parallelised"  # one after the other, now unordered


class Pair(NamedTuple):
    """Rows of the first trace, the earlier first: in the first trace, or (of spans that were
    unordered) in the second."""

    earlier: int
    later: int


@dataclass(frozen=True)
class Comparison:
    """Two orders, span by span; made by `compare`. n rows of a.

    by         how spans were matched: "id" or "place"
    partner    int32[n]  the row of b that each row of a is, or −1
    vanished   rows of a alone; appeared: rows of b alone
    moved      rows of a whose partner has another parent
    renamed    rows of a whose partner has another service, name or kind: no difference of order
    pairs      by kind, the first of those from which the others follow (pair_changes.py)
    n_pairs    by kind, how many of those there are
    n_changed  by kind, how many pairs there are in all
    compared   whether pairs were compared: beyond `PAIRED_MAX` partners only if none differs
    """

    a: Order
    b: Order
    by: str
    partner: Int32
    vanished: Int32
    appeared: Int32
    moved: Int32
    renamed: Int32
    pairs: dict[Change, tuple[Pair, ...]]
    n_pairs: dict[Change, int]
    n_changed: dict[Change, int]
    compared: bool

    @property
    def same(self) -> bool | None:
        """Whether the orders are the same; None where that is not known."""
        if self.vanished.size or self.appeared.size or self.moved.size:
            return False
        if any(self.n_changed.values()):
            return False
        return True if self.compared else None

    @cached_property
    def _later(self) -> tuple[Int64, Mask]:
        """(int64[n]: how much later each span starts, bool[n]: whether that is known)."""
        known = self.partner >= 0
        known[known] = self.a.timed[known] & self.b.timed[self.partner[known]]
        later = np.zeros(self.partner.size, np.int64)
        if known.any():
            later[known] = self.b.start[self.partner[known]] - self.b.start[self.b.timed].min()
            later[known] -= self.a.start[known] - self.a.start[self.a.timed].min()
        return later, known

    @property
    def shifts_ns(self) -> Int64:
        """Of all spans that have a start in both: how much later they start in b.

        Starts are counted from the first one of their trace.
        """
        later, known = self._later
        return later[known]

    def shift_ns(self, row: int) -> int | None:
        """That of one row of a; None where it has no partner, or one of the two no start."""
        later, known = self._later
        return int(later[row]) if known[row] else None


def compare(
    a: Order,
    b: Order,
    *,
    by: str = "auto",
    relations: frozenset[Relation] = EVERY,
    pairs_max: int | None = PAIRS_MAX,
) -> Comparison:
    """Compare two orders, each of one trace; `by`: how spans are matched, "id" or "place".

    `pairs_max`: how many pairs of each kind are kept; all are counted.

    Sound and complete for the relations named and up to `PAIRED_MAX` partners, given which
    span is which: without common ids that is a guess. O(n log n) where the orders are the
    same, else O(n² / 30).
    """
    matching = match(a, b, by=by)
    partner = matching.partner
    paired = np.zeros(len(b.table), np.bool_)
    paired[partner[partner >= 0]] = True
    found, compared = _changes(a, b, partner, matching.moved, relations, pairs_max)
    return Comparison(
        a=a,
        b=b,
        by=matching.by,
        partner=partner,
        vanished=np.flatnonzero(partner < 0).astype(np.int32),
        appeared=np.flatnonzero(~paired).astype(np.int32),
        moved=np.flatnonzero(matching.moved).astype(np.int32),
        renamed=np.flatnonzero(matching.renamed).astype(np.int32),
        pairs={c: tuple(Pair(*p) for p in f.pairs) for c, f in zip(Change, found, strict=True)},
        n_pairs={c: f.n_told for c, f in zip(Change, found, strict=True)},
        n_changed={c: f.n_all for c, f in zip(Change, found, strict=True)},
        compared=compared,
    )


def _changes(
    a: Order,
    b: Order,
    partner: Int32,
    moved: Mask,
    relations: frozenset[Relation],
    pairs_max: int | None,
) -> tuple[list[Found], bool]:
    """(what was found of each kind, whether everything was looked at)."""
    nothing = [Found() for _ in Change]
    if same_relations(a, b, partner, moved, relations):
        return nothing, True
    if int((partner >= 0).sum()) > PAIRED_MAX:
        return nothing, False
    return list(state_changes(a, b, partner, moved, relations, n_max=pairs_max)), True
