"""OTLP protobuf in pieces: whole frames, or whole fields of a message.

A message that is too large is cut between its resources, then its scopes, then its records. Each
piece gets a copy of the other fields of the messages around it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.framed_json import cut_off
from spanproof.formats.how import How
from spanproof.formats.otlp import frames
from spanproof.formats.otlp.signals import apart
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.pieces.content import END, Content, Room
from spanproof.formats.pieces.piece import Piece, Segment
from spanproof.formats.source import allowance, unzstd
from spanproof.vocabulary.protobuf import read_varint, varint

_ITEM_TAGS: Final = (0x0A, 0x12, 0x12)  # of the resources, scopes and records within a request
_HEADER_MAX: Final = 15


class _Unit(NamedTuple):
    """A frame or a field. `tag` is 0 for a frame, and −1 for the rest of what is broken."""

    begin: int
    body: int
    end: int
    tag: int


def guess_framing(head: bytes) -> str:
    """The framing of uncompressed messages, if the first is longer than `head`; else ""."""
    size, begin = read_varint(head, 0, frames.LENGTH_BYTES_MAX)
    if int.from_bytes(head[:4]) + 4 > len(head) and head[0] < 0x80 and head[4:5] == b"\n":
        return frames.BE32
    is_varint = begin > 0 and head[begin : begin + 1] == b"\n" and begin + size > len(head)
    return frames.VARINT if is_varint else ""


def _measure(head: bytes, framing: str) -> tuple[int, int, int]:
    """(tag, length of the header, length of the body); the header's is −1 if it is broken."""
    if framing == frames.VARINT:
        return 0, *read_varint(head, 0, frames.LENGTH_BYTES_MAX)[::-1]
    if framing != frames.SINGLE:
        return 0, 4 if len(head) >= 4 else -1, int.from_bytes(head[:4])
    return frames.measure_field(head, 0, len(head))


def _walk(content: Content, framing: str, at: int, end: int) -> Iterator[_Unit]:
    """The frames, or a message's fields, between two offsets."""
    while at < end and (head := content.read(at, _HEADER_MAX)):
        tag, n_header, size = _measure(head, framing)
        after = at + n_header + size
        if n_header < 0 or after > end or content.clamp(after) < after:
            yield _Unit(at, at, content.clamp(end), -1)
            return
        yield _Unit(at, at + n_header, after, tag)
        at = after


def find_cuts(content: Content, framing: str, step: int) -> list[int]:
    """Offsets between frames or resources, at least `step` apart. Reads every header."""
    cuts = [0]
    for unit in _walk(content, framing, 0, END):
        if unit.begin - cuts[-1] >= step:
            cuts.append(unit.begin)
    return cuts


def split_messages(
    content: Content, framing: str, begin: int, end: int, how: How, room: Room
) -> Iterator[tuple[Piece, Wire]]:
    """The pieces between two cuts. Each wire has its piece's bytes.

    Raises TraceError where a stream breaks off; with `keep_going`, `content.left_out` says so.
    """
    if framing == frames.SINGLE:
        return map(_as_message, _Message(content, room).split(begin, end, is_file=True))
    units = _whole_frames(content, framing, begin, end, how)
    if framing == frames.BE32_ZSTD:
        return _unpack_frames(content, units, how, room)
    return _batch_frames(content, units, room)


def _as_message(piece: Piece) -> tuple[Piece, Wire]:
    bounds = np.array([0, piece.data.size], np.int64)
    return piece, Wire(data=piece.take(), starts=bounds[:1], ends=bounds[1:])


def _whole_frames(content: Content, framing: str, at: int, end: int, how: How) -> Iterator[_Unit]:
    for unit in _walk(content, framing, at, end):
        if unit.tag >= 0:
            yield unit
        elif how.keep_going:
            content.left_out.append(cut_off(unit.begin))
        else:
            raise cut_off(unit.begin)


def _batch(units: Iterator[_Unit], room: Room) -> Iterator[list[_Unit]]:
    """Adjacent units that fill a piece. One that exceeds the limit, or is broken, is alone."""
    batch: list[_Unit] = []
    for unit in units:
        is_full = batch and unit.end - batch[0].begin > room.target
        if batch and (is_full or unit.tag < 0 or unit.begin != batch[-1].end):
            yield batch
            batch = []
        batch.append(unit)
    if batch:
        yield batch


def _batch_frames(
    content: Content, units: Iterator[_Unit], room: Room
) -> Iterator[tuple[Piece, Wire]]:
    for batch in _batch(units, room):
        begin, end = batch[0].begin, batch[-1].end
        if end - begin > room.limit:
            yield from map(_as_message, _Message(content, room).split(batch[0].body, end))
            content.release(end)
            continue
        piece = Piece.of([Segment(begin, content.read(begin, end - begin))])
        content.release(end)
        starts, ends = np.array([(unit.body, unit.end) for unit in batch], np.int64).T - begin
        yield piece, Wire(data=piece.take(), starts=starts.copy(), ends=ends.copy())


