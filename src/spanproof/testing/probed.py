"""`--spanproof-instrument`: the spans of the probe of `spanproof dev`, in this process.

The probe also copies the spans that the program makes itself, so that no call is there twice.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache
from typing import Any

from opentelemetry import trace
from opentelemetry.trace import SpanContext, SpanKind, Status, StatusCode

from spanproof.probe import libraries, otlp, spool
from spanproof.probe.hooks.opentelemetry import copy_started, forget_copies
from spanproof.probe.spans import Links, Span
from spanproof.runtime.patching import Patches
from spanproof.runtime.recorder.settings import named_by
from spanproof.testing.spans import (
    PROBE,
    CapturedSpan,
    Event,
    Resource,
    Started,
    copy_span,
    read_place,
)
from spanproof.testing.taps import Listener
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.concurrency import CODE_PATH

__all__ = ["ProbedSpan", "forget_copies", "list_unseen", "tap_probe"]


class ProbedSpan:
    """A span of the probe, with what the plugin needs of an SDK's span."""

    def __init__(self, span: Span) -> None:
        self._span, self.name, self.kind = span, span.name, SpanKind(span.kind - 1)

    def get_span_context(self) -> SpanContext:
        return _make_context(self._span.trace_id, self._span.span_id)

    def is_recording(self) -> bool:
        return not self._span.end if self._span.is_hooked else self._span.foreign.is_recording()

    @property
    def has_place(self) -> bool:
        return CODE_PATH in self._span.attributes

    @property
    def is_of_test(self) -> bool:
        """Whether it is a call outside the application's requests and functions."""
        return self.kind is SpanKind.CLIENT and self._span.is_hooked and not self._span.work

    def copy(self, started: Started) -> CapturedSpan:
        """Return the span as it is now."""
        span = self._span
        failed = Status(StatusCode.ERROR, span.error or None)
        own = CapturedSpan(
            name=span.name,
            context=self.get_span_context(),
            parent=_make_context(span.trace_id, span.parent_id) if span.parent_id else None,
            kind=self.kind,
            start_time=span.start,
            end_time=span.end or None,
            status=Status() if span.error is None else failed,
            attributes=dict(span.attributes),
            events=tuple(Event(time, name, attributes) for name, time, attributes in span.events),
            resource=started.resource,
            instrumentation_scope=PROBE,
            place=read_place(span.attributes) or started.place,
        )
        if span.foreign is None:
            return own
        other = copy_span(started._replace(span=span.foreign))
        end = other.end_time and span.start + other.end_time - other.start_time
        return replace(
            own,
            name=other.name,
            end_time=own.end_time or end,
            status=other.status if span.error is None else failed,
            attributes={
                **other.attributes,
                **otlp.merge_attributes(own.attributes, other.attributes),
            },
            events=other.events or own.events,
            links=other.links,
            instrumentation_scope=other.instrumentation_scope,
        )


@lru_cache(256)  # each is asked for again by its children, and by its copy
def _make_context(trace_id: str, span_id: str) -> SpanContext:
    return SpanContext(int(trace_id, 16), int(span_id, 16), is_remote=False)


def tap_probe(
    listen: Listener, wants_all: Callable[[], bool], patches: Patches
) -> Callable[[Any, trace.Span, Any], None]:
    """Pass the probe's spans to `listen`. Return the listener for the program's own spans."""
    resource = Resource({**otlp.Service.attributes, SERVICE_NAME: "tests", **named_by(os.environ)})

    def report(span: Span) -> None:
        parent: Any = ProbedSpan(span.parent) if span.parent else trace.INVALID_SPAN
        listen(ProbedSpan(span), parent, resource)

    def copy(span: Any, parent: trace.Span, own_resource: Any) -> None:
        """The spans of spanproof's locks and channels keep their exact times."""
        scope = getattr(span, "instrumentation_scope", None) or getattr(span, "tracer", None)
        name = str(getattr(getattr(scope, "scope", scope), "name", ""))
        if not hasattr(span, "name") or name.startswith("spanproof"):
            listen(span, parent, own_resource)
        else:
            ids = parent.get_span_context()
            copy_started(span, ids if ids.is_valid else None)

    libraries.install_hooks()
    patches.replace(Links, "on_start", report)
    patches.replace(Links, "wants_all", wants_all)
    return copy


def list_unseen() -> list[str]:
    """List what the probe does not trace: libraries without a hook, and hooks that have failed."""
    notices = sorted(spool.notices)
    seen = {library for kind, _text, library in notices if kind == "seen"} - {""}
    return [text for kind, text, library in notices if kind == "unseen" and library not in seen]
