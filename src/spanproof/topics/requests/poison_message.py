"""Poison messages: one message is delivered again and again, and fails each time.

    PRODUCER send       ━
      CONSUMER process    ━━✗ ━━✗ ━━✗ ━━✗ ━━✗

A retry that is sent as a new message counts too, if it keeps its id or is sent by the failed run.
"""

from __future__ import annotations

from typing import Final

from spanproof.arrays import Int64
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.durations import plural, roughly
from spanproof.recording.steps import Columns
from spanproof.rules.cases import Description, Facts, take_rows, tally_rows
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Tally, Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.consumers import (
    advise_consumer,
    are_broadcasts,
    describe_consumer,
    group_messages,
    search_deliveries,
)
from spanproof.topics.requests.wording import name_errors, name_place
from spanproof.vocabulary.thresholds import Threshold, Thresholds

FAILURES: Final = Threshold("poison-failures", 5, "failed deliveries of one message", 2)

_GIVE_UP: Final = {
    "bullmq": "throw an UnrecoverableError, or lower the job's attempts",
    "celery": "lower the task's max_retries, or list the error in dont_autoretry_for",
    "dramatiq": "set the actor's max_retries=2, or list the error in its throws",
    "rq": "enqueue the job with retry=Retry(max=2)",
    "temporal": "set {attempts} in the activity's {policy}",
    "rabbitmq": "reject it with requeue set to false, and give the queue a dead-letter exchange",
}


def find_poison(limits: Thresholds, spans: Timeline, rows: Columns) -> Tally:
    """By consumer. A case is a message; its cost, the time of its failed deliveries."""
    jobs = group_messages(spans, rows, "job")
    n_failed = jobs.sum(rows["failed"][jobs.rows])
    chosen = (n_failed >= limits[FAILURES]) & ~are_broadcasts(spans, rows, jobs)
    jobs, n_failed = jobs.keep(chosen), n_failed[chosen]

    def describe(case: int) -> tuple[Int64, Facts]:
        own = jobs.members(case)
        return rows["position"][own[:ROWS_MAX]], {
            "failures": int(n_failed[case]),
            "succeeds": bool(rows["is_done"][own[-1]]),
            "tried_ns": int(spans.end[own].max() - spans.start[own[0]]),
        }

    cases = take_rows(rows, jobs.first)
    columns = CaseColumns(cases["start"], cases["position"], rows["position"][jobs.last])
    return tally_rows(
        cases,
        describe,
        lambda members: Cases.of(columns.take(members)),
        sizes=(n_failed,),
        n_spans=n_failed,
        cost_ns=jobs.sum((spans.duration * rows["failed"])[jobs.rows]),
        in_tests=cases["in_test"],
    )


def _describe_delivery(requests: Requests, span: Operation, facts: Facts) -> Description:
    errors = name_errors(span.service, requests.attributes.name.at(span.row))
    consumer = describe_consumer(_GIVE_UP, requests, span, facts)
    return consumer._replace(operations=frozenset({errors}))


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = f"one message to {name_place(total)} fails {facts['failures']:,} times"
    if n > 1:
        message = (
            f"{n:,} messages to {name_place(total)} fail again and again, up to "
            f"{facts['failures']:,} times each and {plural(total.n_spans, 'time')} in all"
        )
    outcome = "until an attempt succeeds" if facts["succeeds"] else "and no attempt succeeds"
    detail = (
        f"{'The worst' if n > 1 else 'It'} is retried for {roughly(facts['tried_ns'])}, {outcome}."
    )
    return total.finding(
        CODES,
        "pattern.poison_message",
        message,
        {"messages": n, "all_failures": total.n_spans},
        details=(detail,),
        advice=advise_consumer(
            "fix the error, and give up after about 3 attempts", _GIVE_UP, total
        ),
        is_of_worst_case=True,
        excuse_in_tests="It happens only in tests, which decide whether the error is expected.",
    )


_SEARCH: Final = search_deliveries("poison messages", find_poison, _describe_delivery)
RULE: Final = Rule({"messages": _SEARCH}, describe_each(_describe), (FAILURES,))
