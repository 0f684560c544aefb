"""Exact times for an order of events, and its replay in the simulator.

Timers and the delay of messages bound the differences between the events' times, so shortest paths
decide whether such times exist (Bellman-Ford).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, product
from typing import Final, NamedTuple

from spanproof.simulation.clocks import TimedSystem, real_ns
from spanproof.simulation.draws import Delay, outcomes_of
from spanproof.simulation.faults import PPM
from spanproof.simulation.host import START, TIMER
from spanproof.simulation.schedules import Replay
from spanproof.simulation.setup import Explored, Setup
from spanproof.simulation.snapshots import frozen
from spanproof.simulation.states import Machines, Move, Outcome

_DRIFTS_MAX: Final = 243  # combinations of the clocks' rates that are tried
_ROUNDS_MAX: Final = 200  # of a sweep forwards and one backwards; a few are usual
_Bound = tuple[int, int, int]  # (a, b, most): time[b] − time[a] ≤ most


class Event(NamedTuple):
    """A run begins with each node's start, whose `move` is −1."""

    node: int
    move: int
    outcome: Outcome
    ticks: int = 0


class _Timer(NamedTuple):
    """From the event that set it to the last one that it lived to see, which may be its firing."""

    node: int
    delay: Delay
    first: int
    last: int
    fires: bool


def replays(system: TimedSystem, events: Sequence[Event], *, duplicating: bool) -> Iterator[Replay]:
    """Runs of the simulator that keep the bounds on time exactly, and try to follow the events."""
    machines, timing = system.machines, system.timing
    timers = _timers(machines, events)
    fixed = _message_bounds(machines, events, timing.delay_ns, duplicating=duplicating)
    fastest, slowest = (dict.fromkeys(machines.place, n * timing.drift_ppm) for n in (1, -1))
    if _earliest(fixed + _timer_bounds(timers, fastest, slowest), [0] * len(events)) is None:
        return
    ticked = [event.ticks * system.grid.tick_ns for event in events]
    rates = [list(dict.fromkeys((0, -timing.drift_ppm, timing.drift_ppm)))] * len(machines.ids)
    if system.grid.reads_clocks:
        rates = [[system.drift_of(start.outcome.local)] for start in events[: len(machines.ids)]]
    for drifts in islice(product(*rates), _DRIFTS_MAX):
        drift_of: dict[int, int] = dict(zip(machines.ids, drifts, strict=True))
        bounds = fixed + _timer_bounds(timers, drift_of, drift_of)
        if (earliest := _earliest(bounds, [0] * len(events))) is None:
            continue
        for times in filter(None, (_latest(bounds, ticked), _earliest(bounds, ticked), earliest)):
            draws = _draws(events, timers, times, drift_of)
            setup = replace(
                machines.setup,
                conditions=replace(machines.setup.conditions, delay=timing.delay_ns, disk=0),
                explored=Explored(timed=True, drifts=drifts, draws=draws),
            )
            replay = Replay(setup)
            for event, at in zip(events, times, strict=True):
                steps = machines.moves[event.move].steps(again=False) if event.move >= 0 else []
                for step in steps:
                    taken = replay.take(step._replace(at=at))
                    if duplicating and step.kind == "deliver" and not taken:
                        replay.take(step._replace(kind="redeliver", at=at))
            yield replay


def needs_untimely_timer(setup: Setup, moves: Sequence[Move], *, duplicating: bool) -> bool:
    """Whether a run without clocks contradicts its timers' durations and the usual delay."""
    machines = Machines(setup, lambda _node, disk: frozen(disk))
    events, locals_ = [], dict[int, int]()
    for move in (*(Move(node, START, None) for node in machines.ids), *moves):
        number, run = -1, partial(machines.start, move.node)
        if move.source != START:
            number = machines.number(move)
            run = partial(machines.step, locals_[move.node], number)
        if not (outcomes := outcomes_of(run, 0, only_zero=True).each):
            return False
        events.append(Event(move.node, number, outcomes[0]))
        locals_[move.node] = outcomes[0].local
    bounds = _message_bounds(machines, events, setup.conditions.delay, duplicating=duplicating)
    exact = dict.fromkeys(machines.place, 0)
    bounds += _timer_bounds(_timers(machines, events), exact, exact)
    return _earliest(bounds, [0] * len(events)) is None


