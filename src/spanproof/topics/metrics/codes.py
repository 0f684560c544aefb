"""Codes of `metric`: points of a series that cannot be added up."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "metric.counted_twice": Code(
        Severity.ERROR,
        "delta points of one series overlap",
        "What happened in the time that both cover is counted twice: no sum over it is right.",
        "Look for two exporters, or two collectors in a row, that both turn the same cumulative "
        "series into deltas, or for a retry under another start time.",
    ),
    "metric.two_writers": Code(
        Severity.ERROR,
        "two sources write one series",
        "Their points alternate: a rate sees a reset at each, and a sum counts both or neither.",
        "Give each source attributes of its own, such as service.instance.id, and keep them when "
        "attributes are dropped on the way.",
    ),
    "metric.silent_reset": Code(
        Severity.WARNING,
        "a counter fell without a new start time",
        "Whoever trusts start times takes the fall for a negative rate; what was counted between "
        "the last point and the restart is lost without a sign.",
        "Let the source set the start time anew when it begins to count anew; a receiver that "
        "reads foreign counters can do so at each fall.",
    ),
    "metric.miscounted": Code(
        Severity.ERROR,
        "a histogram contradicts itself",
        "Its buckets do not add up to its count, or do not fit its bounds: quantiles from it mean "
        "nothing.",
        "Look for what merged or cut the buckets on the way: a processor, or an exporter of one's "
        "own.",
    ),
}
