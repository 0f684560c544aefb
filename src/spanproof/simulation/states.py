"""A protocol as a transition system: numbered local states and moves, and what each move does.

A state is (each node's local state, the messages in flight, crashes left, stops left, memory). A
node's code runs once for each pair of local state and event; the result is kept. Time stands still,
any timer may fire, an fsync takes no time, and `random` gives 0. As in Stateright, a message that
would change nothing is not delivered.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from math import inf
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.protocols import Node
from spanproof.protocols.node import Request
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import REQUEST, TIMER
from spanproof.simulation.schedules import Step
from spanproof.simulation.setup import Setup
from spanproof.simulation.snapshots import (
    Aside,
    Handle,
    Id,
    copied,
    copied_node,
    frozen,
    frozen_exactly,
)
from spanproof.simulation.world import LOCAL_MAX

State = tuple[tuple[int, ...], tuple[int, ...], int, int, Hashable]
CRASH, STOP = -20, -21  # beside the sources of `host.py`
DOWN: Final = 0  # the local state of a node that has stopped


class Local(NamedTuple):
    node: Any
    timers: tuple[str, ...]
    disk: tuple[Hashable, ...]


class Twin(NamedTuple):
    """A local state that counts as number `local`. Without other details, its disk differs."""

    local: int
    state: Local
    has_other_details: bool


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


class Collector(Handle):
    """`Effects` that keep what a step did."""

    now = 0
    least_draw = inf  # of those with a choice

    def __init__(self, local: Local) -> None:
        self.timers, self.disk = dict.fromkeys(local.timers), list(local.disk)
        self.sent: list[tuple[int, Hashable]] = []
        self.outputs: list[tuple[Request, Hashable]] = []

    def random(self, n: int) -> int:
        self.least_draw = min(self.least_draw, n) if n > 1 else self.least_draw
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

    def finish(self) -> None:
        """Called when the node's code has returned."""


class Outcome(NamedTuple):
    """What a move did to its node. With clocks, also the timers that are set afterwards, each with
    its delay if this move set it, and what `random` returned."""

    local: int
    sent: tuple[int, ...]
    outputs: tuple[tuple[Request, Hashable], ...]
    timers: tuple[tuple[str, Any], ...] = ()
    draws: tuple[int, ...] = ()


Collect = Callable[[Local], Collector]
DiskKey = Callable[[int, tuple[Hashable, ...]], Hashable]


def whole_disk(_node: int, records: tuple[Hashable, ...]) -> Hashable:
    """The `DiskKey` that distinguishes all disks."""
    return frozen_exactly(records)


