"""Equal siblings of a trace as one row: which spans go together, and what they add up to.

Two spans are equal if they have the same key and equal children, in any order. Equal siblings
share a row, and so do the equal spans below them. Refuses to know what a key stands for.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Nanoseconds
from spanproof.drawing.waterfall.model import SLOTS, Repeats

SIBLINGS_MIN: Final = 3  # two are read as fast as a row and its figures


def group_siblings(parent: Int32, key: Int64) -> Int32:
    """int32[n]: for each span, the first of those that share its row. O(n log n).

    Spans stand in preorder; `parent` is a place in that order, or −1. A span with a negative
    key is equal to no other, and so neither are the spans above it. Roots are never grouped.
    """
    parents = parent.tolist()
    shapes = number_shapes(parents, key.tolist())
    n_equal = Counter(zip(parents, shapes, strict=True))
    first = list(range(len(parents)))
    grouped = [False] * len(parents)
    rows: dict[tuple[int, int], int] = {}
    for i, (above, shape) in enumerate(zip(parents, shapes, strict=True)):
        if above >= 0 and (grouped[above] or n_equal[above, shape] >= SIBLINGS_MIN):
            grouped[i], first[i] = True, rows.setdefault((first[above], shape), i)
    return np.array(first, np.int32)


def number_shapes(parents: list[int], keys: list[int]) -> list[int]:
    """A number for each subtree, the same for equal ones (Aho, Hopcroft and Ullman 1974, 3.2)."""
    shapes = [0] * len(parents)
    numbers: dict[tuple[int, ...], int] = {}
    children: dict[int, list[int]] = {}
    for i in reversed(range(len(parents))):
        below = sorted(children.pop(i, ()))
        shapes[i] = numbers.setdefault((keys[i], *below), i) if keys[i] >= 0 else i
        children.setdefault(parents[i], []).append(shapes[i])
    return shapes


def sum_up(offset_ns: Nanoseconds, duration_ns: Nanoseconds, length_ns: int) -> Repeats:
    """The spans of one row, in a drawing that is `length_ns` long. O(spans + SLOTS)."""
    end_ns = offset_ns + duration_ns
    scale = SLOTS / max(length_ns, 1)
    low = np.minimum((offset_ns * scale).astype(np.int64), SLOTS - 1)
    high = np.clip(np.ceil(end_ns * scale).astype(np.int64), low + 1, SLOTS)
    begun = np.bincount(low, minlength=SLOTS + 1) - np.bincount(high, minlength=SLOTS + 1)
    return Repeats(
        n=offset_ns.size,
        shortest_ns=int(duration_ns.min()),
        longest_ns=int(duration_ns.max()),
        total_ns=sum(duration_ns.tolist()),
        offset_ns=int(offset_ns.min()),
        extent_ns=int(end_ns.max() - offset_ns.min()),
        running=(np.cumsum(begun[:SLOTS]) > 0).tobytes(),
    )
