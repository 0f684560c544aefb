"""Gaps: time in a request that no span explains, inside a process or between two."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.requests import Requests
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.calls import WEBSOCKET
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.vocabulary.calls import ASGI_EVENT
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS


def tally_inside(scene: Scene, find_cut: Callable[[Int32], Mask]) -> Tally:
    """By service and operation. A case is a time with nothing running before a child starts.

    `find_cut` marks the spans whose earlier children may have been evicted from a store.
    """
    requests, limits = scene.requests, scene.limits
    children = _children_of_slow_spans(scene)
    if not len(children):
        return {}
    after, parent = children.rows, requests.parent[children.rows]
    busy_until = requests.busy_until
    before = _latest_before(children, busy_until)
    since = np.maximum(np.where(before >= 0, busy_until[before], 0), requests.start[parent])
    gap, entry = requests.start[after] - since, requests.entry[parent]
    chosen = gap >= np.maximum(limits.gap_ms * MS, limits.gap_share * requests.duration[entry])
    chosen &= (gap > 0) & (requests.start[after] <= np.minimum(*requests.end[[parent, entry]]))
    chosen[chosen] = ~_are_pauses(requests, before[chosen], after[chosen])
    chosen[chosen] = ~scene.are_idle(parent[chosen]) & ~scene.are_idle(entry[chosen])
    chosen[chosen] = ~find_cut(parent[chosen])
    before, after, parent, gap = before[chosen], after[chosen], parent[chosen], gap[chosen]

    def describe(case: int) -> Example:
        span, last, first = int(parent[case]), int(before[case]), int(after[case])
        facts = {
            "where": "inside",
            "service": requests.service(span),
            "operation": requests.label(span),
            "before": requests.label(last) if last >= 0 else "",
            "after": requests.label(first),
            "gap_ns": int(gap[case]),
            "span_ns": int(requests.duration[span]),
        }
        rows = [row for row in (span, last, first) if row >= 0]
        return Example((requests.service(span), requests.template(span)), rows, facts)

    keys = requests.identity.service[parent], requests.operation.codes[parent]
    cost = gap * scene.on_critical_path(parent)
    return tally(requests, parent, keys, describe, sizes=(gap,), cost_ns=cost)


def tally_between(scene: Scene) -> Tally:
    """By calling service and operation called. A case is a call that outlasts its server span."""
    requests, limits = scene.requests, scene.limits
    servers = requests.only_servers
    callers = requests.parent[servers]
    gap = requests.duration[callers] - requests.duration[servers]
    chosen = gap >= np.maximum(limits.gap_ms * MS, limits.gap_share * requests.duration[callers])
    chosen &= (gap > 0) & ~requests.attributes.failed[callers] & requests.ordinary[callers]
    chosen[chosen] = ~scene.are_idle(callers[chosen])
    servers, callers, gap = servers[chosen], callers[chosen], gap[chosen]

    def describe(case: int) -> Example:
        caller, server = int(callers[case]), int(servers[case])
        facts = {
            "where": "between",
            "service": requests.service(caller),
            "callee": requests.title(server),
            "gap_ns": int(gap[case]),
            "span_ns": int(requests.duration[caller]),
        }
        key = (requests.service(caller), requests.service(server), requests.template(server))
        return Example(key, [caller, server], facts)

    service = requests.identity.service
    keys = service[callers], service[servers], requests.operation.codes[servers]
    cost = gap * scene.on_critical_path(callers)
    return tally(
        requests, callers, keys, describe, marked=(callers, servers), sizes=(gap,), cost_ns=cost
    )


def _children_of_slow_spans(scene: Scene) -> Groups:
    """By parent and start; only where all have their parent's clock, and a client is waiting."""
    requests, is_server = scene.requests, scene.requests.of_kind(SpanKind.SERVER)
    slow = (is_server | requests.of_kind(SpanKind.INTERNAL)) & requests.ordinary
    rows = rows_where(slow & (requests.duration >= scene.limits.gap_ms * MS))
    entry = requests.entry[rows]
    rows = rows[is_server[entry] & (requests.attributes.http_status[entry] != WEBSOCKET)]
    rows = rows_where(requests.under(mask_of(rows, len(requests))))
    children = Groups.by(rows, requests.parent[rows])
    parent = requests.parent[children.rows]
    local = requests.process[children.rows] == requests.process[parent]
    local |= requests.local_parent[children.rows] >= 0
    whole = children.sum(local) == requests.n_children[requests.parent[children.first]]
    return requests.by_start(children.keep(whole))


def _latest_before(children: Groups, busy_until: Int64) -> Int32:
    """By place: the earlier sibling that was busy longest, or −1."""
    order = np.lexsort((busy_until[children.rows], children.number))
    rank = np.empty(order.size, np.int64)
    rank[order] = np.arange(order.size)
    latest = np.roll(children.rows[order[np.maximum.accumulate(rank)]], 1)
    latest[children.bounds[:-1]] = -1
    return latest


def _are_pauses(requests: Requests, before: Int32, after: Int32) -> Mask:
    """Backoff after a failure, polling, and the time before ASGI records an answer."""
    if not after.size:
        return np.zeros(0, np.bool_)
    attributes, targets = requests.attributes, requests.targets(np.concatenate([before, after]))
    again = attributes.name.codes[before] == attributes.name.codes[after]
    again &= targets[: before.size] == targets[before.size :]
    return ((before >= 0) & (attributes.failed[before] | again)) | attributes.has(ASGI_EVENT)[after]
