"""Spans that wait inside: they overlap, but each ends one service time after the k-th before it.

A *line* is the spans of one process, name and kind.
"""

from __future__ import annotations

from functools import partial
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.costs import are_delayed, are_idle
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    sort_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import (
    Tally,
    find_worst,
    merge_tallies,
)
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.indexing import take
from spanproof.topics.requests.queue.sizes import (
    depends_on_load,
    describe_work,
    ends_in_step,
    excludes_other_sizes,
    measure_servers,
)
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Threshold, Thresholds

SPANS: Final = Threshold("queue-spans", 20, "spans of one operation in a process", 2)
WAITING: Final = Threshold("queue-waiting", 10, "spans of that operation that wait", 1)
WAIT_SHARE: Final = Threshold("queue-wait-share", 0.5, "share of their time spent waiting", most=1)
STEADY_SHARE: Final = Threshold(
    "queue-steady-share", 0.8, "share of the waiting spans that behave like a queue", most=1
)
FACTOR: Final = Threshold("queue-factor", 1.5, "maximum ratio between service times", 1)
SERVERS: Final = Threshold("queue-servers", 256, "maximum pool size that is considered", 1)

_SHOWN: Final = 8  # spans that end one after another, the last of which waited longest


class _Measured(NamedTuple):
    """The cases among some queues, the queues of idle spans, and whether any calls another."""

    cases: Tally
    idle: frozenset[int]
    has_callers: bool

    def plus(self, other: _Measured) -> _Measured:
        cases, idle = merge_tallies(self.cases, other.cases), self.idle | other.idle
        return _Measured(cases, idle, self.has_callers or other.has_callers)


