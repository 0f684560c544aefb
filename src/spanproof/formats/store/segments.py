"""Reading a sealed segment, which needs no other file.

    header   MAGIC, a CRC-32 of the rest of the header and the fences, and the numbers of `Header`
    frames   as in the log, with compressed payloads
    table    a ROW for each record
    index    an ENTRY for each trace of each record, sorted by key, in blocks of BLOCK_ENTRIES
    filter   a Bloom filter of the keys
    fences   the first key of each block, then the CRC-32 of each block

Only the header and the fences stay in memory, about 3 kB. Looking up a trace reads one block.
"""

from __future__ import annotations

import os
import struct
import zlib
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

import numpy as np

from spanproof.arrays import join_ranges
from spanproof.errors import TraceError
from spanproof.formats.storage import Uri, open_binary
from spanproof.formats.store import frames
from spanproof.formats.store.directory import VERSION
from spanproof.formats.store.filters import count_words
from spanproof.formats.store.records import Record, Summary

MAGIC: Final = b"\x89SPANSEG"
ROW: Final = np.dtype(
    [
        ("position", "<u8"),
        ("earliest", "<u8"),
        ("latest", "<u8"),
        ("offset", "<u4"),
        ("size", "<u4"),
    ]
)
ENTRY: Final = np.dtype([("key", "<u8"), ("offset", "<u4")])
BLOCK_ENTRIES: Final = 256
BLOCK_BYTES: Final = BLOCK_ENTRIES * ENTRY.itemsize
_PREFIX: Final = struct.Struct("<8sII")  # magic, version, checksum
_FIELDS: Final = struct.Struct("<8s4Q8Q")
HEADER_BYTES: Final = _PREFIX.size + _FIELDS.size
_FENCE_BYTES: Final = 12
_READ_FLAGS: Final = os.O_RDONLY | getattr(os, "O_BINARY", 0)


class Header(NamedTuple):
    """Where a segment's parts are, and what it holds."""

    marker: bytes
    table_offset: int
    table_checksum: int
    filter_checksum: int
    n_entries: int
    summary: Summary

    @staticmethod
    def decode(head: bytes) -> Header:
        """The header at the start of a file. Its checksum is not tested."""
        marker, offset, table, bloom, n_entries, *totals = _FIELDS.unpack_from(head, _PREFIX.size)
        return Header(marker, offset, table, bloom, n_entries, Summary(*totals))

    def encode(self, fences: bytes) -> bytes:
        """The bytes at the start of the file."""
        fields = _FIELDS.pack(*self[:-1], *self.summary)
        return _PREFIX.pack(MAGIC, VERSION, zlib.crc32(fields + fences)) + fields


class DamagedIndexError(TraceError):
    """A segment's header, table or index is damaged. Its frames may still be found by scanning."""


