"""Abandoned work: a caller gives up, and the SERVER span below it works clearly longer.

    CLIENT GET /report    ━━━━━━✗
      SERVER GET /report   ━━━━━━━━━━━━━━━━

Only the durations are compared, so the two clocks may differ.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.costs import are_long_polls
from spanproof.calls.endings import are_hedged, have_lost_races
from spanproof.calls.errors import are_cancelled
from spanproof.calls.failing import are_answered
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_attempts, find_real_ends
from spanproof.calls.requests import Requests
from spanproof.findings import ROWS_MAX, Finding, Harm
from spanproof.findings.durations import plural, roughly
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, describe_call, number_operations, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import advise, name_place, name_timeout
from spanproof.vocabulary.otlp import SpanKind, StatusCode
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("abandoned-ms", 100.0, "time by which the callee outlasts its caller")
SHARE: Final = Threshold(
    "abandoned-share", 0.1, "that time as a share of the caller's duration", most=1
)

_CLIENT_CLOSED, _GATEWAY_TIMEOUT = 499, 504
_WHY_HEDGED: Final = "Another call had just answered, and the request succeeded, as with hedging."
_CANCELLATION: Final = {
    "python": "a timeout on each of its queries and calls, or asyncio.timeout()",
    "java": "a timeout on each query and call; with gRPC, Context.current().isCancelled()",
    "dotnet": "pass HttpContext.RequestAborted to every call",
    "nodejs": "abort an AbortController when the response closes",
    "go": "pass r.Context() to every call",
}


def tally_abandoned(part: Recording) -> Tally:
    """By calling service and operation called. The cost is the work after the caller's end."""
    requests, attributes = part.requests, part.requests.attributes
    servers, worked = _find_abandoned(requests, part.thresholds)
    callers, is_server = requests.parent[servers], requests.of_kind(SpanKind.SERVER)
    excess = worked - requests.duration[callers]
    if not servers.size:
        return {}
    runs = requests.remember(find_attempts)
    call = np.arange(len(requests), dtype=np.int32)  # by row: the first of its attempts
    call[runs.rows] = runs.first[runs.number]
    rows = rows_where(is_server & requests.under(mask_of(call[callers], len(requests))[call]))
    tried = Groups.numbered(rows, call[requests.parent[rows]], len(requests))
    tried = tried.sort(requests.start[requests.parent], requests.tiebreak, requests.tiebreak)
    completed = tried.sum(~attributes.failed[tried.rows])[call[callers]]
    is_cancelled, has_lost = are_cancelled(attributes, callers), have_lost_races(requests, callers)
    is_hedged = are_hedged(requests, callers) & (completed <= 1)

    def describe(case: int) -> Example:
        caller, server = Operation(requests, callers[case]), Operation(requests, servers[case])
        others = tried.members(int(call[caller.row]))
        pairs = [row for one in others[: ROWS_MAX // 2] for row in (requests.parent[one], one)]
        facts = {
            "service": server.service,
            "operation": server.label,
            "caller": caller.service,
            "caller_ns": int(requests.duration[caller.row]),
            "callee_ns": int(worked[case]),
            "completed": int(completed[case]),
        }
        if is_cancelled[case]:
            facts["cancelled"] = "race" if has_lost[case] else "unknown"
        if is_hedged[case]:
            facts |= {"cancelled": "race", "hedged": True}
        rows = [caller.row, server.row, *pairs]
        roles = ["caller", "callee"] * (len(rows) // 2)
        example = describe_call(caller, server, facts)
        timeout = name_timeout(caller.service, attributes.name.at(caller.row), server.service)
        operations = example.operations | {timeout, server.in_request}
        return example._replace(rows=rows, culprit=1, roles=roles, operations=operations)

    keys = requests.service.codes[callers], number_operations(requests, servers)
    return tally(
        requests,
        servers,
        keys,
        describe,
        marked=(servers, callers),
        sizes=(~is_hedged, completed, excess),  # so the worst is hedged only if all are
        cost_ns=excess,
    )


def _find_abandoned(requests: Requests, limits: Thresholds) -> tuple[Int32, Int64]:
    """(the SERVER spans, how long each worked)."""
    attributes = requests.attributes
    is_server, is_client = requests.of_kind(SpanKind.SERVER), requests.of_kind(SpanKind.CLIENT)
    if not (is_server & (requests.parent >= 0)).any():
        return np.zeros(0, np.int32), np.zeros(0, np.int64)
    failed, status = attributes.failed, attributes.http_status
    unanswered = is_client & (status == 0) & attributes.method.present
    # A call that is cancelled from outside, as by asyncio.wait_for, has no status of its own.
    unset = requests.identity.table.numbers("spans", "status_code") == StatusCode.UNSET
    cancelled = unanswered & unset
    calls = rows_where(cancelled)
    above = np.append(failed, False)
    cancelled[calls] = (
        above[requests.parent[calls]] | above[requests.parent[requests.wrapper[calls]]]
    )
    timed_out = (status == _CLIENT_CLOSED) | (status == _GATEWAY_TIMEOUT)
    gave_up = ((failed | timed_out) & (is_client | is_server)) | cancelled
    servers = rows_where(is_server & requests.under(gave_up & requests.ordinary))
    servers = servers[requests.scheduler[servers] < 0]
    servers = servers[(status[servers] > 0) | ~cancelled[requests.parent[servers]]]
    callers, worked = requests.parent[servers], requests.duration[servers]
    # Node.js ends the SERVER span when its client hangs up, and the handler goes on.
    waited = requests.duration[callers]
    hung_up = (unanswered & failed)[callers] | (timed_out[callers] & (2 * worked >= waited))
    if (hung_up := rows_where(hung_up & ~failed[servers])).size:
        own = servers[hung_up]
        worked[hung_up] = find_real_ends(requests, own) - requests.start[own]
    least = np.maximum(limits[TIME] * MS, limits[SHARE] * waited).clip(1)
    remote = is_client[callers] | (requests.process[callers] != requests.process[servers])
    chosen = (requests.delays.time_spans(servers, worked).most - waited >= least) & remote
    chosen[chosen] = ~are_long_polls(requests, servers[chosen])
    chosen[chosen] = ~are_answered(requests, callers[chosen], servers[chosen])
    return servers[chosen], worked[chosen]


def _advise(total: Total) -> str:
    """A call that was cancelled may have met no timeout, and the loser of a race has met none."""
    if not (reason := total.worst.facts.get("cancelled")):
        general = "raise the caller's timeout, or stop the callee at that deadline"
        return advise(general, _CANCELLATION, total)
    advice = advise("stop the callee when its caller cancels the call", _CANCELLATION, total)
    return advice if reason == "race" else f"{advice}; if a timeout cancels it, raise that"


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{facts['caller'] or 'the caller'} gave up on {plural(n, 'call')} to {name_place(total)}, "
        f"which worked {roughly(total.cost_ns)} longer{' in all' if n > 1 else ''}"
    )
    advice = _advise(total)
    if (completed := facts["completed"]) > 1:
        often = "twice" if completed == 2 else f"{completed:,} times"
        message += f"; with retries, the work was done {often}"
        advice = f"if it writes, send an idempotency key with every attempt; {advice}"
    detail = (
        f"{'At worst the' if n > 1 else 'The'} caller failed after {roughly(facts['caller_ns'])}, "
        f"and the callee worked for {roughly(facts['callee_ns'])}."
    )
    is_hedged = "hedged" in facts
    return total.finding(
        CODES,
        "pattern.abandoned_work",
        message,
        {"calls": n},
        details=(detail, _WHY_HEDGED) if is_hedged else (detail,),
        advice=advice,
        impact=Impact(Harm.MINOR if is_hedged else None),
        is_of_worst_case=True,
    )


RULE: Final = Rule({"calls": tally_abandoned}, describe_each(_describe), (TIME, SHARE))
