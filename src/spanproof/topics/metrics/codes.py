"""Codes of `metric`: points of a series that cannot be added up."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "metric.counted_twice": Code.of(
        Harm.ERROR,
        "delta points of one series overlap",
        "The overlap is counted twice, so every sum over it is wrong.",
        "Look for two exporters or collectors that both convert this series to deltas, or for "
        "retries.",
    ),
    "metric.two_writers": Code.of(
        Harm.ERROR,
        "two sources write one series",
        "Their points alternate, so rates show false resets and sums are wrong.",
        "Give each source its own attributes, such as service.instance.id, and keep them in the "
        "pipeline.",
    ),
    "metric.silent_reset": Code.of(
        Harm.BROKEN_TRACE,
        "a counter dropped but kept its start time",
        "A backend that trusts start times sees a negative rate. Counts between the last point and "
        "the restart are silently lost.",
        "Set a new start time at every reset.",
    ),
    "metric.miscounted": Code.of(
        Harm.ERROR,
        "a histogram's buckets do not match its count or bounds",
        "Quantiles from this histogram are meaningless.",
        "Check the processors and exporters that merge or drop buckets.",
    ),
}
