"""Whole traces from the store, as they were sent but without copies, in OTLP's JSON."""

from __future__ import annotations

import io
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

import msgspec
import numpy as np

from spanproof.errors import LimitError
from spanproof.formats.json_values import Fields
from spanproof.formats.otlp.json_objects import read_objects
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.store.reader import StoreReader
from spanproof.recording.rules.duplicate_exact import drop_copies
from spanproof.serve.query.traces import decode_requests
from spanproof.table.identity import identify

FETCH_BYTES_MAX: Final = 128 * 2**20
SMALL_BYTES: Final = 2**18
"""About where the writer of tables overtakes `read_objects`."""

_OPENING: Final = b'{"resourceSpans":['
_CLOSING: Final = b"]}"


def fetch_traces(reader: StoreReader, trace_ids: Sequence[bytes]) -> dict[bytes, bytes]:
    """For each trace that is stored, one protobuf request of its spans; in the order asked for.

    Raises LimitError beyond FETCH_BYTES_MAX.
    """
    size = 0
    parts: dict[bytes, list[bytes]] = defaultdict(list)
    for record in reader.find(trace_ids):
        if record.signal != "traces":
            continue
        outline = read_outline("traces", record.data)
        for trace_id in set(trace_ids):
            keep = outline.trace_ids == np.array(trace_id, "S16")
            if keep.any():
                parts[trace_id].append(select_items(record.data, outline, keep))
                size += len(parts[trace_id][-1])
            if size > FETCH_BYTES_MAX:
                largest = max(parts, key=lambda each: sum(map(len, parts[each])))
                raise LimitError(
                    f"over {FETCH_BYTES_MAX >> 20} MiB of spans are too many for one answer;"
                    f" read the trace {largest.hex()} from the directory with `spanproof show`"
                )
    return {trace_id: b"".join(parts[trace_id]) for trace_id in trace_ids if trace_id in parts}


def render_trace(data: bytes) -> bytes:
    """The JSON document of one trace's request, in one line."""
    is_small = len(data) <= SMALL_BYTES
    if is_small and not _repeats_an_id(document := read_objects(data)):
        return msgspec.json.encode(document)
    table = decode_requests([data])
    change = drop_copies(identify(table))
    kept = change.kept if change else None
    if is_small:
        data = data if kept is None else select_items(data, read_outline("traces", data), kept)
        return msgspec.json.encode(read_objects(data))
    out = io.BytesIO()
    write_json(table if kept is None else table.keep(kept, emptied=False), out)
    return out.getvalue()


def join_documents(documents: Iterable[bytes]) -> bytes:
    """One document with the spans of several from `render_trace`."""
    lists = (memoryview(document)[len(_OPENING) : -len(_CLOSING)] for document in documents)
    return _OPENING + b",".join(lists) + _CLOSING


def _repeats_an_id(document: Fields) -> bool:
    ids = [
        span.get("spanId")
        for resource in document["resourceSpans"]
        for scope in resource.get("scopeSpans", ())
        for span in scope.get("spans", ())
    ]
    return len(set(ids)) < len(ids)
