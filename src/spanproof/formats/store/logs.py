"""Reading a log, which may be growing."""

from __future__ import annotations

import os
import threading
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import BinaryIO

import numpy as np

from spanproof.formats.store import frames
from spanproof.formats.store.directory import parse_marker
from spanproof.formats.store.records import Record, Summary


class Log:
    """An index in memory of a file's frames, extended before each question. Thread-safe.

    What is unreadable is damage if an intact record follows it. Otherwise it is a write under
    way or one that a crash tore, and is passed over in silence. Every method raises
    FileNotFoundError if the file is gone.
    """

    def __init__(self, path: Path, report: Callable[[str], None]) -> None:
        self._path, self._marker, self._report = path, parse_marker(path), report
        self._lock = threading.Lock()
        self._reset()

    def summarize(self) -> tuple[Summary, int]:
        """The totals, and the file's size."""
        with self._lock:
            self._extend()
            return self._summary, self._size

    def count_spans(self, start: int) -> int:
        """The spans of the records from a position on."""
        with self._lock:
            self._extend()
            row = bisect_left(self._positions, start)
            return self._summary.spans - self._spans_before[row]

    def read_range(self, start: int, stop: int) -> Iterator[Record]:
        """The records from one position up to another."""
        with self._lock:
            self._extend()
            low, high = (bisect_left(self._positions, bound) for bound in (start, stop))
            return self._read(self._offsets[low:high])

    def read_positions(self, positions: Sequence[int]) -> Iterator[Record]:
        """The records at these positions, which ascend."""
        with self._lock:
            self._extend()
            held = self._positions
            rows = ((bisect_left(held, one), one) for one in positions)
            return self._read([self._offsets[k] for k, one in rows if one in held[k : k + 1]])

    def read_period(self, since: int, until: int) -> Iterator[Record]:
        """As `StoreReader.newest_spans`."""
        with self._lock:
            self._extend()
            rows = zip(self._offsets, self._earliest, self._latest, strict=True)
            chosen = [at for at, low, high in rows if max(low, since) <= min(high, until)]
            return self._read(chosen[::-1])

    def read_spanless(self) -> Iterator[Record]:
        """The records without spans, oldest first."""
        with self._lock:
            self._extend()
            rows = zip(self._offsets, self._earliest, self._latest, strict=True)
            return self._read([at for at, low, high in rows if low > high])

    def read_newest_spanless(
        self, start: int, stop: int, keys: np.ndarray | None
    ) -> Iterator[Record]:
        """Those between two positions, newest first; optionally only with the sorted keys."""
        with self._lock:
            self._extend()
            low, high = (bisect_left(self._positions, bound) for bound in (start, stop))
            chosen = [
                self._offsets[row]
                for row in (range(low, high) if keys is None else self._find_rows(keys))
                if low <= row < high and self._earliest[row] > self._latest[row]
            ]
            return self._read(chosen[::-1])

    def read_traces(self, keys: np.ndarray) -> Iterator[Record]:
        """The records that have one of the sorted keys, of which there is at least one."""
        with self._lock:
            self._extend()
            return self._read([self._offsets[row] for row in self._find_rows(keys)])

    def _find_rows(self, keys: np.ndarray) -> list[int]:
        known = np.frombuffer(bytes(self._keys), frames.KEY)
        hits = np.flatnonzero(keys.take(np.searchsorted(keys, known), mode="clip") == known)
        return sorted(set(np.searchsorted(np.array(self._key_ends), hits, "right").tolist()))

    def _reset(self) -> None:
        self._summary, self._size, self._end = Summary(), 0, 0
        self._offsets, self._positions = array("Q"), array("Q")
        self._earliest, self._latest = array("Q"), array("Q")
        self._spans_before = array("Q", [0])
        self._keys, self._key_ends = bytearray(), array("q")

    def _extend(self) -> None:
        size = self._path.stat().st_size
        if size == self._size:
            return
        if size < self._end:  # the writer cut off what it could not acknowledge
            self._reset()
        with self._path.open("rb") as file:
            for frame in frames.scan_frames(file, self._marker, self._end, size):
                if frame.offset > self._end:
                    self._report_damage(self._end)
                self._add(frame)
        self._size = size

    def _add(self, frame: frames.Frame) -> None:
        self._summary, self._end = frames.add_label(self._summary, frame.label), frame.end
        self._spans_before.append(self._summary.spans)
        self._offsets.append(frame.offset)
        self._positions.append(frame.label.position)
        self._earliest.append(frame.label.earliest_start)
        self._latest.append(frame.label.latest_start)
        self._keys += frame.keys
        self._key_ends.append(len(self._keys) // frames.KEY.itemsize)

    def _read(self, offsets: Iterable[int]) -> Iterator[Record]:
        with self._path.open("rb") as file:
            size = os.fstat(file.fileno()).st_size
            for offset in offsets:
                if record := frames.read_record(file, self._marker, offset, size):
                    yield record
                elif self._has_record_after(file, offset, size):
                    self._report_damage(offset)

    def _has_record_after(self, file: BinaryIO, offset: int, size: int) -> bool:
        with self._lock:
            later = self._offsets[bisect_right(self._offsets, offset) :]
        return any(frames.read_record(file, self._marker, at, size) for at in later)

    def _report_damage(self, offset: int) -> None:
        self._report(f"{self._path.name} is damaged at byte {offset}")
