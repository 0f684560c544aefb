"""Finds the messages of a channel by receiver.

Every task may send to every other, so the entries grow with the square of the number of parts.
They are therefore kept on disk, in runs that are each sorted by receiver.
"""

from __future__ import annotations

import os
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.scale.local.directory import Directory
from spanproof.scale.local.messages import ENTRY, Entries

_RUN_BYTES: Final = 2 * 10**6


class Index:
    """Add the entries in the order of their senders, flush, and then find them."""

    def __init__(self, directory: Directory, name: str) -> None:
        self._directory, self._name = directory, name
        self._pending, self._size = bytearray(), 0
        self._runs: list[tuple[int, Int32]] = []  # its offset, and each receiver's first entry

    def add(self, entries: bytes) -> None:
        self._pending += entries
        if len(self._pending) >= _RUN_BYTES:
            self.flush()

    def flush(self) -> None:
        if not self._pending:
            return
        entries, self._pending = np.frombuffer(self._pending, ENTRY), bytearray()
        if not self._runs:  # a run that was killed may have left one
            self._directory.delete([self._name])
        with self._directory.explaining_errors(), self._directory.open(self._name, "ab") as file:
            file.write(entries[np.argsort(entries["to"], kind="stable")].tobytes())
        starts = np.append(0, np.cumsum(np.bincount(entries["to"]))).astype(np.int32)
        self._runs.append((self._size, starts))
        self._size += entries.nbytes

    def find(self, receiver: int) -> Entries:
        """The entries of its messages: by sender, then in the order sent."""
        if self._directory.measure(self._name) != self._size:
            raise self._directory.describe_damage()
        found = bytearray()
        with self._directory.explaining_errors(), self._directory.open(self._name, "rb") as file:
            for offset, starts in self._runs:
                if receiver + 1 < starts.size:
                    low, high = (ENTRY.itemsize * int(starts[receiver + k]) for k in (0, 1))
                    found += os.pread(file.fileno(), high - low, offset + low)
        return np.frombuffer(found, ENTRY)
