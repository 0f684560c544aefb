"""Lost context: work that belongs to a request begins a trace of its own.

    trace 1   SERVER POST /upload   ━━━━━━━━━━━━━━
    trace 2   CLIENT PUT /files         ━━━━━━        no parent, and no link

Nothing records the loss, so it is inferred by comparing traces: within a process, between two
services, or from a message's producer to its consumer. Each search has a module of its own.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.lost import enclosures, messages, processes, services
from spanproof.topics.requests.wording import name_place

# By the evidence's `how`, then by `telemetry.sdk.language`; "" is any other.
_ADVICE: Final = {
    "process": {
        "": "pass the request's context to the thread or task that makes the call",
        "python": "in a thread pool, write pool.submit(contextvars.copy_context().run, fn, *args); "
        "for all threads, use opentelemetry-instrumentation-threading",
        "java": "wrap the executor: executor = Context.taskWrapping(executor)",
        "go": "pass the request's ctx to the call, not context.Background(); to outlive the "
        "request, context.WithoutCancel(ctx)",
        "nodejs": "bind the callback: context.bind(context.active(), callback)",
        "dotnet": "keep Activity.Current.Context and pass it to StartActivity in the worker",
        "ruby": "keep OpenTelemetry::Context.current, and use Context.with_current in the thread",
        "rust": "add .with_current_context() to the future that you spawn",
    },
    "call": {
        "": "send the traceparent header, use the same propagator on both sides, and check that "
        "no proxy drops it",
        "go": "call otel.SetTextMapPropagator(propagation.TraceContext{}) on both sides, since "
        "Go's default propagates nothing; check that no proxy drops traceparent",
        "python": "send the headers of opentelemetry.propagate.inject(headers), set the same "
        "OTEL_PROPAGATORS on both sides, and check that no proxy drops traceparent",
        "webjs": "add the callee to propagateTraceHeaderCorsUrls, and allow traceparent in CORS",
    },
    "proxy": {"": "make the proxy send a traceparent header to the service behind it"},
    "message": {
        "": "inject the context into the message's headers, and extract it as parent or link",
        "python": "call propagate.inject(headers) in the producer; in the consumer, start the span "
        "with context=propagate.extract(headers)",
    },
}


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    how, service, operation, title = (
        facts["how"],
        facts["service"],
        facts["operation"],
        name_place(total),
    )
    start = "start" if n > 1 else "starts"
    if how == "process":
        request = " · ".join(filter(None, (service, facts["request"])))
        message = f"{plural(n, 'span')} like {operation} in {request} {start} a new trace"
    elif how == "call":
        message = (
            f"{plural(n, 'call')} {start} a new trace in the callee{', such as' if n > 1 else ':'} "
            f"{title} → {facts['callee']}"
        )
    else:
        message = (
            f"{plural(n, 'message')} on {facts['destination']} {start} a new trace, with no link "
            f"to the producer: {facts['producer']} → {title}"
        )
    by_language = _ADVICE["proxy" if facts.get("proxy") else how]
    advice = by_language.get(total.language, by_language[""])
    finding = total.finding(CODES, "propagation.lost", message, {"roots": n}, advice=advice)
    return replace(finding, culprit=1, roles=("", *["new trace"] * (len(finding.rows) - 1)))


RULE: Final = Rule(
    {
        "process": Across("context lost within a process", processes.search_processes),
        "call": Across("context lost between services", services.search_calls),
        "message": Across("context lost in messages", messages.search_messages),
    },
    describe_each(_describe),
    (enclosures.REQUESTS, enclosures.SHARE, enclosures.CHANCE),
)
