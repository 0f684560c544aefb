"""Gaps: time in a request that no span explains, inside a process or between two.

    inside   SERVER  ━━━━━━━━━━━━━━━━━━        between   CLIENT    ━━━━━━━━━━━━━━━━━━
               query ━━   (gap)    ━━━                     SERVER      (gap)     ━━━

Backoff, polling and the time after the last child are no gaps.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_idle, are_on_critical_path
from spanproof.calls.keys import (
    number_targets,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, describe_call, number_operations, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import describe_cost, name_place
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("gap-ms", 500.0, "time that no span covers")
SHARE: Final = Threshold(
    "gap-share", 0.5, "that time as a share of the request or the call", most=1
)


def tally_inside(part: Recording) -> Tally:
    """By service and operation. A case is a time with nothing running before a child starts."""
    requests, limits = part.requests, part.thresholds
    children = _group_children(requests, limits)
    if not len(children):
        return {}
    after, parent = children.rows, requests.parent[children.rows]
    busy_until = requests.busy_until
    before = np.roll(children.find_leaders(busy_until[after]), 1)  # the sibling busy longest
    before[children.bounds[:-1]] = -1
    since = np.maximum(np.where(before >= 0, busy_until[before], 0), requests.start[parent])
    gap, entry = requests.start[after] - since, requests.entry[parent]
    chosen = gap >= np.maximum(limits[TIME] * MS, limits[SHARE] * requests.duration[entry])
    chosen &= (gap > 0) & (requests.start[after] <= np.minimum(*requests.end[[parent, entry]]))
    chosen[chosen] = ~_are_pauses(requests, before[chosen], after[chosen])
    chosen[chosen] = ~are_idle(requests, parent[chosen]) & ~are_idle(requests, entry[chosen])
    chosen[chosen] = ~part.find_cut(parent[chosen])  # a store may have evicted earlier children
    before, after, parent, gap = before[chosen], after[chosen], parent[chosen], gap[chosen]

    def describe(case: int) -> Example:
        span, last, first = Operation(requests, parent[case]), int(before[case]), int(after[case])
        facts = {
            "where": "inside",
            "service": span.service,
            "operation": span.label,
            "before": Operation(requests, last).label if last >= 0 else "",
            "after": Operation(requests, first).label,
            "gap_ns": int(gap[case]),
            "span_ns": int(requests.duration[span.row]),
        }
        rows = [row for row in (span.row, last, first) if row >= 0]
        return Example((span.service, span.key), rows, facts, span.released, span.request)

    keys = (number_operations(requests, parent),)
    cost = gap * are_on_critical_path(requests, parent)
    return tally(requests, parent, keys, describe, sizes=(gap,), cost_ns=cost)


def tally_between(part: Recording) -> Tally:
    """By calling service and operation called. A case is a call that outlasts its server span."""
    requests, limits = part.requests, part.thresholds
    servers = requests.only_servers
    callers = requests.parent[servers]
    gap = requests.duration[callers] - requests.duration[servers]
    chosen = gap >= np.maximum(limits[TIME] * MS, limits[SHARE] * requests.duration[callers])
    chosen &= (gap > 0) & ~requests.attributes.failed[callers] & requests.ordinary[callers]
    chosen[chosen] = ~are_idle(requests, callers[chosen])
    servers, callers, gap = servers[chosen], callers[chosen], gap[chosen]

    def describe(case: int) -> Example:
        caller, server = Operation(requests, callers[case]), Operation(requests, servers[case])
        facts = {
            "where": "between",
            "service": caller.service,
            "callee": server.title,
            "gap_ns": int(gap[case]),
            "span_ns": int(requests.duration[caller.row]),
        }
        return describe_call(caller, server, facts)

    keys = requests.service.codes[callers], number_operations(requests, servers)
    cost = gap * are_on_critical_path(requests, callers)
    return tally(
        requests, callers, keys, describe, marked=(callers, servers), sizes=(gap,), cost_ns=cost
    )


def _group_children(requests: Requests, limits: Thresholds) -> Groups:
    """Of slow spans, by start; only where all have their parent's clock, and a client waits."""
    slow = requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.INTERNAL)
    slow &= requests.ordinary & ~requests.is_wrapper
    rows = rows_where(slow & (requests.duration >= limits[TIME] * MS))
    entry = requests.entry[rows]
    rows = rows[requests.is_served[entry] & (requests.attributes.http_status[entry] != WEBSOCKET)]
    rows = rows_where(requests.under(mask_of(rows, len(requests))))
    children = Groups.by(rows, requests.parent[rows])
    parent = requests.parent[children.rows]
    local = requests.process[children.rows] == requests.process[parent]
    local |= requests.local_parent[children.rows] >= 0
    whole = children.sum(local) == requests.n_children[requests.parent[children.first]]
    return requests.by_start(children.keep(whole))


def _are_pauses(requests: Requests, before: Int32, after: Int32) -> Mask:
    """Backoff after a failure, polling, and the time before ASGI records an answer."""
    if not after.size:
        return np.zeros(0, np.bool_)
    attributes, calls = requests.attributes, requests.wrapped[np.concatenate([before, after])]
    name, target = attributes.name.codes[calls], number_targets(requests, calls)
    again = np.equal(*name.reshape(2, -1)) & np.equal(*target.reshape(2, -1))
    failed = attributes.failed[before] | attributes.failed[calls[: before.size]]
    return ((before >= 0) & (failed | again)) | attributes.is_asgi_event[after]


def _describe(total: Total) -> Finding:
    return (_describe_inside if total.worst.facts["where"] == "inside" else _describe_between)(
        total
    )


def _describe_inside(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in {name_place(total)} has no "
        f"span, between {facts['before'] or 'its start'} and {facts['after']}"
    )
    message += describe_cost(total, "request") if total.n_cases > 1 else ""
    return total.finding(CODES, "pattern.gap", message, {"gaps": total.n_cases})


def _describe_between(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in a call from "
        f"{facts['service'] or 'a client'} to {facts['callee']} passes outside the server's span"
    )
    message += describe_cost(total, "call") if total.n_cases > 1 else ""
    advice = (
        "measure the caller's connection pool, DNS and TLS, the network, and the server's backlog"
    )
    return total.finding(CODES, "pattern.gap", message, {"gaps": total.n_cases}, advice=advice)


RULE: Final = Rule(
    {"inside": tally_inside, "between": tally_between}, describe_each(_describe), (TIME, SHARE)
)
