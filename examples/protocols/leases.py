"""A lock that a server lends for 40 ms. Only the timers keep two clients apart.

    spanproof explore examples/protocols/leases.py:EARLY --delay 10ms               passes
    spanproof explore examples/protocols/leases.py:LATE --delay 10ms                fails
    spanproof explore examples/protocols/leases.py:EARLY --delay 10ms --drift 0.1   fails

A client gives the lock up 5 ms early. In EARLY it counts from its request, which the server's count
cannot precede. In LATE it counts from the grant's arrival, which is wrong if that takes 5 ms.
"""

from typing import NamedTuple

from spanproof.protocols import Node, Protocol, Space

MS = 1_000_000
LEASE_NS, MARGIN_NS, RETRY_NS = 40 * MS, 5 * MS, 50 * MS


class Request(NamedTuple):
    pass


class Grant(NamedTuple):
    pass


class Server(Node):
    def on_start(self, _io):
        self.is_free = True

    def on_message(self, io, client, _request):
        if self.is_free:
            self.is_free = False
            io.set_timer("expire", LEASE_NS)
            io.send(client, Grant())

    def on_timer(self, _io, _name):
        self.is_free = True


class EarlyClient(Node):
    def on_start(self, io):
        self.waits = self.holds = False
        io.set_timer("ask", io.random(RETRY_NS))

    def on_timer(self, io, name):
        self.waits, self.holds = name == "ask", False
        if name == "ask":
            io.send(self.cluster[0], Request())
            io.set_timer("release", LEASE_NS - MARGIN_NS)
            io.set_timer("ask", RETRY_NS + io.random(RETRY_NS))

    def on_message(self, _io, _server, _grant):
        self.holds = self.waits


class LateClient(EarlyClient):
    def on_message(self, io, server, grant):
        super().on_message(io, server, grant)
        io.set_timer("release", LEASE_NS - MARGIN_NS)


def count_holders(nodes):
    return sum(node.holds for node in nodes if isinstance(node, EarlyClient))


def lock(client):
    def node(number, cluster, settings):
        return (Server if number == cluster[0] else client)(number, cluster, settings)

    space = Space(
        always={"one holder": lambda nodes: count_holders(nodes) <= 1},
        sometimes={"a holder": lambda nodes: count_holders(nodes) == 1},
    )
    return Protocol(name="lease", node=node, space=space)


EARLY, LATE = lock(EarlyClient), lock(LateClient)
