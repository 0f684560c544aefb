"""`Host`: the machine that a node runs on, with clock, timers and disk; the node's `Effects`."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from heapq import heappush
from typing import TYPE_CHECKING, Any, Final

from spanproof.protocols.node import Node, Request
from spanproof.simulation.disk import Disk
from spanproof.simulation.faults import PPM, altered, scrambled
from spanproof.simulation.streams import Stream
from spanproof.vocabulary.consensus import Kind

if TYPE_CHECKING:
    from spanproof.simulation.world import World

Event = tuple[int, int, int, int, Any, int]
"""(time, tie, node, source, payload, cause): the source is a node or one of those below; the cause
is the number of the step in which a message left."""
TIMER, SYNC, REQUEST, FAULT, LOST, START, CALM, SETTLE, CALL = range(-1, -10, -1)
_ATTESTED, _OUTPUT = -1, -2  # in place of a receiver, among what waits for the disk
_ORIGIN_MAX: Final = 10**9  # of a clock, at time 0


def origin_ns(node: int) -> int:
    """What a node's clock shows at time 0. No two clocks agree."""
    return _ORIGIN_MAX * (1 + node)


class Host:
    __slots__ = (
        "_heap",
        "_steps",
        "_tie",
        "byzantine",
        "deferred",
        "direct",
        "disk",
        "drift",
        "held",
        "id",
        "loss",
        "node",
        "omits",
        "origin",
        "paused",
        "sent",
        "since",
        "slow",
        "slow_disk",
        "stream",
        "sync",
        "timers",
        "world",
    )

    def __init__(self, world: World, id: int) -> None:  # noqa: A002
        self.world, self.id = world, id
        self._heap, self._steps, self._tie = world.heap, world.steps, world.tie
        self.node: Node | None = None
        self.stream = Stream(world.setup.seed, f"node {id}")
        self.origin, self.since, self.drift = origin_ns(id), 0, 0
        self.timers: dict[str, Event] = {}
        self.disk = Disk()
        self.sync: Event | None = None
        self.held: list[tuple[int, Any]] | None = None  # not None: an fsync is due
        self.paused = False
        self.deferred: list[Event] = []
        self.omits = self.byzantine = "none"
        self.slow = self.slow_disk = self.loss = 0
        self.sent: dict[int, Hashable] = {}  # the first to each, for a node that replays
        self.direct = False
        self.review()

    def review(self) -> None:
        """Whether a message needs nothing but a place in the heap."""
        usual = self.held is None and not self.slow and self.byzantine == "none"
        self.direct = usual and not self.world.in_rounds

    # -- clock: origin + (1 + drift) · time, piecewise

    @property
    def now(self) -> int:
        return self.origin + (self.world.now - self.since) * (PPM + self.drift) // PPM

    def set_drift(self, ppm: int) -> None:
        now, old = self.world.now, self.drift
        self.origin, self.since, self.drift = self.now, now, ppm
        for name, timer in list(self.timers.items()):
            if timer[0] > now:
                self.set_timer(name, -((now - timer[0]) * (PPM + old) // PPM))

    def set_timer(self, name: str, delay_ns: int) -> None:
        due = self.world.now - (-delay_ns * PPM // (PPM + self.drift))
        self.timers[name] = timer = (due, self._tie(), self.id, TIMER, name, 0)
        heappush(self._heap, timer)

    def cancel_timer(self, name: str) -> None:
        self.timers.pop(name, None)

    def random(self, n: int) -> int:
        return self.stream.next() % n

    # -- network

    def send(self, to: int, message: Hashable) -> None:
        if self.direct and to != self.id:
            world = self.world
            heappush(
                self._heap,
                (world.now + world.latency(), self._tie(), to, self.id, message, len(self._steps)),
            )
        elif self.held is not None:
            self.held.append((to, message))
        elif to == self.id:
            self.world.local.append((self, message))
        else:
            self._send_oddly(to, message)

    def _send_oddly(self, to: int, message: Hashable) -> None:
        world, source = self.world, self.id
        at = world.arrival() + self.slow
        match self.byzantine:
            case "silent":
                return
            case "corrupt":
                message = altered(message, 1)
            case "scramble":
                message = scrambled(message, world.fates.below)
            case "equivocate":
                message = altered(message, to + 1)
            case "replay":
                message = self.sent.setdefault(to, message)
            case "forge":
                source = next((each for each in world.ids if each not in (source, to)), source)
                if source != self.id and world.setup.conditions.signatures:
                    source, message = LOST, (source, "its signature is forged")
        heappush(self._heap, (at, self._tie(), to, source, message, len(self._steps)))

    # -- disk

    def persist(self, record: Hashable) -> None:
        self.disk.tail.append(record)
        self._await_disk()

    def rewrite(self, records: Sequence[Hashable]) -> None:
        self.disk.rewrite(records)
        self._await_disk()

    def _await_disk(self) -> None:
        if self.held is not None:
            return
        self.held, self.direct, world = [], False, self.world
        if longest := world.setup.conditions.disk + self.slow_disk:
            due = world.now + 1 + world.disks.below(longest)
            self.sync = (due, self._tie(), self.id, SYNC, None, 0)
            heappush(self._heap, self.sync)
        else:
            world.local.append((self, None))

    def synced(self) -> None:
        """Everything written so far is durable, and what waited for it leaves."""
        self.disk.sync()
        held, self.held, self.sync = self.held or (), None, None
        self.review()
        for to, what in held:
            if to == _ATTESTED:
                self.note(*what)
            elif to == _OUTPUT:
                self.output(*what)
            else:
                self.send(to, what)

    def crash(self, survival: str, draw: int) -> None:
        self.disk.crash(survival, draw)
        self.node = self.held = self.sync = None
        self.paused = False
        self.timers.clear()
        self.deferred.clear()
        self.review()

    # -- what the run keeps

    def output(self, request: Request, result: Hashable) -> None:
        if self.held is None:
            self.world.outputs.append((len(self._steps), request, result))
        else:
            self.held.append((_OUTPUT, (request, result)))

    def note(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        self.world.notes.append((kind, self.id, term, index, peer, mark, value, len(self._steps)))

    def attest(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        if self.held is None:
            self.note(kind, term, index, peer, mark, value)
        else:
            self.held.append((_ATTESTED, (kind, term, index, peer, mark, value)))


class StillHost(Host):
    """As `explore` has it: without a clock, and without chance."""

    __slots__ = ()

    @property
    def now(self) -> int:
        return 0

    def random(self, n: int) -> int:  # noqa: ARG002 - as its base's
        return 0


class TimedHost(Host):
    """As `explore --delay` has it: the schedule sets its clock's drift, and what `random` gives."""

    __slots__ = ()

    def __init__(self, world: World, id: int) -> None:  # noqa: A002
        super().__init__(world, id)
        drifts = world.setup.explored.drifts if world.setup.explored else ()
        self.drift = dict(zip(world.ids, drifts, strict=False)).get(id, 0)

    def random(self, n: int) -> int:
        return next(self.world.draws, 0) % n
