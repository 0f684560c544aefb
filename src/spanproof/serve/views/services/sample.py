"""The traces of a period, or a sample of them that takes bounded time and memory.

A sample by id alone would touch every record. So the records are divided into *stretches*, and
evenly spread stretches are read until the budget is spent. A trace belongs to the stretch that has
its first span of the period, and is fetched whole through the index of ids. If that gives too many
spans, the traces are thinned by id. The scale is the ratio of the period's spans to the sample's.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import takewhile
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.findings.durations import plural
from spanproof.formats.otlp.outline import Outline, read_outline, select_items
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.serve.judge.pending import split_ids
from spanproof.serve.why.samples import Ids, hash_ids, look_up_ids
from spanproof.serve.why.task import Task

_RECORD_COST: Final = 64 * 1024  # bytes that take as long as one more record
_STRETCHES_IN_BUDGET: Final = 192  # if each were read once, and without its neighbours
_TRACES_MIN: Final = 4  # that fit each limit; a larger trace would crowd out the others


class _Traces:
    """By sorted id: the traces that have spans of the period in one stretch."""

    def __init__(self, ids: Ids) -> None:
        self.ids, self.n_here = np.unique(ids, return_counts=True)
        self.is_large = np.zeros(self.ids.size, np.bool_)
        self.reset()

    def reset(self) -> None:
        n = self.ids.size
        self.n_within, self.n_spans, self.n_bytes, self.cost = np.zeros((4, n), np.int64)
        self.is_earlier, self.has_root, self.starts_within = np.zeros((3, n), np.bool_)

    @property
    def is_own(self) -> Mask:
        return np.asarray(~self.is_earlier & ~self.is_large)

    @property
    def is_wanted(self) -> Mask:
        return np.asarray(self.is_own & (self.starts_within | ~self.has_root))


class PeriodSample:
    """`rows` are those of `SpanIndex.select`. `read_messages` fills in `scale` and `notes`."""

    def __init__(
        self, reader: StoreReader, task: Task, period: tuple[int, int], rows: np.ndarray
    ) -> None:
        self._reader, self._task, self._period, self._rows = reader, task, period, rows
        self._stretches = _divide(rows, task.read_bytes_max)
        self._is_crowded = (
            rows["spans"].sum() > task.items_max or rows["size"].sum() > task.bytes_max
        )
        self._messages: list[bytes] = []
        self._read: list[_Traces] = []
        self._large: Ids = np.zeros(0, "S16")
        self._one_in = 1
        self._n_spans = self._n_bytes = self._cost = self._n_surveyed = 0
        self.scale = 1.0
        self.notes: list[str] = []

    def read_messages(self) -> list[tuple[str, bytes]]:
        """The signal and the protobuf of each. Raises TraceError, OSError."""
        for first, last in self._stretches:
            if self._cost >= self._task.read_bytes_max and self._messages:
                break
            traces, n_before = self._survey(first, last), len(self._messages)
            while not self._fetch(traces, first):
                self._drop(n_before, traces.ids)
                traces.reset()
            self._drop(n_before, traces.ids[traces.is_own & ~traces.is_wanted])
            self._read.append(traces)
        self._conclude()
        messages, self._messages = self._messages, []
        return [("traces", data) for data in messages if data]

    def _survey(self, first: int, last: int) -> _Traces:
        since, until = self._period
        records, ids = self._reader.newest_spans(since, until - 1, last + 1), [np.zeros(0, "S16")]
        for _record, outline in self._outline(takewhile(lambda r: r.position >= first, records)):
            self._n_surveyed += outline.count
            ids.append(outline.trace_ids[self._is_within(outline)])
        traces = _Traces(np.concatenate(ids))
        traces.is_large |= look_up_ids(self._large, traces.ids)[1]
        return traces

    def _fetch(self, traces: _Traces, first: int) -> bool:
        """Keep the spans of the stretch's traces. False: it stopped at one that is too large."""
        n_before = len(self._messages)
        wanted = traces.ids[~traces.is_large & self._is_sampled(traces.ids)]
        for record, outline in self._outline(self._reader.find(split_ids(wanted))):
            rows, keep = look_up_ids(traces.ids, outline.trace_ids)
            keep &= ~traces.is_large[rows] & self._is_sampled(outline.trace_ids)
            within, own = keep & self._is_within(outline), rows[keep]
            traces.is_earlier[rows[within]] |= record.position < first
            traces.has_root[rows[keep & outline.is_root]] = True
            traces.starts_within[rows[within & outline.is_root]] = True
            np.add.at(traces.n_within, rows[within], 1)
            np.add.at(traces.n_spans, own, 1)
            np.add.at(traces.n_bytes, own, len(record.data) // outline.count)
            traces.cost[own] += len(record.data) + _RECORD_COST
            if self._mark_large(traces, own):
                return False
            if (keep := keep & ~traces.is_earlier[rows]).any():
                self._keep(select_items(record.data, outline, keep), int(keep.sum()))
        self._drop(n_before, traces.ids[traces.is_earlier & (traces.n_within < traces.n_spans)])
        return True

    def _mark_large(self, traces: _Traces, rows: np.ndarray) -> bool:
        task = self._task
        load = np.maximum(
            traces.n_spans[rows] / task.items_max, traces.n_bytes[rows] / task.bytes_max
        )
        if len(self._stretches) > 1:  # a trace that never ends would lead to every record
            load = np.maximum(load, traces.cost[rows] / task.read_bytes_max)
        limit = 1 / _TRACES_MIN if self._is_crowded else 1
        if load.max(initial=0) <= limit:
            return False
        large = rows[load > limit / 2]  # those that would soon stop the next attempt
        traces.is_large[large] = True
        self._large = np.union1d(self._large, traces.ids[large])
        return True

    def _keep(self, data: bytes, n_spans: int) -> None:
        self._messages.append(data)
        self._n_spans += n_spans
        self._n_bytes += len(data)
        while self._n_spans > self._task.items_max or self._n_bytes > self._task.bytes_max:
            self._one_in *= 2
            self._sift(0, self._is_sampled)

    def _drop(self, start: int, unwanted: Ids) -> None:
        if unwanted.size:
            self._sift(start, lambda ids: ~look_up_ids(unwanted, ids)[1])

    def _sift(self, start: int, choose: Callable[[Ids], Mask]) -> None:
        """Cut the messages from `start` on down to the chosen traces."""
        for at in range(start, len(self._messages)):
            outline = read_outline("traces", data := self._messages[at])
            if not (keep := choose(outline.trace_ids)).all():
                self._messages[at] = select_items(data, outline, keep)
                self._n_spans -= int((~keep).sum())
                self._n_bytes -= len(data) - len(self._messages[at])

    def _conclude(self) -> None:
        n_all = n_sampled = n_traces = n_rootless = 0
        for traces in self._read:
            is_sampled = self._is_sampled(traces.ids)
            n_all += int(traces.n_here[~traces.is_large].sum())
            n_sampled += int(traces.n_within[traces.is_own & is_sampled].sum())
            n_traces += int((traces.is_wanted & is_sampled).sum())
            n_rootless += int((traces.is_wanted & is_sampled & ~traces.has_root).sum())
        is_partial = len(self._read) < len(self._stretches)
        if is_partial:
            n_all = round(n_all * float(self._rows["spans"].sum()) / self._n_surveyed)
        if is_partial or self._one_in > 1:
            self.scale = max(n_all / max(n_sampled, 1), 1)
            self.notes.append(
                f"The period has about {float(f'{n_all:.3g}'):,.0f} spans, so the figures are "
                f"estimates from {plural(n_traces, 'trace')}. Calls, errors and rates are "
                f"multiplied by {float(f'{self.scale:.3g}'):,g}; other counts are the sample's. "
                "Rare calls and links between traces may be missing. Choose a shorter period for "
                "exact figures."
            )
        if is_partial:
            self.notes.append(
                f"Only {len(self._read):,} of {len(self._stretches):,} stretches of the period "
                "were read, so a short incident may be missed or overrated."
            )
        if self._large.size:
            self.notes.append(
                f"Left out: {plural(self._large.size, 'trace')} too large to read here."
            )
        if n_rootless:
            self.notes.append(
                f"Counted without a root span: {plural(n_rootless, 'trace')}, incomplete or still "
                "arriving."
            )

    def _outline(self, records: Iterator[Record]) -> Iterator[tuple[Record, Outline]]:
        for record in records:
            self._cost += len(record.data) + _RECORD_COST
            if record.signal == "traces":
                yield record, read_outline(record.signal, record.data)

    def _is_within(self, outline: Outline) -> Mask:
        return (outline.starts >= self._period[0]) & (outline.starts < self._period[1])

    def _is_sampled(self, ids: Ids) -> Mask:
        if self._one_in == 1:
            return np.ones(ids.size, np.bool_)
        return np.asarray(hash_ids(ids) % self._one_in == 0)


def _divide(rows: np.ndarray, budget: int) -> list[tuple[int, int]]:
    """The first and last position of each stretch. Every prefix of the list is evenly spread.

    Both ends come first, so that a sample shows how long the period's traffic lasted.
    """
    if not rows.size:
        return []
    cost, positions = np.cumsum(rows["size"] + _RECORD_COST), rows["position"]
    total = int(cost[-1])
    n = 1 if 2 * total <= budget else total * _STRETCHES_IN_BUDGET // budget
    starts = np.unique(np.searchsorted(cost, np.arange(n) * (total / n), "right"))
    ends = np.append(starts[1:], rows.size) - 1
    *others, last = zip(positions[starts].tolist(), positions[ends].tolist(), strict=True)
    # Multiples of the golden ratio fall into step with no rhythm of the exporters.
    places = np.arange(len(others)) * (5**0.5 - 1) / 2 % 1
    return [last, *(others[i] for i in places.argsort().argsort())]
