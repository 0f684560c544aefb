"""What protocols in rounds share: an input, messages kept by round, and links that resend.

Nodes crash for good, fewer than half of them. A node that decides tells all others and halts.
Requests: ("propose", 0 or 1).
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, ClassVar, Final, NamedTuple

from spanproof.protocols.node import TIMEOUT_NS, Effects, Node, Request, Settings
from spanproof.protocols.protocol import Binary, Nodes, Protocol, Space, Use, View
from spanproof.vocabulary.consensus import FAMILIES, Kind

RESEND: Final = "resend"


class Stage(NamedTuple):
    round: int
    phase: int


class Decided(NamedTuple):
    value: int


class Receipt(NamedTuple):
    round: int
    phase: int


_LAST: Final = Stage(0, -1)  # that of `Decided`


class Rounds(Node):
    """`PHASES`: the type of message that each phase of a round waits for."""

    PHASES: ClassVar[tuple[type, ...]] = ()

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.stage = Stage(0, 0)  # round 0: it has no input yet
        self.decision: int | None = None
        self.heard: dict[Stage, dict[int, Any]] = {}
        self.unconfirmed: dict[tuple[int, Stage], Hashable] = {}

    @property
    def quorum(self) -> int:
        """n − f, for the greatest f below n/2."""
        return len(self.cluster) // 2 + 1

    def on_request(self, io: Effects, request: Request) -> None:
        if not self.stage.round and self.decision is None:
            io.note(Kind.INPUT_GIVEN, value=request[1])
            self.begin(io, request[1])
            self.go_on(io)

    def begin(self, io: Effects, estimate: int) -> None:
        """The next round."""
        self.enter(self.stage.round + 1, 0)
        io.note(Kind.ROUND_BEGUN, self.stage.round, value=estimate)

    def enter(self, round_: int, phase: int) -> None:
        self.stage = Stage(round_, phase)
        self.heard = {stage: each for stage, each in self.heard.items() if stage >= self.stage}

    def end_phase(self, io: Effects, messages: list[Any]) -> bool:
        """Act on the messages of this phase, and leave it; False if they are too few."""
        raise NotImplementedError  # abstract: each protocol has its own phases

    def go_on(self, io: Effects) -> None:
        while self.stage.round and self.decision is None:
            heard = self.heard.get(self.stage, {})
            if not self.end_phase(io, [heard[node] for node in sorted(heard)]):
                return

    def decide(self, io: Effects, value: int) -> None:
        if self.decision is None:
            self.decision, self.heard, self.unconfirmed = value, {}, {}
            io.note(Kind.VALUE_DECIDED, self.stage.round, value=value)
            for node in self.cluster:
                if node != self.id:
                    self.tell(io, node, Decided(value))

    # -- links: a message is sent again until its receipt comes

    def stage_of(self, message: Any) -> Stage:
        kind = type(message)
        return _LAST if kind is Decided else Stage(message.round, self.PHASES.index(kind))

    def use_of(self, message: Any) -> Use:
        stage = self.stage_of(message)
        if self.decision is not None or _LAST != stage < self.stage:
            return Use.NEVER
        return Use.LATER if stage > self.stage else Use.NOW

    def tell(self, io: Effects, to: int, message: Hashable) -> None:
        io.send(to, message)
        if self.settings.resends and to != self.id:
            if not self.unconfirmed:
                io.set_timer(RESEND, TIMEOUT_NS)
            self.unconfirmed[to, self.stage_of(message)] = message

    def tell_all(self, io: Effects, message: Hashable) -> None:
        for node in self.cluster:
            self.tell(io, node, message)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        if type(message) is Receipt:
            self.unconfirmed.pop((source, Stage(*message)), None)
            return
        stage = self.stage_of(message)
        if self.settings.resends and source != self.id:
            io.send(source, Receipt(*stage))
        if stage == _LAST:
            self.decide(io, message.value)
        elif self.use_of(message) is not Use.NEVER:
            self.heard.setdefault(stage, {})[source] = message
            self.go_on(io)

    def on_timer(self, io: Effects, _name: str) -> None:
        for (to, _stage), message in self.unconfirmed.items():
            io.send(to, message)
        if self.unconfirmed:
            io.set_timer(RESEND, TIMEOUT_NS)


def _proposal(view: View) -> tuple[int, Request] | None:
    idle = [node for node in view.nodes if not node.stage.round and node.decision is None]
    return (view.one_of(idle).id, ("propose", view.draw(2))) if idle else None


def _shape(nodes: Nodes) -> Hashable:
    least = min(node.stage.round for node in nodes)
    return tuple(
        sorted((min(n.stage.round - least, 2), n.stage.phase, str(n.decision)) for n in nodes)
    )


def _decisions(nodes: Nodes) -> set[int]:
    return {node.decision for node in nodes} - {None}


IN_ROUNDS: Final = Protocol(
    name="",
    node=Rounds,
    settings={"resends": (True,)},
    tolerates=lambda _settings: ("stop", "jump", "drift"),
    request=_proposal,
    last=_proposal,
    settled=lambda nodes: all(node.decision is not None for node in nodes) or None,
    shapes=lambda nodes: [_shape(nodes)],
    recorded=FAMILIES["consensus"],
    space=Space(
        always={"consensus.agreement": lambda nodes: len(_decisions(nodes)) < 2},
        sometimes={"a value is decided": lambda nodes: bool(_decisions(nodes))},
        settings={"resends": False},
        requests=lambda ids: [(node, ("propose", node % 2)) for node in ids],
        epoch=lambda node: node.stage.round,
        epochs=2,
        messages=2,
    ),
)
BINARY: Final = Binary(
    settings={"resends": False},
    round=lambda node: node.stage.round,
    fields=("round", "stamp"),
    use=Rounds.use_of,
)