def _timers(machines: Machines, events: Sequence[Event]) -> list[_Timer]:
    timers = []
    pending: defaultdict[int, dict[str, tuple[Delay, int]]] = defaultdict(dict)
    for nth, (node, move, outcome, _ticks) in enumerate(events):
        kept = {name for name, delay in outcome.timers if delay is None}
        for name in [name for name in pending[node] if name not in kept]:
            fires = machines.moves[move][1:] == (TIMER, name)
            timers.append(_Timer(node, *pending[node].pop(name), nth, fires))
        pending[node] |= {name: (delay, nth) for name, delay in outcome.timers if delay}
    return timers + [
        _Timer(node, delay, first, len(events) - 1, fires=False)
        for node in pending
        for delay, first in pending[node].values()
    ]


def _timer_bounds(
    timers: Sequence[_Timer], fastest: dict[int, int], slowest: dict[int, int]
) -> list[_Bound]:
    """For clocks whose drifts are within these."""
    bounds = []
    for node, delay, first, last, fires in timers:
        least_ns, most_ns = map(real_ns, delay.range_ns, (fastest[node], slowest[node]))
        bounds += [(first, last, most_ns)] + [(last, first, -least_ns)] * fires
    return bounds


def _message_bounds(
    machines: Machines, events: Sequence[Event], delay_ns: int, *, duplicating: bool
) -> list[_Bound]:
    """The events are in order, and the nodes start together. Going backwards, each delivery gets
    the youngest copy of its message that is left."""
    bounds = [(nth, nth - 1, 0) for nth in range(1, len(events))] + [(0, len(machines.ids) - 1, 0)]
    waiting: defaultdict[int, list[int]] = defaultdict(list)
    for nth, event in reversed(list(enumerate(events))):
        for move in event.outcome.sent:
            n_served = len(waiting[move]) if duplicating else 1
            bounds += [(nth, delivery, delay_ns) for delivery in waiting[move][:n_served]]
            del waiting[move][:n_served]
        if event.move >= 0 and machines.moves[event.move].source >= 0:
            waiting[event.move].append(nth)
    return bounds


def _latest(bounds: Sequence[_Bound], limits: Sequence[int]) -> list[int] | None:
    """The latest times within the limits that meet the bounds, if the first can stay at 0."""
    times = list(limits)
    sweeps = sorted(bound for bound in bounds if bound[0] <= bound[1])
    sweeps += sorted((bound for bound in bounds if bound[0] > bound[1]), reverse=True)
    for _round in range(min(len(times) + 1, _ROUNDS_MAX)):
        before = times[:]
        for a, b, most in sweeps:
            times[b] = min(times[b], times[a] + most)
        if times[0] < 0:
            break
        if times == before:
            return times
    return None


def _earliest(bounds: Sequence[_Bound], limits: Sequence[int]) -> list[int] | None:
    """The earliest times from the limits on that meet the bounds, likewise."""
    mirrored = _latest([(b, a, most) for a, b, most in bounds], [-limit for limit in limits])
    return mirrored and [-time for time in mirrored]


def _draws(
    events: Sequence[Event], timers: Sequence[_Timer], times: list[int], drift_of: dict[int, int]
) -> tuple[int, ...]:
    """Values for `random` that make timers fire at their times, or else as late as they can."""
    draws = [list(event.outcome.draws) for event in events]
    for node, delay, first, last, fires in sorted(timers, key=lambda timer: timer.fires):
        if delay.scale:
            wanted_ns = (times[last] - times[first]) * (PPM + drift_of[node]) // PPM
            value = ((wanted_ns if fires else delay.range_ns[1]) - delay.base_ns) // delay.scale
            draws[first][delay.draw] = min(max(value, 0), delay.n - 1)
    return tuple(value for each in draws for value in each)
