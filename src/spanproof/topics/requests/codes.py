"""The list of rules about requests. The rule of `check.name` is `RULE` in the module `name`.

The codes stand here and not in the rules' files, so that reports and `explain` load no NumPy.
"""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm, Severity

CODES: Final[dict[str, Code]] = {
    "pattern.retry_storm": Code(
        Severity.WARNING,
        "retries multiply across layers, or run without a pause",
        "Retries add load to a service that is failing already, and can keep it from recovering.",
        "Retry in one layer only, a few times, with exponential backoff and jitter.",
        symptom="a retry storm in {}",
        picture="lanes",
    ),
    "pattern.abandoned_work": Code(
        Severity.WARNING,
        "the callee kept working after the caller gave up",
        "The answer is never read, and a write may take effect although its caller saw a failure.",
        "Pass the deadline on and stop work when it expires; make retried writes idempotent.",
        symptom="abandoned work in {}",
        picture="lanes",
    ),
    "pattern.n_plus_one": Code(
        Severity.NOTE,
        "a request makes one query or call for each item (N+1)",
        "Each call costs a round trip, so the request gets slower as the list grows.",
        "Handle all items in one call.",
        symptom="N+1 calls in {}",
        harm=Harm.TIME_LOST,
        flag="N+1",
        picture="lanes",
    ),
    "pattern.queue": Code(
        Severity.NOTE,
        "work queues for a limited resource, such as a lock or a pool",
        "The time is spent waiting, so faster code elsewhere does not help, and more load makes "
        "it worse.",
        "Look for a lock or pool of that size, and enlarge it or hold it for less time.",
        symptom="queueing in {}",
        harm=Harm.TIME_LOST,
        picture="lanes",
    ),
    "pattern.gap": Code(
        Severity.NOTE,
        "much of a request's time is not covered by any span",
        "The trace cannot show why the request is slow.",
        "Add a span around the code that runs in the gap, or profile it.",
        symptom="unexplained time in {}",
        harm=Harm.TIME_LOST,
        picture="lanes",
        live="refutable",
    ),
    "pattern.serial_calls": Code(
        Severity.NOTE,
        "slow reads run one after another",
        "Reads that do not depend on each other need only as long as the slowest.",
        "If the calls are independent, make them at the same time.",
        symptom="serial reads in {}",
        harm=Harm.TIME_LOST,
        picture="lanes",
    ),
    "propagation.lost": Code(
        Severity.WARNING,
        "a trace breaks in two",
        "The request's trace does not show this work, and sampling keeps or drops each half alone.",
        "Pass the trace context on to the thread, the callee or the message.",
        symptom="lost trace context in {}",
        harm=Harm.BROKEN_TRACE,
        flag="context lost",
        picture="lanes",
    ),
    "propagation.leaked": Code(
        Severity.WARNING,
        "unrelated requests join one trace",
        "The trace grows without end, and its requests share one sampling decision and baggage.",
        "Restore the previous context when the span ends, also after an exception.",
        symptom="leaked trace context in {}",
        harm=Harm.BROKEN_TRACE,
        flag="context leaked",
        picture="lanes",
    ),
    "convention.unknown_service": Code(
        Severity.NOTE,
        "a service has the SDK's default name",
        "All unnamed programs look like one service, in every backend and in these checks.",
        "Set OTEL_SERVICE_NAME for each program.",
    ),
    "convention.id_in_name": Code(
        Severity.NOTE,
        "span names contain ids",
        "Each name becomes an operation of its own, and a series of every metric made from spans.",
        "Name the span after its route or template, and put the id into an attribute.",
    ),
    "convention.span_kind": Code(
        Severity.NOTE,
        "a remote call has spans of kind INTERNAL",
        "Service graphs and request metrics are made from CLIENT and SERVER spans.",
        "Give the caller's span the kind CLIENT, and the callee's SERVER.",
        picture="lanes",
    ),
    "status.mismatch": Code(
        Severity.NOTE,
        "client and server disagree about the outcome of a call",
        "One side counts a failure that the other does not, so their error rates differ.",
        "Check the proxies and middleware between the two.",
        symptom="client and server disagree on calls to {}",
        harm=Harm.DAMAGE,
        flag="status differs",
        picture="lanes",
        live="refutable",
    ),
    "status.origin": Code(
        Severity.NOTE,
        "errors begin at these spans",
        "Callers pass an error up the trace; the deepest span that reports it is nearest to the "
        "cause.",
        "Start with the logs of that service at that time.",
        symptom="errors in {}",
        harm=Harm.FAILURE,
        flag="error origin",
        picture="path",
        live="refutable",
    ),
}