def search_queues() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service, name and kind. A case is a stretch of a line; its cost, the time spent waiting.

    All spans send their times, and only those of queues are asked for more.
    """
    stretches = yield from survey_groups(_find_lines, _are_long_enough)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_times, stretches))
    servers = yield from reduce_groups(rows, partial(_find_queues, stretches.limits), or_)
    while servers:
        rows, _ = yield from scatter(partial(_send_queues, stretches, servers))
        measured = yield from reduce_groups(rows, partial(_measure, servers), _Measured.plus)
        if not (measured.idle and measured.has_callers):
            return (yield from describe_cases(measured.cases, _name_queue)), {}
        # The callers of idle spans are the deepest queue after all.
        servers = {key: k for key, k in servers.items() if key not in measured.idle}
    return {}, {}


def _kinds(requests: Requests, rows: Int32) -> Integers:
    return requests.kind[rows].clip(0, 6)


def _hash_operations(requests: Requests, owners: Int64, rows: Int32) -> Int64:
    name = requests.hashes.of_texts(requests.masked_name.take(rows))
    return hash_columns(owners, name, _kinds(requests, rows))


def _find_lines(requests: Requests) -> Members:
    def survey(some: Int32) -> Columns:
        return {"group": _hash_operations(requests, requests.hashes.of_processes(some), some)}

    rows = rows_where(requests.ordinary & (requests.duration > 0) & ~requests.is_wrapper)
    if requests.delays.has_any:
        rows = rows[~are_delayed(requests, rows)]  # they queue for a processor
    keys = requests.process[rows], requests.masked_name.codes[rows], _kinds(requests, rows)
    return Members.of(rows, number_keys(*keys), requests.end, survey)


def _are_long_enough(lines: Groups, classes: Columns, limits: Thresholds) -> Mask:
    return lines.sum(classes["n"][lines.rows]) >= limits[SPANS]


def _send_times(stretches: Stretches, part: Recording) -> Sent:
    requests = part.requests
    members, stretch = stretches.select(requests.remember(_find_lines))
    start, end = take(requests.start, members.rows), take(requests.end, members.rows)
    return Sent(stretch, {"stretch": stretch, "start": start, "end": end})


def _find_queues(limits: Thresholds, rows: Columns) -> dict[int, int]:
    """The number of servers, for each stretch that looks like a queue."""
    # NumPy sorts faster than `by_end`. The order of equal spans makes no difference here.
    rows = take_rows(rows, np.argsort(rows["end"]).astype(np.int32))
    spans = Timeline(rows["start"], rows["end"], np.arange(rows["end"].size))
    lines = group_rows(rows["stretch"])
    lines = spans.by_end(lines.keep(lines.sizes >= limits[SPANS]))
    lines = lines.keep(_wait_at_one_server(spans, lines, limits))
    if not len(lines):
        return {}
    # As if every span found a server free: that keeps every queue, and spares the others a sort.
    lines = lines.keep(
        _count_servers(spans, lines, np.zeros(lines.rows.size, np.int32), limits) > 0
    )
    servers = _count_servers(spans, lines, find_occupancy(spans, lines)[0][lines.rows], limits)
    for line in rows_where(servers > 0).tolist():
        own = lines.members(line)
        start, end = spans.start[own], spans.end[own]
        servers[line] *= depends_on_load(start, end, limits) or ends_in_step(
            start, end, servers[line]
        )
    keys = rows["stretch"][lines.first[servers > 0]]
    return dict(zip(keys.tolist(), servers[servers > 0].tolist(), strict=True))


def _send_queues(stretches: Stretches, servers: dict[int, int], part: Recording) -> Sent:
    requests = part.requests
    members, stretch = stretches.select(requests.remember(_find_lines))
    queues = np.array(sorted(servers), np.int64)
    chosen = np.append(queues, -1)[np.searchsorted(queues, stretch)] == stretch
    rows, stretch = members.rows[chosen], stretch[chosen]
    columns = identify_spans(requests, rows) | describe_work(requests, rows)
    columns |= {
        "stretch": stretch,
        "start": requests.start[rows],
        "end": requests.end[rows],
        "group": _hash_operations(requests, requests.hashes.of_services(rows), rows),
        "idle": are_idle(requests, rows),
        "calls_another": _call_another(requests, rows, members.number[chosen]),
    }
    return Sent(stretch, columns)


def _measure(servers_of: dict[int, int], rows: Columns) -> _Measured:
    rows = sort_rows(rows)
    spans = Timeline(rows["start"], rows["end"], rows["id"])
    lines = spans.by_end(group_rows(rows["stretch"]))
    keys = rows["stretch"][lines.first]
    servers = np.array([servers_of[key] for key in keys.tolist()], np.int32)
    waits, is_known = _waits(spans, lines, servers), np.zeros(len(lines), np.bool_)
    for line in range(len(lines)):
        own, waited = lines.members(line), waits[lines.bounds[line] : lines.bounds[line + 1]]
        served = spans.duration[own] - waited
        measured = measure_servers(take_rows(rows, own))
        is_known[line] = measured or excludes_other_sizes(
            servers[line], served[waited > 0], served[waited == 0]
        )
        servers[line] = measured or servers[line]
    waits = _waits(spans, lines, servers)
    idle = 2 * lines.sum(rows["idle"][lines.rows]) >= lines.sizes
    n_waiting, cost = lines.sum(waits > 0), lines.sum(waits)
    callers = ~idle & (2 * lines.sum(rows["calls_another"][lines.rows] & (waits > 0)) >= n_waiting)
    places = lines.places
    chosen = rows_where(~idle & ~callers & (n_waiting > 0))
    longest = find_worst(places, [waits, -places.rows])[chosen]

    def describe(case: int) -> tuple[Int64, Facts]:
        line, at = int(chosen[case]), int(longest[case])
        own = places.members(line)[waits[places.members(line)] > 0]
        shown = lines.rows[max(at + 1 - _SHOWN, lines.bounds[line]) : at + 1][::-1]
        return rows["position"][shown], {
            "servers": int(servers[line]) if is_known[line] else None,
            "wait_ns": int(waits[at]),
            "served_ns": int(np.median(spans.duration[lines.rows[own]] - waits[own])),
        }

    def gather(members: Int32) -> Cases:
        own = np.concatenate([places.members(line) for line in chosen[members].tolist()])
        columns = CaseColumns(rows["start"], rows["position"], rows["position"])
        return Cases.of(columns.take(lines.rows[own[waits[own] > 0]]))

    cases, cost = take_rows(rows, lines.rows[longest]), cost[chosen]
    found = tally_rows(
        cases, describe, gather, sizes=(cost,), n_spans=n_waiting[chosen], cost_ns=cost
    )
    return _Measured(found, frozenset(keys[idle].tolist()), bool(callers.any()))


def _name_queue(requests: Requests, span: Operation, measures: Facts) -> Description:
    from spanproof.calls.label_words import shorten

    row = span.row
    facts = {
        "how": "inside",
        "service": span.service,
        "operation": shorten(span.name),
        "example": span.label,
        **measures,
    }
    # The only child with over half of the wait, even if all of the work is there too.
    children = requests.remember(_group_children).members(row)
    chosen = requests.duration[children] > requests.duration[row] - measures["wait_ns"] // 2
    if (children := children[chosen & (requests.end[children] <= requests.end[row])]).size == 1:
        facts["waits_in"] = Operation(requests, children[0]).title
    facts["side"], held_up = "inside", span
    if requests.kind[row] == SpanKind.CLIENT:
        answer = int(requests.answer[row])
        is_short = (
            answer >= 0
            and requests.duration[answer] <= requests.duration[row] - measures["wait_ns"] // 2
        )
        facts["side"] = "caller" if is_short else "callee" if answer >= 0 else "unknown"
        facts["callee"] = Operation(requests, answer).service if answer >= 0 else ""
        held_up = Operation(requests, answer) if answer >= 0 else span
    kind = str(_kinds(requests, np.array([row], np.int32))[0])
    inner = (
        Operation(requests, child).in_route
        for child in requests.remember(_group_children).members(row)[:_SHOWN]
    )
    key = span.service, span.name, kind
    operations = frozenset({span.in_service, span.in_route, held_up.in_request, *inner})
    return Description(facts, key, operations)


def _group_children(requests: Requests) -> Groups:
    rows = rows_where(requests.parent >= 0)
    return Groups.numbered(rows, requests.parent[rows], len(requests))


def _wait_at_one_server(spans: Timeline, lines: Groups, limits: Thresholds) -> Mask:
    """Lines that wait long enough for k = 1. With more servers they would wait less."""
    start, end = take(spans.start, lines.rows), take(spans.end, lines.rows)
    waits = np.roll(end, 1)
    waits -= start
    waits[lines.bounds[:-1]] = 0
    end -= start
    return lines.sum(waits.clip(0, out=waits)) >= limits[WAIT_SHARE] * lines.sum(end)


def _waits(spans: Timeline, lines: Groups, servers: Int32) -> Int64:
    """By place: the time from the span's start to the end of the k-th before it, or 0."""
    ahead = np.arange(lines.rows.size, dtype=np.int32) - np.repeat(servers, lines.sizes)
    waits = spans.end[lines.rows[ahead.clip(0)]] - spans.start[lines.rows]
    waits[(waits < 0) | (ahead < np.repeat(lines.bounds[:-1], lines.sizes))] = 0
    return waits


