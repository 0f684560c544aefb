"""Gives a file's telemetry the ids that the store needs: 16 bytes for a trace, and 8 for a span.

Equal ids stay equal, in parents, links, log records and exemplars, and also across files.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Final, TypeVar

import pyarrow as pa

from spanproof.findings.durations import plural
from spanproof.recording import rules
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.identity import identify
from spanproof.table.mixed import Mixed
from spanproof.table.values import fields
from spanproof.vocabulary.otlp import WireType

B = TypeVar("B", bound=Batches)
_SHORT_TRACE_ID_BYTES: Final = 8
_REPORTED: Final = "only `spanproof check` on the file reports structure.invalid_id"


def make_storable(held: Mixed) -> tuple[Mixed, list[str]]:
    """The tables, fit for the protobuf writer only, and sentences about what was lost."""
    notes = []
    spans = rules.translate(held.traces)
    identity = identify(spans)
    if (nameless := (identity.trace < 0) | identity.nameless).any():
        n_spans = plural(int(nameless.sum()), "span")
        notes.append(f"{n_spans} without a trace id or a span id skipped; {_REPORTED}")
        spans = spans.keep(~nameless, emptied=False)
    hashed: set[bytes] = set()
    held = Mixed(
        traces=_resize_ids(spans, hashed),
        metrics=_resize_ids(held.metrics, hashed),
        logs=_resize_ids(held.logs, hashed),
    )
    if hashed:
        n_ids = plural(len(hashed), "id")
        notes.append(f"{n_ids} of the wrong length replaced by a hash; {_REPORTED}")
    return held, notes


def _resize_ids(table: B, hashed: set[bytes]) -> B:
    """Such ids stand in the residue, which the writer ignores once the column has a value."""
    for (owner, number), (batch, name) in table.signal.shared().items():
        column = getattr(table, batch)[name]
        if pa.types.is_fixed_size_binary(column.type) and (odd := table.residue_of(owner, number)):
            ids = views.listed(column)
            for row, wire in odd.items():
                _number, wire_type, raw = fields(wire)[-1]
                if wire_type == WireType.LEN and any(raw) and ids[row] is None:
                    ids[row] = _resize(raw, column.type.byte_width, hashed)
            table = table.with_columns(batch, {name: pa.array(ids, column.type)})
    return table


def _resize(raw: bytes, size: int, hashed: set[bytes]) -> bytes:
    if len(raw) == _SHORT_TRACE_ID_BYTES:
        return raw.rjust(size, b"\0")
    hashed.add(raw)
    return blake2b(raw, digest_size=size).digest()
