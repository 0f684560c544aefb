"""A thread puts into a queue of asyncio, which does not wake the event loop."""

import asyncio
import sys
import threading
import time


def feed(lines, main_thread):
    while sys._current_frames()[main_thread].f_code.co_name != "select":
        time.sleep(0.01)
    time.sleep(0.05)
    lines.put_nowait("a line")


async def main():
    lines = asyncio.Queue()
    threading.Thread(target=feed, args=(lines, threading.get_ident()), name="feeder").start()
    await lines.get()


asyncio.run(main())