def _unpack_frames(
    content: Content, units: Iterator[_Unit], how: How, room: Room
) -> Iterator[tuple[Piece, Wire]]:
    """As for the whole file, errors within messages are placed among the unpacked bytes."""
    allowed = allowance(content.stored_bytes, how.max_bytes, most=END)
    messages: list[bytes] = []
    begin = end = 0
    for unit in units:
        message = _unpack_frame(content, unit, how, room)
        if end + len(message) > allowed:
            raise frames.unpacks_too_far(allowed, unit.body)
        if messages and end + len(message) - begin > room.target:
            yield _join_messages(messages, begin)
            begin = end
        messages.append(message)
        end += len(message)
    yield _join_messages(messages, begin)


def _unpack_frame(content: Content, unit: _Unit, how: How, room: Room) -> bytes:
    refusal = room.refuse("a compressed frame", f"byte {unit.body}")
    if unit.end - unit.body > room.limit:
        raise refusal
    stored = np.frombuffer(content.read(unit.body, unit.end - unit.body), np.uint8)
    content.release(unit.end)
    message = bytearray()
    try:
        for chunk, _at in unzstd(stored):
            message += chunk
            if len(message) > room.limit:
                break
    except TraceError as error:
        broken = TraceError(error.found, f"byte {unit.body}", error.hint)
        if not how.keep_going:
            raise broken from None
        content.left_out.append(broken)
        return b""
    if len(message) > room.limit:
        raise refusal
    return bytes(message)


def _join_messages(messages: list[bytes], offset: int) -> tuple[Piece, Wire]:
    """Empties the list."""
    wire = Wire.of(messages)
    wire.ours = False
    messages.clear()
    return Piece.of([Segment(offset, b"")]), wire


class _Around(NamedTuple):
    """A message that is being cut: its field, and its own fields before and after its items."""

    unit: _Unit
    before: list[Segment]
    after: list[Segment]


class _Message:
    """Cuts one request."""

    def __init__(self, content: Content, room: Room) -> None:
        self._content, self._room = content, room
        self._around: list[_Around] = []
        self._n_repeated = 0  # how many of those were in a piece already

    def split(self, begin: int, end: int, *, is_file: bool = False) -> Iterator[Piece]:
        for batch in _batch(_walk(self._content, frames.SINGLE, begin, end), self._room):
            yield from self._split_run(batch[0]._replace(end=batch[-1].end))
            if is_file:
                self._content.release(batch[-1].end)

    def _split_run(self, run: _Unit) -> Iterator[Piece]:
        """A run of fields. If it exceeds the limit, it is one field or is broken."""
        depth = len(self._around)
        if run.end - run.begin <= self._room.limit or run.tag < 0:
            yield self._wrap(run)
        elif depth < len(_ITEM_TAGS) - 1 and run.tag == _ITEM_TAGS[depth]:
            yield from self._split_field(run, _ITEM_TAGS[depth + 1])
        else:
            raise self._room.refuse("a field of protobuf", f"byte {run.begin}")

    def _split_field(self, field: _Unit, item_tag: int) -> Iterator[Piece]:
        around = _Around(field, [], [])
        items = self._find_items(around, item_tag)
        runs = [batch[0]._replace(end=batch[-1].end) for batch in _batch(items, self._room)]
        if not runs:
            raise self._room.refuse("a field of protobuf", f"byte {field.begin}")
        self._around.append(around)
        for run in runs:
            yield from self._split_run(run)
        self._around.pop()
        self._n_repeated = len(self._around)

    def _find_items(self, around: _Around, item_tag: int) -> Iterator[_Unit]:
        """The fields with this tag. The others are added to `around`."""
        others, size = around.before, 0
        for unit in _walk(self._content, frames.SINGLE, around.unit.body, around.unit.end):
            if unit.tag in (item_tag, -1):
                others = around.after
                yield unit
            elif (size := size + unit.end - unit.begin + _HEADER_MAX) > self._room.limit:
                raise self._room.refuse("a field of protobuf", f"byte {around.unit.begin}")
            else:
                others.append(self._segment(unit))

    def _segment(self, unit: _Unit) -> Segment:
        """Of what is broken, the beginning is enough for the decoder to say why."""
        size = min(unit.end - unit.begin, self._room.limit)
        return Segment(unit.begin, self._content.read(unit.begin, size))

    def _wrap(self, run: _Unit) -> Piece:
        segments = [self._segment(run), Segment(run.end, b"")]
        repeated = _enclose([], self._around[: self._n_repeated])
        piece = Piece.of(
            _enclose(segments, self._around, is_broken=run.tag < 0),
            repeated=b"".join(segment.data for segment in repeated),
        )
        if self._n_repeated == len(_ITEM_TAGS) - 1 and "logs" in apart(_peek(piece)):
            raise self._room.refuse("a batch of log records", f"byte {self._around[-1].unit.begin}")
        self._n_repeated = len(self._around)
        return piece


def _peek(piece: Piece) -> Wire:
    return _as_message(Piece(data=piece.data, anchors=[]))[1]


def _enclose(
    segments: list[Segment], around: list[_Around], *, is_broken: bool = False
) -> list[Segment]:
    for unit, before, after in reversed(around):
        segments = [*before, *segments, *([] if is_broken else after)]
        size = sum(len(segment.data) for segment in segments)
        segments.insert(0, Segment(unit.begin, varint(unit.tag) + varint(size)))
    return segments
