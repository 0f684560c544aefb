"""Stalls and deadlocks of the process with bounded buffers.

In a stall a call is unanswered and every busy thread waits for a backend or for room in a buffer:
only the environment can help. In a deadlock not even a backend could. There is none if the
pipelines have no cycle, since a thread only waits for buffers further down; `census` checks that.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.model import Inlet, Model
from spanproof.topics.processes.collector.process import Collector, Script, State, awaited, buffers
from spanproof.topics.processes.collector.terms import Offer, Thread
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.process import explore
from spanproof.topics.processes.lts.runs import Step

_CHECK_EVERY: Final = 1024


class Wait(NamedTuple):
    """A run after which `chain` waits for a backend, each thread for the next.

    It is a `stall` unless a queue on the way refuses data instead of blocking.
    """

    script: Script
    chain: tuple[str, ...]
    stall: bool


class Census(NamedTuple):
    states: int
    deadlocks: int
    stalls: int


def wait_for(process: Collector, exporter: Component, bounds: Bounds) -> Wait | None:
    """A run that backs data up from the exporter to the first inlet. Raises BoundError.

    Depth first, and only the thread that the client is waiting for moves. So buffers fill as fast
    as they can, and the interleavings of the other threads are never looked at.
    """
    parents: dict[State, tuple[State, int, Step] | None] = {process.initial: None}
    stack, due = [process.initial], 0
    while stack:
        state = stack.pop()
        i = follow_waits(process, state, 0, exporter)[-1]
        if awaited(state[i]) is exporter:
            script = []
            while parent := parents[state]:
                state, i, step = parent
                script.append((process.threads[i], step))
            return _at_rest(process, script[::-1], exporter)
        moves = process.steps_of(state, i)
        moves.sort(key=lambda move: exporter not in move[1][i].stack[-1].backends)
        for step, target in reversed(moves):
            if target not in parents:
                parents[target] = state, i, step
                stack.append(target)
        if len(parents) > due:
            due = min(len(parents) + _CHECK_EVERY, bounds.limit(terms=True))
            bounds.check("looking for a stall", len(parents), terms=True)
    return None


def _at_rest(process: Collector, script: Script, exporter: Component) -> Wait:
    """Lets the other threads run until they wait too, and checks where the whole run ends."""
    state = process.replay(script)
    chain = follow_waits(process, state, 0, exporter)
    if stall := chain == follow_waits(process, state, 0):
        script = [*script, *process.drained(state, backends=False)]
        assert exporter in stalled_by(process, process.replay(script))
    return Wait(script, tuple(process.threads[i].name for i in chain), stall)


def follow_waits(
    process: Collector, state: State, i: int, to: Component | None = None
) -> list[int]:
    """Thread i, the full buffer that blocks it, and so on; on the way `to`, any full buffer."""
    chain = [i]
    while isinstance(offer := state[chain[-1]].stack[-1], Offer):
        j = process.number[offer.buffer]
        if state[j].held != process.capacity or (offer.full and to not in offer.backends):
            break
        chain.append(j)
    return chain


def stalled_by(process: Collector, state: State) -> set[Component]:
    """The exporters that hold up a client, if no busy thread can move without a backend."""
    ends = {i: awaited(state[follow_waits(process, state, i)[-1]]) for i in process.busy(state)}
    if not all(ends.values()):
        return set()
    return {end for i, end in ends.items() if i < process.n_inlets and end and end.holds_caller}


def census(model: Model, capacity: int, bounds: Bounds) -> Census:
    """Searches every state of each independent part. Raises BoundError."""
    n_states = n_deadlocks = n_stalls = 0
    for inlets in independent([model]):
        process = part(model, inlets, capacity)
        for state in explore(process, bounds)[1]:
            busy = process.busy(state)
            n_states += 1
            n_deadlocks += bool(busy) and not any(process.steps_of(state, i) for i in busy)
            n_stalls += bool(stalled_by(process, state))
    return Census(n_states, n_deadlocks, n_stalls)


def part(model: Model, inlets: Sequence[Inlet], capacity: int) -> Collector:
    """The process of these inlets, without its inert steps."""
    threads = [model.inlets[inlet] for inlet in inlets]
    return Collector(model.config.place.path, threads, capacity, brief=True)


def independent(models: Sequence[Model]) -> list[list[Inlet]]:
    """The inlets, which all models must have, in groups that share no buffer in any of them."""
    groups: dict[tuple[Inlet, ...], set[Thread]] = {}
    for inlet in models[0].inlets:
        inlets, used = [inlet], set(buffers(model.inlets[inlet] for model in models))
        for group in [group for group, theirs in groups.items() if theirs & used]:
            inlets += group
            used |= groups.pop(group)
        groups[tuple(inlets)] = used
    return sorted(map(sorted, groups))
