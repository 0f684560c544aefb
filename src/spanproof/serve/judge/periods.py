"""Reads two periods of a store again and again. Reading costs more than comparing them.

So the span index of the open log is kept, and so are the messages of a baseline that stays.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.decoding import decode_messages
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.why.excerpt import Excerpt
from spanproof.serve.why.task import Periods, Task

_NO_TIME: Final = (0, 0)
_Messages = list[tuple[str, bytes]]


class PeriodReader:
    """Raises TraceError, LimitError and OSError."""

    def __init__(self, reader: StoreReader, task: Task) -> None:
        self._reader, self._task = reader, task
        self._index, self._files = SpanIndex(task.directory, reader), frozenset[int]()
        self._baselines: dict[tuple[int, int], _Messages | None] = {}  # None: it was sampled

    def read(self, periods: Periods, now: int) -> Recording | None:
        """None if nothing came before. If either is too large, both are sampled alike."""
        if (files := frozenset(self._reader.files.refresh().files)) != self._files:
            self._index, self._files = SpanIndex(self._task.directory, self._reader), files
        if periods.before not in self._baselines:
            self._baselines[periods.before] = self._read_whole(periods.before, now)
        before = self._baselines[periods.before]
        if before == []:  # as in the first half minute of `dev`
            return None
        during = None if before is None else self._read_whole(periods.during, now)
        if before is None or during is None:
            messages = Excerpt(self._reader, self._task, periods, now, self._index).read_messages()
        else:
            messages = [*before, *during]
        return decode_messages(messages, self._task, is_partial=True)[0] if messages else None

    def keep_only(self, baselines: Collection[tuple[int, int]]) -> None:
        self._baselines = {each: own for each, own in self._baselines.items() if each in baselines}

    def _read_whole(self, period: tuple[int, int], now: int) -> _Messages | None:
        excerpt = Excerpt(self._reader, self._task, Periods(period, _NO_TIME), now, self._index)
        messages = excerpt.read_messages()
        return None if excerpt.is_sampled else messages
