"""Many pieces of one text, not copied: cut into their members, and made Arrow columns.

The face of `kernels/cells.py`. Refuses to know what a piece means.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int64, Mask
from spanproof.kernels import cells
from spanproof.table import views


@dataclass(frozen=True, slots=True)
class Slices:
    """Piece i is `data[starts[i]:ends[i]]`, written as `kinds[i]` of `kernels.cells` says."""

    data: Bytes
    starts: Int64
    ends: Int64
    kinds: Bytes

    @classmethod
    def between(cls, data: Bytes, starts: Int64, ends: Int64) -> Slices:
        """Pieces that are to be taken as they stand."""
        return cls(data, starts, ends, np.full(starts.size, cells.BARE, np.uint8))

    @classmethod
    def of(cls, column: pa.Array) -> Slices:
        """The texts of a column; a null is empty."""
        column = column.cast(pa.large_binary())
        _valid, offsets, data = column.buffers()
        edges = np.frombuffer(offsets, np.int64)[column.offset : column.offset + len(column) + 1]
        ends = np.where(views.valid(column), edges[1:], edges[:-1])
        return cls.between(np.frombuffer(data or b"", np.uint8), edges[:-1], ends)

    @classmethod
    def concat(cls, parts: Sequence[Slices]) -> Slices:
        """One part behind the other. Parts of different texts are copied, and none may be empty."""
        if any(part.data is not parts[0].data for part in parts):
            bounds = [(int(part.starts.min()), int(part.ends.max())) for part in parts]
            data = np.concatenate([p.data[a:b] for p, (a, b) in zip(parts, bounds, strict=True)])
            shifts = np.cumsum([b - a for a, b in bounds]) - [b for _a, b in bounds]
            parts = [
                cls(data, part.starts + shift, part.ends + shift, part.kinds)
                for part, shift in zip(parts, shifts, strict=True)
            ]
        arrays = zip(*((part.starts, part.ends, part.kinds) for part in parts), strict=True)
        return cls(parts[0].data, *map(np.concatenate, arrays))

    def __len__(self) -> int:
        return self.starts.size

    def __getitem__(self, rows: Any) -> Slices:
        parts = (np.ascontiguousarray(part[rows]) for part in (self.starts, self.ends, self.kinds))
        return Slices(self.data, *parts)

    def begin_with(self, text: bytes) -> Mask:
        """bool[n]: the pieces whose first bytes are these."""
        found: Mask = self.ends - self.starts >= len(text)
        for i, byte in enumerate(text):
            found[found] = self.data[self.starts[found] + i] == byte
        return found

    def are(self, word: bytes) -> Mask:
        """bool[n]: the pieces that are these bytes."""
        found: Mask = self.ends - self.starts == len(word)
        found[found] = self[found].begin_with(word)
        return found

    def column(self, present: Mask | None = None) -> pa.Array:
        """The pieces without their escapes, as bytes; null where not `present`. O(bytes)."""
        offsets = np.empty(len(self) + 1, np.int64)
        blob = np.empty(int((self.ends - self.starts).sum()), np.uint8)
        cells.unescape(self.data, self.starts, self.ends, self.kinds, offsets, blob)
        buffers = [views.bitmap(present), pa.py_buffer(offsets), pa.py_buffer(blob)]
        return pa.Array.from_buffers(pa.large_binary(), len(self), buffers)

    def values(self) -> pa.Array:
        """The same of values: the bare word `null` is none."""
        return self.column(~self.nulls())

    def nulls(self) -> Mask:
        """bool[n]: JSON's and ClickHouse's word for no value."""
        return (self.kinds == cells.BARE) & (self.are(b"null") | self.are(b"NULL"))

    def members(self) -> Members:
        """Of pieces that are objects, lists or tuples. O(bytes)."""
        counts = np.empty(len(self), np.int64)
        total, room = int((self.ends - self.starts).sum()) // 16, -1
        while total > room:
            room = total
            edges, kinds = np.empty(4 * room, np.int64), np.empty(room, np.uint8)
            total = cells.cut_members(self.data, self.starts, self.ends, edges, kinds, counts)
        key_starts, key_ends, starts, ends = edges[: 4 * total].reshape(total, 4).T.copy()
        return Members(
            np.maximum(counts, 0),
            Slices(self.data, key_starts, key_ends, np.full(total, cells.ESCAPED, np.uint8)),
            Slices(self.data, starts, ends, kinds[:total].copy()),
            counts < 0,
        )


class Members(NamedTuple):
    """The members of n containers, one behind the other; a list's have empty keys."""

    counts: Int64  # [n]
    keys: Slices
    values: Slices
    broken: Mask  # [n]; these have none

    def columns(self, wanted: tuple[str, ...], order: list[str]) -> dict[str, pa.Array]:
        """A row for each container, and a column for each wanted name that occurs.

        An object's members go by their keys, those of a list or tuple by `order`.
        """
        owners = owners_of(self.counts)
        keys = self.keys.column().dictionary_encode()
        names = [key.decode(errors="replace") for key in keys.dictionary.to_pylist()]
        number = {name: i for i, name in enumerate(wanted)}
        numbers = np.array([number.get(name, -1) for name in names], np.int8)
        numbers = numbers[views.values(keys.indices)]
        if order and "" in names:
            listed = np.flatnonzero(self.keys.starts == self.keys.ends)
            places = listed - (np.cumsum(self.counts) - self.counts)[owners[listed]]
            by_place = np.array([*(number.get(name, -1) for name in order), -1], np.int8)
            numbers[listed] = by_place[np.minimum(places, len(order))]
        chosen = np.full((len(wanted) + 1, self.counts.size), -1, np.int64)
        chosen[numbers, owners] = np.arange(numbers.size)
        found = {}
        for name, rows in zip(wanted, chosen, strict=False):
            if (present := rows >= 0).any():
                values = self.values[np.maximum(rows, 0)]
                values.ends[~present] = values.starts[~present]
                found[name] = values.column(present & ~values.nulls())
        return found


def owners_of(counts: Int64) -> Int64:
    """For each member, the number of its container."""
    return np.repeat(np.arange(counts.size), counts)
