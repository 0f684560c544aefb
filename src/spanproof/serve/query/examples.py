"""Spans that have the same label, so that only the trace of one of them needs decoding.

A call's label depends on its operation, on its parent's and on its children's. If a server lacks
its route, that may come from any span of the trace but a call to a database or the like.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final
from weakref import WeakKeyDictionary

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.calls.requests import DURATION_MAX_NS
from spanproof.calls.shown_names import ShownNames, list_shown_names
from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.query.columns import SpanColumns
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.spans import UNKNOWN, FileSpans, KeySet, StoredSpans, hash_traces
from spanproof.serve.query.traces import decode_requests, fetch_traces
from spanproof.table.hashes import hash_columns, id_words, match_keys
from spanproof.vocabulary.otlp import SpanKind

MATCH: Final = np.dtype(
    [
        ("trace_id", "V16"),
        *((name, np.int64) for name in ("span_id", "parent_id", "start_ns", "duration_ns", "file")),
        ("operation", np.int32),  # in that file
        *((flag, np.bool_) for flag in ("needs_trace", "failed", "is_root", "is_pending")),
    ]
)
"""A span. A pending one has the id of the span that it stands for."""
_TRACES_AT_ONCE: Final = 250
_CHILD, _PARENT, _SAME_TRACE = range(3)
BYTES_MAX: Final = 64 << 20
_KEPT_MAX: Final = 2000
_KEPT_CHARACTERS_MAX: Final = 4_000_000  # of their calls
_KEPT: Final = WeakKeyDictionary[SpanIndex, dict[int, ShownNames]]()
"""For each store, the names of the classes that were read last. Those of a class never change."""


def read_recording(
    reader: StoreReader, trace_ids: np.ndarray, stop: int | None = None
) -> tuple[Recording, bool]:
    """The traces' spans without copies, and whether those are all. Raises TraceError, OSError."""
    requests, size = list[bytes](), 0
    for piece in fetch_traces(reader, trace_ids, stop=stop):
        if size > BYTES_MAX:
            return Recording(decode_requests(requests), config=False), False
        requests.append(piece.data)
        size += len(piece.data)
    return Recording(decode_requests(requests), config=False), True


def list_matches(file: FileSpans, places: Int64) -> np.ndarray:
    """A MATCH for each."""
    matches = np.zeros(places.size, MATCH)
    if places.size:
        matches["start_ns"], matches["duration_ns"], is_pending = file.measure(places)
        matches["trace_id"], matches["is_pending"] = file.trace_ids[file.trace[places]], is_pending
        matches["parent_id"] = parent_ids = file.read_parent_ids(places)
        matches["span_id"] = np.where(is_pending, parent_ids, file.span_id[places])
        matches["file"], matches["operation"] = file.columns.source.number, file.operation[places]
        matches["is_root"] = parent_ids == 0
        for flag in ("needs_trace", "failed"):
            matches[flag] = file.read_field(flag, places)
    return matches


def name_matches(
    stored: StoredSpans, files: Mapping[int, SpanColumns], spans: np.ndarray
) -> tuple[Int64, list[ShownNames], bool]:
    """Return for each MATCH a place in the list or −1, the list, and whether all could be read."""
    # A class and its example must come from the same spans, although more may arrive meanwhile.
    usage = stored.reader.usage()
    stored = replace(stored, stop=min(stored.stop, usage.end))
    classes, firsts, number = np.unique(
        _classify_spans(stored, files, spans), return_index=True, return_inverse=True
    )
    kept, are_whole = _KEPT.setdefault(stored.index, {}), True
    names = [*map(kept.get, classes.tolist())]  # by class
    new = np.flatnonzero([one is None for one in names])
    new = new[np.argsort(firsts[new])]  # neighbours share records
    for recording, own, rows, is_whole in read_examples(stored, spans[firsts[new]]):
        are_whole &= is_whole
        if rows.size:
            places, distinct = list_shown_names(recording.requests, rows)
            for nth, place in zip(new[own].tolist(), places.tolist(), strict=True):
                names[nth] = distinct[place]
    if new.size and are_whole and stored.numbers is None:
        after = stored.reader.usage()
        if after.first == usage.first and not after.damage:  # or an example may lack spans
            _keep_names(kept, {int(classes[nth]): names[nth] for nth in new[:_KEPT_MAX]})
    is_read = np.array([one is not None for one in names], np.bool_)
    return np.where(is_read, np.cumsum(is_read) - 1, -1)[number], [*filter(None, names)], are_whole


