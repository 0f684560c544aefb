"""Repeated work: one consumer processes a message more than once.

    again     process ━━━━      ━━━━        overtaken   process ━━━━━━━━━━━
                                                        process        ━━━━━━━━━━━

If the second delivery begins while the first still runs, the broker has given up waiting: a timeout
is too short. That counts even if the first delivery then fails, as it may for its lost lock.
schedules.py finds a scheduled job that runs in several processes.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from spanproof.arrays import Int64
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.durations import plural, roughly
from spanproof.findings.spans import SourceLine
from spanproof.recording.steps import Columns
from spanproof.rules.cases import Facts, take_rows, tally_rows
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import Tally, Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.consumers import (
    advise_consumer,
    are_broadcasts,
    describe_consumer,
    find_overtaken,
    group_messages,
    search_deliveries,
)
from spanproof.topics.requests.schedules import search_schedules
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.thresholds import Thresholds

_TIMEOUTS: Final = {
    "bullmq": "the worker's lockDuration",
    "celery": "visibility_timeout in broker_transport_options (Redis, SQS) or the broker's "
    "consumer_timeout (RabbitMQ)",
    "dramatiq": "the broker's heartbeat_timeout (Redis) or consumer_timeout (RabbitMQ)",
    "temporal": "the activity's {timeout}",
}
# RQ queues a job as often as its id is enqueued, so runs that overlap prove no timeout.
_FOR_RQ: Final = (
    "enqueue each job_id only once, as with unique=True in newer releases of RQ, and skip jobs "
    "whose work is done already"
)


def find_repeats(_limits: Thresholds, spans: Timeline, rows: Columns) -> Tally:
    """By consumer. A case is a message; its cost, the time of all deliveries but the first."""
    messages = group_messages(spans, rows, "message")
    overtaken = find_overtaken(spans, rows, messages)
    is_overtaken = messages.sum(overtaken) > 0
    chosen = is_overtaken | (messages.sum(rows["is_done"][messages.rows]) >= 2)
    is_broadcast = are_broadcasts(spans, rows, messages)
    chosen &= ~is_broadcast | rows["is_task"][messages.first]
    is_broadcast = is_broadcast[chosen]
    overtaken, is_overtaken = overtaken[chosen[messages.number]], is_overtaken[chosen]
    messages = messages.keep(chosen)

    def describe(case: int) -> tuple[Int64, Facts]:
        own, facts = (
            messages.members(case),
            dict[str, object](how="broadcast" if is_broadcast[case] else "again"),
        )
        if is_overtaken[case]:
            nth = int(overtaken[messages.bounds[case] :].argmax())
            facts = {
                "how": "timeout",
                "again_after_ns": int(spans.start[own[nth]] - spans.start[own[nth - 1]]),
                "work_ns": int(spans.duration[own[nth - 1]]),
            }
        return rows["position"][own[:ROWS_MAX]], facts | {"deliveries": int(own.size)}

    cases = take_rows(rows, messages.first)
    columns = CaseColumns(cases["start"], cases["position"], rows["position"][messages.last])
    return tally_rows(
        cases,
        describe,
        lambda members: Cases.of(columns.take(members)),
        sizes=(is_overtaken, messages.sizes),
        n_spans=messages.sizes,
        cost_ns=messages.sum(spans.duration[messages.rows] * (messages.position > 0)),
    )


def _describe_schedule(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    path, _colon, line = facts["called_at"].rpartition(":")
    source = SourceLine(path, int(line)) if line.isdecimal() else None
    start = "call scheduler.start()" if facts["library"] else "start the scheduler"
    return total._replace(worst=total.worst._replace(source=source)).finding(
        CODES,
        "pattern.processed_twice",
        f"{facts['deliveries']:,} processes each run the scheduled job {name_place(total)}"
        + f" ({n:,} times)" * (n > 1),
        {"messages": n},
        details=(f"Each of them makes this call, with no lock before it: {facts['call']}",),
        brief=f"{facts['deliveries']:,} processes each run {facts['operation']}",
        advice=f"{start} in one process of its own, not in code that each worker or a reloader "
        "runs; or let the job claim its work first, with a lock that all processes share",
    )


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    if facts["how"] == "processes":
        return _describe_schedule(total)
    often = "twice" if total.n_spans == 2 * n else "more than once"
    verb = "are" if n > 1 else "is"
    message = f"{plural(n, 'message')} {verb} processed {often} by {name_place(total)}"
    details, advice = [], ""
    if total.n_spans > 2 * n:
        details.append(f"That makes {total.n_spans:,} deliveries in all.")
    if facts["how"] == "broadcast":
        message += ": each worker gets a copy"
        advice = "use a broker that gives each task to one worker, and not one that broadcasts"
    elif facts["library"] == "rq":
        advice = _FOR_RQ
    elif facts["how"] == "timeout":
        message += ": a timeout is shorter than the work"
        details.append(
            f"The next run begins after {roughly(facts['again_after_ns'])}, but the work takes "
            f"{roughly(facts['work_ns'])}."
        )
        advice = advise_consumer("make the timeout longer than the longest run", _TIMEOUTS, total)
    elif timeout := _TIMEOUTS.get(facts["library"]):
        advice = f"raise {timeout}, and skip messages whose id was processed already"
        advice = advise_consumer(advice, {}, total)
    return total.finding(
        CODES,
        "pattern.processed_twice",
        message,
        {"messages": n},
        details=tuple(details),
        advice=advice,
    )


_SEARCH: Final = search_deliveries(
    "repeated messages", find_repeats, partial(describe_consumer, (*_TIMEOUTS, "rq"))
)
RULE: Final = Rule(
    {"messages": _SEARCH, "schedules": Across("repeated jobs", search_schedules)},
    describe_each(_describe),
)
