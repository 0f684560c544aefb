"""Stored cases, and how those of a trace are found.

The cases of one fault in one window are one array in one row of `occurrences`. A row for each case,
with an index by trace, would write a page for nearly every case.
"""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Iterable
from typing import Final

import numpy as np

from spanproof.arrays import Mask, Numbers, distinct, is_in

CASE: Final = np.dtype(
    [
        ("time_ns", "<i8"),
        ("trace", "S16"),
        ("span", "S8"),
        ("other_trace", "S16"),
        ("other_span", "S8"),
        ("is_counted", "?"),
    ]
)
"""The fields of `CaseRows`, with ids. A case belongs to the trace of its span at fault."""
_TRACE_ID: Final = re.compile("[0-9a-fA-F]{32}")
_ODD: Final = np.uint64(0x9E3779B97F4A7C15)
_FILTER_BITS: Final = 18
_SPARE_KEYS: Final = 100_000


def parse_ids(trace_ids: Iterable[str]) -> Numbers:
    """Without those that are no trace ids."""
    return np.frombuffer(bytes.fromhex("".join(filter(_TRACE_ID.fullmatch, trace_ids))), "S16")


def spell_ids(ids: Numbers) -> list[str]:
    text, width = ids.tobytes().hex(), 2 * ids.itemsize
    return [text[at : at + width] for at in range(0, len(text), width)]


def are_among(trace_ids: Numbers, wanted: Numbers) -> Mask:
    """`is_in`, which compares only the ids whose hashes fit."""
    fits = _filter_keys(_hash_ids(trace_ids), _hash_ids(wanted))
    if fits.any():
        fits[fits] = is_in(trace_ids[fits], wanted)
    return fits


def list_keys(*trace_ids: Numbers) -> bytes:
    """The hashes by which a row with these traces is found."""
    return distinct(_hash_ids(np.concatenate(trace_ids))).tobytes()


class CaseIndex:
    """The keys of all occurrences, in memory. A row's keys never change, and no id is used twice.

    The keys of deleted rows stay until the index has grown by half. Not thread-safe.
    """

    def __init__(self) -> None:
        self._keys, self._n_keys_max = np.zeros(0, "<u8"), 0
        self._ids, self._ends = [0], np.zeros(1, np.int64)  # by row, after an empty one

    def find_rows(self, database: sqlite3.Connection, trace_ids: Numbers) -> list[int]:
        """The ids of those that may have these traces. Some may have been deleted. O(keys)."""
        self._catch_up(database)
        wanted = _hash_ids(trace_ids)
        places = np.flatnonzero(_filter_keys(self._keys, wanted))
        places = places[is_in(self._keys[places], wanted)]
        return [self._ids[k] for k in distinct(self._ends.searchsorted(places, "right")).tolist()]

    def _catch_up(self, database: sqlite3.Connection) -> None:
        if starts_over := self._keys.size + len(self._ids) > self._n_keys_max:
            self._keys, self._ids, self._ends = self._keys[:0], [0], self._ends[:1]
        query = "SELECT id, keys FROM occurrences WHERE id > ? ORDER BY id"
        if rows := database.execute(query, self._ids[-1:]).fetchall():
            ids, keys = zip(*rows, strict=True)
            self._ids += ids
            ends = self._keys.size + np.cumsum(list(map(len, keys))) // self._keys.itemsize
            self._ends = np.append(self._ends, ends)
            self._keys = np.append(self._keys, np.frombuffer(b"".join(keys), "<u8"))
        if starts_over:
            self._n_keys_max = self._keys.size * 3 // 2 + _SPARE_KEYS


def _hash_ids(trace_ids: Numbers) -> Numbers:
    high, low = np.ascontiguousarray(trace_ids).view(">u8").reshape(-1, 2).T
    return np.asarray((high * _ODD ^ low) * _ODD, "<u8")


def _filter_keys(keys: Numbers, wanted: Numbers) -> Mask:
    """True for all wanted keys, and for a few others."""
    shift, table = np.uint64(64 - _FILTER_BITS), np.zeros(1 << _FILTER_BITS, np.bool_)
    table[wanted >> shift] = True
    return table.take((keys >> shift).view(np.int64))
