"""One schedule for every store: healthy, partitioned, healed, with clients at every node.

Messages take 1 to 10 ms, and the nodes' clocks differ by seconds. A client gives up at the
deadline. No request starts within one deadline of a window's end, so each request belongs to one
window.

The clients of each node write a key of their own, which all clients read; this reveals stale reads.
All clients also write a shared key, which is replaced every 250 ms; this reveals lost writes. At
the end, every node reads every key. A client of the CRDT takes the greatest sibling.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import count
from typing import Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.experiments.trials import trial
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.history import Operation, history_of
from spanproof.protocols.catalogue import protocol
from spanproof.protocols.node import Request
from spanproof.protocols.replicas.quorum import sizes
from spanproof.simulation.conditions import MS, SECOND
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import FAULT, REQUEST
from spanproof.simulation.setup import Setup
from spanproof.simulation.streams import Stream
from spanproof.simulation.world import World
from spanproof.table import Table

WINDOWS: Final = ("healthy", "partition", "healed")
SIDES: Final = ("majority", "minority")
START_NS, WINDOW_NS = SECOND, 3 * SECOND
END_NS: Final = START_NS + len(WINDOWS) * WINDOW_NS
_LAST_READS_NS: Final = END_NS + 4 * SECOND  # after every node has given up retrying
_KEY_NS: Final = 250 * MS
_PLAIN: Final = "quorum-no-write-back"
NAMES: Final = ("raft", "quorum", _PLAIN, "lww", "crdt")


class Store(NamedTuple):
    """`r` and `w`: how many nodes a read and a write wait for."""

    name: str
    r: int
    w: int
    n: int
    setup: Setup

    @property
    def label(self) -> str:
        return f"{self.name}:{self.r}:{self.w}" if self.name.startswith("quorum") else self.name

    @property
    def promise(self) -> str:
        if self.r == self.w == 1:
            return "AP"
        is_atomic = self.setup.protocol.level(self.setup.settings, self.n) == "linearizable"
        return "CP" if is_atomic else "neither"


class Schedule(NamedTuple):
    n_nodes: int
    seed: int
    rate: int
    deadline_ns: int

    @property
    def minority(self) -> tuple[int, ...]:
        return tuple(range(1, (self.n_nodes + 1) // 2))

    @property
    def defaults(self) -> list[str]:
        return [
            "raft",
            "quorum",
            _PLAIN,
            f"{_PLAIN}:1:{self.n_nodes}",
            f"{_PLAIN}:1:1",
            "lww",
            "crdt",
        ]

    def store(self, spelt: str) -> Store:
        """Of NAME, or NAME:R:W for a quorum. Raises UsageError."""
        (name, *numbers), n = spelt.strip().split(":"), self.n_nodes
        if name not in NAMES:
            hint = suggestion(name, NAMES, f"choose from {', '.join(NAMES)}")
            raise UsageError(f"there is no store {name!r:.40}", hint)
        is_quorum, allowed = name.startswith("quorum"), [str(k) for k in range(1, n + 1)]
        if numbers and not (is_quorum and len(numbers) == 2 and set(numbers) <= set(allowed)):
            raise UsageError(f"{spelt!r:.40}: only a quorum takes :R:W, each from 1 to {n}")
        made = protocol("quorum" if is_quorum else name)
        settings = {"write_back": name != _PLAIN, **dict(zip("rw", numbers, strict=False))}
        setup = trial(
            replace(made, node=made.server(made.node)),
            nodes=n,
            faults="none",
            settings=settings if is_quorum else made.in_service,
        ).setup(self.seed)
        return Store(
            name, *((1, 1) if name in ("lww", "crdt") else sizes(setup.settings, n)), n, setup
        )

    def requests(self) -> list[tuple[int, int, Request]]:
        """(time, node, request); each has a client of its own, and each write its own value."""
        stream, numbers, found = Stream(self.seed, "clients"), count(1), []
        for begin in range(START_NS, END_NS, WINDOW_NS):
            at = begin
            while (at := at + 1 + stream.below(2 * SECOND // self.rate)) < (
                begin + WINDOW_NS - self.deadline_ns
            ):
                n, node, other = next(numbers), *(1 + stream.below(self.n_nodes) for _ in "no")
                shared = f"shared-{(at - START_NS) // _KEY_NS}"
                reads = (("get", n, n, key) for key in (shared, f"own-{other}"))
                writes = (("put", n, n, key, n) for key in (shared, f"own-{node}"))
                found.append((at, node, stream.one_of((*reads, *writes))))
        keys = dict.fromkeys(request[3] for *_, request in found)
        last = ((node, key, next(numbers)) for key in keys for node in range(1, self.n_nodes + 1))
        return found + [(_LAST_READS_NS, node, ("get", n, n, key)) for node, key, n in last]

    def spans(self, store: Store) -> Table:
        """Run it; a span for each request."""
        world, requests = World(store.setup), self.requests()
        cut = Fault("partition", how="halves", group=self.minority, lasts=WINDOW_NS)
        world.at(START_NS + WINDOW_NS, -1, FAULT, cut)
        for at, node, request in requests:
            world.at(at, node, REQUEST, request)
        world.run(_LAST_READS_NS + self.deadline_ns)
        history = history_of("register", self._operations(world, requests))
        level = "linearizable" if store.promise == "CP" else "eventual"
        return spans_of(replace(history, settling=SECOND), id=store.label, level=level)

    def _operations(
        self, world: World, requests: list[tuple[int, int, Request]]
    ) -> Iterator[Operation]:
        """A request goes to the first session at its node that is free; one that gave up ends."""
        answers = {
            request: (world.steps[step - 1][0], result)
            for step, request, result in reversed(world.outputs)
        }
        free_from: defaultdict[int, dict[str, int]] = defaultdict(dict)
        for at, node, request in requests:
            returned, result = answers.get(request, (None, None))
            sessions = free_from[node]
            session = next((s for s, end in sessions.items() if end < at), f"{node}.{request[1]}")
            sessions.pop(session, None)
            is_read, key = request[0] == "get", request[3]
            f, arg = ("read", None) if is_read else ("write", request[4])
            if returned is not None and returned - at <= self.deadline_ns:
                sessions[session] = returned
                yield Operation(f, arg, result, at, returned, session, key=key)
            else:
                yield Operation(f, arg, None, at, at + self.deadline_ns, session, "info", key)


def node_of(operation: Operation) -> int:
    return int(str(operation.process).partition(".")[0])
