"""Who goes next, where time alone does not say: PCT, delay bounding, or an adversary.

A strategy chooses among the messages, timers and fsyncs that are due within two election time-outs
of the oldest. Whatever it passes over is late, which an asynchronous system must bear.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from heapq import heapify, heappop
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.protocols import TIMEOUT_NS, View
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import FAULT, SYNC, TIMER, Event
from spanproof.simulation.streams import Stream
from spanproof.simulation.world import World

_WINDOW_NS: Final = 2 * TIMEOUT_NS
_STEPS_A_SECOND: Final = 40  # of a node, roughly: k in PCT's bound
_IDLE_MAX: Final = 1000  # faults in a row


class Choice(NamedTuple):
    """A step that `node` can take: `kind` is "message", "timer" or "sync", `what` the message or
    the timer's name."""

    kind: str
    node: int
    source: int
    what: Any


Adversary = Callable[[View, Sequence[Choice]], Choice | Fault]
"""Sees every node, and the choices from the oldest on; takes one, or injects a fault."""


def pct(world: World, depth: int) -> Adversary:
    """Random priorities, and d − 1 random steps at which the running node drops to the bottom: a
    bug of depth d is found with probability ≥ 1/(n·k^(d−1)) (Burckhardt et al. 2010)."""
    stream = Stream(world.setup.seed, "pct")
    priority = {node: depth + rank for rank, node in enumerate(stream.shuffled(world.ids))}
    changes = {stream.below(_length(world)): low for low in range(1, depth)}
    steps = iter(range(2**62))

    def choose(_view: View, choices: Sequence[Choice]) -> Choice:
        ready = [choice for choice in choices if choice.kind != "timer" or choice is choices[0]]
        chosen = max(ready, key=lambda choice: priority[choice.node])
        priority[chosen.node] = changes.get(next(steps), priority[chosen.node])
        return chosen

    return choose


def delay_bounded(world: World, n_delays: int) -> Adversary:
    """The oldest first, but at d random steps it is put off for as long as may be (Emmi, Qadeer &
    Rakamarić 2011)."""
    stream = Stream(world.setup.seed, "delays")
    points = {stream.below(_length(world)) for _ in range(n_delays)}
    steps = iter(range(2**62))
    delayed: list[tuple[type, Choice]] = []  # with the type: tuples of two types can be equal

    def choose(_view: View, choices: Sequence[Choice]) -> Choice:
        typed = [(type(choice.what), choice) for choice in choices]
        delayed[:] = [each for each in typed if each in delayed]
        if next(steps) in points:
            delayed.append(typed[0])
        return next((each for each in typed if each not in delayed), typed[0])[1]

    return choose


def _length(world: World) -> int:
    return max(_STEPS_A_SECOND * len(world.ids) * world.setup.conditions.duration // 10**9, 1)


def run_by(world: World, adversary: Adversary, until: int) -> None:
    """As `World.run`, with the adversary's choice in place of the earliest event."""
    heap, draw = world.heap, Stream(world.setup.seed, "adversary").below
    n_faults = 0
    while heap and heap[0][0] <= until:
        if not _is_choice(world, heap[0]):
            world.perform(heappop(heap))
            continue
        horizon = min(heap[0][0] + _WINDOW_NS, until)
        due = sorted(event for event in heap if event[0] <= horizon and _is_choice(world, event))
        choices = [_choice(event) for event in due]
        chosen = adversary(View(world.nodes, world.asked, draw), choices)
        n_faults = n_faults + 1 if isinstance(chosen, Fault) else 0
        if isinstance(chosen, Fault) and n_faults < _IDLE_MAX:
            world.perform((world.now, 0, -1, FAULT, chosen, 0))
        elif taken := [
            event for event, choice in zip(due, choices, strict=True) if choice is chosen
        ]:
            event = taken[0]
            heap.remove(event)
            heapify(heap)
            world.perform(event)
        else:
            raise UsageError(
                f"the adversary chose {chosen!r:.60}",
                "return one of the choices, or occasionally a Fault",
            )
    world.now = max(world.now, until)


def _is_choice(world: World, event: Event) -> bool:
    return event[3] >= SYNC and world.is_due(event)


def _choice(event: Event) -> Choice:
    _time, _tie, node, source, what, _cause = event
    return Choice(
        {TIMER: "timer", SYNC: "sync"}.get(source, "message"), node, max(source, -1), what
    )
