"""Waiting for a condition in the event loop in which all scenarios run."""

import asyncio

PATIENCE_S = 120  # it runs out only if something is broken


async def until(condition, what):
    """Return the first true value of `condition`, or fail."""
    for _ in range(PATIENCE_S * 20):
        if value := condition():
            return value
        await asyncio.sleep(0.05)
    raise TimeoutError(f"waited in vain until {what}")


def run(coroutine):
    """On the real clock: that of the suite's own loop stands still while tasks run."""
    with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
        return runner.run(coroutine)
