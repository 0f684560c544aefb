"""Channels for asyncio: what waits is awaited, and may be cancelled.

A face of the same operations as `threads`; `for_threads` gives a channel both.
"""

from __future__ import annotations

import asyncio
from typing import Any, Self

from spanproof.runtime.channels import threads
from spanproof.runtime.channels.ends import Broadcast, PointToPoint, Receiving, Sending, Subscribed
from spanproof.runtime.channels.operations import ClosedError, Received, chosen, fairly, use
from spanproof.runtime.channels.parties import Task
from spanproof.runtime.channels.rendezvous import Choose, End
from spanproof.runtime.channels.requests import abandon, asking

__all__ = ["Channel", "Subscription", "Topic", "request", "select"]


class _Sender(Sending):
    __slots__ = ()

    async def send(self, value: Any) -> None:
        """Send a message, and wait until the channel accepts it.

        On a rendezvous channel, this waits until the message is received. A send that is cancelled
        while it waits leaves no message, unless the message was taken at that moment.

        Raises ClosedError if the channel is closed.
        """
        if not self._sent(value):
            await use(Task(self.sending(value)))


class _Receiver(Receiving):
    __slots__ = ()

    async def receive(self) -> Any:
        """Wait for the next message and return it. A cancelled receive takes no message.

        Raises ClosedError if the channel is closed and empty.
        """
        message = self._taken() or (await use(Task(self.receiving()))).message
        return message.value

    async def receive_with_context(self) -> Received:
        """Like `receive`, but also return the sender's context, so you can continue its trace."""
        message = self._taken() or (await use(Task(self.receiving()))).message
        return Received(message.value, message.context)

    def __aiter__(self) -> Self:
        """The messages, until the channel is closed and empty."""
        return self

    async def __anext__(self) -> Any:
        try:
            return await self.receive()
        except ClosedError:
            raise StopAsyncIteration from None


class Channel(_Sender, _Receiver, PointToPoint):
    __slots__ = ()
    __doc__ = PointToPoint.__doc__

    def for_threads(self) -> threads.Channel:
        """Return a view of this channel with blocking methods, for use in threads."""
        return threads.Channel._sharing(self)  # noqa: SLF001 - the other face


class Topic(_Sender, Broadcast):
    __slots__ = ()
    __doc__ = Broadcast.__doc__

    def subscribe(self, name: str = "subscriber", *, may_miss: bool = False) -> Subscription:
        """Return a subscription that receives every message sent from now on.

        With `may_miss`, `spanproof check` does not report its unread messages as lost.
        """
        return Subscription(self._subscribed(name, may_miss=may_miss))

    def for_threads(self) -> threads.Topic:
        """Return a view of this topic with blocking methods, for use in threads."""
        return threads.Topic._sharing(self)  # noqa: SLF001 - the other face


class Subscription(_Receiver, Subscribed):
    __slots__ = ()
    __doc__ = Subscribed.__doc__


async def select(*ends: End, choose: Choose = fairly) -> tuple[int, Any]:
    """Wait until one of several channel operations is ready, and perform only that one.

        index, value = await select(inbox.receiving(), outbox.sending(1))

    Returns the index of the operation and the received value, which is None for a send. If several
    operations are ready, `choose` picks one. The default picks at random. Pass
    `random.Random(7).choice` for a repeatable choice, or `in_order` to prefer the first argument. A
    cancelled select receives nothing.

    Raises ClosedError if the chosen channel is closed.
    """
    return chosen(await use(Task(*ends), choose))


async def request(channel: Sending, value: Any) -> Any:
    """Send `value` in a `Request`, and return the receiver's reply.

    Raises ClosedError if the channel is closed.
    """
    asked, answer = asking(channel, value, Channel)
    try:
        await use(Task(channel.sending(asked)))
        return await answer.receive()
    except asyncio.CancelledError:
        abandon(answer)
        raise
