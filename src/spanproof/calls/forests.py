"""Sums up a forest that is given as the parent of each row, or −1."""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask


def find_tops(parent: Int32) -> tuple[Int32, Int32]:
    """Return the root and the depth of each row, given parents without cycles. O(n)."""
    from spanproof.kernels.requests import climb

    top, depth = np.full(parent.size, -1, np.int32), np.empty(parent.size, np.int32)
    climb(parent, top, depth)
    return top, depth


def subtree_maxima(parent: Int32, values: Integers | Mask) -> Int64:
    """For each row the greatest value at or below it. O(n)."""
    from spanproof.kernels.requests import raise_maxima

    maxima = values.astype(np.int64)
    raise_maxima(parent, np.zeros(parent.size, np.int32), maxima)
    return maxima
