"""The judge's batches of cases, and each fault's totals, which outlive the batches."""

from __future__ import annotations

import heapq
import sqlite3
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.findings.histogram import NO_TIMES, Histogram, add_histograms, count_times
from spanproof.serve.judge.cases import CASE, CaseIndex, are_among, list_keys, spell_ids

CASES_MAX: Final = 1_000_000
BATCHES_MAX: Final = 50_000
SCHEMA: Final = """
CREATE TABLE batches (
    id INTEGER PRIMARY KEY AUTOINCREMENT, window INTEGER, part TEXT, fingerprint TEXT,
    is_of_trace INTEGER, location BLOB, first INTEGER, last INTEGER, keys BLOB, cases BLOB
);
CREATE INDEX batches_by_window ON batches (window, part);
CREATE INDEX batches_by_fault ON batches (fingerprint, window);
CREATE INDEX batches_by_first ON batches (fingerprint, first);
CREATE INDEX batches_by_last ON batches (fingerprint, last, first, location);
CREATE TABLE totals (
    fingerprint TEXT PRIMARY KEY, size INTEGER DEFAULT 0, n_batches INTEGER DEFAULT 0,
    dropped_first INTEGER, dropped_last INTEGER, upgraded_at INTEGER, times BLOB
);
"""


class Batch(NamedTuple):
    """`is_of_trace` is as in `Contribution`, and `location` is JSON."""

    window: int
    part: str
    fingerprint: str
    is_of_trace: bool
    location: bytes
    cases: Numbers


