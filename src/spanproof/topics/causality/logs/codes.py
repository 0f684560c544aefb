"""Codes of `log`: what the times of log records do not say, or say against their spans."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "log.before_span": Code.of(
        Harm.BROKEN_TRACE,
        "a log record is older than its span",
        "One clock timed both, and the span existed before the record named it. Sorted by time, "
        "the record comes too early.",
        "Check the record's time source, unit and time zone, and whether the clock was set back.",
    ),
    "log.out_of_order": Code.of(
        Harm.MINOR,
        "log records are out of time order within their batch",
        "A batch lists records in the order in which they were written. Sorting these by time "
        "gives a different order.",
        "Read the records in the order of their batch, or take the time when each is emitted.",
    ),
    "log.same_time": Code.of(
        Harm.MINOR,
        "log records share a timestamp, and nothing else orders them",
        "Log records are ordered by their timestamps alone. Once a store has sorted these, their "
        "order is lost.",
        "Record times in nanoseconds, or add a sequence number.",
    ),
}
