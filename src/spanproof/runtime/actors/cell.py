"""`Cell`: one incarnation of an actor, an asyncio task that handles one message after another.

Decides when an incarnation is over and what becomes of what it leaves: its own actors end with
it, its messages are dead letters, whoever watches it is told once. Refuses to know whether it
will be started anew: whoever started it is told why it ended.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final, Protocol

from opentelemetry.context import Context, attach, detach
from opentelemetry.trace import Span, set_span_in_context

from spanproof.runtime import tasks
from spanproof.runtime.actors import spans as told
from spanproof.runtime.actors.children import KILLED, Reason
from spanproof.runtime.actors.children import told as text_of
from spanproof.runtime.actors.mailbox import Answer, Down, Letter, Mailbox, Sent
from spanproof.runtime.actors.ref import ActorDeadError, Ref
from spanproof.runtime.own_futures import own_future
from spanproof.vocabulary import concurrency as names

if TYPE_CHECKING:
    from spanproof.runtime.actors.actor import Actor
    from spanproof.runtime.actors.nursery import Nursery

_log = logging.getLogger("spanproof.actors")
_AT_ONCE: Final = 64  # messages handled before others get their turn, if none waits in between
_REASON_MAX: Final = 500


class Keeper(Protocol):
    """Whoever starts cells is told how they fare; `proc` is the task that does it."""

    @property
    def proc(self) -> tasks.Proc: ...
    def child_started(self, node: Any) -> None: ...
    def child_ended(self, node: Any, reason: Reason) -> None: ...


class Cell:
    """Call `start` once. `ended` is a future of the reason; `error` what the actor raised."""

    def __init__(
        self,
        ref: Ref[Any],
        make: Callable[[], Actor[Any]],
        mailbox: Mailbox,
        keeper: Keeper,
    ) -> None:
        self.ref, self.mailbox, self.world = ref, mailbox, ref.world
        self.actor_type = ""
        self.error: Exception | None = None
        self.has_started = False
        self.refuses = False  # takes no more messages in
        self.watchers: dict[Cell, None] = {}
        self._watched: dict[Cell, None] = {}
        self.behaviour: Callable[[Any], Awaitable[Any]]
        self._make, self._keeper = make, keeper
        self._ending: Reason | None = None
        self._nursery: Nursery | None = None
        self._forked: told.Fork = ("", 0)
        self._life: Span | None = None
        self._stop_sent: Sent | None = None  # by another task, until it is heard
        self._down: dict[str, tasks.Proc] = {}  # watched and ended, until the `Down` is handled

    def start(self) -> None:
        """Begin; messages wait from now on."""
        loop = asyncio.get_running_loop()
        self.ended: asyncio.Future[Reason] = own_future()
        if self.world.spans is not None:
            parent = self._keeper.proc
            self._forked = parent.name, parent.step()
        self.ref.cell = self
        self.ref.n_lives += 1
        self.incarnation = self.ref.n_lives
        self.task = loop.create_task(self._live(), name=self.ref.path)
        self.proc = tasks.of_task(self.task)
        self.task.add_done_callback(self._over)

    @property
    def nursery(self) -> Nursery:
        """The actors that this one starts, and that end with it."""
        if self._nursery is None:
            from spanproof.runtime.actors.nursery import Nursery

            self._nursery = Nursery(self.world, self.ref.path)
        return self._nursery

    def spawned(self) -> list[Cell]:
        """The actors that this one started, as far as they live."""
        return [] if self._nursery is None else list(self._nursery.nodes.values())

    # -- told from outside

    def stop(self, reason: Reason, *, drain: bool = False, by: tasks.Proc | None = None) -> None:
        """End after the current message, or with `drain` after all that wait now.

        `by` is who says so, if not the running task.
        """
        if self._ending is None and not self.ended.done():
            self._ending = reason
            self.refuses = drain
            if self.world.spans is not None and (by := by or tasks.current()) is not self.proc:
                self._stop_sent = self.world.spans.tell(by)
        if not drain:
            self.refuses = False
        self.mailbox.wake()

    def kill(self) -> None:
        """End now, in the middle of a message. A handler that swallows its cancellation is
        ended when it returns."""
        self._ending, self.refuses = KILLED, False
        self.task.cancel()

    def remind(self, message: object) -> None:
        """A timer's message."""
        if not self.ended.done():
            self.mailbox.add((message, None, None))

    def watch(self, ref: Ref[Any]) -> None:
        """Be told once when that incarnation ends, or at once that there is none."""
        if ref.cell is None:
            self.remind(Down(ref.path, "noproc"))
        else:
            ref.cell.watchers[self] = self._watched[ref.cell] = None

    def mourn(self, other: Cell, reason: Reason) -> None:
        """One that is watched has ended."""
        self.unwatch(other)
        if self.world.spans is not None:
            self._down[other.ref.path] = other.proc
        self.remind(Down(other.ref.path, reason))

    def unwatch(self, other: Cell) -> None:
        """Not be told of that one any more."""
        other.watchers.pop(self, None)
        self._watched.pop(other, None)

    # -- one life

    async def _live(self) -> Reason:
        spans = self.world.spans
        reason: Reason = KILLED
        try:
            actor = self._make()
            self.actor_type = type(actor).__name__
            actor.cell, self.behaviour = self, actor.receive
            if spans is not None:
                self._life = spans.begin_life(self.ref, self.actor_type, self.proc, self._forked)
                attach(self.proc.home or Context())
            reason = await self._serve(actor)
        except Exception as error:  # noqa: BLE001 - whatever an actor raises is its end
            reason = self._failed(error)
        finally:
            try:
                if self._nursery is not None:
                    await self._nursery.stop(kill=self.task.cancelling() > 0)
            except asyncio.CancelledError:
                reason = KILLED
                raise
            finally:
                if self._life is not None:
                    self._end_life(reason)
        return reason

    def _end_life(self, reason: Reason) -> None:
        """Of one that was never made, too: its start and its stop are operations of others."""
        if (spans := self.world.spans) is not None:
            life = self._life or spans.begin_life(self.ref, "", self.proc, self._forked)
            self._hear_stop()
            spans.end_life(life, self.proc, text_of(reason), self.error)

    def _hear_stop(self) -> None:
        sent, self._stop_sent = self._stop_sent, None
        if self.world.spans is not None and sent is not None:
            self.world.spans.signal(names.STOP, sent, self.ref.path, self.proc)

    async def _serve(self, actor: Actor[Any]) -> Reason:
        """Handle messages until there is a reason to end."""
        try:
            await actor.started()
            self.has_started = True
            self._keeper.child_started(self)
            reason = await self._handle_all()
        except Exception as error:  # noqa: BLE001
            reason = self._failed(error)
        if self.has_started and reason != KILLED:
            self._hear_stop()
            await actor.stopped(reason)
        return reason

    async def _handle_all(self) -> Reason:
        letters, n_handled = self.mailbox.letters, 0
        while self._ending is None or (self.refuses and letters):
            if not letters:
                await self.mailbox.changed()
                n_handled = 0
                continue
            await self._handle(self.mailbox.take())
            n_handled += 1
            if n_handled % _AT_ONCE == 0:
                await asyncio.sleep(0)
        return self._ending

    async def _handle(self, letter: Letter) -> None:
        message, answer, _sent = letter
        spans = self.world.spans
        span = token = None
        if spans is not None:
            if isinstance(message, Down) and message.path in self._down:
                spans.join(self.proc, self._down.pop(message.path))
            span = spans.handle(self, letter)
            token = attach(set_span_in_context(span, self.proc.home))
        reply = error = None
        try:
            reply = await self.behaviour(message)
        except BaseException as raised:
            error = raised
            raise
        finally:
            awaited = answer is not None and not answer.done()
            if spans is not None and span is not None and token is not None:
                detach(token)
                spans.end_handle(span, error, self.proc if awaited else None)
            if answer is not None and awaited:
                self._answer(answer, reply, error)

    def _answer(self, answer: Answer, reply: object, error: BaseException | None) -> None:
        if error is None:
            answer.set_result(reply)
            return
        reason = text_of(_reason(error)) if isinstance(error, Exception) else KILLED
        dead = ActorDeadError(self.ref.path, reason)
        dead.__cause__ = error
        answer.set_exception(dead)

    def _failed(self, error: Exception) -> Reason:
        self.error = error
        _log.warning("actor %s failed", self.ref.path, exc_info=error)
        return _reason(error)

    # -- after it

    def _over(self, task: asyncio.Task[Reason]) -> None:
        """Whatever ended the task, this is called, once."""
        # What is no Exception, as `sys.exit()`, ends the whole program: the loop has raised it.
        reason = KILLED if task.cancelled() or task.exception() else task.result()
        if self._life is None:
            self._end_life(reason)
        self._hear_stop()
        if self.ref.cell is self:
            self.ref.cell = None
        for letter in self.mailbox.empty():
            if letter[1:] != (None, None):  # somebody sent it; not a timer, nor the runtime
                self.world.lose(
                    self.ref.path, letter, names.DEAD_LETTER, text_of(reason), self.proc.home
                )
        for watcher in list(self.watchers):
            watcher.mourn(self, reason)
        for other in list(self._watched):
            self.unwatch(other)
        self.ended.set_result(reason)
        self._keeper.child_ended(self, reason)


def _reason(error: Exception) -> str:
    return f"{type(error).__name__}: {error}"[:_REASON_MAX]


__all__ = ["Cell", "Keeper"]
