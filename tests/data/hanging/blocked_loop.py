"""A task waits, without `await`, for a lock of threads that another task has."""

import asyncio
import threading

ledger = threading.Lock()


async def book():
    with ledger:
        await asyncio.sleep(0)


async def main():
    async with asyncio.TaskGroup() as group:
        group.create_task(book(), name="first")
        group.create_task(book(), name="second")


asyncio.run(main())
