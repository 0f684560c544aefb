"""Turning a log into a segment."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import BinaryIO

import numpy as np
import pyarrow as pa

from spanproof.formats.store import disk, frames, segments
from spanproof.formats.store.damage import IntactFrames, set_aside
from spanproof.formats.store.directory import SEGMENT, parse_marker
from spanproof.formats.store.filters import build_filter
from spanproof.formats.store.records import Summary


def seal_log(path: Path, notify: Callable[[str], None]) -> None:
    """Replace a log that no longer grows by a segment.

    The log is removed last, so after a crash or an error this can be done again from the start.
    """
    if path.stat().st_size:
        source = IntactFrames(path)
        with disk.write_atomically(path.parent, path.stem + SEGMENT) as file:
            write_segment(file, parse_marker(path), source)
        for damaged in filter(None, (*source.gaps, source.tail)):
            set_aside(path, damaged, notify)
    else:
        disk.sync_directory(path.parent)  # the next log's number must outlast this one's
    path.unlink()


def write_segment(
    file: BinaryIO, marker: bytes, source: Iterable[tuple[frames.Frame, bytes]]
) -> None:
    """Write frames and their payloads as a segment."""
    summary, rows, keys, key_counts = Summary(), bytearray(), bytearray(), []
    offset = file.write(bytes(segments.HEADER_BYTES))
    for frame, stored in source:
        label, payload = _compress(frame.label, stored)
        summary = frames.add_label(summary, label)
        row = (label.position, label.earliest_start, label.latest_start, offset, label.size)
        rows += np.array(row, segments.ROW).tobytes()
        keys += frame.keys
        key_counts.append(label.n_keys)
        offset += file.write(frames.encode_head(marker, label, frame.keys) + payload)
    offsets = np.repeat(np.frombuffer(rows, segments.ROW)["offset"], key_counts)
    index = _sort_index(np.frombuffer(keys, frames.KEY), offsets)
    bloom, fences = build_filter(index["key"]), _encode_fences(index)
    file.writelines((rows, index.tobytes(), bloom, fences))
    checksums = zlib.crc32(rows), zlib.crc32(bloom)
    file.seek(0)
    file.write(segments.Header(marker, offset, *checksums, len(index), summary).encode(fences))


def _compress(label: frames.Label, payload: bytes) -> tuple[frames.Label, bytes]:
    if label.payload_bytes == label.size:
        packed = pa.compress(payload, "zstd", asbytes=True)
        if len(packed) < len(payload):
            checksum = zlib.crc32(packed)
            return label._replace(payload_bytes=len(packed), payload_checksum=checksum), packed
    return label, payload


def _sort_index(keys: np.ndarray, offsets: np.ndarray) -> np.ndarray:
    order = np.argsort(keys, kind="stable")
    index = np.empty(len(keys), segments.ENTRY)
    index["key"], index["offset"] = keys[order], offsets[order]
    return index


def _encode_fences(index: np.ndarray) -> bytes:
    step = segments.BLOCK_ENTRIES
    checksums = [zlib.crc32(index[at : at + step].tobytes()) for at in range(0, len(index), step)]
    return index["key"][::step].tobytes() + np.array(checksums, "<u4").tobytes()
