"""`Ref`: the address of an actor, which stays the same when the actor is started anew.

Decides what a sender learns: nothing from `tell`, that it was taken in from `send`, the answer
from `ask`. A message reaches the incarnation that is there when it is put in, at most once, and
one sender's in order; what no incarnation handles is a dead letter.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Generic, TypeVar

from spanproof.errors import SpanproofError
from spanproof.runtime import tasks
from spanproof.runtime.actors.mailbox import Answer, Letter, MailboxFullError, Room
from spanproof.runtime.own_futures import own_future, shielded
from spanproof.vocabulary import concurrency as names

if TYPE_CHECKING:
    from spanproof.runtime.actors.cell import Cell
    from spanproof.runtime.actors.children import Reason
    from spanproof.runtime.actors.world import World

M = TypeVar("M")


class ActorDeadError(SpanproofError):
    """The actor is not running, or it ended before it replied."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(path, reason)
        self.path, self.reason = path, reason

    def __str__(self) -> str:
        return f"{self.path}: {self.reason}"


class Ref(Generic[M]):
    """The address of an actor, as returned by `spawn`. It stays valid across restarts.

    Use it only in the actor's event loop. From another thread, call
    `loop.call_soon_threadsafe(ref.tell, message)`.
    """

    __slots__ = ("cell", "n_lives", "name", "path", "world")

    def __init__(self, above: str, name: str, world: World) -> None:
        self.name, self.path, self.world = name, f"{above}/{name}" if above else name, world
        self.cell: Cell | None = None  # the incarnation that is there now
        self.n_lives = 0  # of them, up to now

    def __repr__(self) -> str:
        return f"<Ref {self.path}>"

    def tell(self, message: M) -> None:
        """Send a message without waiting.

        Raises MailboxFullError if the mailbox is full and its overflow policy is BLOCK or FAIL.
        """
        self._offer(self._letter(message), waits=False)

    async def send(self, message: M) -> None:
        """Send a message, waiting for space if the mailbox is full and its policy is BLOCK.

        If the call is cancelled, the message is either already in the mailbox or never added.
        """
        letter = self._letter(message)
        room = self._offer(letter, waits=True)
        if room is not None:
            try:
                await room
            finally:
                if room.cancelled():
                    self.world.withdrawn(self.path, letter, names.CANCELLED)

    async def ask(self, message: M, timeout_s: float | None = 5.0) -> Any:
        """Send a message, and return the result of the actor's `receive`.

        Raises TimeoutError after `timeout_s` seconds, although the actor may still handle the
        message. Raises ActorDeadError if the actor is not running or ends first, with the actor's
        exception as its cause. Raises MailboxFullError if the mailbox rejects the message.
        """
        answer: Answer = own_future()
        if timeout_s is not None:
            self.world.deadlines.add(answer, self.path, timeout_s)
        spans = self.world.spans
        asking = None if spans is None else spans.ask(self.path, message, timeout_s)
        try:
            room = self._put((message, answer, asking and asking.sent), waits=True)
            if room is not None:  # the time-out holds for it as well
                answer.add_done_callback(lambda _answer: room.cancel())
            reply = await answer
        except BaseException as error:
            answer.cancel()  # if it never got there, nobody will give it
            if spans is not None and asking is not None:
                spans.end_ask(asking, error)
            raise
        if spans is not None and asking is not None:
            spans.end_ask(asking)
        return reply

    async def ended(self) -> Reason:
        """Wait for the actor's current instance to end, and return the reason.

        Returns "noproc" if the actor is not running.
        """
        cell = self.cell
        if cell is None:
            return "noproc"
        reason = await shielded(cell.ended)
        self.world.join(tasks.current(), cell.proc)
        return reason

    async def stop(self, *, drain: bool = False) -> Reason:
        """Stop the actor after its current message, and return the reason that it ended.

        With `drain`, the actor first handles the messages that are already in its mailbox.
        """
        if self.cell is not None:
            self.cell.stop("normal", drain=drain)
        return await self.ended()

    def _letter(self, message: M) -> Letter:
        spans = self.world.spans
        return message, None, None if spans is None else spans.tell()

    def _offer(self, letter: Letter, *, waits: bool) -> Room | None:
        """As `_put`, for a letter that no other span tells of if it is refused."""
        try:
            return self._put(letter, waits=waits)
        except MailboxFullError:
            self.world.withdrawn(self.path, letter, names.REFUSED)
            raise

    def _put(self, letter: Letter, *, waits: bool) -> Room | None:
        """Put a letter in, or let it go; what its sender has to wait for, if anything."""
        cell = self.cell
        if cell is None or cell.refuses:
            self.world.lose(self.path, letter, names.DEAD_LETTER)
            return None
        if not cell.mailbox.is_full:
            cell.mailbox.add(letter)
            return None
        lost, room = cell.mailbox.overflow(letter, waits=waits)
        if lost is not None:
            self.world.lose(self.path, lost, names.DROPPED)
        return room
