"""What channels are, whoever waits at them: made, closed, subscribed to, named in a select.

The faces in `aio` and `threads` add how to send and receive.
"""

from __future__ import annotations

from typing import Final, Self

from opentelemetry.trace import NoOpTracer, Tracer

from spanproof.errors import UsageError
from spanproof.runtime.channels.lock import LOCK
from spanproof.runtime.channels.rendezvous import Ask, Offer
from spanproof.runtime.channels.spans import ChannelSpans, Named, subscription
from spanproof.runtime.channels.state import Message, Outlet, State
from spanproof.runtime.lock_spans import Fields, identify
from spanproof.runtime.recording import here
from spanproof.vocabulary import concurrency as names

__all__ = [
    "Broadcast",
    "PointToPoint",
    "Receiving",
    "Sending",
    "Subscribed",
]

UNBOUNDED: Final = float("inf")


class Sending(Named):
    """The sending side of a channel or topic."""

    __slots__ = ()

    def sending(self, value: object) -> Offer:
        """Return an operation that sends `value`, for use in one call of `select`."""
        return Offer(self._state, Message(value))

    def _sent(self, value: object) -> bool:
        """The quick way: done if there is room now, and nothing to record."""
        state = self._state
        if state.spans is not None:
            return False
        with LOCK:
            if state.closed or not state.has_room():
                return False
            state.put(Message(value))
        return True

    @property
    def closed(self) -> bool:
        """Whether the channel is closed. Messages that it contains can still be received."""
        return self._state.closed

    def close(self) -> None:
        """Close the channel for sending.

        New and waiting sends raise ClosedError, and receivers get the remaining messages. Any task
        or thread may close the channel. Closing it again has no effect.
        """
        state = self._state
        with LOCK:
            first, n_sent, depth = not state.closed, state.n_accepted, state.depth
            state.close()
        if first and self.spans and not here.writing:
            told: Fields = {names.MESSAGE_SEQ: n_sent, names.CHANNEL_DEPTH: depth}
            self.spans.tell(names.CHANNEL_CLOSE, told)


class Receiving(Named):
    """The receiving side of a channel or subscription."""

    __slots__ = ("_outlet",)

    def __init__(self, outlet: Outlet) -> None:
        super().__init__(outlet.state)
        self._outlet = outlet

    def receiving(self) -> Ask:
        """Return an operation that receives a message, for use in one call of `select`."""
        return Ask(self._outlet)

    def _taken(self) -> Message | None:
        """The quick way: a message if one is there now, and nothing to record."""
        outlet = self._outlet
        if not outlet.messages or outlet.state.spans is not None:
            return None
        with LOCK:
            return outlet.take(None) if outlet.messages else None

    @property
    def depth(self) -> int:
        """The number of messages that are waiting to be received."""
        return len(self._outlet.messages)


class PointToPoint(Sending, Receiving):
    """A channel that delivers each message to one receiver, in the order of sending.

    - `capacity`: how many messages the channel can buffer. With 0, each send waits for a receiver
      (a rendezvous). With None, the channel is unbounded.
    - `name`: the channel's name in traces.
    - `tracer`: any OpenTelemetry tracer, by default that of the global provider. A `NoOpTracer`
      records nothing and is faster.

    Raises UsageError for a negative capacity.
    """

    __slots__ = ()

    def __init__(
        self, capacity: int | None = 0, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        kind = {None: "unbounded", 0: "rendezvous"}.get(capacity, "buffered")
        Receiving.__init__(self, Outlet(_opened(kind, capacity, name, tracer)))

    @classmethod
    def _sharing(cls, other: PointToPoint) -> Self:
        """The same channel with this face."""
        channel = cls.__new__(cls)
        Receiving.__init__(channel, other._outlet)
        return channel


class Broadcast(Sending):
    """A channel that delivers each message to all of its current subscribers.

    With a `capacity`, a send waits until the slowest subscriber has buffer space. If there is no
    subscriber, the message is discarded. `name` and `tracer` are as for `Channel`.

    Raises UsageError for a capacity below 1.
    """

    __slots__ = ()

    def __init__(
        self, capacity: int | None = None, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        Named.__init__(self, _opened("broadcast", capacity, name, tracer, least=1))

    @classmethod
    def _sharing(cls, other: Broadcast) -> Self:
        topic = cls.__new__(cls)
        Named.__init__(topic, other._state)
        return topic

    def _subscribed(self, name: str, *, may_miss: bool) -> Outlet:
        """A new subscriber's; closed from the start if the topic is."""
        _name, subscriber, _place = identify(name)
        with LOCK:
            outlet = Outlet(self._state, subscriber, may_miss=may_miss)
            n_sent = self._state.n_accepted
        if self.spans and not here.writing:
            told = subscription(outlet) | {names.MESSAGE_SEQ: n_sent}
            self.spans.tell(names.CHANNEL_SUBSCRIBE, told)
        return outlet


class Subscribed(Receiving):
    """One subscriber's end of a topic.

    Close it with `close` or a `with` block, so that senders stop waiting for it.
    """

    __slots__ = ()

    def close(self) -> None:
        """End the subscription, and discard its unread messages."""
        outlet = self._outlet
        with LOCK:
            first, n_sent, depth = not outlet.closed, self._state.n_accepted, len(outlet.messages)
            outlet.close()
        if first and self.spans and not here.writing:
            told = subscription(outlet) | {names.MESSAGE_SEQ: n_sent, names.CHANNEL_DEPTH: depth}
            self.spans.tell(names.CHANNEL_UNSUBSCRIBE, told)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()


def _opened(
    kind: str, capacity: int | None, name: str | None, tracer: Tracer | None, least: int = 0
) -> State:
    if capacity is not None and capacity < least:
        raise UsageError(f"a capacity of {capacity}", f"give {least} or more, or None: unbounded")
    state = State(UNBOUNDED if capacity is None else capacity)
    if not isinstance(tracer, NoOpTracer):
        state.spans = ChannelSpans(kind, name, state, tracer)
    return state
