"""Spans that have not ended, as log records that say so: one a span, with all it says so far.

OTLP has no open spans, and a backend that was given one would take its end for 1970. Decides
the record's form: trace id, span id, time and attributes are the span's own; name, parent and
kind are attributes more; what log records have no place for (events, links, status, …) is one
attribute, the rest of the span as OTLP encodes it. `start_records` reads it back whole.

Source: OTLP 1.11, logs/v1/logs.proto; spanproof's names in `vocabulary.concurrency`.
"""

from __future__ import annotations

from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.formats.otlp.fields import Message, Run, Word
from spanproof.formats.otlp.json_texts import Speller
from spanproof.formats.otlp.protobuf_writer import Messages
from spanproof.formats.otlp.residue import Slices
from spanproof.table import Table
from spanproof.table.building import attributes, batch
from spanproof.table.marks import with_span_attributes
from spanproof.vocabulary.concurrency import (
    SPAN_START,
    SPAN_START_KIND,
    SPAN_START_NAME,
    SPAN_START_PARENT,
    SPAN_START_REST,
)
from spanproof.vocabulary.logs import LOG_FIELDS
from spanproof.vocabulary.otlp import FIELDS
from spanproof.vocabulary.otlp import Message as Kind

_OF_SPAN: Final = {field.name: field for field in FIELDS[Kind.SPAN]}
_KEPT: Final = ("trace_id", "span_id", "start_time_unix_nano")


def encode_starts(table: Table) -> bytes:
    """A LogsData (or ExportLogsServiceRequest) with a record for each span. O(rows + bytes)."""
    return _Records(_told(table)).written().tobytes()


def starts_as_json(table: Table) -> bytes:
    """The same in OTLP/JSON: one document on one line, without its end. O(rows + bytes)."""
    return Speller(LOG_FIELDS).write(encode_starts(table))


class _Records(Messages):
    """The table's requests, with log records where the spans would be.

    The messages around them have the same fields as those of traces.
    """

    def _records(self) -> Message:
        n = len(self._table)
        at = Word(8, self._table.numbers("spans", "start_time_unix_nano"))
        name = np.frombuffer(SPAN_START.encode(), np.uint8)
        names = Slices(np.zeros(n, np.int64), np.full(n, name.size), name)
        return Message(
            n,
            [
                (1 << 3 | 1, at),
                (6 << 3 | 2, self._attributes(Kind.SPAN)),
                (9 << 3 | 2, self._column(Kind.SPAN, _OF_SPAN["traceId"])),
                (10 << 3 | 2, self._column(Kind.SPAN, _OF_SPAN["spanId"])),
                (11 << 3 | 1, at),
                (12 << 3 | 2, Run(names)),
            ],
        )


def _told(table: Table) -> Table:
    """The spans with their ids, starts and attributes alone, and everything else among these."""
    spans, n = table.spans, len(table)
    columns = zip(
        spans["name"].to_pylist(),
        spans["parent_span_id"].to_pylist(),
        spans["kind"].to_pylist(),
        _rest(table),
        strict=True,
    )
    more = []
    for name, parent, kind, rest in columns:
        told = {SPAN_START_NAME: name, SPAN_START_KIND: kind, SPAN_START_REST: rest}
        more.append(told | ({SPAN_START_PARENT: parent.hex()} if parent else {}))
    empty = Table.empty()
    kept = {name: spans[name] for name in ("scope", *_KEPT)}
    return with_span_attributes(
        table.replacing(
            spans=batch("spans", n, **kept),
            events=empty.events,
            event_attributes=empty.event_attributes,
            links=empty.links,
            link_attributes=empty.link_attributes,
        ),
        attributes("span_attributes", more),
        np.ones(table.span_attributes.num_rows, np.bool_),
    )


def _rest(table: Table) -> list[bytes]:
    """Of each span, what a log record has no place for, as a Span message."""
    n = len(table)
    gone = {
        name: pa.nulls(n, table.spans[name].type)
        for name in ("trace_id", "span_id", "parent_span_id")
    }
    said = {name: table.spans[name] for name in table.spans.schema.names} | gone
    for name in ("name", "kind", "start_time_unix_nano", "end_time_unix_nano"):
        del said[name]
    rest = table.replacing(
        spans=batch("spans", n, **said), span_attributes=Table.empty().span_attributes
    )
    spans = Messages(rest).records
    ends = np.cumsum(spans.sizes)
    data = np.empty(int(ends[-1]) if n else 0, np.uint8)
    spans.write(ends - spans.sizes, data)
    return [piece.tobytes() for piece in np.split(data, ends[:-1])] if n else []
