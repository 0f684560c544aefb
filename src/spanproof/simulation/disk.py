"""A node's disk: a log of records, of which a crash keeps what was synced and some of the rest.

The unsynced tail is framed as a log file would be, damaged, and read back. A frame's checksum
covers its number, so that a torn frame, or one after a hole, ends the log (Pillai et al. 2014).
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Hashable, Sequence
from typing import Final, NamedTuple

from spanproof.simulation.streams import Stream

SURVIVALS: Final = ("none", "prefix", "torn", "subset")
_HEADER: Final = struct.Struct("<II")  # length, checksum


class _Rename(NamedTuple):
    """A new file with these records takes the old one's place, once the directory is synced."""

    records: tuple[Hashable, ...]


class Disk:
    """With `lying`, fsync returns and keeps nothing."""

    def __init__(self) -> None:
        self.records: list[Hashable] = []
        self.tail: list[Hashable] = []
        self.lying = False

    def rewrite(self, records: Sequence[Hashable]) -> None:
        self.tail.append(_Rename(tuple(records)))

    def sync(self) -> None:
        if not self.lying:
            self._keep(len(self.tail))

    def crash(self, survival: str, draw: int) -> None:
        """Of the tail survives nothing, a prefix, a prefix and a torn record, or any subset."""
        stream, frames = Stream(draw, "crash"), list(map(_frame, enumerate(self.tail)))
        n = 0 if survival == "none" else stream.below(len(frames) + 1)
        written = frames[:n]
        if survival == "torn" and n < len(frames):
            written.append(frames[n][: stream.below(len(frames[n]))].ljust(len(frames[n]), b"\xff"))
        elif survival == "subset":
            written = [frame for frame in frames if stream.below(2)]
        self._keep(n_intact(b"".join(written)))

    def _keep(self, n: int) -> None:
        for record in self.tail[:n]:
            if isinstance(record, _Rename):
                self.records = list(record.records)
            else:
                self.records.append(record)
        self.tail.clear()


def _frame(numbered: tuple[int, Hashable]) -> bytes:
    number, record = numbered
    payload = ascii(record).encode()
    return _HEADER.pack(len(payload), zlib.crc32(payload, number)) + payload


def n_intact(data: bytes) -> int:
    """How many frames stand at the beginning, whole and in order."""
    n = at = 0
    while at + _HEADER.size <= len(data):
        length, checksum = _HEADER.unpack_from(data, at)
        at += _HEADER.size + length
        if at > len(data) or zlib.crc32(data[at - length : at], n) != checksum:
            break
        n += 1
    return n
