"""Queues: work that waits for one of k servers, seen in the times alone.

Where the wait is *inside* the spans, they overlap but end one service time after the k-th before
them. Where it is *before* them, at most k run at once and each starts as another ends. What the
servers are (a lock, connections, threads) is not in the data. A *line* is the spans of one
process, name and kind.
"""

from __future__ import annotations

from functools import partial
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.order.requests import Requests, shorten, subtree_maxima
from spanproof.order.tallies import Example, Tally, find_worst, merge_tallies, tally
from spanproof.order.timeline import Timeline
from spanproof.recording import Recording
from spanproof.recording.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    sort_rows,
    take_rows,
    tally_rows,
)
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, scatter
from spanproof.recording.stretches import Members, Stretches, survey_groups
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.vocabulary.thresholds import Thresholds

_SHOWN: Final = 8  # spans that end one after another, the last of which waited longest
_AT_ONCE: Final = 1.5  # tasks on average, at least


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
            return (yield from describe_cases(measured.cases, _describe_queue)), {}
        # The callers of idle spans are the deepest queue after all.
        servers = {key: k for key, k in servers.items() if key not in measured.idle}
    return {}, {}


def _kinds(requests: Requests, rows: Int32) -> Integers:
    return requests.identity.table.numbers("spans", "kind")[rows].clip(0, 6)


def _hash_operations(requests: Requests, owners: Int64, rows: Int32) -> Int64:
    name = requests.keys.of_texts(requests.operation.take(rows))
    return hash_columns(owners, name, _kinds(requests, rows))


def _find_lines(requests: Requests) -> Members:
    def survey(some: Int32) -> Columns:
        return {"group": _hash_operations(requests, requests.keys.of_processes(some), some)}

    rows = rows_where(requests.ordinary & (requests.duration > 0))
    keys = requests.process[rows], requests.operation.codes[rows], _kinds(requests, rows)
    return Members.of(rows, number_keys(*keys), requests.end, survey)


def _are_long_enough(lines: Groups, classes: Columns, limits: Thresholds) -> Mask:
    return lines.sum(classes["n"][lines.rows]) >= limits.queue_spans


def _send_times(stretches: Stretches, part: Recording) -> Sent:
    requests = part.requests
    members, stretch = stretches.select(requests.remember(_find_lines))
    start, end = requests.start[members.rows], requests.end[members.rows]
    return Sent(stretch, {"stretch": stretch, "start": start, "end": end})


def _find_queues(limits: Thresholds, rows: Columns) -> dict[int, int]:
    """The number of servers, for each stretch that looks like a queue."""
    # NumPy sorts faster than `by_end`. The order of equal spans makes no difference here.
    rows = take_rows(rows, np.argsort(rows["end"]))
    spans = Timeline(rows["start"], rows["end"], np.arange(rows["end"].size))
    lines = group_rows(rows["stretch"])
    lines = spans.by_end(lines.keep(lines.sizes >= limits.queue_spans))
    lines = lines.keep(_wait_at_one_server(spans, lines, limits))
    if not len(lines):
        return {}
    # As if every span found a server free: that keeps every queue, and spares the others a sort.
    lines = lines.keep(
        _count_servers(spans, lines, np.zeros(lines.rows.size, np.int32), limits) > 0
    )
    servers = _count_servers(spans, lines, _occupancy(spans, lines)[0][lines.rows], limits)
    keys = rows["stretch"][lines.first[servers > 0]]
    return dict(zip(keys.tolist(), servers[servers > 0].tolist(), strict=True))


def _send_queues(stretches: Stretches, servers: dict[int, int], part: Recording) -> Sent:
    requests = part.requests
    members, stretch = stretches.select(requests.remember(_find_lines))
    queues = np.array(sorted(servers), np.int64)
    chosen = np.append(queues, -1)[np.searchsorted(queues, stretch)] == stretch
    rows, stretch = members.rows[chosen], stretch[chosen]
    columns = identify_spans(requests, rows) | {
        "stretch": stretch,
        "start": requests.start[rows],
        "end": requests.end[rows],
        "group": _hash_operations(requests, requests.keys.of_services(rows), rows),
        "idle": Scene(requests, part.thresholds).are_idle(rows),
        "calls_another": _call_another(requests, rows, members.number[chosen]),
    }
    return Sent(stretch, columns)


