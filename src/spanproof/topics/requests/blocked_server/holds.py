"""The search for requests that hold their process: it gathers the spans of each."""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_long_polls
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import (
    Columns,
    Sent,
    Steps,
    collect,
    keep_first,
    reduce_groups,
    scatter,
)
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, add_tallies, merge_tallies
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.indexing import search_near, take
from spanproof.topics.requests.blocked_server.bursts import find_bursts
from spanproof.topics.requests.blocked_server.stalls import (
    Holds,
    Process,
    Stalls,
    find_holds,
    join_holds,
)
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("blocked-ms", 100.0, "time for which a request holds its process", 1)
HOLDS: Final = Threshold("blocked-requests", 3, "requests of one route that do so", 1)

_LONG, _WAITS = 1, 2  # the classes of a survey: long requests; spans that may wait for them
_HOPS_MAX: Final = 8  # requests above a request, among which its own resource is looked for


def search_holds() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service, route and the victims' operation. A case is a request that holds."""
    least = yield from collect(_read_time, keep_first)
    members = partial(_find_members, least=least)
    stretches = yield from survey_groups(members, _have_long_requests)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_spans, stretches, members))
    found = yield from reduce_groups(rows, partial(_tally_all, stretches.limits), merge_tallies)
    return (yield from describe_cases(found, _describe_holder, (1, _describe_victim))), {}


def _read_time(part: Recording) -> int:
    return int(part.thresholds[TIME] * MS)


def _measure_losses(requests: Requests, least: int) -> Int64:
    """By row: for an arrival, the time that its call spent outside it."""
    servers, lost = requests.only_servers, np.zeros(len(requests), np.int64)
    own = requests.measure_transits(requests.parent[servers], servers)
    lost[servers[own >= least]] = own[own >= least]
    return lost


def _count_tiers(requests: Requests) -> Int32:
    """By row: how many requests with the span's own resource called on the way to it.

    Equal resources do not prove one process, and a caller waits for its callee without being
    blocked. So each tier counts as a process of its own.
    """
    tier, process = np.zeros(len(requests), np.int32), requests.process
    rows = above = rows_where((requests.local_parent < 0) & (requests.parent >= 0))
    for _ in range(_HOPS_MAX):
        call = take(requests.parent, above)
        rows, call = rows[call >= 0], call[call >= 0]
        above = take(requests.entry, call)
        same = rows_where(take(process, above) == take(process, rows))
        tier[rows[same]] += requests.is_call[call[same]] & requests.is_served[above[same]]
    return take(tier, requests.entry) if tier.any() else tier


def _are_untraced(requests: Requests) -> Mask:
    """By row: requests whose client has no span."""
    return requests.is_served & (requests.parent < 0)


def _find_members(requests: Requests, least: int) -> Members:
    rows, is_long = rows_where(requests.ordinary), requests.duration >= least
    waits = (is_long & requests.is_call) | (requests.remember(_measure_losses, least) > 0)
    waits |= _are_untraced(requests)
    tier = _count_tiers(requests)
    role = ((is_long & requests.is_served) * np.int8(_LONG) | waits * np.int8(_WAITS))[rows]

    def survey(some: Int32) -> Columns:
        group = hash_columns(requests.hashes.of_processes(some), tier[some])
        return {"group": group, "role": role[np.searchsorted(rows, some)]}

    number = number_keys(requests.process[rows], role, tier[rows])
    return Members.of(rows, number, requests.start, survey)


def _have_long_requests(processes: Groups, classes: Columns, limits: Thresholds) -> Mask:
    n, role = classes["n"][processes.rows], classes["role"][processes.rows]
    n_long, n_waits = (processes.sum(n * (role & bit > 0)) for bit in (_LONG, _WAITS))
    return np.asarray(np.minimum(n_long, n_waits) >= limits[HOLDS])


