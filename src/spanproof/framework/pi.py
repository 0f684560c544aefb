"""Section 3.2.3, the π-calculus: `PiCalculusContext`, whose channels have names and buffers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime import pi
from spanproof.runtime.channels import Channel
from spanproof.runtime.pi import Process

CAPACITY: Final = 100  # the document's


class PiCalculusContext:
    """The operations of the π-calculus, on channels that are found by their names.

        context = PiCalculusContext(tracer)
        await context.new_channel("ids")
        await context.send("ids", 17)
        assert await context.receive("ids") == 17

    A channel buffers 100 messages. A name that no channel has raises UsageError.
    """

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._context = pi.PiCalculusContext(tracer)
        self.channels: dict[str, Channel] = {}

    async def new_channel(self, name: str) -> Channel:
        """Restriction, (νx): return a new channel, to which `name` refers from now on."""
        self.channels[name] = self._context.new_channel(name, capacity=CAPACITY)
        return self.channels[name]

    async def send(self, channel: str, value: Any) -> None:
        """Output, x̄⟨y⟩: send a value, and wait only if the buffer is full."""
        await self._find(channel).send(value)

    async def receive(self, channel: str) -> Any:
        """Input, x(y): return the next value."""
        return await self._find(channel).receive()

    async def parallel(self, *processes: Process) -> list[Any]:
        """Composition, P | Q: run each process as a task, and return the list of their results."""
        return await self._context.parallel(*processes)

    async def replicate(self, process: Callable[[], Process], count: int) -> list[Any]:
        """Replication, !P: run `count` copies of `process()`, and return their results."""
        return await self.parallel(*(process() for _ in range(count)))

    def _find(self, name: str) -> Channel:
        if name not in self.channels:
            raise UsageError(
                f"there is no channel named {name!r}",
                "await new_channel(name) first, and pass that name",
            )
        return self.channels[name]
