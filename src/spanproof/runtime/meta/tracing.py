"""`meta_trace`: a tracer whose every operation becomes a span of another trace.

Decides which span tells of which operation: the starts of spans form the same trees as the spans
themselves, and what else was done to a span stands below its start. What is written to the inner
tracer is what would have been written without this. Refuses to know where either trace goes.

Each level writes two operations an operation (its span starts with all its attributes, and ends),
so level k has 2ᵏ⁻¹ spans for each operation of the program.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextvars import ContextVar
from itertools import count
from time import time_ns
from types import TracebackType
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
    set_span_in_context,
)

from spanproof.errors import UsageError
from spanproof.runtime.meta.calls import listed, spelt
from spanproof.runtime.recorder.current import Current
from spanproof.runtime.recorder.spans import told_of
from spanproof.vocabulary import meta as names

DEPTH_MAX: Final = 10
_writing: Final[ContextVar[int]] = ContextVar("level that is being written", default=0)


def meta_trace(
    tracer: Tracer, outer: Tracer | None = None, *, depth: int = 1, spans_max: int = 100_000
) -> Tracer:
    """Wrap `tracer` so that each of its operations is itself traced by the tracer `outer`.

    Each operation, such as `start_span`, `set_attribute`, `add_event` or `end_span`, becomes a span
    that records its arguments. `replay` can rebuild the original trace from these spans.

    - `outer`: the tracer that records the operations, by default that of the global provider.
    - `depth`: with 2, the operations of `outer` are traced in turn, and so on. Level k costs 2ᵏ⁻¹
      spans for each operation.
    - `spans_max`: the most spans that all levels together may write. The last span is marked to
      show that the limit was reached.

    Raises UsageError unless `depth` is from 1 to 10.
    """
    if not 1 <= depth <= DEPTH_MAX:
        raise UsageError(f"a depth of {depth}", f"1 to {DEPTH_MAX}: each level doubles the spans")
    if outer is None:
        outer = trace.get_tracer("spanproof.meta")
    budget = _Budget(spans_max)
    writer = outer
    for level in range(depth, 1, -1):
        writer = _Tracer(outer, _Scribe(writer, level, budget))
    return _Tracer(tracer, _Scribe(writer, 1, budget))


class _Budget:
    """Spans that may be written, by all levels together."""

    def __init__(self, spans_max: int) -> None:
        self._numbers, self._spans_max = count(1), spans_max

    def take(self) -> int:
        """How many are left behind this one; −1: not even this one."""
        return max(self._spans_max - next(self._numbers), -1)


class _Scribe:
    """Writes down the operations of one level."""

    def __init__(self, writer: Tracer, level: int, budget: _Budget) -> None:
        self._writer, self.level, self._budget = writer, level, budget
        self._numbers = count(1)

    def is_writing(self) -> bool:
        """Whether this call comes from what writes it down: such a one is not told."""
        return _writing.get() >= self.level

    def tell(
        self,
        operation: str,
        inner: SpanContext,
        below: Context,
        arguments: dict[str, Any],
        begun_ns: int,
    ) -> Span | None:
        """Write one, if there is room for it."""
        left = self._budget.take()
        number = next(self._numbers)
        if left < 0:
            return None
        told = {
            names.LEVEL: self.level,
            names.SEQ: number,
            names.TRACE_ID: f"{inner.trace_id:032x}",
            names.SPAN_ID: f"{inner.span_id:016x}",
            **arguments,
        }
        if not left:
            told[names.SPENT] = True
        token = _writing.set(self.level)
        try:
            span = self._writer.start_span(operation, below, attributes=told, start_time=begun_ns)
            span.end()
            return span
        finally:
            _writing.reset(token)


class _Tracer(Tracer):
    """See `meta_trace`."""

    def __init__(self, inner: Tracer, scribe: _Scribe) -> None:
        self._inner, self._scribe = inner, scribe

    def start_span(
        self,
        name: str,
        context: Context | None = None,
        kind: SpanKind = SpanKind.INTERNAL,
        attributes: Mapping[str, Any] | None = None,
        links: Sequence[Link] | None = None,
        start_time: int | None = None,
        record_exception: bool = True,
        set_status_on_exception: bool = True,
        **more: Any,
    ) -> Span:
        begun_ns = time_ns()
        parent = trace.get_current_span(context)
        below = Context()
        if isinstance(parent, _Span):
            context, below = set_span_in_context(parent.inner, context), parent.place
        at_ns = begun_ns if start_time is None else start_time
        inner = self._inner.start_span(
            name, context, kind, attributes, links, at_ns,
            record_exception, set_status_on_exception, **more,
        )  # fmt: skip
        if self._scribe.is_writing():
            return inner
        above = parent.get_span_context()
        arguments = {
            **({names.PARENT: spelt(above)} if above.is_valid else {}),
            names.NAME: name,
            names.KIND: kind.name,
            names.TIME: at_ns,
            **listed(attributes),
        }
        told = self._scribe.tell(
            names.START_SPAN, inner.get_span_context(), below, arguments, begun_ns
        )
        place = below if told is None else set_span_in_context(told, Context())
        asked = Asked(record_exception, set_status_on_exception)
        span = _Span(inner, self._scribe, place, asked)
        for link in links or ():
            span.tell_link(link.context, link.attributes)
        return span

    def start_as_current_span(  # type: ignore[override] # as the recorder's
        self,
        name: str,
        context: Context | None = None,
        kind: SpanKind = SpanKind.INTERNAL,
        attributes: Mapping[str, Any] | None = None,
        links: Sequence[Link] | None = None,
        start_time: int | None = None,
        record_exception: bool = True,
        set_status_on_exception: bool = True,
        end_on_exit: bool = True,
        **more: Any,
    ) -> Current:
        def begin() -> Span:
            return self.start_span(
                name, context, kind, attributes, links, start_time,
                record_exception, set_status_on_exception, **more,
            )  # fmt: skip

        def failed(span: Span, error: Exception) -> None:
            _fail(span, error, Asked(record_exception, set_status_on_exception))

        return Current(begin, failed, end_on_exit)


class Asked(NamedTuple):
    """What the caller wants of an exception that leaves the span's block."""

    recorded: bool
    in_status: bool


