"""Services, operations and dependencies: the catalog's, and those of the spans it has not seen."""

from __future__ import annotations

import sqlite3
import weakref
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from threading import Lock
from typing import Final, NamedTuple, TypeVar

from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.serve.api.budget import Deadline, Found
from spanproof.serve.api.catalog import read_catalog
from spanproof.serve.api.matching import TIME_END
from spanproof.serve.api.search import BATCH_BYTES_MAX
from spanproof.serve.api.summary import (
    MINUTE,
    Operation,
    count_calls,
    list_operations,
)
from spanproof.serve.api.tables import Tables
from spanproof.serve.query.traces import decode_requests
from spanproof.table.identity import identify

UNSEEN_BYTES_MAX: Final = 64 * 2**20
"""Calls are counted in one table, since a span and its parent may be in any two records."""

_PARENT_MINUTES: Final = 10  # how far outside the time asked for an unseen parent is looked for
_FULL: Final = "some names were too many or too long for the catalog, or it could not be written"
_BEHIND: Final = "not all stored spans have been read yet; ask again"

T = TypeVar("T")


class Dependency(NamedTuple):
    parent: str
    child: str
    calls: int


class _Counted(NamedTuple):
    """What the catalog has of the calls, and where it ends (see `Catalog.add`)."""

    calls: Counter[tuple[str, str]]
    has_gap: bool
    waiting_from: int
    keys: bytes


class Listing:
    """Thread-safe. Names of unseen spans are remembered, so that each record is read once."""

    def __init__(self, directory: Path, reader: StoreReader) -> None:
        self._directory, self._reader = directory, reader
        self._lock = Lock()
        self._recent = Tables(
            sqlite3.connect(":memory:", check_same_thread=False, isolation_level=None)
        )
        self._recent.create()
        weakref.finalize(self, self._recent.connection.close)
        self._next = 0  # the position from which `_recent` lacks the records
        self._relied_on = 0  # up to where records were skipped because the catalog had them

    def list_services(self, deadline: Deadline) -> Found[str]:
        def read(tables: Tables, first: int) -> tuple[set[str], bool]:
            return tables.read_services(first), tables.has_gap("services", first)

        names, gap = self._list_names(read, deadline)
        return Found(sorted(names), gap)

    def list_operations(self, service: str, deadline: Deadline) -> Found[Operation]:
        def read(tables: Tables, first: int) -> tuple[set[Operation], bool]:
            names = tables.read_operations(service, first)
            is_unlisted = not names and tables.has_gap("services", first)
            return names, is_unlisted or tables.has_gap("operations", first, service)

        names, gap = self._list_names(read, deadline)
        return Found(sorted(names), gap)

    def _list_names(
        self, read: Callable[[Tables, int], tuple[set[T], bool]], deadline: Deadline
    ) -> tuple[set[T], str]:
        with self._lock:
            first = self._reader.usage().first
            try:
                with read_catalog(self._directory) as catalog:
                    (names, has_gap), start = read(catalog, first), catalog.read_waiting_from()
            except sqlite3.Error:
                names, has_gap, start = set(), False, 0
            self._recent.expire(first)
            is_current = self._catch_up(start, deadline)
            recent, has_recent_gap = read(self._recent, first)
        return names | recent, _FULL if has_gap or has_recent_gap else "" if is_current else _BEHIND

    def _catch_up(self, start: int, deadline: Deadline) -> bool:
        """Read the records from `start` on. If time runs out, at least the newest are read."""
        if start < self._relied_on:  # the catalog was lost
            self._next = 0
        self._next, self._relied_on = max(self._next, start), start
        records = self._reader.records(self._next, self._reader.usage().end)
        while batch := _take(records, BATCH_BYTES_MAX):
            if deadline.has_passed():
                self._remember(_take(self._reader.newest_spans(0, TIME_END), BATCH_BYTES_MAX))
                return False
            self._remember(batch)
            self._next = batch[-1].position + 1
        return True

    def _remember(self, records: list[Record]) -> None:
        if spans := [record for record in records if record.signal == "traces"]:
            table = decode_requests([record.data for record in spans])
            end = max(record.position for record in spans) + 1
            self._recent.add_operations(list_operations(table), end)

    def list_dependencies(self, since: int, until: int, deadline: Deadline) -> Found[Dependency]:
        """The calls in the whole minutes that this time touches."""
        minutes = range(since // MINUTE, -(-until // MINUTE))
        counted = self._read_counted(minutes)
        records, is_whole = self._read_unseen(minutes, counted.waiting_from, deadline)
        calls = counted.calls + _count_unseen(records, minutes, counted)
        found = [Dependency(*pair, n) for pair, n in sorted(calls.items())]
        cut = "too many spans in this time have not been checked; narrow the time range"
        return Found(found, _FULL if counted.has_gap else "" if is_whole else cut)

    def _read_counted(self, minutes: range) -> _Counted:
        first = self._reader.usage().first
        try:
            with read_catalog(self._directory) as catalog:
                waiting_from = catalog.read_waiting_from()
                calls, has_gap = catalog.read_calls(minutes, first), catalog.has_gap("calls", first)
                return _Counted(calls, has_gap, waiting_from, catalog.read_counted())
        except sqlite3.Error:
            return _Counted(Counter(), False, 0, b"")

    def _read_unseen(
        self, minutes: range, start: int, deadline: Deadline
    ) -> tuple[list[Record], bool]:
        """The records that may have such a call or its parent, and whether those are all."""
        records: list[Record] = []
        size = 0
        since, until = minutes.start - _PARENT_MINUTES, minutes.stop + _PARENT_MINUTES
        times = max(since * MINUTE, 0), min(until * MINUTE, TIME_END)
        for record in self._reader.newest_spans(*times):
            if record.position < start:
                break
            if size >= UNSEEN_BYTES_MAX or deadline.has_passed():
                return records, False
            records.append(record)
            size += len(record.data)
        return records, True


def _count_unseen(
    records: list[Record], minutes: range, counted: _Counted
) -> Counter[tuple[str, str]]:
    calls: Counter[tuple[str, str]] = Counter()
    if records:
        identity = identify(decode_requests([record.data for record in records]))
        for each in count_calls(identity, counted.keys, records[0].arrival)[0]:
            if each.minute in minutes:
                calls[each.parent, each.child] += each.n
    return calls


def _take(records: Iterable[Record], size: int) -> list[Record]:
    """The next records, up to the one that reaches this many bytes."""
    taken = []
    for record in records:
        taken.append(record)
        if (size := size - len(record.data)) <= 0:
            break
    return taken
