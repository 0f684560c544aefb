"""Codes of `causality`: effects timed before their causes, and circles."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "causality.reversed_edge": Code(
        Severity.WARNING,
        "an effect is timed before its cause",
        "A span that was started by another, or links to it, cannot have begun before it: "
        "durations, critical paths and orderings drawn from these times are wrong.",
        "See what skew says of the same spans: whether an offset between two clocks "
        "explains it, the clocks' resolution does, or nothing can.",
    ),
    "causality.cycle": Code(
        Severity.ERROR,
        "spans cause each other in a circle",
        "Nothing can happen before itself: at least one of these parents or links is not true.",
        "Find the instrumentation that links to a span which had not begun when the link "
        "was made, or that reuses ids.",
    ),
    "causality.stale_clock": Code(
        Severity.WARNING,
        "a vector clock has not counted what came before it",
        "Whoever compares these clocks takes spans for concurrent that are cause and effect.",
        "Find where the clock is not carried along with the context, or not merged on receipt; a "
        "process that starts anew needs a new node name.",
    ),
}
