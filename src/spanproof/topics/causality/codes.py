"""Codes of `causality`: spans that start before their parent, cycles, clocks, deliveries."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "causality.reversed_edge": Code.of(
        Harm.BROKEN_TRACE,
        "a span starts before its parent or linked span",
        "A span cannot start before its parent or a span that it links to: latencies and critical "
        "paths from these times are wrong.",
        "Run spanproof skew on the same file or store.",
        many="{} spans start before their parent or linked span",
        flag="starts early",
        picture="conflict",
    ),
    "causality.cycle": Code.of(
        Harm.ERROR,
        "parents or links form a cycle",
        "Nothing can happen before itself: at least one of these parents or links is wrong.",
        "Find the instrumentation that reuses ids, or links to a span that has not started yet.",
        many="parents or links form {} cycles",
    ),
    "causality.delivery": Code.of(
        Harm.ERROR,
        "a message was received before one that caused it",
        "The receiver acted on a message whose causes it had not seen.",
        "Hold a message back until the missing ones have come, or use one ordered channel.",
        many="{} messages were received before ones that caused them",
    ),
    "causality.stale_clock": Code.of(
        Harm.BROKEN_TRACE,
        "a vector clock misses an event that came before it",
        "These vector clocks make a child and its parent look concurrent.",
        "Pass the clock along with the context and merge it on receipt; give a restarted process "
        "a new node name.",
    ),
}
