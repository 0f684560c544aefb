"""Entries → their spans, log records and metrics, fetched from the store and decoded."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.formats.how import How
from spanproof.formats.otlp.outline import Outline, read_outline, select_items
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.readers import read_wires
from spanproof.formats.source import Source
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.serve.judge.pending import Entry, split_ids
from spanproof.table.mixed import Mixed

_UNBOUNDED: Final = How(max_bytes=sys.maxsize)  # each request was bounded when it was received


def fetch_tables(reader: StoreReader, entries: Sequence[Entry]) -> Mixed:
    """Each trace from its beginning to its last entry. Raises TraceError."""
    messages: dict[str, list[bytes]] = {"traces": []}
    for signal, message in _select_messages(reader, entries):
        messages.setdefault(signal, []).append(message)
    wires = {  # copies of spans are dropped by normalisation, and those of other items here
        signal: replace(Wire.of(own if signal == "traces" else [*dict.fromkeys(own)]), ours=False)
        for signal, own in messages.items()
    }
    messages.clear()
    source = Source(path="store", data=np.zeros(0, np.uint8), compression="", stored_bytes=0)
    return read_wires(source, "otlp-protobuf", wires, _UNBOUNDED).mixed


def find_roots(reader: StoreReader, entries: Sequence[Entry]) -> set[bytes]:
    """The ids of those traces whose root came before the entry's first record."""
    if not entries:
        return set()
    firsts = {entry.key: entry.first for entry in entries}
    stop, rooted = max(firsts.values()), set()
    for record in reader.find(list(firsts)):
        if record.signal == "traces" and record.position < stop:
            outline = read_outline(record.signal, record.data)
            roots = split_ids(outline.trace_ids[outline.is_root])
            rooted |= {key for key in roots if record.position < firsts.get(key, -1)}
    return rooted


def _select_messages(reader: StoreReader, entries: Sequence[Entry]) -> Iterator[tuple[str, bytes]]:
    lasts = {
        entry.key: entry.last for entry in sorted(entries, key=lambda e: e.last) if entry.is_trace
    }
    untraced = {entry.first for entry in entries if not entry.is_trace}
    keys = sorted(lasts)
    ids, last_of = np.array(keys, "S16"), np.array([lasts[key] for key in keys], np.int64)
    stop = max(lasts.values(), default=-1)

    def select(record: Record, outline: Outline) -> Mask:
        keep = (outline.trace_ids == b"") & (record.position in untraced)
        if keys:
            at = np.minimum(np.searchsorted(ids, outline.trace_ids), len(keys) - 1)
            keep |= (ids[at] == outline.trace_ids) & (record.position <= last_of[at])
        return keep

    records = {r.position: r for r in (reader.find(keys) if keys else ()) if r.position <= stop}
    for position in sorted(untraced - records.keys()):
        records |= {record.position: record for record in reader.records(position, position + 1)}
    for position in sorted(records):
        record = records.pop(position)
        outline = read_outline(record.signal, record.data)
        keep = select(record, outline)
        if keep.all():
            yield record.signal, record.data
        elif keep.any():
            yield record.signal, select_items(record.data, outline, keep)
