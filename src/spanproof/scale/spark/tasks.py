"""A task in one of Spark's Python workers: its messages as records, and its outcome.

Spark sees pairs of a key and a chunk of bytes. The high half of a key names the channel, and the
low half the receiver. A task keeps what it receives and sends in unnamed temporary files, since
Spark delivers records in any order and asks for the output only as it goes.
"""

from __future__ import annotations

import os
import pickle
import struct
import traceback
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, chdir, suppress
from functools import lru_cache
from tempfile import SpooledTemporaryFile
from typing import IO, Any, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64
from spanproof.errors import SpanproofError, UsageError
from spanproof.scale.engine import Task
from spanproof.table.hashes import hash_texts
from spanproof.version import VERSION

OUTCOMES: Final = "\0outcomes"
RESULTS: Final = "\0results"
"""The channels on which tasks answer the driver."""
_KEY: Final = struct.Struct(">q")
_HEADER: Final = struct.Struct("<qiiiq")  # channel, receiver, sender, message's number, offset
_CHUNK: Final = 2**19
_IN_MEMORY: Final = 2**22


@lru_cache(maxsize=256)
def _hash(channel: str) -> int:
    return int(hash_texts([channel])[0])


def key_range(channel: str) -> tuple[int, int]:
    """The first and last key of a channel. Another may share them: the chunks tell them apart."""
    first = (_hash(channel) >> 32 | 1) << 32  # never so small that Py4J passes an int
    return first, first + 2**31 - 1


def _to_records(channel: str, to: int, sender: int, number: int, message: Any) -> Iterator[bytes]:
    """A key and a chunk by turns, for the sender's message of that number."""
    key, data = _KEY.pack(key_range(channel)[0] + to), memoryview(message)
    for offset in range(0, max(len(data), 1), _CHUNK):
        yield key
        yield _HEADER.pack(_hash(channel), to, sender, number, offset) + data[offset:][:_CHUNK]


def join_answers(channel: str, chunks: Iterable[bytes]) -> dict[int, bytearray]:
    """By sender, its one message on this channel, from chunks in the order sent."""
    answers: defaultdict[int, bytearray] = defaultdict(bytearray)
    for chunk in chunks:
        name, _to, sender, _number, _offset = _HEADER.unpack_from(chunk)
        if name == _hash(channel):
            answers[sender] += memoryview(chunk)[_HEADER.size :]
    return dict(answers)


def describe_loss() -> UsageError:
    return UsageError(
        "Spark repeated a lost task, and it failed or gave other output than before",
        "the input must stay the same during a run; save a DataFrame that is random or limited",
    )


class Outcome(NamedTuple):
    """`sent`: by channel, (receivers, how many messages each). A large `result` is sent apart."""

    error: Exception | None = None
    sent: dict[str, tuple[Int64, Int64]] | None = None
    result: bytes | None = None
    result_bytes: int = 0


class Runner(NamedTuple):
    """What Spark applies to each partition. `expected`: by channel, each task's number of messages.

    If `streamed` names a channel, the partition holds its messages as they are, and not records.
    """

    work: bytes
    expected: dict[str, Int64]
    streamed: str | None
    result_max: int
    directory: str
    version: str = VERSION

    def run(self, number: int, chunks: Iterable[bytes]) -> Iterator[bytes]:
        with _spool() as received, _spool() as sent:
            task = _Task(number, self.expected, received, sent)
            if self.streamed:
                task.streams[self.streamed] = map(pa.py_buffer, chunks)
            else:
                task.store(chunks)
            try:
                result = self._work(task)
            except Exception as error:  # noqa: BLE001 - it is raised again on the driver
                outcome = Outcome(_make_portable(error))
            else:
                yield from task.replay()
                if len(result) > self.result_max:
                    yield from _to_records(RESULTS, 0, number, 0, result)
                small = result if len(result) <= self.result_max else None
                outcome = Outcome(None, task.count_sent(), small, len(result))
        yield from _to_records(OUTCOMES, 0, number, 0, pickle.dumps(outcome))

    def _work(self, task: _Task) -> bytes:
        if self.version != VERSION:
            raise UsageError(
                f"an executor has spanproof {VERSION}, and the driver {self.version}",
                "install the same version on every machine",
            )
        for channel, counts in self.expected.items():
            if counts[task.number] != task.count_received(channel):
                raise describe_loss()
        work: Callable[[Task], Any] = pickle.loads(self.work)  # noqa: S301 - from our driver
        with ExitStack() as stack:
            with suppress(OSError):  # relative paths are the driver's, if its folder is shared
                stack.enter_context(chdir(self.directory))
            return pickle.dumps(work(task), pickle.HIGHEST_PROTOCOL)


