"""A share of a file → readings of bounded size, with the records in the order of `read_file`."""

from __future__ import annotations

import pickle
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from typing import Final

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import NotATraceError, TraceError
from spanproof.formats import readers
from spanproof.formats.damage import classify_refusal
from spanproof.formats.how import How
from spanproof.formats.json_values import BrokenTextError
from spanproof.formats.otlp import frames
from spanproof.formats.otlp.signals import apart
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.pieces import protobuf
from spanproof.formats.pieces.content import END, Content, Room, open_content
from spanproof.formats.pieces.json_text import Splitter, Syntax, has_lines
from spanproof.formats.pieces.piece import Piece, shift_lines
from spanproof.formats.pieces.shares import (
    OTLP_JSON,
    OTLP_LINES,
    PARQUET,
    Share,
    read_head,
    recognise_head,
)
from spanproof.formats.pieces.summary import Ending, Summary
from spanproof.formats.reading import Reading
from spanproof.formats.source import Source, compression_of
from spanproof.table import Table
from spanproof.table.identity import raw_ids
from spanproof.table.mixed import Mixed
from spanproof.vocabulary.dialects import Dialect

# The records of one batch of logs stay together, since their order is judged.
_OTLP: Final = Syntax(
    r"(resource|scope|instrumentation_?[lL]ibrary)_?([sS]pans|[mM]etrics|[lL]ogs)"
    r"|batches|trace|spans|metrics",
    b'{"resourceSpans":[]}\n',
    ": ",
    is_otlp=True,
)
_ANSWER_HEAD: Final = 256
_EMPTY_ANSWERS: Final = {  # of Jaeger's API v3 and of Tempo
    b'"result"': b'{"result":{"resourceSpans":[]}}\n',
    **dict.fromkeys((b'"trace"', b'"batches"'), b'{"trace":{"resourceSpans":[]}}\n'),
}
_GROUPED: Final = {
    "jaeger": Syntax("data|spans", b"[]\n", ", "),
    "zipkin": Syntax("", b"[]\n", ", "),
}
_STREAMS: Final = (OTLP_LINES, frames.BE32, frames.VARINT, frames.BE32_ZSTD)


def read_share(name: str, path: str, share: Share, how: How, room: Room) -> Iterator[Reading]:
    """The readings of the file at `path`, which is called `name`.

    A small file gives the one reading of `read_file`. Otherwise an `Ending` comes last. Raises as
    `read_file` does, and LimitError for what is too large and cannot be cut. With `keep_going`, an
    error after the first records ends the share, and is left out.
    """
    try:
        with open_content(path, how, room) as content:
            yield from _Reader(name, content, share, how, room).read()
    except TraceError as error:
        raise error.within(name) from None


