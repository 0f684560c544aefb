"""The clients of torture.sh: `load.py NODE,NODE,… DIR`, until SIGTERM.

They read, write and swap a few shared keys, and write keys of a ledger once each. In the end the
ledger is read. DIR gets history.jsonl, and planted.jsonl: the same with one read made stale.
"""

import itertools
import json
import random
import signal
import sys
import threading
import time
from pathlib import Path

from spanproof.runtime.nodes import Client, LostError, RefusedError

N_CLIENTS, CALLS_A_KEY = 9, 300
history, numbers, stop = [], itertools.count(1), threading.Event()


def work(address, seed):
    chance, seen, process = random.Random(seed), {}, next(numbers)  # noqa: S311 - a workload
    with Client(address, timeout=1) as client:
        while not stop.is_set():
            n = next(numbers)
            key = f"shared-{n // CALLS_A_KEY}"
            f, key, arg = chance.choice(
                [
                    ("read", key, None),
                    ("read", key, None),
                    ("write", key, n),
                    ("cas", key, [seen.get(key, 0), n]),
                    ("write", f"ledger-{n}", n),
                ]
            )
            op = {"process": process, "f": f, "key": key, "arg": arg, "invoke": time.monotonic_ns()}
            try:
                arguments = {"read": [], "write": [arg], "cas": arg}[f]
                op["ret"] = getattr(client, f)(key, *arguments)
                op["return"] = time.monotonic_ns()
                history.append(op)
                if f == "read" and op["ret"]:
                    seen = {key: op["ret"]}
            except RefusedError:
                stop.wait(0.02)
            except LostError:
                history.append(op | {"outcome": "info"})
                process = next(numbers)


def read_ledger(address):
    """The acknowledged writes, and those of them that are not there."""
    written = [op for op in history if op["key"].startswith("ledger") and "return" in op]
    lost, began = [], time.monotonic_ns()
    with Client(address) as client:
        for answer in client.pipeline({"type": "read", "key": op["key"]} for op in written):
            op = written[answer["in_reply_to"]]
            value = answer["value"] if "value" in answer else client.read(op["key"])
            times = {"invoke": began, "return": time.monotonic_ns()}
            history.append(
                {"process": next(numbers), "f": "read", "key": op["key"], "ret": value, **times}
            )
            lost += [op] * (value != op["arg"])
    return written, lost


def planted():
    """One read gets the value of a write that another had replaced before the read began."""
    writes = {}
    for at, op in enumerate(history):
        done = writes.setdefault(op["key"], [])
        if op["f"] == "write" and "return" in op:
            done.append(op)
        elif op["f"] == "read" and "return" in op and done:
            old, new = done[0], done[-1]
            if old["return"] < new["invoke"] and new["return"] < op["invoke"]:
                return [*history[:at], op | {"ret": old["arg"]}, *history[at + 1 :]]
    return history


def main(addresses, folder):
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    places = zip(itertools.cycle(addresses), range(N_CLIENTS))
    threads = [threading.Thread(target=work, args=each, daemon=True) for each in places]
    for thread in threads:
        thread.start()
    Path(folder, "history.jsonl").touch()
    for thread in threads:
        thread.join()
    n_asked, n_open = len(history), sum("return" not in op for op in history)
    print(f"{n_asked:,} operations, {n_open:,} of them without an answer")
    try:
        written, lost = read_ledger(addresses[0])
    except (LostError, RefusedError) as error:
        print(f"the ledger cannot be read: {error}")
        return 3
    finally:
        for name, operations in (("history", history), ("planted", planted())):
            with Path(folder, f"{name}.jsonl").open("w") as file:
                file.writelines(json.dumps(op) + "\n" for op in operations)
    print(f"{len(lost):,} of {len(written):,} acknowledged writes to the ledger are lost")
    return 1 if lost else 0 if written else 3


if __name__ == "__main__":
    sys.exit(main(sys.argv[1].split(","), sys.argv[2]))
