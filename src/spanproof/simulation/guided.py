"""Guided search: return to states of a kind that is rare so far, and walk on from there at random.

Coverage is the protocol's `shape` of its nodes, such as (role, term gap, commit gap). The search
keeps the shortest schedule to each shape, as in Ecoffet et al. 2021, First return, then explore. It
knows nothing of any bug or property. A walk lets subsets of the nodes talk, as partitions would.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from typing import Final

from spanproof.protocols import View
from spanproof.simulation.disk import SURVIVALS
from spanproof.simulation.faults import Fault
from spanproof.simulation.plans import drifts
from spanproof.simulation.schedules import Replay, Step, for_schedules
from spanproof.simulation.setup import Setup
from spanproof.simulation.streams import Stream

_WALK: Final = 40  # steps
_DEPTH_MAX: Final = 160
_FRESH: Final = 8  # one run in so many begins anew, with other settings
_TOURNAMENT: Final = 4


@dataclass
class _Cell:
    setup: Setup
    steps: list[Step]
    n_visits: int = 0


def searched(setup_of: Callable[[int], Setup], seed: int) -> Iterator[Replay]:
    """Runs without end; `setup_of(seed)` gives the setup of each new beginning."""
    stream = Stream(seed, "guide")
    cells: dict[Hashable, _Cell] = {}
    shapes: list[Hashable] = []
    while True:
        if shapes and stream.below(_FRESH):
            rivals = [cells[stream.one_of(shapes)] for _ in range(_TOURNAMENT)]
            cell = min(rivals, key=lambda cell: cell.n_visits)
            replay = Replay(cell.setup, cell.steps)
        else:
            replay = _begun(setup_of(stream.below(2**32)), stream)
        setup, seen = replay.world.setup, set()
        for _ in _Walk(replay, stream).steps():
            nodes = replay.world.nodes
            shape = setup.protocol.shape(nodes) if setup.protocol.shape and nodes else None
            if shape is None or shape in seen:
                continue
            seen.add(shape)
            known = cells.get(shape)
            if known is not None:
                known.n_visits += 1
                if len(replay.taken) < len(known.steps) or not stream.below(4 * known.n_visits):
                    known.setup, known.steps = setup, replay.taken[:_DEPTH_MAX]
            elif len(replay.taken) <= _DEPTH_MAX:
                cells[shape] = _Cell(setup, replay.taken[:])
                shapes.append(shape)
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
        moves = [self._time_out, self._ask, self._talk, self._talk, self._deliver]
        moves += [self._stream.one_of((self._time_out, self._ask, self._redeliver, self._crash))]
        end = len(self._replay.taken) + _WALK
        for _ in range(_WALK):
            for step in self._stream.one_of(moves)():
                if self._replay.take(step):
                    yield
            if len(self._replay.taken) >= end:
                return

    def _time_out(self) -> Iterator[Step]:
        host = self._world.hosts[self._stream.one_of(self._world.ids)]
        if host.timers:
            yield Step("timer", host.id, self._stream.one_of(list(host.timers)))
            yield from self._talk(host.id)

    def _ask(self) -> Iterator[Step]:
        world = self._world
        if (
            asked := world.setup.protocol.request(
                View(world.nodes, world.asked, self._stream.below)
            )
            if world.nodes
            else None
        ):
            yield Step("request", *asked)
            if self._stream.below(2):
                yield from self._talk(asked[0])

    def _talk(self, first: int | None = None) -> Iterator[Step]:
        """Some nodes exchange their latest messages for a while."""
        stream, ids = self._stream, self._world.ids
        size = stream.one_of((2, len(ids) // 2 + 1, len(ids) // 2 + 1, len(ids)))
        group = sorted(stream.shuffled(ids), key=lambda node: node != first)[:size]
        for _ in range(1 + stream.below(stream.one_of((2, 4, 8)) * size)):
            for node in ids:
                if node in group and self._world.hosts[node].sync:
                    yield Step("sync", node)
            flying = self._replay.flying.items()
            ready = [
                (events[-1][5], key)
                for key, events in flying
                if events and key[0] in group and key[1] in group
            ]
            if not ready:
                return
            source, node, kind = max(ready)[1] if stream.below(2) else stream.one_of(ready)[1]
            yield Step("deliver", node, kind, source)

    def _deliver(self, kind: str = "deliver") -> Iterator[Step]:
        """Any one message, however old."""
        pool = self._replay.flying if kind == "deliver" else self._replay.arrived
        if ready := [(key, len(events)) for key, events in pool.items() if events]:
            (source, node, what), n = self._stream.one_of(ready)
            yield Step(kind, node, what, source, nth=self._stream.below(n))

    def _redeliver(self) -> Iterator[Step]:
        return self._deliver("redeliver")

    def _crash(self) -> Iterator[Step]:
        if self._crashes:
            node, how = self._stream.one_of(self._world.ids), self._stream.one_of(SURVIVALS)
            yield Step("fault", node, Fault("crash", node, how, self._stream.below(2**32)))
            yield Step("fault", node, Fault("restart", node))