class Segment:
    """A sealed file. Thread-safe; it holds no file open between calls.

    Damaged records are reported and passed over. Methods raise DamagedIndexError before their
    first record, and FileNotFoundError if the file is gone.
    """

    def __init__(self, path: str | os.PathLike[str], report: Callable[[str], None]) -> None:
        self._path, self._report = path if isinstance(path, str) else os.fspath(path), report
        with self._open() as file:
            self._size = file.seek(0, os.SEEK_END)
            head = _read_at(file, 0, HEADER_BYTES)
            if len(head) < HEADER_BYTES or not head.startswith(MAGIC):
                raise self._refuse("header")
            _, version, checksum = _PREFIX.unpack_from(head)
            if version > VERSION:
                found = f"the segment has format {version}, newer than this release's {VERSION}"
                raise DamagedIndexError(found, hint="upgrade spanproof", path=self._path)
            header = self._header = Header.decode(head)
            self._index_offset = header.table_offset + header.summary.records * ROW.itemsize
            self._index_end = self._index_offset + header.n_entries * ENTRY.itemsize
            self._filter_end = self._index_end + count_words(header.n_entries) * frames.KEY.itemsize
            n_blocks = -(-header.n_entries // BLOCK_ENTRIES)
            if self._filter_end + n_blocks * _FENCE_BYTES != self._size:
                raise self._refuse("length")
            fences = _read_at(file, self._filter_end, n_blocks * _FENCE_BYTES)
        if zlib.crc32(head[_PREFIX.size :] + fences) != checksum:
            raise self._refuse("header")
        numbers = struct.unpack(f"<{n_blocks}Q{n_blocks}I", fences)
        self._fences = array("Q", numbers[:n_blocks])
        self._checksums = array("I", numbers[n_blocks:])

    def summarize(self) -> tuple[Summary, int]:
        """The totals, and the file's size."""
        return self._header.summary, self._size

    def count_spans(self, start: int) -> int:
        """The spans of the records from a position on."""
        header = self._header
        if start <= header.summary.first:
            return header.summary.spans
        positions, spans = _read_span_counts(self._path, header.marker, header.table_offset)
        return int(spans[positions >= start].sum())

    def read_table(self) -> np.ndarray:
        """A ROW for each record."""
        start = self._header.table_offset
        with self._open() as file:
            table = _read_at(file, start, self._index_offset - start)
        if zlib.crc32(table) != self._header.table_checksum:
            raise self._refuse("table")
        return np.frombuffer(table, ROW)

    def read_filter(self) -> np.ndarray:
        """The words of the filter."""
        with self._open() as file:
            words = _read_at(file, self._index_end, self._filter_end - self._index_end)
        if zlib.crc32(words) != self._header.filter_checksum:
            raise self._refuse("filter")
        return np.frombuffer(words, frames.KEY)

    def read_range(self, start: int, stop: int) -> Iterator[Record]:
        """The records from one position up to another."""
        summary = self._header.summary
        start, stop = max(start, summary.first), min(stop, summary.end)
        if start >= stop:
            return iter(())
        table = self.read_table()
        chosen = (table["position"] >= start) & (table["position"] < stop)
        return self.read_offsets(table["offset"][chosen].tolist())

    def read_positions(self, positions: Sequence[int]) -> Iterator[Record]:
        """The records at these positions, which ascend."""
        table = self.read_table()
        chosen = np.isin(table["position"], np.array(positions, table["position"].dtype))
        return self.read_offsets(table["offset"][chosen].tolist())

    def read_period(self, since: int, until: int) -> Iterator[Record]:
        """As `StoreReader.newest_spans`."""
        summary = self._header.summary
        since, until = max(since, summary.earliest_start), min(until, summary.latest_start)
        if since > until:
            return iter(())
        table = self.read_table()
        low = np.maximum(table["earliest"], np.uint64(since))
        high = np.minimum(table["latest"], np.uint64(until))
        offsets = table["offset"][low <= high]
        return self.read_offsets(offsets[::-1].tolist())

    def read_spanless(self) -> Iterator[Record]:
        """The records without spans, oldest first."""
        table = self.read_table()
        return self.read_offsets(table["offset"][table["earliest"] > table["latest"]].tolist())

    def read_newest_spanless(
        self, start: int, stop: int, keys: np.ndarray | None
    ) -> Iterator[Record]:
        """Those between two positions, newest first; optionally only with the sorted keys."""
        table = self.read_table()
        chosen = (table["position"] >= start) & (table["position"] < stop)
        offsets = table["offset"][chosen & (table["earliest"] > table["latest"])]
        if keys is not None:
            offsets = offsets[np.isin(offsets, self._find_offsets(keys))]
        return self.read_offsets(offsets[::-1].tolist())

    def read_traces(self, keys: np.ndarray) -> Iterator[Record]:
        """The records that have one of the sorted keys."""
        offsets = self._find_offsets(keys)
        return self.read_offsets(offsets) if offsets else iter(())

    def _find_offsets(self, keys: np.ndarray) -> list[int]:
        if len(keys) > len(self._fences):
            data = self._read_blocks(range(len(self._fences)))
        else:
            numbers = keys.tolist()
            data = self._read_blocks(self._choose_blocks(numbers))
            if len(numbers) == 1 and numbers[0].to_bytes(8, "little") not in data:
                return []  # NumPy would take most of the time
        entries = np.frombuffer(data, ENTRY)
        known = np.ascontiguousarray(entries["key"])
        lows, highs = np.searchsorted(known, keys), np.searchsorted(known, keys, "right")
        rows = join_ranges(lows, highs - lows)
        return sorted(set(entries["offset"][rows].tolist()))

    def read_offsets(self, offsets: Iterable[int]) -> Iterator[Record]:
        """The records at these offsets."""
        with self._open() as file:
            for offset in offsets:
                if record := frames.read_record(file, self._header.marker, offset, self._size):
                    yield record
                else:
                    self._report(f"{Path(self._path).name} is damaged at byte {offset}")

    def _choose_blocks(self, keys: list[int]) -> list[int]:
        fences = self._fences
        blocks: set[int] = set()
        for key in keys:  # the entries of one key may fill several blocks
            blocks.update(range((bisect_left(fences, key) or 1) - 1, bisect_right(fences, key)))
        return sorted(blocks)

    def _read_blocks(self, blocks: Iterable[int]) -> bytes:
        """A lookup may do this for many segments, so it avoids the cost of a file object."""
        pieces = []
        descriptor = os.open(self._path, _READ_FLAGS)
        try:
            for block in blocks:
                start = self._index_offset + block * BLOCK_BYTES
                os.lseek(descriptor, start, os.SEEK_SET)
                pieces.append(os.read(descriptor, min(BLOCK_BYTES, self._index_end - start)))
                if zlib.crc32(pieces[-1]) != self._checksums[block]:
                    raise self._refuse("index")
        finally:
            os.close(descriptor)
        return b"".join(pieces)

    def _open(self) -> BinaryIO:
        return (
            open_binary(self._path) if isinstance(self._path, Uri) else Path(self._path).open("rb")
        )

    def _refuse(self, part: str) -> DamagedIndexError:
        return DamagedIndexError(f"the segment's {part} is damaged", path=self._path)


def read_record_sizes(path: str | os.PathLike[str]) -> list[int]:
    """The bytes of each of a segment's requests when unpacked, to divide it into ranges."""
    sizes: list[int] = Segment(path, lambda _line: None).read_table()["size"].tolist()
    return sizes


@lru_cache(maxsize=1)  # the status asks about one segment again and again
def _read_span_counts(path: str, marker: bytes, end: int) -> np.ndarray:
    """Two rows: the position of each record, and its number of spans."""
    with Path(path).open("rb") as file:
        labels = (frame.label for frame in frames.scan_frames(file, marker, HEADER_BYTES, end))
        pairs = [(label.position, label.spans) for label in labels]
    return np.array(pairs, np.int64).reshape(-1, 2).T


def _read_at(file: BinaryIO, offset: int, size: int) -> bytes:
    file.seek(offset)
    return file.read(size)
