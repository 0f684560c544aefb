"""Two tasks each send before they receive, on channels without room."""

import asyncio

from spanproof.runtime import Channel


async def exchange(out, back):
    await out.send("hello")
    await back.receive()


async def main():
    east, west = Channel(0, name="east"), Channel(0, name="west")
    left = asyncio.create_task(exchange(east, west), name="left")
    await asyncio.gather(left, exchange(west, east))


asyncio.run(main())
