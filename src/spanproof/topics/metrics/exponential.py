"""Exponential histograms: buckets (baseⁱ, baseⁱ⁺¹] with base 2^(2^−scale), and one around zero.

Merging adds counts by index on the coarsest scale; it is commutative and associative, since
nothing else is decided then. `canonical` decides the rest: equal content has one form.
Source: OpenTelemetry, Metrics Data Model, ExponentialHistogram.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from spanproof.errors import UsageError
from spanproof.topics.metrics import exact
from spanproof.topics.metrics.explicit import known
from spanproof.topics.metrics.ranks import Estimate, place, within

SCALE_MIN: Final = -10  # one bucket up to 1, and one from there on
SCALE_MAX: Final = 20
SIZE_MAX: Final = 160  # buckets of one sign, as the SDKs have it


@dataclass(frozen=True, slots=True, kw_only=True)
class Exponential:
    """An exponential histogram. `positive` and `negative` map bucket indices to counts.

    Negative values are indexed by their magnitude. Magnitudes up to `zero_threshold` are counted in
    `zero_count`. Raises UsageError if the scale or the threshold is out of range.
    """

    scale: int
    positive: Mapping[int, int] = field(default_factory=dict)
    negative: Mapping[int, int] = field(default_factory=dict)
    zero_count: int = 0
    zero_threshold: float = 0.0  # magnitudes up to here are counted as zero
    sum: float | None = None
    min: float | None = None
    max: float | None = None

    def __post_init__(self) -> None:
        if not SCALE_MIN <= self.scale <= SCALE_MAX:
            raise UsageError(f"scale {self.scale} is not in {SCALE_MIN} to {SCALE_MAX}")
        if not 0 <= self.zero_threshold < math.inf:
            raise UsageError(f"a threshold of {self.zero_threshold} around zero")

    @property
    def count(self) -> int:
        """The number of values in the histogram."""
        return sum(self.positive.values()) + sum(self.negative.values()) + self.zero_count

    @property
    def mean(self) -> float | None:
        """`sum / count`, or None if the sum is unknown or the histogram is empty."""
        return None if self.sum is None or not self.count else self.sum / self.count

    def coarser(self, scale: int) -> Exponential:
        """Return the histogram at a lower scale. Each step down merges pairs of buckets.

        If `scale` is not lower than the current scale, the histogram is returned unchanged.
        """
        steps = self.scale - scale
        if steps <= 0:
            return self
        return replace(
            self,
            scale=scale,
            positive=_added([{index >> steps: n} for index, n in self.positive.items()]),
            negative=_added([{index >> steps: n} for index, n in self.negative.items()]),
        )

    def canonical(self, size_max: int = SIZE_MAX) -> Exponential:
        """Return the canonical form: at most `size_max` buckets wide, with an aligned threshold.

        Buckets below the zero threshold are merged into `zero_count`. If the threshold is inside a
        bucket, that whole bucket is merged too, and the threshold moves to its upper edge. Empty
        buckets are removed. If no buckets remain, the scale is the finest possible. O(buckets ·
        scales).
        """
        if size_max < 2:
            raise UsageError(
                "two buckets are the least: from one on, no scale may be coarse enough"
            )
        held = self
        while True:
            held = held._above_threshold()
            width = max(_width(held.positive), _width(held.negative))
            if width <= size_max or held.scale == SCALE_MIN:
                break
            held = held.coarser(held.scale - 1)
        return held if held.positive or held.negative else replace(held, scale=SCALE_MAX)

    def _above_threshold(self) -> Exponential:
        threshold = self.zero_threshold
        if threshold <= 0:
            return self._without_empty(threshold)
        last = index_of(threshold, self.scale)
        if any(buckets.get(last) for buckets in (self.positive, self.negative)):
            # Beyond the last edge there are no doubles; the threshold is one.
            threshold = max(threshold, min(edge(last + 1, self.scale), sys.float_info.max))
        return self._without_empty(threshold, last)

    def _without_empty(self, threshold: float, last: int | None = None) -> Exponential:
        kept = [
            {i: n for i, n in sorted(buckets.items()) if n and (last is None or i > last)}
            for buckets in (self.positive, self.negative)
        ]
        moved = self.count - self.zero_count - sum(sum(buckets.values()) for buckets in kept)
        return replace(
            self,
            positive=kept[0],
            negative=kept[1],
            zero_count=self.zero_count + moved,
            zero_threshold=threshold,
        )

    def quantile(self, quantile: float) -> Estimate | None:
        """Estimate a quantile as the harmonic mean of its bucket's edges.

        The estimate's interval is that bucket, narrowed by `min` and `max`. The relative error is
        at most (base − 1) / (base + 1). Returns None for an empty histogram.
        """
        below = sorted(self.negative.items(), reverse=True)
        above = sorted(self.positive.items())
        counts = [n for _i, n in below] + [self.zero_count] + [n for _i, n in above]
        found = place(counts, quantile)
        if found is None:
            return None
        at = found[0] - len(below)
        if at == 0:
            zone = self.zero_threshold
            return within(0.0, -zone, zone, self.min, self.max)
        index = above[at - 1][0] if at > 0 else below[found[0]][0]
        low, high = edge(index, self.scale), edge(index + 1, self.scale)
        middle = low if math.isinf(high) else 2 * low / (1 + low / high) if high else 0.0
        if at > 0:
            return within(middle, low, high, self.min, self.max)
        return within(-middle, -high, -low, self.min, self.max)


def merged(histograms: Iterable[Exponential]) -> Exponential:
    """All in one, on the coarsest scale among them. O(buckets).

    Nothing is rounded but the sum, once; the sum is unknown if one is, and so are min and max;
    empty histograms have no say in these.
    """
    every = list(histograms)
    scale = min((h.scale for h in every), default=SCALE_MAX)
    aligned = [h.coarser(scale) for h in every]
    some = [h for h in every if h.count]
    return Exponential(
        scale=scale,
        positive=_added([h.positive for h in aligned]),
        negative=_added([h.negative for h in aligned]),
        zero_count=sum(h.zero_count for h in every),
        zero_threshold=max((h.zero_threshold for h in every), default=0.0),
        sum=known([h.sum for h in some], exact.total),
        min=known([h.min for h in some], min),
        max=known([h.max for h in some], max),
    )


def index_of(value: float, scale: int) -> int:
    """The bucket of a positive, finite value: edge(i) < value ≤ edge(i + 1).

    Exact at powers of two, and elsewhere as far as the edge's double is the edge. A subnormal goes
    where the least normal double does.
    """
    value = max(value, 2.0**-1022)
    mantissa, exponent = math.frexp(value)  # value = mantissa · 2^exponent, ½ ≤ mantissa < 1
    if scale <= 0 or mantissa == 0.5:
        octave = exponent - (2 if mantissa == 0.5 else 1)  # a power of two is an upper edge
        return octave >> -scale if scale <= 0 else ((octave + 1) << scale) - 1
    index = ((exponent - 1) << scale) + math.ceil(math.log2(2 * mantissa) * 2**scale) - 1
    while value <= edge(index, scale):
        index -= 1
    while value > edge(index + 1, scale):
        index += 1
    return index


def edge(index: int, scale: int) -> float:
    """baseⁱ, the lower edge of bucket i; 0 or ∞ where no double is."""
    whole, part = divmod(index, 2**scale) if scale > 0 else (index << -scale, 0)
    if whole >= 1024:
        return math.inf
    if whole < -1080:
        return 0.0
    return math.ldexp(2.0 ** (part / 2**scale) if part else 1.0, whole)


def _width(buckets: Mapping[int, int]) -> int:
    return max(buckets) - min(buckets) + 1 if buckets else 0


def _added(every: Iterable[Mapping[int, int]]) -> dict[int, int]:
    together: dict[int, int] = {}
    for buckets in every:
        for index, n in buckets.items():
            together[index] = together.get(index, 0) + n
    return together
