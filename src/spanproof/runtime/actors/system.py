"""`ActorSystem`: where actors live, and what ends them all.

async with ActorSystem() as system:
    counter = system.spawn(Counter)
    counter.tell(Add(2))
    print(await counter.ask(Get()))
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from time import time_ns
from types import TracebackType
from typing import Any, Self

from opentelemetry import trace
from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime import tasks
from spanproof.runtime.actors.actor import Actor, M
from spanproof.runtime.actors.branch import Branch, Supervisor
from spanproof.runtime.actors.children import SHUTDOWN, Reason
from spanproof.runtime.actors.mailbox import Overflow
from spanproof.runtime.actors.nursery import Nursery
from spanproof.runtime.actors.ref import ActorDeadError, Ref
from spanproof.runtime.actors.spans import Spans
from spanproof.runtime.actors.world import World
from spanproof.runtime.own_futures import shielded
from spanproof.runtime.recording import tracer_of
from spanproof.vocabulary import concurrency as names


class ActorSystem:
    """The actors and supervisors of one event loop. They all stop when `async with` exits.

    Spans are written with `tracer`, or else with the global provider. If no global provider is set
    either, no spans are written. `clock_ns` returns the Unix time for their timestamps.
    """

    def __init__(
        self, tracer: Tracer | None = None, *, clock_ns: Callable[[], int] = time_ns
    ) -> None:
        if tracer is None and not isinstance(
            trace.get_tracer_provider(), trace.ProxyTracerProvider
        ):
            tracer = tracer_of()
        self._world = World(None if tracer is None else Spans(tracer, clock_ns))
        self._nursery = Nursery(self._world, "")
        self._branches: dict[str, Branch] = {}

    def spawn(
        self,
        make: Callable[[], Actor[M]],
        name: str = "",
        *,
        capacity: int | None = None,
        overflow: Overflow = Overflow.BLOCK,
    ) -> Ref[M]:
        """Start an unsupervised actor, and return its address.

        Messages can be sent immediately, and wait until the actor has started.

        - `make`: a function that creates the actor, usually its class.
        - `capacity`: the most messages that the mailbox holds, or None for no limit.
        - `overflow`: what happens to a message when the mailbox is full.

        Raises UsageError if a running actor already has this name.
        """
        return self._nursery.spawn(make, name, capacity=capacity, overflow=overflow)

    async def supervise(self, name: str, supervisor: Supervisor) -> Branch:
        """Start a supervisor, and wait until all of its children have started.

        Raises ActorDeadError if a child fails to start, and UsageError if the name is in use.
        """
        if name in self._branches:
            raise UsageError(f"there is a supervisor {name!r} already", "give it another name")
        branch = self._branches[name] = Branch(Ref("", name, self._world), supervisor, self)
        branch.start()
        if not await shielded(branch.begun):
            self._world.join(self.proc, branch.proc)
            raise ActorDeadError(name, str(branch.ended.result()))
        self._world.signal(names.STARTED, branch.proc, branch.ref.path, self.proc)
        return branch

    def __getitem__(self, path: str) -> Ref[Any]:
        """The address of a supervised actor, such as "shop/db". Raises KeyError."""
        return self._world[path]

    def tree(self) -> str:
        """Return the tree of running supervisors and actors, as text."""
        from spanproof.runtime.actors.tree import drawn

        return drawn([*self._branches.values(), *self._nursery.nodes.values()])

    async def stop(self) -> None:
        """Stop the unsupervised actors, and then the supervisors in reverse order of starting.

        If this call is cancelled, the remaining actors are killed.
        """
        try:
            await self._nursery.stop()
            for branch in reversed(list(self._branches.values())):
                branch.stop(SHUTDOWN)
                await asyncio.wait([branch.ended])
                self._world.join(self.proc, branch.proc)
        finally:
            for branch in list(self._branches.values()):
                branch.kill()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        place: TracebackType | None,
    ) -> None:
        await self.stop()

    @property
    def proc(self) -> tasks.Proc:
        """The current task, which traces show as the starter of a top-level supervisor."""
        return tasks.current()

    # -- what supervisors tell

    def child_started(self, node: Branch) -> None:
        """Called when a top-level supervisor has started. It does nothing."""

    def child_ended(self, node: Branch, reason: Reason) -> None:
        """Called when a top-level supervisor has ended. It is removed, and not restarted."""
        del reason
        self._branches.pop(node.ref.name, None)
        self._world.forget(node.ref.path, below=True)
