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
    """A `Channel` of asyncio, with spans `channel_send` and `channel_recv`.

    At most `capacity` messages wait: 0 makes it synchronous, None sets no bound.
    """

    __slots__ = ()

    def __init__(
        self, tracer: Tracer | None = None, name: str | None = None, capacity: int | None = None
    ) -> None:
        super().__init__(capacity, name=name, tracer=tracer)

    async def recv(self) -> Any:
        """The next message, as `receive`. Raises ClosedError once there will be none."""
        return await self.receive()


class Run:
    """The message by which a supervisor has an actor `run`; and what came of that."""

    result: Any = None


class TracedActor(Actor[M]):
    """Override `handle`; for a `SupervisorTracer` also `run` and `reset`.

    It is an `Actor` too: `ActorSystem.spawn` gives it a mailbox whose messages go to `handle`.
    """

    _tracer: Tracer | None = None
    _behaviour: Callable[[M], Awaitable[Any]] | None = None
    _id = ""

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._tracer = tracer

    async def handle(self, message: M) -> Any:
        """Do what the message asks; the answer, if there is one."""
        raise NotImplementedError

    async def run(self) -> Any:
        """The actor's whole work under a `SupervisorTracer`, which hears of what this raises."""
        raise NotImplementedError

    def reset(self) -> None:
        """Called before a restart, to put the state back. The object stays the same."""

    def tracer(self) -> Tracer:
        """The one that it was given, else its supervisor's or system's, else the global one."""
        spans = self.cell.world.spans if hasattr(self, "cell") else None
        return self._tracer or (spans.tracer if spans else tracer_of())

    async def traced_handle(self, message: M) -> Any:
        """`handle` the message now, in a span `actor_handle`. Raises what that raises."""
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
        """Handle the following messages by another method, until a restart."""
        self._behaviour = behaviour

    async def receive(self, message: M | Run) -> Any:
        """What the actor's mailbox calls; it writes the span itself."""
        if not isinstance(message, Run):
            return await (self._behaviour or self.handle)(message)
        self._behaviour = None
        if self.cell.incarnation > 1:
            self.reset()
        message.result = await self.run()
        self.stop()
        return None


class Strategy(StrEnum):
    """What a `SupervisorTracer` does about an error: the `Verb` of `spanproof.runtime.actors`."""

    Restart = Verb.RESTART.value
    Stop = Verb.STOP.value
    Escalate = Verb.ESCALATE.value


class SupervisorTracer:
    """Runs an actor until it is done, with a span `actor_supervision` for each decision.

    `strategy` is the one for every error, or a function of the error. More than `intensity`
    restarts within `period_s` seconds escalate.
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
            raise UsageError(f"{strategy!r} is no strategy", "write Strategy.Stop, or a function")
        self._tracer, self._strategy = tracer, strategy
        self._intensity, self._period_s = intensity, period_s

    def supervision_strategy(self, error: Exception) -> Strategy:
        """What to do about that error; a subclass may override it."""
        return self._strategy(error) if callable(self._strategy) else self._strategy

    async def supervise(self, actor: TracedActor[Any]) -> Any:
        """What the actor's `run` returns at last; None if the strategy stopped it.

        An error that escalates is raised here. Raises UsageError for an actor without `run`.
        """
        if not isinstance(actor, TracedActor) or type(actor).run is TracedActor.run:
            raise UsageError(
                f"{type(actor).__name__} is no TracedActor with a method `run`",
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