class Machines:
    """Runs the nodes' code. `locals`, `moves` and `memories` are numbered as they are found;
    `snapshots` and `keys` identify the first two. The first moves are each node's crash, and then
    each node's stop.

    `disk_key(node, records)` is what distinguishes disks. Without it, no disk is kept. Unless it
    `keeps_details`, those of `snapshots.Aside` do not distinguish nodes. `twins` are the local
    states that were given the number of one with other details or another disk.
    """

    def __init__(
        self, setup: Setup, disk_key: DiskKey | None, *, keeps_details: bool = True
    ) -> None:
        self.setup, self._disk_key, self._keeps_details = setup, disk_key, keeps_details
        self.twins: list[Twin] = []
        self.least_draw = inf
        self._callables: dict[int, list[Any]] = {}  # by the id of a node that is kept
        self._variants: set[Hashable] = set()
        self._details: list[Hashable] = [()]
        self.ids = tuple(map(Id, setup.ids))
        self.place: dict[int, int] = {node: place for place, node in enumerate(self.ids)}
        self.locals = [Local(None, (), ())]
        self.snapshots: list[Hashable] = [None]
        self.timer_moves: list[tuple[int, ...]] = [()]
        self.moves: list[Move] = []
        self.keys: list[Hashable] = []
        self.memories: list[Hashable] = []
        self._memory_numbers: dict[Hashable, int] = {}
        self._numbers: dict[Hashable, int] = {}
        self.shared = {id(each): each for each in (self.ids, setup.settings)}
        for kind in (CRASH, STOP):
            for node in self.ids:
                self.number(Move(node, kind, None))

    def number(self, move: Move) -> int:
        """The move's index in `moves`."""
        key = frozen_exactly(move, self.shared)
        number = self._numbers.setdefault(key, len(self.moves))
        if number == len(self.moves):
            self.moves.append(move)
            self.keys.append(key)
        return number

    def memory_number(self, memory: Hashable) -> int:
        """The memory's index in `memories`. Raises UsageError."""
        try:
            number = self._memory_numbers.setdefault(memory, len(self.memories))
        except TypeError as error:
            raise UsageError(
                f"the memory cannot be compared: {error}",
                "return a tuple or a frozenset from Space.remember",
            ) from error
        if number == len(self.memories):
            self.memories.append(memory)
        return number

    def new_node(self, node: int) -> Node:
        """A node that has not started."""
        return self.setup.maker(node, self.ids, self.setup.settings)

    def start(self, node: int, collect: Collect = Collector) -> Outcome:
        """Run a node's `on_start`."""
        return self._run(self.new_node(node), collect(Local(None, (), ())), "on_start")

    def step(self, local: int, move: int, collect: Collect = Collector) -> Outcome:
        """Run the move's handler on a copy of the node, which must be up."""
        return self.step_from(self.locals[local], move, collect)

    def step_from(self, old: Local, move: int, collect: Collect = Collector) -> Outcome:
        """As `step`, from a local state that need not have a number of its own."""
        node, source, what = self.moves[move]
        if source == STOP:
            return Outcome(DOWN, (), ())
        if source == CRASH:
            io = collect(Local(None, (), old.disk))
            return self._run(self.new_node(node), io, "on_recover", copied(old.disk, {}))
        timers = old.timers
        if source == TIMER:
            timers = tuple(name for name in timers if name != what)
        io = collect(Local(None, timers, old.disk))
        try:
            callables = self._callables.get(id(old.node), ())
            copy = copied_node(old.node, callables, {**self.shared, id(Handle): io})
        except TypeError as error:
            raise UsageError(
                f"the state of node {node} cannot be copied: {error}",
                "keep no generators, locks or files in a node",
            ) from error
        what = copied(what, self.shared.copy())  # the handler may change it
        if source >= 0:
            return self._run(copy, io, "on_message", source, what)
        return self._run(copy, io, "on_timer" if source == TIMER else "on_request", what)

    def requests(self) -> list[int]:
        """The moves of the clients' requests. Raises UsageError."""
        asked = list(self.setup.protocol.space.requests(self.ids))
        for node, _request in asked:
            if node not in self.place:
                raise UsageError(
                    f"a request goes to node {node!r:.40}, which does not exist",
                    "fix Space.requests",
                )
        return [self.number(Move(node, REQUEST, what)) for node, what in asked]

    def remember(self, memory: Hashable, node: int, outcome: Outcome) -> Hashable:
        """The memory after the outputs of a node."""
        if remember := self.setup.protocol.space.remember:
            for request, answer in outcome.outputs:
                memory = remember(memory, node, request, answer)
        return memory

    def first_state(
        self, starts: Sequence[Outcome], requests: Iterable[int], crashes: int, stops: int
    ) -> State:
        """The state after these outcomes of the nodes' starts."""
        memory = None
        for node, start in zip(self.ids, starts, strict=True):
            memory = self.remember(memory, node, start)
        flying = sorted([*requests, *(move for start in starts for move in start.sent)])
        return tuple(start.local for start in starts), tuple(flying), crashes, stops, memory

    def _run(self, node: Any, io: Collector, handler: str, *arguments: Any) -> Outcome:
        sent = []
        getattr(node, handler)(io, *arguments)
        for nth, (to, message) in enumerate(io.sent):  # it grows as the node answers itself
            if to not in self.place or nth > LOCAL_MAX:
                wrong = (
                    "keeps sending to itself"
                    if to in self.place
                    else f"sends to node {to!r:.40}, which does not exist"
                )
                raise UsageError(f"node {node.id} {wrong}", "fix the protocol's code")
            if to == node.id:
                node.on_message(io, node.id, message)
            else:
                sent.append(Move(self.ids[self.place[to]], node.id, message))
        io.finish()
        self.least_draw = min(self.least_draw, io.least_draw)
        try:
            numbers = tuple(map(self.number, sent))
            after = self._local(node, tuple(io.timers), tuple(io.disk))
        except (TypeError, RecursionError) as error:
            if not str(error).startswith(("unhashable", "maximum recursion")):
                raise
            raise UsageError(
                f"the states or messages of node {node.id} cannot be compared: {error}",
                "use numbers, strings, collections and plain objects, without reference cycles",
            ) from error
        return Outcome(after, numbers, tuple(io.outputs))

    def _local(self, node: Any, timers: tuple[str, ...], disk: tuple[Hashable, ...]) -> int:
        on_disk = self._disk_key(node.id, disk) if self._disk_key else None
        aside = Aside(self.shared)
        snapshot: tuple[Hashable, ...] = (frozen(node, aside), frozenset(timers), on_disk)
        details = tuple(aside.details)
        if details and self._keeps_details:
            snapshot += (details,)
        number = self._numbers.setdefault(snapshot, len(self.locals))
        state = Local(node, timers, disk if self._disk_key else ())
        self._callables.pop(id(node), None)  # of a node that was discarded
        if aside.callables:
            self._callables[id(node)] = aside.callables
        if details or self._disk_key or (number < len(self.locals) and self._details[number]):
            variant = (number, details, frozen_exactly(state.disk))
            if variant not in self._variants and number < len(self.locals):
                self.twins.append(Twin(number, state, details != self._details[number]))
            self._variants.add(variant)
        if number == len(self.locals):
            self.locals.append(state)
            self._details.append(details)
            self.snapshots.append(snapshot)
            self.timer_moves.append(
                tuple(self.number(Move(node.id, TIMER, name)) for name in timers)
            )
        return number


