"""Backlogs: messages wait longer and longer for a consumer that is busy.

    send      ╹ ╹ ╹ ╹ ╹ ╹
    process   ━━━━ ━━━━ ━━━━ ━━━━ ━━━━ ━━━━

A wait is measured against the shortest one between the same sender and process, so a constant
delay and a clock's offset cancel out. Messages that wait while the consumer idles were delayed on
purpose. Waits that are all shorter than the work are those of a worker that polls.
"""

from __future__ import annotations

from itertools import chain
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.findings import Finding
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.durations import roughly
from spanproof.recording.steps import Columns
from spanproof.rules.cases import Description, Facts, group_rows, number_rows, take_rows, tally_rows
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Tally, Total, join_routes
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.consumers import (
    advise_consumer,
    describe_consumer,
    group_messages,
    search_deliveries,
)
from spanproof.topics.requests.queue.sizes import count_overlap
from spanproof.topics.requests.stopped_consumers import MESSAGES, list_stopped, search_stopped
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("backlog-ms", 1000.0, "time that they wait longer than the fastest one")
BUSY: Final = Threshold(
    "backlog-busy-share", 0.5, "share of that period in which the consumer works", most=1
)

_SHOWN: Final = 6  # deliveries before the one that waited longest
_CONCURRENCY: Final = {
    "bullmq": "raise the worker's concurrency",
    "celery": "raise the worker's --concurrency",
    "dramatiq": "raise the worker's --processes or --threads",
    "rq": "start more workers, as with rq worker-pool --num-workers 4",
    "temporal": "raise the worker's {concurrency}",
}


def find_backlogs(limits: Thresholds, spans: Timeline, rows: Columns) -> Tally:
    """By service and queue. A case is a message that waits; its cost, that wait."""
    queue = number_rows(rows["stretch"], rows["queue"])
    fresh = np.append(group_messages(spans, rows, "job").first, rows_where(rows["job"] < 0))
    fresh = fresh[(rows["scheduler"][fresh] >= 0) & ~rows["is_delayed"][fresh]]
    if fresh.size < limits[MESSAGES]:
        return {}
    wait = np.zeros(len(spans), np.int64)
    wait[fresh] = _measure_waits(take_rows(rows, fresh), queue[fresh])
    late = fresh[(wait[fresh] >= limits[TIME] * MS) & ~rows["is_starved"][fresh]]
    waiting = spans.by_start(Groups.by(late, queue[late]))
    waiting = waiting.keep(waiting.sizes >= limits[MESSAGES])
    # Jobs that are enqueued at once are a batch. They do not show that the worker falls behind.
    sent = rows["sent_from"][waiting.rows]
    at_once = waiting.max(sent) + waiting.max(-sent) < limits[TIME] * MS
    waiting = waiting.keep(~(at_once & rows["is_job"][waiting.first]))
    every = spans.by_start(Groups.numbered(np.arange(len(spans)), queue, int(queue.max()) + 1))
    usual = every.median(spans.duration[every.rows])[queue[waiting.first]]
    waiting = waiting.keep(waiting.max(wait[waiting.rows]) >= usual)
    busy = [
        _measure_load(spans, every.members(queue[own[0]]), own) >= limits[BUSY]
        for own in map(waiting.members, range(len(waiting)))
    ]
    late = waiting.keep(np.array(busy, np.bool_)).rows

    def describe(case: int) -> tuple[Int64, Facts]:
        row, own = late[case], every.members(queue[late[case]])
        before = own[: int(np.flatnonzero(own == row)[0])][-_SHOWN:]
        shown = [rows["position"][row], rows["scheduler"][row], *rows["position"][before]]
        return np.array(shown), {
            "wait_ns": int(wait[row]),
            "work_ns": int(np.median(spans.duration[own])),
            "servers": count_overlap(spans.start[own], spans.end[own]),
        }

    cases = take_rows(rows, late)
    columns = CaseColumns(cases["start"], cases["position"], cases["scheduler"])
    return tally_rows(
        cases | {"group": cases["queue"]},
        describe,
        lambda members: Cases.of(columns.take(members)),
        sizes=(wait[late],),
        cost_ns=wait[late],
    )


def _measure_waits(rows: Columns, queue: Int32) -> Int64:
    """Beyond the shortest one. Processes with one message each are compared with each other.

    A message may arrive before its send has ended, so the shortest wait counts from its start.
    """
    sides = (number_rows(queue, rows[name]) for name in ("process", "sender"))
    alike = group_rows(queue, *(np.where(np.bincount(own)[own] > 1, own, -1) for own in sides))
    own, least = take_rows(rows, alike.rows), np.empty(queue.size, np.int64)
    usual_send = alike.median(own["sent_until"] - own["sent_from"]).astype(np.int64)
    least[alike.rows] = (-alike.max(own["sent_from"] - own["start"]) - usual_send)[alike.number]
    return np.asarray(rows["start"] - rows["sent_until"] - least)


def _measure_load(spans: Timeline, every: Int32, late: Int32) -> float:
    """The share of the time from the first late delivery to the last in which any one runs."""
    since, until = spans.start[late[0]], spans.end[late[-1]]
    start, end = (times[every].clip(since, until) for times in (spans.start, spans.end))
    covered = np.maximum.accumulate(np.append(since, end))
    return float((covered[1:] - np.maximum(start, covered[:-1])).sum() / max(until - since, 1))


def _describe_queue(requests: Requests, span: Operation, facts: Facts) -> Description:
    consumer = describe_consumer(_CONCURRENCY, requests, span, facts)
    service, name, group = consumer.key
    queue = requests.attributes.destination.at(span.row)
    return consumer._replace(
        key=(service, queue or name, group), operations=frozenset({span.in_service})
    )


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{total.n_cases:,} messages wait in a backlog for {name_place(total)}, up to "
        f"{roughly(facts['wait_ns'])}; they lose {roughly(total.cost_ns)} in all"
    )
    detail = (
        f"The consumer works on {facts['servers']:,} at a time, for about "
        f"{roughly(facts['work_ns'])} each."
    )
    total = total._replace(worst=total.worst._replace(roles=("waited longest", "sent it")))
    return total.finding(
        CODES,
        "pattern.backlog",
        message,
        {"messages": total.n_cases},
        details=(detail,),
        brief=f"messages wait up to {roughly(facts['wait_ns'])} for {facts['operation']}",
        advice=advise_consumer(
            "make the work faster, or do more of it at once", _CONCURRENCY, total
        ),
    )


RULE: Final = Rule(
    {
        "messages": search_deliveries(
            "backlogs", find_backlogs, _describe_queue, with_senders=True
        ),
        "stopped": Across("stopped consumers", search_stopped),
    },
    lambda found, _limits: chain(
        list_stopped(found["stopped"]), join_routes(found["messages"], _describe)
    ),
    (MESSAGES, TIME, BUSY),
)
