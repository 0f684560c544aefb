"""A protocol as a transition system: states of a few small numbers, and the moves between them.

A state is (each node's local state, the messages in flight, crashes left, stops left, memory). A
node's code runs once for each pair of local state and event; the result is kept. Time stands still,
any timer may fire, an fsync takes no time, and `random` gives 0. As in Stateright, a message that
would change nothing is not delivered.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Sequence
from copy import deepcopy
from itertools import combinations
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.protocols import Node
from spanproof.protocols.node import Request
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import REQUEST, TIMER
from spanproof.simulation.schedules import Step
from spanproof.simulation.setup import Setup
from spanproof.simulation.world import LOCAL_MAX

State = tuple[tuple[int, ...], tuple[int, ...], int, int, Hashable]
CRASH, STOP = -20, -21  # beside the sources of `host.py`
DOWN: Final = 0  # the local state of a node that has stopped
SHARED: Final = ("cluster", "settings")


class Id(int):
    """A node's id, so that symmetry finds it in any state."""

    __slots__ = ()


class _Named(NamedTuple):
    node: int


def frozen(value: Any) -> Hashable:
    """A snapshot that is equal, and hashes alike, where the values are."""
    if isinstance(value, Id):
        return _Named(int(value))
    if isinstance(value, list | tuple | deque):
        return (type(value).__name__, *map(frozen, value))
    if isinstance(value, set | frozenset):
        return frozenset(map(frozen, value))
    if isinstance(value, dict):
        return frozenset((frozen(key), frozen(each)) for key, each in value.items())
    if hasattr(value, "__dict__"):
        return (
            type(value).__name__,
            frozen({k: v for k, v in vars(value).items() if k not in SHARED}),
        )
    return value


def renamed(snapshot: Any, names: dict[int, int]) -> Hashable:
    if type(snapshot) is _Named:
        return _Named(names.get(snapshot.node, snapshot.node))
    if type(snapshot) in (tuple, frozenset):
        return type(snapshot)(renamed(each, names) for each in snapshot)
    return snapshot


class Local(NamedTuple):
    node: Any
    timers: tuple[str, ...]
    disk: tuple[Hashable, ...]


class Move(NamedTuple):
    """`source` is a node, or TIMER, REQUEST, CRASH or STOP."""

    node: int
    source: int
    what: Any

    def steps(self, *, again: bool) -> list[Step]:
        node = int(self.node)
        if self.source in (CRASH, STOP):
            faults = (Fault("crash", node, "none"), Fault("restart", node))
            return [Step("fault", node, fault) for fault in faults[: 1 + (self.source == CRASH)]]
        if self.source < 0:
            return [Step("timer" if self.source == TIMER else "request", node, self.what)]
        kind = "redeliver" if again else "deliver"
        return [Step(kind, node, type(self.what).__name__, int(self.source), message=self.what)]


class Collector:
    """`Effects` that keep what a step did."""

    now = 0

    def __init__(self, local: Local) -> None:
        self.timers, self.disk = dict.fromkeys(local.timers), list(local.disk)
        self.sent: list[tuple[int, Hashable]] = []
        self.outputs: list[tuple[Request, Hashable]] = []

    def random(self, _n: int) -> int:
        return 0

    def send(self, to: int, message: Hashable) -> None:
        self.sent.append((to, message))

    def set_timer(self, name: str, _delay_ns: int) -> None:
        self.timers[name] = None

    def cancel_timer(self, name: str) -> None:
        self.timers.pop(name, None)

    def persist(self, record: Hashable) -> None:
        self.disk.append(record)

    def rewrite(self, records: Sequence[Hashable]) -> None:
        self.disk = list(records)

    def output(self, request: Request, result: Hashable) -> None:
        self.outputs.append((request, result))

    def note(self, *_columns: Any, **_named: Any) -> None:
        pass

    attest = note


class _Result(NamedTuple):
    local: int
    sent: tuple[int, ...]
    outputs: tuple[tuple[Request, Hashable], ...]


