"""Section 3.2.3, the π-calculus: `PiCalculusContext`, whose channels have names and buffers.

The document awaits a new channel, finds it by its name, and buffers its messages. The runtime's
usage must work too, in which a send waits for its receiver. So a channel starts as a rendezvous,
and gets its buffer when it is used as in the document.
"""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Callable, Generator
from typing import Any, Final, Self, overload

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime import pi
from spanproof.runtime.channels import Channel, threads
from spanproof.runtime.pi import Process

CAPACITY: Final = 100  # the document's


class NamedChannel(Channel):
    """A channel of a `PiCalculusContext`. Awaiting it gives it its buffer, and returns it."""

    _has_threads = False

    def __await__(self) -> Generator[None, None, Self]:
        self._add_buffer(CAPACITY)
        yield from ()  # a generator that never waits
        return self

    def for_threads(self) -> threads.Channel:
        """Return a view of this channel with blocking methods, for use in threads."""
        self._has_threads = True
        return super().for_threads()

    def lacks_receiver(self) -> bool:
        """Return whether a send would wait, although nothing is running that could receive."""
        if not self._is_rendezvous() or self.closed:  # the send needs no receiver
            return False
        if self._has_threads:  # a thread can receive
            return False
        return len(asyncio.all_tasks()) == 1


class PiCalculusContext(pi.PiCalculusContext):
    """The operations of the π-calculus, on channels that are found by their names.

        context = PiCalculusContext(tracer)
        await context.new_channel("ids")
        await context.send("ids", 17)
        assert await context.receive("ids") == 17

    A channel that you await or call by its name buffers 100 messages. On any other, a send waits
    for its receiver, as in `spanproof.runtime.PiCalculusContext`.
    """

    _kind = NamedChannel

    def __init__(self, tracer: Tracer | None = None) -> None:
        super().__init__(tracer)
        self.channels: dict[str, NamedChannel] = {}

    def new_channel(self, name: str = "x") -> NamedChannel:
        """Restriction, (νx): return a new channel, to which `name` refers from now on."""
        channel = super().new_channel(name)
        assert isinstance(channel, NamedChannel)
        self.channels[name] = channel
        return channel

    async def send(self, channel: Channel | str, *values: Any) -> None:
        """Output, x̄⟨y⟩: send values or channels. Raises UsageError for an unknown name."""
        found = await self._find(channel)
        if isinstance(found, NamedChannel) and found.lacks_receiver():
            warnings.warn(
                "this send waits for a receiver, but no other task is running; "
                "for a buffer, await new_channel or pass the channel's name",
                RuntimeWarning,
                stacklevel=2,
            )
        await super().send(found, *values)

    async def receive(self, channel: Channel | str) -> Any:
        """Input, x(y): receive a value, or a tuple of those that were sent together."""
        return await super().receive(await self._find(channel))

    @overload
    async def replicate(
        self, channel: Channel | str, process: Callable[[Any], Process]
    ) -> None: ...
    @overload
    async def replicate(self, process: Callable[[], Process], count: int) -> list[Any]: ...
    async def replicate(self, *arguments: Any, **keywords: Any) -> list[Any] | None:
        """Replication, !P: run `count` copies of `process()`, and return their results.

        Given a channel first, start a copy for each of its messages until it is closed: !x(y).P.
        """
        if "count" in keywords or (arguments and callable(arguments[0])):
            return await self._run_copies(*arguments, **keywords)
        await self._serve(*arguments, **keywords)
        return None

    async def _run_copies(self, process: Callable[[], Process], count: int) -> list[Any]:
        return await self.parallel(*(process() for _ in range(count)))

    async def _serve(self, channel: Channel | str, process: Callable[[Any], Process]) -> None:
        await super().replicate(await self._find(channel), process)

    async def _find(self, channel: Channel | str) -> Channel:
        if not isinstance(channel, str):
            return channel
        if channel not in self.channels:
            raise UsageError(
                f"there is no channel named {channel!r}", f"call new_channel({channel!r}) first"
            )
        return await self.channels[channel]
