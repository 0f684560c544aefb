"""Rows of `otel_traces` → the table, column by column.

Decides where each column goes. A row has its resource and scope: rows with equal ones are put
together, in the order of their first appearance within a block. `ServiceName` counts where the
resource's attributes name no service.

Source: opentelemetry-collector-contrib, exporter/clickhouseexporter/exporter_traces.go.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64
from spanproof.formats.clickhouse import layout
from spanproof.formats.clickhouse.attributes import attributes_of, codes_of
from spanproof.formats.clickhouse.blocks import Block
from spanproof.formats.clickhouse.slices import owners_of
from spanproof.formats.clickhouse.values import Column
from spanproof.formats.foreign import SPAN_ID_BYTES, TRACE_ID_BYTES, kind_of, status_of
from spanproof.table import Table, building, views
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary import protobuf
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import Message, ValueType

_IDS: Final = {  # column of ours, bytes, field number
    "TraceId": ("trace_id", TRACE_ID_BYTES, 1),
    "SpanId": ("span_id", SPAN_ID_BYTES, 2),
    "ParentSpanId": ("parent_span_id", SPAN_ID_BYTES, 4),
}
_Residue = list[tuple[int, int, int, bytes]]


def table_of(blocks: Iterable[Block]) -> Table:
    """All rows as one request. Raises TraceError as a `Block` does. O(bytes)."""
    tables = [_table(block) for block in blocks if len(block)]
    return Table.concat(tables, [0] * len(tables))


def _table(block: Block) -> Table:
    around, scopes = _resources_and_scopes(block)
    order = np.argsort(scopes, kind="stable")
    columns = {name: _column(block, name).array.take(order) for name in block.columns}
    block = Block(block.log, block.lines[order], block.numbers[order], columns)
    residue: _Residue = []
    batches = around | {
        "spans": _spans(block, scopes[order], residue),
        "span_attributes": attributes_of(_column(block, "SpanAttributes")),
        **_events(block),
        **_links(block, residue),
    }
    if residue:
        owner, row, field, wires = zip(*residue, strict=True)
        batches["residue"] = building.batch(
            "residue", len(residue), owner=owner, row=row, field=field, wire=wires
        )
    return Table.empty().replacing(**batches)


def _column(block: Block, name: str) -> Column:
    return Column.of(block.columns.get(name), block, name)


def _groups(*codes: Any) -> tuple[Int64, Int32]:
    """The first row of each distinct combination of codes, ascending; and each row's group."""
    groups = np.zeros(codes[0].size, np.int64)
    for more in codes:
        combined = views.column(groups << 32 | more)
        groups = views.values(combined.dictionary_encode().indices).astype(np.int64)
    return np.unique(groups, return_index=True)[1], groups.astype(np.int32)


def _resources_and_scopes(block: Block) -> tuple[dict[str, pa.RecordBatch], Int32]:
    """Their batches, and the scope of each row."""
    attributes = _column(block, "ResourceAttributes")
    services, names, versions = (
        _column(block, name).texts() for name in ("ServiceName", "ScopeName", "ScopeVersion")
    )
    firsts, resources = _groups(codes_of(attributes), views.values(services.indices))
    scopes, groups = _groups(resources, views.values(names.indices), views.values(versions.indices))
    order = np.argsort(resources[scopes], kind="stable")
    scopes = scopes[order]
    batches = {
        "resources": building.batch("resources", firsts.size, present=True),
        "resource_attributes": _with_services(
            attributes_of(attributes.take(firsts)), services.take(firsts)
        ),
        "scopes": building.batch(
            "scopes",
            scopes.size,
            resource=resources[scopes],
            present=True,
            name=names.take(scopes),
            version=versions.take(scopes),
        ),
    }
    return batches, np.argsort(order).astype(np.int32)[groups]


def _with_services(attributes: pa.RecordBatch, services: pa.DictionaryArray) -> pa.RecordBatch:
    keys = attributes["key"]
    named = views.values(keys.indices) == views.code_of(keys.dictionary, SERVICE_NAME)
    lacking = views.values(services.indices) != views.code_of(services.dictionary, "")
    lacking[views.values(attributes["parent_id"])[named]] = False
    if not lacking.any():
        return attributes
    rows = np.flatnonzero(lacking).astype(np.int32)
    added = building.batch(
        "resource_attributes",
        rows.size,
        parent_id=rows,
        key=SERVICE_NAME,
        type=int(ValueType.STR),
        str=services.take(rows),
    )
    both = pa.Table.from_batches([added, attributes]).unify_dictionaries().combine_chunks()
    order = np.argsort(both["parent_id"].to_numpy(), kind="stable")
    return both.to_batches()[0].take(order)


