"""All traces that began in a period, counted in the index or added up from kept counts."""

from __future__ import annotations

from collections.abc import Container, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import moment, plural, unread
from spanproof.formats.store.reader import StoreReader
from spanproof.recording.names import read_names
from spanproof.serve.query.columns import ELSEWHERE, NO_PARENT
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.periods import Home, Part, PeriodSpans, keep_links
from spanproof.serve.query.spans import END
from spanproof.serve.views.services.counts import Count, count_parts
from spanproof.serve.views.services.groups import GroupCounter, GroupTotal, write_keys
from spanproof.serve.views.services.kept import find_kept
from spanproof.serve.views.services.links import LinkTotal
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
_HELD_MAX: Final = 8  # counts that are not kept, but serve their survey twice
TOO_MANY: Final = "The period has too many different operations to count."


class Homes:
    """Those of the traces that began from `since` to before `until`. For the thread COUNTING.

    Raises OSError, and LimitError for too many operations.
    """

    def __init__(self, index: SpanIndex, since: int, until: int) -> None:
        self.period, self.spans = (since, until), PeriodSpans.select(index, since, until)
        self._kept, self._held = find_kept(index), dict[Home, Count]()
        self.table = self._kept.update(self.spans)
        self._cut = index.find_files(0, since) | index.find_files(until, END)

    def find_count(self, home: Home) -> Count | None:
        """Unless it would have to be counted."""
        return self._held.get(home) or (
            self._kept.counts.get(home) if self._is_within(home) else None
        )

    def add_up_oldest(self) -> tuple[GroupTotal, dict[Count, Int64]]:
        """As `KeptCounts.add_up`. The last two homes change as spans arrive."""
        known = takewhile(bool, map(self.find_count, self.spans.homes[:-2]))
        return self._kept.add_up([*filter(None, known)])

    def read_counts(self) -> Iterator[Count]:
        """Of each home. O(the spans of the files of those that have none yet)."""
        known = [*map(self.find_count, self.spans.homes)]
        missing = {home for home, one in zip(self.spans.homes, known, strict=True) if not one}
        coming, near = self.read_parts(missing), self.spans.near_files
        for file, home, found in zip(self.spans.used_files, self.spans.homes, known, strict=True):
            count = found or count_parts(
                next(coming), self.table, self.period, [file] * (file in near)
            )
            if not found and self._is_within(home):
                self._kept.keep(home, count)
            if not self.find_count(home) and len(self._held) < _HELD_MAX:
                self._held[home] = count
            yield count

    def read_parts(self, wanted: Container[Home]) -> Iterator[list[tuple[Part, Int64]]]:
        """Of each of these, with their keys. A thread reads while the caller counts."""
        homes = (
            [(part, write_keys(part, self.table)) for part in map(self._settle_pending, parts)]
            for parts in self.spans.read_homes(wanted, self.table.number)
        )
        coming = READING.submit(next, homes, None)
        while (current := coming.result()) is not None:
            coming = READING.submit(next, homes, None)
            yield current

    def list_trace_ids(self) -> np.ndarray:
        """O(the spans of the files)."""
        counter, chosen = GroupCounter(*self.period), [np.zeros(0, "S16")]
        for parts in self.read_parts(set(self.spans.homes)):
            chosen += (part.trace_ids[counter.choose(part) > 0] for part, _key in parts)
        return np.concatenate(chosen)

    def _is_within(self, home: Home) -> bool:
        return not any(source.number in self._cut for source in home.sources)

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


class Survey:
    """The sum of their counts. It runs and raises as `Homes` does."""

    def __init__(self, index: SpanIndex, question: Question) -> None:
        self.since, self.until, self._notes = find_period(index, question)
        self.question, self.homes = question, Homes(index, self.since, self.until)
        self.table, self._near_files = self.homes.table, self.homes.spans.near_files
        self.links, self.sample = LinkTotal(self.table, self._near_files), TraceSample()
        self.n_traces = self._n_rootless = 0
        (total, added), times = self.homes.add_up_oldest(), list[int]()
        for count in self.homes.read_counts():
            if (numbers := added.get(count)) is None:
                numbers = total.add(count.groups.unpack(), count.cells.unpack())
            self.links.add(count.links.unpack(), count.waiting_links.unpack(), numbers)
            self.sample.add_runs(count.runs.unpack())
            self.n_traces += count.n_traces
            self._n_rootless += count.n_rootless
            times += count.period_ns
        self.groups, self.histograms = total.list_groups()
        self.n_spans = sum(group.n_spans for group in self.groups)
        self.period_ns: tuple[int, ...] = (min(times), max(times)) if times else ()

    @property
    def asked_ns(self) -> tuple[int, int]:
        """The period in which findings count. A lookback includes the ends of its requests."""
        ends = self.period_ns if self.question.lookback_ns else ()
        return self.since, min(max((self.until, *ends)), TIME_MAX)

    def list_notes(self, reader: StoreReader, n_unread: int = 0) -> list[str]:
        """On what the period lacks. `n_unread` parts of records could not be decoded."""
        notes, usage = [], reader.usage()
        if self._n_rootless:
            traces = plural(self._n_rootless, "trace")
            notes.append(f"Counted without a root span: {traces}, incomplete or still arriving.")
        notes += self._notes
        is_damaged = any(file.n_unread for file in self._near_files)
        if n_unread := n_unread + max(len(usage.damage), is_damaged):
            notes.append(f"{unread(n_unread)}.")
        if usage.evicted_spans and usage.evicted_until and self.since <= usage.evicted_until:
            notes.append(f"What arrived until {moment(usage.evicted_until)[:19]}Z was evicted.")
        return notes


def describe_mapping(task: Task) -> list[str]:
    """A note if the settings rename anything, since the index has what was sent."""
    if task.config is False or not read_names(task.config):
        return []
    return [_RENAMED]
