"""Keeps the counts of closed files, so that a survey counts only what has changed."""

from __future__ import annotations

from typing import Final
from weakref import WeakKeyDictionary

from spanproof.arrays import Int64
from spanproof.serve.query.columns import Source
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.periods import Home, PeriodSpans
from spanproof.serve.views.services.counts import Count
from spanproof.serve.views.services.groups import GroupTotal
from spanproof.serve.views.services.operations import OperationTable

BYTES_MAX: Final = 96 << 20  # for about 60 million spans; further ones are counted each time


class KeptCounts:
    """Those of all traces of a home. They refer to one table of operations. Not thread-safe."""

    def __init__(self) -> None:
        self.counts: dict[Home, Count] = {}
        self._table, self._total = OperationTable(), GroupTotal()
        self._numbers: dict[Count, Int64] = {}  # of the counts in the total
        self._n_unread: dict[Source, int] = {}  # of each closed file

    def update(self, spans: PeriodSpans) -> OperationTable:
        """Drop what is outdated. Returns a table for these spans, with the labels of a new one.

        Raises LimitError, OSError.
        """
        if not spans.files:
            return OperationTable()
        known, self._n_unread = self._n_unread, {f.source: f.n_unread for f in spans.files[:-1]}
        closed = [file for file in spans.used_files if file.source in self._n_unread]
        has_changed = any(known.get(source, n) != n for source, n in self._n_unread.items())
        if has_changed or len(self._table.sources) > 2 * len(self._n_unread):
            self._forget()
        sources = [file.source for file in closed]
        is_as_new = self._table.sources == sources[: len(self._table.sources)]
        if is_as_new or not self._table.is_large:
            self._table = self._table.extend(closed)
        if self._table.is_large and not is_as_new:
            self._forget()
            self._table = self._table.extend(closed)
        self.counts = {home: one for home, one in self.counts.items() if self._is_closed(home)}
        table = self._table.extend(spans.used_files)
        table.finish(spans.used_files)
        return table

    def keep(self, home: Home, count: Count) -> None:
        """If its files are closed, and there is room. It replaces that of the same last file."""
        if self._is_closed(home):
            last = home.sources[-1]
            self.counts = {h: one for h, one in self.counts.items() if h.sources[-1] != last}
            if sum(one.n_bytes for one in (count, *self.counts.values())) <= BYTES_MAX:
                self.counts[home] = count

    def add_up(self, counts: list[Count]) -> tuple[GroupTotal, dict[Count, Int64]]:
        """The total of their groups, and the numbers that each one's groups have in it.

        It goes on from the last total, if that was of the first of these. Raises LimitError.
        """
        total, numbers = GroupTotal(), dict[Count, Int64]()
        if counts:
            if list(self._numbers) == counts[: len(self._numbers)]:
                total, numbers = self._total.copy(), self._numbers.copy()
            for count in counts[len(numbers) :]:
                numbers[count] = total.add(count.groups.unpack(), count.cells.unpack())
            self._total, self._numbers = total.copy(), numbers
        return total, numbers

    def _is_closed(self, home: Home) -> bool:
        return all(source in self._n_unread for source in home.sources)

    def _forget(self) -> None:
        self.counts, self._numbers = {}, {}
        self._table, self._total = OperationTable(), GroupTotal()


_KEPT: Final[WeakKeyDictionary[SpanIndex, KeptCounts]] = WeakKeyDictionary()


def find_kept(index: SpanIndex) -> KeptCounts:
    """The same for all views of this index."""
    return _KEPT.setdefault(index, KeptCounts())
