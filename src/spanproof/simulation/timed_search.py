"""`TimedSearch`: a search in the order of time, whose findings the simulator must confirm."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import Final

from spanproof.kernels.protocol_rows import KNOWN_ONLY
from spanproof.simulation.bounds import Bounds, Counterexample, Exploration
from spanproof.simulation.clocks import TimedSystem
from spanproof.simulation.search import BATCH_STATES, Search
from spanproof.simulation.successors import Batch
from spanproof.simulation.timetables import Event, replays
from spanproof.simulation.views import Goal, Views

_ATTEMPTS_MAX: Final = 500  # states whose runs are tried, for one property


class TimedSearch(Search):
    """Each state is first met at its earliest time, so the horizon need not be part of it."""

    def __init__(
        self, system: TimedSystem, bounds: Bounds, views: Views, progress: Callable[[int], None]
    ) -> None:
        super().__init__(system, bounds, views, None, progress)
        self._system = system
        self._attempts: Counter[tuple[str, str]] = Counter()

    def run(self) -> Exploration:
        """Check *always* and *sometimes*. Raises RegridError."""
        found = super().run()
        found.grid, found.is_sample = self._system.grid, self._system.is_sample
        found.unconfirmed = list(self._attempts)
        return found

    def _batches(self) -> Iterator[Batch]:
        horizon_ns, tick_ns = self._system.timing.horizon_ns, self._system.grid.tick_ns
        at = now_ns = 0
        while at < self._states.size:
            yield from self._breadth_first(at)
            self._found.elapsed_ns, end = now_ns, self._states.size
            while at < end:
                last = min(end, at + BATCH_STATES)
                batch = self._successors.batch(self._states, at, last, ticks=True)
                if 0 < horizon_ns <= now_ns:
                    batch.flags[:] = KNOWN_ONLY
                yield batch
                at = batch.end
            now_ns += tick_ns

    def _meet(self, goal: Goal, state: int) -> bool:
        key, duplicating = (goal.kind, goal.name), self._bounds.is_duplicating
        for replay in replays(self._system, self._events(state), duplicating=duplicating):
            world = replay.world
            if goal.kind == "always" and goal.name in world.invariants.broken:
                self._attempts.pop(key, None)
                self._found.counterexample = Counterexample(
                    goal.name, "always", replay.taken, replay=replay
                )
                return True
            if goal.kind == "sometimes" and goal.test(world.nodes, *world.invariants.memory(world)):
                self._attempts.pop(key, None)
                return super()._meet(goal, state)
        self._attempts[key] += 1
        if self._attempts[key] == _ATTEMPTS_MAX:
            self._views.drop(goal)
            return goal.kind == "always"
        return False

    def _events(self, state: int) -> list[Event]:
        root, *vias = self._path(state)
        starts = zip(self._machines.ids, self._system.starts[root], strict=True)
        events, ticks = [Event(node, -1, outcome) for node, outcome in starts], 0
        for via in vias:
            if via < 0:
                ticks += 1
            else:
                move, outcome = self._successors.outcomes[via]
                events.append(Event(self._machines.moves[move].node, move, outcome, ticks))
        return events
