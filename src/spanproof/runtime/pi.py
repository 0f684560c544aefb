"""Run π-calculus processes as a program. Names are channels, and can be sent over channels.

| process | here |
|---|---|
| (νx)P | `x = pi.new_channel("x")` |
| x̄⟨y⟩.P | `await pi.send(x, y)`, then P |
| x(y).P | `y = await pi.receive(x)`, then P |
| P | Q | `await pi.parallel(p(), q())` |
| !x(y).P | `await pi.replicate(x, p)` |
| [x=y]P | `if pi.match(x, y):` P |
| P + Q | `channels.select` |

Communication is synchronous, as in the calculus: a send ends when its receive does. Every one
is traced with the name that it used and the names that it brought, so that `spanproof check`
can tell whether a name was used by somebody who had not been given it.

Milner, Parrow & Walker 1992, A Calculus of Mobile Processes; Milner 1993, The Polyadic π-Calculus.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime import tasks
from spanproof.runtime.aio.task import observer_of_task
from spanproof.runtime.channels import Channel
from spanproof.runtime.recording import SpanWriter
from spanproof.runtime.task_spans import Fork, TaskSpans
from spanproof.vocabulary.concurrency import CHANNEL_NEW

__all__ = ["PiCalculusContext"]

Process = Coroutine[Any, Any, Any]


class PiCalculusContext:
    """The operations of the π-calculus, traced with `tracer` (by default the global tracer).

    pi = PiCalculusContext(tracer)
    x = pi.new_channel("x")
    await pi.parallel(pi.send(x, "hello"), pi.receive(x))
    """

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._tracer = tracer
        self._tasks = TaskSpans(SpanWriter(tracer))

    def new_channel(self, name: str = "x", *, capacity: int = 0) -> Channel:
        """Restriction, (νx): return a new channel, which is private until it is sent.

        With a `capacity`, it buffers that many messages.
        """
        channel = Channel(capacity, name=name, tracer=self._tracer)
        if channel.spans:
            channel.spans.tell(CHANNEL_NEW, {})
        return channel

    async def send(self, channel: Channel, *values: Any) -> None:
        """Output, x̄⟨y⟩ or x̄⟨y, z⟩: send values or channels, and wait until they are received."""
        await _refuse_name(channel).send(values[0] if len(values) == 1 else values)

    async def receive(self, channel: Channel) -> Any:
        """Input, x(y): receive a value, or a tuple if several values were sent together."""
        return await _refuse_name(channel).receive()

    @staticmethod
    def match(one: object, other: object) -> bool:
        """Match, [x=y]: compare two channels by identity, or other values by equality."""
        return one is other if isinstance(one, Channel) else one == other

    async def parallel(self, *processes: Process) -> list[Any]:
        """Composition, P | Q: run each process as a task, and return the list of their results.

        If one process fails, the others are cancelled and an ExceptionGroup is raised, as in an
        `asyncio.TaskGroup`.
        """
        async with asyncio.TaskGroup() as group:
            started = [self._start(group, process) for process in processes]
        for task in started:
            if not observer_of_task(task):
                with self._tasks.joining(tasks.of_task(task).name, task.done):
                    pass
        return [task.result() for task in started]

    async def replicate(self, channel: Channel, process: Callable[[Any], Process]) -> None:
        """Replication, !x(y).P: start a copy of the process for each message on the channel.

        A copy starts only when its message arrives, and a waiting copy does not block the others.
        The call returns when the channel is closed and all copies have ended. If it is cancelled or
        a copy fails, the remaining copies are cancelled.
        """
        messages = _refuse_name(channel)
        async with asyncio.TaskGroup() as group:
            async for value in messages:
                self._start(group, process(value))

    def _start(self, group: asyncio.TaskGroup, process: Process) -> asyncio.Task[Any]:
        """A task whose start and end are recorded, by itself if the loop's tasks do that."""
        forks: list[Fork] = []

        async def run() -> Any:
            if not forks:
                return await process
            span = self._tasks.began(tasks.current(), forks[0])
            try:
                return await process
            finally:
                self._tasks.ended(span, tasks.current())

        task = group.create_task(run(), name=getattr(process, "__name__", None))
        if not observer_of_task(task):
            forks.append(self._tasks.forked())  # before its first step: tasks are not eager
        return task


def _refuse_name(channel: Channel | str) -> Channel:
    if isinstance(channel, str):
        raise UsageError(
            f"{channel!r} is a name, not a channel",
            "pass what new_channel returned, or use spanproof.framework.PiCalculusContext",
        )
    return channel
