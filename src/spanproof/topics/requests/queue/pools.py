"""Tasks under one span that wait before they start: at most k run, and each follows another."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.calls.costs import are_delayed, are_idle, are_on_critical_path
from spanproof.calls.operation import Operation
from spanproof.calls.routes import name_requests
from spanproof.recording import Recording
from spanproof.rules.tallies import (
    Example,
    Tally,
    tally,
)
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.queue.lines import STEADY_SHARE, find_occupancy
from spanproof.topics.requests.queue.sizes import count_overlap
from spanproof.vocabulary.thresholds import Threshold, Thresholds

TASKS: Final = Threshold("pool-tasks", 6, "children of one span that share a pool", 2)
ROUNDS: Final = Threshold("pool-rounds", 3, "tasks for each worker", 2)
DELAY_SHARE: Final = Threshold(
    "pool-delay-share",
    0.1,
    "maximum gap between tasks, as a share of their median duration",
    most=1,
)
_RAMP: Final = 0.5  # of the median duration
_HANDOVER: Final = 0.2  # of the mean time between two starts
_AT_ONCE: Final = 1.5  # tasks on average, at least


def tally_pools(part: Recording) -> Tally:
    """By service, name and route. A case is a parent; its cost, all tasks less the longest."""
    requests, limits = part.requests, part.thresholds
    rows = rows_where(requests.under(requests.n_children >= limits[TASKS]))
    rows = rows[requests.ordinary[rows] & (requests.duration[rows] > 0)]
    name = requests.masked_name.codes[requests.wrapped[rows]]
    tasks = Groups.by(rows, requests.parent[rows], requests.process[rows], name)
    tasks = requests.by_start(tasks.keep(tasks.sizes >= limits[TASKS]))
    tasks = tasks.keep(requests.cover(tasks)[1] < tasks.sizes)
    if not len(tasks):
        return {}
    running, since = (by_row[tasks.rows] for by_row in find_occupancy(requests, tasks))
    workers, duration = tasks.max(running) + 1, requests.duration[tasks.rows]
    soon = (since >= 0) & (since <= limits[DELAY_SHARE] * tasks.median(duration)[tasks.number])
    n_prompt = tasks.sum(soon & (tasks.position >= workers[tasks.number]))
    # From the k-th start to the last, tasks really overlap. Spans in turn whose times are
    # rounded only seem to.
    start, end = requests.start[tasks.rows], requests.end[tasks.rows]
    full, final = start[tasks.bounds[:-1] + workers - 1], requests.start[tasks.last]
    busy = np.minimum(end, final[tasks.number]) - np.maximum(start, full[tasks.number])
    chosen = (workers >= 2) & (workers * limits[ROUNDS] <= tasks.sizes)
    chosen &= n_prompt >= limits[STEADY_SHARE] * (tasks.sizes - workers)
    chosen &= tasks.sum(busy.clip(0)) >= _AT_ONCE * (final - full)
    chosen[chosen] = ~are_idle(requests, requests.wrapped[tasks.first[chosen]])
    chosen &= ~are_delayed(requests, tasks.first)  # they queue for a processor
    pooled = end > full[tasks.number]  # not an earlier call that has the same name
    for case in rows_where(chosen).tolist():
        own = slice(tasks.bounds[case], tasks.bounds[case + 1])
        workers[case] = _count_workers(start[own][pooled[own]], end[own][pooled[own]], limits)
    chosen &= workers >= 2
    lost = (tasks.max(end) - full - tasks.max(duration * pooled)).clip(0)[chosen]
    tasks, workers = tasks.only(pooled).keep(chosen), workers[chosen]
    first, last = tasks.first, tasks.last

    def describe(case: int) -> Example:
        task, parent = Operation(requests, last[case]), requests.parent[first[case]]
        facts = {
            "how": "before",
            "service": task.service,
            "operation": task.label,
            "parent": Operation(requests, parent).label,
            "servers": int(workers[case]),
            "tasks": int(tasks.sizes[case]),
        }
        rows = np.append(parent, tasks.members(case))
        example = Example((task.service, task.name), rows, facts, task.request)
        return example._replace(culprit=1, operations=frozenset({task.in_route}))

    cost = lost * (tasks.sum(are_on_critical_path(requests, tasks.rows)) > 0)
    name = requests.masked_name.codes[requests.wrapped[first]]
    keys = requests.service.codes[first], name, name_requests(requests, last).codes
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


def _count_workers(start: Int64, end: Int64, limits: Thresholds) -> int:
    """The size of the pool, or 0 if the tasks may only happen to overlap so. `start` ascends.

    Among many independent tasks, each starts soon after some end. In a pool of k, the task after
    the first k starts with the first end, and so on. Tasks at a steady pace can seem to do that, so
    the first k must start together, or the others well within that pace.
    """
    k, usual = count_overlap(start, end), np.median(end - start)
    delay = start[k:] - np.sort(end)[:-k]
    if not delay.size or np.mean(delay <= limits[DELAY_SHARE] * usual) < limits[STEADY_SHARE]:
        return 0
    is_together = start[k - 1] - start[0] <= _RAMP * usual
    return k if is_together or np.percentile(abs(delay), 80) <= _HANDOVER * usual / k else 0
