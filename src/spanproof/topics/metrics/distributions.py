"""A table's histograms, merged group by group; what one says that is none is told, not guessed.

Buckets are added as arrays: all of one shape at once, be it bounds or a scale. What is left, a few
shapes a group, merges as `explicit` and `exponential` define it, and gives the same as if every
histogram had gone there. O(buckets log buckets).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Mask
from spanproof.table import views
from spanproof.table.metrics import Metrics
from spanproof.table.series import interned, numbered
from spanproof.topics.metrics import exact, explicit, exponential
from spanproof.topics.metrics.aggregates import aggregate
from spanproof.topics.metrics.explicit import Explicit, known
from spanproof.topics.metrics.exponential import SCALE_MAX, SCALE_MIN, Exponential

Histogram: TypeAlias = Explicit | Exponential
BUCKETS_MAX: Final = 2**20  # of one histogram, on the scale it came with
_WORD: Final = np.uint64(2**32 - 1)
_HALF: Final = np.uint64(32)
_INDEX_BITS: Final = 34  # of an offset of 32 bits and as many buckets as may be


class _Buckets(NamedTuple):
    """Counts of one kind, side by side: those of row i are held[edges[i]:edges[i + 1]]."""

    edges: Int64
    held: npt.NDArray[np.uint64]

    @property
    def sizes(self) -> Int64:
        return np.diff(self.edges)

    def of(self, rows: Int64) -> tuple[Int64, Int64, npt.NDArray[np.uint64]]:
        """(which of `rows`, place within it, count) of each bucket of these rows."""
        sizes = self.sizes[rows]
        owner = np.repeat(np.arange(rows.size), sizes)
        place = np.arange(owner.size) - np.repeat(np.cumsum(sizes) - sizes, sizes)
        return owner, place, self.held[self.edges[rows][owner] + place]


class Histograms:
    """All histograms of a batch; `sound[row]` is False where a point contradicts itself."""

    def __init__(self, metrics: Metrics, batch: str) -> None:
        self._metrics, self._batch = metrics, batch
        self._explicit = batch == "histogram_points"
        names = ["bucket_counts"] if self._explicit else ["positive_counts", "negative_counts"]
        self._parts = [
            _Buckets(metrics.edges(name), metrics.numbers(name, "count")) for name in names
        ]
        self._counts = metrics.numbers(batch, "count")
        self._known = {}
        for column in ("sum", "min", "max"):
            array = getattr(metrics, batch)[column]
            valid, values = views.valid(array), views.values(array)
            self._known[column] = (valid if column == "sum" else valid & ~np.isnan(values), values)
        self.sound = self._counted() & (
            self._within_bounds() if self._explicit else self._within_scales()
        )

    def merged(self, rows: Int64, group: Int64, n: int) -> Iterator[Histogram | None]:
        """Those of each group in one, `group[i]` being that of rows[i]; None of none.

        Only sound ones take part. Exponential ones are in canonical form.
        """
        held = self.sound[rows]
        rows, group = rows[held], group[held]
        order = np.argsort(group, kind="stable")
        rows, group = rows[order], group[order]
        shapes: list[list[Any]] = [[] for _ in range(n)]
        together = self._by_bounds if self._explicit else self._by_scale
        for number, histogram in together(rows, group) if rows.size else ():
            shapes[number].append(histogram)
        edges = np.searchsorted(group, np.arange(n + 1)).tolist()
        for number, parts in enumerate(shapes):
            if not parts:
                yield None
                continue
            told = self._told(rows[edges[number] : edges[number + 1]])
            if self._explicit:
                yield replace(explicit.merged(parts), **told)
            else:
                yield replace(exponential.merged(parts), **told).canonical()

    # -- what is sound

    def _numbers(self, column: str) -> npt.NDArray[Any]:
        return self._metrics.numbers(self._batch, column)

    def _counted(self) -> Mask:
        """Whether buckets make up the count: in two words, since hostile ones could wrap."""
        count = self._counts
        words = [np.zeros(count.size, np.uint64), np.zeros(count.size, np.uint64)]
        parts = [part for part in self._parts if part.held.size]
        for part in parts:
            some = np.flatnonzero(part.sizes)
            begins = part.edges[some]
            words[0][some] += np.add.reduceat(part.held >> _HALF, begins)
            words[1][some] += np.add.reduceat(part.held & _WORD, begins)
        if not self._explicit:
            zeros = self._numbers("zero_count")
            words[0] += zeros >> _HALF
            words[1] += zeros & _WORD
        words[0] += words[1] >> _HALF
        words[1] &= _WORD
        right: Mask = (words[0] == count >> _HALF) & (words[1] == count & _WORD)
        return right | (self._parts[0].sizes == 0) if self._explicit else right

    def _within_bounds(self) -> Mask:
        """One bucket more than bounds, or neither; and bounds that ascend."""
        edges = self._metrics.edges("explicit_bounds")
        bounds = self._metrics.numbers("explicit_bounds", "bound")
        sizes, n_bounds = self._parts[0].sizes, np.diff(edges)
        right = (sizes == n_bounds + 1) | ((sizes == 0) & (n_bounds == 0))
        owner = self._metrics.numbers("explicit_bounds", "parent_id")
        right[owner[np.isnan(bounds)]] = False
        falls = ~(bounds[1:] > bounds[:-1]) & (owner[1:] == owner[:-1])
        right[owner[1:][falls]] = False
        return right

    def _within_scales(self) -> Mask:
        scale, threshold = self._numbers("scale"), self._numbers("zero_threshold")
        right = (scale >= SCALE_MIN) & (scale <= SCALE_MAX)
        right &= (threshold >= 0) & np.isfinite(threshold)
        for part in self._parts:
            right &= part.sizes <= BUCKETS_MAX
        return right

    # -- what is added

    def _told(self, rows: Int64) -> dict[str, Any]:
        """Sum, min and max of all; unknown if one is, and empty histograms have no say."""
        some = rows[self._counts[rows] > 0]
        found: dict[str, Any] = {}
        for column, together in (("sum", exact.total), ("min", min), ("max", max)):
            valid, values = self._known[column]
            held = values[some].tolist() if valid[some].all() else []
            found[column] = known(held, together)
        return found

    def _by_bounds(self, rows: Int64, group: Int64) -> Iterator[tuple[int, Explicit]]:
        """(group, histogram) for each group and each row of bounds in it."""
        edges = self._metrics.edges("explicit_bounds")
        bounds = self._metrics.numbers("explicit_bounds", "bound")
        alike = interned(bounds, edges[:-1], np.diff(edges))
        shape = numbered(group, alike[rows])
        first = np.unique(shape, return_index=True)[1]
        ends = np.cumsum(np.diff(edges)[rows[first]] + 1)
        owner, place, count = self._parts[0].of(rows)
        bare = np.flatnonzero(self._parts[0].sizes[rows] == 0)  # a count alone is one bucket
        count = np.concatenate([count, self._counts[rows[bare]]])
        owner, place = np.append(owner, bare), np.append(place, np.zeros(bare.size, np.int64))
        begins = np.concatenate([[0], ends])
        added = _added(count, begins[shape[owner]] + place, int(ends[-1]))
        for i, row in enumerate(rows[first].tolist()):
            yield (
                int(group[first[i]]),
                Explicit(
                    bounds=tuple(bounds[edges[row] : edges[row + 1]].tolist()),
                    counts=tuple(added[begins[i] : begins[i + 1]]),
                ),
            )

    def _by_scale(self, rows: Int64, group: Int64) -> Iterator[tuple[int, Exponential]]:
        """(group, histogram) for each group, on the coarsest scale in it."""
        names, first, number = np.unique(group, return_index=True, return_inverse=True)
        scale = self._numbers("scale")[rows].astype(np.int64)
        coarsest = np.minimum.reduceat(scale, first)
        threshold = np.maximum.reduceat(self._numbers("zero_threshold")[rows], first)
        zeros = _added(self._numbers("zero_count")[rows], number, names.size)
        signs = []
        for part, sign in zip(self._parts, ("positive", "negative"), strict=True):
            owner, place, count = part.of(rows)
            some = np.flatnonzero(count)
            owner, place, count = owner[some], place[some], count[some]
            index = self._numbers(f"{sign}_offset")[rows].astype(np.int64)[owner] + place
            index >>= (scale - coarsest[number])[owner]
            keys = (number[owner] << _INDEX_BITS) + index + 2 ** (_INDEX_BITS - 1)
            cells, cell = np.unique(keys, return_inverse=True)
            added = _added(count, cell, cells.size)
            ends = np.searchsorted(cells >> _INDEX_BITS, np.arange(names.size + 1)).tolist()
            indexes = ((cells & (2**_INDEX_BITS - 1)) - 2 ** (_INDEX_BITS - 1)).tolist()
            signs.append((ends, indexes, added))
        for i, name in enumerate(names.tolist()):
            positive, negative = (
                dict(zip(indexes[ends[i] : ends[i + 1]], added[ends[i] : ends[i + 1]], strict=True))
                for ends, indexes, added in signs
            )
            yield (
                name,
                Exponential(
                    scale=int(coarsest[i]),
                    positive=positive,
                    negative=negative,
                    zero_count=zeros[i],
                    zero_threshold=float(threshold[i]),
                ),
            )


def _added(count: npt.NDArray[np.uint64], cell: Int64, n: int) -> list[int]:
    """The sum of each cell's counts, whatever its size."""
    upper, lower = (
        aggregate(word.astype(np.int64), cell, n_series=n, squares=False).sum.tolist()
        for word in (count >> _HALF, count & _WORD)
    )
    return [(high << 32) + low for high, low in zip(upper, lower, strict=True)]
