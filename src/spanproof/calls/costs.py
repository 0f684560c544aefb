"""Whether the time of a span is lost: its request waited for it, and it did not merely idle."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.table.grouping import mask_of, rows_where
from spanproof.vocabulary.habits import LONG_POLL

if TYPE_CHECKING:  # critical paths are loaded only where a pattern is found
    from spanproof.calls.trees import Calls


def are_on_critical_path(requests: Requests, rows: Int32) -> Mask:
    """For these rows: whether the end of their request waited for them.

    The path stays within the request, since spans of other processes have other clocks.
    """
    if not rows.size:
        return np.zeros(0, np.bool_)
    from spanproof.calls.paths import paths_below

    calls = requests.remember(_find_local_calls)
    entry, parent = requests.entry, calls.parent
    is_asked = mask_of(entry[rows], entry.size)
    charged = paths_below(calls, rows_where(is_asked)).on_path
    if charged[rows].all():
        return charged[rows]
    # A span whose children fill it has no time of its own on the path, but was waited for too.
    # So the subtrees are searched, by place among the spans of these requests, which are few.
    spans = rows_where(is_asked[entry])
    place = np.full(entry.size + 1, -1, np.int32)
    place[spans] = np.arange(spans.size)
    return np.asarray(subtree_maxima(place[parent[spans]], charged[spans])[place[rows]] > 0)


def are_idle(requests: Requests, rows: Int32) -> Mask:
    """For these rows: whether they only wait for a client, a message or a stream."""
    return requests.remember(_find_idle)[rows] if rows.size else np.zeros(0, np.bool_)


def measure_calls(requests: Requests, rows: Int32) -> Int64:
    """Return their durations, less the waits for a processor of each caller and of its callee."""
    own = requests.delays.time_spans(rows).most
    if not requests.delays.has_any:
        return own
    answers = requests.answer[rows]
    callees = requests.delays.time_spans(answers)
    # The two may wait at the same time, so the callee's own time is a lower bound.
    rest = np.maximum(own - callees.lost, np.minimum(own, callees.most))
    return np.where(answers >= 0, rest, own)


def are_delayed(requests: Requests, rows: Int32) -> Mask:
    """For these rows: whether a busy machine took most of the time of their request."""
    if not requests.delays.has_any:
        return np.zeros(rows.size, np.bool_)
    return requests.delays.are_delayed[requests.entry[rows]]


def are_long_polls(requests: Requests, rows: Int32) -> Mask:
    """For these rows: whether their names or routes say that they wait by design."""
    if not rows.size:
        return np.zeros(0, np.bool_)
    by_route = (
        name_requests(requests, rows).only(requests.is_served[rows]).matches(LONG_POLL.search)
    )
    return by_route | requests.attributes.name.take(rows).matches(LONG_POLL.search)


def _find_local_calls(requests: Requests) -> Calls:
    from spanproof.calls.trees import find_waited_calls

    calls = find_waited_calls(requests)
    return replace(calls, parent=np.where(requests.local_parent >= 0, calls.parent, -1))


def _find_idle(requests: Requests) -> Mask:
    from spanproof.calls.waits import find_waits

    calls = requests.remember(_find_local_calls)
    return np.asarray(find_waits(calls, requests.attributes).reason >= 0)
