"""Which records of a store have spans of which times, and when its newest request began."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np

from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store import frames
from spanproof.formats.store.directory import parse_marker
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.logs import Log
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.segments import Segment

_EXACT: Final = ["position", "earliest", "latest", "size"]
ROW: Final = np.dtype([*((name, "<u8") for name in _EXACT), ("arrival", "<u8"), ("spans", "<f8")])
"""In a segment, `arrival` is that of its last record, and its `spans` are shared out by size."""
_AHEAD_MAX_NS: Final = 60 * 10**9  # of a span's start to its arrival
_TOGETHER_NS: Final = 5 * 10**9  # between arrivals
_CANDIDATES_MAX: Final = 64
_CANDIDATE_BYTES_MAX: Final = 16 * 2**20


class SpanIndex:
    """Reads no payload."""

    def __init__(self, directory: Path) -> None:
        self._directory, self._files = directory, StoreFiles(directory, skips_hidden=True)

    def select(self, since: int, until: int) -> np.ndarray:
        """A ROW for each record that may have a span from `since` up to `until`, oldest first."""
        parts = (rows[(rows["latest"] >= since) & (rows["earliest"] < until)] for rows in self)
        return np.concatenate([np.zeros(0, ROW), *parts])

    def __iter__(self) -> Iterator[np.ndarray]:
        """The rows of one file after another."""
        for number, name in self._files.refresh().files.items():
            yield from self._files.read(number, partial(_read_rows, self._directory / name))


def _read_rows(path: Path, file: Log | Segment) -> Iterator[np.ndarray]:
    if isinstance(file, Log):
        return iter([np.fromiter(_scan_log(path), ROW)])
    table, summary = file.read_table(), file.summarize()[0]
    table = table[table["earliest"] <= table["latest"]]
    rows = np.zeros(table.size, ROW)
    rows[_EXACT], rows["arrival"] = table[_EXACT], summary.newest_arrival
    rows["spans"] = rows["size"] / rows["size"].sum() * summary.spans
    return iter([rows])


def _scan_log(path: Path) -> Iterator[tuple[int, ...]]:
    with path.open("rb") as file:
        for _, label, _ in frames.scan_frames(file, parse_marker(path), 0, path.stat().st_size):
            if label.spans:
                times = label.earliest_start, label.latest_start
                yield label.position, *times, label.size, label.arrival, label.spans


def find_newest(reader: StoreReader, index: SpanIndex, gap_ns: int) -> int | None:
    """The start of the newest request whose time is credible; None without spans.

    Spans dated after their own arrival are passed over if there are others. That cannot expose
    a wrong clock in an old file. So among spans that arrived together, roots are preferred, and
    a minority that is more than `gap_ns` ahead of the rest is passed over too.
    """
    columns = []
    for position in _choose_candidates(index):
        for record in reader.records(position, position + 1):
            outline = read_outline(record.signal, record.data)
            times = np.minimum(outline.starts, 2**63 - 2).astype(np.int64)
            columns.append((times, np.full(times.size, record.arrival), outline.is_root))
    if not columns:
        return None
    start, arrival, is_root = map(np.concatenate, zip(*columns, strict=True))
    chosen = np.ones(start.size, np.bool_)

    def prefer(better: np.ndarray) -> None:
        if (chosen & better).any():
            chosen[~better] = False

    prefer(start > 0)
    prefer(start <= arrival + _AHEAD_MAX_NS)
    prefer(abs(arrival - arrival[chosen][start[chosen].argmax()]) <= _TOGETHER_NS)
    prefer(abs(arrival - start) <= _AHEAD_MAX_NS)  # live traffic, beside an import
    prefer(is_root)
    starts = np.sort(start[chosen])
    lasts = np.append(np.flatnonzero(np.diff(starts) > gap_ns), starts.size - 1)
    sizes = np.diff(lasts, prepend=-1)
    return int(starts[lasts[2 * sizes > sizes.max()][-1]])


def _choose_candidates(index: SpanIndex) -> list[int]:
    """The positions of the last records, and of those with the latest times before arrival."""
    last = latest = np.zeros(0, ROW)
    for rows in index:
        last, latest = _take_last(np.append(last, rows)), np.append(latest, rows)
        times = np.stack([latest["earliest"], latest["latest"]])
        credible = np.where(times <= latest["arrival"] + _AHEAD_MAX_NS, times, 0).max(axis=0)
        latest = _take_last(latest[np.argsort(credible, kind="stable")])
    return sorted({*last["position"].tolist(), *latest["position"].tolist()})


def _take_last(rows: np.ndarray) -> np.ndarray:
    rows = rows[-_CANDIDATES_MAX:]
    fitting: np.ndarray = rows[rows["size"].sum() - rows["size"].cumsum() < _CANDIDATE_BYTES_MAX]
    return fitting
