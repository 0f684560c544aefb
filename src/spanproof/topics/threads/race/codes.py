"""Codes of `race`: accesses of shared memory that nothing orders."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "race.schedulable": Code(
        Severity.ERROR,
        "two threads access one location, one of them writing, and nothing orders them",
        "Another schedule lets them happen at the same moment: what is read then, or what stays "
        "written, is chance.",
        "Hold one lock around both accesses, or hand the value over by a message, a join or an "
        "event.",
    ),
    "race.sync_preserving": Code(
        Severity.ERROR,
        "another schedule of the same locks brings two conflicting accesses together",
        "They were apart this time by luck: locks that do not protect the location happened to be "
        "taken in between.",
        "Hold one lock around both accesses; the witness is a schedule in which they meet.",
    ),
    "race.predictable": Code(
        Severity.ERROR,
        "a schedule that takes locks in another order brings two conflicting accesses together",
        "Every reordering of a small window that threads, locks and values allow was tried, and "
        "one of them leads to both accesses.",
        "Hold one lock around both accesses; the witness is the schedule.",
    ),
    "race.happens_before": Code(
        Severity.WARNING,
        "conflicting accesses are unordered, but only after an earlier race",
        "They may be a consequence of that race: what a thread read there may be why it came here.",
        "Mend the errors of this check first, then check again.",
    ),
    "race.lockset": Code(
        Severity.NOTE,
        "no lock protects a location, and only the order in which locks were taken kept its "
        "accesses apart",
        "Races look like this, and so does a value handed over under a lock: a hint, never a "
        "verdict.",
        "See whether the second thread can only come after the first. If not, choose one lock for "
        "the location.",
    ),
}
