"""The futures on which actors and channels wait, and which `instrument()` leaves plain.

Their operations write spans of their own. Traced as an event too, one wait would be two
operations, and an ask, which is numbered when it begins, would end before it had woken the actor.
"""

from __future__ import annotations

import asyncio
from typing import Any, TypeVar

T = TypeVar("T")


def own_future() -> asyncio.Future[Any]:
    """Of the running loop; what `loop.create_future()` makes may be traced."""
    return asyncio.Future(loop=asyncio.get_running_loop())


async def shielded(future: asyncio.Future[T]) -> T:
    """Its result; to cancel the wait leaves it as it is. `asyncio.shield` may be traced."""
    if not future.done():
        await asyncio.wait([future])
    return future.result()
