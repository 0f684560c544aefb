"""Codes of `lock`: who waits for locks, and for whom."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "lock.contention": Code(
        Severity.NOTE,
        "threads spend much of their time waiting for a lock",
        "What the lock guards runs one at a time: more threads do not help.",
        "Hold the lock for less, split what it guards, or use a read-write lock where most only "
        "read.",
    ),
    "lock.convoy": Code(
        Severity.WARNING,
        "threads queue behind a lock and queue again",
        "Each holds the lock briefly, yet all go at the pace of the queue, which does not empty.",
        "Do work outside the lock, take several pieces of it at once, or let those who cannot "
        "get the lock do something else.",
    ),
}
