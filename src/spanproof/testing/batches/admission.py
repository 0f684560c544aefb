"""Which tests may join a batch, and which of a batch's findings are those of a single check.

In a batch, each test is a service and a process of its own (screen.py). Most rules compare spans
only within one of those, so the other tests cannot change what they find. A test is not admitted
if it has spans for a rule that looks further. tests/testing/test_screen.py compares a batch with
single checks on the example of each rule that searches across traces.
"""

from __future__ import annotations

from collections.abc import Container, Sequence
from typing import Final

from opentelemetry.trace import SpanKind

from spanproof.calls.reasons import is_address
from spanproof.findings import Finding
from spanproof.testing.spans import PROBE, CapturedSpan
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.calls import CATALOG

CHECKS: Final = frozenset(
    {"causality", "structure", "skew", "status", "propagation", "pattern", "convention"}
)
"""If any other check has work in a batch, the batch decides nothing."""
SEPARATE_CODES: Final = frozenset(
    {
        "convention.credentials",
        "convention.id_in_name",
        "convention.instrumented_twice",
        "pattern.blocked_server",
        "pattern.call_in_transaction",
        "pattern.duplicate_query",
        "pattern.gap",
        "pattern.held_connection",
        "pattern.large_result",
        "pattern.many_attempts",
        "pattern.n_plus_one",
        "pattern.new_connection",
        "pattern.pool_per_request",
        "pattern.redirect",
        "pattern.retry_storm",
        "pattern.sent_before_commit",
        "pattern.serial_calls",
        "pattern.slow_query",
        "pattern.tool_loop",
        "status.mismatch",
        "status.origin",
    }
)
"""Codes whose findings list all their cases, and never displace another service's.

A test with any other finding is checked alone, and the rest are judged again without it.
"""
_TIMES_NS: Final = range(5 * 10**17, 4 * 10**18)  # from 1985 to 2096


def is_admitted(spans: Sequence[CapturedSpan]) -> bool:
    """Return whether no other test can hide a finding in these spans. O(spans)."""
    return _are_of_one_process(spans) and all(map(_is_ordinary, spans)) and _are_in_order(spans)


def is_separate(finding: Finding, services: Container[str]) -> bool:
    """Return whether a single check makes the same finding, if all its spans are of one test."""
    # An address is replaced by the name of the only service that answers there, in any test.
    callees = (str(one.evidence.get("callee") or "") for one in (finding, *finding.series))
    is_renamed = any(is_address(callee) or callee in services for callee in callees)
    return finding.code in SEPARATE_CODES and not is_renamed


def _are_of_one_process(spans: Sequence[CapturedSpan]) -> bool:
    """Clocks, schedules and lost calls are compared between all processes of a recording."""
    resources = {id(span.resource): span.resource for span in spans}.values()
    first, *others = (dict(getattr(resource, "attributes", ())) for resource in resources)
    return bool(first.get(SERVICE_NAME)) and all(other == first for other in others)


def _is_ordinary(span: CapturedSpan) -> bool:
    scope = getattr(span.instrumentation_scope, "name", None) or ""
    return not (
        span.kind is SpanKind.CONSUMER  # it is matched with every producer of its queue
        or span.links  # they may lead to another test
        or CATALOG[0] in span.attributes  # a table grows if any service inserts into it
        or (scope.startswith("spanproof") and scope != PROBE.name)  # locks, channels and actors
    )


def _are_in_order(spans: Sequence[CapturedSpan]) -> bool:
    """A clock's unit and resolution are inferred from all spans, and may excuse a wrong time."""
    by_id = {span.context.span_id: span for span in spans}
    for span in spans:
        start, end = span.start_time, span.end_time or 0
        if not _TIMES_NS.start <= start <= end < _TIMES_NS.stop:
            return False
        if parent := span.parent and by_id.get(span.parent.span_id):
            outlasts_call = parent.kind is SpanKind.CLIENT and end > (parent.end_time or 0)
            if start < parent.start_time or outlasts_call:
                return False
    return len(by_id) == len(spans)