def _send_spans(stretches: Stretches, find_members: partial[Members], part: Recording) -> Sent:
    requests, least = part.requests, _read_time(part)
    members, stretch = stretches.select(requests.remember(find_members))
    rows, hashes = members.rows, requests.hashes
    served = rows[requests.is_served[rows] & (requests.local_parent[rows] < 0)]
    # A proxy runs no code that could block. If calls wait for it, their caller has one connection.
    served = served[
        (requests.attributes.http_status[served] != WEBSOCKET) & ~requests.is_call[served]
    ]
    served = served[~are_long_polls(requests, served)]
    routes = hash_columns(
        hashes.of_services(served), hashes.of_texts(name_requests(requests, served))
    )
    place, entry = np.full(len(requests), -1, np.int32), take(requests.entry, rows)
    place[served] = np.arange(served.size)
    columns = identify_spans(requests, rows) | {
        "stretch": stretch,
        "start": take(requests.start, rows),
        "end": take(requests.end, rows),
        "entry": take(requests.positions, entry),
        "route": take(np.append(routes, -1), take(place, entry)),
        "name": hashes.of_texts(requests.masked_name.take(rows)),
        "is_call": (requests.of_kind(SpanKind.CLIENT) | requests.is_call)[rows],
        "trace": hashes.of_traces(rows),
        "is_untraced": take(_are_untraced(requests), rows),
        "lost_ns": take(requests.remember(_measure_losses, least), rows),
    }
    columns["delay_ns"] = take(requests.duration, rows) - requests.delays.time_spans(rows).least
    return Sent(stretch, columns)


def _tally_all(limits: Thresholds, rows: Columns) -> Tally:
    stretches = group_rows(rows["stretch"])
    stretches = stretches.sort(rows["position"], rows["position"], rows["position"])
    each = (take_rows(rows, stretches.members(nth)) for nth in range(len(stretches)))
    return add_tallies(_tally_stretch(limits, own) for own in each)


def _tally_stretch(limits: Thresholds, rows: Columns) -> Tally:
    position, route = rows["position"], rows["route"]
    entry = search_near(position, rows["entry"]).clip(max=position.size - 1)
    request = np.where((position[entry] == rows["entry"]) & (route >= 0), entry, -1)
    # If every request loses that much, its callers are only far away.
    is_far = (rows["lost_ns"][request == np.arange(request.size)] > 0).all()
    process = Process(
        rows["start"],
        rows["end"],
        request.astype(np.int32),
        rows["is_call"],
        rows["lost_ns"] * ((request >= 0) & ~is_far),
        int(limits[TIME] * MS),
    )
    stalls = Stalls(process)
    seen = find_holds(process, stalls, route, limits[HOLDS])
    bursts = find_bursts(process, stalls, route, rows["trace"], rows["is_untraced"], limits[HOLDS])
    # Waits that were measured say more than those that are estimated.
    others = (one for one in bursts if route[one.holder[0]] not in route[seen.holder])
    holder, victim, lost, held = holds = join_holds(seen, *others)
    order = np.lexsort((rows["id"][victim], holder))
    order = order[_are_own(holds, rows, limits)[order]]
    holder, victim, lost, held = (column[order] for column in (holder, victim, lost, held))
    is_first, cases = np.diff(holder, prepend=-1) != 0, take_rows(rows, holder)
    columns = CaseColumns(cases["start"], cases["position"], position[victim])
    group = hash_columns(route[holder], route[victim], rows["name"][victim])
    is_estimate = order >= seen.holder.size

    def describe(case: int) -> tuple[Int64, Facts]:
        how = "bursts" if is_estimate[case] else "times"
        return position[[holder[case], victim[case]]], {"how": how, "held_ns": int(held[case])}

    return tally_rows(
        cases | {"group": group},
        describe,
        lambda members: Cases.of(columns.take(members[is_first[members]])),
        sizes=(held, lost, rows["id"][victim]),
        n_cases=is_first.astype(np.int64),
        n_spans=np.ones(holder.size, np.int64),
        cost_ns=lost,
    )


def _are_own(holds: Holds, rows: Columns, limits: Thresholds) -> Mask:
    """A busy machine stalls any request. Without its delays, enough holds must remain."""
    delay, route = rows["delay_ns"][holds.holder], rows["route"][holds.holder]
    is_own: Mask = (delay == 0) | (holds.held_ns - delay >= limits[TIME] * MS)
    for doubted in distinct(route[~is_own]).tolist():
        if distinct(holds.holder[is_own & (route == doubted)]).size < limits[HOLDS]:
            is_own &= route != doubted
    return is_own


def _describe_holder(_requests: Requests, request: Operation, facts: Facts) -> Description:
    facts = {"service": request.service, "operation": request.request, **facts}
    key = request.service, request.request
    return Description(facts, key, operations=frozenset({request.in_request}))


def _describe_victim(_requests: Requests, span: Operation, _facts: Facts) -> Description:
    operations = frozenset({span.in_request, span.in_route})
    return Description({"victim": span.request}, (span.request, span.name), operations=operations)