class CaseStore:
    """Commits nothing. It adds each fault whose cases it changes to `changed`."""

    def __init__(self, connection: sqlite3.Connection, changed: set[str]) -> None:
        self._connection, self._execute, self._changed = connection, connection.execute, changed
        self._index = CaseIndex()

    def clear(self, window: int, part: str) -> None:
        query = "SELECT id FROM batches WHERE window = ? AND part = ?"
        for number, batch in self._read([row[0] for row in self._execute(query, (window, part))]):
            self._remove(number, batch)

    def reconcile(
        self, part: str, new: Mapping[str, Numbers], own: Numbers
    ) -> tuple[dict[str, Numbers], list[tuple[str, str]]]:
        """Make sure that only one window has the cases of a fault in a trace.

        In its `own` traces, a window's `new` cases replace earlier ones. Earlier ones also go if
        their trace alone would have shown them again. In its context, the earlier ones stay.
        Returns (the cases to add by fault, the (fault, trace) whose earlier cases were removed).
        """
        fresh, withdrawn = dict(new), list[tuple[str, str]]()
        traces = np.concatenate([own, *(cases["trace"] for cases in new.values())])
        for number, batch in self._read(self._index.find_batches(self._connection, traces)):
            if batch.part != part:
                continue
            fault, earlier = batch.fingerprint, batch.cases["trace"]
            is_gone = are_among(earlier, own)
            if not batch.is_of_trace:
                is_gone &= are_among(earlier, new[fault]["trace"]) if fault in new else False
            if is_gone.any():
                self._remove(number, batch)
                self.add(batch._replace(cases=batch.cases[~is_gone]))
                withdrawn += ((fault, trace) for trace in set(spell_ids(earlier[is_gone])))
            if fault in fresh:
                fresh[fault] = fresh[fault][~are_among(fresh[fault]["trace"], earlier[~is_gone])]
        return {
            fault: self._skip_dropped(fault, cases, own) for fault, cases in fresh.items()
        }, withdrawn

    def add(self, batch: Batch) -> None:
        if (cases := batch.cases).size:
            first, last = int(cases["time_ns"].min()), int(cases["time_ns"].max())
            values = (*batch[:-1], first, last, list_keys(cases), cases.tobytes())
            self._execute("INSERT INTO batches VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?)", values)
            self._execute(
                "INSERT OR IGNORE INTO totals (fingerprint) VALUES (?)", (batch.fingerprint,)
            )
            self._account(
                batch, 1, add_histograms([self._read_times(batch.fingerprint), _count(cases)])
            )

    def count_times(self, fault: str) -> Histogram:
        """Of all its cases, with those that were dropped."""
        times = self._read_times(fault)
        if not times.counts:
            return times
        ends = self._execute(
            "SELECT dropped_first, dropped_last, "
            "(SELECT min(first) FROM batches WHERE fingerprint = ?1), "
            "(SELECT max(last) FROM batches WHERE fingerprint = ?1) "
            "FROM totals WHERE fingerprint = ?1",
            (fault,),
        ).fetchone()
        return times._replace(extent=(min(filter(None, ends)), max(filter(None, ends))))

    def find_newest(self, fault: str, but_window: int | None = None) -> tuple[str, str] | None:
        """The ids of the trace and the span of its newest case."""
        query = (
            "SELECT id FROM batches WHERE fingerprint = ? AND window IS NOT ? "
            "ORDER BY last DESC LIMIT 1"
        )
        for _number, batch in self._read(
            [row[0] for row in self._execute(query, (fault, but_window))]
        ):
            case = batch.cases[[batch.cases["time_ns"].argmax()]]
            return spell_ids(case["trace"])[0], spell_ids(case["span"])[0]
        return None

    def compact(self) -> None:
        """Drop the oldest batches of the faults that have most, so that rare faults keep theirs."""
        for column, most in ((1, CASES_MAX), (2, BATCHES_MAX)):
            rows = self._execute("SELECT fingerprint, size, n_batches FROM totals").fetchall()
            excess = sum(row[column] for row in rows) - most
            largest = sorted((-row[column], row[0]) for row in rows) if excess > 0 else []
            while excess > 0:
                negative, fault = largest[0]
                size = self._drop_oldest(fault)
                freed = size if column == 1 else 1
                excess -= freed
                heapq.heapreplace(largest, (negative + freed, fault))

    def forget(self, fault: str) -> None:
        self._execute("DELETE FROM batches WHERE fingerprint = ?", (fault,))
        self._execute("DELETE FROM totals WHERE fingerprint = ?", (fault,))

    def _skip_dropped(self, fault: str, cases: Numbers, own: Numbers) -> Numbers:
        """Without cases in the context that a dropped batch may have counted."""
        query = "SELECT max(dropped_last) FROM totals WHERE fingerprint = ?"
        is_old = cases["time_ns"] <= (self._execute(query, (fault,)).fetchone()[0] or 0)
        return cases[~is_old | are_among(cases["trace"], own)] if is_old.any() else cases

    def _drop_oldest(self, fault: str) -> int:
        """Its cases stay counted. Returns its size."""
        number, first, last, n_bytes = self._execute(
            "SELECT id, first, last, length(cases) FROM batches WHERE fingerprint = ? "
            "ORDER BY window LIMIT 1",
            (fault,),
        ).fetchone()
        size = int(n_bytes) // CASE.itemsize
        self._execute("DELETE FROM batches WHERE id = ?", (number,))
        self._execute(
            "UPDATE totals SET size = size - ?1, n_batches = n_batches - 1, "
            "dropped_first = min(coalesce(dropped_first, ?2), ?2), "
            "dropped_last = max(coalesce(dropped_last, ?3), ?3) WHERE fingerprint = ?4",
            (size, first, last, fault),
        )
        return size

    def _remove(self, number: int, batch: Batch) -> None:
        self._execute("DELETE FROM batches WHERE id = ?", (number,))
        times = self._read_times(batch.fingerprint)
        self._account(batch, -1, times.subtract(_count(batch.cases)))

    def _account(self, batch: Batch, sign: int, times: Histogram) -> None:
        self._execute(
            "UPDATE totals SET size = size + ?, n_batches = n_batches + ?, times = ? "
            "WHERE fingerprint = ?",
            (sign * batch.cases.size, sign, msgspec.msgpack.encode(times), batch.fingerprint),
        )
        self._changed.add(batch.fingerprint)

    def _read_times(self, fault: str) -> Histogram:
        row = self._execute("SELECT times FROM totals WHERE fingerprint = ?", (fault,)).fetchone()
        return msgspec.msgpack.decode(row[0], type=Histogram) if row and row[0] else NO_TIMES

    def _read(self, numbers: list[int]) -> Iterator[tuple[int, Batch]]:
        query = (
            "SELECT window, part, fingerprint, is_of_trace, location, cases "
            "FROM batches WHERE id = ?"
        )
        for number in numbers:
            if row := self._execute(query, (number,)).fetchone():
                yield number, Batch._make([*row[:-1], np.frombuffer(row[-1], CASE)])


def _count(cases: Numbers) -> Histogram:
    return count_times(cases["time_ns"][cases["is_counted"]])
