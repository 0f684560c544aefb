"""Codes of `log`: what the times of log records do not say, or say against their spans."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "log.before_span": Code(
        Severity.WARNING,
        "a log record is timed before the span that it was written in",
        "The span had to be there for the record to name it, and one clock timed both: sorted "
        "by time, the record stands before its cause.",
        "Look for records whose time is set by hand or parsed from a text, in another unit or "
        "time zone, and for a clock that was set back.",
    ),
    "log.out_of_order": Code(
        Severity.NOTE,
        "log records are timed before others that were handed over earlier",
        "Within a batch, records stand in the order in which they were written. Sorted by time, "
        "these have another order, and only one of the two is true.",
        "Read them in the order of the file; take the time where the record is handed over.",
    ),
    "log.same_time": Code(
        Severity.NOTE,
        "log records share their time, and nothing else orders them",
        "Time is all that orders log records, and these have the same: once a store has sorted "
        "them, nobody can say which came first.",
        "Take times in nanoseconds, or write a number that rises with each record.",
    ),
}
