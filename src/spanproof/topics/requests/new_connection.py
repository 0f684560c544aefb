"""New connections: a process connects for each call, although the last connection was free.

    GET /stock       ━━━━━━     ━━━━━━     ━━━━━━
      tcp.connect    ━━         ━━         ━━

A call *could reuse* a connection if the call before it, to the same address, has just ended. A
connect span belongs to the call above it, or else to the call to its address at that time.
"""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.findings import Finding
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, collect, reduce_groups, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    identify_spans,
    number_rows,
    sort_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, Total, merge_tallies
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import advise
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

CALLS: Final = Threshold("connection-calls", 10, "calls that connect although they need not", 1)
SHARE: Final = Threshold(
    "connection-share", 0.8, "their share of the calls that could reuse a connection", most=1
)
# Node.js and uvicorn close a connection that is idle for 5 s.
IDLE: Final = Threshold("connection-idle-ms", 4000.0, "maximum time since the last call ended")

_SOCKETS: Final = ("tcp.connect", "tls.connect")
_BEFORE_NS: Final = 5 * MS  # by which a connect span may end before its call starts
_REUSE: Final = {
    "undici": "make one Agent for the process, and pass it as the dispatcher of every call",
    "nodejs": "pass one new http.Agent({ keepAlive: true }), or https.Agent, to every call",
}


