"""`Nursery`: actors started by hand, which nobody starts anew, and which end with their starter."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final, TypeVar

from spanproof.errors import UsageError
from spanproof.runtime import tasks
from spanproof.runtime.actors.actor import Actor
from spanproof.runtime.actors.cell import Cell
from spanproof.runtime.actors.children import SHUTDOWN, Reason
from spanproof.runtime.actors.mailbox import Mailbox, Overflow
from spanproof.runtime.actors.ref import Ref
from spanproof.runtime.actors.world import World

M = TypeVar("M")

PATIENCE_S: Final = 5.0


class Nursery:
    """Of one actor, or of a whole system."""

    def __init__(self, world: World, path: str) -> None:
        self._world, self._path = world, path
        self._n_started = 0
        self.nodes: dict[str, Cell] = {}  # that live, by name

    def spawn(
        self,
        make: Callable[[], Actor[M]],
        name: str = "",
        *,
        capacity: int | None = None,
        overflow: Overflow = Overflow.BLOCK,
    ) -> Ref[M]:
        """See `ActorSystem.spawn`."""
        self._n_started += 1
        name = name or f"{getattr(make, '__name__', 'actor').lower()}-{self._n_started}"
        if name in self.nodes:
            raise UsageError(f"there is an actor {name!r} already", "give it another name")
        ref: Ref[M] = Ref(self._path, name, self._world)
        cell = self.nodes[name] = Cell(ref, make, Mailbox(capacity, overflow), self)
        cell.start()
        return ref

    async def stop(self, *, kill: bool = False) -> None:
        """End all, the latest first, each when the one before has ended; or all at once.

        One that has not ended after `PATIENCE_S` is killed; cancelled, this kills those left.
        """
        cells = list(reversed(self.nodes.values()))
        try:
            for cell in [] if kill else cells:
                cell.stop(SHUTDOWN)
                await asyncio.wait([cell.ended], timeout=PATIENCE_S)
                if not cell.ended.done():
                    cell.kill()
        finally:
            for cell in cells:
                if not cell.ended.done():
                    cell.kill()
            for cell in cells:
                await asyncio.wait([cell.ended])
                self._world.join(self.proc, cell.proc)

    @property
    def proc(self) -> tasks.Proc:
        """Whoever spawns is the one who does it."""
        return tasks.current()

    def child_started(self, node: Any) -> None:
        """Nobody waits for it."""

    def child_ended(self, node: Any, reason: Reason) -> None:
        """It is forgotten."""
        del reason
        self.nodes.pop(node.ref.name, None)
