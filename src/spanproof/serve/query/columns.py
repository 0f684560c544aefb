"""The spans of one log or segment in columns, in memory or in a file of the index.

A file is MAGIC, a CRC-32 of all that follows it, the header's size, the header in MessagePack, and
the members one after another.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Callable, Mapping
from functools import cached_property
from pathlib import Path
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.formats.store.disk import open_private

VERSION: Final = 2  # raise it if the columns change, or the label that a span gets
MAGIC: Final = b"\x89SPANIDX"
NO_PARENT: Final = -1
ELSEWHERE: Final = -2  # the parent is in another file, or missing
TEXTS: Final = ("service", "name", "label", "peer", "host")
OPERATION: Final = np.dtype(
    [
        *((text, "<i4") for text in TEXTS),
        *(("kind", "u1"), ("status", "u1")),
        *((flag, "?") for flag in ("failed", "is_pending", "needs_trace", "is_of_ai")),
        ("is_query", "?"),
        ("hash", "<i8"),
    ]
)
"""The fields of `Operation`, and the service. Each text is a place in the list of its kind.

Equal operations have the same `hash` in all files.
"""
RECORD: Final = np.dtype([("position", "<i8"), ("arrival", "<i8"), ("end", "<i8")])
"""A record with spans. `end` is the row after its last."""
LINK: Final = np.dtype([("row", "<i8"), ("trace_id", "S16"), ("span_id", "<i8")])
"""The row of the span that has the link, and the ids of its target."""
_RECORD_TYPES: Final = {"operations": OPERATION, "records": RECORD, "links": LINK}
_PREFIX: Final = struct.Struct("<8sII")
_CHECKED_FROM: Final = 12
_BLOCK_BYTES: Final = 1 << 20


class DamagedColumnsError(OSError):
    """A file of the index is damaged, or of another version."""


class Source(msgspec.Struct, frozen=True):
    """What was indexed: the file of that number and stem, when it had so many records and spans."""

    number: int
    stem: str
    n_records: int
    n_spans: int


class Header(msgspec.Struct, frozen=True):
    """`members` has the type, the offset after the header and the size in bytes of each."""

    version: int
    source: Source
    members: dict[str, tuple[str, int, int]]


class SpanColumns:
    """One row for each span, in the order of arrival. Copies within the file have no row.

    A column is read each time it is asked for, so that holding many of these takes little memory.
    Reading raises OSError if the file has been evicted or changed.
    """

    def __init__(self, source: Source, read: Callable[[str], np.ndarray]) -> None:
        self.source, self._read = source, read

    @property
    def n_unread(self) -> int:
        """The spans of damaged records."""
        return int(self._read("n_unread")[0])

    @cached_property
    def n_traces(self) -> int:
        return self.read_trace_ids().size

    def read_operation(self) -> Integers:
        """By row: its place in `operations`."""
        return self._read("operation")

    def read_trace(self) -> Integers:
        """By row: the place of its trace's id in `read_trace_ids`."""
        return self._read("trace")

    def read_trace_ids(self) -> np.ndarray:
        """S16, distinct."""
        return self._read("trace_ids")

    def read_span_id(self) -> Int64:
        """By row: the 8 bytes of its id, as they lie in memory."""
        return self._read("span_id")

    def read_start(self) -> np.ndarray:
        """By row, uint64, as it was sent."""
        return self._read("start")

    def read_end(self) -> np.ndarray:
        """By row, uint64, as it was sent."""
        return self._read("end")

    def read_parent(self) -> Integers:
        """By row: its parent's row, NO_PARENT or ELSEWHERE."""
        return self._read("parent")

    def read_outside_parent_ids(self) -> Int64:
        """For each row whose parent is ELSEWHERE, that id."""
        return self._read("outside_parent_ids")

    def read_sent_rows(self) -> Integers | None:
        """For each span as it was sent, its row or that of its original; None without copies."""
        rows = self._read("sent_rows")
        return rows if rows.size else None

    def read_sent_ends(self) -> Int64:
        """By record: how many spans were sent in it and before it, with their copies."""
        return self._read("sent_ends")

    def read_error_keys(self) -> Integers:
        """Among the spans as they were sent: those with an attribute `error` in or around them."""
        return self._read("error_keys")

    def read_links(self) -> np.ndarray:
        """A LINK for each, in the order of the rows."""
        return self._read("links")

    @cached_property
    def records(self) -> np.ndarray:
        """A RECORD for each."""
        return self._read("records")

    @cached_property
    def operations(self) -> np.ndarray:
        """An OPERATION for each."""
        return self._read("operations")

    def read_texts(self, field: str) -> list[str]:
        """The distinct texts of one of the fields in TEXTS. No service is ""."""
        return msgspec.msgpack.decode(self._read(f"{field}_texts").data, type=list[str])

    def take_texts(self, field: str, operations: Integers) -> list[str]:
        """That text of each of these operations. The others, which may be long, are not decoded."""
        raw = msgspec.msgpack.decode(self._read(f"{field}_texts").data, type=list[msgspec.Raw])
        return [msgspec.msgpack.decode(raw[k]) for k in self.operations[field][operations].tolist()]

    def find_records(self, rows: Integers) -> np.ndarray:
        """The RECORD of each row."""
        return self.records[np.searchsorted(self.records["end"], rows, "right")]


