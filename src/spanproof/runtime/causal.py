"""Live tracking of causality: a process's operations, sends and receipts as spans.

Decides when a clock ticks and what is written on the spans. What follows from the clocks is
`delivery`'s business, how they travel `propagation`'s. With no tracer nothing is written
and OpenTelemetry is not needed: the records are there all the same.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from email.message import Message
from threading import Lock
from typing import TYPE_CHECKING, Any, Final

from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.runtime.delivery import EVERYONE, CausalProcess, Delivery, Record, Stamp
from spanproof.runtime.vector_clock import BaseVectorClock, VectorClock
from spanproof.vocabulary.attributes import (
    DELIVERY_VIOLATED,
    DESTINATION,
    MERGED_CLOCK,
    MISSING_COUNT,
    MISSING_MESSAGES,
    NODE,
    OPERATION,
    REMOTE_CLOCK,
    VECTOR_CLOCK,
)

if TYPE_CHECKING:
    from opentelemetry.context import Context
    from opentelemetry.trace import Span, Tracer

OPERATION_SPAN: Final = "causal_operation"
RECEIPT_SPAN: Final = "receive_causal_operation"
SENT: Final = "spanproof.message.sent"
RECORDS_MAX: Final = 10_000
_SHOWN_MAX: Final = 10  # missing messages that an event names


class CausalConsistencyTracker:
    """Maintain the vector clock of a running process, and check the order of its messages.

    Use `trace_operation` for local work, `carry` to send a message and `receive_operation` to
    receive one.

    - `node`: the name of the process. Use a new name each time the process starts.
    - `tracer`: an OpenTelemetry tracer. With None, events are kept in `records` but no spans are
      written.
    - `groups`: the groups whose messages this process receives.

    Threads and asyncio tasks may share a tracker. The clock advances under a lock that is never
    held during a wait, so concurrent operations of one node are counted one after another. To keep
    them concurrent in the clocks, give each thread its own node.
    """

    def __init__(
        self, node: str, tracer: Tracer | None = None, *, groups: Iterable[str] = ()
    ) -> None:
        self.node = node
        self._tracer = tracer
        self._process = CausalProcess(node, groups=groups)
        self._records: deque[Record] = deque(maxlen=RECORDS_MAX)
        self._lock = Lock()

    @property
    def clock(self) -> VectorClock:
        """The clock after the last event."""
        return self._process.clock

    @property
    def records(self) -> tuple[Record, ...]:
        """The last 10,000 events, in the order in which this node counted them."""
        with self._lock:
            return tuple(self._records)

    @contextmanager
    def trace_operation(
        self, name: str, attributes: Mapping[str, Any] | None = None
    ) -> Iterator[Record]:
        """Count a local operation, and trace the `with` block as a `causal_operation` span.

        Yields the operation's `Record`. The span's `vector_clock` attribute is the clock at its
        start. Inside the block, the current context contains that clock, so a
        `VectorClockPropagator` sends it with outgoing requests.
        """
        record = self._operated(name)
        with self._span(OPERATION_SPAN, record, attributes, None):
            yield record

    @contextmanager
    def receive_operation(
        self,
        message: Stamp | BaseVectorClock | Mapping[str, Any] | Message | Context,
        name: str = "receive",
        attributes: Mapping[str, Any] | None = None,
    ) -> Iterator[Record]:
        """Receive a message, and trace the `with` block as a `receive_causal_operation` span.

        The message's clock is merged into this node's clock, which then advances by one. `message`
        is the result of `carry` or `tick`, the message's headers (with names in any case), or the
        context that the headers were extracted into. Given a context, the span continues that
        context's trace. Headers without a readable clock count as an empty clock.

        Yields a `Record` whose `delivery` shows whether the message arrived in causal order. If it
        did not, no exception is raised, and the span gets a `spanproof.causal_delivery.violated`
        event that lists the missing messages.

        Raises UsageError if `message` has any other type.
        """
        stamp, context = _read(message)
        with self._lock:
            record = self._process.receive(name, stamp)
            self._records.append(record)
        with self._span(RECEIPT_SPAN, record, attributes, context) as span:
            if span is not None and record.delivery is not None:
                _tell_delivery(span, record.delivery)
            yield record

    def tick(self, name: str = "send") -> VectorClock:
        """Count an event that has no span of its own, and return the clock to send with it.

        Use this for a message, such as a request, whose receiver the sender does not know. The
        clock carries causality, but the order of delivery is not checked. The current span gets a
        `spanproof.message.sent` event.
        """
        clock = self._operated(name).clock
        self._tell_sent({VECTOR_CLOCK: clock.to_json()})
        return clock

    def carry(self, to: str = EVERYONE) -> Stamp:
        """Count a send, and return the stamp to attach to the message.

        `to` is a node, a group or, by default, all nodes. Every addressee is expected to receive
        the message, and considers it missing until it arrives. Each message needs its own stamp.
        The current span gets a `spanproof.message.sent` event.
        """
        with self._lock:
            record = self._process.send(to=to)
            self._records.append(record)
        assert record.stamp is not None
        self._tell_sent({VECTOR_CLOCK: record.clock.to_json(), DESTINATION: to})
        return record.stamp

    def _tell_sent(self, attributes: dict[str, str]) -> None:
        if self._tracer is not None:
            from opentelemetry import trace

            trace.get_current_span().add_event(SENT, attributes)

    def join(self, stamp: Stamp) -> None:
        """Treat all messages sent up to `stamp` as delivered, for a node that joins late."""
        with self._lock:
            self._process.join(stamp)

    def _operated(self, name: str) -> Record:
        with self._lock:
            record = self._process.operate(name)
            self._records.append(record)
        return record

    @contextmanager
    def _span(
        self,
        kind: str,
        record: Record,
        attributes: Mapping[str, Any] | None,
        context: Context | None,
    ) -> Iterator[Span | None]:
        if self._tracer is None:
            yield None
            return
        from opentelemetry import context as contexts

        from spanproof.runtime.propagation import with_clock

        told = {**(attributes or {}), NODE: self.node, OPERATION: record.name, **_clocks(record)}
        with ExitStack() as stack:
            within = with_clock(record.clock, context)
            stack.callback(contexts.detach, contexts.attach(within))
            yield stack.enter_context(self._tracer.start_as_current_span(kind, attributes=told))


def _clocks(record: Record) -> dict[str, str]:
    clocks = {
        VECTOR_CLOCK: record.clock,
        REMOTE_CLOCK: record.remote,
        MERGED_CLOCK: record.merged,
    }
    return {name: clock.to_json() for name, clock in clocks.items() if clock is not None}


def _tell_delivery(span: Span, delivery: Delivery) -> None:
    if delivery.verdict is not Verdict.VIOLATED:
        return
    shown = [
        f"{m.sender}>{m.to} {m.first}" + (f" to {m.last}" if m.last > m.first else "")
        for m in delivery.missing[:_SHOWN_MAX]
    ]
    count = min(delivery.n_missing, 2**63 - 1)
    span.add_event(DELIVERY_VIOLATED, {MISSING_MESSAGES: shown, MISSING_COUNT: count})


def _headers(message: Mapping[str, Any] | Message) -> dict[str, list[Any]]:
    """Headers by their names in lower case, as propagators ask for them; one may come often."""
    headers: dict[str, list[Any]] = {}
    for name, value in message.items():
        values = value if isinstance(value, list | tuple) else [value]
        headers.setdefault(str(name).lower(), []).extend(values)
    return headers


def _read(message: object) -> tuple[Stamp | VectorClock, Context | None]:
    """(stamp, else clock; the context that it came in)."""
    if isinstance(message, Stamp):
        return message, None
    if isinstance(message, BaseVectorClock):
        return VectorClock().merge(message), None  # a copy, since the framework's clock changes
    if not isinstance(message, Mapping | Message):
        raise UsageError(
            f"a {type(message).__name__} carries no clock",
            "give a stamp, a VectorClock, the headers, or the context extracted from them",
        )
    from opentelemetry.context import Context

    from spanproof.runtime.propagation import VectorClockPropagator, clock_of, stamp_of

    if isinstance(message, Context):
        context = message
    else:
        from opentelemetry import propagate

        headers = _headers(message)
        context = VectorClockPropagator().extract(headers, propagate.extract(headers, Context()))
    return stamp_of(context) or clock_of(context) or VectorClock(), context
