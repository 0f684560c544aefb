"""Attributes put onto spans of a table: what a judge or a clock has to say of them.

Decides where the new rows stand, and that nothing else moves. Refuses to know what they say.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, Mask
from spanproof.table import views
from spanproof.table.schema import KEY_VALUE_OF
from spanproof.table.table import Table
from spanproof.vocabulary.otlp import Message


def with_span_attributes(table: Table, added: pa.RecordBatch, kept: Mask) -> Table:
    """The table with these rows of `span_attributes` (kept: bool[old rows]: which of them stay).

    Each span's kept attributes stand before its added ones; `residue` follows the rows it names.
    O(attributes log attributes).
    """
    old = table.span_attributes
    rows = np.flatnonzero(kept)
    owner = np.concatenate(
        [table.numbers("span_attributes", "parent_id")[rows], views.values(added.column(0))]
    )
    order = np.argsort(owner, kind="stable")
    joined = pa.Table.from_batches([views.taken(old, rows) if not kept.all() else old, added])
    whole = joined.unify_dictionaries().combine_chunks().take(pa.array(order)).combine_chunks()
    batches = whole.to_batches()
    place = np.full(kept.size, -1, np.int64)
    after = np.empty(order.size, np.int64)
    after[order] = np.arange(order.size)
    place[rows] = after[: rows.size]
    return table.replacing(
        span_attributes=batches[0] if batches else old.slice(0, 0),
        residue=_followed(table.residue, place),
    )


def _followed(residue: pa.RecordBatch, place: Int64) -> pa.RecordBatch:
    """Residue of span attributes under their new row numbers; that of dropped ones goes."""
    if not residue.num_rows:
        return residue
    owner, row = views.values(residue.column("owner")), views.values(residue.column("row"))
    mine = owner == KEY_VALUE_OF + Message.SPAN
    row = row.astype(np.int64)
    row[mine] = place[row[mine]]
    columns = [
        pa.array(row.astype(np.int32)) if f.name == "row" else residue.column(f.name)
        for f in residue.schema
    ]
    moved = pa.RecordBatch.from_arrays(columns, schema=residue.schema)
    return moved.filter(pa.array(row >= 0)) if (row < 0).any() else moved
