"""Codes of `race`: accesses of shared memory that nothing orders."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "race.schedulable": Code.of(
        Harm.ERROR,
        "data race: two threads access one location without synchronisation, and one writes",
        "In another schedule the accesses happen at the same moment. The result then depends "
        "on timing.",
        "Hold one lock around both accesses, or pass the value by a message, join or event.",
        flag="data race",
    ),
    "race.sync_preserving": Code.of(
        Harm.ERROR,
        "data race: two accesses collide in another schedule with the same lock order",
        "This run separated them by luck: the threads happened to take unrelated locks in between.",
        "Hold one lock around both accesses.",
        flag="data race",
    ),
    "race.predictable": Code.of(
        Harm.ERROR,
        "data race: two accesses collide if threads take locks in another order",
        "spanproof tried every valid reordering of a small window, and one makes both accesses "
        "collide.",
        "Hold one lock around both accesses.",
        flag="data race",
    ),
    "race.happens_before": Code.of(
        Harm.DAMAGE,
        "two accesses may race, but perhaps only because of an earlier race",
        "They may be a result of that race: a thread may have reached this access only because "
        "of the value that it read there.",
        "Fix this check's errors first, then check again.",
        flag="data race",
    ),
    "race.lockset": Code.of(
        Harm.MINOR,
        "no common lock protects a location; only lock order separated its accesses",
        "This can be a race, or a value handed over under a lock. It never fails the check.",
        "Protect the location with one lock, unless the second thread always comes after the "
        "first.",
        flag="data race",
    ),
    "race.double_checked": Code.of(
        Harm.MINOR,
        "double-checked locking: a variable is read without its lock, but tested again under the "
        "lock and set once",
        "This is a data race by definition, but correct in Python. It never fails the check.",
        "Change nothing, if the value is complete before it is assigned.",
        flag="data race",
    ),
}
