"""Leaked context: work gets a parent that has nothing to do with it, left over in its process.

    SERVER GET /books        ━━━━━
    └ INTERNAL GET /shelves          ━━━━━        a later request on the same connection
      └ INTERNAL GET /loans                ━━━━━

The model makes each such request one of its own. This rule reports the leak, and also one into a
timer or a consumer (leaked_timers.py).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.forests import find_tops
from spanproof.calls.leaks import LATE_MS, find_late, group_mixed
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import ROWS_MAX, Finding, Harm
from spanproof.findings.durations import plural, roughly
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Example, Tally, Total, describe_with_template, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.leaked_timers import CLEAR_NS, RUNS, search_timers
from spanproof.vocabulary.thresholds import Threshold, Thresholds

REQUESTS: Final = Threshold("leaked-requests", 2, "requests that join the trace of another", 1)
DELAY: Final = Threshold("leaked-after-ms", LATE_MS, "time since that parent ended")
CHAIN: Final = Threshold(
    "leaked-chain", 10, "spans in a chain, each the child of the previous one", 2
)

# By the evidence's `library`, or else by `telemetry.sdk.language`; "" is any other.
# Source for Rust: the documentation of tracing's `Span::enter`, "In Asynchronous Code".
_RESTORE: Final = {
    "": "restore the previous context when the span ends, also after an exception",
    "python": "pair each context.attach() with context.detach() in a finally block, and start "
    "servers and long-lived tasks outside any span",
    "java": "close each Scope: try (Scope scope = span.makeCurrent()) { … }",
    "nodejs": "start servers outside any span: context.with(ROOT_CONTEXT, () => …)",
    "go": "do not keep a span's ctx in BaseContext, ConnContext or a long-lived struct",
    "dotnet": "dispose each Activity, and start servers with Activity.Current = null",
    "micrometer": "close each scope: try (var scope = observation.openScope()) { … }",
    "rust": "do not hold the guard of cx.attach() across .await: use future.with_context(cx)",
    "tracing": "do not hold the guard of span.enter() across .await: use future.instrument(span), "
    "or #[instrument] on the async fn",
}
_ASGI: Final = tuple(f"instrumentation.{name}" for name in ("asgi", "fastapi", "starlette"))
# Sources: Kludex/uvicorn, issue 2167 and pull request 2912; python/cpython, issue 140947.
_UVICORN: Final = (
    "start uvicorn (0.45 or newer) with --reset-contextvars: it passes a request's context on to "
    "the next one on a kept-alive connection"
)
_NEW_TRACE: Final = {
    "": "start each run as a new trace, with a link to the one before",
    "python": "start each run as a new trace: start_as_current_span(name, context=Context())",
    "java": "start each run as a new trace: spanBuilder(name).setNoParent()",
    "nodejs": "start each run as a new trace: startActiveSpan(name, { root: true }, …)",
    "go": "start each run as a new trace: tracer.Start(ctx, name, trace.WithNewRoot())",
    "tracing": "start each run as a new trace: info_span!(parent: None, …)",
}
_OUTSIDE: Final = {
    "": "start the timer or consumer outside any span, or start each run as a new trace",
    "python": "start the task in an empty context: "
    "contextvars.Context().run(asyncio.create_task, work()), and likewise a thread or a timer",
    "java": "start the timer or consumer inside try (Scope scope = Context.root().makeCurrent())",
    "nodejs": "start the timer or consumer outside any span: context.with(ROOT_CONTEXT, () => …)",
    "go": "give the goroutine context.Background(), and not the request's ctx",
    "dotnet": "start the timer or consumer inside using (ExecutionContext.SuppressFlow())",
    "tracing": _NEW_TRACE["tracing"],
}


def tally_ended(part: Recording) -> Tally:
    """By service: requests that start after their parent has ended."""
    requests = part.requests
    rows = find_late(requests, part.thresholds[DELAY])
    return _tally_children(requests, Groups.by(rows, requests.parent[rows]))


def tally_clients(part: Recording) -> Tally:
    """By service: requests under one parent that come from different addresses."""
    return _tally_children(part.requests, group_mixed(part.requests))


def tally_open(part: Recording) -> Tally:
    """By service: requests that join a span of another request while that span is open."""
    requests = part.requests
    rows = rows_where(requests.is_intruder & requests.ordinary)
    rows = rows[requests.start[rows] <= requests.end[requests.parent[rows]]]
    return _tally_children(requests, Groups.by(rows, requests.parent[rows]))


def tally_chains(part: Recording) -> Tally:
    """By service: spans of one name, each the child of the last and starting after its end."""
    requests, limits = part.requests, part.thresholds
    name, parent = requests.attributes.name.codes, requests.parent
    rows = rows_where((parent >= 0) & (name[parent] == name) & requests.ordinary)
    rows = rows[requests.start[rows] >= requests.end[parent[rows]]]
    rows = rows[requests.process[rows] == requests.process[parent[rows]]]
    rows = rows[requests.start[rows] > requests.start[parent[rows]]]  # else times are too coarse
    if rows.size + 1 < limits[CHAIN]:
        return {}
    link = np.full(len(requests), -1, np.int32)
    link[rows] = parent[rows]
    top, depth = find_tops(link)
    chains = Groups.by(rows, top[rows])
    chains = requests.by_start(chains.keep(chains.max(depth[chains.rows]) >= limits[CHAIN] - 1))
    return _tally_groups(requests, chains, top[chains.first], chains.sizes + 1)


def _tally_children(requests: Requests, siblings: Groups) -> Tally:
    siblings = requests.by_start(siblings)
    return _tally_groups(requests, siblings, requests.parent[siblings.first], siblings.sizes)


def _tally_groups(requests: Requests, groups: Groups, heads: Int32, sizes: Int32) -> Tally:
    def describe(case: int) -> Example:
        head = Operation(requests, heads[case])
        facts = {
            "service": head.service,
            "parent": head.label,
            "in_one_trace": int(sizes[case]),
        }
        if Operation(requests, groups.first[case]).find_library(_ASGI):
            facts["library"] = "asgi"
        elif tracer := requests.attributes.spellings.tracer_at(head.row):
            facts["library"] = str(tracer)
        rows = [head.row, *groups.members(case)[:ROWS_MAX]]
        return Example((head.service,), rows, facts)

    keys = (requests.service.codes[heads],)
    return tally(
        requests, heads, keys, describe, marked=(groups.first, heads), sizes=(sizes,), n_spans=sizes
    )


def list_leaks(tallies: Mapping[str, Tally], limits: Thresholds) -> Iterable[Finding]:
    """For each service, the first kind of leak that fits. Each timer needs a fix of its own."""
    leaks: dict[tuple[str, ...], Finding] = {}
    for how in ("ended", "clients", "chain", "open"):
        for service, total in tallies[how].items():
            is_enough = how in ("clients", "chain") or total.n_spans >= limits[REQUESTS]
            if service not in leaks and is_enough:
                early = tallies["open"].get(service) if how == "ended" else None
                describe = partial(_describe, how, early.n_spans if early else 0)
                leaks[service] = describe_with_template(describe, total)
    chains = {(name[0], total.worst.facts["parent"]) for name, total in tallies["chain"].items()}
    for name, total in tallies["timer"].items():
        if (name[0], total.worst.facts["operation"]) not in chains:
            leaks[name] = describe_with_template(_describe_timer, total)
    return leaks.values()


def _choose_advice(by_language: Mapping[str, str], total: Total) -> str:
    names = total.worst.facts.get("library", ""), total.language
    return by_language[next((name for name in names if name and name in by_language), "")]


def _describe_timer(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_spans
    runs = " · ".join(filter(None, (facts["service"], facts["operation"])))
    parent = f"a span like {facts['parent']}" if total.n_cases > 1 else facts["parent"]
    message = f"{n:,} runs of {runs} join the trace of {parent}, which had ended before they began"
    details = [f"One trace has grown for {roughly(facts['lasts_ns'])}."]
    advice = _choose_advice(_OUTSIDE, total)
    if facts["is_requeued"]:
        details.append("Each run queues the next one, and passes its context on.")
        advice = "queue the next run outside any span, or start each run as a new trace"
    is_short = facts["lasts_ns"] < CLEAR_NS
    if is_short:
        details.append("So far, it may also be a job that will end.")
    finding = total._replace(requests=Counter()).finding(
        CODES,
        "propagation.leaked",
        message,
        {"how": "timer", "spans": n},
        details=tuple(details),
        advice=advice,
        impact=Impact(Harm.MINOR if is_short else None),
    )
    return _mark_roles(finding)


def _mark_roles(finding: Finding) -> Finding:
    roles = "parent", *["in its trace"] * (len(finding.rows) - 1)
    return replace(finding, culprit=1, roles=roles)


def _describe(how: str, n_open: int, total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_spans
    parent = " · ".join(filter(None, (facts["service"], facts["parent"])))
    if total.n_cases > 1 and how != "chain":
        parent = f"a span like {parent}"
    message = {
        "ended": f"{n:,} requests join the trace of {parent}, which had ended before they began",
        "clients": f"{n:,} requests of different clients join the trace of {parent}",
        "chain": f"{n:,} runs of {parent} are each the child of the last, all in one trace",
        "open": f"{n:,} requests join the trace of {parent}, which belongs to another request",
    }[how]
    advice = _choose_advice(_NEW_TRACE if how == "chain" else _RESTORE, total)
    if facts.get("library") == "asgi" and how != "chain":
        advice = _UVICORN
    detail = f"Such a span was still open for {plural(n_open, 'more request')}."
    evidence = {"how": how, "spans": n}
    total = total._replace(requests=Counter())  # its cases are the parents, not those that join
    finding = total.finding(
        CODES,
        "propagation.leaked",
        message,
        evidence,
        details=(detail,) if n_open else (),
        advice=advice,
    )
    return _mark_roles(finding)


RULE: Final = Rule(
    {
        "ended": tally_ended,
        "clients": tally_clients,
        "chain": tally_chains,
        "open": tally_open,
        "timer": Across("context that leaks into timers", search_timers),
    },
    list_leaks,
    (REQUESTS, DELAY, CHAIN, RUNS),
)
