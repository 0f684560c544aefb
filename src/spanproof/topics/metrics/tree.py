"""The fixed tree by which doubles are added, the same for any number of threads.

Floating-point addition rounds, so its order matters. Here the order depends only on the number of
values:

1. Blocks of 256 values are added in 8 lanes, value i to lane i mod 8.
2. The lanes are added in halves: 0 and 4, 1 and 5, …; then 0 and 2, 1 and 3; then the last two.
3. Neighbouring blocks are added in pairs, then the pairs, until one sum is left.

Eight lanes fill one AVX-512 register, two of AVX, or four of SSE2 or NEON, with the same result. A
segment is cut at multiples of `CHUNK`, a power of two of whole blocks, so that each thread's part
is a subtree.

A value passes through at most 34 + log₂(n / 256) additions, so the error is at most that many times
2⁻⁵³ · Σ|value| (Higham 2002, Accuracy and Stability of Numerical Algorithms, 4.2). A sum is
infinite only if the whole sum overflows, not if a partial sum does. The scalar version is
compensated (Neumaier 1974). The variance is computed from the distances to each block's mean, and
joined by the formula of Chan, Golub & LeVeque (1979).
"""

from __future__ import annotations

from math import copysign
from typing import Any, Final, NamedTuple, TypeAlias

import numpy as np

from spanproof.arrays import Float64, Int64

Folded: TypeAlias = tuple[Int64, Float64, Float64, Float64, Float64]
"""Of each segment: how many numbers, their sum, the least, the greatest, squared distances."""

CHUNK: Final = 2**20


def folded(values: Float64, bounds: Int64, *, squared: bool, workers: int = 1) -> Folded:
    """What `kernels.metric_lanes.fold` says of each segment, computed by that many threads."""
    if workers <= 1 or values.size <= CHUNK:
        return _fold(values, bounds, squared)
    from concurrent.futures import ThreadPoolExecutor

    pieces = -(-np.diff(bounds) // CHUNK)
    first = np.concatenate([[0], np.cumsum(np.maximum(pieces, 1))])
    cuts = np.repeat(bounds[:-1], np.maximum(pieces, 1))
    cuts += (np.arange(cuts.size) - np.repeat(first[:-1], np.diff(first))) * CHUNK
    cuts = np.append(cuts, bounds[-1])
    shares = np.searchsorted(cuts, np.linspace(0, values.size, workers + 1)[1:-1])
    edges = np.unique([0, *shares.tolist(), cuts.size - 1])
    with ThreadPoolExecutor(workers) as pool:
        parts = pool.map(
            lambda i: _fold(values, cuts[edges[i] : edges[i + 1] + 1], squared),
            range(edges.size - 1),
        )
        columns = [np.concatenate(column) for column in zip(*parts, strict=True)]
    found: Any = tuple(column[first[:-1]] for column in columns)
    for k in np.flatnonzero(pieces > 1):
        parts_of = [_Part(*(c[i].item() for c in columns)) for i in range(first[k], first[k + 1])]
        for column, value in zip(found, _joined(parts_of), strict=True):
            column[k] = value
    return found


def _fold(values: Float64, bounds: Int64, squared: bool) -> Folded:
    from spanproof.kernels import metric_lanes

    count = np.zeros(bounds.size - 1, np.int64)
    total, low, high, away = (np.zeros(count.size) for _ in range(4))
    stack, rest = np.zeros(192), np.zeros(8)
    with np.errstate(all="ignore"):  # interpreted, NumPy would warn of ∞ − ∞
        metric_lanes.fold(values, bounds, int(squared), count, total, low, high, away, stack, rest)
    return count, total, low, high, away


class _Part(NamedTuple):
    n: int
    total: float
    low: float
    high: float
    squares: float


def _joined(parts: list[_Part]) -> _Part:
    """Neighbours in pairs until one is left."""
    while len(parts) > 1:
        pairs = zip(parts[::2], parts[1::2], strict=False)
        parts = [_pair(*pair) for pair in pairs] + parts[len(parts) & ~1 :]
    return parts[0]


def _pair(a: _Part, b: _Part) -> _Part:
    if not a.n or not b.n:
        return a if a.n else b
    apart = b.total / b.n - a.total / a.n
    return _Part(
        a.n + b.n,
        a.total + b.total,
        min(a.low, b.low, key=_order),
        max(a.high, b.high, key=_order),
        a.squares + (b.squares + apart * apart * (a.n * b.n / (a.n + b.n))),
    )


def _order(value: float) -> tuple[float, float]:
    """−0.0 before 0.0."""
    return value, copysign(1.0, value)
