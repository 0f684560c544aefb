"""`NodeTracer`: what the tracers of all protocols share.

A tracer belongs to one node and one run of its process. Events carry a hybrid logical clock
(Kulkarni et al. 2014) and a number, so that neither skew nor a lost span accuses anybody.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from threading import RLock
from typing import Any, ClassVar, Final, Self

from opentelemetry import trace
from opentelemetry.trace import Link, Span, SpanContext, TraceFlags, Tracer, TracerProvider

from spanproof.errors import UsageError
from spanproof.journal.phases import Phases, Said
from spanproof.vocabulary import consensus as names
from spanproof.vocabulary.consensus import EVENTS, NAMED, Kind, voters_text

Name = str | int
"""Of a node: any text without a comma or an ampersand."""
_STAMP: Final = re.compile(r"([0-9a-f]{32})-([0-9a-f]{16})-([0-8]?[0-9]{1,18})")


class _Spans:
    """The `Sink` of one node: an event outside any phase gets a span of its own."""

    def __init__(self, tracer: Tracer, about: Said) -> None:
        self._tracer, self._about = tracer, about
        self.pending: tuple[str, Said] = ("", {})
        self.links: list[Link] = []  # for the span of the pending event
        self.last = trace.INVALID_SPAN_CONTEXT

    def open(self, name: str, attributes: Said, parent: Span | None) -> Span:
        context = None if parent is None else trace.set_span_in_context(parent)
        return self._tracer.start_span(
            name, context, attributes={**self._about, **attributes}, links=self.links
        )

    def event(self, span: Span | None) -> None:
        name, attributes = self.pending
        holder = span or self.open(attributes.get("message", name), {}, None)
        holder.add_event(name, attributes)
        self.last, self.links = holder.get_span_context(), []
        if span is None:
            holder.end()

    def close(self, span: Span, attributes: Said) -> None:
        span.set_attributes(attributes)
        span.end()


class NodeTracer:
    """The base class of the tracers for a node of a consensus protocol.

    `recorded` names the events that the caller promises to record every time they occur.
    """

    _RECORDED: ClassVar[str] = ""

    def __init__(
        self,
        node: Name,
        voters: Iterable[Name] = (),
        *,
        cluster: str = "",
        tracer: Tracer | None = None,
        recorded: Iterable[str] = (),
        transport: object = None,
    ) -> None:
        if isinstance(node, Tracer | TracerProvider):  # str() would make a name of it
            kind = type(self).__name__
            raise UsageError(
                f"the node's name is a {type(node).__name__}",
                f"write {kind}(node, voters, tracer=provider.get_tracer(…))",
            )
        declared = " ".join(recorded) or self._RECORDED
        about = {names.NODE: str(node), names.CLUSTER: cluster, names.RECORDED: declared}
        self._about = {key: value for key, value in about.items() if value}
        self._tracer = tracer or trace.get_tracer(names.SCOPE)
        self._spans = _Spans(self._tracer, self._about)
        self._phases = Phases[Span](str(node), self._spans)
        self._lock = RLock()
        self._clock = self._sequence = 0
        self._founders = tuple(voters)
        self._node, self._transport = str(node), transport
        self._halves: tuple[tuple[Name, ...], ...] = (self._founders,)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        """End all open spans. The events of a span are not exported until it ends."""
        with self._lock:
            self._phases.end()

    def record(self, event: str, /, **fields: Any) -> None:
        """Record an event by its name; docs/reference/protocols.md lists the events.

        Raises ValueError for an unknown event or field.
        """
        if event not in NAMED or fields.keys() - {*EVENTS[NAMED[event]].fields, names.CAUSE}:
            raise ValueError(f"there is no event {event} with the fields {', '.join(fields)}")
        kind, columns = NAMED[event], EVENTS[NAMED[event]].fields
        attributes = {
            name: str(value) if columns.get(name) in ("peer", "value") else value
            for name, value in fields.items()
            if value is not None
        }
        with self._lock:
            if self._founders and kind is not Kind.RESTARTED:
                founders, self._founders = self._founders, ()
                self.record("configuration_changed", voters=voters_text(founders))
            self._clock, self._sequence = max(time.time_ns(), self._clock + 1), self._sequence + 1
            self._spans.pending = (
                event,
                attributes | {names.ORDER: self._clock, names.SEQUENCE: self._sequence},
            )
            self._phases.add(kind, attributes)

    def sending(self) -> str:
        """Return a stamp to include in a message. The receiver passes it to `received`."""
        with self._lock:
            return f"{self._spans.last.trace_id:032x}-{self._spans.last.span_id:016x}-{self._clock}"

    def received(self, sender: Name, stamp: str, message: str = "") -> None:
        """Record a received message, and link this node's next events to the sender's events.

        `stamp` is the result of the sender's `sending`. A malformed stamp is ignored.
        """
        match = _STAMP.fullmatch(stamp)
        with self._lock:
            if match:
                self._clock = max(self._clock, int(match[3]))
                context = SpanContext(
                    int(match[1], 16), int(match[2], 16), is_remote=True, trace_flags=TraceFlags(1)
                )
                self._spans.links = [Link(context)] if context.is_valid else []
            attributes: dict[str, Any] = {
                "from": sender,
                names.CAUSE: int(match[3]) if match else None,
            }
            self.record("message_received", message=message or None, **attributes)

    def configuration_changed(
        self, voters: Iterable[Name], outgoing: Iterable[Name] = (), *, slot: int | None = None
    ) -> None:
        """Record a new set of voters. In a joint configuration, `outgoing` are the old voters."""
        halves = (tuple(voters), tuple(outgoing))
        self.record("configuration_changed", voters=voters_text(*halves), slot=slot)
        if slot is None:
            self._halves = tuple(filter(None, halves)) or ((),)

    def panicked(self, error: object) -> None:
        """Record that the node reached a state that it considers impossible."""
        self.record("panicked", error=error)

    # -- rounds

    def _sender(self, name: str) -> Callable[..., Any]:
        send: Callable[..., Any] | None = getattr(self._transport, name, None)
        if send is None or not self._halves[0]:
            raise UsageError(
                f"a round needs the voters, and a transport with the method {name}",
                f"pass the voters and transport=… to {type(self).__name__}",
            )
        return send

    def _voters(self, *, others: bool = False) -> list[Name]:
        named = {str(voter): voter for half in self._halves for voter in half}
        return [voter for name, voter in named.items() if not (others and name == self._node)]

    def _is_majority(self, agreed: Collection[str]) -> bool:
        halves = ({str(voter) for voter in half} for half in self._halves)
        return all(2 * len(half.intersection(agreed)) > len(half) for half in halves)

    @contextmanager
    def _summary(self, name: str, first_event: str = "", **attributes: Any) -> Iterator[Span]:
        """The current span meanwhile, so that the transport carries its context."""
        attributes |= self._about
        if voters := voters_text(*self._halves):
            attributes[names.VOTERS] = voters
        with self._tracer.start_as_current_span(
            name, attributes=attributes, record_exception=False
        ) as span:
            if first_event:
                self._mark(span, first_event)
            yield span

    def _mark(self, span: Span, event: str, **fields: Any) -> None:
        """The logical clock is written only where the event's time would misplace it."""
        with self._lock:
            now = time.time_ns()
            self._clock = max(now, self._clock + 1)
            span.add_event(
                event, fields | ({names.ORDER: self._clock} if self._clock > now else {}), now
            )
            self._spans.last = span.get_span_context()
