"""Codes of `deadlock`: threads that wait for each other, now or under another schedule."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "deadlock.actual": Code(
        Severity.ERROR,
        "deadlock: threads can never continue",
        "None of them can continue, whatever other threads do. Threads that need their locks hang "
        "too.",
        "Look at the lines where they wait: each finding says what to do for its kind.",
    ),
    "deadlock.predicted": Code(
        Severity.ERROR,
        "possible deadlock: another schedule of the same threads blocks them",
        "This run finished by luck. The witness is a schedule that was replayed up to the "
        "deadlock.",
        "Take these locks in one order everywhere, or guard both places with one more lock.",
    ),
    "deadlock.lock_order": Code(
        Severity.WARNING,
        "threads take locks in opposite orders",
        "Threads that do so at the same moment deadlock, unless something keeps them apart.",
        "Take these locks in one order everywhere.",
    ),
    "deadlock.transient": Code(
        Severity.WARNING,
        "threads waited for each other until one gave up",
        "A time-out or a cancellation ended a deadlock. Each one costs the whole time-out, and "
        "work may be lost.",
        "Take these locks in one order everywhere: a time-out only hides the bug.",
    ),
    "deadlock.standstill": Code(
        Severity.WARNING,
        "the program stands still",
        "It waits for something outside the recording, such as a socket or a child process. "
        "Whether that will come is unknown.",
        "Look at the line that is named first: the other threads wait behind it, or beside it.",
        undecided="the program did not end by itself, but might have gone on",
    ),
}
