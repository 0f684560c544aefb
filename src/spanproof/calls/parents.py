"""The true callers of SERVER spans that have the wrong parent, or none, within their trace.

A call *fits* a SERVER span of another service if it has no callee, and the span's parent is above
it or missing. If both name an endpoint, those must be equal and the span must start in the call.
Otherwise the span must lie within the call, and last 80 % of it. Only a single fit counts.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask, join_ranges
from spanproof.calls.keys import number_endpoints
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.identity import NO_PARENT
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

_SHARE: Final = 0.8
_CANDIDATES_MAX: Final = 64  # calls that start last before a SERVER span
_CHUNK: Final = 8192  # SERVER spans whose candidates are in memory at once
_DEPTH_MAX: Final = 50  # of a call below the recorded parent


def find_true_callers(requests: Requests) -> tuple[Int32, Int32]:
    """Return the misplaced SERVER spans, and the call of each. It compares two services' clocks."""
    servers, calls = _find_suspects(requests)
    if not servers.size:
        return servers, servers
    trace = requests.identity.trace
    by_trace = requests.by_start(Groups.numbered(calls, trace[calls], int(trace.max()) + 1))
    chunks = (servers[at : at + _CHUNK] for at in range(0, servers.size, _CHUNK))
    fits = [_find_fits(requests, chunk, by_trace) for chunk in chunks]
    servers, calls = map(np.concatenate, zip(*fits, strict=True))
    return servers, calls


def _find_fits(requests: Requests, servers: Int32, calls: Groups) -> tuple[Int32, Int32]:
    """Return the servers that exactly one call fits, and those calls.

    `calls` has a group for each trace, ordered by start.
    """
    trace, starts = requests.identity.trace[servers], requests.start[calls.rows]
    high = calls.search(starts, trace, requests.start[servers] + MS)  # Node.js rounds starts down
    # A server's candidates are the `n` places of `calls.rows` before `high`. `server` and `call`
    # list the rows of all these pairs, and each test leaves fewer pairs for the next.
    n = np.minimum(high - calls.bounds[trace], _CANDIDATES_MAX)
    server = np.repeat(servers, n)
    call = calls.rows[join_ranges(high - n, n)]
    for test in (_overlap, _agree, _are_below_parents):
        chosen = test(requests, server, call)
        server, call = server[chosen], call[chosen]
    chosen = np.bincount(server)[server] == 1
    return server[chosen], call[chosen]


def _find_suspects(requests: Requests) -> tuple[Int32, Int32]:
    """Return the SERVER spans that may be misplaced, and the unanswered calls of their traces.

    A span whose parent id is not in the input is no suspect: its true caller may be that parent.
    """
    identity, is_client = requests.identity, requests.of_kind(SpanKind.CLIENT)
    is_server = requests.of_kind(SpanKind.SERVER)
    servers = rows_where(is_server & ((identity.parent == NO_PARENT) | (requests.parent >= 0)))
    sends = is_client | requests.of_kind(SpanKind.PRODUCER)
    servers = servers[~np.append(sends, False)[requests.parent[servers]]]
    servers = servers[(identity.trace[servers] >= 0) & requests.ordinary[servers]]
    # The root of a trace that has no other one is where it belongs.
    n_tops = np.bincount(identity.trace[requests.parent < 0] + 1, minlength=1)
    is_root = requests.parent[servers] < 0
    is_root[is_root] = n_tops[identity.trace[servers[is_root]] + 1] == 1
    if not (servers := servers[~is_root]).size:
        return servers, servers
    servers = servers[requests.local_parent[servers] < 0]
    is_wanted = mask_of(identity.trace[servers], int(identity.trace.max()) + 2)
    calls = rows_where(is_client & is_wanted[identity.trace] & (requests.n_steps == 0))
    return servers, calls[requests.ordinary[calls] & ~requests.attributes.is_database[calls]]


def _overlap(requests: Requests, servers: Int32, calls: Int32) -> Mask:
    service = requests.service.codes
    return np.asarray(
        (service[servers] != service[calls]) & (requests.start[servers] < requests.end[calls])
    )


def _agree(requests: Requests, servers: Int32, calls: Int32) -> Mask:
    """Return which pairs have one endpoint, or, if either has none, nearly the same times."""
    served, asked = number_endpoints(requests, np.append(servers, calls)).reshape(2, -1)
    fills = requests.duration[servers] >= _SHARE * requests.duration[calls]
    fills &= (requests.start[servers] >= requests.start[calls]) & (
        requests.end[servers] <= requests.end[calls]
    )
    return np.where((served >= 0) & (asked >= 0), served == asked, fills)


def _are_below_parents(requests: Requests, servers: Int32, calls: Int32) -> Mask:
    """Return, for each pair, whether the call lies below the server's parent, if there is one.

    A call below the server itself never counts, since moving the server there would make a cycle.
    """
    parent, above = requests.parent[servers], calls
    is_below, is_own = parent < 0, np.zeros(servers.size, np.bool_)
    for _ in range(_DEPTH_MAX):
        if not ((above := np.where(above >= 0, requests.parent[above], -1)) >= 0).any():
            break
        is_below |= above == parent
        is_own |= above == servers
    has_reached_root = above < 0  # otherwise the server may still be further up
    return np.asarray(is_below & ~is_own & has_reached_root)
