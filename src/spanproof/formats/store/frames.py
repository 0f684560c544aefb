"""A record as bytes, the same in logs and segments.

    marker    8 bytes, drawn at random for each file, and part of the file's name
    checksum  CRC-32 of the label and the keys
    label     the numbers of `Label`, little-endian
    keys      8 bytes for each trace in the request
    payload   the request; compressed by zstd if it is shorter than the label's `size`

After damage, reading goes on at the next marker. A sender cannot know the marker, so nothing
inside a request is ever taken for a record.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from typing import BinaryIO, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import mark_changes
from spanproof.formats.store.records import SIGNALS, Record, Summary

MARKER_BYTES: Final = 8
KEY: Final = np.dtype("<u8")
_PREFIX: Final = struct.Struct("<8sI")
_LABEL: Final = struct.Struct("<4Q6I")
_HEAD_BYTES: Final = _PREFIX.size + _LABEL.size
_SEARCH_BYTES: Final = 2**20
_PROTOBUF_BYTES_MAX: Final = 2**31
MIXER: Final = np.uint64(0x9E3779B97F4A7C15)  # odd, so that multiplying by it loses nothing


class Label(NamedTuple):
    """What is known of a record without reading its payload."""

    position: int
    arrival: int
    earliest_start: int
    latest_start: int
    signal: int  # an index into SIGNALS
    spans: int
    size: int  # of the request
    n_keys: int
    payload_bytes: int
    payload_checksum: int


class Frame(NamedTuple):
    """A record's place in its file, with its label and keys, whose checksum was right."""

    offset: int
    label: Label
    keys: bytes

    @property
    def end(self) -> int:
        """The offset behind the payload."""
        return self.offset + _HEAD_BYTES + len(self.keys) + self.label.payload_bytes


def hash_trace_ids(trace_ids: bytes) -> np.ndarray:
    """The sorted, distinct keys of ids of 16 bytes each."""
    halves = np.frombuffer(trace_ids, KEY)
    keys = halves[::2] * MIXER ^ halves[1::2]
    keys.sort()
    return keys[mark_changes(keys)].astype(KEY, copy=False)


def encode_head(marker: bytes, label: Label, keys: bytes) -> bytes:
    """All of a frame that precedes its payload."""
    checked = _LABEL.pack(*label) + keys
    return _PREFIX.pack(marker, zlib.crc32(checked)) + checked


def read_frame(file: BinaryIO, marker: bytes, offset: int, size: int) -> Frame | None:
    """The frame at an offset of a file of `size` bytes, or None if no intact head is there."""
    file.seek(offset)
    head = file.read(_HEAD_BYTES)
    if len(head) < _HEAD_BYTES:
        return None
    found, checksum = _PREFIX.unpack_from(head)
    label = Label(*_LABEL.unpack_from(head, _PREFIX.size))
    if found != marker or label.n_keys * KEY.itemsize > size - offset:
        return None
    keys = file.read(label.n_keys * KEY.itemsize)
    if zlib.crc32(keys, zlib.crc32(head[_PREFIX.size :])) != checksum:
        return None
    is_possible = label.signal < len(SIGNALS) and label.size < _PROTOBUF_BYTES_MAX
    return Frame(offset, label, keys) if is_possible else None


def read_payload(file: BinaryIO, frame: Frame) -> bytes | None:
    """The payload as it is stored, or None if it is cut off or damaged."""
    file.seek(frame.end - frame.label.payload_bytes)
    payload = file.read(frame.label.payload_bytes)
    is_whole = len(payload) == frame.label.payload_bytes
    return payload if is_whole and zlib.crc32(payload) == frame.label.payload_checksum else None


def read_record(file: BinaryIO, marker: bytes, offset: int, size: int) -> Record | None:
    """The record at an offset of a file of `size` bytes, or None if it is cut off or damaged."""
    frame = read_frame(file, marker, offset, size)
    if frame is None or frame.end > size or (data := read_payload(file, frame)) is None:
        return None
    label = frame.label
    if len(data) < label.size:
        try:
            data = pa.decompress(data, label.size, "zstd", asbytes=True)
        except (OSError, pa.ArrowException):
            return None
    return Record(label.position, SIGNALS[label.signal], label.arrival, data)


def scan_frames(file: BinaryIO, marker: bytes, offset: int, size: int) -> Iterator[Frame]:
    """The frames with intact heads that lie wholly between `offset` and `size`."""
    while offset < size:
        frame = read_frame(file, marker, offset, size)
        if frame is None:
            offset = _find_marker(file, marker, offset + 1, size)
        elif frame.end > size:
            return
        else:
            yield frame
            offset = frame.end


def _find_marker(file: BinaryIO, marker: bytes, offset: int, size: int) -> int:
    for start in range(offset, size, _SEARCH_BYTES):
        file.seek(start)
        if (found := file.read(_SEARCH_BYTES + MARKER_BYTES - 1).find(marker)) >= 0:
            return start + found
    return size


def add_label(summary: Summary, label: Label) -> Summary:
    """The summary with one more record, which follows the others."""
    return Summary(
        summary.records + 1,
        summary.spans + label.spans,
        summary.first if summary.records else label.position,
        label.position + 1,
        min(summary.oldest_arrival, label.arrival) if summary.records else label.arrival,
        max(summary.newest_arrival, label.arrival),
        min(summary.earliest_start, label.earliest_start),
        max(summary.latest_start, label.latest_start),
    )
