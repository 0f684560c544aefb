"""Channels for threads: what waits blocks, for `timeout` seconds at most where one is given.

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
        """Return once the message is in the channel; at a rendezvous, once it was received.

        Raises ClosedError, or TimeoutError: then the message is not in the channel.
        """
        if not self._sent(value):
            run(use(Thread(self.sending(value), timeout_s=timeout)))


class _Receiver(Receiving):
    __slots__ = ()

    def receive(self, timeout: float | None = None) -> Any:
        """The next message. Raises ClosedError once there will be none, or TimeoutError."""
        return self.receive_with_context(timeout).value

    def receive_with_context(self, timeout: float | None = None) -> Received:
        """The next message with its sender's trace context, to go on in the sender's trace."""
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
        """Receive every message that is sent from now on.

        `may_miss` declares that what it leaves unread is no loss, for `spanproof check`.
        """
        return Subscription(self._subscribed(name, may_miss=may_miss))


class Subscription(_Receiver, Subscribed):
    __slots__ = ()
    __doc__ = Subscribed.__doc__


def select(*ends: End, choose: Choose = fairly, timeout: float | None = None) -> tuple[int, Any]:
    """Do the first of several things that can be done, and no other.

        index, value = select(inbox.receiving(), outbox.sending(1))

    Gives its index, and what it received, else None. Of several that can be done, `choose`
    takes one: by chance, or `random.Random(7).choice` for one that repeats, or `in_order` for
    the first named. Raises ClosedError where the one chosen is closed, TimeoutError where none
    could be done in time.
    """
    return chosen(run(use(Thread(*ends, timeout_s=timeout), choose)))


def request(channel: Sending, value: Any, timeout: float | None = None) -> Any:
    """Send a `Request` and wait for the answer. Raises ClosedError, or TimeoutError.

    `timeout` bounds the sending and the waiting for the answer, each.
    """
    asked, answer = asking(channel, value, Channel)
    try:
        run(use(Thread(channel.sending(asked), timeout_s=timeout)))
        return answer.receive(timeout)
    except TimeoutError:
        abandon(answer)
        raise
