"""A schedule: the steps of a run, written out. What it does not list does not happen.

Any sublist is a legal run of an asynchronous system: a message that is not listed is lost, and a
timer never fires before it is due. A step that cannot be taken is skipped.

A timed schedule, which `explore --delay` saves, is a legal run of a synchronous system: every timer
fires when it is due, listed or not, and a message that is older than the delay cannot arrive.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from dataclasses import replace
from heapq import heapify
from typing import Any, Final, NamedTuple

from spanproof.simulation.conditions import MS, Conditions
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import CALM, FAULT, REQUEST, SYNC, TIMER, Event
from spanproof.simulation.plans import calm
from spanproof.simulation.setup import Setup
from spanproof.simulation.world import World

STEP_NS: Final = MS  # what a step without a time takes
_KINDS: Final = {TIMER: "timer", SYNC: "sync", REQUEST: "request", FAULT: "fault", CALM: "calm"}
_OF_THE_NETWORK: Final = (
    "partition",
    "heal",
    "omission",
    "pause",
    "resume",
    "slow",
    "lossy",
    "slow-disk",
)


class Step(NamedTuple):
    """kind       node                 what
    deliver    the receiver         the message's type; from `source`
    redeliver  the same             one that has arrived before, once more
    timer      whose it is          its name
    sync       whose fsync returns
    request    who is asked         the request
    fault                           the `Fault`
    calm       who stays deaf, −1   the rest of the run is left to a calm network

    Of several such messages it takes `message` if that is there, else the `nth` from the newest.
    """

    kind: str
    node: int
    what: Any = None
    source: int = -1
    at: int = 0
    message: Hashable = None
    nth: int = 0


def for_schedules(setup: Setup) -> Setup:
    """Without the conditions that a schedule replaces."""
    old = setup.conditions
    return replace(
        setup, conditions=Conditions(delay=old.delay, disk=old.disk, signatures=old.signatures)
    )


def steps_of(world: World, *, through_calm: bool) -> list[Step]:
    """What happened in it. Faults of the network show in what is listed, and are left out."""
    steps = []
    seen = set()
    for at, _tie, node, source, what, cause in world.steps:
        if source >= 0 and source != node:
            message = (cause, source, node, type(what), what)
            kind = "redeliver" if message in seen else "deliver"
            seen.add(message)
            steps.append(Step(kind, node, type(what).__name__, source, at, what))
        elif source == CALM:
            if not through_calm:
                return [*steps, Step("calm", what, at=at)]
        elif source in _KINDS and not (source == FAULT and what.kind in _OF_THE_NETWORK):
            steps.append(Step(_KINDS[source], node, what, at=at))
    return steps


class Replay:
    """A world that takes steps as it is told. `taken` are those that it could, made exact;
    `skipped` the numbers of the others that it began with, from 1."""

    def __init__(self, setup: Setup, steps: Iterable[Step] = ()) -> None:
        self.world = World(setup)
        self.taken: list[Step] = []
        self.flying: dict[tuple[int, int, str], list[Event]] = {}
        self.arrived: dict[tuple[int, int, str], list[Event]] = {}
        self._collect()
        self.skipped = [nth for nth, step in enumerate(steps, 1) if not self.take(step)]

    def _collect(self) -> None:
        heap = self.world.heap
        for event in sorted((e for e in heap if e[3] >= 0), key=lambda event: event[1]):
            self.flying.setdefault((event[3], event[2], type(event[4]).__name__), []).append(event)
        heap.clear()

    def take(self, step: Step) -> bool:
        """Whether it could be taken."""
        world = self.world
        if not world.setup.is_timed:
            return self._take(step, max(step.at or world.now + STEP_NS, world.now))
        at = max(step.at, world.now)
        if step.kind == "timer":
            if step.node not in world.hosts or step.what not in world.hosts[step.node].timers:
                return False
            at = max(world.hosts[step.node].timers[step.what][0], world.now)
        hosts = [host for host in world.hosts.values() if not host.paused]
        while timers := [t for host in hosts for t in host.timers.values() if t[0] < at]:
            due, _tie, node, _source, name, _cause = min(timers)
            due = max(due, world.now)
            self._take(Step("timer", node, name, at=due), due)
        world.now = at
        if step.kind == "timer":
            timer = world.hosts[step.node].timers.get(step.what)
            if timer is None or timer[0] > at:
                return False
        elif step.source >= 0:
            if (nth := self._timely(step)) is None:
                return False
            step = step._replace(message=None, nth=nth)
        return self._take(step._replace(at=at), at)

    def _timely(self, step: Step) -> int | None:
        """The `nth` of the oldest message that fits the step and can still arrive."""
        world, key = self.world, (step.source, step.node, step.what)
        events = (self.flying if step.kind == "deliver" else self.arrived).get(key, [])
        fitting = [
            nth
            for nth, (*_, message, cause) in enumerate(reversed(events))
            if (nth == step.nth if step.message is None else message == step.message)
            and world.now - world.steps[cause - 1][0] <= world.setup.conditions.delay
        ]
        return max(fitting, default=None)

    def _take(self, step: Step, at: int) -> bool:
        world = self.world
        host = world.hosts.get(step.node)
        event: Event | None
        if step.kind == "calm":
            world.now, world.troubled = at, True
            for each in world.hosts.values():
                world.heap += [*each.timers.values(), *filter(None, [each.sync])]
            heapify(world.heap)
            calm(world, step.node)
        elif step.kind == "fault":
            fault: Fault = step.what
            n_before = len(world.steps)
            if host is not None or fault.node < 0:
                world.perform((at, 0, -1, FAULT, fault, 0))
            if len(world.steps) == n_before:
                return False
        elif host is None or host.node is None:
            return False
        elif step.kind == "request":
            world.perform((at, 0, step.node, REQUEST, step.what, 0))
        elif step.kind in ("timer", "sync"):
            if (event := host.sync if step.kind == "sync" else host.timers.get(step.what)) is None:
                return False
            if step.kind == "sync":  # a disk is as fast as the schedule says
                event = host.sync = (at, *event[1:])
            world.now = at
            world.perform(event)
        else:
            key = (step.source, step.node, step.what)
            events = (self.flying if step.kind == "deliver" else self.arrived).get(key)
            if not events:
                return False
            nth = next((n for n, e in enumerate(reversed(events)) if e[4] == step.message), None)
            nth = min(step.nth, len(events) - 1) if nth is None else nth
            event = events[-1 - nth]
            if step.kind == "deliver":
                self.arrived.setdefault(key, []).append(events.pop(-1 - nth))
            step = step._replace(message=event[4], nth=nth)
            world.perform((at, *event[1:]))
        self.taken.append(step)
        if world.heap:
            self._collect()
        return True
