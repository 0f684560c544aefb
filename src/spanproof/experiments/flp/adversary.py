"""Runs through the graph, with the rounds that they really have: shortest ones, and the endless
one.

The adversary is that of the paper's theorem 1. Processes wait in a queue; the first takes its
oldest message, or else a timer, after whatever other steps make the result bivalent again (lemma
3), and goes to the back. The graph is finite, so the adversary comes back to where it was: a lasso.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Hashable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.experiments.flp.graph import NONE, Graph, all_inputs
from spanproof.experiments.flp.processes import Configuration, Event, Step
from spanproof.protocols import Use
from spanproof.simulation.host import TIMER

_PATIENCE: Final = 1  # messages that may go ahead of an older timer


class Moment(NamedTuple):
    """A step of a run. `event` None: the node has nothing to take. `ways`: the valence after each
    step that could have been taken instead, or this one; none for a message without effect."""

    node: int
    event: Event | None
    coins: tuple[int, ...] = ()
    ways: tuple[int, ...] = ()
    decision: int | None = None


class Run(NamedTuple):
    """`cycle` repeats for ever; the node `stopped` takes no step in it."""

    inputs: tuple[int, ...]
    prefix: list[Moment]
    cycle: Sequence[Moment] = ()
    stopped: int | None = None


class _Position(NamedTuple):
    """`queues`: the events of each process, the oldest first. `n_messages`: how many it has taken
    while a timer waited."""

    configuration: Configuration
    queues: tuple[tuple[int, ...], ...]
    n_messages: tuple[int, ...]


class Adversary:
    def __init__(self, graph: Graph) -> None:
        self._graph, self._processes = graph, graph.processes

    def shortest(self, distances: Int32, inputs: tuple[int, ...] | None = None) -> Run:
        """To a configuration of distance 0; by default from the nearest initial one."""
        return self._shortest(distances, inputs)[0]

    def blocked(self, inputs: tuple[int, ...] | None = None, without: int = -1) -> Run | None:
        """A run in which one node stops, and the others wait for ever; by default any."""
        graph, ids = self._graph, self._processes.ids
        can_step = graph.of_each_process(lambda process: bool(self._processes.steps(process)))
        for place, node in enumerate(ids):
            stuck = (graph.decided == NONE) & ~np.delete(can_step, place, axis=1).any(axis=1)
            if without not in (-1, node) or not stuck.any():
                continue
            distances = graph.distances(stuck)
            if not inputs or distances[graph.number(self._processes.initial(inputs))] >= 0:
                run, end = self._shortest(distances, inputs)
                others = [pair for pair in zip(ids, end.queues, strict=True) if pair[0] != node]
                kept = [Moment(n, self._processes.events[e]) for n, queue in others for e in queue]
                return Run(
                    run.inputs, run.prefix + kept, [Moment(n, None) for n, _ in others], node
                )
        return None

    def endless(self, inputs: tuple[int, ...]) -> Run | None:
        """Depth first over stages, each with the fewest steps that lead on."""
        n, start = len(self._processes.ids), self._start(inputs)
        depth_of: dict[Hashable, int | None] = {self._key(start, 0): 0}
        path = [(self._key(start, 0), list[Moment](), self._stages(start, 0))]
        while path:
            if (stage := next(path[-1][2], None)) is None:
                depth_of[path.pop()[0]] = None
                continue
            key = self._key(stage[0], head := len(path) % n)
            if key not in depth_of:
                depth_of[key] = len(path)
                path.append((key, stage[1], self._stages(stage[0], head)))
            elif (depth := depth_of[key]) is not None:
                moments = [moment for _key, steps, _stages in path for moment in steps] + stage[1]
                at = sum(len(steps) for _key, steps, _stages in path[: depth + 1])
                return Run(inputs, moments[:at], moments[at:])
        return None

    def _stages(self, start: _Position, head: int) -> Iterator[tuple[_Position, list[Moment]]]:
        """The ways to a bivalent configuration in which `head` has taken its oldest event."""
        processes = self._processes
        state = processes.processes[start.configuration[head]].state
        ready = (event for event in start.queues[head] if processes.use(state, event) is Use.NOW)
        may_wait = start.n_messages[head] < _PATIENCE
        due = min(
            ready, key=lambda e: may_wait and processes.events[e].source == TIMER, default=None
        )
        if due is None:
            yield start, [Moment(processes.ids[head], None)]
            return
        seen, queue = set[Hashable](), deque([(start, list[Moment]())])
        while queue:
            position, before = queue.popleft()
            steps = list(processes.successors(position.configuration))
            for place, step, after in sorted(
                steps, key=lambda s: (s[0], s[1].event) != (head, due)
            ):
                if not self._graph.is_open(after):
                    continue
                there, moments = self._after(position, place, step, after)
                if (place, step.event) == (head, due) or due not in there.queues[head]:
                    yield there, before + moments
                elif (key := self._key(there, -1)) not in seen:
                    seen.add(key)
                    queue.append((there, before + moments))

    def _key(self, position: _Position, head: int) -> Hashable:
        processes = self._processes
        renumbering = processes.renumbering(*map(processes.rounds, position.configuration))
        queues = (
            tuple(processes.renumbered_event(event, renumbering) for event in queue)
            for queue in position.queues
        )
        return self._graph.number(position.configuration), head, position.n_messages, *queues

    def _start(self, inputs: tuple[int, ...]) -> _Position:
        configuration = self._processes.initial(inputs)
        queues = tuple(map(self._processes.pending, configuration))
        return _Position(configuration, queues, (0,) * len(queues))

    def _shortest(self, distances: Int32, inputs: tuple[int, ...] | None) -> tuple[Run, _Position]:
        def distance(configuration: Configuration) -> int:
            number = self._graph.number(configuration)
            return int(distances[number]) if number >= 0 and distances[number] >= 0 else 2**31

        if inputs is None:
            initial = self._processes.initial
            inputs = min(all_inputs(self._processes), key=lambda each: distance(initial(each)))
        position, moments = self._start(inputs), []
        while distance(position.configuration):
            steps = self._processes.successors(position.configuration)
            position, taken = self._after(position, *min(steps, key=lambda s: distance(s[2])))
            moments += taken
        return Run(inputs, moments), position

    def _after(
        self, position: _Position, place: int, step: Step, after: Configuration
    ) -> tuple[_Position, list[Moment]]:
        """The step, and the delivery of every message that it leaves without effect."""
        processes, queues = self._processes, []
        others = processes.successors(position.configuration)
        ways = (self._graph.valence_of(configuration) for *_, configuration in others)
        known = tuple(valence for valence in ways if valence is not None)
        event_, decision = processes.events[step.event], processes.decision(after[place])
        moments = [Moment(processes.ids[place], event_, step.coins, known, decision)]
        for at, (node, process) in enumerate(zip(processes.ids, after, strict=True)):
            waiting = [*position.queues[at], *processes.batches[step.sent[at]]]
            if at == place:
                waiting.remove(step.event)
            pending, queue = Counter(processes.pending(process)), []
            for event in waiting:
                if pending[event]:
                    pending[event] -= 1
                    queue.append(event)
                elif processes.events[event].source != TIMER:
                    moments.append(Moment(node, processes.events[event]))
            queues.append((*queue, *pending.elements()))
        counts = list(position.n_messages)
        waited = event_.source >= 0 and processes.states[step.state].timers
        counts[place] = min(counts[place] + 1, _PATIENCE) if waited else 0
        return _Position(after, tuple(queues), tuple(counts)), moments