def encode_texts(texts: list[str]) -> np.ndarray:
    """A member for `SpanColumns.read_texts`."""
    return np.frombuffer(msgspec.msgpack.encode(texts), np.uint8)


def write_columns(path: Path, source: Source, members: Mapping[str, np.ndarray]) -> None:
    """Not synced, since the checksum shows what a crash has left unwritten. Raises OSError."""
    places, offset = {}, 0
    for name, member in members.items():
        places[name], offset = (member.dtype.str, offset, member.nbytes), offset + member.nbytes
    header = msgspec.msgpack.encode(Header(VERSION, source, places))
    sized = len(header).to_bytes(4, "little") + header
    views = [memoryview(sized), *(one.view(np.uint8).data for one in members.values())]
    checksum = 0
    for view in views:
        checksum = zlib.crc32(view, checksum)
    partial = path.with_suffix(".partial")
    try:
        with open(partial, "wb", opener=open_private) as file:
            file.writelines([MAGIC, checksum.to_bytes(4, "little"), *views])
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)


class ColumnsFile:
    """Tests the whole file when it is made. Raises OSError, which may be DamagedColumnsError."""

    def __init__(self, path: Path) -> None:
        self._path, self._stamp = path, _read_stamp(path)
        with path.open("rb") as file:
            prefix = file.read(_PREFIX.size).ljust(_PREFIX.size)
            magic, expected, n_bytes = _PREFIX.unpack(prefix)
            checksum = zlib.crc32(prefix[_CHECKED_FROM:])
            while block := file.read(_BLOCK_BYTES):
                checksum = zlib.crc32(block, checksum)
            if (magic, checksum) != (MAGIC, expected):
                raise DamagedColumnsError("it is damaged")
            file.seek(_PREFIX.size)
            try:
                self.header = msgspec.msgpack.decode(file.read(n_bytes), type=Header)
            except msgspec.DecodeError:
                raise DamagedColumnsError("it is of another version") from None
        types = {name: member[0] for name, member in self.header.members.items()}
        fits = all(types.get(name) == dtype.str for name, dtype in _RECORD_TYPES.items())
        if self.header.version != VERSION or not fits:
            raise DamagedColumnsError("it is of another version")
        self._start = _PREFIX.size + n_bytes

    def is_unchanged(self) -> bool:
        try:
            return _read_stamp(self._path) == self._stamp
        except OSError:
            return False

    def read(self, name: str) -> np.ndarray:
        dtype, offset, n_bytes = self.header.members[name]
        member = np.empty(n_bytes, np.uint8)
        with self._path.open("rb") as file:
            file.seek(self._start + offset)
            if file.readinto(member.data) != n_bytes or not self.is_unchanged():
                raise DamagedColumnsError("it has changed")
        return member.view(_RECORD_TYPES.get(name, dtype))


def _read_stamp(path: Path) -> tuple[int, int, int]:
    status = path.stat()
    return status.st_ino, status.st_size, status.st_ctime_ns
