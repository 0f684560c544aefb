"""A span that was written while it ran, and again when it had ended: the ended copy is kept.

Copies have the same trace, span and parent id, name and start. An SDK that has no end yet writes
none, or a placeholder: a duration of 0, a negative one (JavaScript), or the year 1 (Go), which is
out of range as an unsigned number. A placeholder looks like a real end, so it gives way only to a
more plausible one. Source: docs/reference/normalisation.md; opentelemetry-js, `Span._duration`.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.order.resolution import MICROSECOND_NS
from spanproof.recording.rules.change import Change
from spanproof.recording.rules.times import ended
from spanproof.table import Table
from spanproof.table.identity import Identity
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind


def drop_open_copies(identity: Identity) -> Change | None:
    """Of a span's copies keep those with the most plausible end. O(spans · log spans) if any."""
    if not identity.duplicate.any():
        return None
    table = identity.table
    rows = np.flatnonzero(np.isin(identity.key, identity.key[identity.duplicate]))
    span, rank = _span_numbers(identity, rows), _end_ranks(table)[rows]
    best = np.zeros(rows.size, rank.dtype)
    np.maximum.at(best, span, rank)
    dropped = rank < best[span]
    if not dropped.any():
        return None
    kept = np.ones(len(table), np.bool_)
    kept[rows[dropped]] = False
    replacing = np.zeros_like(kept)
    replacing[rows[np.isin(span, span[dropped])]] = True
    return Change(
        rows=np.flatnonzero(replacing[kept]).astype(np.int32),
        count=int(dropped.sum()),
        table=table.keep(kept),
        kept=kept,
    )


def _end_ranks(table: Table) -> Int64:
    """int64[n]: 0 without an end, 1 with an impossible one, 2 without a duration, else 3."""
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    return np.select([~ended(table), (end < start) | (end >= TIME_MAX), end == start], [0, 1, 2], 3)


def _span_numbers(identity: Identity, rows: Integers) -> Int64:
    """int64[rows]: a dense number, equal for the copies of one span.

    Where a copy's format counts microseconds, starts are equal if they differ by less than one.
    The SERVER half of a Zipkin call is no copy of the CLIENT half, whose ids it shares.
    """
    table = identity.table
    server = table.numbers("spans", "kind") == SpanKind.SERVER
    columns = (identity.key, identity.named, table.codes("spans", "name")[0], server)
    start = table.numbers("spans", "start_time_unix_nano")
    order = np.lexsort([column[rows] for column in (start, *columns)])
    rows = rows[order]
    first = np.zeros(rows.size, np.bool_)
    for column in columns:
        first[1:] |= column[rows[1:]] != column[rows[:-1]]
    group = np.cumsum(first)
    micro = (table.numbers("spans", "dialect")[rows] & Dialect.MICROSECONDS) != 0
    unit_ns = np.where(np.isin(group, group[micro]), MICROSECOND_NS, 1)
    first[1:] |= np.diff(start[rows]) >= unit_ns[1:]
    numbers = np.empty(rows.size, np.int64)
    numbers[order] = np.cumsum(first)
    return numbers
