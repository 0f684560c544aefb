"""A job in a thread asks the event loop, which a task blocks until that job is done."""

import asyncio
from concurrent.futures import ThreadPoolExecutor


async def lookup():
    return 1


def report(loop):
    return asyncio.run_coroutine_threadsafe(lookup(), loop).result()


async def main():
    ThreadPoolExecutor(1, "reports").submit(report, asyncio.get_running_loop()).result()


asyncio.run(main())
