"""Channels for threads. An operation that has to wait blocks, for at most `timeout` seconds.

A face of the same operations as `aio`; a channel can have both.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from spanproof.runtime.channels.ends import Broadcast, PointToPoint, Receiving, Sending, Subscribed
from spanproof.runtime.channels.operations import ClosedError, Received, chosen, fairly, use
from spanproof.runtime.channels.parties import Thread, run
from spanproof.runtime.channels.rendezvous import Choose, End
from spanproof.runtime.channels.requests import abandon, asking

__all__ = ["Channel", "Subscription", "Topic", "request", "select"]


class _Sender(Sending):
    __slots__ = ()

    def send(self, value: Any, timeout: float | None = None) -> None:
        """Send a message, and block until the channel accepts it.

        On a rendezvous channel, this blocks until the message is received.

        Raises ClosedError if the channel is closed, and TimeoutError after `timeout` seconds. In
        both cases the message is not sent.
        """
        if not self._sent(value):
            run(use(Thread(self.sending(value), timeout_s=timeout)))


class _Receiver(Receiving):
    __slots__ = ()

    def receive(self, timeout: float | None = None) -> Any:
        """Wait for the next message and return it.

        Raises ClosedError if the channel is closed and empty, and TimeoutError after `timeout`
        seconds.
        """
        return self.receive_with_context(timeout).value

    def receive_with_context(self, timeout: float | None = None) -> Received:
        """Like `receive`, but also return the sender's context, so you can continue its trace."""
        message = self._taken() or run(use(Thread(self.receiving(), timeout_s=timeout))).message
        return Received(message.value, message.context)

    def __iter__(self) -> Iterator[Any]:
        """The messages, until the channel is closed and empty."""
        while True:
            try:
                yield self.receive()
            except ClosedError:
                return


class Channel(_Sender, _Receiver, PointToPoint):
    __slots__ = ()
    __doc__ = PointToPoint.__doc__


class Topic(_Sender, Broadcast):
    __slots__ = ()
    __doc__ = Broadcast.__doc__

    def subscribe(self, name: str = "subscriber", *, may_miss: bool = False) -> Subscription:
        """Return a subscription that receives every message sent from now on.

        With `may_miss`, `spanproof check` does not report its unread messages as lost.
        """
        return Subscription(self._subscribed(name, may_miss=may_miss))


class Subscription(_Receiver, Subscribed):
    __slots__ = ()
    __doc__ = Subscribed.__doc__


def select(*ends: End, choose: Choose = fairly, timeout: float | None = None) -> tuple[int, Any]:
    """Wait until one of several channel operations is ready, and perform only that one.

        index, value = select(inbox.receiving(), outbox.sending(1))

    Returns the index of the operation and the received value, which is None for a send. If several
    operations are ready, `choose` picks one. The default picks at random. Pass
    `random.Random(7).choice` for a repeatable choice, or `in_order` to prefer the first argument.

    Raises ClosedError if the chosen channel is closed, and TimeoutError if no operation is ready
    within `timeout` seconds.
    """
    return chosen(run(use(Thread(*ends, timeout_s=timeout), choose)))


def request(channel: Sending, value: Any, timeout: float | None = None) -> Any:
    """Send `value` in a `Request`, and return the receiver's reply.

    `timeout` applies separately to the send and to the wait for the reply. Raises TimeoutError if
    it expires, and ClosedError if the channel is closed.
    """
    asked, answer = asking(channel, value, Channel)
    try:
        run(use(Thread(channel.sending(asked), timeout_s=timeout)))
        return answer.receive(timeout)
    except TimeoutError:
        abandon(answer)
        raise