class _Reader:
    def __init__(self, name: str, content: Content, share: Share, how: How, room: Room) -> None:
        self._name, self._content, self._share = name, content, share
        self._how, self._room = how, room
        self._format, self._summary = share.format, Summary()
        self._begin = 0  # of the share's first line
        self._splitter: Splitter | None = None

    def read(self) -> Iterator[Reading]:
        content, room = self._content, self._room
        if not self._format:
            fits = content.clamp(room.limit + 1) <= room.limit
            is_small = content.clamp(room.target + 1) <= room.target
            if fits and ((is_small and not self._is_packed()) or not self._recognise_stream()):
                yield self._read_whole()
                return
            self._format = self._format or self._recognise_large()
        if not self._format:
            raise room.refuse("this kind of file")
        has_begun = bool(self._share.format)
        try:
            for held in self._read_tables():
                has_begun = True
                self._summary.signals += readers.count_signals(held)
                yield replace(Reading.of(held), path=self._name, format=self._format)
                del held
        except TraceError as error:
            self._stop(error, has_begun=has_begun)
        yield self._end()

    def _is_packed(self) -> bool:
        """Whether its parts are compressed, so that its size says little."""
        head = self._content.read(0, 8)
        return head.startswith(b"PAR1") or compression_of(head[4:]) == "zstd"

    def _recognise_large(self) -> str:
        try:
            return recognise_head(self._content, self._how)
        except NotATraceError as error:
            head = np.frombuffer(read_head(self._content), np.uint8)
            raise classify_refusal(error, self._make_source(head)) from None

    def _recognise_stream(self) -> bool:
        """Whether a file that could be read whole is better read in pieces."""
        with suppress(TraceError):
            if (name := recognise_head(self._content, self._how)) in _STREAMS:
                self._format = name
            elif name == PARQUET:
                from spanproof.formats.pieces.parquet import measure

                size = sum(group.unpacked_bytes for group in measure(self._content.file))
                self._format = name if size > self._room.target else ""
        return bool(self._format)

    def _read_whole(self) -> Reading:
        content = self._content
        data = np.frombuffer(content.read(0, content.clamp(END)), np.uint8)
        content.release(data.size)
        source = self._make_source(data)
        del data
        return readers.read_source(source, "", self._how)

    def _make_source(self, data: Bytes) -> Source:
        content = self._content
        return Source(
            path=self._name,
            data=data,
            compression=content.compression,
            stored_bytes=content.stored_bytes,
            notes=content.notes,
            left_out=content.left_out,
        )

    def _stop(self, error: TraceError, *, has_begun: bool) -> None:
        """A piece without a trace does not show that the file has none, and may be skipped."""
        if isinstance(error, NotATraceError):
            error = TraceError(*error.args) if has_begun else self._room.refuse("this kind of file")
        if not (has_begun and self._how.keep_going):
            raise shift_lines(error, self._content.count_lines(0, self._begin)) from None
        rest = TraceError(f"{error.found}; the text from there on was not all read", error.place)
        self._summary.add(Counter(), [rest])

    def _end(self) -> Ending:
        content, summary = self._content, self._summary
        content.drain()
        summary.of_storage += content.left_out
        summary.notes += content.notes
        if self._splitter:
            splitter = self._splitter
            seen = Counter(
                envelope=int(splitter.has_envelope), relaxed_json=int(splitter.is_relaxed)
            )
            summary.add(seen, splitter.broken)
            summary.n_lines = splitter.n_lines
        is_lines = self._format == OTLP_JSON and self._splitter and self._splitter.is_lines
        return Ending(
            path=self._name,
            format=OTLP_LINES if is_lines else self._format,
            compression=content.compression,
            stored_bytes=content.stored_bytes,
            table=Table.empty(),
            summary=summary,
        )

    def _read_tables(self) -> Iterator[Mixed]:
        if self._format.startswith(frames.SINGLE):
            return _announced_last(self._read_protobuf(), self._room)
        if self._format.startswith(OTLP_JSON):
            return _announced_last(self._read_text(), self._room)
        if self._format.startswith(tuple(_GROUPED)):
            return self._read_grouped(self._format.partition("-")[0])
        return self._read_rows()

    def _source(self, data: Bytes) -> Source:
        return Source(path=self._name, data=data, compression="", stored_bytes=0)

    # -- OTLP

    def _read_protobuf(self) -> Iterator[Mixed]:
        _format, begin, end = self._share
        how, name = self._how, self._format
        for piece, wire in protobuf.split_messages(
            self._content, name, begin, end, how, self._room
        ):
            wires = apart(wire)
            del wire
            source = self._source(piece.take())
            yield self._take(piece, partial(readers.read_wires, source, name, wires, how))
            if piece.repeated:
                again = replace(Wire.of([piece.repeated]), ours=False)
                read = readers.read_wires(source, name, {"traces": again}, self._lenient)
                self._summary.subtract(read.notes, read.left_out)

    @property
    def _lenient(self) -> How:
        return replace(self._how, keep_going=True)

    def _take(self, piece: Piece, read: partial[Reading]) -> Mixed:
        try:
            reading = read()
        except TraceError as error:
            raise piece.place(error) from None
        if any(not name.startswith("otlp-") for name in reading.format.split("+")):
            raise self._room.refuse(f"text with {reading.format}")
        self._summary.add(reading.notes, map(piece.place, reading.left_out))
        return reading.mixed

    def _read_text(self) -> Iterator[Mixed]:
        """If the file begins with a backend's answer, each piece of lines begins with one too.

        Only then does the reader look for what the answers say that they lack.
        """
        head = self._content.read(0, _ANSWER_HEAD)
        answer = next((line for key, line in _EMPTY_ANSWERS.items() if key in head), b"")
        for piece in self._split(_OTLP._replace(first_line=answer or _OTLP.first_line)):
            if piece.lines_before is not None:
                piece.repeated = answer
            yield self._read_otlp(piece)

    def _read_otlp(self, piece: Piece) -> Mixed:
        source, how = self._source(piece.take()), self._how
        if piece.lines_before is not None:  # other lines may stand between the requests
            held = self._take(piece, partial(readers.read_source, source, "", how))
        else:
            held = self._take(piece, partial(readers.read_document, source, how))
        if piece.repeated:
            source = self._source(np.frombuffer(piece.repeated, np.uint8))
            read = readers.read_document(source, self._lenient)
            self._summary.subtract(read.notes, read.left_out)
        odd_ids = raw_ids(held.traces, "spans", "span_id").values()
        self._summary.has_zero_id |= any(set(text) == set(b"0") for text in odd_ids)
        return held

    def _split(self, syntax: Syntax) -> Iterator[Piece]:
        content, (_format, begin, end) = self._content, self._share
        splitter = Splitter(content, syntax, self._room, keep_going=self._how.keep_going)
        self._splitter = splitter
        if not begin:
            if self._format != OTLP_LINES and not has_lines(read_head(content)):
                return splitter.split_text(begin)
        elif (begin := content.find(b"\n", begin - 1, end - 1)) < 0:
            return iter(())
        else:
            self._begin = begin
        last = content.find(b"\n", end - 1) if end < END else -1
        return splitter.split_lines(begin, END if last < 0 else last)

    # -- other formats

    def _read_grouped(self, family: str) -> Iterator[Mixed]:
        from spanproof.formats.foreign import in_microseconds
        from spanproof.formats.incomplete import find_gaps
        from spanproof.formats.pieces.regrouping import Groups, mark_shared

        reader = import_module(f"spanproof.formats.{family}.reader")
        with self._room.open_temporary() as file:
            groups = Groups(file, self._room)
            for piece in self._split(_GROUPED[family]):
                try:
                    wire = reader.to_wire(piece.data, keep_going=self._how.keep_going)
                except TraceError as error:
                    is_line = piece.line is not None and isinstance(error, BrokenTextError)
                    if not (is_line and self._how.keep_going):
                        raise piece.place(error) from None
                    self._summary.add(Counter(), [piece.place(error)])
                    continue
                gaps = find_gaps(piece.data, wire.notes) if family == "jaeger" else []
                self._summary.add(wire.notes, map(piece.place, wire.left_out + gaps))
                if piece.repeated:
                    again = reader.to_wire(piece.repeated, keep_going=True)
                    self._summary.subtract(again.notes, again.left_out)
                groups.add(wire)
            tables = partial(groups.read_tables, bounded=self._how.max_bytes is None)
            is_zipkin = family == "zipkin"
            counts_microseconds = is_zipkin or self._format == reader.FORMAT
            for table in mark_shared(tables, self._room) if is_zipkin else tables():
                yield Mixed(traces=in_microseconds(table) if counts_microseconds else table)

    def _read_rows(self) -> Iterator[Mixed]:
        from spanproof.formats.clickhouse import blocks, layout
        from spanproof.formats.clickhouse.reader import table_of
        from spanproof.formats.pieces import clickhouse, parquet

        content, log = self._content, blocks.Log(self._how.keep_going)
        try:
            if self._format == PARQUET:
                self._format = layout.PARQUET if parquet.is_clickhouse(content.file) else PARQUET
                yield from parquet.read_groups(
                    content, log, self._how, self._room, *self._share[1:]
                )
                return
            if self._format == layout.CSV:
                rows = clickhouse.read_csv(content, log, self._room)
            else:
                rows = clickhouse.read_json(self._split(clickhouse.SYNTAX), log)
            yield from (Mixed(traces=table_of([block])) for block in rows)
        finally:
            gaps = log.answers.gaps(log.notes)
            self._summary.add(log.notes, log.left_out + gaps)


def _announced_last(every: Iterator[Mixed], room: Room) -> Iterator[Mixed]:
    """The spans that log records announce come after all others, as in a whole file."""
    with room.open_temporary() as file:
        n_waiting = 0
        for held in every:
            announced = (held.traces.numbers("spans", "dialect") & Dialect.ANNOUNCED) != 0
            if announced.any():
                pickle.dump(held.traces.keep(announced, emptied=False), file)
                n_waiting += 1
                yield replace(held, traces=held.traces.keep(~announced, emptied=False))
            else:
                yield held
            del held
        file.seek(0)
        for _ in range(n_waiting):
            yield Mixed(traces=pickle.load(file))  # noqa: S301 - written above, to a file without a name
