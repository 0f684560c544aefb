"""Codes of `deadlock`: threads that wait for each other, now or under another schedule."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

DEAD_THREAD: Final = "deadlock.dead_thread"
CODES: Final[dict[str, Code]] = {
    "deadlock.actual": Code.of(
        Harm.ERROR,
        "deadlock: threads can never continue",
        "None of them can continue, whatever other threads do. Threads that need their locks hang "
        "too.",
        "Look at the lines where they wait, and follow the advice of each finding.",
        flag="deadlock",
    ),
    "deadlock.predicted": Code.of(
        Harm.ERROR,
        "potential deadlock: these threads block each other under another schedule",
        "This run finished by luck. The evidence contains a schedule that ends in the deadlock.",
        "Take these locks in the same order everywhere, or guard both places with one more lock.",
        flag="possible deadlock",
    ),
    "deadlock.lock_order": Code.of(
        Harm.HYGIENE,
        "threads take locks in opposite orders",
        "They deadlock if they run this code concurrently, unless something keeps them apart.",
        "Take these locks in the same order everywhere.",
    ),
    "deadlock.transient": Code.of(
        Harm.DAMAGE,
        "threads waited for each other until one gave up",
        "A time-out or a cancellation ended a deadlock. Each one costs the whole time-out, and "
        "work may be lost.",
        "Take these locks in the same order everywhere: a time-out only hides the bug.",
    ),
    "deadlock.standstill": Code.of(
        Harm.DAMAGE,
        "the program makes no progress",
        "It waits for something outside the recording, such as a socket or a child process. "
        "Whether that will come is unknown.",
        "Start with the first line in the finding: it is the likeliest cause.",
        undecided="the program did not end by itself, but might have continued",
    ),
    DEAD_THREAD: Code.of(
        Harm.DAMAGE,
        "a thread died of an exception",
        "Its work is left undone, and whoever waits for that work hangs.",
        "Fix the error at that line, or catch it in the thread.",
        symptom="a thread died in {}",
        flag="dead thread",
    ),
}
