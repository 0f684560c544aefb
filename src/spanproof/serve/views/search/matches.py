"""The traces that a search finds in a batch of requests, each with the span that stands for it.

The outline decides on times, traces and roots, so only the spans that it leaves are decoded.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.labels import label_alone
from spanproof.calls.requests import Requests
from spanproof.formats.otlp.outline import Outline, select_items
from spanproof.recording import Recording
from spanproof.serve.api.matching import (
    Shown,
    list_required_bytes,
    match_tag,
    match_text,
    match_times,
)
from spanproof.serve.api.parameters import Search
from spanproof.serve.api.summary import UNKNOWN_SERVICE
from spanproof.serve.query.traces import decode_requests
from spanproof.serve.views.search import labels as search_labels
from spanproof.serve.views.search.batches import (
    UNKNOWN,
    choose_best,
    find_ids,
    measure_spans,
    read_ids,
)
from spanproof.serve.views.search.traces import TraceFetcher
from spanproof.table import Table
from spanproof.table.hashes import hash_columns, id_words, match_keys
from spanproof.table.identity import identify
from spanproof.vocabulary.attributes import LOGFIRE_PENDING, LOGFIRE_SPAN_TYPE, SERVICE_NAME

NO_SERVICE: Final = "(no service)"
NO_NAME: Final = "(no name)"
MATCH: Final = np.dtype(
    [
        ("trace_id", "V16"),
        ("span_id", "V8"),
        ("service", object),
        ("label", object),
        ("needs_trace", np.bool_),  # for its label
        ("start_ns", np.int64),
        ("duration_ns", np.int64),
        ("failed", np.bool_),
        ("is_root", np.bool_),
    ]
)
_NAMELESS: Final = (NO_SERVICE, UNKNOWN_SERVICE)


def list_search_bytes(search: Search) -> list[bytes]:
    """What every request with a match contains."""
    names = [search_labels.find_first_word(search.operation)]
    names += [] if search.service in _NAMELESS else [search.service]
    return list_required_bytes(names, search.attributes)


def find_matches(
    search: Search, data: bytes, outline: Outline, eligible: Mask, fetcher: TraceFetcher
) -> np.ndarray:
    """A MATCH for each trace that has one among the eligible spans of this request."""
    starts, durations = measure_spans(outline.starts, outline.ends)
    keep = eligible & match_times(search.times, outline.starts, outline.ends)
    if search.shows_roots and keep.any():
        rows = np.flatnonzero(eligible & match_times(search.period, outline.starts, outline.ends))
        is_top = outline.is_root.copy()
        is_top[rows[choose_best(outline.trace_ids[rows], is_top[rows], durations[rows])]] = True
        keep &= is_top
    rows = np.flatnonzero(keep)
    if not rows.size:
        return np.zeros(0, MATCH)
    table = decode_requests([data if keep.all() else select_items(data, outline, keep)])
    is_pending = _find_pending(table, (durations[rows] == 0) & ~outline.is_root[rows])
    durations = np.where(is_pending, UNKNOWN, durations[rows])
    calls, trace_ids = CallAttributes(table), outline.trace_ids[rows]
    service, services = _read_services(table)

    found = _match_services(search, services)[service]
    for key, value in search.attributes:
        if found.any():
            found &= _match_tag(calls, key, value)
    if search.limits_duration or search.status == "ok":  # an unfinished span may still fail
        found &= durations != UNKNOWN
    if search.status == "error" and search.shows_roots:
        whole = fetcher.fetch(trace_ids[found & ~calls.failed])
        failing = read_ids(whole.spans, "trace_id")[whole.call_attributes.failed]
        found &= calls.failed | find_ids(trace_ids, failing)
    elif search.status:
        found &= calls.failed == (search.status == "error")
    if search.operation:
        found = _match_operation(search, calls, found, is_pending, fetcher)
    at = np.flatnonzero(found)
    at = at[choose_best(trace_ids[at], durations[at])]

    matches = np.zeros(at.size, MATCH)
    matches["trace_id"] = trace_ids[at].view("V16")
    matches["span_id"] = _read_span_ids(table, is_pending)[at]
    matches["service"] = np.array(services, object)[service[at]]
    matches["label"] = label_alone(Requests(identify(table), calls), at, keep_names=True)
    matches["needs_trace"] = search_labels.find_incomplete(calls)[at]
    matches["start_ns"], matches["duration_ns"] = starts[rows[at]], durations[at]
    matches["failed"], matches["is_root"] = calls.failed[at], outline.is_root[rows[at]]
    return matches


def complete_labels(matches: np.ndarray, fetcher: TraceFetcher) -> None:
    """Label those matches again that need their whole trace for it."""
    if not (places := np.flatnonzero(matches["needs_trace"])).size:
        return
    trace_ids, span_ids = (matches[name][places] for name in ("trace_id", "span_id"))
    recording = fetcher.fetch(trace_ids.view("S16"))
    wanted = hash_columns(*trace_ids.view(np.int64).reshape(-1, 2).T, span_ids.view(np.int64))
    at, rows = match_keys(
        wanted, _hash_spans(recording.spans, read_ids(recording.spans, "span_id"))
    )
    matches["label"][places[at]] = label_alone(recording.requests, rows, keep_names=True)


def _find_pending(table: Table, is_instant_child: Mask) -> Mask:
    """Logfire's pending spans. Each stands for its parent, which had not ended yet."""
    if not is_instant_child.any():
        return is_instant_child
    return is_instant_child & match_tag(table, LOGFIRE_SPAN_TYPE, LOGFIRE_PENDING)


