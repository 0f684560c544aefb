"""A node for all ten of Maelstrom's workloads, which keeps the whole state under one key of lin-kv.

    spanproof maelstrom kafka -- python examples/maelstrom/node.py

With --alone each node keeps a state of its own, which fails every workload but echo.
"""

import copy
import itertools
import json
import os
import sys
from collections import deque

EMPTY = {"n": 0, "elements": [], "values": {}, "logs": {}, "committed": {}}
WORKLOAD = os.environ.get("SPANPROOF_WORKLOAD", "")


def applied(state, request):
    """Changes the state; the fields of the answer."""
    values, logs, key = state["values"], state["logs"], str(request.get("key"))
    match request:
        case {"type": "echo"}:
            return {"echo": request["echo"]}
        case {"type": "generate"}:
            state["n"] += 1
            return {"id": state["n"]}
        case {"type": "add", "delta": delta}:
            state["n"] += delta
        case {"type": "add", "element": element} | {"type": "broadcast", "message": element}:
            state["elements"].append(element)
        case {"type": "write"}:
            values[key] = request["value"]
        case {"type": "read" | "cas", "key": _} if key not in values:
            return {"type": "error", "code": 20}
        case {"type": "cas"}:
            if values[key] != request["from"]:
                return {"type": "error", "code": 22}
            values[key] = request["to"]
        case {"type": "read", "key": _}:
            return {"value": values[key]}
        case {"type": "read"}:
            name = "messages" if WORKLOAD == "broadcast" else "value"
            return {name: state["n" if "counter" in WORKLOAD else "elements"]}
        case {"type": "txn"}:
            return {"txn": [step(values, *each) for each in request["txn"]]}
        case {"type": "send"}:
            logs.setdefault(key, []).append(request["msg"])
            return {"offset": len(logs[key]) - 1}
        case {"type": "poll", "offsets": starts}:
            return {"msgs": {k: list(enumerate(logs.get(k, [])))[at:] for k, at in starts.items()}}
        case {"type": "commit_offsets"}:
            state["committed"] |= request["offsets"]
        case {"type": "list_committed_offsets", "keys": keys}:
            return {"offsets": {k: at for k, at in state["committed"].items() if k in keys}}
    return {}


def step(values, f, key, value):
    if f == "r":
        return [f, key, values.get(str(key))]
    values[str(key)] = value if f == "w" else [*values.get(str(key), []), value]
    return [f, key, value]


class Node:
    def __init__(self):
        self.name, self.state = "", copy.deepcopy(EMPTY)
        self.waiting, self.ids = deque(), itertools.count()

    def send(self, to, body):
        print(json.dumps({"src": self.name, "dest": to, "body": body}), flush=True)

    def call(self, body):
        """Ask lin-kv; requests that come meanwhile wait."""
        number = next(self.ids)
        self.send("lin-kv", {**body, "key": "state", "msg_id": number})
        for message in map(json.loads, sys.stdin):
            if message["body"].get("in_reply_to") == number:
                return message["body"]
            self.waiting.append(message)
        sys.exit()

    def answer(self, request):
        if request["type"] == "init":
            self.name = request["node_id"]
            return {}
        if "--alone" in sys.argv:
            return applied(self.state, request)
        while True:
            old = self.call({"type": "read"}).get("value", EMPTY)
            answer = applied(new := copy.deepcopy(old), request)
            swap = {"type": "cas", "from": old, "to": new, "create_if_not_exists": True}
            if new == old or self.call(swap)["type"] == "cas_ok":
                return answer

    def run(self):
        for line in sys.stdin:
            self.waiting.append(json.loads(line))
            while self.waiting:
                message = self.waiting.popleft()
                if "in_reply_to" not in (request := message["body"]):
                    head = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
                    self.send(message["src"], head | self.answer(request))


if __name__ == "__main__":
    Node().run()
