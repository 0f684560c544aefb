"""Sections 3.3.2 and 3.3.3, messages: `ChannelTracer`, `TracedActor` and `SupervisorTracer`.

Decides how an actor with `run` and `reset` becomes the one child of a supervisor. Refuses to know
the rules of supervision.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from enum import StrEnum
from itertools import count
from time import time_ns
from typing import Any, Final, TypeVar

from opentelemetry.trace import Tracer, use_span

from spanproof.errors import UsageError
from spanproof.runtime import tasks
from spanproof.runtime.actors import (
    Actor,
    ActorDeadError,
    ActorSystem,
    AutoShutdown,
    Child,
    Restart,
    Supervisor,
    Verb,
)
from spanproof.runtime.actors.children import NORMAL, told
from spanproof.runtime.actors.spans import Spans
from spanproof.runtime.channels import Channel
from spanproof.runtime.recording import tracer_of
from spanproof.vocabulary import concurrency as names

M = TypeVar("M")

_numbers: Final = count(1)


class ChannelTracer(Channel):
    """An asyncio `Channel` that records `channel_send` and `channel_recv` spans.

    It buffers at most `capacity` messages. With 0 it is synchronous, and with None it is unbounded.
    """

    __slots__ = ()

    def __init__(
        self, tracer: Tracer | None = None, name: str | None = None, capacity: int | None = None
    ) -> None:
        if isinstance(name, asyncio.Queue | Channel | tuple):  # the document's second field
            raise UsageError(
                "ChannelTracer makes its own channel, and cannot trace yours",
                "write ChannelTracer(tracer, name, capacity), or use spanproof.runtime.aio.Queue",
            )
        super().__init__(capacity, name=name, tracer=tracer)

    async def recv(self) -> Any:
        """Return the next message, as `receive` does.

        Raises ClosedError if the channel is closed and empty.
        """
        return await self.receive()


class Run:
    """The message by which a supervisor has an actor `run`; and what came of that."""

    result: Any = None


class TracedActor(Actor[M]):
    """The base class of traced actors. Override `handle`.

    To use it with a `SupervisorTracer`, also override `run` and `reset`. It is also an `Actor`, so
    `ActorSystem.spawn` can give it a mailbox whose messages go to `handle`.
    """

    _tracer: Tracer | None = None
    _behaviour: Callable[[M], Awaitable[Any]] | None = None
    _id = ""

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._tracer = tracer

    async def handle(self, message: M) -> Any:
        """Handle a message, and return the reply if there is one."""
        raise NotImplementedError

    async def run(self) -> Any:
        """Do the actor's work under a `SupervisorTracer`, which handles any exception it raises."""
        raise NotImplementedError

    def reset(self) -> None:
        """Reset the actor's state. This is called before a restart, which reuses the object."""

    def tracer(self) -> Tracer:
        """Return its own tracer, or else that of its supervisor or system, or the global one."""
        spans = self.cell.world.spans if hasattr(self, "cell") else None
        return self._tracer or (spans.tracer if spans else tracer_of())

    async def traced_handle(self, message: M) -> Any:
        """Call `handle` directly, in an `actor_handle` span. Exceptions propagate."""
        spans, proc = Spans(self.tracer(), time_ns), tasks.current()
        self._id = self._id or f"{type(self).__name__.lower()}-{next(_numbers)}"
        cell = getattr(self, "cell", None)
        span = spans.tracer.start_span(
            names.ACTOR_HANDLE,
            spans.writer.context(),
            attributes={
                names.ACTOR_TYPE: type(self).__name__,
                names.MESSAGE_TYPE: type(message).__name__,
                names.ACTOR_ID: cell.ref.path if cell else self._id,
                names.ACTOR_INCARNATION: cell.incarnation if cell else 1,
                names.PROC: proc.name,
                names.SEQ: proc.step(),
            },
        )
        error = None
        try:
            with use_span(span, record_exception=False, set_status_on_exception=False):
                return await (self._behaviour or self.handle)(message)
        except BaseException as raised:
            error = raised
            raise
        finally:
            spans.end_handle(span, error, None)

    def become(self, behaviour: Callable[[M], Awaitable[Any]]) -> None:
        """Handle subsequent messages with `behaviour`, until the next restart."""
        self._behaviour = behaviour

    async def receive(self, message: M | Run) -> Any:
        """Handle a message from the mailbox. The mailbox records the span."""
        if not isinstance(message, Run):
            return await (self._behaviour or self.handle)(message)
        self._behaviour = None
        if self.cell.incarnation > 1:
            self.reset()
        message.result = await self.run()
        self.stop()
        return None


class Strategy(StrEnum):
    """The action that a `SupervisorTracer` takes on an error. See `runtime.actors.Verb`."""

    Restart = Verb.RESTART.value
    Stop = Verb.STOP.value
    Escalate = Verb.ESCALATE.value


class SupervisorTracer:
    """Run an actor to completion, and record each decision as an `actor_supervision` span.

    `strategy` is either one `Strategy` for all errors, or a function that returns the strategy for
    an error. The error escalates if there are more than `intensity` restarts within `period_s`
    seconds.
    """

    def __init__(
        self,
        tracer: Tracer | None = None,
        strategy: Strategy | Callable[[Exception], Strategy] = Strategy.Restart,
        *,
        intensity: int = 10,
        period_s: int = 5,
    ) -> None:
        if not (callable(strategy) or strategy in tuple(Strategy)):
            raise UsageError(
                f"{strategy!r} is not a strategy", "write Strategy.Stop, or a function"
            )
        self._tracer, self._strategy = tracer, strategy
        self._intensity, self._period_s = intensity, period_s

    def supervision_strategy(self, error: Exception) -> Strategy:
        """Return the strategy for this error. Subclasses may override this method."""
        return self._strategy(error) if callable(self._strategy) else self._strategy

    async def supervise(self, actor: TracedActor[Any]) -> Any:
        """Run the actor and return the result of its `run`, or None if the strategy stopped it.

        An error that escalates is raised from this call. Raises UsageError if the actor does not
        override `run`.
        """
        if not isinstance(actor, TracedActor) or type(actor).run is TracedActor.run:
            raise UsageError(
                f"{type(actor).__name__} is not a TracedActor with a method `run`",
                "write one, or give the actor a mailbox with ActorSystem.supervise",
            )
        name, child, run = f"supervisor-{next(_numbers)}", type(actor).__name__.lower(), Run()
        system = ActorSystem(self._tracer or actor.tracer())
        verb = None

        def make() -> TracedActor[Any]:
            system[f"{name}/{child}"].tell(run)
            return actor

        def choose(error: Exception) -> Verb:
            nonlocal verb
            verb = Verb(self.supervision_strategy(error))
            return verb

        only = Child(id=child, make=make, restart=Restart.TRANSIENT, significant=True, shutdown_s=0)
        supervisor = Supervisor(
            children=(only,),
            on_error=choose,
            intensity=self._intensity,
            period_s=self._period_s,
            auto_shutdown=AutoShutdown.ANY_SIGNIFICANT,
        )
        async with system:
            branch = await system.supervise(name, supervisor)
            await asyncio.shield(branch.ended)
        reason = actor.cell.ended.result()
        if reason != NORMAL and verb is not Verb.STOP:
            raise actor.cell.error or ActorDeadError(actor.ref.path, told(reason))
        return run.result
