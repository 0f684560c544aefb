"""`Table`: the traces of schema.py behind one small immutable class."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar

import pyarrow as pa

from spanproof.arrays import Mask
from spanproof.table.batches import Batches, offsets
from spanproof.table.part import Part
from spanproof.table.schema import KEY_VALUE_OF, TRACES, Signal


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Table(Batches):
    """Traces in columnar form. Each field is an Arrow record batch with the schema of that name.

    A batch is one contiguous chunk, so NumPy views of numeric columns need no copy. Tables are
    immutable: `replacing`, `keep` and `concat` return new tables that share buffers.

    Raises ValueError if a batch has the wrong schema.
    """

    resources: pa.RecordBatch
    resource_attributes: pa.RecordBatch
    entity_refs: pa.RecordBatch
    entity_keys: pa.RecordBatch
    scopes: pa.RecordBatch
    scope_attributes: pa.RecordBatch
    spans: pa.RecordBatch
    span_attributes: pa.RecordBatch
    events: pa.RecordBatch
    event_attributes: pa.RecordBatch
    links: pa.RecordBatch
    link_attributes: pa.RecordBatch
    residue: pa.RecordBatch
    part: Part | None = field(default=None, repr=False)  # internal: set for a part of an input

    signal: ClassVar[Signal] = TRACES


__all__ = ["KEY_VALUE_OF", "Mask", "Table", "offsets"]
