"""Two tasks wait for each other's locks, but one of them only for a while: no deadlock."""

import asyncio


async def move(mine, other, both, limit_s):
    async with mine:
        await both.wait()
        await asyncio.wait_for(other.acquire(), limit_s)


async def main():
    left, right, both = asyncio.Lock(), asyncio.Lock(), asyncio.Barrier(2)
    await asyncio.gather(move(left, right, both, None), move(right, left, both, 600))


asyncio.run(main())
