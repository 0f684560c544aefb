"""What each bucket of an input takes, and the largest sample that fits."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import LimitError
from spanproof.scale.options import format_size
from spanproof.scale.sample.selection import (
    N_BUCKETS,
    Selection,
    estimate_memory,
    mark_points,
    place_ids,
    place_points,
    read_ids,
)
from spanproof.table.copies import KINDS, count_items
from spanproof.table.metrics import POINTS
from spanproof.table.mixed import Mixed

_LARGEST_KEPT: Final = 16
_POINTS_SHARE: Final = 0.25  # of the memory, at most, if not everything fits


@dataclass
class Census:
    """Sizes are bytes of memory. `by_id` has them by bucket, for whole and for short ids."""

    by_id: Int64 = field(default_factory=lambda: np.zeros((2, N_BUCKETS), np.int64))
    by_time: Int64 = field(default_factory=lambda: np.zeros(N_BUCKETS, np.int64))  # wanted points
    total: int = 0
    counts: Counter[str] = field(default_factory=Counter)  # of each kind of record
    largest: Counter[str] = field(default_factory=Counter)  # at least that size, by trace id
    has_short_ids: bool = False

    @property
    def by_trace(self) -> Int64:
        return np.asarray(self.by_id[int(self.has_short_ids)])

    def count(self, held: Mixed, metrics: re.Pattern[str]) -> None:
        self.counts += count_records(held)
        for kind, table in (("spans", held.traces), ("logs", held.logs)):
            if len(table):
                self._count_traces(read_ids(held, kind), estimate_memory(table, kind))
        for kind in POINTS if len(held.metrics) else ():
            sizes = estimate_memory(held.metrics, kind)
            self.total += int(sizes.sum())
            if kind == "number_points":
                wanted = sizes * mark_points(held.metrics, metrics)
                np.add.at(self.by_time, place_points(held.metrics), wanted)

    def _count_traces(self, ids: Int64, sizes: Int64) -> None:
        self.total += int(sizes.sum())
        self.has_short_ids |= not ids[:, 0].all()
        whole = place_ids(ids, has_short_ids=False)
        np.add.at(self.by_id[0], whole, sizes)
        np.add.at(self.by_id[1], place_ids(ids, has_short_ids=True), sizes)
        own = (ids == ids[np.argmax(whole == np.bincount(whole, sizes).argmax())]).all(axis=1)
        self._keep_largest(Counter({ids[own.argmax()].tobytes().hex(): int(sizes[own].sum())}))

    def _keep_largest(self, more: Counter[str]) -> None:
        self.largest = Counter(dict((self.largest + more).most_common(_LARGEST_KEPT)))

    def add(self, other: Census) -> None:
        self.by_id += other.by_id
        self.by_time += other.by_time
        self.total += other.total
        self.counts += other.counts
        self.has_short_ids |= other.has_short_ids
        self._keep_largest(other.largest)


def count_records(held: Mixed) -> Counter[str]:
    return Counter({kind: count_items(held, kind) for kind in KINDS})


def choose_selection(inputs: Sequence[Census], room: int, metrics: re.Pattern[str]) -> Selection:
    """The largest that takes at most `room` bytes, of all inputs together. Raises LimitError."""
    if sum(census.total for census in inputs) <= room:
        return Selection(metrics)
    by_trace = np.sum([census.by_trace for census in inputs], axis=0)
    if by_trace.max() > room:
        raise _refuse(inputs, by_trace, room)
    points = np.cumsum(np.sum([census.by_time for census in inputs], axis=0))
    n_points = int(np.searchsorted(points, _POINTS_SHARE * room, side="right"))
    left = room - (points[n_points - 1] if n_points else 0)
    n_traces = int(np.searchsorted(np.cumsum(by_trace), left, side="right"))
    return Selection(metrics, False, max(n_traces, 1), n_points)


def _refuse(inputs: Sequence[Census], by_trace: Int64, room: int) -> LimitError:
    """Even if the sample would not have that trace, since no sample could."""
    size = int(by_trace.max())
    largest = sum((census.largest for census in inputs), Counter[str]())
    is_one = size > 2 * np.median(by_trace)
    what = f"trace {largest.most_common(1)[0][0]}" if is_one else "even the smallest sample"
    return LimitError(
        f"{what} takes about {format_size(size)} of memory, and {format_size(room)} is left",
        hint=f"a trace is never split, so raise --memory by {format_size(2 * size - room)}",
    )
