"""Tables of traces, metrics and logs as OTLP/JSON: one document, or one for each request.

A table is encoded as protobuf, which `json_texts` spells. Fields are in the order of their numbers.
"""

from __future__ import annotations

from collections.abc import Iterator
from io import BytesIO
from itertools import chain
from typing import BinaryIO

import numpy as np

from spanproof.formats.otlp.json_texts import Speller
from spanproof.formats.otlp.protobuf_writer import Messages, check_size
from spanproof.table.batches import Batches
from spanproof.table.values import python_value
from spanproof.vocabulary.otlp import Message


def write_json(table: Batches, out: BinaryIO, *others: Batches) -> None:
    """One document with the rows of every request, UTF-8, no line end.

    `others` are of other signals: each has a key of its own, if it has any row.
    Raises LimitError for a record larger than a protobuf message may be, TraceError for a
    nested value that is none. O(rows + bytes).
    """
    tables = _drop_empty(table, *others)
    _write_document([_write_requests(each, None) for each in tables], tables[0], out)


def write_json_lines(table: Batches, out: BinaryIO, *others: Batches) -> None:
    """One document and line for each request number, in order, as `write_json` has it."""
    tables = _drop_empty(table, *others)
    n_lines = max(each.n_requests for each in tables)
    signals = [_write_requests(each, n_lines) for each in tables]
    for _line in range(n_lines):
        _write_document(signals, tables[0], out)
        out.write(b"\n")


def _drop_empty(*tables: Batches) -> list[Batches]:
    return [table for table in tables if table.resources.num_rows] or [tables[0]]


def _write_document(signals: list[Iterator[bytes]], first: Batches, out: BinaryIO) -> None:
    """One object with the keys of the next request of each signal."""
    separator = b"{"
    for pieces in signals:
        piece = next(pieces)
        if piece == b"{":  # a piece ended here, so that it is not known yet whether a key follows
            piece += next(pieces)
        if piece == b"{}\n":
            continue
        out.write(separator)
        separator, piece = b",", piece[1:]
        while not piece.endswith(b"\n"):
            out.write(piece)
            piece = next(pieces)
        out.write(piece.removesuffix(b"}\n"))
    if separator == b"{":  # the key of an empty list still tells a reader the format
        out.write(b'{"%b":[]' % first.signal.fields[Message.TRACES][0].name.encode())
    out.write(b"}")


def _write_requests(table: Batches, n_requests: int | None) -> Iterator[bytes]:
    """A line for each of so many requests, or else one for all rows, in pieces of lines."""
    for name, schema in table.signal.schemas.items():
        if "ser" in schema.names:  # these encodings are copied unread, and a file may be damaged
            for wire in getattr(table, name)["ser"].drop_null().unique().to_pylist():
                python_value(wire)
    messages = Messages(table)
    for rows in (messages.resources, messages.scopes, messages.records):
        check_size(int(rows.sizes.max(initial=0)))
    sizes = np.zeros(n_requests or 1, np.int64)
    np.add.at(sizes, np.minimum(messages.numbers, sizes.size - 1), messages.requests.sizes)
    ends, speller = np.cumsum(sizes), Speller(table.signal.fields)
    chunks = speller.write_chunks(messages.written(), ends - sizes, ends, Message.TRACES)
    return chain.from_iterable(map(BytesIO, chunks))
