"""Jaeger's and Zipkin's spans in the order that their readers give a whole file: by resource.

All pieces are translated first, and wait in a temporary file. So no span is handed on before the
file is known to be readable, and Zipkin's shared ids are found however far apart their halves are.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from os import SEEK_END
from typing import IO, Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.pieces.content import Room
from spanproof.table import Table, views
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.identity import identify
from spanproof.table.values import pieces
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.protobuf import block

_HALF_BYTES: Final = 16  # a hash of the ids; and the row, complemented for a client


class Groups:
    """Encoded spans in a file, by resource and scope in the order of their first appearance."""

    def __init__(self, file: IO[bytes], room: Room) -> None:
        self._file, self._room = file, room
        self._places: dict[bytes, dict[bytes, array[int]]] = {}  # offsets and sizes in turn

    def add(self, wire: Wire) -> None:
        """Take the message of `Grouped`."""
        for _head, group in _fields(wire.data.tobytes(), 1):
            for resource, scoped in _fields(group, 2):
                number, _kind, _start, _begin, end = next(pieces(scoped))
                scope = scoped[:end] if number == 1 else b""
                places = self._places.setdefault(resource, {}).setdefault(scope, array("q"))
                places.append(self._file.seek(0, SEEK_END))
                places.append(self._file.write(scoped[len(scope) :]))

    def read_tables(self, *, bounded: bool) -> Iterator[Table]:
        """The spans, in tables of a piece's size."""
        for message in self._messages():
            yield Table(**collect(Wire.of([message]), bounded=bounded).batches())

    def _messages(self) -> Iterator[bytes]:
        waiting: dict[bytes, dict[bytes, list[bytes]]] = {}
        total = 0
        for resource, scopes in self._places.items():
            for scope, places in scopes.items():
                for offset, size in zip(places[::2], places[1::2], strict=True):
                    if total and total + size > self._room.target // 2:
                        yield _join(waiting)
                        total = 0
                    self._file.seek(offset)
                    spans = waiting.setdefault(resource, {}).setdefault(scope, [])
                    spans.append(self._file.read(size))
                    total += size
        yield _join(waiting)


def _fields(message: bytes, number: int) -> Iterator[tuple[bytes, bytes]]:
    """(the other field that precedes them, the content) of the fields with this number."""
    head = b""
    for own, _kind, start, begin, end in pieces(message):
        if own == number:
            yield head, message[begin:end]
        else:
            head = message[start:end]


def _join(groups: dict[bytes, dict[bytes, list[bytes]]]) -> bytes:
    """One request. Empties the groups."""
    parts = []
    for resource in list(groups):
        scopes = (block(2, b"".join([s, *spans])) for s, spans in groups.pop(resource).items())
        parts.append(block(1, b"".join([resource, *scopes])))
    return b"".join(parts)


def mark_shared(tables: Callable[[], Iterator[Table]], room: Room) -> Iterator[Table]:
    """The tables as `zipkin.reader.marked` gives them if they are one. Asks for them twice."""
    with room.open_temporary() as file:
        n = 0
        for table in tables():
            file.write(_list_halves(table, n).tobytes())
            n += len(table)
        is_shared = _find_shared(file, n, room)
    for table in tables():
        own, is_shared = is_shared[: len(table)], is_shared[len(table) :]
        dialect = table.numbers("spans", "dialect") | (own * np.uint16(Dialect.SHARED_ID))
        yield table.with_columns("spans", {"dialect": views.column(dialect)})


def _list_halves(table: Table, n_before: int) -> Int64:
    columns = *id_words(table, "spans", "trace_id").T, id_words(table, "spans", "span_id")[:, 0]
    kind, rows = table.numbers("spans", "kind"), np.arange(len(table)) + n_before
    halves = np.stack([hash_columns(*columns), np.where(kind == SpanKind.SERVER, rows, ~rows)], 1)
    return halves[np.isin(kind, (SpanKind.CLIENT, SpanKind.SERVER)) & (identify(table).key >= 0)]


def _find_shared(file: IO[bytes], n_spans: int, room: Room) -> Mask:
    """bool[n_spans]. Each pass over the file holds the halves of some of the hashes."""
    is_shared = np.zeros(n_spans, np.bool_)
    n_passes = -(-file.tell() // room.limit)
    for turn in range(n_passes):
        file.seek(0)
        kept = []
        while data := file.read(_HALF_BYTES * 2**16):
            halves = np.frombuffer(data, np.int64).reshape(-1, 2)
            kept.append(halves[halves[:, 0] % n_passes == turn])
        hashes, rows = np.concatenate(kept).T
        is_shared[rows[(rows >= 0) & np.isin(hashes, hashes[rows < 0])]] = True
    return is_shared
