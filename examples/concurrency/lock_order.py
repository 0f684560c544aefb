"""The same two transfers, one after the other by luck: it works, this time.

python examples/concurrency/lock_order.py         works, and would hang on another day
python examples/concurrency/lock_order.py fixed   takes the locks in one order
"""

import sys
import time
from threading import Lock, Thread

accounts = {"alice": 100, "bob": 100}
locks = {name: Lock() for name in accounts}
done = []


def transfer(source: str, target: str, amount: int, turn: int) -> None:
    while len(done) < turn:  # the luck, made certain: no lock and no join keeps the two apart
        time.sleep(0.01)
    first, second = (source, target) if "fixed" not in sys.argv else sorted((source, target))
    with locks[first], locks[second]:
        accounts[source] -= amount
        accounts[target] += amount
    done.append(turn)


threads = [
    Thread(target=transfer, args=("alice", "bob", 10, 0), name="pay-bob"),
    Thread(target=transfer, args=("bob", "alice", 20, 1), name="pay-alice"),
]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(accounts)
