"""What is written of channels: who sent or received which message, and how long it took.

Decides the attributes of `channel_send`, `channel_recv` and `channel_select`, and that a
message takes its sender's context along. Refuses to know how anybody waits.

The span of a send is begun before the send is tried, since a receiver may be quicker to link to
it than the sender is to go on. Others are written when they are over, or begun when they wait;
whatever waits is announced.
"""

from __future__ import annotations

from collections.abc import Sequence
from time import time_ns
from typing import Final, NamedTuple

from opentelemetry.context import Context
from opentelemetry.trace import Link, SpanKind, Tracer, get_current_span, set_span_in_context

from spanproof.runtime import tasks
from spanproof.runtime.channels.rendezvous import Ask, End, Offer, Party
from spanproof.runtime.channels.state import Outlet, State
from spanproof.runtime.lock_spans import Fields, identify
from spanproof.runtime.places import place, stack
from spanproof.runtime.recording import INSTRUMENTATION, Span, SpanWriter, here
from spanproof.vocabulary import concurrency as names

__all__ = ["ChannelSpans", "Named", "Operation", "subscription"]

OK: Final = "ok"
CLOSED: Final = "closed"
_CARRIED_MAX: Final = 16  # elements of a message in which channels are looked for


class _What(NamedTuple):
    """What a span is begun with."""

    name: str
    kind: SpanKind
    parent: Context
    asked_ns: int


class ChannelSpans(SpanWriter):
    """One channel's identity, and the tracer that its operations are written through."""

    __slots__ = ("fixed", "id", "name")

    def __init__(self, kind: str, name: str | None, state: State, tracer: Tracer | None) -> None:
        super().__init__(tracer)
        self.name, self.id, _made_at = identify(name)
        self.fixed: Fields = {
            names.CHANNEL_NAME: self.name,
            names.CHANNEL_ID: self.id,
            names.CHANNEL_KIND: kind,
        }
        if state.capacity != float("inf"):
            size = int(state.capacity)
            self.fixed |= {names.CHANNEL_SIZE: size, names.CHANNEL_CAPACITY: size}

    @property
    def tracer(self) -> Tracer:
        """For a channel that belongs to this one."""
        return self._tracer

    def tell(self, name: str, fields: Fields) -> None:
        """An event: what the running task did with the channel as a whole."""
        proc = tasks.current()
        self.event(name, {**self.fixed, names.PROC: proc.name, names.SEQ: proc.step(), **fields})

    def begin(self, what: _What, fields: Fields | None, links: Sequence[Link] = ()) -> Span:
        """A span that is not announced."""
        here.writing = True
        try:
            return self._tracer.start_span(
                what.name, what.parent, what.kind, fields, links, what.asked_ns
            )
        finally:
            here.writing = False

    def wait(self, what: _What, fields: Fields, span: Span) -> None:
        """Describe a span that was begun, and tell that it waits now."""
        here.writing = True
        try:
            span.set_attributes(fields)
            if not self._tells_open_spans and span.is_recording():
                self._announce(what.name, fields, what.parent, span, what.asked_ns, what.kind)
        finally:
            here.writing = False

    def finish(self, span: Span, fields: Fields, links: Sequence[Link], end_ns: int) -> None:
        """End a span that was begun, with what is known only now."""
        here.writing = True
        try:
            for link in links:
                span.add_link(link.context)
            span.set_attributes(fields)
            span.end(end_ns)
        finally:
            here.writing = False


class Named:
    """The base class of channel ends. If one is sent in a message, the span records that."""

    __slots__ = ("_state",)

    def __init__(self, state: State) -> None:
        self._state = state

    @property
    def spans(self) -> ChannelSpans | None:
        """The object that writes this channel's spans, or None if the channel is not traced."""
        spans: ChannelSpans | None = self._state.spans
        return spans


