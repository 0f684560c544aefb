"""How slow each span is for its place, and which slowdowns matter."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.diagnosis.why.changes import BEFORE, DURING, Split
from spanproof.diagnosis.why.scan import Hit, Level
from spanproof.diagnosis.why.statistics import find_quantiles
from spanproof.findings.durations import plural, roughly

# A span is slow at a level if it exceeds the baseline's 90th percentile by the level's factor.
_FACTORS: Final = (1, 2, 5, 20, 100)
LEVELS: Final = (
    Level(0.3, baseline_min=20),
    Level(0.1, baseline_min=3),
    Level(0.04),
    Level(0.004, per_request=True),
    Level(0.0005, per_request=True),
)
_SHIFT_MIN: Final = 1.2  # times the median, at the first level
_SPREAD_MAX: Final = 3  # the same, for what counts as the 90th percentile
_JITTER_NS: Final = 1_000_000  # what scheduling adds to any span
_JITTER_SHARE: Final = 0.05  # the same for fast systems, of the median request
_SMALL_SHARE: Final = 0.1  # of the time of all requests through the place
_COMMON_FACTOR: Final = 2.0
_LARGE_FACTOR: Final = 6.0
_PAUSE_SHARE_MAX: Final = 0.2  # of a place's spans, that one pause can delay
_OUTAGE_SPANS: Final = 8  # a pause that delays so many, for up to `_OUTAGE_NS`, matters anyway
_OUTAGE_NS: Final = 3 * 10**9
_GROWTH_MIN: Final = 1.25  # from each third of a place's spans to the next
_STEP_SHARE: Final = 0.12  # of the whole rise, for each of the two steps
_GROWTH_SPANS_MIN: Final = 15


class Times:
    """Arrays are aligned with `rows`. `usual` is the median of the span's place in the baseline."""

    def __init__(self, split: Split, rows: Int32, place: Int32, values: Int64) -> None:
        self.split, self.rows, self.values = split, rows, values
        before, n = split.side[rows] == BEFORE, int(place.max(initial=-1)) + 1
        _sizes, (median, high) = find_quantiles(place[before], values[before], n, (0.5, 0.9))
        requests = split.usual_request_ns[split.requests(BEFORE)]
        jitter = min(_JITTER_NS, _JITTER_SHARE * np.median(requests))
        # One pause in a small baseline would hide a shift of all spans. It counts in the rates.
        high = np.maximum(np.minimum(high, _SPREAD_MAX * median), high / 10)
        lowest = np.maximum(high, _SHIFT_MIN * median) + jitter / 2
        # `median`, `high` and `lowest` are by place. A span up to `lowest` has level 0; any other
        # has level 1, and one more for each further factor that it exceeds.
        self.usual, self.level = median[place], (values > lowest[place]).astype(np.int8)
        slow = np.flatnonzero(self.level)
        ratio = values[slow] / (high + jitter).clip(1)[place[slow]]
        self.level[slow] = np.searchsorted(_FACTORS[1:], ratio) + 1

    def matters(self, hit: Hit) -> bool:
        """A change that costs requests little must be large for its spans, or common among them."""
        scene, rows, during = self.split.scene, self.rows[hit.bad], self.during(hit)
        # Slow spans that are all open at one moment may be a single pause, as for garbage
        # collection.
        is_one_pause = scene.start[rows].max() < scene.end[rows].min()
        is_outage = hit.bad.size >= _OUTAGE_SPANS and self.values[hit.bad].max() >= _OUTAGE_NS
        if is_one_pause and not is_outage and hit.bad.size < _PAUSE_SHARE_MAX * during.size:
            return False
        values, usual = self.values[hit.bad], self.usual[hit.bad]
        requests_ns = self.split.usual_request_ns[np.unique(scene.trace[self.rows[during]])].sum()
        return bool(
            (values - usual).sum() >= _SMALL_SHARE * requests_ns
            or np.median(self.values[during] / self.usual[during].clip(1)) >= _COMMON_FACTOR
            or np.median(values / usual.clip(1)) >= _LARGE_FACTOR
        )

    def during(self, hit: Hit) -> Int32:
        """Return the indexes in `rows` of the hit's spans in the second period, bad or not."""
        return hit.members[self.split.side[self.rows[hit.members]] == DURING]

    def affected(self, hit: Hit) -> Int32:
        """Return the indexes in `rows` of the bad spans; in a shift, of the good ones too."""
        return self.during(hit) if self._is_shift(hit) else hit.bad

    def _is_shift(self, hit: Hit) -> bool:
        """Whether all spans are somewhat slower, and not only those that exceed the first level."""
        values, usual = (np.median(each[hit.bad]) for each in (self.values, self.usual))
        return hit.level == 1 and bool(values < _LARGE_FACTOR * usual)

    def excess(self, hit: Hit) -> Int64:
        affected = self.affected(hit)
        return (self.values[affected] - self.usual[affected]).clip(0)

    def find_alike(self, hit: Hit) -> Int32:
        """The rows of both periods that add as much time as the typical bad one."""
        added = self.values[hit.members] - self.usual[hit.members]
        return self.rows[hit.members[added >= np.median(self.excess(hit))]]

    def measure_growth(self, hit: Hit) -> tuple[int, int] | None:
        """The typical time in the first and the last third of the period, if it keeps rising."""
        during = self.during(hit)
        if during.size < _GROWTH_SPANS_MIN:
            return None
        during = during[np.argsort(self.split.scene.start[self.rows[during]], kind="stable")]
        thirds = np.array_split(self.values[during], 3)
        low, middle, high = np.transpose([np.quantile(each, (0.25, 0.5, 0.75)) for each in thirds])
        rises = (middle[1:] >= _GROWTH_MIN * middle[:-1]) & (low[1:] >= high[:-1] / _GROWTH_MIN)
        rises &= np.diff(middle) >= _STEP_SHARE * (middle[2] - middle[0])
        return (int(middle[0]), int(middle[2])) if rises.all() else None

    def describe(self, hit: Hit, what: str) -> str:
        affected, spans = self.affected(hit), plural(self.during(hit).size, "span")
        usual, now = (roughly(int(np.median(each[affected]))) for each in (self.usual, self.values))
        if growth := self.measure_growth(hit):
            first, last = map(roughly, growth)
            return f"{what} keeps growing: from {usual} to {first} at first and {last} at the end"
        if self._is_shift(hit):
            return f"{what} rose from {usual} to {now}, in the median of {spans}"
        return f"{what} rose from {usual} to {now} in {affected.size:,} of {spans}"
