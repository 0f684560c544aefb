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
        """Return once the message is in the channel; at a rendezvous, once it was received.

        Raises ClosedError. Cancelled while it waits, the message is not in the channel, unless
        it was taken in that very moment.
        """
        if not self._sent(value):
            await use(Task(self.sending(value)))


class _Receiver(Receiving):
    __slots__ = ()

    async def receive(self) -> Any:
        """The next message. Raises ClosedError once there will be none. Cancelled, takes none."""
        message = self._taken() or (await use(Task(self.receiving()))).message
        return message.value

    async def receive_with_context(self) -> Received:
        """The next message with its sender's trace context, to go on in the sender's trace."""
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
        """The same channel, for threads."""
        return threads.Channel._sharing(self)  # noqa: SLF001 - the other face


class Topic(_Sender, Broadcast):
    __slots__ = ()
    __doc__ = Broadcast.__doc__

    def subscribe(self, name: str = "subscriber", *, may_miss: bool = False) -> Subscription:
        """Receive every message that is sent from now on.

        `may_miss` declares that what it leaves unread is no loss, for `spanproof check`.
        """
        return Subscription(self._subscribed(name, may_miss=may_miss))

    def for_threads(self) -> threads.Topic:
        """The same topic, for threads."""
        return threads.Topic._sharing(self)  # noqa: SLF001 - the other face


class Subscription(_Receiver, Subscribed):
    __slots__ = ()
    __doc__ = Subscribed.__doc__


async def select(*ends: End, choose: Choose = fairly) -> tuple[int, Any]:
    """Do the first of several things that can be done, and no other.

        index, value = await select(inbox.receiving(), outbox.sending(1))

    Gives its index, and what it received, else None. Of several that can be done, `choose`
    takes one: by chance, or `random.Random(7).choice` for one that repeats, or `in_order` for
    the first named. Raises ClosedError where the one chosen is closed. Cancelled, it has received
    nothing.
    """
    return chosen(await use(Task(*ends), choose))


async def request(channel: Sending, value: Any) -> Any:
    """Send a `Request` and wait for the answer. Raises ClosedError."""
    asked, answer = asking(channel, value, Channel)
    try:
        await use(Task(channel.sending(asked)))
        return await answer.receive()
    except asyncio.CancelledError:
        abandon(answer)
        raise