def _keep_names(kept: dict[int, ShownNames], new: Mapping[int, ShownNames | None]) -> None:
    kept |= {key: names for key, names in new.items() if names}
    n_characters = sum(len(text) for names in kept.copy().values() for text in names.call)
    if len(kept) > _KEPT_MAX or n_characters > _KEPT_CHARACTERS_MAX:
        kept.clear()


def _classify_spans(
    stored: StoredSpans, files: Mapping[int, SpanColumns], spans: np.ndarray
) -> Int64:
    """For each MATCH, a hash of all operations on which its label depends."""
    classes, may_serve = np.zeros(spans.size, np.int64), np.zeros(spans.size, np.bool_)
    for number in np.unique(spans["file"]).tolist():
        rows = np.flatnonzero(spans["file"] == number)
        own = files[number].operations[spans["operation"][rows]]
        classes[rows] = own["hash"] ^ _are_untimed(spans["duration_ns"][rows])
        may_serve[rows] = own["kind"] != SpanKind.CLIENT
    if (at := np.flatnonzero(spans["needs_trace"])).size:
        classes[at] += _hash_relatives(stored, spans[at], may_serve[at])
    return classes


def read_examples(
    stored: StoredSpans, spans: np.ndarray
) -> Iterator[tuple[Recording, Int64, Int64, bool]]:
    """Whole traces, some rows of `spans`, their rows there, and whether all could be read."""
    for first in range(0, spans.size, _TRACES_AT_ONCE):
        own = spans[first : first + _TRACES_AT_ONCE]
        recording, is_whole = read_recording(stored.reader, own["trace_id"], stored.stop)
        table = recording.spans
        traces, ids = (id_words(table, "spans", name) for name in ("trace_id", "span_id"))
        wanted = hash_columns(hash_traces(own["trace_id"]), own["span_id"])
        at, rows = match_keys(wanted, hash_columns(hash_traces(traces), ids[:, 0]))
        yield recording, first + at, rows, is_whole


def _hash_relatives(stored: StoredSpans, spans: np.ndarray, may_serve: Mask) -> Int64:
    traces, parts = stored.read_traces(spans["trace_id"])
    wanted = KeySet(_make_keys(traces.number, spans["span_id"], spans["parent_id"]))
    keys, values, identities = ([np.zeros(0, np.int64)] for _ in range(3))
    is_open = np.zeros(len(wanted), np.bool_)  # other spans of the trace may matter
    for file, places, trace in parts:
        ids, is_untimed = file.span_id[places], _are_untimed(file.measure(places)[1])
        needs_trace = file.read_field("needs_trace", places)
        key = wanted.find(_make_keys(trace, file.read_parent_ids(places), ids)).reshape(3, -1)
        key[_SAME_TRACE, (file.read_field("kind", places) == SpanKind.CLIENT) & ~needs_trace] = -1
        for relation, opens in ((_CHILD, needs_trace), (_SAME_TRACE, is_untimed)):
            is_open[key[relation, opens & (key[relation] >= 0)]] = True
        relations, row = np.nonzero(key >= 0)
        key = key[relations, row]
        value = file.read_field("hash", places[row]) ^ is_untimed[row]
        identity = hash_columns(key, value, ids[row] * (relations == _CHILD))  # children count
        kept = np.unique(identity, return_index=True)[1]
        for column, own in ((keys, key), (values, value), (identities, identity)):
            column.append(own[kept])
    kept = np.unique(np.concatenate(identities), return_index=True)[1]
    sums = np.zeros(len(wanted), np.int64)
    np.add.at(sums, np.concatenate(keys)[kept], hash_columns(np.concatenate(values)[kept]))
    asked = wanted.number.reshape(3, -1)
    hashes = sums[asked]
    hashes[_SAME_TRACE] *= may_serve | is_open[asked].any(axis=0)
    return hash_columns(*hashes)


def _are_untimed(durations: Int64) -> Mask:
    """Such spans take no part in a request."""
    return np.asarray((durations == UNKNOWN) | (durations >= DURATION_MAX_NS))


def _make_keys(trace: Int64, of_child: Int64, of_parent: Int64) -> Int64:
    """For each relation in turn: equal for a span and those relatives."""
    relations = np.repeat([_CHILD, _PARENT, _SAME_TRACE], trace.size)
    ids = np.concatenate([of_child, of_parent, np.zeros_like(of_child)])
    return hash_columns(np.tile(trace, 3) * 3 + relations, ids)
