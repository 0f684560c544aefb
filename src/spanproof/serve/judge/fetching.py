"""Entries → their spans, log records and metrics, fetched from the store and decoded."""

from __future__ import annotations

import heapq
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby, takewhile
from operator import attrgetter
from typing import Final

import numpy as np

from spanproof.formats.how import How
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.readers import read_wires
from spanproof.formats.source import Source
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.serve.judge.pending import Entry, split_ids
from spanproof.table.mixed import Mixed

_UNBOUNDED: Final = How(max_bytes=sys.maxsize)  # each request was bounded when it was received
TRACE_WEIGHT_MAX: Final = 200_000


class TooLargeError(Exception):
    """The traces of these ids have too many items."""

    def __init__(self, keys: list[bytes]) -> None:
        super().__init__(keys)
        self.keys = keys


def fetch_tables(reader: StoreReader, entries: Sequence[Entry]) -> Mixed:
    """Each trace from its beginning to its last entry. Raises TraceError, TooLargeError."""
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
    """Raises TooLargeError before it has yielded much more than the limit of one trace."""
    newest = {entry.key: entry for entry in sorted(entries, key=lambda e: e.last) if entry.is_trace}
    untraced = {entry.first for entry in entries if not entry.is_trace}
    keys = sorted(newest)
    ids = np.array(keys, "S16")
    lasts = np.array([newest[key].last for key in keys], np.int64)
    ends_until = np.array([newest[key].ends_until for key in keys], np.uint64)
    sizes = np.zeros(len(keys), np.int64)
    for record in _find_records(reader, keys, int(lasts.max(initial=-1)), untraced):
        outline = read_outline(record.signal, record.data)
        keep = (outline.trace_ids == b"") & (record.position in untraced)
        if keys:
            at = np.minimum(np.searchsorted(ids, outline.trace_ids), len(keys) - 1)
            is_own = (ids[at] == outline.trace_ids) & (record.position <= lasts[at])
            is_own &= outline.ends <= ends_until[at]
            np.add.at(sizes, at[is_own], 1)
            if (sizes[at] > TRACE_WEIGHT_MAX).any():
                raise TooLargeError([keys[k] for k in np.flatnonzero(sizes > TRACE_WEIGHT_MAX)])
            keep |= is_own
        if keep.all():
            yield record.signal, record.data
        elif keep.any():
            yield record.signal, select_items(record.data, outline, keep)


def _find_records(
    reader: StoreReader, keys: list[bytes], last: int, positions: set[int]
) -> Iterator[Record]:
    """Those that may have the traces, up to `last`, and those at the positions; oldest first."""
    of_traces = takewhile(lambda record: record.position <= last, reader.find(keys))
    others = (record for at in sorted(positions) for record in reader.records(at, at + 1))
    by_position = attrgetter("position")
    for _position, same in groupby(heapq.merge(of_traces, others, key=by_position), by_position):
        yield next(same)
