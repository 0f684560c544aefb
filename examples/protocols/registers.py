"""Two protocols of your own: a register by Paxos, and one by Attiya, Bar-Noy & Dolev (1995).

They are modelled as Stateright's examples are, so that the numbers of states can be compared:

    spanproof explore examples/protocols/registers.py:PAXOS            16,668 states
    spanproof explore examples/protocols/registers.py:ABD --nodes 2    544 states

Two clients each write once and then read from the next server. The explorer remembers their history
as part of the state, and asks whether it is linearizable.
"""

from itertools import permutations
from typing import Any, NamedTuple

from spanproof.protocols import Node, Protocol, Space

N_CLIENTS = 2


class Message(NamedTuple):
    kind: str
    tag: Any = None
    body: Any = None


class Member(Node):
    """Servers come first in the cluster. A message goes to the method that its kind names."""

    @property
    def servers(self):
        return self.cluster[:-N_CLIENTS]

    def on_message(self, io, source, message):
        getattr(self, message.kind)(io, source, message.tag, message.body)

    def tell_others(self, io, *message):
        for server in self.servers:
            if server != self.id:
                io.send(server, Message(*message))

    def is_bare_majority(self, answers):
        return len(answers) == len(self.servers) // 2 + 1


class Client(Member):
    def on_start(self, io):
        self.ask(io, 0, "write", f"v{self.id}")

    def ask(self, io, nth, kind, value):
        self.awaited = (self.id, nth)
        io.output(("call", kind), value)
        io.send(
            self.servers[(self.id + nth) % len(self.servers)], Message(kind, self.awaited, value)
        )

    def on_message(self, io, source, message):
        if message.tag == self.awaited:
            super().on_message(io, source, message)

    def written(self, io, _server, _request, _nothing):
        io.output(("return",), None)
        self.ask(io, 1, "read", None)

    def value(self, io, _server, _request, value):
        self.awaited = None
        io.output(("return",), value)


class PaxosServer(Member):
    """The first write that is chosen stays. A server that knows it answers reads, and nothing
    else."""

    def on_start(self, _io):
        self.ballot, self.accepted, self.decided = (0, 0), (), False
        self.proposal, self.promises, self.accepts = None, {}, set()

    def on_message(self, io, source, message):
        if self.decided == (message.kind == "read"):
            super().on_message(io, source, message)

    def read(self, io, client, request, _nothing):
        _ballot, (_request, _writer, value) = self.accepted
        io.send(client, Message("value", request, value))

    def write(self, io, client, request, value):
        if self.proposal is None:
            self.proposal, self.ballot = (request, client, value), (self.ballot[0] + 1, self.id)
            self.promises, self.accepts = {self.id: self.accepted}, set()
            self.tell_others(io, "prepare", self.ballot)

    def prepare(self, io, proposer, ballot, _nothing):
        if ballot > self.ballot:
            self.ballot = ballot
            io.send(proposer, Message("promise", ballot, self.accepted))

    def promise(self, io, server, ballot, accepted):
        if ballot == self.ballot:
            self.promises[server] = accepted
            if self.is_bare_majority(self.promises):
                _highest, self.proposal = max(self.promises.values()) or (None, self.proposal)
                self.accepted = (ballot, self.proposal)
                self.accepts.add(self.id)
                self.tell_others(io, "accept", ballot, self.proposal)

    def accept(self, io, proposer, ballot, proposal):
        if ballot >= self.ballot:
            self.ballot, self.accepted = ballot, (ballot, proposal)
            io.send(proposer, Message("took", ballot))

    def took(self, io, server, ballot, _nothing):
        if ballot == self.ballot:
            self.accepts.add(server)
            if self.is_bare_majority(self.accepts):
                self.decided = True
                self.tell_others(io, "learn", ballot, self.proposal)
                io.send(self.proposal[1], Message("written", self.proposal[0]))

    def learn(self, _io, _proposer, ballot, proposal):
        self.ballot, self.accepted, self.decided = ballot, (ballot, proposal), True


class AbdServer(Member):
    """Ask a majority for the latest version; then store it, or a newer one, at a majority."""

    def on_start(self, _io):
        self.latest = ((0, self.id), None)
        self.job, self.versions, self.stored = None, {}, set()

    def write(self, io, client, request, value):
        if self.job is None:
            self.job, self.versions = (request, client, value), {self.id: self.latest}
            self.tell_others(io, "query", request)

    read = write

    def query(self, io, server, request, _nothing):
        io.send(server, Message("version", request, self.latest))

    def version(self, io, server, request, latest):
        if self.versions and request == self.job[0]:
            self.versions[server] = latest
            if self.is_bare_majority(self.versions):
                _request, client, new = self.job
                stamp, value = max(self.versions.values())
                latest = ((stamp[0] + 1, self.id), new) if new else (stamp, value)
                answer = Message("written", request) if new else Message("value", request, value)
                self.job, self.versions, self.stored = (request, client, answer), {}, {self.id}
                self.latest = max(self.latest, latest)
                self.tell_others(io, "store", request, latest)

    def store(self, io, server, request, latest):
        self.latest = max(self.latest, latest)
        io.send(server, Message("kept", request))

    def kept(self, io, server, request, _nothing):
        if self.stored and request == self.job[0]:
            self.stored.add(server)
            if self.is_bare_majority(self.stored):
                io.send(*self.job[1:])
                self.job, self.stored = None, set()


class Operation(NamedTuple):
    client: int
    kind: str
    value: Any
    after: frozenset  # (client, kind) of those that had returned when it was called
    returned: bool = False


def remember(history, client, event, value):
    history = history or frozenset()
    if event[0] == "call":
        after = frozenset(op[:2] for op in history if op.returned)
        return history | {Operation(client, event[1], value, after)}
    (called,) = (op for op in history if op.client == client and not op.returned)
    return history - {called} | {called._replace(value=called.value or value, returned=True)}


def is_linearizable(_nodes, history):
    def explains(order):
        held, done = None, set()
        for op in order:
            if not op.after <= done or (op.kind == "read" and op.value != held):
                return False
            held = op.value
            done.add(op[:2])
        return True

    return any(
        map(explains, permutations(op for op in history if op.returned or op.kind == "write"))
    )


def register(name, server):
    def node(number, cluster, settings):
        return (Client if number in cluster[-N_CLIENTS:] else server)(number, cluster, settings)

    space = Space(
        always={"linearizable": is_linearizable},
        sometimes={
            "a value is read": lambda _, ops: any(op.kind == "read" and op.value for op in ops)
        },
        remember=remember,
    )
    return Protocol(name=name, node=node, ids=lambda n: tuple(range(n + N_CLIENTS)), space=space)


PAXOS = register("paxos-register", PaxosServer)
ABD = register("abd-register", AbdServer)
