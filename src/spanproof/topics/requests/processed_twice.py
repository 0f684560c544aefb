"""Repeated work: one consumer processes a message more than once.

    again     process ━━━━      ━━━━        overtaken   process ━━━━━━━━━━━
                                                        process        ━━━━━━━━━━━

If the second delivery begins while the first still runs, the broker has given up waiting: a timeout
is too short. That counts even if the first delivery then fails, as it may for its lost lock.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from spanproof.arrays import Int64
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.durations import plural, roughly
from spanproof.recording.steps import Columns
from spanproof.rules.cases import Facts, take_rows, tally_rows
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Tally, Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.consumers import (
    are_broadcasts,
    describe_consumer,
    find_overtaken,
    group_messages,
    search_deliveries,
)
from spanproof.topics.requests.wording import advise, name_place
from spanproof.vocabulary.thresholds import Thresholds

_TIMEOUTS: Final = {
    "bullmq": "the worker's lockDuration",
    "celery": "visibility_timeout in broker_transport_options",
    "temporal": "the activity's start_to_close_timeout",
}


def find_repeats(_limits: Thresholds, spans: Timeline, rows: Columns) -> Tally:
    """By consumer. A case is a message; its cost, the time of all deliveries but the first."""
    messages = group_messages(spans, rows, "message")
    overtaken = find_overtaken(spans, rows, messages)
    is_overtaken = messages.sum(overtaken) > 0
    chosen = is_overtaken | (messages.sum(~rows["failed"][messages.rows]) >= 2)
    chosen &= ~are_broadcasts(spans, rows, messages)
    overtaken, is_overtaken = overtaken[chosen[messages.number]], is_overtaken[chosen]
    messages = messages.keep(chosen)

    def describe(case: int) -> tuple[Int64, Facts]:
        own, facts = messages.members(case), dict[str, object](how="again")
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


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    often = "twice" if total.n_spans == 2 * n else "more than once"
    verb = "are" if n > 1 else "is"
    message = f"{plural(n, 'message')} {verb} processed {often} by {name_place(total)}"
    details, advice = [], ""
    if total.n_spans > 2 * n:
        details.append(f"That makes {total.n_spans:,} deliveries in all.")
    if facts["how"] == "timeout":
        message += ": a timeout is shorter than the work"
        details.append(
            f"The next run begins after {roughly(facts['again_after_ns'])}, but the work takes "
            f"{roughly(facts['work_ns'])}."
        )
        advice = advise("make the timeout longer than the longest run", _TIMEOUTS, total)
    elif timeout := _TIMEOUTS.get(facts["library"]):
        advice = f"raise {timeout}, and skip messages whose id was processed already"
    return total.finding(
        CODES,
        "pattern.processed_twice",
        message,
        {"messages": n},
        details=tuple(details),
        advice=advice,
    )


_SEARCH: Final = search_deliveries(
    "repeated messages", find_repeats, partial(describe_consumer, tuple(_TIMEOUTS))
)
RULE: Final = Rule({"messages": _SEARCH}, describe_each(_describe))
