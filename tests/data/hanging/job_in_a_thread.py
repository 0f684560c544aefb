"""A task awaits a job in a thread, which waits for an event that nobody sets."""

import asyncio
import threading

approved = threading.Event()


def wait_for_approval():
    approved.wait()


async def main():
    await asyncio.to_thread(wait_for_approval)


asyncio.run(main())