def search_connections() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service and address. A case is a call; its cost, the time that it takes to connect."""
    if not (yield from collect(_has_connects, max)):
        return {}, {}
    stretches = yield from survey_groups(_find_members, _have_enough_connects)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_spans, stretches))
    found = yield from reduce_groups(rows, partial(_tally_cold, stretches.limits), merge_tallies)
    return (yield from describe_cases(found, _describe_call)), {}


def _has_connects(part: Recording) -> bool:
    return part.mentions(*_SOCKETS)


def _find_spans(requests: Requests) -> tuple[Int32, Mask, Int64]:
    """(HTTP calls and the connect spans below no call, which are calls, the time to connect)."""
    attributes, parent = requests.attributes, requests.local_parent
    is_socket = attributes.name.matches(_SOCKETS.__contains__) & requests.timed
    is_client = requests.of_kind(SpanKind.CLIENT) & ~is_socket
    is_http = is_client & attributes.method.present & requests.ordinary
    sockets = rows_where(is_socket & ~requests.under(is_socket) & ~attributes.failed)
    is_below = np.append(is_client, False)[parent[sockets]]
    time = np.full(len(requests), -1, np.int64)
    np.maximum.at(time, np.where(is_below, parent[sockets], sockets), requests.duration[sockets])
    # Of two spans for one call, the inner one has the connect span.
    outer = requests.caller[is_http]
    is_http[outer[outer >= 0]] = False
    rows = np.union1d(rows_where(is_http), sockets[~is_below]).astype(np.int32)
    return rows, is_http[rows], time[rows]


def _find_members(requests: Requests) -> Members:
    rows, _is_call, time = requests.remember(_find_spans)
    address = requests.attributes.read_addresses(rows)
    group = hash_columns(requests.hashes.of_processes(rows), requests.hashes.of_texts(address))
    number = number_keys(requests.process[rows], address.codes, (time >= 0).view(np.int8))

    def survey(some: Int32) -> Columns:
        places = np.searchsorted(rows, some)
        return {"group": group[places], "connects": (time >= 0)[places] & address.present[places]}

    return Members.of(rows, number, requests.start, survey)


def _have_enough_connects(groups: Groups, classes: Columns, limits: Thresholds) -> Mask:
    return groups.sum((classes["n"] * classes["connects"])[groups.rows]) >= limits[CALLS]


def _send_spans(stretches: Stretches, part: Recording) -> Sent:
    requests, (every, is_call, time) = part.requests, part.requests.remember(_find_spans)
    members, stretch = stretches.select(requests.remember(_find_members))
    rows, places = members.rows, np.searchsorted(every, members.rows)
    address = requests.hashes.of_texts(requests.attributes.read_addresses(rows))
    columns = identify_spans(requests, rows) | {
        "stretch": stretch,
        "group": hash_columns(requests.hashes.of_services(rows), address),
        "start": requests.start[rows],
        "end": requests.end[rows],
        "is_call": is_call[places] & (address >= 0),
        "failed": requests.attributes.failed[rows],
        "connect_ns": np.where(address >= 0, time[places], -1),
    }
    return Sent(stretch, columns)


def _tally_cold(limits: Thresholds, rows: Columns) -> Tally:
    if not rows["is_call"].any():
        return {}
    rows = sort_rows(rows)
    spans, stretch = Timeline(rows["start"], rows["end"], rows["id"]), number_rows(rows["stretch"])
    own = rows_where(rows["is_call"])
    calls = spans.by_start(Groups.numbered(own, stretch[own], int(stretch.max()) + 1))
    time = _assign_connects(spans, calls, stretch, rows)
    before = np.roll(calls.rows, 1)
    idle = spans.start[calls.rows] - spans.end[before]  # Node.js rounds starts down
    could_reuse = (calls.position > 0) & (idle > -MS) & (idle < limits[IDLE] * MS)
    could_reuse &= ~rows["failed"][before] & (spans.start[calls.rows] > spans.start[before])
    is_cold = could_reuse & (time[calls.rows] >= 0)
    enough = np.maximum(limits[CALLS], limits[SHARE] * calls.sum(could_reuse))
    chosen = is_cold & (calls.sum(is_cold) >= enough)[calls.number]
    cold, before = calls.rows[chosen], before[chosen]
    cases = take_rows(rows, cold)
    columns = CaseColumns(cases["start"], cases["position"], rows["position"][before])
    return tally_rows(
        cases,
        lambda case: (rows["position"][[cold[case], before[case]]], {}),
        lambda members: Cases.of(columns.take(members)),
        sizes=(time[cold],),
        cost_ns=time[cold],
    )


def _assign_connects(spans: Timeline, calls: Groups, stretch: Int32, rows: Columns) -> Int64:
    """By row: a call's time to connect, also if its connect span is not below it; or −1."""
    time = rows["connect_ns"].copy()
    loose = rows_where(~rows["is_call"] & (time >= 0))
    own, starts = stretch[loose], spans.start[calls.rows]
    after = calls.search(starts, own, spans.start[loose] + 1)
    following, current = (calls.rows[at.clip(0, starts.size - 1)] for at in (after, after - 1))
    is_inside = (after > calls.bounds[own]) & (spans.end[loose] <= spans.end[current])
    is_before = (after < calls.bounds[own + 1]) & ~is_inside
    is_before &= spans.start[following] <= spans.end[loose] + _BEFORE_NS
    for call, chosen in ((current, is_inside), (following, is_before)):
        np.maximum.at(time, call[chosen], rows["connect_ns"][loose[chosen]])
    return time


def _describe_call(requests: Requests, call: Operation, _facts: Facts) -> Description:
    address = requests.attributes.read_addresses(np.array([call.row])).at(0)
    facts = {"service": call.service, "address": address, "call": call.label}
    return Description(facts | {"library": call.find_library(["undici"])}, (call.service, address))


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{n:,} calls of {facts['service'] or 'a client'} to {facts['address']} each open a new "
        f"connection, although the last one was free; this costs {roughly(total.cost_ns)}"
    )
    advice = advise("keep connections alive", _REUSE, total)
    total = total._replace(worst=total.worst._replace(roles=("connects", "call before")))
    return total.finding(
        CODES,
        "pattern.new_connection",
        message,
        {"calls": n},
        details=(f"One of them is {facts['call']}.",),
        advice=f"{advice}; if the client does so already, the server closes them",
    )


RULE: Final = Rule(
    {"calls": Across("new connections", search_connections)},
    describe_each(_describe),
    (CALLS, SHARE, IDLE),
)
