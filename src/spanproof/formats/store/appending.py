"""The log that is being written."""

from __future__ import annotations

import errno
import os
import zlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from spanproof.formats.store import disk, frames
from spanproof.formats.store.directory import PROBE, list_names, name_log, parse_names
from spanproof.formats.store.inventory import record_written
from spanproof.formats.store.records import POSITIONS_PER_FILE, SIGNALS, Summary
from spanproof.formats.store.retention import PROBE_BYTES

if TYPE_CHECKING:
    from spanproof.formats.otlp.outline import Outline


class Entry(NamedTuple):
    """A request that has no position yet."""

    signal: int
    spans: int
    earliest_start: int
    latest_start: int
    keys: bytes
    data: bytes


def make_entry(signal: str, data: bytes, outline: Outline) -> Entry:
    """The request with what the indexes need of it."""
    keys = frames.hash_trace_ids(outline.trace_ids.tobytes()).tobytes()
    if signal == "traces" and outline.count:
        earliest, latest = int(outline.starts.min()), int(outline.starts.max())
        return Entry(SIGNALS.index(signal), outline.count, earliest, latest, keys, data)
    never = Summary()
    return Entry(SIGNALS.index(signal), 0, never.earliest_start, never.latest_start, keys, data)


class OpenLog:
    """A new log with the next number. Its name is durable before anything is written.

    No log is ever opened for appending a second time, after a crash or an error, so a position
    that a reader has seen cannot come to mean another record.
    """

    def __init__(self, directory: Path) -> None:
        listing = parse_names(list_names(directory))
        number = max(
            listing.evicted.end // POSITIONS_PER_FILE,
            max(listing.files, default=0) + 1,
            *(numbers.stop for numbers in listing.written),
        )
        self._directory, self.number, self._is_recorded = directory, number, False
        self._marker = os.urandom(frames.MARKER_BYTES)
        self._position = number * POSITIONS_PER_FILE
        self.size = 0  # of what is durable
        path = directory / name_log(number, self._marker)
        self._file = open(path, "xb", buffering=0, opener=disk.open_private)  # noqa: SIM115 - `close`
        try:
            disk.sync_directory(directory)
        except OSError:
            self.close()
            raise

    def append(self, entries: Sequence[tuple[int, Entry]]) -> None:
        """Write entries with their arrival times, and sync once. After an error, only close."""
        pieces = []
        for arrival, entry in entries:
            label = frames.Label(
                position=self._position,
                arrival=arrival,
                earliest_start=entry.earliest_start,
                latest_start=entry.latest_start,
                signal=entry.signal,
                spans=entry.spans,
                size=len(entry.data),
                n_keys=len(entry.keys) // frames.KEY.itemsize,
                payload_bytes=len(entry.data),
                payload_checksum=zlib.crc32(entry.data),
            )
            pieces += [frames.encode_head(self._marker, label, entry.keys), entry.data]
            self._position += 1
        try:
            disk.write_all(self._file.fileno(), pieces)
            disk.sync_file(self._file.fileno())
        except OSError:
            with suppress(OSError):
                self._file.truncate(self.size)
            raise
        if not os.fstat(self._file.fileno()).st_nlink:
            raise OSError(errno.ENOENT, "the open log was deleted")
        self.size += sum(map(len, pieces))
        if not self._is_recorded:
            with suppress(OSError):  # the records are safe, and the next write tries again
                record_written(self._directory, self.number)
                self._is_recorded = True

    def close(self) -> None:
        """Close the file. All that was acknowledged is durable already."""
        with suppress(OSError):
            self._file.close()


def probe_disk(directory: Path) -> None:
    """Raise OSError unless a new file of some size can be made durable."""
    path = directory / PROBE
    try:
        with open(path, "wb", opener=disk.open_private) as file:
            file.write(os.urandom(PROBE_BYTES))  # zeros take no room where files are compressed
            file.flush()
            disk.sync_file(file.fileno())
        disk.sync_directory(directory)
    finally:
        path.unlink(missing_ok=True)
