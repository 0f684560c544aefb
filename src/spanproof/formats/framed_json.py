"""JSON messages, each behind its length in four bytes and perhaps compressed by itself, as lines.

The Collector's `file` exporter writes JSON so with `compression: zstd`, and without compression if
`format: proto` has an `encoding` that makes JSON. Like gzip, this is only a way to store a text:
message n becomes line n. Refuses to know the format of the JSON.

Source: Collector contrib, exporter/fileexporter, file_writer.go and marshaller.go.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from io import RawIOBase
from typing import Final

from spanproof.errors import TraceError

Read = Callable[[int, int], bytes]
"""Returns so many bytes from an offset on; fewer only at the end."""

_ZSTD: Final = b"\x28\xb5\x2f\xfd"
_OPENING: Final = re.compile(rb'\{\s*+["}]|\[\s*+[{\]]')
_LENGTH_BYTES: Final = 4
_FIRST_LENGTH_MAX: Final = 2**27  # four bytes of text, or of one protobuf message, spell more
_OPENING_BYTES: Final = 64
_TRIED_MAX: Final = 8  # messages, since the first ones may be damaged
_CHUNK: Final = 2**20
_KEEP_GOING: Final = "--keep-going checks the other messages"


def recognise_compression(read: Read) -> str | None:
    """How the messages are compressed: "zstd" or "". None if the bytes are not such a file."""
    begin, end = _locate_message(read, 0)
    if not 0 < end - begin < _FIRST_LENGTH_MAX:
        return None
    if not _is_compressed(read, begin):
        return "" if _OPENING.match(read(begin, _OPENING_BYTES)) else None
    for _ in range(_TRIED_MAX):
        try:
            opening = next(_read_chunks(read, begin, end, _OPENING_BYTES), b"")
        except TraceError:
            begin, end = _locate_message(read, end)
        else:
            return "zstd" if _OPENING.match(opening) else None
    return None


def unpack_lines(read: Read, left_out: list[TraceError] | None) -> Iterator[tuple[bytes, int]]:
    """(piece of the text, offset reached in the file). Memory is bounded, whatever the messages.

    Raises TraceError where the file is cut off. It does so for a broken message too, unless there
    is `left_out` to take the error.
    """
    at = 0
    while read(at, 1):
        begin, end = _locate_message(read, at)
        if not read(end - 1, 1):
            raise cut_off(at)
        try:
            yield from ((piece, begin) for piece in _read_line(read, begin, end))
        except TraceError as error:
            if left_out is None:
                raise
            left_out.append(TraceError(error.found, error.place))
            yield b"\n", begin
        at = end


def cut_off(at: int) -> TraceError:
    """The error for a frame that begins there, and ends beyond the file."""
    hint = "--keep-going checks the messages before it"
    return TraceError("the stream is cut off within a message", f"byte {at}", hint)


def _locate_message(read: Read, at: int) -> tuple[int, int]:
    """Where the message begins and ends whose length stands at this offset."""
    begin = at + _LENGTH_BYTES
    return begin, begin + int.from_bytes(read(at, _LENGTH_BYTES))


def _is_compressed(read: Read, begin: int) -> bool:
    return read(begin, len(_ZSTD)) == _ZSTD


def _read_line(read: Read, begin: int, end: int) -> Iterator[bytes]:
    """The last chunk waits for zstd's checksum, so that a damaged message is never whole JSON."""
    chunks = (chunk.replace(b"\n", b" ") for chunk in _read_chunks(read, begin, end, _CHUNK))
    waiting = next(chunks, b"")
    if waiting and not _OPENING.match(waiting):
        raise TraceError("a message among those of JSON is not JSON", f"byte {begin}", _KEEP_GOING)
    for chunk in chunks:
        yield waiting
        waiting = chunk
    yield waiting + b"\n"


def _read_chunks(read: Read, begin: int, end: int, size: int) -> Iterator[bytes]:
    """A message's unpacked bytes."""
    import pyarrow as pa

    stored, is_compressed = _Range(read, begin, end), _is_compressed(read, begin)
    try:
        with pa.CompressedInputStream(stored, "zstd") if is_compressed else stored as stream:
            while chunk := stream.read(size):
                yield chunk
    except OSError as error:
        found = f"broken or cut off zstd data ({error})"
        raise TraceError(found, f"byte {begin}", _KEEP_GOING) from None


class _Range(RawIOBase):
    """The bytes between two offsets, as a file."""

    def __init__(self, read: Read, begin: int, end: int) -> None:
        self._read, self._at, self._end = read, begin, end

    def readable(self) -> bool:
        return True

    def read(self, size: int = -1, /) -> bytes:
        rest = self._end - self._at
        data = self._read(self._at, rest if size < 0 else min(size, rest))
        self._at += len(data)
        return data