def _spool() -> IO[bytes]:
    directory = os.environ.get("SPARK_LOCAL_DIRS", "").partition(",")[0]
    return SpooledTemporaryFile(_IN_MEMORY, dir=directory or None)


def _make_portable(error: Exception) -> Exception:
    if not isinstance(error, SpanproofError):
        error.add_note("in a task on Spark:\n" + "".join(traceback.format_tb(error.__traceback__)))
    try:
        copy: Exception = pickle.loads(pickle.dumps(error))  # noqa: S301 - just made
    except Exception:  # noqa: BLE001 - pickling may raise anything
        return RuntimeError("".join(traceback.format_exception(error)))
    return copy


_Chunks = dict[int, tuple[int, int]]  # by offset in the message: (offset in the file, size)


class _Task:
    def __init__(
        self, number: int, reads: Iterable[str], received: IO[bytes], sent: IO[bytes]
    ) -> None:
        self.number, self._received, self._sent = number, received, sent
        self._inbox: dict[str, dict[tuple[int, int], _Chunks]] = {name: {} for name in reads}
        self._receivers: defaultdict[str, Counter[int]] = defaultdict(Counter)
        self._sizes: list[int] = []
        self.streams: dict[str, Iterator[pa.Buffer]] = {}

    def store(self, chunks: Iterable[bytes]) -> None:
        inboxes = {_hash(name): inbox for name, inbox in self._inbox.items()}
        for chunk in chunks:
            name, to, sender, number, offset = _HEADER.unpack_from(chunk)
            if to == self.number and name in inboxes:
                place = self._received.tell(), len(chunk) - _HEADER.size
                inboxes[name].setdefault((sender, number), {})[offset] = place
                self._received.write(memoryview(chunk)[_HEADER.size :])

    def count_received(self, channel: str) -> int:
        return len(self._inbox[channel])

    def size(self, channel: str) -> int:
        return sum(size for chunks in self._inbox[channel].values() for _, size in chunks.values())

    def receive(self, channel: str) -> Iterator[pa.Buffer]:
        if channel in self.streams:
            return self.streams[channel]
        return (self._load(chunks) for _, chunks in sorted(self._inbox[channel].items()))

    def _load(self, chunks: _Chunks) -> pa.Buffer:
        message = pa.allocate_buffer(sum(size for _, size in chunks.values()))
        for offset, (at, size) in chunks.items():
            self._received.seek(at)
            memoryview(message).cast("B")[offset : offset + size] = self._received.read(size)
        return message

    def send(self, channel: str, to: int, message: pa.Buffer) -> None:
        records = _to_records(channel, int(to), self.number, len(self._sizes), message)
        self._sizes += map(self._sent.write, records)
        self._receivers[channel][int(to)] += 1

    def replay(self) -> Iterator[bytes]:
        self._sent.seek(0)
        return map(self._sent.read, self._sizes)

    def count_sent(self) -> dict[str, tuple[Int64, Int64]]:
        return {
            channel: (np.array([*counts]), np.array([*counts.values()]))
            for channel, counts in self._receivers.items()
        }
