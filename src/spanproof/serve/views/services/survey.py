"""One pass over the index: all traces that began in a period, counted."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import moment, plural, unread
from spanproof.formats.store.reader import StoreReader
from spanproof.recording.names import read_names
from spanproof.serve.query.columns import ELSEWHERE, NO_PARENT
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.periods import Part, PeriodSpans, keep_links
from spanproof.serve.views.services.groups import Counted, GroupCounter, write_keys
from spanproof.serve.views.services.links import LinkCounter
from spanproof.serve.views.services.operations import OperationTable
from spanproof.serve.views.services.period import Question, find_period
from spanproof.serve.views.services.sample import TraceSample
from spanproof.serve.why.task import Task
from spanproof.table.schema import TIME_MAX

COUNTING: Final = ThreadPoolExecutor(1, "counting")
"""Runs every survey and reads every sample, since each thread keeps the memory that it has used."""
READING: Final = ThreadPoolExecutor(1, "reading")
"""Works beside that thread."""
_RENAMED: Final = (
    "The settings rename spans or attributes. Labels follow them, but spans were grouped, and "
    "errors and callees were found, by the names that were sent."
)
TOO_MANY: Final = "The period has too many different operations to count."


class Survey:
    """Raises OSError, and LimitError for too many operations. O(the spans of the period's files).

    `trace_ids` has all traces, unless they have more than `n_spans_max` spans.
    """

    def __init__(self, index: SpanIndex, question: Question, n_spans_max: int = 0) -> None:
        self.since, self.until, self._notes = find_period(index, question)
        self.question, self._n_spans_max = question, n_spans_max
        self.spans, self.table = PeriodSpans.select(index, self.since, self.until), OperationTable()
        self.links = LinkCounter(self.table, self.spans.near_files)
        self.sample = TraceSample()
        self.trace_ids: list[np.ndarray] | None = []
        self.n_spans = self.n_traces = self._n_rootless = 0
        counter = GroupCounter(self.since, self.until)
        for part, key in self.read_parts():
            self._add(part, counter.add(part, key))
        self.groups, self.histograms = counter.list_groups()
        self.period_ns = counter.period_ns
        self.table.mask_numbered_names()

    @property
    def asked_ns(self) -> tuple[int, int]:
        """The period in which findings count. A lookback includes the ends of its requests."""
        ends = self.period_ns if self.question.lookback_ns else ()
        return self.since, min(max((self.until, *ends)), TIME_MAX)

    def read_parts(self) -> Iterator[tuple[Part, Int64]]:
        """With their keys. A thread reads each while the caller counts the one before."""
        parts = map(self._settle_pending, self.spans.read_parts(self.table.number))
        with_keys = ((part, write_keys(part, self.table)) for part in parts)
        coming = READING.submit(next, with_keys, None)
        while current := coming.result():
            coming = READING.submit(next, with_keys, None)
            yield current

    def list_notes(self, reader: StoreReader, n_unread: int = 0) -> list[str]:
        """On what the period lacks. `n_unread` parts of records could not be decoded."""
        notes, usage = [], reader.usage()
        if self._n_rootless:
            traces = plural(self._n_rootless, "trace")
            notes.append(f"Counted without a root span: {traces}, incomplete or still arriving.")
        notes += self._notes
        is_damaged = any(file.n_unread for file in self.spans.near_files)
        if n_unread := n_unread + max(len(usage.damage), is_damaged):
            notes.append(f"{unread(n_unread)}.")
        if usage.evicted_spans and usage.evicted_until and self.since <= usage.evicted_until:
            notes.append(f"What arrived until {moment(usage.evicted_until)[:19]}Z was evicted.")
        return notes

    def _add(self, part: Part, counted: Counted) -> None:
        self.links.add(part, counted)
        self.sample.add(part.trace_ids, counted.size)
        is_chosen = counted.size > 0
        self.n_spans += int(counted.size.sum())
        self.n_traces += int(np.count_nonzero(is_chosen))
        if self.n_spans > self._n_spans_max:
            self.trace_ids = None
        if self.trace_ids is not None:
            self.trace_ids.append(part.trace_ids[is_chosen])
        is_chosen[part.trace[np.flatnonzero(part.parent == NO_PARENT)]] = False
        self._n_rootless += int(np.count_nonzero(is_chosen))

    def _settle_pending(self, part: Part) -> Part:
        """Logfire announces a span by a child: dropped if that span is there, or else untimed."""
        if not (is_marked := self.table.is_pending).any():
            return part
        is_pending = is_marked[part.operation] & (part.start == part.end)
        is_pending &= part.parent != NO_PARENT
        is_kept = ~is_pending | (part.parent < 0)
        new_row = np.where(is_kept, np.cumsum(is_kept) - 1, ELSEWHERE)
        parent = np.where(part.parent < 0, part.parent, new_row[part.parent.clip(0)])
        columns = *part[:4], np.where(is_pending, 0, part.end), parent.astype(np.int32)
        links = keep_links(part.links, is_kept)
        return Part._make((*(column[is_kept] for column in columns), links, *part[-2:]))


def describe_mapping(task: Task) -> list[str]:
    """A note if the settings rename anything, since the index has what was sent."""
    if task.names is False or not read_names(task.names):
        return []
    return [_RENAMED]
