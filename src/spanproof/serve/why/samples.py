"""Samples of bounded size that do not depend on the order of their input.

A sample of one in n has whatever hashes to a multiple of n. Since n is a power of two, a smaller
sample is a part of every larger one.
"""

from __future__ import annotations

import zlib
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Mask
from spanproof.table.hashes import hash_columns

Ids = npt.NDArray[np.bytes_]
_ITEM_BYTES_MIN: Final = 128  # what a smaller item takes once it is decoded


def hash_ids(ids: Ids) -> Int64:
    return hash_columns(*np.ascontiguousarray(ids).view("<i8").reshape(-1, 2).T)


def look_up_ids(known: Ids, ids: Ids) -> tuple[Int64, Mask]:
    """For each id, its row among the sorted ones, and whether it is there at all."""
    if not known.size:
        return np.zeros(ids.size, np.int64), np.zeros(ids.size, np.bool_)
    rows = np.minimum(np.searchsorted(known, ids), known.size - 1)
    return rows, known[rows] == ids


class TraceSample:
    """At most `n_max` distinct trace ids."""

    def __init__(self, n_max: int) -> None:
        self.one_in, self._n_max = 1, n_max
        self._parts: list[Ids] = [np.zeros(0, "S16")]
        self._n_added = 0

    def add(self, ids: Ids) -> None:
        ids = np.unique(ids[(hash_ids(ids) % self.one_in == 0) & (ids != b"")])
        if ids.size:
            self._parts.append(ids)
            self._n_added += ids.size
        if self._n_added > self._n_max:
            self.settle()

    def settle(self) -> Ids:
        """Bring the sample within its limit, and return it sorted."""
        ids = np.unique(np.concatenate(self._parts))
        while ids.size > self._n_max:
            self.one_in *= 2
            ids = ids[hash_ids(ids) % self.one_in == 0]
        self._parts, self._n_added = [ids], 0
        return ids


class RecordSample:
    """The positions of records that together have at most `bytes_max` of wanted items."""

    def __init__(self, bytes_max: int) -> None:
        self.one_in, self._bytes_max = 1, bytes_max
        self._chosen: dict[int, tuple[int, int]] = {}  # position → hash, bytes
        self._n_bytes = 0

    def __contains__(self, position: int) -> bool:
        return position in self._chosen

    def add(self, position: int, data: bytes, n_items: int, share: float) -> None:
        """`share` of the record's `n_items` are wanted."""
        key = int(hash_columns(np.array([zlib.crc32(data)]))[0])
        if key % self.one_in:
            return
        n_bytes = int(max(len(data), n_items * _ITEM_BYTES_MIN) * share)
        self._chosen[position] = key, n_bytes
        self._n_bytes += n_bytes
        while self._n_bytes > self._bytes_max:
            self.one_in *= 2
            self._chosen = {at: e for at, e in self._chosen.items() if not e[0] % self.one_in}
            self._n_bytes = sum(size for _key, size in self._chosen.values())
