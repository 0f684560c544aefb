"""Makes whole traces of a test's spans, so that the test's boundaries cause no findings.

An open span ends with the last recorded time if it has children. Otherwise it is left out, as an
exporter would: SQLAlchemy's instrumentation 0.66b1 abandons one for each query of an async engine.
A parent from outside the test, such as a fixture's span or a `traceparent` header, is replaced by a
plain span that just covers its children.

Each root gets the mark of a test, by which the rules know that its errors may be provoked.

The probe knows which calls a test makes itself. Only the user's own checks get those.
"""

from __future__ import annotations

from dataclasses import replace

from opentelemetry.trace import SpanContext

from spanproof.runtime.recording import INSTRUMENTATION
from spanproof.testing.capture import Capture
from spanproof.testing.policy import Policy
from spanproof.testing.spans import CapturedSpan, copy_span, identify
from spanproof.vocabulary.calls import TEST_SUITE


def complete_traces(capture: Capture, policy: Policy) -> list[CapturedSpan]:
    """Return the spans to check. There must be at least one. O(spans)."""
    started = capture.started[:]
    if not policy.plan.registry.own:
        started = [one for one in started if not getattr(one.span, "is_of_test", False)]
    if not started:
        first = copy_span(capture.started[0])
        return [_make_plain_span("", first.context, (first.start_time,) * 2, first.resource)]
    parent_names = {copy_span(one): one.parent_name for one in started}
    with_children = {identify(span.parent) for span in parent_names if span.parent}
    spans = [s for s in parent_names if _keeps_its_end(s) or identify(s.context) in with_children]
    spans = spans or list(parent_names)
    names = [parent_names[span] for span in spans]
    last_ns = max(span.end_time or span.start_time for span in spans)
    spans = [span if _keeps_its_end(span) else replace(span, end_time=last_ns) for span in spans]
    known = {identify(span.context) for span in spans}
    parents: dict[tuple[int, int], CapturedSpan] = {}
    for span, parent_name in zip(spans, names, strict=True):
        if span.parent is None or (ids := identify(span.parent)) in known:
            continue
        start_ns, end_ns = span.start_time, span.end_time or last_ns
        if earlier := parents.get(ids):
            start_ns, end_ns = min(start_ns, earlier.start_time), max(end_ns, earlier.end_time or 0)
        parents[ids] = _make_plain_span(parent_name, span.parent, (start_ns, end_ns), span.resource)
    return [*map(_mark_root, (*parents.values(), *spans))]


def _mark_root(span: CapturedSpan) -> CapturedSpan:
    if span.parent is not None:
        return span
    return replace(span, attributes={TEST_SUITE[0]: "pytest", **span.attributes})


def _make_plain_span(
    name: str, ids: SpanContext, times: tuple[int, int], resource: object
) -> CapturedSpan:
    start, end = times
    return CapturedSpan(
        name=name or "the test", context=ids, start_time=start, end_time=end, resource=resource
    )


def _keeps_its_end(span: CapturedSpan) -> bool:
    """An open span of a traced lock means that a thread still waits."""
    scope = getattr(span.instrumentation_scope, "name", "")
    return span.end_time is not None or scope == INSTRUMENTATION
