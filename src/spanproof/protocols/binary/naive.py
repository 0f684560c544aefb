"""Three first attempts at consensus. Each always ends where nothing fails, and lacks a property."""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.protocols.node import Effects, Node, Request, Settings
from spanproof.protocols.protocol import Binary, Protocol
from spanproof.vocabulary.consensus import FAMILIES, Kind


class Input(NamedTuple):
    value: int


class WaitForAll(Node):
    """The least of all inputs, as two-phase commit decides: one crash blocks it."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.inputs: dict[int, int] = {}
        self.decision: int | None = None

    def on_request(self, io: Effects, request: Request) -> None:
        io.note(Kind.INPUT_GIVEN, value=request[1])
        for node in self.cluster:
            io.send(node, Input(request[1]))

    def on_Input(self, io: Effects, source: int, message: Input) -> None:
        if self.decision is None:
            self.inputs[source] = message.value
            self.decision = self.choice()
            if self.decision is not None:
                io.note(Kind.VALUE_DECIDED, value=self.decision)

    def choice(self) -> int | None:
        return min(self.inputs.values()) if len(self.inputs) == len(self.cluster) else None


class AllButOne(WaitForAll):
    """It survives a crash; but two nodes may hear different inputs."""

    def choice(self) -> int | None:
        return min(self.inputs.values()) if len(self.inputs) >= len(self.cluster) - 1 else None


class AlwaysZero(WaitForAll):
    def choice(self) -> int | None:
        return 0


NAIVE: Final = {
    name: Protocol(name=name, node=node, recorded=FAMILIES["consensus"], binary=Binary())
    for name, node in (
        ("wait-for-all", WaitForAll),
        ("all-but-one", AllButOne),
        ("always-zero", AlwaysZero),
    )
}
