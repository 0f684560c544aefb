"""The shutdown of a Collector during an outage, as a process, and the runs in which it hangs.

After the signal, the Collector stops one component at a time, each before those that it calls
(core, service/internal/graph). A receiver stops when its calls have returned, and a buffer in
memory when it has passed everything on. An exporter first ends its retries. So a component can wait
for an exporter whose turn never comes:

    shutdown ─▶ batch ─▶ full queue ─▶ retries ─▶ (end only when the shutdown reaches the exporter)

The search fills the buffers between one thread and one backend, sends the signal, and lets every
thread go on. It ends at the exit, or where every thread is blocked or repeats itself: the hang.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.process import Collector, State, awaited
from spanproof.topics.processes.collector.stalls import follow_waits
from spanproof.topics.processes.collector.terms import (
    Action,
    Components,
    Offer,
    Shielded,
    Term,
    Thread,
)
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.runs import Party, Step

RUNNING: Final = -1
_CHECK_EVERY: Final = 1024
_ORDINARY: Final = ("overflow", "eviction")  # what a full buffer does needs no further fault


class Phase(NamedTuple):
    """The threads, and the one that is being stopped. After the last, the process has exited."""

    threads: State
    turn: int = RUNNING


Move = tuple[Step, Phase]


class Shutdown(Process[Phase]):
    """A Collector with `every_fault`, whose backends in `down` stay down, and which gets SIGTERM.

    Clients give up once the signal has come. No other fault occurs.
    """

    def __init__(self, collector: Collector, down: Components) -> None:
        self.name, self.initial = collector.name, Phase(collector.initial)
        self._collector, self._down = collector, down

    def moves(self, state: Phase) -> Sequence[tuple[str, Phase]]:
        return list(dict.fromkeys((step.label, target) for step, target in self.steps(state)))

    def steps(self, state: Phase) -> Sequence[Move]:
        threads = range(len(state.threads))
        return [*self.advance(state), *(move for i in threads for move in self.steps_of(state, i))]

    def has_exited(self, phase: Phase) -> bool:
        return phase.turn == len(phase.threads)

    def advance(self, phase: Phase) -> list[Move]:
        """The step of the shutdown itself, if it can take one."""
        following = phase._replace(turn=phase.turn + 1)
        if phase.turn == RUNNING:
            return [(Step("sigterm", (Party("Collector", "sigterm"),)), following)]
        if self.has_exited(phase) or not self._can_stop(phase):
            return []
        thread = self._collector.threads[phase.turn]
        label = f"stopped.{thread.component.name}"
        return [(Step(label, (Party(thread.name, label),)), following)]

    def steps_of(self, phase: Phase, i: int) -> list[Move]:
        """The steps of thread i, the most ordinary first."""
        is_inlet = i < self._collector.n_inlets
        if i < phase.turn:  # it has stopped
            return []
        if is_inlet and phase.turn != RUNNING and self._is_between_units(phase, i):
            return []
        moves = self._collector.actions_of(phase.threads, i)
        chosen = (
            [move for move in moves if self._interrupts(move[0], phase, i)]
            or [move for move in moves if self._is_outage(move[0])]
            or [move for move in moves if _is_ordinary(move[0])]
        )
        return [(action.step, phase._replace(threads=target)) for action, target in chosen]

    def _can_stop(self, phase: Phase) -> bool:
        match self._collector.threads[phase.turn].kind:
            case "detached":
                return True
            case "memory":
                return not phase.threads[phase.turn].held
        return self._is_between_units(phase, phase.turn)

    def _is_between_units(self, phase: Phase, i: int) -> bool:
        return phase.threads[i].stack == self._collector.initial[i].stack

    def _interrupts(self, action: Action, phase: Phase, i: int) -> bool:
        if not action.fault or phase.turn == RUNNING:
            return False
        if action.fault.kind == "deadline":  # a receiver without clients cancels its own call
            is_shielded = any(isinstance(frame, Shielded) for frame in phase.threads[i].stack)
            return i < self._collector.n_inlets and not is_shielded
        thread, stopping = self._collector.threads[i], self._collector.threads[phase.turn]
        is_own = action.fault.component is thread.component
        return action.fault.kind == "stop" and is_own and thread.name == stopping.name

    def _is_outage(self, action: Action) -> bool:
        fault = action.fault
        return fault is not None and fault.kind == "outage" and fault.component in self._down


def _is_ordinary(action: Action) -> bool:
    return action.fault is None or action.fault.kind in _ORDINARY


def _can_route(action: Action) -> bool:
    """An error can be the only way to the next level of a failover."""
    return not action.fault or action.fault.kind in (*_ORDINARY, "rejection", "memory")


class Ending(NamedTuple):
    """A run from the start to the exit, or to the cycle in which the shutdown hangs.

    `waiting` has each thread that is still at work then, with the threads that it waits for.
    """

    steps: tuple[Step, ...]
    exits: bool
    waiting: dict[Thread, list[Thread]]


def stop_during_outage(
    collector: Collector, holder: Thread, exporter: Component, bounds: Bounds
) -> Ending | None:
    """An outage that begins as the holder waits for that backend, if it ever does, and a shutdown.

    Raises BoundError.
    """
    if not (filled := _Filling(collector, holder, exporter).search(bounds)):
        return None
    shutdown, (steps, state) = Shutdown(collector, frozenset([exporter])), filled
    phase = _come_to_rest(shutdown, collector, Phase(state), steps)
    while own := shutdown.advance(phase):
        step, phase = own[0]
        steps.append(step)
        if not shutdown.advance(phase):
            phase = _come_to_rest(shutdown, collector, phase, steps)
        bounds.check("following a shutdown", len(steps), terms=True)
    waiting = {
        collector.threads[i]: [
            collector.threads[j] for j in follow_waits(collector, phase.threads, i)
        ]
        for i in collector.busy(phase.threads)
    }
    return Ending(tuple(steps), shutdown.has_exited(phase), waiting)


def _come_to_rest(
    shutdown: Shutdown, collector: Collector, phase: Phase, steps: list[Step]
) -> Phase:
    """Lets the busy threads go on until each is idle, is blocked, or only repeats itself."""
    while True:
        before, taken = phase, list[Step]()
        for i in collector.busy(phase.threads):
            seen = set[Phase]()
            while phase not in seen and (moves := shutdown.steps_of(phase, i)):
                seen.add(phase)
                step, phase = moves[0]
                taken.append(step)
                if phase.threads[i] == collector.initial[i]:  # no client calls again
                    break
        if phase == before:
            return phase
        steps += taken


class _Filling:
    """A search for a run after which a holder waits for an exporter's backend.

    Depth first, and only one thread moves at a time: the one that brings a unit to the holder, or
    the one that the holder waits for. So the interleavings of the others are never looked at.
    """

    def __init__(self, collector: Collector, holder: Thread, exporter: Component) -> None:
        self._collector, self._holder, self._exporter = collector, holder, exporter
        self._feeds: dict[Term, bool] = {}  # whether a term can hand a unit to the holder
        for thread in collector.threads:
            fold(thread.work, lambda term: term.parts, self._can_feed, self._feeds)
        self._feeders = [i for i, one in enumerate(collector.threads) if self._feeds[one.work]]

    def search(self, bounds: Bounds) -> tuple[list[Step], State] | None:
        start = self._collector.initial
        parents: dict[State, tuple[State, Step] | None] = {start: None}
        stack, due = [start], 0
        while stack:
            state = stack.pop()
            first = self._choose_first(state)
            i = follow_waits(self._collector, state, first)[-1]
            is_holder = self._collector.threads[first] is self._holder
            if is_holder and awaited(state[i]) is self._exporter:
                return _steps_to(state, parents), state
            for step, target in reversed(self._rank_moves(state, i, is_holder=is_holder)):
                if target not in parents:
                    parents[target] = state, step
                    stack.append(target)
            if len(parents) > due:
                due = min(len(parents) + _CHECK_EVERY, bounds.limit(terms=True))
                bounds.check("filling the buffers before a shutdown", len(parents), terms=True)
        return None

    def _can_feed(self, term: Term) -> bool:
        is_offer = isinstance(term, Offer) and term.buffer is self._holder
        return is_offer or any(self._feeds[part] for part in term.parts)

    def _choose_first(self, state: State) -> int:
        """The holder if it has a unit, or else the last thread before it that has one."""
        own = self._collector.number[self._holder]
        return next(i for i in (own, *reversed(self._feeders)) if state[i].held)

    def _rank_moves(self, state: State, i: int, *, is_holder: bool) -> list[tuple[Step, State]]:
        def leads_on(target: State) -> bool:
            top = target[i].stack[-1]
            if not target[i].held or target[i] == self._collector.initial[i]:  # it has finished
                return False
            return self._exporter in top.waits_for if is_holder else self._feeds[top]

        moves = self._collector.actions_of(state, i)
        useful = [(action.step, target) for action, target in moves if _can_route(action)]
        return sorted(useful, key=lambda move: not leads_on(move[1]))


def _steps_to(state: State, parents: dict[State, tuple[State, Step] | None]) -> list[Step]:
    steps = []
    while parent := parents[state]:
        state, step = parent
        steps.append(step)
    return steps[::-1]
