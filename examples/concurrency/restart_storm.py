"""A supervisor that brings a broken actor back, again and again, and then gives up.

python examples/concurrency/restart_storm.py         the worker fails at each order
python examples/concurrency/restart_storm.py fixed   it refuses what it cannot handle, and lives
"""

import asyncio
import logging
import sys

from spanproof.runtime.actors import Actor, ActorSystem, Child, Supervisor


class Billing(Actor[str]):
    """Turns an order into an amount."""

    async def receive(self, order: str) -> int | str:
        if "fixed" in sys.argv and not order.isdecimal():
            return f"{order} is no amount"
        return int(order)  # a ValueError ends the actor


async def main() -> None:
    async with ActorSystem() as system:
        shop = Supervisor(children=(Child(id="billing", make=Billing),), intensity=5, period_s=60)
        await system.supervise("shop", shop)
        billing = system["shop/billing"]
        for _ in range(12):
            billing.tell("twelve")
            await asyncio.sleep(0.01)
        print(system.tree())


logging.getLogger("spanproof.actors").disabled = True  # it would print each failure's traceback
asyncio.run(main())
