"""Which children of one span are which of another: by their order and by what lies below them.

Siblings pair where a longest common subsequence of their shapes has them; then those of equal
shape that changed places; then, of one label, those with the most in common below; then those
with half of that in common whose labels the other trace does not know: they have a new name.
So one missing of ten equal calls is one missing, whichever it was. Refuses to know ids and
times.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Float64
from spanproof.order.shapes import Tree

Couple = tuple[int, int]
Kind = tuple[int, int]
"""(shape, label)"""

_ALIGNED_MAX: Final = 25 * 10**6  # cells of one alignment: 5,000 siblings a side, 100 MB
_CELLS_MAX: Final = 10**6  # of one table of what lies below
_COUPLES_MAX: Final = 10**4  # that one such table compares
_HALF: Final = 0.5  # Falleri et al. 2014, GumTree: what must be in common to be the same


def couples(a: Tree, b: Tree, rows_a: Sequence[int], rows_b: Sequence[int]) -> list[Couple]:
    """Pairs of a row of `a` and one of `b`, each row at most once; mirrored if a and b are.

    O(n log n) where little differs, O(n²) for what stands between the first and the last change.
    """
    found = in_sequence(
        [(a.shape[row], a.label[row]) for row in rows_a],
        [(b.shape[row], b.label[row]) for row in rows_b],
    )
    pairs = [(rows_a[i], rows_b[k]) for i, k in found]
    left_a, left_b = _left(rows_a, rows_b, pairs)
    if left_a and left_b:  # the same, in another order
        moved = [
            pair
            for equal in grouped(a.shape, b.shape, left_a, left_b)
            for pair in zip(*equal, strict=False)
        ]
        pairs += moved
        left_a, left_b = _left(left_a, left_b, moved)
    if left_a and left_b:
        named = []
        for alike_a, alike_b in grouped(a.label, b.label, left_a, left_b):
            named += most_alike(a, b, alike_a, alike_b)
        pairs += named
        left_a, left_b = _left(left_a, left_b, named)
    new_a = [row for row in left_a if a.label[row] not in b.labels]
    new_b = [row for row in left_b if b.label[row] not in a.labels]
    pairs += most_alike(a, b, new_a, new_b, least=_HALF)
    return pairs


def in_sequence(a: Sequence[Kind], b: Sequence[Kind]) -> list[Couple]:
    """Places of a longest common subsequence of kinds: of (shape, label).

    Of several such, one that leaves the most others of equal label between the same
    neighbours. Where the middle is too long, the common ends alone. Needleman, Wunsch 1970.
    """
    if tuple(a) > tuple(b):  # of several, the same one whichever comes first
        return [(k, i) for i, k in in_sequence(b, a)]
    head = _common_head(a, b)
    tail = _common_head(a[head:][::-1], b[head:][::-1])
    pairs = [(i, i) for i in range(head)]
    pairs += [(len(a) - 1 - i, len(b) - 1 - i) for i in range(tail)]
    a, b = a[head : len(a) - tail], b[head : len(b) - tail]
    if not a or not b or len(a) * len(b) > _ALIGNED_MAX:
        return pairs
    return pairs + [(head + i, head + k) for i, k in _subsequence(a, b)]


def _common_head(a: Sequence[Kind], b: Sequence[Kind]) -> int:
    length = 0
    for x, y in zip(a, b, strict=False):
        if x != y:
            break
        length += 1
    return length


def _subsequence(a: Sequence[Kind], b: Sequence[Kind]) -> list[Couple]:
    """A best alignment's pairs of equal shape; one of them is worth all equal labels."""
    shape, label = np.array(b, np.int64).T
    whole = min(len(a), len(b)) + 1
    best = np.zeros((len(a) + 1, len(b) + 1), np.int32)
    for i, (own_shape, own_label) in enumerate(a):
        worth = np.where(shape == own_shape, whole, label == own_label)
        np.maximum(best[i, 1:], best[i, :-1] + worth, out=best[i + 1, 1:])
        np.maximum.accumulate(best[i + 1], out=best[i + 1])
    pairs = []
    i, k = len(a), len(b)
    while i and k:
        if best[i, k] == best[i, k - 1]:
            k -= 1
        elif best[i, k] == best[i - 1, k]:
            i -= 1
        else:
            i, k = i - 1, k - 1
            if a[i] == b[k]:
                pairs.append((i, k))
    return pairs


def grouped(
    of_a: Sequence[int], of_b: Sequence[int], rows_a: Iterable[int], rows_b: Iterable[int]
) -> list[tuple[list[int], list[int]]]:
    """Rows of equal number on both sides, the greatest numbers first."""
    groups: dict[int, tuple[list[int], list[int]]] = {}
    for side, (numbers, rows) in enumerate(((of_a, rows_a), (of_b, rows_b))):
        for row in rows:
            groups.setdefault(numbers[row], ([], []))[side].append(row)
    return [groups[number] for number in sorted(groups, reverse=True) if all(groups[number])]


def most_alike(
    a: Tree, b: Tree, rows_a: Sequence[int], rows_b: Sequence[int], *, least: float = 0.0
) -> list[Couple]:
    """Pairs by what lies below, the most alike first, then the nearest; of at least `least`.

    Where there is too much to compare: in the order given, or (with `least`) none.
    """
    if not (rows_a and rows_b):
        return []
    if not least and len(rows_a) == len(rows_b) == 1:
        return [(rows_a[0], rows_b[0])]
    likeness = _likeness(a, b, rows_a, rows_b)
    if likeness is None:
        return [] if least else list(zip(rows_a, rows_b, strict=False))
    at_a, at_b = np.nonzero(likeness >= least)
    order = np.lexsort((at_a + at_b, abs(at_a - at_b), -likeness[at_a, at_b]))
    pairs, free_a, free_b = [], set(rows_a), set(rows_b)
    for i, k in zip(at_a[order].tolist(), at_b[order].tolist(), strict=True):
        if rows_a[i] in free_a and rows_b[k] in free_b:
            free_a.remove(rows_a[i])
            free_b.remove(rows_b[k])
            pairs.append((rows_a[i], rows_b[k]))
    return pairs


def _likeness(a: Tree, b: Tree, rows_a: Sequence[int], rows_b: Sequence[int]) -> Float64 | None:
    """float64[rows of a, rows of b]: 2 · labels in common below / labels below (Dice 1945).

    None where that is too much.
    """
    n = len(rows_a)
    if n * len(rows_b) > _COUPLES_MAX:
        return None
    below = [a.below(row) for row in rows_a] + [b.below(row) for row in rows_b]
    sizes = np.array([labels.size for labels in below])
    names, number = np.unique(np.concatenate(below), return_inverse=True)
    if n * len(rows_b) * names.size > _CELLS_MAX:
        return None
    of = np.repeat(np.arange(sizes.size), sizes) * names.size + number.reshape(-1)
    counts = np.bincount(of, minlength=sizes.size * names.size).reshape(sizes.size, names.size)
    common = np.minimum(counts[:n, None], counts[None, n:]).sum(axis=-1)
    return 2 * common / np.maximum(sizes[:n, None] + sizes[None, n:], 1)


def _left(
    rows_a: Sequence[int], rows_b: Sequence[int], pairs: Iterable[Couple]
) -> tuple[list[int], list[int]]:
    """The rows of no pair."""
    taken_a, taken_b = map(set, zip(*pairs, strict=True)) if pairs else (set(), set())
    return (
        [row for row in rows_a if row not in taken_a],
        [row for row in rows_b if row not in taken_b],
    )
