"""Columns of ids as dense numbers, and the first row that has each key."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.table.interning import Numbering
from spanproof.table.table import Table
from spanproof.table.views import valid
from spanproof.vocabulary.otlp import Message, WireType
from spanproof.vocabulary.protobuf import read_varint

MISSING: Final = -2
SPAN_BYTES: Final = 8
_LOW: Final = 0xFFFFFFFF
_FIELDS: Final = {"trace_id": 1, "span_id": 2, "parent_span_id": 4}


class Ids:
    """One id column: those of the right length as words, raw ones by row."""

    def __init__(self, table: Table, batch: str, column: str) -> None:
        array = getattr(table, batch).column(column)
        self.width = array.type.byte_width
        self.valid = valid(array)
        data = np.frombuffer(array.buffers()[1], np.int64) if len(array) else np.zeros(0, np.int64)
        words = self.width // 8
        self.words = data[array.offset * words :][: len(array) * words]
        self.raw = raw_ids(table, batch, column)


def raw_ids(table: Table, batch: str, column: str) -> dict[int, bytes]:
    """Row → bytes of the ids in that column that are not of their length."""
    owner = Message.SPAN if batch == "spans" else Message.LINK
    wires = table.residue_of(owner, _FIELDS[column])
    # The same number with another wire type is an unknown field, and no id.
    return {row: _content(wire) for row, wire in wires.items() if wire[0] & 7 == WireType.LEN}


def _content(wire: bytes) -> bytes:
    """What a length-delimited field contains; its tag (of one byte) and length taken off."""
    return wire[read_varint(wire, 1, 11)[1] :]


def number_ids(*columns: Ids) -> list[Int32]:
    """Numbers by first appearance across the columns; −1 for those that name nobody."""
    # Nearly every span has an id of its own; traces have several spans.
    n = columns[0].valid.size
    numbering = Numbering(columns[0].width, n if columns[0].width == SPAN_BYTES else n // 16)
    numbers = [numbering.numbers(column.words, column.valid) for column in columns]
    if not any(column.raw for column in columns):
        return numbers
    odd: dict[bytes, int] = {}  # ids of another length are none of the others
    for found, column in zip(numbers, columns, strict=True):
        for row, raw in column.raw.items():
            found[row] = odd.setdefault(raw, len(numbering) + len(odd)) if any(raw) else -1
    return _by_appearance(numbers)


def _by_appearance(numbers: list[Int32]) -> list[Int32]:
    """The same numbers in the order in which they are met."""
    every = np.concatenate(numbers)
    known, first = np.unique(every, return_index=True)
    place = np.full(int(every.max(initial=-1)) + 2, -1, np.int32)
    known, first = known[known >= 0], first[known >= 0]
    place[known[np.argsort(first, kind="stable")]] = np.arange(known.size, dtype=np.int32)
    return np.split(place[every], np.cumsum([column.size for column in numbers])[:-1])


def join_halves(high: Int32, low: Int32) -> Int64:
    """Two numbers as one; −1 where either is."""
    return np.where((high < 0) | (low < 0), -1, (high.astype(np.int64) << 32) | low)


def number_pairs(a: Integers, b: Integers) -> Int64:
    """A dense number for each pair."""
    pairs = (a.astype(np.int64) << 32) | (b.astype(np.int64) & 0xFFFFFFFF)
    return np.unique(pairs, return_inverse=True)[1]


class FirstRows:
    """Key → the first row that has it.

    Two halves make a key, both dense numbers. Mostly the lower one alone tells keys apart (no
    two traces share a span id): then a table of that half answers, else a search.
    """

    def __init__(self, keys: Int64) -> None:
        self._keys = keys
        rows = np.flatnonzero(keys >= 0)[::-1].astype(np.int32)
        low = keys[rows] & _LOW
        self._table = np.full(int(low.max(initial=-1)) + 1, -1, np.int32)
        self._table[low] = rows  # the last one written, which is the first row, stays
        self._order: Int32 | None = None
        if (keys[self._table[low]] != keys[rows]).any():
            self._order = np.argsort(keys, kind="stable").astype(np.int32)
            self._keys = keys[self._order]

    def rows_of(self, keys: Int64) -> Int32:
        """int32: the first row of each key; MISSING where there is none, or the key is −1."""
        rows = np.full(keys.size, MISSING, np.int32)
        if self._order is None:
            at = np.where(keys >= 0, keys & _LOW, 0)
            hit = (at < self._table.size) & (keys >= 0)
            found = self._table[at[hit]]
            hit[hit] = (found >= 0) & (self._keys[found] == keys[hit])
            rows[hit] = self._table[at[hit]]
            return rows
        at = np.searchsorted(self._keys, keys)
        hit = (at < self._keys.size) & (keys >= 0)
        hit[hit] = self._keys[at[hit]] == keys[hit]
        rows[hit] = self._order[at[hit]]
        return rows