def find_occupancy(spans: Timeline, groups: Groups) -> tuple[Int32, Int64]:
    """By row: (how many of its group run when it starts; the time since one ended, or −1)."""
    from spanproof.kernels.requests import occupancy

    running, since = np.zeros(len(spans), np.int32), np.zeros(len(spans), np.int64)
    orders = spans.by_start(groups).rows, spans.by_end(groups).rows
    occupancy(groups.bounds, *orders, spans.start, spans.end, running, since)
    return running, since


def _count_servers(spans: Timeline, lines: Groups, running: Int32, given: Thresholds) -> Int32:
    from spanproof.kernels.requests import count_servers

    limits = [given[WAITING], given[WAIT_SHARE], given[STEADY_SHARE]]
    limits += [given[FACTOR], given[SERVERS]]
    rows, servers, m = lines.rows, np.zeros(len(lines), np.int32), lines.rows.size
    columns = spans.start[rows], spans.end[rows], running
    scratch = (np.empty(m + 1, dtype) for dtype in (np.int32, np.int64, np.int64, np.int32))
    count_servers(lines.bounds, *columns, np.array(limits, np.float64), *scratch, servers)
    return servers


def _call_another(requests: Requests, rows: Int32, line: Int32) -> Mask:
    """For these spans of queues: whether a span of another line's queue lies below them."""
    above = np.zeros(rows.size, np.bool_)
    if not rows.size or line.min() == line.max():
        return above
    for numbers in (line + 1, line.max() + 1 - line):  # a greater one, or a lesser
        values = np.zeros(len(requests), np.int64)
        values[rows] = numbers
        above |= subtree_maxima(requests.parent, values)[rows] > numbers
    return above
