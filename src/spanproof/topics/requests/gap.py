"""Gaps: time in a request that no span explains, inside a process or between two.

    inside   SERVER  ━━━━━━━━━━━━━━━━━━        between   CLIENT    ━━━━━━━━━━━━━━━━━━
               query ━━   (gap)    ━━━                     SERVER      (gap)     ━━━

Backoff, polling and the time after the last child are no gaps, and a long poll has none. A gap is
minor if it is rare, or only in the first request that a process got for its route.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_in
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_idle, are_long_polls, are_on_critical_path
from spanproof.calls.keys import (
    number_targets,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import roughly
from spanproof.findings.harm import RARE_CASES, Impact
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_call,
    join_routes,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import describe_cost, name_place
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("gap-ms", 500.0, "time that no span covers")
SHARE: Final = Threshold(
    "gap-share", 0.5, "that time as a share of the request or the call", most=1
)


class _Gaps(NamedTuple):
    """By case: the span at fault, the span that it waits with, and the length of the gap."""

    spans: Int32
    others: Int32
    length_ns: Int64
    describe: Callable[[int], Example]


_Route = tuple[int, str]  # with the hash of its process
_Firsts = dict[
    tuple[_Route, tuple[str, ...]], int
]  # by the name of a gap: the first request's start


def tally_inside(part: Recording) -> Tally:
    """By service and operation. A case is a time with nothing running before a child starts."""
    requests, (parent, _same, gap, describe) = part.requests, _find_inside(part)
    if not parent.size:
        return {}
    keys, cost = (
        (number_operations(requests, parent),),
        gap * are_on_critical_path(requests, parent),
    )
    return tally(requests, parent, keys, describe, sizes=(gap,), cost_ns=cost)


def tally_between(part: Recording) -> Tally:
    """By calling service and operation called. A case is a call that outlasts its server span."""
    requests, (callers, servers, gap, describe) = part.requests, _find_between(part)
    keys = requests.service.codes[callers], number_operations(requests, servers)
    cost = gap * are_on_critical_path(requests, callers)
    return tally(
        requests, callers, keys, describe, marked=(callers, servers), sizes=(gap,), cost_ns=cost
    )


def _find_inside(part: Recording) -> _Gaps:
    requests, limits = part.requests, part.thresholds
    children = _group_children(requests, limits)
    if not len(children):
        return _Gaps(children.rows, children.rows, np.zeros(0, np.int64), [].__getitem__)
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
    for spans in (parent, entry):
        chosen[chosen] = ~are_long_polls(requests, spans[chosen])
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
        example = Example((span.service, span.key), rows, facts, span.released, span.request)
        around = (Operation(requests, row).aliases for row in rows)
        return example._replace(operations=frozenset().union(*around))

    return _Gaps(parent, parent, gap, describe)


def _find_between(part: Recording) -> _Gaps:
    requests, limits = part.requests, part.thresholds
    servers = requests.only_servers
    callers = requests.parent[servers]
    gap = requests.duration[callers] - requests.duration[servers]
    chosen = gap >= np.maximum(limits[TIME] * MS, limits[SHARE] * requests.duration[callers])
    chosen &= (gap > 0) & ~requests.attributes.failed[callers] & requests.ordinary[callers]
    chosen[chosen] = ~are_idle(requests, callers[chosen])
    for spans in (callers, servers):
        chosen[chosen] = ~are_long_polls(requests, spans[chosen])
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
        return describe_call(caller, server, facts)._replace(operations=caller.aliases)

    return _Gaps(callers, servers, gap, describe)


def search_first_requests() -> Steps[tuple[Counter[tuple[str, ...]], dict[str, int]]]:
    """By the name of a gap, in how many processes it is in the first of a route's requests.

    That request loads code and opens connections. An only request may as well be a usual one.
    """
    gaps = yield from collect(_find_first_gaps, partial(_merge, min))
    if not gaps:
        return Counter(), {}
    wanted = frozenset(route for route, _name in gaps)
    starts = yield from collect(
        partial(_find_first_starts, wanted), partial(_merge, _keep_first_two)
    )
    firsts = (name for (route, name), start in gaps.items() if starts[route][:-1] == [start])
    return Counter(firsts), {}


def _group_by_route(
    requests: Requests, entries: Int32, *keys: Int32
) -> Iterator[tuple[_Route, Int32]]:
    """The places among these entries, by process, route and keys, each by start."""
    route, process = name_requests(requests, entries), requests.hashes.of_processes(entries)
    order = np.argsort(requests.start[entries], kind="stable").astype(np.int32)
    columns = (requests.process[entries], route.codes, *keys)
    alike = Groups.by(order, *(column[order] for column in columns))
    for nth, first in enumerate(alike.first.tolist()):
        yield (int(process[first]), route.at(first)), alike.members(nth)


def _find_first_gaps(part: Recording) -> _Firsts:
    requests, firsts = part.requests, _Firsts()
    for gaps in (_find_inside(part), _find_between(part)):
        if not gaps.spans.size:
            continue
        entries = requests.entry[gaps.others]
        for route, cases in _group_by_route(
            requests, entries, number_operations(requests, gaps.spans)
        ):
            case = int(cases[0])
            _merge(
                min, firsts, {(route, gaps.describe(case).name): int(requests.start[entries[case]])}
            )
    return firsts


def _find_first_starts(wanted: frozenset[_Route], part: Recording) -> dict[_Route, list[int]]:
    """Those of the first two requests."""
    requests, entries = part.requests, part.requests.list_entries()
    processes = np.array([process for process, _route in wanted], np.int64)
    entries = entries[is_in(requests.hashes.of_processes(entries), processes)]
    entries = entries[
        name_requests(requests, entries).matches({name for _, name in wanted}.__contains__)
    ]
    routes = _group_by_route(requests, entries) if entries.size else ()
    starts: dict[_Route, list[int]] = {}
    for route, own in routes:
        _merge(_keep_first_two, starts, {route: requests.start[entries[own[:2]]].tolist()})
    return starts


def _keep_first_two(first: list[int], second: list[int]) -> list[int]:
    return sorted(first + second)[:2]


def _merge(
    join: Callable[[Any, Any], Any], known: dict[Any, Any], more: dict[Any, Any]
) -> dict[Any, Any]:
    """Add these to the known ones, which are changed and returned."""
    known.update((key, join(known[key], new) if key in known else new) for key, new in more.items())
    return known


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


def list_gaps(found: Mapping[str, Any], limits: Thresholds) -> Iterator[Finding]:
    """The gaps between two services are one finding: they pass before any route is served."""
    for where, describe, n_names in (
        ("inside", _describe_inside, None),
        ("between", _describe_between, 2),
    ):
        totals = {
            name: total._replace(n_expected=found["first"].get(name, 0))
            for name, total in found[where].items()
        }
        for finding in join_routes(totals, partial(_describe, describe, limits), n_names):
            yield _judge_each_route(finding) if n_names and finding.series else finding


def _judge_each_route(finding: Finding) -> Finding:
    """One stall of the machine delays a call to each route, and is still a rare event."""
    n_cases, impact = finding.evidence["gaps"], finding.impact
    n_missing = min(one.impact.rare_below - one.evidence["gaps"] for one in finding.series)
    return replace(finding, impact=impact._replace(rare_below=n_cases + n_missing))


def _describe(
    describe: Callable[[Total], tuple[str, str]], limits: Thresholds, total: Total
) -> Finding:
    (message, advice), is_start = describe(total), total.n_expected == total.n_cases
    finding = total.finding(
        CODES,
        "pattern.gap",
        message,
        {"gaps": total.n_cases},
        details=("Only the first request that a process got for a route has it.",) * is_start,
        advice=advice,
        impact=Impact(
            Harm.MINOR if is_start else None, rare_below=limits[RARE_CASES] + total.n_expected
        ),
        is_of_worst_case=True,
    )
    callee = total.worst.key[1] if "callee" in total.worst.facts else ""
    return replace(finding, place=f"calls to {callee}") if callee else finding


def _describe_inside(total: Total) -> tuple[str, str]:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in {name_place(total)} has no "
        f"span, between {facts['before'] or 'its start'} and {facts['after']}"
    )
    message += describe_cost(total, "request") if total.n_cases > 1 else ""
    return message, ""


def _describe_between(total: Total) -> tuple[str, str]:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in a call from "
        f"{facts['service'] or 'a client'} to {facts['callee']} passes outside the server's span"
    )
    message += describe_cost(total, "call") if total.n_cases > 1 else ""
    advice = (
        "measure the caller's connection pool, DNS and TLS, the network, and the server's backlog"
    )
    return message, advice


RULE: Final = Rule(
    {
        "inside": tally_inside,
        "between": tally_between,
        "first": Across("first requests", search_first_requests),
    },
    list_gaps,
    (TIME, SHARE),
)
