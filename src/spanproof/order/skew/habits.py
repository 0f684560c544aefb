"""Habits of tracers that look like faults of clocks: ending late, and starting a little early."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.order.relations import Relation
from spanproof.order.resolution import MICROSECOND_NS
from spanproof.order.skew.constraints import DRIFTS_APART, LATE_NS, Constraints
from spanproof.vocabulary.otlp import SpanKind

READING_NS: Final = 10**6  # two ways to read one clock differ by less
_SLIGHT: Final = 4  # an early start is slight if a span lasts this many times as long


def outlasting_ns(found: Constraints, rows: Integers) -> Int64:
    """int64[rows] of SYNC_END: by how much the server lasts longer than its call, at least.

    Durations are each of one clock, so no offset changes this.
    """
    start = found.identity.table.numbers("spans", "start_time_unix_nano")
    server, client = found.cause[rows], found.effect[rows]
    lasts = found.cause_ns[rows] - start[server]
    waits = found.effect_ns[rows] - start[client]
    coarse = found.resolution[server] + found.resolution[client]
    return lasts - waits - coarse - waits // DRIFTS_APART


def start_outside(found: Constraints, rows: Integers) -> Mask:
    """bool[rows] of SYNC_END: the server starts before its caller, or after that has ended."""
    start = found.identity.table.numbers("spans", "start_time_unix_nano")
    server, client = found.cause[rows], found.effect[rows]
    before = start[server] + found.resolution[server] < start[client]
    return before | (start[server] > found.effect_ns[rows] + found.resolution[client])


def late_servers(found: Constraints, doubted: Mask) -> Integers:
    """Rows of SYNC_END that are violated since the server ended late.

    Those of a server that outlasts its call; and, on a clock where one does and another ends in
    time, all that are a little late. Of a trusted edge only the first kind, and only where a name
    is `doubted`: between named clocks a cycle proves as much.
    """
    rows = np.flatnonzero(found.kind == Relation.SYNC_END)
    server, caller, slack = found.source[rows], found.target[rows], found.slack_ns[rows]
    proved = outlasting_ns(found, rows) > 0
    unnamed = doubted[server] | doubted[caller]
    if not proved.any() or found.definite[rows[0]]:
        return rows[proved & unnamed]
    habit = np.isin(server, np.intersect1d(server[proved], server[slack >= 0]))
    late = proved | (habit & (slack < 0) & (slack >= -LATE_NS))
    return rows[late & (unnamed | (server != caller))]


def find_early_servers(found: Constraints) -> Integers:
    """Rows of servers that start just before their callers on one clock."""
    rows, kind = _find_early(found), found.identity.table.numbers("spans", "kind")
    return rows[kind[found.effect[rows]] == SpanKind.SERVER]


def read_apart(found: Constraints) -> Integers:
    """Rows of early servers, where most calls between the same services are early."""
    identity, rows = found.identity, find_early_servers(found)
    service = identity.service.astype(np.int64) + 1
    if found.count(rows) < 2:
        return rows[:0]

    def keys(server: Integers) -> Int64:
        pair = service[identity.parent[server]] * (service.max() + 1) + service[server]
        return np.asarray(pair * (int(found.domain.max()) + 1) + found.domain[server])

    groups, group = np.unique(keys(found.effect[rows]), return_inverse=True)
    n_early = np.bincount(group, None if found.weight is None else found.weight[rows])[group]
    if found.summary is None:
        calls = np.sort(keys(find_inner_servers(found)))
        n_calls = (np.searchsorted(calls, groups, "right") - np.searchsorted(calls, groups))[group]
    else:
        n_calls = found.summary.n_calls[rows]
    return rows[(n_early >= 2) & (4 * n_early >= 3 * n_calls)]


def find_slightly_early(found: Constraints) -> Integers:
    """Rows of children that start less than 1 ms before their parent on one clock, by habit.

    Brave counts on from one reading of the wall clock, and reads it again for a child whose parent
    has been reported (`PendingSpans.getOrCreate`). Such a habit is assumed if the lead is small
    beside the longer span, or if the parent hands a message over: it is a CONSUMER, or a SERVER
    without an end, as in Zipkin's one-way calls. Early SERVER spans are left to `read_apart`.
    """
    rows, table = _find_early(found), found.identity.table
    child, parent = found.effect[rows], found.cause[rows]
    start, end = (table.numbers("spans", f"{point}_time_unix_nano") for point in ("start", "end"))
    longer_ns = np.maximum(end[child] - start[child], end[parent] - start[parent])
    kind = table.numbers("spans", "kind")
    is_one_way = (kind[parent] == SpanKind.SERVER) & (end[parent] == 0)
    hands_over = is_one_way | (kind[parent] == SpanKind.CONSUMER)
    is_slight = _SLIGHT * -found.face_ns[rows] <= longer_ns
    is_measured = longer_ns >= MICROSECOND_NS  # shorter spans were written by hand
    return rows[(hands_over | is_slight) & is_measured & (kind[child] != SpanKind.SERVER)]


def _find_early(found: Constraints) -> Integers:
    early = (found.kind == Relation.PARENT_START) & (found.source == found.target)
    return np.flatnonzero(early & (found.slack_ns < 0) & (found.face_ns > -READING_NS))


def find_inner_servers(found: Constraints) -> Int64:
    """The rows of SERVER spans that the clock of their parent timed."""
    kind, parent = found.identity.table.numbers("spans", "kind"), found.identity.parent
    servers = np.flatnonzero((kind == SpanKind.SERVER) & (parent >= 0))
    return servers[found.domain[servers] == found.domain[parent[servers]]]
