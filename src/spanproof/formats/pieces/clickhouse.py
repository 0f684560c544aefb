"""ClickHouse's text exports in pieces, regrouped into the blocks of rows that a whole file has."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import TraceError
from spanproof.formats.clickhouse import blocks
from spanproof.formats.pieces.content import Content, Room
from spanproof.formats.pieces.json_text import Syntax
from spanproof.formats.pieces.piece import Piece

SYNTAX: Final = Syntax("data", b"", ", ", takes_nan=True)
_BLOCK_PIECES_MAX: Final = 16  # a block of rows cannot be cut, so it may exceed the limit


def read_csv(content: Content, log: blocks.Log, room: Room) -> Iterator[blocks.Block]:
    def read(at: int, size: int) -> Bytes:
        content.release(at)
        if content.clamp(at + size) - at > _BLOCK_PIECES_MAX * room.limit + 2**16:
            raise room.refuse("a block of rows", f"byte {at}")
        return np.frombuffer(content.read(at, size), np.uint8)

    return blocks.of_csv_windows(read, room.target // 4 + 1, log)


def read_json(pieces: Iterator[Piece], log: blocks.Log) -> Iterator[blocks.Block]:
    return blocks.of_rows(_find_rows(pieces, log))


def _find_rows(pieces: Iterator[Piece], log: blocks.Log) -> Iterator[blocks.Rows]:
    finder = blocks.RowFinder(log)
    for piece in pieces:
        data = piece.take()
        if piece.lines_before is not None:
            documents, lines = blocks.cut_lines(data)
            yield from finder.find(documents, lines + piece.lines_before)
            continue
        if (document := blocks.as_document(data)).members().broken[0]:
            try:
                blocks.refuse_json(data)
            except TraceError as error:
                raise piece.place(error) from None
        n_before = next((step for step in piece.path if isinstance(step, int)), 0)
        for rows in finder.find(document, np.array([piece.line.number if piece.line else 0])):
            numbers = rows.places.numbers + n_before
            yield rows._replace(places=replace(rows.places, numbers=numbers))