class Operation:
    """A send, receive or select of the running task, from when it is asked for.

    The channels of all the party's ends are traced. Messages get their sender's context here.
    """

    __slots__ = ("_fields", "_party", "_proc", "_span", "_spans", "_what")

    def __init__(self, party: Party) -> None:
        asked_ns = time_ns()
        self._party, self._proc = party, tasks.current()
        self._spans: ChannelSpans = party.ends[0].state.spans
        path, line = place()
        self._fields: Fields = {
            names.PROC: self._proc.name,
            names.CODE_PATH: path,
            names.CODE_LINE: line,
        }
        if len(party.ends) == 1:
            name, kind, _way = _NAMES[type(party.ends[0])]
            self._fields |= _identity(party.ends[0])
        else:
            name, kind = names.CHANNEL_SELECT, SpanKind.INTERNAL
            self._fields[names.CHANNEL_OFFERED] = [
                f"{_NAMES[type(end)][2]}:{end.state.spans.id}" for end in party.ends
            ]
        self._what = _What(name, kind, self._spans.context(), asked_ns)
        self._span: Span | None = None
        offers = [end for end in party.ends if isinstance(end, Offer)]
        if offers:
            self._span = self._spans.begin(self._what, None)
            context = set_span_in_context(self._span, self._what.parent)
            for offer in offers:
                offer.message.context, offer.message.sender = context, self._proc

    def waits(self) -> None:
        """It is about to wait: told at once, in case it does so for ever."""
        fields, self._fields = {**self._fields, names.STACK: stack()}, {}
        fields[names.SEQ_BEFORE] = self._proc.n_steps
        if self._span is None:
            self._span = self._spans.begin(self._what, None)
        self._spans.wait(self._what, fields, self._span)

    def ended(self, given_up: str = "") -> None:
        """It is over: an end has committed, or else the wait was given up."""
        end, now_ns = self._party.chosen, time_ns()
        self._fields[names.SEQ] = self._proc.step()
        links: list[Link] = []
        if end is None:
            self._fields[names.CHANNEL_OUTCOME] = given_up
        elif len(self._party.ends) == 1:
            links = self._use(end, self._fields, now_ns)
        else:
            self._choose(end)
        if self._span is None:
            self._span = self._spans.begin(self._what, self._fields, links)
            self._spans.end(self._span, end_ns=now_ns)
        else:
            self._spans.finish(self._span, self._fields, links, now_ns)
        if end is not None and len(self._party.ends) > 1:
            self._tell_apart(end, self._span, now_ns)

    def _choose(self, end: End) -> None:
        ready = self._party.ready or (end,)
        self._fields |= {
            names.CHANNEL_OUTCOME: CLOSED if end.closed else OK,
            names.CHANNEL_CHOSEN: end.index,
            names.CHANNEL_READY: [i for i, e in enumerate(self._party.ends) if e in ready],
        }

    def _tell_apart(self, end: End, select: Span, now_ns: int) -> None:
        """The send or receive that a select came to, as a span within it."""
        spans: ChannelSpans = end.state.spans
        name, kind, _way = _NAMES[type(end)]
        fields = {names.PROC: self._proc.name, names.SEQ: self._proc.step(), **_identity(end)}
        links = self._use(end, fields, now_ns)
        within = set_span_in_context(select, self._what.parent)
        span = spans.begin(_What(name, kind, within, self._what.asked_ns), fields, links)
        spans.end(span, end_ns=now_ns)

    def _use(self, end: End, fields: Fields, now_ns: int) -> list[Link]:
        """Add what went through an end; a receipt is linked to the sending."""
        sends = isinstance(end, Offer)
        took = names.SEND_TIME_US if sends else names.WAIT_TIME_US
        fields[took] = (now_ns - self._what.asked_ns) / 1000
        if isinstance(end, Ask):
            fields[names.MESSAGE_RECEIVE_SEQ] = end.seq
        if end.closed:
            fields[names.CHANNEL_OUTCOME] = CLOSED
            return []
        message = end.message
        fields |= {
            names.CHANNEL_OUTCOME: OK,
            names.CHANNEL_DEPTH: end.depth,
            names.MESSAGE_ID: f"{end.state.spans.id}/{message.seq}",
            names.MESSAGE_SEQ: message.seq,
            names.MESSAGE_SENDER_SEQ: message.sender_seq,
        }
        if channels := _carried(message.value):
            fields[names.MESSAGE_CHANNELS] = channels
        if sends or message.context is None:
            return []
        return [Link(get_current_span(message.context).get_span_context())]


_NAMES: Final[dict[type[End], tuple[str, SpanKind, str]]] = {
    Offer: (names.CHANNEL_SEND, SpanKind.PRODUCER, "send"),
    Ask: (names.CHANNEL_RECV, SpanKind.CONSUMER, "recv"),
}


def _identity(end: End) -> Fields:
    """Which channel it is, and of a broadcast which subscription."""
    spans: ChannelSpans = end.state.spans
    fields = {
        **spans.fixed,
        names.MESSAGING_SYSTEM: INSTRUMENTATION,
        names.MESSAGING_DESTINATION: spans.name,
        names.MESSAGING_OPERATION: "receive" if isinstance(end, Ask) else "send",
    }
    if isinstance(end, Ask) and end.outlet.subscriber:
        fields |= subscription(end.outlet)
    return fields


def subscription(outlet: Outlet) -> Fields:
    """What each operation of a subscriber says of it, since any other one may be sampled away."""
    fields: Fields = {names.CHANNEL_SUBSCRIBER: outlet.subscriber}
    if outlet.may_miss:
        fields[names.CHANNEL_MAY_MISS] = True
    return fields


def _carried(value: object) -> list[str]:
    """Ids of the traced channels that a message is, or has among its first elements."""
    if isinstance(value, Named):
        return [value.spans.id] if value.spans else []
    if isinstance(value, tuple | list):
        return [e.spans.id for e in value[:_CARRIED_MAX] if isinstance(e, Named) and e.spans]
    return []
