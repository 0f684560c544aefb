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
from spanproof.runtime.vector_clock import VectorClock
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
    """A process's causality, live: `trace_operation`, `carry`, `receive_operation`.

    `node` names the process, anew at each start; `tracer` is an OpenTelemetry one, or None
    for records alone; `groups` are the groups whose messages it gets. `records` keeps the
    last 10,000 events. Threads and asyncio tasks may share a tracker: its clock advances
    under a lock that is never held while anything waits, so that concurrent operations of
    one node are counted one after another. Whoever wants them told apart gives each thread
    a node of its own.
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
        """The events so far, the last 10,000, in the order of the node's own count."""
        with self._lock:
            return tuple(self._records)

    @contextmanager
    def trace_operation(
        self, name: str, attributes: Mapping[str, Any] | None = None
    ) -> Iterator[Record]:
        """An operation: one tick, and a span `causal_operation` while the block runs.

        Gives the record. The span's `vector_clock` is that of its start; within the block
        the context holds it, so that a `VectorClockPropagator` sends it on.
        """
        record = self._operated(name)
        with self._span(OPERATION_SPAN, record, attributes, None):
            yield record

    @contextmanager
    def receive_operation(
        self,
        message: Stamp | VectorClock | Mapping[str, Any] | Message | Context,
        name: str = "receive",
        attributes: Mapping[str, Any] | None = None,
    ) -> Iterator[Record]:
        """A receipt: the message's clock merged, one tick, a span `receive_causal_operation`.

        `message` is what `carry` or `tick` gave, the message's headers (their names in any
        case), or the context that they were extracted into (the span then continues its
        trace). The record's `delivery`
        says whether it came in causal order; where it did not, the span gets an event
        `spanproof.causal_delivery.violated` naming what is missing. Nothing is raised for
        it. Headers without a readable clock bring an empty one. Raises UsageError for a
        message of another kind.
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
        """An event without a span of its own, such as a request; the clock to go with it.

        For messages of which the sender does not know who gets them: causality is carried,
        and delivery is not judged. The current span gets an event `spanproof.message.sent`.
        """
        clock = self._operated(name).clock
        self._tell_sent({VECTOR_CLOCK: clock.to_json()})
        return clock

    def carry(self, to: str = EVERYONE) -> Stamp:
        """A send: one tick, and the stamp to go with the message to a node, a group or all.

        Whoever is meant is expected to get it: what does not come is missing there. Every
        message needs a stamp of its own. The current span gets an event
        `spanproof.message.sent`.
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
        """Take what was sent before that stamp as delivered: for one who joins others late."""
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
    if isinstance(message, Stamp | VectorClock):
        return message, None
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
