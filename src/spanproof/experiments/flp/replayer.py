"""Checks a certificate by running the nodes. It shares no code with the search, and believes
nothing that the protocol says of rounds or of messages without effect.

The first lap must take exactly the messages that are written. Later laps take those that stand in
the same places of the buffer, which must be of the same types.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.guards.reading import read_json
from spanproof.protocols import Protocol, Settings

SCHEMA: Final = "spanproof.flp-certificate/1"
STEPS: Final = 10**6
_NODES_MAX: Final = 9
_SELF_MAX: Final = 10_000
_SHAPES: Final = ({"node"}, {"node", "input"}, {"node", "timer"}, {"node", "from", "message"})
_FIELDS: Final = {"protocol": str, "nodes": int, "inputs": list, "prefix": list, "cycle": list}


class RefusedError(Exception):
    """Why a certificate proves nothing."""


class Replayed(NamedTuple):
    """`longest_wait`: of any message or timer of a live node, in steps."""

    steps: int
    laps: int
    delivered: int
    longest_wait: int


def read(path: str) -> dict[str, Any]:
    """Raises UsageError for a file that is no certificate."""
    hint = "pass a certificate that `spanproof run flp` saved"
    document = read_json(path, hint)
    if not isinstance(document, dict) or document.get("schema") != SCHEMA:
        raise UsageError(f"{path} is not a certificate: it has no schema {SCHEMA}", hint)
    for name, kind in _FIELDS.items():
        if type(document.get(name)) is not kind:
            raise UsageError(f"{path}: {name} is missing, or not a {kind.__name__}", hint)
    if not 2 <= document["nodes"] <= _NODES_MAX:
        raise UsageError(f"{path}: nodes must be from 2 to {_NODES_MAX}", hint)
    return document


def replayed(
    said: Mapping[str, Any],
    protocol: Protocol,
    n_steps: int = STEPS,
    progress: Callable[[int], None] = lambda _n: None,
) -> Replayed:
    """Raises RefusedError unless the run is admissible and nobody decides in it."""
    for value, steps in enumerate(said.get(f"decides_{v}") for v in (0, 1)):
        if steps is not None:
            side = _System(said, protocol)
            side.play(f"decides_{value}", steps, may_decide=True)
            if side.decisions() != {value}:
                raise RefusedError(f"the run decides_{value} does not decide {value}")
    system, cycle, stopped = _System(said, protocol), said["cycle"], said.get("stopped")
    system.play("prefix", said["prefix"])
    n_waiting = sum(map(len, system.buffers.values()))
    patience = system.n_steps + min(len(cycle) * (n_waiting + 2), STEPS)
    lap = system.play("cycle", cycle)
    live = [node for node in system.nodes if node != stopped]
    if odd := {each.node for each in lap}.symmetric_difference(live):
        node = min(odd)
        raise RefusedError(
            f"node {node} "
            f"{'takes no step in' if node in live else 'is stopped but takes a step in'} the cycle"
        )
    n_laps = 1
    while system.n_steps < max(n_steps, 2 * patience):
        n_laps += 1
        for nth, action in enumerate(lap, 1):
            try:
                system.take(action)
            except RefusedError as error:
                raise RefusedError(f"cycle, step {nth}, lap {n_laps:,}: {error}") from None
        system.expect_fairness(live, patience)
        if not n_laps % 1000:
            progress(system.n_steps)
    return Replayed(system.n_steps, n_laps, system.n_delivered, system.longest_wait)


class _Action(NamedTuple):
    node: int
    kind: str
    what: Any  # a timer's name; of a message its sender and type
    place: int
    coins: tuple[int, ...]


class _System:
    """The nodes, and their `Effects`."""

    now = 0

    def __init__(self, said: Mapping[str, Any], protocol: Protocol) -> None:
        assert protocol.binary is not None
        binary, ids = protocol.binary, protocol.ids(said["nodes"])
        defaults = {name: values[0] for name, values in protocol.settings.items()}
        settings, make = Settings(**defaults | dict(binary.settings)), binary.node or protocol.node
        proposers, inputs = binary.proposers(ids), said["inputs"]
        if len(inputs) != len(proposers) or any(each not in (0, 1) for each in inputs):
            raise RefusedError(f"inputs must be {len(proposers)} values, each 0 or 1")
        self._inputs, self._decision = dict(zip(proposers, inputs, strict=True)), binary.decision
        self.nodes = {node: make(node, ids, settings) for node in ids}
        self.buffers: dict[int, list[tuple[int, Any, int]]] = {node: [] for node in ids}
        self._timers: dict[int, dict[str, int]] = {node: {} for node in ids}
        self._own: list[Hashable] = []
        self._coins: list[int] = []
        self.n_steps = self.n_delivered = self.longest_wait = 0
        for number, node in self.nodes.items():
            self._node = number
            node.on_start(self)
            self._answer_itself()

    def decisions(self) -> set[int | None]:
        return set(map(self._decision, self.nodes.values())) - {None}

    def play(self, part: str, steps: Any, *, may_decide: bool = False) -> list[_Action]:
        actions: list[_Action] = []
        try:
            for step in steps if isinstance(steps, list) else [None]:
                self.take(action := self._action(step), may_decide=may_decide)
                actions.append(action)
        except RefusedError as error:
            raise RefusedError(f"{part}, step {len(actions) + 1}: {error}") from None
        return actions

    def _action(self, step: Any) -> _Action:
        if not isinstance(step, dict) or step.keys() - {"coins"} not in _SHAPES:
            raise RefusedError("a step needs a node and at most one message, timer or input")
        node, coins = step["node"], step.get("coins", [])
        if type(node) is not int or node not in self.nodes:
            raise RefusedError(f"there is no node {node!r:.40}")
        if not isinstance(coins, list) or any(coin not in (0, 1) for coin in coins):
            raise RefusedError("a coin is neither 0 nor 1")
        flips = tuple(map(int, coins))
        if "message" not in step:
            kind = next((kind for kind in ("input", "timer") if kind in step), "")
            return _Action(node, kind, step.get(kind), 0, flips)
        for place, (source, message, _sent) in enumerate(self.buffers[node]):
            if (source, repr(message)) == (step["from"], step["message"]):
                return _Action(node, "message", (source, type(message)), place, flips)
        raise RefusedError(
            f"no {step['message']!r:.80} from node {step['from']!r:.20} is in flight to node {node}"
        )

    def take(self, action: _Action, *, may_decide: bool = False) -> None:
        self._node, kind, what, place, coins = action
        node, since, self._coins = self.nodes[self._node], self.n_steps, list(coins)
        self.n_steps += 1
        if kind == "message":
            buffer = self.buffers[self._node]
            source, message, since = buffer.pop(place) if place < len(buffer) else (-1, None, 0)
            if (source, type(message)) != what:
                raise RefusedError(
                    f"no {what[1].__name__} from node {what[0]} is in flight any more"
                )
            self.n_delivered += 1
            node.on_message(self, source, message)
        elif kind == "timer":
            if not isinstance(what, str) or what not in self._timers[self._node]:
                raise RefusedError(f"node {self._node} has no timer {what!r:.40}")
            since = self._timers[self._node].pop(what)
            node.on_timer(self, what)
        elif kind == "input":
            if self._node not in self._inputs or self._inputs.pop(self._node) != what:
                raise RefusedError(f"node {self._node} has no input {what!r:.40} left to read")
            node.on_request(self, ("propose", int(what)))
        self._answer_itself()
        self.longest_wait = max(self.longest_wait, self.n_steps - since)
        if self._coins:
            raise RefusedError("the step lists a coin that the node does not flip")
        if not may_decide and (value := self._decision(node)) is not None:
            raise RefusedError(f"node {self._node} decides {value}")

    def _answer_itself(self) -> None:
        for nth, message in enumerate(self._own):  # it grows
            if nth > _SELF_MAX:
                raise RefusedError(f"node {self._node} keeps sending to itself")
            self.nodes[self._node].on_message(self, self._node, message)
        self._own.clear()

    def expect_fairness(self, live: Sequence[int], patience: int) -> None:
        oldest = self.n_steps - patience
        for node in live:
            if node in self._inputs:
                raise RefusedError(f"node {node} never reads its input")
            for source, message, sent in self.buffers[node][:1]:
                if sent < oldest:
                    raise RefusedError(f"{message!r} from node {source} never reaches node {node}")
            for name, set_at in self._timers[node].items():
                if set_at < oldest:
                    raise RefusedError(f"the timer {name} of node {node} never fires")

    def random(self, n: int) -> int:
        if n == 2 and not self._coins:
            raise RefusedError("the node flips a coin that the step does not list")
        return self._coins.pop(0) if n == 2 else 0

    def send(self, to: int, message: Hashable) -> None:
        if to == self._node:
            self._own.append(message)
        else:
            self.buffers[to].append((self._node, message, self.n_steps))

    def set_timer(self, name: str, _delay_ns: int) -> None:
        self._timers[self._node][name] = self.n_steps

    def cancel_timer(self, name: str) -> None:
        self._timers[self._node].pop(name, None)

    def note(self, *_columns: Any, **_named: Any) -> None:
        """Disks, clients and traces play no part."""

    attest = persist = rewrite = output = note
