"""Guided search: return to states of a kind that is rare so far, and walk on from there at random.

Coverage is the protocol's `shapes` of its nodes, such as (role, term gap, commit gap). The search
keeps the shortest schedule to each shape, as in Ecoffet et al. 2021, First return, then explore. It
asks no judge, and knows no mutant. A walk lets subsets of the nodes talk, as partitions would.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import count, islice, takewhile
from typing import Final

from spanproof.protocols import View
from spanproof.simulation.disk import SURVIVALS
from spanproof.simulation.faults import Fault
from spanproof.simulation.plans import drifts
from spanproof.simulation.schedules import Replay, Step, for_schedules
from spanproof.simulation.setup import Setup
from spanproof.simulation.streams import Stream

_WALK: Final = 45  # steps
_DEPTH_MAX: Final = 120
_ISLAND: Final = 100  # runs with one setup; every second search has twice as many, and so on
_TOURNAMENT: Final = 8


@dataclass
class _Cell:
    steps: list[Step]
    n_visits: int = 0


def searched(setup_of: Callable[[int], Setup], seed: int) -> Iterator[Replay]:
    """Runs without end; `setup_of(seed)` gives the setup of each new beginning."""
    stream = Stream(seed, "guide")
    for nth in count(1):
        begun = _begun(setup_of(stream.below(2**32)), stream)
        yield from islice(
            _search(begun.world.setup, begun.taken, stream), _ISLAND * (nth & -nth).bit_length()
        )


def _search(setup: Setup, first: list[Step], stream: Stream) -> Iterator[Replay]:
    cells = [_Cell(first)]
    known: dict[Hashable, _Cell] = {}
    while True:
        rivals = [stream.one_of(cells) for _ in range(_TOURNAMENT)]
        start = min(rivals, key=lambda cell: cell.n_visits)
        start.n_visits += 1
        replay, seen = Replay(setup, start.steps), set()
        for _ in _Walk(replay, stream).steps():
            nodes = replay.world.nodes
            for shape in setup.protocol.shapes(nodes) if nodes else ():
                if shape in seen:
                    continue
                seen.add(shape)
                if (cell := known.get(shape)) is not None:
                    cell.n_visits += 1
                    if len(replay.taken) < len(cell.steps):
                        cell.steps = replay.taken[:]
                elif len(replay.taken) <= _DEPTH_MAX:
                    known[shape] = _Cell(replay.taken[:])
                    cells.append(known[shape])
        yield replay


def _begun(setup: Setup, stream: Stream) -> Replay:
    plain = for_schedules(setup)
    old = setup.conditions
    disk = 0 if stream.below(8) else old.disk
    replay = Replay(replace(plain, conditions=replace(plain.conditions, disk=disk)))
    if old.drift:
        for fault in drifts(replay.world.ids, old.drift, stream):
            replay.take(Step("fault", fault.node, fault))
    return replay


class _Walk:
    def __init__(self, replay: Replay, stream: Stream) -> None:
        self._replay, self._world, self._stream = replay, replay.world, stream
        setup = replay.world.setup
        self._crashes = "crash" in setup.protocol.tolerates(setup.settings)

    def steps(self) -> Iterator[None]:
        """Yields after each step."""
        rare = self._stream.one_of(
            (self._time_out, self._ask, self._deliver, self._redeliver, self._crash)
        )
        moves = [self._time_out, self._time_out, self._ask, self._ask, self._go_on, rare]
        end = len(self._replay.taken) + _WALK
        for _ in range(_WALK):
            for step in self._stream.one_of(moves)():
                if self._replay.take(step):
                    yield
            if len(self._replay.taken) >= end:
                return

    def _time_out(self) -> Iterator[Step]:
        """Of one node, up to three times, while it can talk to the same others."""
        host = self._world.hosts[self._stream.one_of(self._world.ids)]
        group = self._group(host.id)
        for _ in range(3):
            if not host.timers:
                return
            yield from self._talk(
                Step("timer", host.id, self._stream.one_of(list(host.timers))), group
            )
            if self._leads(host.id):
                return

    def _group(self, *members: int) -> list[int]:
        """These and others: mostly a bare majority."""
        stream, ids = self._stream, self._world.ids
        size = stream.one_of((2, *[len(ids) // 2 + 1] * 4, len(ids)))
        return sorted(stream.shuffled(ids), key=lambda node: node not in members)[:size]

    def _ask(self) -> Iterator[Step]:
        world = self._world
        view = View(world.nodes, world.asked, self._stream.below)
        if view.nodes and (asked := world.setup.protocol.request(view)):
            yield from self._talk(Step("request", *asked))

    def _go_on(self) -> Iterator[Step]:
        """With one of the latest messages."""
        latest = sorted(
            (events[-1][1], key) for key, events in self._replay.flying.items() if events
        )
        if latest:
            source, node, kind = self._stream.one_of(latest[-len(self._world.ids) :])[1]
            yield from self._talk(Step("deliver", node, kind, source))

    def _talk(self, first: Step, group: list[int] | None = None) -> Iterator[Step]:
        """A step, and for a while what follows from it among some of the nodes."""
        stream, group = self._stream, group or self._group(first.node, first.source)
        since = len(self._world.steps)
        yield first
        for _ in range(stream.below(stream.one_of((6, 12)) * (len(group) - 1) + 1)):
            yield from (Step("sync", node) for node in group if self._world.hosts[node].sync)
            ready = [
                (event[1], nth, key)
                for key, events in self._replay.flying.items()
                if events and events[-1][5] > since and key[0] in group and key[1] in group
                for nth, event in enumerate(
                    takewhile(lambda event: event[5] > since, reversed(events))
                )
            ]
            if not ready:
                return
            _tie, nth, (source, node, kind) = (
                min(ready) if stream.below(8) else stream.one_of(ready)
            )
            led = self._leads(node)
            yield Step("deliver", node, kind, source, nth=nth)
            if self._leads(node) and not led and not stream.below(3):  # cut off as it takes office
                return

    def _leads(self, node: int) -> bool:
        state = self._world.hosts[node].node
        return state is not None and self._world.setup.protocol.leads(state)

    def _deliver(self, kind: str = "deliver") -> Iterator[Step]:
        """Any one message, however old."""
        pool = self._replay.flying if kind == "deliver" else self._replay.arrived
        if ready := [(key, len(events)) for key, events in pool.items() if events]:
            (source, node, what), n = self._stream.one_of(ready)
            yield from self._talk(Step(kind, node, what, source, nth=self._stream.below(n)))

    def _redeliver(self) -> Iterator[Step]:
        return self._deliver("redeliver")

    def _crash(self) -> Iterator[Step]:
        if self._crashes:
            node, how = self._stream.one_of(self._world.ids), self._stream.one_of(SURVIVALS)
            yield Step("fault", node, Fault("crash", node, how, self._stream.below(2**32)))
            yield Step("fault", node, Fault("restart", node))
