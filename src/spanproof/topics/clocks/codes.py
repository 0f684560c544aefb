"""Codes of `skew`: what clocks can and cannot explain."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "skew.impossible": Code(
        Severity.ERROR,
        "no steady clocks agree with what must have come first",
        "Whatever offset and drift (up to 500 ppm) the clocks had, these spans cannot have "
        "happened as recorded: a time, an edge or the clock domain is untrue.",
        "Read the constraints in the evidence one by one: look for times set by hand, a clock "
        "that was stepped, a parent or link taken from the wrong place, or two clocks under one "
        "name.",
    ),
    "skew.contradiction": Code(
        Severity.WARNING,
        "the times contradict each other, or an assumption does not hold",
        "It takes an assumption to call these times impossible: that servers end before their "
        "callers, that links were given as their spans began, or that clocks do not drift. Either "
        "it is wrong here or the times are, and the data cannot say which.",
        "Decide about the assumption that the finding rests on: --trust sync-end,link-start "
        "vouches for a kind of edge, --model drift lets the clocks drift.",
    ),
    "skew.explained": Code(
        Severity.WARNING,
        "an offset between two clocks explains why effects are timed before their causes",
        "Both clocks may be steady and every edge true, yet they do not show the same time: "
        "durations between these spans are wrong by an amount within the interval.",
        "Synchronise the clocks (NTP, PTP); spanproof skew shows the offsets, "
        "spanproof convert --correct-skew writes corrected times and records by how much.",
    ),
}
