"""A file's key-value metadata: its version, and the batches that have no record to stand in.

`spanproof.table` is the layout's version, and `spanproof.table.signals` says which signals there
are (none: traces). Resources, scopes, their attributes and entity references, and residue are an
Arrow IPC stream each, base64, under `spanproof.table.<batch>`, with the signal's name before the
batch's but for traces. From layout 2 on, a large stream is compressed, behind "zstd" and its size
as 8 bytes, and `spanproof.table.bytes` is where the footer begins: a tool that rewrites the rows
may copy the footer, which then describes other rows. `spanproof.table.crc32` is the checksum of the
streams and of that number.
"""

from __future__ import annotations

import base64
import zlib
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.errors import LimitError, TraceError
from spanproof.formats.parquet.nesting import AROUND
from spanproof.formats.parquet.rows import HINT, SIGNALS, VERSION, refuse_layout
from spanproof.table import views
from spanproof.table.batches import Batches, with_column
from spanproof.table.schema import PARENTS_AROUND, TRACES, Signal

FORMAT: Final = b"spanproof.table"
CHECKSUM: Final = b"spanproof.table.crc32"
METADATA_MAX: Final = 2**29
"""Bytes of the batches in the metadata as they are stored."""
_SIGNALS: Final = b"spanproof.table.signals"
_BYTES: Final = b"spanproof.table.bytes"
_ZSTD: Final = b"zstd"
_HEADER: Final = len(_ZSTD) + 8
_COMPRESSED_FROM: Final = 2**16  # Arrow holds several copies of a footer, each time it opens a file

Metadata = dict[bytes, bytes]
Named = dict[str, pa.RecordBatch]


class Footer(NamedTuple):
    """A footer whose batches are still packed."""

    version: int
    signals: list[Signal]
    metadata: Metadata

    @property
    def unpacked_bytes(self) -> int:
        return sum(_measure(self.metadata[_key(s, b)]) for s in self.signals for b in AROUND)

    def unpack(self) -> dict[str, Named]:
        """By signal, the batches of AROUND."""
        return {s.name: {b: _unpack(self.metadata, s, b) for b in AROUND} for s in self.signals}


def pack_batches(tables: Sequence[Batches]) -> Metadata:
    """Raises LimitError where they are more than METADATA_MAX."""
    packed = {
        _key(table.signal, batch): _pack(getattr(table, batch))
        for table in tables
        for batch in AROUND
    }
    if (size := sum(map(len, packed.values()))) > METADATA_MAX:
        raise LimitError(
            f"resources, scopes and residue take {size} bytes, {METADATA_MAX} at most fit",
            hint="write protobuf (.pb) or JSON lines (.jsonl)",
        )
    return packed


def complete_footer(packed: Metadata, signals: list[Signal], offset: int) -> Metadata:
    """All keys but the version, for a footer that begins at this offset."""
    metadata = packed | {_BYTES: b"%d" % offset}
    if signals != [TRACES]:
        metadata[_SIGNALS] = ",".join(signal.name for signal in signals).encode()
    return metadata | {CHECKSUM: _checksum(metadata, signals)}


def read_footer(metadata: Metadata, offset: int) -> Footer | None:
    """The footer that begins at this offset; None if it is missing or describes other rows."""
    if not any(key.startswith(FORMAT) for key in metadata):
        return None
    if FORMAT not in metadata:
        raise TraceError("a table without its layout's version", hint=HINT)
    if metadata[FORMAT] not in [b"%d" % (n + 1) for n in range(VERSION)]:
        raise refuse_layout(metadata[FORMAT][:20].decode(errors="replace"))
    version = int(metadata[FORMAT])
    if version > 1 and not any(key.startswith(FORMAT + b".") for key in metadata):
        return None
    signals = _signals(metadata)
    for signal in signals:
        for batch in AROUND:
            if _key(signal, batch) not in metadata:
                raise TraceError(f"a table without its {batch}", hint=HINT)
    if metadata.get(CHECKSUM) != _checksum(metadata, signals):
        raise TraceError("a table whose resources or scopes were changed", hint=HINT)
    if version > 1 and metadata.get(_BYTES) != b"%d" % offset:
        return None
    return Footer(version, signals, metadata)


