"""Gaps: time in a request that no span explains, inside a process or between two.

    inside   SERVER  ━━━━━━━━━━━━━━━━━━        between   CLIENT    ━━━━━━━━━━━━━━━━━━
               query ━━   (gap)    ━━━                     SERVER      (gap)     ━━━

Backoff, polling and the time after the last child are no gaps, and a long poll has none. A gap is
minor if it is rare, only in tests, or only in the first request that a process got for its route.
Where a probe has sampled the function that ran, the time after the last child counts too. On a busy
machine, only its own time counts (calls/delays.py).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_idle, are_long_polls, are_on_critical_path
from spanproof.calls.delays import Times
from spanproof.calls.keys import (
    number_targets,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import roughly
from spanproof.findings.harm import RARE_CASES, Impact
from spanproof.recording import Recording
from spanproof.rules.first_requests import Suspects, search_first_requests
from spanproof.rules.searches import Across, Rule
from spanproof.rules.starts import excuse_starts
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
from spanproof.topics.requests.wording import (
    describe_cost,
    name_first_wait,
    name_late_calls,
    name_place,
    name_result,
)
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("gap-ms", 500.0, "time that no span covers")
SHARE: Final = Threshold(
    "gap-share", 0.5, "that time as a share of the request or the call", most=1
)


def tally_inside(part: Recording) -> Tally:
    """By service and operation. A case is a time with nothing running before a child starts."""
    requests, ((parent, _same, describe), gap, unclear, sampled) = part.requests, _find_inside(part)
    if not parent.size:
        return {}
    keys = (number_operations(requests, parent),)
    cost = gap * are_on_critical_path(requests, parent)
    return tally(
        requests,
        parent,
        keys,
        describe,
        sizes=(gap,),
        cost_ns=cost,
        located=sampled,
        unclear=unclear,
    )


def tally_between(part: Recording) -> Tally:
    """By calling service and operation called. A case is a call that outlasts its server span."""
    requests, ((callers, servers, describe), gap) = part.requests, _find_between(part)
    keys = requests.service.codes[callers], number_operations(requests, servers)
    cost = gap * are_on_critical_path(requests, callers)
    return tally(
        requests,
        callers,
        keys,
        describe,
        marked=(callers, servers),
        sizes=(gap,),
        cost_ns=cost,
    )


def _find_inside(part: Recording) -> tuple[Suspects, Int64, Mask, Int32]:
    """Return the gaps, their lengths, which are in doubt, and the sampled span of each, or −1."""
    requests, limits = part.requests, part.thresholds
    children = _group_children(requests, limits)
    if not len(children):
        return (
            Suspects(children.rows, children.rows, [].__getitem__),
            np.zeros(0, np.int64),
            np.zeros(0, np.bool_),
            children.rows,
        )
    after, parent = children.rows, requests.parent[children.rows]
    busy_until = requests.busy_until
    before = np.roll(children.find_leaders(busy_until[after]), 1)  # the sibling busy longest
    before[children.bounds[:-1]] = -1
    since = np.maximum(np.where(before >= 0, busy_until[before], 0), requests.start[parent])
    gap, entry = requests.start[after] - since, requests.entry[parent]
    # A probe's sampled span stands for the gap, also at the end of the request.
    sampled = np.where(requests.attributes.is_sampled[after], after, -1)
    both = zip(
        requests.delays.time_spans(after), requests.delays.time_pauses(after, gap), strict=True
    )
    times = Times(*(np.where(sampled >= 0, own, pause) for own, pause in both))
    following = np.roll(after, -1)
    following[children.bounds[1:] - 1] = after[children.bounds[1:] - 1]
    first_after = np.where(sampled >= 0, following, after)
    chosen, gap, unclear = _judge_lengths(times, requests.delays.time_spans(entry), limits)
    chosen &= requests.start[after] <= np.minimum(*requests.end[[parent, entry]])
    chosen[chosen] = ~requests.attributes.are_slow_by_design(after[chosen])
    chosen[chosen] = ~_are_pauses(requests, before[chosen], first_after[chosen])
    chosen[chosen] = ~are_idle(requests, parent[chosen]) & ~are_idle(requests, entry[chosen])
    for spans in (parent, entry):
        chosen[chosen] = ~are_long_polls(requests, spans[chosen])
    chosen[chosen] = ~part.find_cut(parent[chosen])  # a store may have evicted earlier children
    before, after, parent, gap = before[chosen], first_after[chosen], parent[chosen], gap[chosen]
    sampled = sampled[chosen]

    def describe(case: int) -> Example:
        span, last, first = Operation(requests, parent[case]), int(before[case]), int(after[case])
        facts = {
            "where": "inside",
            "service": span.service,
            "operation": span.label,
            "before": Operation(requests, last).label if last >= 0 else "",
            "after": Operation(requests, first).label if first != sampled[case] else "",
            "gap_ns": int(gap[case]),
            "span_ns": int(requests.duration[span.row]),
        }
        rows = [row for row in (span.row, last, first, int(sampled[case])) if row >= 0]
        example = Example((span.service, span.key), rows, facts, span.request)
        if sampled[case] >= 0:
            facts["function"] = requests.attributes.name.at(sampled[case])
            example = example._replace(source=Operation(requests, sampled[case]).source)
        around = [Operation(requests, row).in_route for row in rows]
        around.append(
            name_result(around[1]) if last >= 0 else name_first_wait(span.service, span.request)
        )
        return example._replace(operations=frozenset({span.in_service, span.in_request, *around}))

    return Suspects(parent, parent, describe), gap, unclear[chosen], sampled


def _find_between(part: Recording) -> tuple[Suspects, Int64]:
    requests, limits = part.requests, part.thresholds
    servers = requests.only_servers
    callers = requests.parent[servers]
    # `time_spans` wants a part that has all the delay of its span.
    gap = requests.measure_transits(callers, servers) + requests.delays.held[callers]
    times, whole = requests.delays.time_spans(callers, gap), requests.delays.time_spans(callers)
    chosen, gap, _unclear = _judge_lengths(times, whole, limits)  # a call has no such time
    chosen &= ~requests.attributes.failed[callers] & requests.ordinary[callers]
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
        late = name_late_calls(caller.service, server.service, server.request)
        return describe_call(caller, server, facts)._replace(
            operations=frozenset({caller.in_service, caller.in_route, server.in_request, late})
        )

    return Suspects(callers, servers, describe), gap


def _judge_lengths(gaps: Times, whole: Times, limits: Thresholds) -> tuple[Mask, Int64, Mask]:
    """Return which gaps are long enough, their lengths, and which are in doubt."""
    least = np.maximum(limits[TIME] * MS, limits[SHARE] * whole.least)
    return (gaps.likely >= least) & (gaps.likely > 0), gaps.choose(least), gaps.least < least


def _find_both(part: Recording) -> list[Suspects]:
    return [_find_inside(part)[0], _find_between(part)[0]]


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
        excuse_in_tests="It happens only in tests, whose speed depends on the machine.",
    )
    callee = total.worst.key[1] if "callee" in total.worst.facts else ""
    return replace(finding, place=f"calls to {callee}", callee=callee) if callee else finding


def _describe_inside(total: Total) -> tuple[str, str]:
    facts = total.worst.facts
    part = f"{name_place(total)} spends {roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])}"
    sides = ((word, facts[key]) for word, key in (("after", "before"), ("before", "after")))
    between = " and ".join(f"{word} {call}" for word, call in sides if call)
    cost = describe_cost(total, "request") if total.n_cases > 1 else ""
    if function := facts.get("function"):
        slow = function if total.source == total.worst.source else "the code at that line"
        advice = f"make {slow} faster, or move its work out of the request"
        return f"{part} outside any query or call, mostly in {function}{cost}", advice
    return f"{part} in code that is not traced, {between}{cost}", ""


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
        "between": excuse_starts(tally_between),
        "first": Across("first requests", partial(search_first_requests, _find_both)),
    },
    list_gaps,
    (TIME, SHARE),
)
