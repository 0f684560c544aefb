"""Codes of `structure`: the ways in which a trace is no tree of spans."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "structure.self_parent": Code(
        Severity.ERROR,
        "a span names itself as its parent",
        "The trace has no tree at this span; many tools crash or hide it.",
        "Look at the instrumentation that sets the parent context by hand; the parent must "
        "be taken before the new span becomes current.",
    ),
    "structure.parent_cycle": Code(
        Severity.ERROR,
        "spans are each other's ancestors",
        "No span of the circle, nor below it, can be reached from a root: the trace is no tree.",
        "Look for ids generated twice or parents overwritten after the start of a span.",
    ),
    "structure.missing_parent": Code(
        Severity.WARNING,
        "the parent of a span is not in the data",
        "What the missing spans would have shown is unknown, and so is everything that "
        "rests on their absence.",
        "Check sampling, dropped batches and late spans; export the whole trace and check again.",
    ),
    "structure.duplicate_span_id": Code(
        Severity.WARNING,
        "one span id stands for different spans",
        "Children cannot be told apart: every edge to these spans is a guess.",
        "Look for forked processes that share a random seed, or spans exported twice with changes.",
    ),
    "structure.end_before_start": Code(
        Severity.WARNING,
        "a span ends before it starts",
        "Its duration is negative: a clock was set back, or the times were set by hand.",
        "Take durations from a monotonic clock; look for the code that sets these times.",
    ),
    "structure.invalid_id": Code(
        Severity.WARNING,
        "a trace or span id is zero, missing, or not of its length",
        "Such spans may be one or many: other tools drop them, and nothing can name them as "
        "a parent for certain.",
        "Ids are 16 and 8 random bytes, not all zero; look at the exporter or the converter.",
    ),
}
