"""Codes of `deadlock`: threads that wait for each other, now or under another schedule."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "deadlock.actual": Code(
        Severity.ERROR,
        "threads wait for ever",
        "No one of them can go on, whatever the others do; whoever needs what they hold hangs as "
        "well.",
        "See in the evidence who has what and who waits for it. Take locks in one order "
        "everywhere, and wait for threads or notifications without a lock that they need.",
    ),
    "deadlock.predicted": Code(
        Severity.ERROR,
        "another schedule of the same threads deadlocks",
        "This run got through by luck. The witness is a schedule that was replayed up to the "
        "deadlock.",
        "Take these locks in one order everywhere, or guard both places by one more lock.",
    ),
    "deadlock.lock_order": Code(
        Severity.WARNING,
        "locks are taken in opposite orders",
        "Threads that do so at the same moment deadlock, unless something keeps them apart.",
        "Choose one order for these locks and take them in it everywhere.",
    ),
    "deadlock.transient": Code(
        Severity.WARNING,
        "threads waited for each other until one gave up",
        "A time-out or a cancellation dissolved a deadlock: each one costs the whole time-out, "
        "and work may be lost.",
        "Take the locks in one order everywhere; a time-out hides the mistake and does not mend "
        "it.",
    ),
}
