"""Codes of `structure`: the ways in which a trace is no tree of spans, and what was repaired."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "structure.self_parent": Code.of(
        Harm.ERROR,
        "a span is its own parent",
        "The trace is not a tree at this span; many tools crash or hide it.",
        "Find the code that sets the parent by hand, and take the parent before the new span "
        "becomes current.",
        many="{} spans are their own parent",
    ),
    "structure.parent_cycle": Code.of(
        Harm.ERROR,
        "spans are each other's ancestors",
        "No span on or below the cycle can be reached from a root: the trace is not a tree.",
        "Look for ids generated twice, or parents overwritten after a span started.",
        many="parents form {} cycles",
    ),
    "structure.missing_parent": Code.of(
        Harm.BROKEN_TRACE,
        "a parent span is missing",
        "The trace is incomplete: work that it does not show may still have happened.",
        "Bring the spans of all services together, and check for sampling, dropped batches and "
        "open spans.",
        many="{} parent spans are missing",
        flag="parent missing",
        picture="orphans",
        absence=("missing parent", "outside the window"),
    ),
    "structure.duplicate_span_id": Code.of(
        Harm.BROKEN_TRACE,
        "different spans share one span id",
        "spanproof has to guess which of these spans is the parent of each child.",
        "Look for forked processes that share a random seed, or spans exported twice with changes.",
        many="{} span ids are each shared by different spans",
    ),
    "structure.end_before_start": Code.of(
        Harm.BROKEN_TRACE,
        "a span ends before it starts",
        "Its duration is negative: a clock was set back, or the times were set by hand.",
        "Take durations from a monotonic clock, and check the code that sets these times.",
        many="{} spans end before they start",
        is_case_of_cause=True,
    ),
    "structure.invalid_id": Code.of(
        Harm.BROKEN_TRACE,
        "a trace or span id is zero, missing, or of the wrong length",
        "Other tools drop such spans, and their children cannot be matched to them reliably.",
        "Check the exporter or converter: ids are 16 and 8 random bytes, not all zero.",
        many="{} spans have an id that is zero, missing, or of the wrong length",
    ),
    "structure.exported_twice": Code.of(
        Harm.BROKEN_TRACE,
        "spans were exported twice",
        "Copies double the counts, rates and storage of every tool that does not remove them.",
        "Look for two span processors, two Collector pipelines to one backend, or export timeouts.",
        cause=True,
        live="expected",
    ),
    "structure.time_unit": Code.of(
        Harm.BROKEN_TRACE,
        "timestamps are in the wrong unit",
        "Other tools show these spans in January 1970, or drop them as too old.",
        "Check the unit wherever start and end times are set by hand or converted.",
        cause=True,
    ),
    "structure.cut_trace_id": Code.of(
        Harm.BROKEN_TRACE,
        "trace ids are cut to 64 bits",
        "Other tools show two traces, and spans without their parent.",
        "Switch on 128-bit trace ids there and in its caller's propagator, or use W3C traceparent.",
        cause=True,
    ),
    "structure.self_link": Code.of(
        Harm.HYGIENE,
        "a span links to itself",
        "spanproof ignores the link; tools that follow it can loop or crash.",
        "Take the link's context before the new span becomes current.",
    ),
    "structure.unusable_time": Code.of(
        Harm.HYGIENE,
        "a span has no start time, or a time out of range",
        "Such spans are skipped by every check of timing.",
        "Check how the exporter or converter sets the times.",
    ),
    "structure.duplicate_attribute": Code.of(
        Harm.HYGIENE,
        "an attribute is given twice",
        "spanproof reads the last value; other tools may read the first.",
        "Set each attribute key once.",
    ),
}
