"""`Actor`: state that only one message at a time can touch.

    class Counter(Actor[Add | Get]):
        def __init__(self) -> None:
            self.total = 0

        async def receive(self, message: Add | Get) -> int:
            if isinstance(message, Add):
                self.total += message.number
            return self.total

What `receive` returns is the answer to whoever asked; what it raises ends the actor, and its
supervisor decides what then. Source: Hewitt, Bishop & Steiger 1973; Agha 1986.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from spanproof.runtime.actors.mailbox import Overflow

if TYPE_CHECKING:
    from spanproof.runtime.actors.cell import Cell
    from spanproof.runtime.actors.children import Reason
    from spanproof.runtime.actors.ref import Ref

M = TypeVar("M")
Other = TypeVar("Other")


class Actor(Generic[M]):
    """The base class of actors. Override `receive`, and optionally `started` and `stopped`.

    A restart creates a new object, so state does not survive a failure. The other methods may be
    called in `started` and later, but not in `__init__`.
    """

    cell: Cell

    async def started(self) -> None:
        """Called before the first message. If it raises an exception, the start has failed."""

    async def receive(self, message: M) -> Any:
        """Handle a message. If it was sent with `ask`, the return value is the reply."""
        raise NotImplementedError

    async def stopped(self, reason: Reason) -> None:
        """Called after the last message, unless the actor was killed."""

    @property
    def ref(self) -> Ref[M]:
        """The actor's own address."""
        return self.cell.ref

    def become(self, behaviour: Callable[[M], Awaitable[Any]]) -> None:
        """Handle subsequent messages with `behaviour` instead of the current handler."""
        self.cell.behaviour = behaviour

    def spawn(
        self,
        make: Callable[[], Actor[Other]],
        name: str = "",
        *,
        capacity: int | None = None,
        overflow: Overflow = Overflow.BLOCK,
    ) -> Ref[Other]:
        """Start an actor that ends with this one. The arguments are as for `ActorSystem.spawn`."""
        return self.cell.nursery.spawn(make, name, capacity=capacity, overflow=overflow)

    def watch(self, ref: Ref[Any]) -> None:
        """Ask for a `Down` message when the actor `ref` ends.

        If that actor is not running, the message is sent immediately. Repeated calls for a running
        actor result in only one message.
        """
        self.cell.watch(ref)

    def unwatch(self, ref: Ref[Any]) -> None:
        """Stop watching the actor `ref`."""
        if ref.cell is not None:
            self.cell.unwatch(ref.cell)

    def after(self, delay_s: float, message: M) -> asyncio.TimerHandle:
        """Send `message` to this actor after `delay_s` seconds, unless it ends or restarts first.

        Call `cancel()` on the result to cancel the message.
        """
        loop = asyncio.get_running_loop()
        return loop.call_later(delay_s, self.cell.remind, message)

    def stop(self) -> None:
        """Stop this actor normally, after the current message."""
        self.cell.stop("normal")
