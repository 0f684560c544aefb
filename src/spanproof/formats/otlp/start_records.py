"""Log records that tell of a span's start, read as that span, still open.

Decides which log records are announcements (their event's name) and which part of a span each
of their attributes is; every other log record is passed over. Whether the span has ended
meanwhile is for the rules to find out (`rules.start_record`). `start_records_writer` writes them.

Source: spanproof's names in `vocabulary.concurrency`; logs/v1/logs.proto.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import TraceError
from spanproof.formats.left_out_bytes import LeftOutBytesError
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire, number
from spanproof.table import Table, views
from spanproof.table.logs import Logs
from spanproof.table.values import fields
from spanproof.vocabulary.concurrency import (
    SPAN_START,
    SPAN_START_KIND,
    SPAN_START_NAME,
    SPAN_START_PARENT,
    SPAN_START_REST,
)
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import DIALECT_FIELD, WireType
from spanproof.vocabulary.protobuf import block, varint

Fields = list[tuple[int, int, bytes]]

_ANNOUNCED: Final = re.compile(re.escape(SPAN_START.encode()))
_TIME, _ATTRIBUTE, _TRACE_ID, _SPAN_ID, _OBSERVED, _EVENT_NAME = 1, 6, 9, 10, 11, 12
_NAME, _PARENT, _KIND, _REST = (
    name.encode() for name in (SPAN_START_NAME, SPAN_START_PARENT, SPAN_START_KIND, SPAN_START_REST)
)
_OURS: Final = b"spanproof.span."  # what they have in common
_FIELDS: Final = {_NAME: 5, _PARENT: 4, _KIND: 6, _REST: 0}  # which field of Span each stands for


def announces(data: Bytes) -> bool:
    """Whether such a record may be in there, be it JSON or protobuf."""
    return _ANNOUNCED.search(data.data) is not None


def open_spans(logs: Wire, *, keep_going: bool) -> Table:
    """The spans that these LogsData messages announce.

    What is broken raises TraceError. With `keep_going` it is repaired, and an announcement that is
    lost is added to `logs.left_out`. O(bytes of the messages that announce any).
    """
    tables = []
    bounds = zip(logs.starts.tolist(), logs.ends.tolist(), strict=True)
    for begin, end in bounds:
        data = logs.data[begin:end]
        if not announces(data):
            continue
        try:
            tables.append(decode(Wire.of([_traces(data.tobytes(), logs.ours)])))
        except TraceError as error:
            if not keep_going:
                raise _broken(error) from None
            tables.append(_repaired_spans(data.tobytes(), logs))
    return Table.concat(tables)


def _repaired_spans(message: bytes, logs: Wire) -> Table:
    """What the records themselves lose is reported when they are decoded."""
    from spanproof.formats.otlp.repair import repair_request

    repair = repair_request("traces", _traces(repair_request("logs", message).data, logs.ours))
    logs.notes.update(repair.notes)
    logs.left_out += map(_broken, repair.left_out)
    return decode(Wire.of([repair.data]))


def _broken(error: TraceError) -> TraceError:
    # The range of bytes is not named, since its offsets are not those of the file.
    found = error.cause if isinstance(error, LeftOutBytesError) else error.found
    return TraceError(f"a record of a span's start is broken: {found}", hint=error.hint)


def without_announcements(logs: Logs) -> Logs:
    """The records that announce no span; groups that held nothing else go with them."""
    codes, names = logs.codes("logs", "event_name")
    mine = codes == views.code_of(names, SPAN_START)
    if not mine.any():
        return logs
    codes, keys = logs.codes("log_attributes", "key")
    named = np.zeros(mine.size, np.bool_)
    owners = logs.numbers("log_attributes", "parent_id")
    named[owners[codes == views.code_of(keys, SPAN_START_NAME)]] = True
    return logs.keep(~(mine & named), emptied=False)


def _traces(message: bytes, ours: bool) -> bytes:
    """The LogsData message as TracesData, with the groups that announce spans."""
    return b"".join(
        block(1, group)
        for content in _messages(fields(message), 1)
        if (group := _group(fields(content), ours, depth=1))
    )


def _group(parts: Fields, ours: bool, depth: int) -> bytes:
    """ResourceLogs (depth 1) or ScopeLogs (depth 0) with spans in it; empty without any."""
    head, inner = bytearray(), bytearray()
    for field, wire_type, content in parts:
        if wire_type != WireType.LEN:
            continue
        if field != 2:
            head += block(field, content)
        elif found := _group(fields(content), ours, 0) if depth else _span(fields(content), ours):
            inner += block(2, found)
    return bytes(head + inner) if inner else b""


def _span(record: Fields, ours: bool) -> bytes:
    """The Span that a LogRecord announces; empty where it does not, or names none."""
    held = {field: content for field, _wire_type, content in record}
    if held.get(_EVENT_NAME) != SPAN_START.encode():
        return b""
    attributes = [(_key(a), a) for a in _messages(record, _ATTRIBUTE)]
    if _NAME not in dict(attributes):
        return b""
    times = (held.get(field, b"") for field in (_TIME, _OBSERVED))
    at = next((time for time in times if len(time) == 8 and any(time)), bytes(8))
    span = block(1, held.get(_TRACE_ID, b"")) + block(2, held.get(_SPAN_ID, b""))
    span += varint(7 << 3 | WireType.FIXED64) + at
    span += b"".join(_part(key, value) for key, value in attributes)
    dialect = int.from_bytes(held.get(DIALECT_FIELD, b"")) if ours else 0
    return span + number(DIALECT_FIELD, dialect | Dialect.NO_DURATION | Dialect.ANNOUNCED)


def _key(attribute: bytes) -> bytes:
    """The attribute's key if it may be one of ours, else nothing: most are passed on unread."""
    return _content(attribute, 1) if _OURS in attribute else b""


def _content(message: bytes, number: int) -> bytes:
    """What the last field of that number holds."""
    return {field: content for field, _kind, content in fields(message)}.get(number, b"")


def _part(key: bytes, attribute: bytes) -> bytes:
    """What an attribute of the record is in the span: a field of its own, or an attribute."""
    if key not in _FIELDS:
        return block(9, attribute)
    for _member, wire_type, content in fields(_content(attribute, 2))[-1:]:
        if key == _REST:
            return content  # fields of Span as they are
        if wire_type == WireType.VARINT:
            return varint(_FIELDS[key] << 3) + content
        return block(_FIELDS[key], _raw_id(content) if key == _PARENT else content)
    return b""


def _raw_id(text: bytes) -> bytes:
    """Of hex its bytes; anything else is kept as it is, and is no id."""
    try:
        return bytes.fromhex(text.decode())
    except ValueError:
        return text


def _messages(parts: Fields, number: int) -> Iterator[bytes]:
    return (c for field, kind, c in parts if (field, kind) == (number, WireType.LEN))
