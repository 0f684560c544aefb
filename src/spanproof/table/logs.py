"""`Logs`: log records as columns, in OTel-Arrow's data model with ids of 32 bits.

A row of `logs` is a LogRecord; its body, a value as attributes have, is a row of `bodies` where
there is one. Refuses to know what records say, and in which order they came about.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar, Final

import pyarrow as pa

from spanproof.table.batches import Batches
from spanproof.table.part import Part
from spanproof.table.schema import (
    AROUND,
    ATTRIBUTES,
    ATTRIBUTES_AROUND,
    BATCH_OF_AROUND,
    COLUMNS_AROUND,
    PARENTS_AROUND,
    RESIDUE,
    TEXT,
    Signal,
)
from spanproof.vocabulary.logs import LOG_FIELDS
from spanproof.vocabulary.otlp import Message

SCHEMAS: Final[dict[str, pa.Schema]] = {
    **AROUND,
    "logs": pa.schema(
        [
            pa.field("scope", pa.int32(), nullable=False),
            pa.field("time_unix_nano", pa.int64(), nullable=False),
            pa.field("observed_time_unix_nano", pa.int64(), nullable=False),
            # null: absent, or of another length and then raw in `residue`
            pa.field("trace_id", pa.binary(16)),
            pa.field("span_id", pa.binary(8)),
            pa.field("severity_number", pa.int32(), nullable=False),  # or whatever number came
            pa.field("severity_text", TEXT, nullable=False),
            pa.field("event_name", TEXT, nullable=False),
            pa.field("dropped_attributes_count", pa.uint32(), nullable=False),
            pa.field("flags", pa.uint32(), nullable=False),
            pa.field("dialect", pa.uint16(), nullable=False),  # vocabulary.dialects.Dialect
        ]
    ),
    "log_attributes": ATTRIBUTES,
    "bodies": pa.schema([column for column in ATTRIBUTES if column.name != "key"]),
    "residue": RESIDUE,
}

LOGS: Final = Signal(
    name="logs",
    records="logs",
    fields=LOG_FIELDS,
    schemas=SCHEMAS,
    parents=PARENTS_AROUND
    | {
        "logs": ("scope", "scopes"),
        "log_attributes": ("parent_id", "logs"),
        "bodies": ("parent_id", "logs"),
    },
    batch_of=BATCH_OF_AROUND | {Message.LOG_RECORD: "logs"},
    columns=COLUMNS_AROUND,
    attributes_of=ATTRIBUTES_AROUND | {Message.LOG_RECORD: "log_attributes"},
    numbers_of={},
)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Logs(Batches):
    """Log records as columns; each field an Arrow batch of the schema of that name."""

    resources: pa.RecordBatch
    resource_attributes: pa.RecordBatch
    entity_refs: pa.RecordBatch
    entity_keys: pa.RecordBatch
    scopes: pa.RecordBatch
    scope_attributes: pa.RecordBatch
    logs: pa.RecordBatch
    log_attributes: pa.RecordBatch
    bodies: pa.RecordBatch
    residue: pa.RecordBatch
    part: Part | None = field(default=None, repr=False)  # internal: set for a part of an input

    signal: ClassVar[Signal] = LOGS