class System(Machines):
    """The transition system without clocks. `roots` has its one first state.

    Unless it `keeps_disks`, a disk counts by what a restart would make of it.
    """

    lifetime = 0  # of a message, in ticks

    def __init__(
        self,
        setup: Setup,
        *,
        crashes: int,
        stops: int,
        duplicating: bool,
        keeps_details: bool = False,
        keeps_disks: bool = False,
    ) -> None:
        disk_key = whole_disk if keeps_disks else self._recovery
        super().__init__(setup, disk_key if crashes else None, keeps_details=keeps_details)
        self.machines, self._duplicating = self, duplicating
        self._outcomes: dict[tuple[int, int], tuple[Outcome, ...]] = {}
        self._recoveries: dict[Hashable, Hashable] = {}
        starts = [self.start(node) for node in self.ids]
        self.initial = self.first_state(starts, self.requests(), crashes, stops)
        self.roots = [self.initial]

    def nodes(self, locals_: Iterable[int]) -> list[Node]:
        """Those that are up."""
        return [self.locals[local].node for local in locals_ if local != DOWN]

    def aged(self, local: int) -> int:
        """Time changes nothing."""
        return local

    def outcomes(self, local: int, move: int) -> tuple[Outcome, ...]:
        """The move's one outcome, or none if it changes nothing."""
        found = self._outcomes.get((local, move))
        if found is None:
            found = () if local == DOWN else (self.step(local, move),)
            if found and found[0][:3] == (local, (), ()) and self.moves[move].source != CRASH:
                found = ()
            self._outcomes[local, move] = found
        return found

    def tried(self) -> dict[int, dict[int, Outcome]]:
        """For each local state, the moves that `outcomes` has run, and what they did."""
        tried: dict[int, dict[int, Outcome]] = {}
        for (local, move), found in self._outcomes.items():
            tried.setdefault(local, {})[move] = found[0] if found else Outcome(local, (), ())
        return tried

    def successors(self, state: State) -> Iterator[tuple[int, State]]:
        """(move, next state) for each move that changes something, without bounds."""
        locals_, flying, crashes, stops, memory = state
        n_nodes = len(locals_)
        timers = [move for local in locals_ for move in self.timer_moves[local]]
        faults = [*range(n_nodes if crashes else 0), *range(n_nodes, 2 * n_nodes if stops else 0)]
        for move in (*dict.fromkeys(flying), *timers, *faults):
            node, source, _what = self.moves[move]
            place = self.place[node]
            for outcome in self.outcomes(locals_[place], move):
                after = [*flying, *outcome.sent]
                if source == REQUEST or (source >= 0 and not self._duplicating):
                    after.remove(move)
                moved = (*locals_[:place], outcome.local, *locals_[place + 1 :])
                network = tuple(sorted(set(after) if self._duplicating else after))
                left = (crashes - (source == CRASH), stops - (source == STOP))
                yield move, (moved, network, *left, self.remember(memory, node, outcome))

    def _recovery(self, node: int, disk: tuple[Hashable, ...]) -> Hashable:
        key = (node, frozen_exactly(disk))
        if key not in self._recoveries:
            recovered, io = self.new_node(node), Collector(Local(None, (), disk))
            recovered.on_recover(io, copied(disk, {}))
            self._recoveries[key] = frozen((recovered, set(io.timers), io.sent, io.outputs))
        return self._recoveries[key]
