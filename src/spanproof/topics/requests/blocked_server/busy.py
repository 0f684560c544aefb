"""Requests that keep a thread of Rust's runtime, as the `busy_ns` of their spans shows.

    SERVER GET /thumbnail     ████████████████     busy: its future is being polled
    └ INTERNAL resize          ██████████████      the place
    SERVER GET /stats         █┄┄┄┄┄┄┄┄┄┄┄┄┄┄█     idle: it awaits
    └ INTERNAL count           ██████████████      busy too, but on another thread

A span is busy while any thread has entered it (tokio-rs/tracing-opentelemetry, `on_enter` in
layer.rs). Other threads enter the innermost span, so only the request's own value counts.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.recording import Recording
from spanproof.rules.tallies import Example, Tally, number_operations, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.blocked_server.holds import TIME
from spanproof.vocabulary.instrumentations import BUSY_NS, IDLE_NS
from spanproof.vocabulary.thresholds import MS

# `busy_ns` is the sum of all polls, and many short ones block nobody. So some of it is allowed for
# each call, and it must be a fair share of the time outside calls, which that of a stream is not.
_CALL_NS: Final = 5 * MS
_SHARE: Final = 0.25
_PLACE_SHARE: Final = 0.8  # of the blocked time, for which the span that is its place was busy


def tally_busy(part: Recording) -> Tally:
    """By service and route. A case is a request, and its cost the time that it kept its thread."""
    requests, least = part.requests, part.thresholds[TIME] * MS
    if not requests.attributes.find_keys(BUSY_NS.__contains__):
        return {}
    busy = np.minimum(requests.attributes.counts(BUSY_NS), requests.duration)
    rows = rows_where((busy >= least) & requests.is_served & (requests.local_parent < 0))
    if not rows.size:
        return {}
    calls = rows_where(requests.is_call & mask_of(rows, len(requests))[requests.entry])
    blocked = _measure_blocks(requests, busy, calls)
    n_calls = np.bincount(requests.entry[calls], minlength=len(requests))[rows]
    outside_calls = (requests.duration - _cover(requests, calls, requests.entry))[rows]
    is_long = blocked[rows] - n_calls * _CALL_NS >= least
    rows = rows[is_long & (blocked[rows] >= _SHARE * outside_calls)]

    def describe(case: int) -> Example:
        request = Operation(requests, rows[case])
        inner = _find_place(requests, request.row, blocked)
        facts = {
            "how": "busy",
            "service": request.service,
            "operation": request.request,
            "function": requests.attributes.name.at(inner[0]) if inner else "",
            "held_ns": int(blocked[request.row]),
        }
        return Example(
            (request.service, request.request),
            [request.row, *inner],
            facts,
            source=Operation(requests, inner[0] if inner else request.row).source,
            operations=frozenset({request.in_request}),
        )

    keys, cost = (number_operations(requests, rows),), blocked[rows]
    return tally(requests, rows, keys, describe, sizes=(cost,), cost_ns=cost)


def _measure_blocks(requests: Requests, busy: Int64, calls: Int32) -> Int64:
    """By row: the busy time that these calls do not explain."""
    attributes = requests.attributes
    # SQLite's thread enters the current span while it runs a query that has no span of its own
    # (launchbadge/sqlx, sqlx-sqlite/src/connection/worker.rs). sqlx does not name the database.
    queries = calls[attributes.is_database[calls] & (busy[calls] < 0)]
    # A request whose guard is held across `.await` is busy even while it awaits a call.
    awaited = calls[attributes.counts(IDLE_NS)[calls] > busy[calls].clip(0)]
    return np.minimum(
        busy - _cover(requests, queries, requests.parent),
        requests.duration - _cover(requests, awaited, requests.entry),
    )


def _cover(requests: Requests, rows: Int32, owner: Int32) -> Int64:
    """By row: the time in which any of these spans runs that has it as its `owner`."""
    covered, rows = np.zeros(len(requests), np.int64), rows[owner[rows] >= 0]
    if rows.size:
        groups = requests.by_start(Groups.by(rows, owner[rows]))
        until = np.minimum(requests.end[groups.rows], requests.end[owner[groups.rows]])
        covered[owner[groups.first]] = groups.sum((until - requests.cover(groups)[0]).clip(0))
    return covered


def _find_place(requests: Requests, request: int, blocked: Int64) -> list[int]:
    """Return the innermost span of the application that was busy for that time, if there is one."""
    is_inner = (requests.entry == request) & ~requests.is_served & ~requests.is_call
    rows = rows_where(is_inner & (blocked >= _PLACE_SHARE * blocked[request]))
    has_no_line = requests.attributes.source_file.codes[rows] < 0
    order = np.lexsort((requests.tiebreak[rows], requests.duration[rows], has_no_line))
    return [int(row) for row in rows[order[:1]]]
