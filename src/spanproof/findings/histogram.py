"""Counts over time, in a bounded number of round steps.

Each step divides the next, so the sum of any parts' histograms is the histogram of the whole.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from spanproof.arrays import Int64

BINS_MAX: Final = 120
STEPS_NS: Final = (
    *(ms * 10**6 for ms in (1, 5, 10, 50, 100, 500, 1000, 5000, 10_000, 30_000)),
    *(minutes * 60 * 10**9 for minutes in (1, 5, 10, 30, 60, 180, 360, 720)),
    *(86_400 * 10**9 << doublings for doublings in range(12)),
)
_TIME_MAX: Final = 2**63 - 1


class Histogram(NamedTuple):
    """`counts` is by time // `step_ns`, without zeros. `extent` has the first and the last time."""

    step_ns: int
    counts: dict[int, int]
    extent: tuple[int, int] | None

    @property
    def total(self) -> int:
        return sum(self.counts.values())

    def count_by(self, step_ns: int) -> dict[int, int]:
        """The counts in steps that are no shorter than its own."""
        counts: dict[int, int] = {}
        for number, n in self.counts.items():
            wider = number * self.step_ns // step_ns
            counts[wider] = counts.get(wider, 0) + n
        return counts

    def subtract(self, part: Histogram) -> Histogram:
        """Without times that were added before. The extent stays."""
        negative = part._replace(counts={number: -n for number, n in part.counts.items()})
        return add_histograms([self, negative])


NO_TIMES: Final = Histogram(STEPS_NS[0], {}, None)


def _keep_times(values: Int64) -> Int64:
    return values[(values > 0) & (values < _TIME_MAX)]


def find_extent(times_ns: Int64) -> tuple[int, int] | None:
    """That of their histogram, without sorting."""
    times = _keep_times(times_ns)
    return (int(times.min()), int(times.max())) if times.size else None


def count_times(times_ns: Int64) -> Histogram:
    """Of Unix times. Values that stand for a missing time are left out."""
    import numpy as np  # a report is rendered without it

    times = np.sort(_keep_times(times_ns))
    if not times.size:
        return NO_TIMES
    lasts = np.arange(times.size)  # the place of each bin's last time
    for step_ns in STEPS_NS:
        numbers = times[lasts] // step_ns
        lasts = lasts[np.append(numbers[1:] != numbers[:-1], True)]
        if lasts.size <= BINS_MAX:
            break
    ends = lasts.tolist()
    bins = zip((times[lasts] // step_ns).tolist(), [-1, *ends], ends, strict=False)
    counts = {number: last - before for number, before, last in bins}
    return Histogram(step_ns, counts, (int(times[0]), int(times[-1])))


def add_histograms(histograms: Iterable[Histogram]) -> Histogram:
    """Their sum, in the shortest steps that fit."""
    parts = [part for part in histograms if part.counts]
    if len(parts) < 2:
        return parts[0] if parts else NO_TIMES
    step_ns, counts = max(part.step_ns for part in parts), dict[int, int]()
    for part in parts:
        for number, n in part.count_by(step_ns).items():
            counts[number] = counts.get(number, 0) + n
    ends = [time for part in parts for time in part.extent or ()]
    whole = Histogram(step_ns, {k: n for k, n in counts.items() if n}, (min(ends), max(ends)))
    while len(whole.counts) > BINS_MAX:
        step_ns = STEPS_NS[STEPS_NS.index(step_ns) + 1]
        whole = Histogram(step_ns, whole.count_by(step_ns), whole.extent)
    return whole if whole.counts else NO_TIMES
