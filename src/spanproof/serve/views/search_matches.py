"""The traces that a search finds in a batch of requests, each with the span that stands for it.

The outline decides on times, traces and roots, so only the spans that it leaves are decoded.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.formats.otlp.outline import Outline, select_items
from spanproof.serve.api.matching import list_required_bytes, match_tag, match_text, match_times
from spanproof.serve.api.parameters import Search
from spanproof.serve.api.summary import UNKNOWN_SERVICE
from spanproof.serve.api.traces import decode_requests
from spanproof.table import Table, views
from spanproof.table.facts import MODERN_NS
from spanproof.table.interning import Numbering
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import LOGFIRE_PENDING, LOGFIRE_SPAN_TYPE, SERVICE_NAME
from spanproof.vocabulary.otlp import StatusCode

NO_SERVICE: Final = "(no service)"
NO_NAME: Final = "(no name)"
UNKNOWN: Final = -1  # a start or a duration
MATCH: Final = np.dtype(
    [
        ("trace_id", "V16"),
        ("span_id", "V8"),
        ("service", object),
        ("name", object),
        ("start_ns", np.int64),
        ("duration_ns", np.int64),
        ("failed", np.bool_),
        ("is_root", np.bool_),
    ]
)
_NAMELESS: Final = (NO_SERVICE, UNKNOWN_SERVICE, NO_NAME)


def list_search_bytes(search: Search) -> list[bytes]:
    """What every request with a match contains."""
    names = [name for name in (search.service, search.operation) if name not in _NAMELESS]
    return list_required_bytes(names, search.attributes)


def find_matches(search: Search, data: bytes, outline: Outline, eligible: Mask) -> np.ndarray:
    """A MATCH for each trace that has one among the eligible spans of this request."""
    starts, durations = _measure(outline)
    keep = eligible & match_times(search.times, outline.starts, outline.ends)
    rows = np.flatnonzero(keep)
    if not rows.size:
        return np.zeros(0, MATCH)
    if search.shows_roots:
        rows = rows[choose_best(outline.trace_ids[rows], outline.is_root[rows], durations[rows])]
        keep = np.zeros_like(keep)
        keep[rows] = True
    table = decode_requests([data if keep.all() else select_items(data, outline, keep)])
    is_pending = _find_pending(table, (durations[rows] == 0) & ~outline.is_root[rows])
    durations = np.where(is_pending, UNKNOWN, durations[rows])
    failed = table.numbers("spans", "status_code") == StatusCode.ERROR
    service, services = _read_services(table)

    found = _match_services(search, services)[service] & _match_texts(search, table)
    if search.status:
        found &= failed == (search.status == "error")
    if search.limits_duration or search.status == "ok":  # an unfinished span may still fail
        found &= durations != UNKNOWN
    at = np.flatnonzero(found)
    at = at[choose_best(outline.trace_ids[rows[at]], durations[at])]

    own, parent = (views.id_bytes(table.spans[name])[at] for name in ("span_id", "parent_span_id"))
    matches = np.zeros(at.size, MATCH)
    matches["trace_id"] = outline.trace_ids[rows[at]].view("V16")
    matches["span_id"] = np.where(is_pending[at, None], parent, own).reshape(-1).view("V8")
    matches["service"] = np.array(services, object)[service[at]]
    matches["name"] = views.listed(views.taken(table.spans["name"], at))
    matches["start_ns"], matches["duration_ns"] = starts[rows[at]], durations[at]
    matches["failed"], matches["is_root"] = failed[at], outline.is_root[rows[at]]
    return matches


def choose_best(trace_ids: np.ndarray, *merits: Integers | Mask) -> Int64:
    """For each trace, the first of its rows with the greatest merits; ascending. O(rows)."""
    trace = _number_ids(trace_ids)
    rows = np.arange(trace.size)
    for merit in (*merits, -rows):
        best, own = np.full(trace.size, np.iinfo(np.int64).min), merit[rows].astype(np.int64)
        np.maximum.at(best, trace[rows], own)
        rows = rows[own == best[trace[rows]]]
    return rows


def find_ids(trace_ids: np.ndarray, wanted: np.ndarray) -> Mask:
    """Which of the ids are among the wanted ones. O(both)."""
    numbers = _number_ids(np.concatenate([wanted.view("V16"), trace_ids.view("V16")]))
    return np.asarray(numbers[wanted.size :] <= numbers[: wanted.size].max(initial=-1))


def _number_ids(trace_ids: np.ndarray) -> Integers:
    """Numbers in the order of first appearance."""
    words = np.ascontiguousarray(trace_ids).view(np.int64)
    return Numbering(16, trace_ids.size).numbers(words, np.ones(trace_ids.size, np.bool_))


def _measure(outline: Outline) -> tuple[Int64, Int64]:
    """Starts and durations. A start of 0 is a time only if the end counts from 0 too."""
    starts, ends = (
        np.minimum(t, TIME_MAX).astype(np.int64) for t in (outline.starts, outline.ends)
    )
    has_end = (ends > 0) & (ends >= starts) & (ends < TIME_MAX)
    has_start = np.where(starts > 0, starts < TIME_MAX, has_end & (ends < MODERN_NS))
    durations = np.where(has_start & has_end, ends - starts, UNKNOWN)
    return np.where(has_start, starts, UNKNOWN), durations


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
    wants_none = search.service in (NO_SERVICE, UNKNOWN_SERVICE)
    return np.array([search.service.matches(name) if name else wants_none for name in services])


def _match_texts(search: Search, table: Table) -> Mask:
    found = np.ones(len(table), np.bool_)
    if search.operation:
        found = match_text(table, "spans", "name", search.operation)
    if search.operation == NO_NAME:
        found |= match_text(table, "spans", "name", "")
    for key, value in search.attributes:
        if found.any():
            found &= match_tag(table, key, value)
    return found