def _measure(servers_of: dict[int, int], rows: Columns) -> _Measured:
    rows = sort_rows(rows)
    spans = Timeline(rows["start"], rows["end"], rows["id"])
    lines = spans.by_end(group_rows(rows["stretch"]))
    keys = rows["stretch"][lines.first]
    servers = np.array([servers_of[key] for key in keys.tolist()], np.int32)
    waits = _waits(spans, lines, servers)
    idle = 2 * lines.sum(rows["idle"][lines.rows]) >= lines.sizes
    n_waiting, cost = lines.sum(waits > 0), lines.sum(waits)
    callers = ~idle & (2 * lines.sum(rows["calls_another"][lines.rows] & (waits > 0)) >= n_waiting)
    places = Groups(np.arange(waits.size, dtype=np.int32), lines.bounds)
    chosen = rows_where(~idle & ~callers)
    longest = find_worst(places, [waits, -places.rows])[chosen]

    def describe(case: int) -> tuple[Int64, Facts]:
        line, at = int(chosen[case]), int(longest[case])
        own = places.members(line)[waits[places.members(line)] > 0]
        shown = lines.rows[max(at + 1 - _SHOWN, lines.bounds[line]) : at + 1][::-1]
        return rows["position"][shown], {
            "servers": int(servers[line]),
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


def _describe_queue(requests: Requests, row: int, measures: Facts) -> Description:
    service, template = requests.service(row), requests.template(row)
    facts = {
        "how": "inside",
        "service": service,
        "operation": shorten(template),
        "example": requests.label(row),
        **measures,
    }
    # The only child with over half of the wait, even if all of the work is there too.
    children = requests.remember(_group_children).members(row)
    chosen = requests.duration[children] > requests.duration[row] - measures["wait_ns"] // 2
    if (children := children[chosen & (requests.end[children] <= requests.end[row])]).size == 1:
        facts["waits_in"] = requests.title(int(children[0]))
    return (service, template, str(_kinds(requests, np.array([row], np.int32))[0])), facts


def _group_children(requests: Requests) -> Groups:
    rows = rows_where(requests.parent >= 0)
    return Groups.numbered(rows, requests.parent[rows], len(requests))


def tally_pools(scene: Scene) -> Tally:
    """By service and name. A case is a parent; its cost, the tasks' time less the longest one."""
    requests, limits = scene.requests, scene.limits
    rows = rows_where(requests.under(requests.n_children >= limits.pool_tasks))
    rows = rows[requests.ordinary[rows] & (requests.duration[rows] > 0)]
    tasks = Groups.by(
        rows, requests.parent[rows], requests.process[rows], requests.operation.codes[rows]
    )
    tasks = requests.by_start(tasks.keep(tasks.sizes >= limits.pool_tasks))
    tasks = tasks.keep(requests.cover(tasks)[1] < tasks.sizes)
    if not len(tasks):
        return {}
    running, since = (by_row[tasks.rows] for by_row in _occupancy(requests, tasks))
    workers, duration = tasks.max(running) + 1, requests.duration[tasks.rows]
    soon = (since >= 0) & (since <= limits.pool_delay_share * tasks.median(duration)[tasks.number])
    n_prompt = tasks.sum(soon & (tasks.position >= workers[tasks.number]))
    # From the k-th start to the last, tasks really overlap. Spans in turn whose times are
    # rounded only seem to.
    start, end = requests.start[tasks.rows], requests.end[tasks.rows]
    full, final = start[tasks.bounds[:-1] + workers - 1], requests.start[tasks.last]
    busy = np.minimum(end, final[tasks.number]) - np.maximum(start, full[tasks.number])
    chosen = (workers >= 2) & (workers * limits.pool_rounds <= tasks.sizes)
    chosen &= n_prompt >= limits.queue_steady_share * (tasks.sizes - workers)
    chosen &= tasks.sum(busy.clip(0)) >= _AT_ONCE * (final - full)
    chosen[chosen] = ~scene.are_idle(tasks.first[chosen])
    pooled = end > full[tasks.number]  # not an earlier call that has the same name
    lost = (tasks.max(end) - full - tasks.max(duration * pooled)).clip(0)[chosen]
    tasks, workers = tasks.only(pooled).keep(chosen), workers[chosen]
    first, last = tasks.first, tasks.last

    def describe(case: int) -> Example:
        row, parent = int(last[case]), int(requests.parent[first[case]])
        facts = {
            "how": "before",
            "service": requests.service(row),
            "operation": requests.label(row),
            "parent": requests.label(parent),
            "servers": int(workers[case]),
            "tasks": int(tasks.sizes[case]),
        }
        key = (requests.service(row), requests.template(row))
        return Example(key, np.append(parent, tasks.members(case)), facts)

    cost = lost * (tasks.sum(scene.on_critical_path(tasks.rows)) > 0)
    keys = requests.identity.service[first], requests.operation.codes[first]
    return tally(
        requests,
        first,
        keys,
        describe,
        marked=(first, requests.parent[first]),
        sizes=(lost,),
        n_spans=tasks.sizes,
        cost_ns=cost,
    )


def _wait_at_one_server(spans: Timeline, lines: Groups, limits: Thresholds) -> Mask:
    """Lines that wait long enough for k = 1. With more servers they would wait less."""
    start, end = spans.start[lines.rows], spans.end[lines.rows]
    waits = np.roll(end, 1) - start
    waits[lines.bounds[:-1]] = 0
    return lines.sum(waits.clip(0)) >= limits.queue_wait_share * lines.sum(end - start)


def _waits(spans: Timeline, lines: Groups, servers: Int32) -> Int64:
    """By place: the time from the span's start to the end of the k-th before it, or 0."""
    ahead = np.arange(lines.rows.size, dtype=np.int32) - np.repeat(servers, lines.sizes)
    waits = spans.end[lines.rows[ahead.clip(0)]] - spans.start[lines.rows]
    waits[(waits < 0) | (ahead < np.repeat(lines.bounds[:-1], lines.sizes))] = 0
    return waits


def _occupancy(spans: Timeline, groups: Groups) -> tuple[Int32, Int64]:
    """By row: (how many of its group run when it starts; the time since one ended, or −1)."""
    from spanproof.kernels.requests import occupancy

    running, since = np.zeros(len(spans), np.int32), np.zeros(len(spans), np.int64)
    orders = spans.by_start(groups).rows, spans.by_end(groups).rows
    occupancy(groups.bounds, *orders, spans.start, spans.end, running, since)
    return running, since


def _count_servers(spans: Timeline, lines: Groups, running: Int32, given: Thresholds) -> Int32:
    from spanproof.kernels.requests import count_servers

    limits = [given.queue_waiting, given.queue_wait_share, given.queue_steady_share]
    limits += [given.queue_factor, given.queue_servers]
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
