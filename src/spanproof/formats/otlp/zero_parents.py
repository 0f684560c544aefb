"""`"parentSpanId": "0"` is no parent: some writers spell the number, not its eight bytes."""

from __future__ import annotations

import numpy as np

from spanproof.table import Table, views
from spanproof.table.identity import raw_ids
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import Message

_PARENT_FIELD = 4


def without_zero_parents(table: Table, zeros: dict[int, bytes]) -> tuple[Table, int]:
    """The table, and how many spans became roots. Where a span has the id "0", it is meant.

    `zeros` are the parents' ids, by row: an odd number of digits is no hex, so they are text.
    """
    span_ids, trace_ids = (raw_ids(table, "spans", of) for of in ("span_id", "trace_id"))
    taken = set(span_ids.values())
    rows = [row for row, text in zeros.items() if text not in taken]
    gone = (
        (table.numbers("residue", "owner") == Message.SPAN)
        & (table.numbers("residue", "field") == _PARENT_FIELD)
        & np.isin(table.numbers("residue", "row"), rows)
    )
    dialect = table.numbers("spans", "dialect").copy()
    plain = [row for row in rows if row not in span_ids and row not in trace_ids]
    dialect[plain] &= ~np.uint16(Dialect.TEXT_ID)
    table = table.replacing(residue=views.taken(table.residue, np.flatnonzero(~gone)))
    return table.with_columns("spans", {"dialect": views.column(dialect)}), len(rows)