def _ids(
    columns: dict[str, Column], owner: Message, residue: _Residue
) -> tuple[dict[str, pa.Array], Int32]:
    """The columns of ids among these, and the `Dialect` of each row."""
    found, dialect = {}, np.zeros(len(columns["SpanId"].array), np.int32)
    for name, (ours, n_bytes, field) in _IDS.items():
        if name in columns:
            found[ours], spelt, odd = columns[name].ids(n_bytes)
            dialect |= spelt
            residue += [(owner, row, field, protobuf.block(field, raw)) for row, raw in odd.items()]
    return found, dialect


def _spans(block: Block, scopes: Int32, residue: _Residue) -> pa.RecordBatch:
    columns = {name: _column(block, name) for name in (*layout.REQUIRED, *layout.TEXTS)}
    ids, dialect = _ids(columns, Message.SPAN, residue)
    start, unit = columns["Timestamp"].times()
    duration, ended = columns["Duration"].durations()
    outside = (duration >= TIME_MAX - start) | (duration < -start)
    columns["Duration"].refuse(outside & (start > 0), "a duration that ends between 1970 and 2262")
    return building.batch(
        "spans",
        len(block),
        scope=scopes,
        **ids,
        trace_state=columns["TraceState"].texts(),
        name=columns["SpanName"].texts(),
        kind=columns["SpanKind"].enums(kind_of, "a span's kind"),
        start_time_unix_nano=start,
        end_time_unix_nano=np.where(ended & ~outside, start + duration, 0),
        status_code=columns["StatusCode"].enums(status_of, "a status code"),
        status_message=columns["StatusMessage"].texts(),
        dialect=(dialect | int(unit)).astype(np.uint16),
    )


def _nested(block: Block, name: str) -> tuple[Int32, dict[str, Column]]:
    """The row of each event or link, and their fields: from a list each, or one of tuples."""
    fields = layout.NESTED[name]
    if name in block.columns:
        counts, items = _column(block, name).items()
        arrays = _fields(Column.of(items, block[owners_of(counts)], name), fields)
    else:
        present = [field for field in fields if f"{name}.{field}" in block.columns]
        lists = {field: _column(block, f"{name}.{field}").items() for field in present}
        lengths = np.array([n for n, _items in lists.values()] or [np.zeros(len(block), np.int64)])
        uneven = lengths.min(axis=0) != lengths.max(axis=0)
        block.refuse(uneven, lambda _row: "lists of different lengths", f"{name}.*")
        counts = np.where(uneven, 0, lengths[0])
        arrays = {field: items.filter(np.repeat(~uneven, n)) for field, (n, items) in lists.items()}
    rows = owners_of(counts)
    columns = {f: Column.of(arrays.get(f), block[rows], f"{name}.{f}") for f in fields}
    return rows.astype(np.int32), columns


def _fields(tuples: Column, fields: tuple[str, ...]) -> dict[str, pa.Array]:
    if pa.types.is_struct(tuples.array.type):
        return dict(zip(tuples.array.type.names, tuples.array.flatten(), strict=True))
    members = tuples.slices("a tuple").members()
    tuples.refuse(members.broken, "a tuple")
    return members.columns(fields, list(fields))


def _events(block: Block) -> dict[str, pa.RecordBatch]:
    rows, columns = _nested(block, "Events")
    if not rows.size:
        return {}
    times, names = columns["Timestamp"].times()[0], columns["Name"].texts()
    events = building.batch("events", rows.size, parent_id=rows, time_unix_nano=times, name=names)
    return {"events": events, "event_attributes": attributes_of(columns["Attributes"])}


def _links(block: Block, residue: _Residue) -> dict[str, pa.RecordBatch]:
    rows, columns = _nested(block, "Links")
    if not rows.size:
        return {}
    ids, states = _ids(columns, Message.LINK, residue)[0], columns["TraceState"].texts()
    links = building.batch("links", rows.size, parent_id=rows, trace_state=states, **ids)
    return {"links": links, "link_attributes": attributes_of(columns["Attributes"])}
