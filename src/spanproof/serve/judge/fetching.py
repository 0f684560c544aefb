"""Entries → their spans, log records and metrics, fetched from the store and decoded."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from spanproof.formats.store.reader import StoreReader
from spanproof.serve.faults.summaries import Arrival
from spanproof.serve.judge.pending import Entry
from spanproof.serve.query.traces import decode_signals, fetch_traces
from spanproof.table.mixed import Mixed

TRACE_WEIGHT_MAX: Final = 200_000


class TooLargeError(Exception):
    """The traces of these ids have too many items."""

    def __init__(self, keys: list[bytes]) -> None:
        super().__init__(keys)
        self.keys = keys


def fetch_tables(reader: StoreReader, entries: Sequence[Entry]) -> Mixed:
    """Each trace from its beginning to its last entry. Raises TraceError, TooLargeError."""
    messages = list(_select_messages(reader, entries))
    others = dict.fromkeys(one for one in messages if one[0] != "traces")
    # Copies of spans are dropped by normalisation, and those of other items here.
    messages[:] = [*(one for one in messages if one[0] == "traces"), *others]
    del others
    return decode_signals(messages)[0]


def find_roots(reader: StoreReader, entries: Sequence[Entry]) -> set[bytes]:
    """The ids of those traces whose root came before the entry's first record."""
    if not entries:
        return set()
    firsts = {entry.key: entry.first for entry in entries}
    keys, rooted = list(firsts), set()
    for piece in fetch_traces(reader, keys, stop=max(firsts.values())):
        roots = map(
            keys.__getitem__, piece.traces[piece.is_wanted & piece.outline.is_root].tolist()
        )
        rooted |= {key for key in roots if piece.record.position < firsts[key]}
    return rooted


def date_traces(reader: StoreReader, entries: Sequence[Entry]) -> dict[str, Arrival]:
    """By id in hex: the arrival of its last span, so that a late log record brings no new case."""
    traces = sorted((one for one in entries if one.is_trace), key=lambda one: bool(one.spans))
    newest = {entry.key: entry for entry in traces}
    arrivals = {key.hex(): Arrival(entry.last, entry.arrival) for key, entry in newest.items()}
    if keys := [key for key, entry in newest.items() if not entry.spans]:
        for piece in fetch_traces(reader, keys, stop=max(newest[key].last for key in keys)):
            arrival = Arrival(piece.record.position, piece.record.arrival)
            own = (keys[k] for k in np.unique(piece.traces[piece.is_wanted]).tolist())
            arrivals |= {key.hex(): arrival for key in own if arrival.position < newest[key].last}
    return arrivals


def _select_messages(reader: StoreReader, entries: Sequence[Entry]) -> Iterator[tuple[str, bytes]]:
    """Raises TooLargeError before it has yielded much more than the limit of one trace."""
    newest = {entry.key: entry for entry in sorted(entries, key=lambda e: e.last) if entry.is_trace}
    untraced = {entry.first for entry in entries if not entry.is_trace}
    keys = list(newest)
    lasts = np.array([*(newest[key].last for key in keys), -1], np.int64)
    ends_until = np.array([*(newest[key].ends_until for key in keys), 0], np.uint64)
    sizes = np.zeros(len(keys), np.int64)
    others = (record for at in sorted(untraced) for record in reader.records(at, at + 1))
    stop = max(entry.last for entry in entries) + 1
    for piece in fetch_traces(reader, keys, with_logs=True, stop=stop, also=others):
        record, outline, at = piece.record, piece.outline, piece.traces
        is_own = (record.position <= lasts[at]) & (outline.ends <= ends_until[at])
        np.add.at(sizes, at[is_own], 1)
        if (sizes[at[is_own]] > TRACE_WEIGHT_MAX).any():
            raise TooLargeError([keys[k] for k in np.flatnonzero(sizes > TRACE_WEIGHT_MAX)])
        if data := piece.cut(is_own | ((outline.trace_ids == b"") & (record.position in untraced))):
            yield record.signal, data
