"""Reliable, causal and total-order broadcast, among nodes that crash for good.

Cachin, Guerraoui & Rodrigues 2011: eager reliable broadcast (algorithm 3.3) over links that resend,
waiting causal broadcast (3.15), and total order from consensus (6.1), here Multi-Paxos.
Requests: ("broadcast", id).
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import replace
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import TIMEOUT_NS, Effects, Node, Request, Settings
from spanproof.protocols.paxos import protocol as paxos
from spanproof.protocols.paxos.multi import Heartbeat, MultiPaxos
from spanproof.protocols.protocol import Mutant, Nodes, Protocol, Space, View
from spanproof.vocabulary.consensus import FAMILIES, GUARANTEES, Kind

RESEND: Final = "resend"


class Data(NamedTuple):
    """`past`: how many messages of each node, in the cluster's order, must be delivered first."""

    id: str
    sender: int
    past: tuple[int, ...]


class Batch(NamedTuple):
    messages: tuple[Data, ...]


class Receipt(NamedTuple):
    ids: tuple[str, ...]


class Reliable(Node):
    guarantee = GUARANTEES.index("reliable")

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.seen: set[str] = set()
        self.delivered: set[str] = set()
        self.unconfirmed: dict[int, dict[str, Data]] = {node: {} for node in cluster if node != id}

    def on_request(self, io: Effects, request: Request) -> None:
        io.note(Kind.MESSAGE_BROADCAST, mark=self.guarantee, value=request[1])
        self._relay(io, self.id, Data(request[1], self.id, self.stamp()))

    def stamp(self) -> tuple[int, ...]:
        return ()

    def on_Batch(self, io: Effects, source: int, batch: Batch) -> None:
        io.send(source, Receipt(tuple(data.id for data in batch.messages)))
        for data in batch.messages:
            if data.id not in self.seen:
                self._relay(io, source, data)

    def _relay(self, io: Effects, source: int, data: Data) -> None:
        """Whoever has a message passes it on, since its sender may crash half way."""
        self.seen.add(data.id)
        if not any(self.unconfirmed.values()):
            io.set_timer(RESEND, TIMEOUT_NS)
        for node, unconfirmed in self.unconfirmed.items():
            if node not in (source, data.sender):
                unconfirmed[data.id] = data
                io.send(node, Batch((data,)))
        self.receive(io, data)

    def on_Receipt(self, _io: Effects, source: int, receipt: Receipt) -> None:
        for each in receipt.ids:
            self.unconfirmed[source].pop(each, None)

    def on_timer(self, io: Effects, _name: str) -> None:
        for node, unconfirmed in self.unconfirmed.items():
            if unconfirmed:
                io.send(node, Batch(tuple(sorted(unconfirmed.values()))))
                io.set_timer(RESEND, TIMEOUT_NS)

    def receive(self, io: Effects, data: Data) -> None:
        self.delivered.add(data.id)
        io.note(Kind.MESSAGE_DELIVERED, value=data.id)


class Causal(Reliable):
    guarantee = GUARANTEES.index("causal")

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.counts = dict.fromkeys(cluster, 0)
        self.held: list[Data] = []
        self.too_early = False  # it has delivered a message before one of its past

    def stamp(self) -> tuple[int, ...]:
        return tuple(self.counts.values())

    def is_ready(self, data: Data) -> bool:
        """The sender's own entry counts too: its earlier messages come first."""
        return all(
            had >= needed for had, needed in zip(self.counts.values(), data.past, strict=True)
        )

    def receive(self, io: Effects, data: Data) -> None:
        self.held.append(data)
        while (ready := next(filter(self.is_ready, self.held), None)) is not None:
            self.held.remove(ready)
            self.too_early |= not Causal.is_ready(self, ready)
            self.counts[ready.sender] += 1
            super().receive(io, ready)


class _OwnEntryNotAwaited(Causal):
    def is_ready(self, data: Data) -> bool:
        needs = zip(self.counts.items(), data.past, strict=True)
        return all(had >= needed for (node, had), needed in needs if node != data.sender)


class TotalOrder(MultiPaxos):
    """A sender submits its message until it is delivered; a second copy in the log is skipped."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.delivered: set[str] = set()

    def on_request(self, io: Effects, request: Request) -> None:
        io.note(Kind.MESSAGE_BROADCAST, mark=GUARANTEES.index("total"), value=request[1])
        super().on_request(io, request)

    def on_Heartbeat(self, io: Effects, leader: int, beat: Heartbeat) -> None:
        super().on_Heartbeat(io, leader, beat)
        for request in sorted(self.waiting):
            self.submit(io, request)

    def execute(self, io: Effects, command: Request) -> None:
        if command[0] == "broadcast" and command[1] not in self.delivered:
            self.delivered.add(command[1])
            self.waiting.discard(command)
            io.note(Kind.MESSAGE_DELIVERED, value=command[1])


def _request(view: View) -> tuple[int, Request]:
    return view.one_of(view.nodes).id, ("broadcast", f"m{len(view.asked) + 1}")


def _settled(nodes: Nodes) -> Hashable:
    return all(node.delivered == nodes[0].delivered for node in nodes) or None


def _shape(nodes: Nodes) -> Hashable:
    most = max(len(node.seen) for node in nodes)
    return tuple(
        sorted((min(most - len(n.seen), 3), min(most - len(n.delivered), 3)) for n in nodes)
    )


def _two_of_one(ids: tuple[int, ...]) -> list[tuple[int, Request]]:
    return [(ids[0], ("broadcast", "m1")), (ids[0], ("broadcast", "m2"))]


_COMMON: Final[dict[str, Any]] = {
    "tolerates": lambda _settings: ("stop", "jump", "drift"),
    "request": _request,
}
_SOMETIMES: Final = {
    "all deliver all": lambda nodes: all(len(node.delivered) == 2 for node in nodes)
}
RELIABLE: Final = Protocol(
    name="reliable-broadcast",
    node=Reliable,
    settled=_settled,
    shapes=lambda nodes: [_shape(nodes)],
    recorded=FAMILIES["broadcast"],
    space=Space(
        always={
            "broadcast.no_creation": lambda nodes: all(n.delivered <= {"m1", "m2"} for n in nodes)
        },
        sometimes=_SOMETIMES,
        requests=_two_of_one,
        messages=2,
    ),
    **_COMMON,
)
CAUSAL: Final = replace(
    RELIABLE,
    name="causal-broadcast",
    node=Causal,
    mutants={
        "own-entry-not-awaited": Mutant(
            _OwnEntryNotAwaited,
            "a message may overtake its sender's earlier ones",
            ("broadcast.causal_order",),
        )
    },
    space=RELIABLE.space._replace(
        always={"broadcast.causal_order": lambda nodes: not any(node.too_early for node in nodes)}
    ),
)
TOTAL_ORDER: Final = Protocol(
    name="total-order-broadcast",
    node=TotalOrder,
    settings={"alpha": (4, 1, 16), "reads": ("log",), "drift": (0.01,)},
    last=lambda view: (
        None if any(node.executed or node.waiting for node in view.nodes) else _request(view)
    ),
    settled=lambda nodes: None if any(node.waiting for node in nodes) else paxos.log_settled(nodes),
    leads=paxos.leads,
    shapes=paxos.MULTI_PAXOS.shapes,
    recorded=(*FAMILIES["broadcast"], *paxos.RECORDED),
    space=paxos.MULTI_PAXOS.space._replace(requests=_two_of_one, depth=10),
    **_COMMON,
)
