"""Raft and Paxos on three nodes in one process; `--forget` makes node c lose its state once.

python examples/consensus/rounds.py [--forget] && spanproof check rounds.jsonl
"""

import sys
from pathlib import Path

from spanproof.framework import LogEntry, PaxosTracer, Promise, RaftTracer
from spanproof.runtime import Recorder

NODES, FORGETS = ["a", "b", "c"], "--forget" in sys.argv


class Network:
    """The transport. Yours would send each call to another process, and return its answer."""

    def __init__(self) -> None:
        self.down = ""
        self.terms = dict.fromkeys(NODES, 0)

    def reach(self, node: str) -> None:
        if node == self.down:
            raise ConnectionError(node)

    def request_vote(self, node: str, term: int) -> bool:
        self.reach(node)
        granted, self.terms[node] = term > self.terms[node], max(term, self.terms[node])
        return granted

    def send_append_entries(self, follower: str, entry: LogEntry) -> bool:
        self.reach(follower)
        return entry.term >= self.terms[follower]

    def send_prepare(self, acceptor: str, n: int) -> Promise | None:
        self.reach(acceptor)
        return paxos[acceptor].on_prepare(n)

    def send_accept(self, acceptor: str, n: int, value: str) -> bool:
        self.reach(acceptor)
        return paxos[acceptor].on_accept(n, value)


Path("rounds.jsonl").unlink(missing_ok=True)
recorder, network = Recorder({"service.name": "store"}, path="rounds.jsonl"), Network()
tracer = recorder.get_tracer("store")
raft = {node: RaftTracer(tracer, node, NODES, transport=network) for node in NODES}
paxos = {node: PaxosTracer(tracer, node, NODES, transport=network) for node in NODES}

for node, other, n in (("a", "b", 1), ("b", "a", 2)):
    network.down = other
    if raft[node].start_election(term=1):
        print(node, "leads; committed:", raft[node].replicate_log(LogEntry(index=1, term=1)))
    promises = paxos[node].prepare(n)
    if 2 * len(promises) > len(NODES):
        last = max(promises, key=lambda promise: promise.accepted_n)
        value = last.accepted_value if last.accepted_n >= 0 else f"{node}'s value"
        print(node, "proposes", repr(value), "and it is chosen:", paxos[node].accept(n, value))
    if FORGETS:
        network.terms["c"], paxos["c"].state = 0, Promise()
recorder.shutdown()