def _read_services(table: Table) -> tuple[Integers, list[str]]:
    """The number of each span's service, and their names; "" for none. Resources are many."""
    rows = match_text(table, "resource_attributes", "key", SERVICE_NAME)
    codes, texts = table.codes("resource_attributes", "str")
    by_resource = np.full(table.resources.num_rows, -1)
    by_resource[table.numbers("resource_attributes", "parent_id")[rows]] = codes[rows]
    used, numbers = np.unique(by_resource, return_inverse=True)
    resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]
    return numbers[resource], [texts[code].as_py() if code >= 0 else "" for code in used.tolist()]


def _match_services(search: Search, services: list[str]) -> Mask:
    if not search.service:
        return np.ones(len(services), np.bool_)
    wants_none = search.service in _NAMELESS
    return np.array([search.service.matches(name) if name else wants_none for name in services])


def _match_tag(calls: CallAttributes, key: str, value: str | None) -> Mask:
    """The page counts an HTTP status of 500 or more as an error too."""
    if key == "error" and value == "false":
        return ~calls.failed
    found = match_tag(calls.table, key, value)
    return found | calls.failed if key == "error" and value in (None, "true") else found


def _match_operation(
    search: Search, calls: CallAttributes, chosen: Mask, is_pending: Mask, fetcher: TraceFetcher
) -> Mask:
    """Those of the chosen spans that have it as their name, target or label."""
    table, operation = calls.table, Shown("") if search.operation == NO_NAME else search.operation
    found = np.zeros_like(chosen)
    chosen = chosen & search_labels.find_candidates(operation, calls)
    if not search.is_by_label:
        found = chosen & match_text(table, "spans", "name", operation)
        rows = np.flatnonzero(chosen & ~found)
        found[rows] = search_labels.match_targets(operation, calls, rows)
    rows = np.flatnonzero(chosen & ~found)
    if not rows.size:
        return found
    if search_labels.find_incomplete(calls)[rows].any():
        recording = fetcher.fetch(read_ids(table, "trace_id")[rows])
    else:
        recording = Recording(table, names=False)
    wanted = _hash_spans(table, _read_span_ids(table, is_pending))[rows]
    held = _hash_spans(recording.spans, read_ids(recording.spans, "span_id"))
    if (at := np.flatnonzero(np.isin(held, wanted))).size:
        found[rows] = np.isin(
            wanted, held[at[search_labels.match_labels(operation, recording, at)]]
        )
    return found


def _read_span_ids(table: Table, is_pending: Mask) -> np.ndarray:
    return np.where(is_pending, read_ids(table, "parent_span_id"), read_ids(table, "span_id"))


def _hash_spans(table: Table, span_ids: np.ndarray) -> Int64:
    return hash_columns(*id_words(table, "spans", "trace_id").T, span_ids.view(np.int64))