def add_around(signal: Signal, own: Named, around: Named, before: dict[str, int]) -> Named:
    """The batches of some consecutive records, with those rows of `around` that they need.

    `before` says how many rows of each of their own batches precede them. Requests count from 0.
    """
    ranges = {name: (before[name], before[name] + len(own[name])) for name in before}
    scopes = views.values(own[signal.records].column("scope"))
    ranges["scopes"] = (int(scopes[0]), int(scopes[-1]) + 1)
    resources = views.values(around["scopes"].column("resource"))
    if not 0 <= scopes[0] <= scopes[-1] < resources.size:
        raise ValueError(f"{signal.records}.scope does not ascend within scopes")
    ranges["resources"] = (int(resources[scopes[0]]), int(resources[scopes[-1]]) + 1)
    first = around["resources"][slice(*ranges["resources"])]
    found = own | {
        signal.records: _shift(own[signal.records], "scope", scopes[0]),
        "resources": _shift(first, "request", views.values(first.column("request"))[0]),
    }
    for name, (column, parent) in PARENTS_AROUND.items():
        if name not in ranges:
            start, end = np.searchsorted(views.values(around[name].column(column)), ranges[parent])
            ranges[name] = (int(start), int(end))
        found[name] = _shift(around[name][slice(*ranges[name])], column, ranges[parent][0])
    bounds = np.zeros((2, 256), np.int32)
    for owner, batch in signal.owners.items():
        bounds[:, owner] = ranges.get(batch or "", (0, 0))
    residue = around["residue"]
    starts, ends = bounds[:, views.values(residue.column("owner"))]
    rows = views.values(residue.column("row"))
    kept = views.column((starts <= rows) & (rows < ends))
    return found | {"residue": _shift(residue, "row", starts).filter(kept)}


def _shift(batch: pa.RecordBatch, column: str, by: int | np.ndarray) -> pa.RecordBatch:
    return with_column(batch, column, views.column(views.values(batch.column(column)) - by))


def _signals(metadata: Metadata) -> list[Signal]:
    names = metadata.get(_SIGNALS, b"traces").decode(errors="replace").split(",")
    if [name for name in SIGNALS if name in names] != names:
        raise TraceError(f"a table of unknown signals: {','.join(names)[:40]!r}", hint=HINT)
    return [SIGNALS[name] for name in names]


def _key(signal: Signal, batch: str) -> bytes:
    of = "" if signal is TRACES else f"{signal.name}."
    return f"spanproof.table.{of}{batch}".encode()


def _checksum(metadata: Metadata, signals: list[Signal]) -> bytes:
    """CRC 32 of the stored batches in their order: pages have their own, the footer none."""
    crc = 0
    for signal in signals:
        for batch in AROUND:
            crc = zlib.crc32(metadata[_key(signal, batch)], crc)
    return b"%08x" % zlib.crc32(metadata.get(_BYTES, b""), crc)


def _pack(batch: pa.RecordBatch) -> bytes:
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, batch.schema) as stream:
        stream.write_batch(batch)
    if (data := sink.getvalue()).size >= _COMPRESSED_FROM:
        data = _ZSTD + data.size.to_bytes(8) + pa.compress(data, "zstd", asbytes=True)
    return base64.b64encode(data)


def _measure(packed: bytes) -> int:
    """The size of the stream."""
    header = base64.b64decode(packed[: _HEADER * 4 // 3])
    return (
        int.from_bytes(header[len(_ZSTD) :]) if header.startswith(_ZSTD) else len(packed) * 3 // 4
    )


def _unpack(metadata: Metadata, signal: Signal, name: str) -> pa.RecordBatch:
    data = base64.b64decode(packed := metadata[_key(signal, name)], validate=True)
    if data.startswith(_ZSTD):
        data = pa.decompress(data[_HEADER:], _measure(packed), "zstd")
    with pa.ipc.open_stream(data) as stream:
        if not stream.schema.equals(signal.schemas[name]):
            raise TraceError(f"a table with other columns in its {name}", hint=HINT)
        batch = stream.read_next_batch()
    batch.validate(full=True)
    return batch
