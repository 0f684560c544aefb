"""Queues: work that waits for one of k servers, seen in the times alone.

Where the wait is *inside* the spans, they overlap but end one service time after the k-th before
them. Where it is *before* them, at most k run at once and each starts as another ends. What the
servers are (a lock, connections, threads) is not in the data.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.requests import Requests, shorten, subtree_maxima
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.speed.patterns.scene import Scene

_SHOWN: Final = 8  # spans that end one after another, the last of which waited longest
_AT_ONCE: Final = 1.5  # tasks on average, at least


def tally_queues(scene: Scene) -> Tally:
    """By service, name and kind. A case is a process; its cost, the time that its spans waited."""
    requests, limits = scene.requests, scene.limits
    rows = rows_where(requests.ordinary & (requests.duration > 0))
    kind = requests.identity.table.numbers("spans", "kind").clip(0, 6)
    lines = Groups.by(rows, requests.process[rows], requests.operation.codes[rows], kind[rows])
    lines = requests.by_end(lines.keep(lines.sizes >= limits.queue_spans))
    lines = lines.keep(_wait_at_one_server(scene, lines))
    if not len(lines):
        return {}
    # As if every span found a server free: that keeps every queue, and spares the others a sort.
    lines = lines.keep(_count_servers(scene, lines, np.zeros(lines.rows.size, np.int32)) > 0)
    servers = _count_servers(scene, lines, _occupancy(requests, lines)[0][lines.rows])
    lines, servers = lines.keep(servers > 0), servers[servers > 0]
    chosen = 2 * lines.sum(scene.are_idle(lines.rows)) < lines.sizes
    lines, servers = lines.keep(chosen), servers[chosen]
    chosen = ~_call_another(requests, lines, _waits(requests, lines, servers) > 0)
    lines, servers = lines.keep(chosen), servers[chosen]
    if not len(lines):
        return {}
    waits = _waits(requests, lines, servers)
    child = _find_waiting_children(requests, lines, waits)
    cost, n_waiting = lines.sum(waits), lines.sum(waits > 0)

    def describe(line: int) -> Example:
        rows, own = lines.members(line), waits[lines.bounds[line] : lines.bounds[line + 1]]
        at = int(own.argmax())
        row = int(rows[at])
        facts = {
            "how": "inside",
            "service": requests.service(row),
            "operation": shorten(requests.template(row)),
            "example": requests.label(row),
            "servers": int(servers[line]),
            "wait_ns": int(own[at]),
            "served_ns": int(np.median((requests.duration[rows] - own)[own > 0])),
        }
        if child[row] >= 0:
            facts["waits_in"] = requests.title(int(child[row]))
        key = (requests.service(row), requests.template(row), str(kind[row]))
        return Example(key, rows[max(at + 1 - _SHOWN, 0) : at + 1][::-1], facts)

    first = lines.first
    keys = requests.identity.service[first], requests.operation.codes[first], kind[first]
    return tally(requests, first, keys, describe, sizes=(cost,), n_spans=n_waiting, cost_ns=cost)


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
    return tally(requests, first, keys, describe, sizes=(lost,), n_spans=tasks.sizes, cost_ns=cost)


def _find_waiting_children(requests: Requests, lines: Groups, waits: Int64) -> Int32:
    """By row: the only child with over half of its wait, even if all work is there too; or −1."""
    wait = np.zeros(len(requests), np.int64)
    wait[lines.rows] = waits
    rows = rows_where(requests.under(wait > 0))
    parents = requests.parent[rows]
    chosen = requests.duration[rows] > requests.duration[parents] - wait[parents] // 2
    chosen &= requests.end[rows] <= requests.end[parents]
    child = np.full(len(requests), -1, np.int32)
    child[parents[chosen]] = rows[chosen]
    child[np.bincount(parents[chosen], minlength=len(requests)) > 1] = -1
    return child


def _wait_at_one_server(scene: Scene, lines: Groups) -> Mask:
    """Lines that wait long enough for k = 1. With more servers they would wait less."""
    start, end = scene.requests.start[lines.rows], scene.requests.end[lines.rows]
    waits = np.roll(end, 1) - start
    waits[lines.bounds[:-1]] = 0
    return lines.sum(waits.clip(0)) >= scene.limits.queue_wait_share * lines.sum(end - start)


def _waits(requests: Requests, lines: Groups, servers: Int32) -> Int64:
    """By place: the time from the span's start to the end of the k-th before it, or 0."""
    ahead = np.arange(lines.rows.size, dtype=np.int32) - np.repeat(servers, lines.sizes)
    waits = requests.end[lines.rows[ahead.clip(0)]] - requests.start[lines.rows]
    waits[(waits < 0) | (ahead < np.repeat(lines.bounds[:-1], lines.sizes))] = 0
    return waits


def _occupancy(requests: Requests, groups: Groups) -> tuple[Int32, Int64]:
    """By row: (how many of its group run when it starts; the time since one ended, or −1)."""
    from spanproof.kernels.requests import occupancy

    running, since = np.zeros(len(requests), np.int32), np.zeros(len(requests), np.int64)
    orders = requests.by_start(groups).rows, requests.by_end(groups).rows
    occupancy(groups.bounds, *orders, requests.start, requests.end, running, since)
    return running, since


def _count_servers(scene: Scene, lines: Groups, running: Int32) -> Int32:
    from spanproof.kernels.requests import count_servers

    requests, given = scene.requests, scene.limits
    limits = [given.queue_waiting, given.queue_wait_share, given.queue_steady_share]
    limits += [given.queue_factor, given.queue_servers]
    rows, servers, m = lines.rows, np.zeros(len(lines), np.int32), lines.rows.size
    columns = requests.start[rows], requests.end[rows], running
    scratch = (np.empty(m + 1, dtype) for dtype in (np.int32, np.int64, np.int64, np.int32))
    count_servers(lines.bounds, *columns, np.array(limits, np.float64), *scratch, servers)
    return servers


def _call_another(requests: Requests, lines: Groups, waiting: Mask) -> Mask:
    """Lines in which most spans that wait have a span of another line below them."""
    if len(lines) < 2:
        return np.zeros(len(lines), np.bool_)
    above = np.zeros(lines.rows.size, np.bool_)
    for numbers in (lines.number + 1, len(lines) - lines.number):  # a greater one, or a lesser
        values = np.zeros(len(requests), np.int64)
        values[lines.rows] = numbers
        above |= subtree_maxima(requests.parent, values)[lines.rows] > numbers
    return 2 * lines.sum(above & waiting) >= lines.sum(waiting)
