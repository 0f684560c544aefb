"""Codes of `pattern`."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "pattern.retry_storm": Code(
        Severity.WARNING,
        "retries multiply across layers, or run without a pause",
        "Retries add load to a service that is failing already, and can keep it from recovering.",
        "Retry in one layer only, a few times, with exponential backoff and jitter.",
        symptom="a retry storm in {}",
    ),
    "pattern.abandoned_work": Code(
        Severity.WARNING,
        "the callee kept working after the caller gave up",
        "The answer is never read, and a write may take effect although its caller saw a failure.",
        "Pass the deadline on and stop work when it expires; make retried writes idempotent.",
        symptom="abandoned work in {}",
    ),
    "pattern.n_plus_one": Code(
        Severity.NOTE,
        "a request makes one query or call for each item (N+1)",
        "Each call costs a round trip, so the request gets slower as the list grows.",
        "Handle all items in one call.",
        symptom="N+1 calls in {}",
    ),
    "pattern.queue": Code(
        Severity.NOTE,
        "work queues for a limited resource, such as a lock or a pool",
        "The time is spent waiting, so faster code elsewhere does not help, and more load makes "
        "it worse.",
        "Look for a lock or pool of that size, and enlarge it or hold it for less time.",
        symptom="queueing in {}",
    ),
    "pattern.gap": Code(
        Severity.NOTE,
        "much of a request's time is not covered by any span",
        "The trace cannot show why the request is slow.",
        "Add a span around the code that runs in the gap, or profile it.",
        symptom="unexplained time in {}",
    ),
    "pattern.serial_calls": Code(
        Severity.NOTE,
        "slow reads run one after another",
        "Reads that do not depend on each other need only as long as the slowest.",
        "If the calls are independent, make them at the same time.",
        symptom="serial reads in {}",
    ),
}
