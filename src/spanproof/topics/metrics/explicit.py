"""Histograms with explicit bounds: merged without splitting a bucket, and what they tell of ranks.

Merging is commutative and associative: the result has the bounds that all have, and a bucket is
only ever joined to its neighbour. Source: OpenTelemetry, Metrics Data Model, Histogram.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise

from spanproof.errors import UsageError
from spanproof.topics.metrics import exact
from spanproof.topics.metrics.ranks import Estimate, place, within


@dataclass(frozen=True, slots=True, kw_only=True)
class Explicit:
    """A histogram with explicit bounds, and the buckets (−∞, b₀], (b₀, b₁], …, (bₖ, ∞).

    Raises UsageError unless the bounds ascend and there is one more count than there are bounds.
    """

    bounds: tuple[float, ...]
    counts: tuple[int, ...]
    sum: float | None = None  # absent of negative measurements, or unknown
    min: float | None = None
    max: float | None = None

    def __post_init__(self) -> None:
        if len(self.counts) != len(self.bounds) + 1:
            raise UsageError(
                f"{len(self.counts)} buckets do not go with {len(self.bounds)} bounds",
                "there is one bucket more than there are bounds",
            )
        if any(math.isnan(bound) for bound in self.bounds) or any(
            a >= b for a, b in pairwise(self.bounds)
        ):
            raise UsageError(f"bounds do not ascend: {self.bounds}")

    @property
    def count(self) -> int:
        """The number of values in the histogram."""
        return sum(self.counts)

    @property
    def mean(self) -> float | None:
        """`sum / count`, or None if the sum is unknown or the histogram is empty."""
        return None if self.sum is None or not self.count else self.sum / self.count

    def quantile(self, quantile: float) -> Estimate | None:
        """Estimate a quantile by linear interpolation within its bucket.

        The estimate's interval is that bucket, narrowed by `min` and `max`. Returns None for an
        empty histogram.
        """
        found = place(self.counts, quantile)
        if found is None:
            return None
        bucket, share = found
        low = self.bounds[bucket - 1] if bucket else -math.inf
        high = self.bounds[bucket] if bucket < len(self.bounds) else math.inf
        bucket_of = within(0.0, low, high, self.min, self.max)  # narrowed, it may be finite
        low, high = bucket_of.low, bucket_of.high
        value = high if math.isinf(low) else low if math.isinf(high) else low + (high - low) * share
        return Estimate(value, low, high)


def merged(histograms: Iterable[Explicit]) -> Explicit:
    """All in one, on the bounds that they have in common.

    Exact where all have the same bounds; else coarser than each. The sum is unknown if one is, and
    the same holds for min and max; empty histograms have no say. O(buckets).
    """
    every = list(histograms)
    if not every:
        return Explicit(bounds=(), counts=(0,))
    common = set(every[0].bounds).intersection(*(h.bounds for h in every[1:]))
    bounds = tuple(sorted(common))
    rows = [_onto(h, bounds) for h in every]
    some = [h for h in every if h.count]
    return Explicit(
        bounds=bounds,
        counts=tuple(map(sum, zip(*rows, strict=True))),
        sum=known([h.sum for h in some], exact.total),
        min=known([h.min for h in some], min),
        max=known([h.max for h in some], max),
    )


def _onto(histogram: Explicit, bounds: tuple[float, ...]) -> list[int]:
    """The counts between these bounds, each of which the histogram has."""
    if histogram.bounds == bounds:
        return list(histogram.counts)
    cuts = [0, *(histogram.bounds.index(bound) + 1 for bound in bounds), len(histogram.counts)]
    return [sum(histogram.counts[a:b]) for a, b in pairwise(cuts)]


def known(values: Sequence[float | None], together: Callable[[list[float]], float]) -> float | None:
    known = [value for value in values if value is not None]
    return together(known) if known and len(known) == len(values) else None
