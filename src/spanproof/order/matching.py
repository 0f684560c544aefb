"""Which span of one trace is which of another: by id where ids are shared, else by place.

Two recordings of one trace share ids. Two runs of one program share none, but much of their
shape: from the roots down, the children of partners are paired (siblings.py says how); what
is left on both sides and has equal or much the same subtrees elsewhere, has moved.
Refuses to know what order is.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.errors import UsageError
from spanproof.order.order import Order
from spanproof.order.shapes import Tree, trees_of
from spanproof.order.siblings import couples, grouped, most_alike
from spanproof.table import Table
from spanproof.table.identity import MISSING, Identity, identify

BY: Final = ("auto", "id", "place")
_HALF: Final = 0.5


class Matching(NamedTuple):
    """What `match` found; n rows of a.

    partner  int32[n]  the row of b that each row of a is, or −1; no row of b twice
    moved    bool[n]   the partner has another parent
    renamed  bool[n]   the partner has another service, name or kind
    by       "id" or "place"
    """

    partner: Int32
    moved: Mask
    renamed: Mask
    by: str


def match(a: Order, b: Order, *, by: str = "auto") -> Matching:
    """Pair the spans of two traces, each at most once; `match(b, a)` is the mirror image.

    "auto": by id where the traces have one id, half of the smaller one's spans are in the
    other, and half of those have kept their names. O(n log n) where little differs.
    """
    if by not in BY:
        raise UsageError(f"spans are not matched by {by!r}", f"choose {', '.join(BY)}")
    tree_a, tree_b = trees_of(a, b)
    label_a, label_b = np.array(tree_a.label, np.int64), np.array(tree_b.label, np.int64)
    ids = identify(Table.concat([a.table, b.table]))  # numbers of ids that both share
    n = len(a.table)
    partner = np.zeros(0, np.int32)
    if by != "place":
        partner = _by_id(tree_a, tree_b, ids.span[:n].tolist(), ids.span[n:].tolist())
    if by == "auto":
        found = np.flatnonzero(partner >= 0)
        kept = label_a[found] == label_b[partner[found]]
        same = bool(n) and set(ids.trace[:n].tolist()) == set(ids.trace[n:].tolist())
        enough = found.size >= _HALF * min(n, len(b.table)) and kept.sum() >= _HALF * found.size
        by = "id" if same and enough else "place"
    if by == "place":
        partner = _by_place(tree_a, tree_b)
        moved = _moved(a.identity, b.identity, partner)
    else:  # the parents' ids say it, whether those spans are there or not
        moved = (partner >= 0) & (ids.named[:n] != np.append(ids.named[n:], -1)[partner])
    renamed = (partner >= 0) & (label_a != np.append(label_b, -1)[partner])
    return Matching(partner, moved, renamed, by)


def _by_id(a: Tree, b: Tree, span_a: list[int], span_b: list[int]) -> Int32:
    """Spans of equal id: of several those of equal label first, in reading order.

    Spans without an id are paired by label alone.
    """
    partners = _Partners(a, b)
    for labelled in (True, False):
        free: dict[tuple[int, int], deque[int]] = {}
        left_a, left_b = partners.left()
        for row in left_b:
            if labelled or span_b[row] >= 0:
                free.setdefault((span_b[row], labelled * b.label[row]), deque()).append(row)
        for row in left_a:
            if waiting := free.get((span_a[row], labelled * a.label[row])):
                partners.pair(row, waiting.popleft())
    return np.array(partners.of_a, np.int32)


def _by_place(a: Tree, b: Tree) -> Int32:
    """From the roots down; then what is left, wherever it stands."""
    partners = _Partners(a, b)
    partners.descend(couples(a, b, a.roots, b.roots))
    for group in grouped(a.shape, b.shape, *partners.left()):  # whole subtrees, the highest first
        partners.descend(zip(*partners.free(*group), strict=False))
    for group in grouped(a.label, b.label, *partners.left()):
        partners.descend(most_alike(a, b, *partners.free(*group), least=_HALF))
    return np.array(partners.of_a, np.int32)


class _Partners:
    """Who is paired so far."""

    def __init__(self, a: Tree, b: Tree) -> None:
        self._a, self._b = a, b
        self.of_a, self._of_b = [-1] * len(a.rows), [-1] * len(b.rows)

    def left(self) -> tuple[list[int], list[int]]:
        """Rows without a partner, in reading order."""
        return self.free(self._a.rows, self._b.rows)

    def free(self, rows_a: list[int], rows_b: list[int]) -> tuple[list[int], list[int]]:
        """Those of the rows that have no partner."""
        return (
            [row for row in rows_a if self.of_a[row] < 0],
            [row for row in rows_b if self._of_b[row] < 0],
        )

    def pair(self, row: int, other: int) -> None:
        self.of_a[row], self._of_b[other] = other, row

    def descend(self, pairs: Iterable[tuple[int, int]]) -> None:
        """Make these partners, their children, and so on; whoever has a partner keeps it."""
        waiting = list(pairs)
        while waiting:
            row, other = waiting.pop()
            if self.of_a[row] >= 0 or self._of_b[other] >= 0:
                continue
            self.pair(row, other)
            below = self.free(self._a.children[row], self._b.children[other])
            if all(below):
                waiting += couples(self._a, self._b, *below)


def _moved(a: Identity, b: Identity, partner: Int32) -> Mask:
    """Rows whose parent is not their partner's parent.

    Where a parent is missing from one trace alone, the child has moved only if the other's
    parent is there as well.
    """
    rows = np.flatnonzero(partner >= 0)
    above_a, above_b = a.parent[rows], b.parent[partner[rows]]
    paired = np.zeros(b.parent.size, np.bool_)
    paired[partner[rows]] = True
    alone_a = (above_a >= 0) & (partner[np.maximum(above_a, 0)] < 0)
    alone_b = (above_b >= 0) & ~paired[np.maximum(above_b, 0)]
    lost = (alone_a & (above_b == MISSING)) | (alone_b & (above_a == MISSING))
    there = np.where(above_a >= 0, partner[np.maximum(above_a, 0)], above_a)
    moved = np.zeros(partner.size, np.bool_)
    moved[rows] = (alone_a | (there != above_b)) & ~lost
    return moved
