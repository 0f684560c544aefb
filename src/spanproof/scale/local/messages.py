"""Messages on disk: a task appends those of each channel to one file, and returns their index."""

from __future__ import annotations

import os
import zlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from hashlib import sha256
from itertools import groupby
from struct import Struct
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.errors import SpanproofError
from spanproof.scale.local.directory import Directory

ENTRY: Final = np.dtype(
    [
        ("to", "<i4"),
        ("sender", "<i4"),
        ("offset", "<i8"),
        ("stored", "<i8"),  # less than `size` if the message is compressed
        ("size", "<i8"),
        ("checksum", "<u4"),
    ]
)
Entries = npt.NDArray[Any]
"""An `ENTRY` for each message."""

_PACKED_ENTRY: Final = Struct("<iiqqqI")
_CODEC: Final = "lz4_raw"
_COMPRESSED_SIZES: Final = range(2**11, 2**30)
_RATIO_MAX: Final = 0.75  # with less gain, reading the whole is cheaper than decompressing
_SKIPPED: Final = 15  # messages that are stored as they are after one that did not shrink


class Inbox(NamedTuple):
    """The messages for one task. `stage` names the sender's files."""

    stage: str
    entries: Entries
    is_inherited: bool  # from a run that was killed, perhaps by a loss of power


def name_file(stage: str, owner: int | str, channel: str) -> str:
    return f"{stage}.{owner}.{_digest_channel(channel)}"


@lru_cache(maxsize=256)
def _digest_channel(channel: str) -> str:
    return sha256(channel.encode()).hexdigest()[:16]


class _Outbox:
    def __init__(self, directory: Directory, name: str, sender: int) -> None:
        self.file, self.index = directory.open(name, "wb"), bytearray()
        self._sender, self._offset, self._n_to_skip = sender, 0, 0
        self._codec = pa.Codec(_CODEC)

    def append(self, to: int, message: pa.Buffer) -> None:
        stored = message
        if self._n_to_skip:
            self._n_to_skip -= 1
        elif len(message) in _COMPRESSED_SIZES:
            stored = self._codec.compress(message)
            if len(stored) > _RATIO_MAX * len(message):
                stored, self._n_to_skip = message, _SKIPPED
        self.file.write(stored)
        self.index += _PACKED_ENTRY.pack(
            to, self._sender, self._offset, len(stored), len(message), zlib.crc32(stored)
        )
        self._offset += len(stored)


class FileTask:
    """A `Task` whose messages are in files."""

    def __init__(
        self, directory: Directory, stage: str, number: int, inboxes: Mapping[str, Inbox]
    ) -> None:
        self.number = number
        self._directory, self._stage, self._inboxes = directory, stage, inboxes
        self._outboxes: dict[str, _Outbox] = {}
        self._failure: SpanproofError | None = None

    def size(self, channel: str) -> int:
        return int(self._inboxes[channel].entries["size"].sum())

    def receive(self, channel: str) -> Iterator[pa.Buffer]:
        inbox, codec = self._inboxes[channel], pa.Codec(_CODEC)
        try:
            for sender, entries in groupby(inbox.entries.tolist(), lambda entry: entry[1]):
                descriptor = self._directory.open_to_read(name_file(inbox.stage, sender, channel))
                try:
                    for _to, _sender, offset, n_stored, size, checksum in entries:
                        stored = _read_at(descriptor, offset, n_stored)
                        if inbox.is_inherited and zlib.crc32(stored) != checksum:
                            raise EOFError  # the same answer as for a short file
                        yield codec.decompress(stored, size) if n_stored < size else stored
                finally:
                    os.close(descriptor)
        except (OSError, EOFError) as error:
            self._failure = self._directory.describe_damage()
            raise self._failure from error

    def send(self, channel: str, to: int, message: pa.Buffer) -> None:
        try:
            if channel not in self._outboxes:
                name = name_file(self._stage, self.number, channel)
                self._outboxes[channel] = _Outbox(self._directory, name, self.number)
            self._outboxes[channel].append(to, message)
        except OSError as error:
            self._failure = self._directory.explain(error)
            raise self._failure from None

    def finish(self) -> dict[str, bytes]:
        """The index of each channel that was written, as bytes.

        Raises an earlier error of the disk again, in case the work has caught it.
        """
        if self._failure:
            raise self._failure
        with self._directory.explaining_errors():
            for outbox in self._outboxes.values():
                outbox.file.flush()
        return {channel: bytes(outbox.index) for channel, outbox in self._outboxes.items()}

    def close(self) -> None:
        for outbox in self._outboxes.values():
            with suppress(OSError):  # `finish` has reported it
                outbox.file.close()


def _read_at(descriptor: int, offset: int, size: int) -> pa.Buffer:
    """Into an aligned buffer. The pages of a mapped file would count as the process's memory."""
    buffer = pa.allocate_buffer(size)
    rest = memoryview(buffer)
    while rest:
        if not (n_read := os.preadv(descriptor, [rest[: 2**30]], offset + size - len(rest))):
            raise EOFError
        rest = rest[n_read:]
    return buffer
