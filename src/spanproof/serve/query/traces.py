"""Whole traces by their ids: cut out of the store's records, and decoded."""

from __future__ import annotations

import heapq
import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import groupby, takewhile
from operator import attrgetter
from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Int64, Mask, look_up
from spanproof.errors import LimitError
from spanproof.formats.how import How
from spanproof.formats.otlp.outline import Outline, read_outline, select_items
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.reading import read_wires
from spanproof.formats.source import Source
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.table import Table

if TYPE_CHECKING:
    from spanproof.table.mixed import Mixed

_UNLIMITED: Final = sys.maxsize


@dataclass(frozen=True, eq=False)
class Piece:
    """What one record has of the wanted traces. To free the record, keep only `data`.

    - `record`: with its signal, position and arrival.
    - `outline`: of the whole record.
    - `traces`: for each item of the record, the index of its trace among the wanted ids, or -1.
    """

    record: Record
    outline: Outline
    traces: Int64

    @cached_property
    def is_wanted(self) -> Mask:
        return self.traces >= 0

    @cached_property
    def data(self) -> bytes:
        """A request of the wanted items, which is cut only when it is asked for."""
        return self.cut(self.is_wanted)

    def cut(self, keep: Mask) -> bytes:
        """A request of any items of the record; empty without one."""
        if not keep.any():
            return b""
        data = self.record.data
        return data if keep.all() else select_items(data, self.outline, keep)


def fetch_traces(
    reader: StoreReader,
    trace_ids: Sequence[bytes] | np.ndarray,
    *,
    with_logs: bool = False,
    stop: int | None = None,
    also: Iterable[Record] | None = None,
    joined_bytes: int = 0,
    bytes_max: int = _UNLIMITED,
    items_max: int = _UNLIMITED,
) -> Iterator[Piece]:
    """A piece for each record that has items of these traces, oldest first.

    - `trace_ids`: 16 bytes each, in any order. Of equal ones, `Piece.traces` names the first.
    - `stop`: only records before this position.
    - `also`: further records in the same order, of any signal. With it, every record that is
      read gives a piece, even one without a wanted item.
    - `joined_bytes`: join records up to this size, which is faster if they are small.
      Such a record has the position and the arrival of its last part.

    Raises LimitError instead of the piece that exceeds a limit; TraceError, OSError.
    O(bytes of the records that are read + their items * log(ids)).
    """
    if isinstance(trace_ids, np.ndarray):
        given = np.ascontiguousarray(trace_ids).view("S16")
    else:
        given = np.array(trace_ids, "S16")
    ids, indices = np.unique(given, return_index=True)
    indices[ids == b""] = -1  # as in an outline, these zeros stand for no trace
    keys = ids.view("V16").tolist()
    records: Iterator[Record]
    records = (each for each in reader.find(keys) if with_logs or each.signal == "traces")
    if also is not None:
        by_position = attrgetter("position")
        merged = heapq.merge(records, also, key=by_position)
        records = (next(same) for _position, same in groupby(merged, by_position))
    if stop is not None:
        records = takewhile(lambda record: record.position < stop, records)
    n_bytes = n_items = 0
    for record in _join(records, joined_bytes) if joined_bytes else records:
        outline = read_outline(record.signal, record.data, bounded=False)
        piece = Piece(record, outline, look_up(ids, indices, outline.trace_ids))
        n_wanted = int(np.count_nonzero(piece.is_wanted))
        n_items += n_wanted
        n_bytes += len(piece.data) if bytes_max < _UNLIMITED else 0
        if n_items > items_max:
            raise LimitError(f"the traces have over {items_max:,} spans and log records")
        if n_bytes > bytes_max:
            raise LimitError(f"the traces have over {bytes_max >> 20} MiB")
        if n_wanted or also is not None:
            yield piece


def _join(records: Iterable[Record], bytes_max: int) -> Iterator[Record]:
    """Requests of one signal behind each other are one request."""
    for _signal, of_signal in groupby(records, attrgetter("signal")):
        batch: list[Record] = []
        size = 0
        for record in of_signal:
            if batch and size + len(record.data) > bytes_max:
                yield _merge(batch)
                batch, size = [], 0
            batch.append(record)
            size += len(record.data)
        yield _merge(batch)


def _merge(records: list[Record]) -> Record:
    return records[-1]._replace(data=b"".join([record.data for record in records]))


def decode_requests(requests: list[bytes]) -> Table:
    """Requests of spans as one table, with their copies. Raises TraceError.

    The bound on rows was checked for each stored request, and does not hold for their sum.
    """
    return Table(**collect(Wire.of(requests), bounded=False).batches())


def decode_signals(
    messages: list[tuple[str, bytes]], *, keep_going: bool = False
) -> tuple[Mixed, int]:
    """Requests with their signals → (a table for each signal, the number of unreadable parts).

    Empties the list, to free its memory. Raises TraceError, unless it is to keep going.
    """
    wires = {
        signal: replace(Wire.of([data for of, data in messages if of == signal]), ours=False)
        for signal in sorted({"traces", *(signal for signal, _data in messages)})
    }
    messages.clear()
    source = Source(path="store", data=np.zeros(0, np.uint8), compression="", stored_bytes=0)
    how = How(max_bytes=_UNLIMITED, keep_going=keep_going)  # each was bounded when it was received
    reading = read_wires(source, "otlp-protobuf", wires, how)
    return reading.mixed, len(reading.left_out)
