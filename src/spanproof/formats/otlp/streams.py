"""A file of delimited protobuf, decoded window by window, so that it is never in memory as a whole.

Fresh memory for a large file costs about as much time as scanning it. Only requests of metrics and
logs are kept, to be decoded afterwards.
"""

from __future__ import annotations

from collections.abc import Iterator
from io import RawIOBase
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError
from spanproof.formats.framed_json import cut_off
from spanproof.formats.how import How
from spanproof.formats.otlp import frames, protobuf_reader
from spanproof.formats.otlp.columns import Columns
from spanproof.formats.otlp.signals import SIGNALS, apart
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.recognition import recognise
from spanproof.formats.source import Source, compression_of

_NO_BYTES: Final = np.zeros(0, np.uint8)
_NO_PLACES: Final = np.zeros(0, np.int64)


class Stream(NamedTuple):
    """A file that was read. The wire of its traces has no messages: they are decoded."""

    source: Source
    framing: str
    wires: dict[str, Wire]
    traces: Columns


def read_stream(path: str, how: How) -> Stream | None:
    """None if the file is something else, cannot be read, or has malformed traces.

    Raises TraceError if its last message is cut off; with `keep_going`, `left_out` says so.
    """
    try:
        with Path(path).open("rb", buffering=0) as file:
            if not (framing := _recognise_head(file)):
                return None
            windows, is_bounded = _Windows(file, framing), how.max_bytes is None
            traces = protobuf_reader.collect_windows(windows, windows.size, bounded=is_bounded)
    except OSError:
        return None
    if traces is None:
        return None
    source = Source(path=path, data=_NO_BYTES, compression="", stored_bytes=windows.size)
    if windows.offset < windows.size:
        if not how.keep_going:
            raise cut_off(windows.offset)
        source.left_out.append(cut_off(windows.offset))
    return Stream(source, framing, windows.join_wires(), traces)


def _recognise_head(file: RawIOBase) -> str:
    """The framing that the whole file would be found to have, or ""."""
    head = file.read(protobuf_reader.STRETCH_BYTES) or b""
    if head[:1] in b"\n" or compression_of(head[:4]):  # it may be one message
        return ""
    try:
        name = recognise(np.frombuffer(head, np.uint8))
    except TraceError:
        return ""
    return name if name in (frames.BE32, frames.VARINT) else ""


class _Windows:
    """Iterates over the traces of whole messages, in two buffers that take turns."""

    def __init__(self, file: RawIOBase, framing: str) -> None:
        self._file, self._framing = file, framing
        self.offset, self.size, self._n_messages = 0, file.seek(0, 2), 0
        self._traces = Wire(data=_NO_BYTES, starts=_NO_PLACES, ends=_NO_PLACES)
        self._numbers: dict[str, list[Int64]] = {signal: [_NO_PLACES] for signal in SIGNALS}
        self._kept: dict[str, list[bytes]] = {}

    def __iter__(self) -> Iterator[Wire]:
        buffers = [np.empty(protobuf_reader.STRETCH_BYTES, np.uint8) for _ in range(2)]
        while self.offset < self.size:
            self._file.seek(self.offset)
            wanted = buffers[0][: self.size - self.offset]
            if self._file.readinto(wanted.data) != wanted.size:
                raise OSError("the file has shrunk")
            window = frames.cut_whole_frames(wanted, self._framing)
            if window.starts.size:
                if (traces := self._keep_others(window)).starts.size:
                    yield traces
                    buffers.reverse()
            elif self.offset + wanted.size == self.size:
                return
            else:
                buffers[0] = np.empty(2 * wanted.size, np.uint8)

    def _keep_others(self, window: Wire) -> Wire:
        """Its traces."""
        window.notes = self._traces.notes
        wires, n = apart(window), window.starts.size
        for signal, wire in wires.items():
            numbers = np.arange(n) if wire.numbers is None else wire.numbers
            self._numbers[signal].append(numbers + self._n_messages)
            if signal != "traces":
                bounds = zip(wire.starts.tolist(), wire.ends.tolist(), strict=True)
                self._kept.setdefault(signal, []).extend(
                    wire.data[start:end].tobytes() for start, end in bounds
                )
        self.offset += int(window.ends[-1])
        self._n_messages += n
        return wires["traces"]

    def join_wires(self) -> dict[str, Wire]:
        """What `apart` gives for the whole file, without the messages of traces."""
        wires = {"traces": self._traces}
        for signal in filter(self._kept.__contains__, SIGNALS):
            wires[signal] = Wire.of(self._kept.pop(signal))
            wires[signal].ours = False
        for signal, wire in wires.items():
            if (numbers := np.concatenate(self._numbers[signal])).size < self._n_messages:
                wire.numbers = numbers
        return wires
