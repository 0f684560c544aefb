"""Spans that a task makes in a process without a tracer: carried back, and written here.

Decides what of a span travels, and how it is made again through the caller's own tracer, which
may be anybody's. Ids are that tracer's to choose, and so a span that is carried has none of its
own yet: to others (in a `traceparent` header, in a log) it names the task's span, which exists.
"""

from __future__ import annotations

import traceback
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from time import time_ns
from typing import Any, Final, NamedTuple

from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.trace import (
    Link,
    Span,
    SpanContext,
    SpanKind,
    Status,
    StatusCode,
    Tracer,
    TracerProvider,
    get_current_span,
    set_span_in_context,
)

SCOPE: Final = "otel.scope.name"  # where a format has no place for scopes


class Event(NamedTuple):
    name: str
    attributes: dict[str, Any]
    time_ns: int


class SpanRecord:
    """A span as it travels; `parent` is the place of another one among those of its task."""

    __slots__ = (
        "attributes", "code", "end_ns", "events", "kind", "links", "name", "parent", "start_ns",
        "text",
    )  # fmt: skip

    def __init__(self, name: str, kind: int, parent: int, start_ns: int) -> None:
        self.name, self.kind, self.parent, self.start_ns = name, kind, parent, start_ns
        self.end_ns = 0
        self.attributes: dict[str, Any] = {}
        self.events: list[Event] = []
        self.links: list[tuple[SpanContext, dict[str, Any]]] = []
        self.code, self.text = StatusCode.UNSET.value, ""


class CarriedSpan(Span):
    """See `opentelemetry.trace.Span`."""

    def __init__(self, told: SpanRecord, place: int, context: SpanContext) -> None:
        self._told, self.place, self._context = told, place, context

    def get_span_context(self) -> SpanContext:
        return self._context

    def is_recording(self) -> bool:
        return not self._told.end_ns

    def set_attributes(self, attributes: Mapping[str, Any]) -> None:
        if self.is_recording():
            self._told.attributes |= attributes

    def set_attribute(self, key: str, value: Any) -> None:
        self.set_attributes({key: value})

    def add_event(
        self, name: str, attributes: Mapping[str, Any] | None = None, timestamp: int | None = None
    ) -> None:
        if self.is_recording():
            self._told.events.append(Event(name, dict(attributes or {}), timestamp or time_ns()))

    def add_link(self, context: SpanContext, attributes: Mapping[str, Any] | None = None) -> None:
        if self.is_recording():
            self._told.links.append((context, dict(attributes or {})))

    def update_name(self, name: str) -> None:
        if self.is_recording():
            self._told.name = name

    def set_status(self, status: Status | StatusCode, description: str | None = None) -> None:
        new = status if isinstance(status, Status) else Status(status, description)
        if self.is_recording() and self._told.code != StatusCode.OK.value:
            self._told.code, self._told.text = new.status_code.value, new.description or ""

    def record_exception(
        self,
        exception: BaseException,
        attributes: Mapping[str, Any] | None = None,
        timestamp: int | None = None,
        escaped: bool = False,
    ) -> None:
        told = {
            "exception.type": type(exception).__qualname__,
            "exception.message": str(exception),
            "exception.stacktrace": "".join(traceback.format_exception(exception)),
            "exception.escaped": str(escaped),
        }
        self.add_event("exception", told | dict(attributes or {}), timestamp)

    def end(self, end_time: int | None = None) -> None:
        if self.is_recording():
            self._told.end_ns = end_time or time_ns()


class CarryingTracer(Tracer):
    def __init__(self, scope: str, told: list[SpanRecord]) -> None:
        self._scope, self._told = scope, told

    def start_span(  # type: ignore[override, unused-ignore] # mypy takes `**_kwargs: Never` from the SDK's
        self,
        name: str,
        context: Context | None = None,
        kind: SpanKind = SpanKind.INTERNAL,
        attributes: Mapping[str, Any] | None = None,
        links: Sequence[Link] | None = None,
        start_time: int | None = None,
        *_more: bool,
        **_options: bool,
    ) -> Span:
        above = get_current_span(context)
        place = above.place if isinstance(above, CarriedSpan) else -1
        told = SpanRecord(name, kind.value, place, start_time or time_ns())
        told.attributes = {SCOPE: self._scope, **(attributes or {})}
        told.links = [(link.context, dict(link.attributes or {})) for link in links or ()]
        self._told.append(told)
        return CarriedSpan(told, len(self._told) - 1, above.get_span_context())

    def start_as_current_span(  # type: ignore[override] # the API's is a decorator as well
        self,
        name: str,
        *given: Any,
        record_exception: bool = True,
        set_status_on_exception: bool = True,
        end_on_exit: bool = True,
        **options: Any,
    ) -> AbstractContextManager[Span]:
        span = self.start_span(name, *given, **options)
        return trace.use_span(span, end_on_exit, record_exception, set_status_on_exception)


class CarryingProvider(TracerProvider):
    """`taken` gives the spans of the task that has just ended, parents first."""

    def __init__(self) -> None:
        self._told: list[SpanRecord] = []

    def get_tracer(self, instrumenting_module_name: str, *_more: Any, **_named: Any) -> Tracer:
        return CarryingTracer(instrumenting_module_name, self._told)

    def taken(self) -> list[SpanRecord]:
        told = self._told[:]
        self._told.clear()
        return told


def replay(told: Sequence[SpanRecord], tracer: Tracer, home: Context) -> None:
    """Write the spans below the one that is current in `home`, their times as they were."""
    made: list[Span] = []
    for one in told:
        parent = set_span_in_context(made[one.parent], home) if one.parent >= 0 else home
        links = [Link(context, attributes) for context, attributes in one.links]
        kind = SpanKind(one.kind)
        span = tracer.start_span(one.name, parent, kind, one.attributes, links, one.start_ns)
        for event in one.events:
            span.add_event(event.name, event.attributes, event.time_ns)
        if one.code != StatusCode.UNSET.value:
            text = one.text if one.code == StatusCode.ERROR.value else None
            span.set_status(Status(StatusCode(one.code), text))
        span.end(one.end_ns or None)
        made.append(span)