class System:
    """`locals` and `moves` are numbered as they are found; `snapshots` and `keys` identify them.

    With `room` for only so many messages, any of them may be the ones that are lost.
    """

    def __init__(
        self, setup: Setup, *, crashes: int, stops: int, duplicating: bool, room: int
    ) -> None:
        self._room = room
        self._setup, self._space, self._duplicating = setup, setup.protocol.space, duplicating
        self.ids = tuple(map(Id, setup.ids))
        self._place: dict[int, int] = {node: place for place, node in enumerate(self.ids)}
        self._with_disk = crashes > 0
        self.locals = [Local(None, (), ())]
        self.snapshots: list[Hashable] = [None]
        self.moves: list[Move] = []
        self.keys: list[Hashable] = []
        self._numbers: dict[Hashable, int] = {}
        self._results: dict[tuple[int, int], _Result | None] = {}
        self._timers: list[tuple[int, ...]] = [()]
        self._faults = [
            [self._move(Move(node, kind, None)) for node in self.ids] for kind in (CRASH, STOP)
        ]
        starts = [self._run(Local(self._new(node), (), ()), "on_start") for node in self.ids]
        asked = [
            self._move(Move(node, REQUEST, what)) for node, what in self._space.requests(self.ids)
        ]
        memory = None
        for node, start in zip(self.ids, starts, strict=True):
            memory = self._remembered(memory, node, start)
        flying = tuple(sorted(asked + [move for start in starts for move in start.sent]))
        self.initial: State = (
            tuple(start.local for start in starts),
            flying,
            crashes,
            stops,
            memory,
        )

    def nodes(self, locals_: tuple[int, ...]) -> list[Node]:
        return [self.locals[local].node for local in locals_ if local != DOWN]

    def successors(self, state: State) -> Iterator[tuple[int, State]]:
        """(move, next state) for each move that changes something."""
        locals_, flying, crashes, stops, memory = state
        enabled = [
            *dict.fromkeys(flying),
            *(move for local in locals_ for move in self._timers[local]),
        ]
        enabled += self._faults[0] * (crashes > 0) + self._faults[1] * (stops > 0)
        for move in enabled:
            node, source, _what = self.moves[move]
            place = self._place[node]
            key = (locals_[place], move)
            if key not in self._results:
                self._results[key] = self._result(*key)
            if (result := self._results[key]) is None:
                continue
            after = [*flying, *result.sent]
            if source == REQUEST or (source >= 0 and not self._duplicating):
                after.remove(move)
            moved = (*locals_[:place], result.local, *locals_[place + 1 :])
            left = (crashes - (source == CRASH), stops - (source == STOP))
            kept = self._remembered(memory, node, result) if result.outputs else memory
            for network in self._fitting(sorted(set(after) if self._duplicating else after)):
                yield move, (moved, network, *left, kept)

    def _fitting(self, flying: list[int]) -> Iterable[tuple[int, ...]]:
        if not 0 < self._room < len(flying):
            return (tuple(flying),)
        asked = [move for move in flying if self.moves[move].source == REQUEST]
        sent = [move for move in flying if move not in asked]
        choices = dict.fromkeys(combinations(sent, min(self._room, len(sent))))
        return [tuple(sorted([*asked, *kept])) for kept in choices]

    def _remembered(self, memory: Hashable, node: int, result: _Result) -> Hashable:
        if remember := self._space.remember:
            for request, answer in result.outputs:
                memory = remember(memory, node, request, answer)
        return memory

    def _new(self, node: int) -> Node:
        return self._setup.maker(node, self.ids, self._setup.settings)

    def _result(self, local: int, move: int) -> _Result | None:
        node, source, what = self.moves[move]
        old = self.locals[local]
        if local == DOWN:
            return None
        if source == STOP:
            return _Result(DOWN, (), ())
        if source == CRASH:
            return self._run(Local(self._new(node), (), old.disk), "on_recover", old.disk)
        shared = {id(each): each for each in (self.ids, self._setup.settings)}
        timers = tuple(name for name in old.timers if (source, name) != (TIMER, what))
        copy = Local(deepcopy(old.node, shared), timers, old.disk)
        handler = {TIMER: "on_timer", REQUEST: "on_request"}.get(source, "on_message")
        result = self._run(copy, handler, *([source, what] if source >= 0 else [what]))
        return None if result == (local, (), ()) else result

    def _run(self, local: Local, handler: str, *arguments: Any) -> _Result:
        node, io, sent = local.node, Collector(local), []
        getattr(node, handler)(io, *arguments)
        for nth, (to, message) in enumerate(io.sent):  # it grows as the node answers itself
            if to not in self._place or nth > LOCAL_MAX:
                wrong = (
                    "keeps sending to itself"
                    if to in self._place
                    else f"sends to node {to!r:.40}, which does not exist"
                )
                raise UsageError(f"node {node.id} {wrong}", "fix the protocol's code")
            if to == node.id:
                node.on_message(io, node.id, message)
            else:
                sent.append(self._move(Move(self.ids[self._place[to]], node.id, message)))
        return _Result(
            self._local(Local(node, tuple(io.timers), tuple(io.disk))),
            tuple(sent),
            tuple(io.outputs),
        )

    def _local(self, local: Local) -> int:
        """A disk counts by what a restart would make of it."""
        recovered: Any = None
        if self._with_disk:
            recovered = self._new(local.node.id)
            recovered.on_recover(Collector(local), local.disk)
        snapshot = (frozen(local.node), frozenset(local.timers), frozen(recovered))
        if snapshot not in self._numbers:
            self._numbers[snapshot] = len(self.locals)
            self.locals.append(local if self._with_disk else local._replace(disk=()))
            self.snapshots.append(snapshot)
            self._timers.append(
                tuple(self._move(Move(local.node.id, TIMER, name)) for name in local.timers)
            )
        return self._numbers[snapshot]

    def _move(self, move: Move) -> int:
        key = frozen(move)
        if key not in self._numbers:
            self._numbers[key] = len(self.moves)
            self.moves.append(move)
            self.keys.append(key)
        return self._numbers[key]