def _fail(span: Span, error: BaseException, asked: Asked, *, escaped: bool = False) -> None:
    if asked.recorded:
        span.record_exception(error, escaped=escaped)
    if asked.in_status:
        span.set_status(StatusCode.ERROR, f"{type(error).__name__}: {error}")


class _Span(Span):
    """A span that writes down what is done to it; `place`: below the telling of its start."""

    def __init__(self, inner: Span, scribe: _Scribe, place: Context, asked: Asked) -> None:
        self.inner, self._scribe, self.place, self._asked = inner, scribe, place, asked

    def get_span_context(self) -> SpanContext:
        return self.inner.get_span_context()

    def is_recording(self) -> bool:
        return self.inner.is_recording()

    def set_attribute(self, key: str, value: Any) -> None:
        begun_ns = time_ns()
        self.inner.set_attribute(key, value)
        self._tell(names.SET_ATTRIBUTE, begun_ns, listed({key: value}))

    def set_attributes(self, attributes: Mapping[str, Any]) -> None:
        begun_ns = time_ns()
        self.inner.set_attributes(attributes)
        self._tell(names.SET_ATTRIBUTES, begun_ns, listed(attributes))

    def add_event(
        self,
        name: str,
        attributes: Mapping[str, Any] | None = None,
        timestamp: int | None = None,
    ) -> None:
        begun_ns = time_ns()
        at_ns = begun_ns if timestamp is None else timestamp
        self.inner.add_event(name, attributes, at_ns)
        told = {names.NAME: name, names.TIME: at_ns, **listed(attributes)}
        self._tell(names.ADD_EVENT, begun_ns, told)

    def add_link(self, context: SpanContext, attributes: Mapping[str, Any] | None = None) -> None:
        self.inner.add_link(context, attributes)
        self.tell_link(context, attributes)

    def tell_link(self, context: SpanContext, attributes: Mapping[str, Any] | None) -> None:
        """Of a link that the span has."""
        told = {names.LINK: spelt(context), **listed(attributes)}
        self._tell(names.ADD_LINK, time_ns(), told)

    def set_status(self, status: Status | StatusCode, description: str | None = None) -> None:
        begun_ns = time_ns()
        self.inner.set_status(status, description)
        new = status if isinstance(status, Status) else Status(status, description)
        told = {names.STATUS: new.status_code.name, names.TEXT: new.description or ""}
        self._tell(names.SET_STATUS, begun_ns, told)

    def update_name(self, name: str) -> None:
        begun_ns = time_ns()
        self.inner.update_name(name)
        self._tell(names.UPDATE_NAME, begun_ns, {names.NAME: name})

    def record_exception(
        self,
        exception: BaseException,
        attributes: Mapping[str, Any] | None = None,
        timestamp: int | None = None,
        escaped: bool = False,
    ) -> None:
        begun_ns = time_ns()
        at_ns = begun_ns if timestamp is None else timestamp
        told = told_of(exception, escaped=escaped) | dict(attributes or {})
        self.inner.record_exception(exception, told, at_ns, escaped)
        self._tell(names.RECORD_EXCEPTION, begun_ns, {names.TIME: at_ns, **listed(told)})

    def end(self, end_time: int | None = None) -> None:
        begun_ns = time_ns()
        at_ns = begun_ns if end_time is None else end_time
        self.inner.end(at_ns)
        self._tell(names.END_SPAN, begun_ns, {names.TIME: at_ns})

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc_val: BaseException | None,
        exc_tb: TracebackType | None,
    ) -> None:
        if exc_val is not None:
            _fail(self, exc_val, self._asked, escaped=True)
        self.end()

    def _tell(self, operation: str, begun_ns: int, arguments: dict[str, Any]) -> None:
        if not self._scribe.is_writing():
            self._scribe.tell(operation, self.get_span_context(), self.place, arguments, begun_ns)
