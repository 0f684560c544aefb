"""Does a queue grow? A robust line through its depth over time, and how sure its slope is.

Theil–Sen: the median of the slopes between all pairs of points, with the interval that Kendall's
statistic gives (Sen 1968, JASA 63, 1379–1389). Neighbouring depths depend on each other, so that
the interval alone would be too sure: the queue must also have stood above everything that it had
at first, for the whole last quarter.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64

DEPTH_LEAST: Final = 100
"""A queue that was emptied below this in its last quarter is no finding."""
POINTS_LEAST: Final = 20
_POINTS_MOST: Final = 200  # of more, that many, evenly chosen: 19,900 pairs
_SURE: Final = 2.576  # standard deviations: 99 %
_SECOND_NS: Final = 10**9


class Growth(NamedTuple):
    """How fast a queue grew, in messages a second."""

    per_s: float
    least_per_s: float
    most_per_s: float

    def evidence(self) -> dict[str, Any]:
        return {field: round(value, 3) for field, value in self._asdict().items()}


def growth(time_ns: Int64, depth: Int64) -> Growth | None:
    """The growth of a queue, given its depth at moments in ascending order; None without any.

    O(points), and a fixed number of pairs.
    """
    n, quarter = time_ns.size, time_ns.size // 4
    if n < POINTS_LEAST or depth[-quarter:].min() < DEPTH_LEAST:
        return None
    if depth[-quarter:].min() <= depth[:quarter].max():
        return None
    chosen = np.unique(np.linspace(0, n - 1, min(n, _POINTS_MOST)).astype(np.int64))
    first, second = np.triu_indices(chosen.size, 1)
    apart_s = (time_ns[chosen[second]] - time_ns[chosen[first]]) / _SECOND_NS
    more = depth[chosen[second]] - depth[chosen[first]]
    slopes = np.sort(more[apart_s > 0] / apart_s[apart_s > 0])
    if not slopes.size:
        return None
    points = chosen.size
    spread = _SURE * np.sqrt(points * (points - 1) * (2 * points + 5) / 18)
    least = max(int((slopes.size - spread) // 2), 0)
    found = Growth(
        float(np.median(slopes)), float(slopes[least]), float(slopes[slopes.size - 1 - least])
    )
    return found if found.least_per_s > 0 else None
