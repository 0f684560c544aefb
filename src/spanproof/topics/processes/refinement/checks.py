"""CSP's assertions (Roscoe, The Theory and Practice of Concurrency, 1997).

Each returns None if the assertion holds, else a replayed counterexample: with the fewest events
before the offence; among those, a divergence before a refusal before a forbidden event.
Each raises BoundError if a bound is reached before there is an answer.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Final

from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.lts.process import AnyProcess, Process, Stored
from spanproof.topics.processes.refinement.counterexamples import Counterexample, Demand, Model
from spanproof.topics.processes.refinement.deciding import shortest_offence
from spanproof.topics.processes.refinement.prefixes import System, Unfolding

_TERMINATING: Final = -1  # in place of a count of events: the process chose ✓ instead


def refines(
    spec: System, impl: System, model: Model, bounds: Bounds = DEFAULT
) -> Counterexample | None:
    """Check `spec [model= impl`: every behaviour of `impl` is also a behaviour of `spec`.

    `model` is "T" (traces), "F" (failures) or "FD" (failures-divergences). Returns a
    counterexample, or None if the refinement holds.
    """
    return shortest_offence(spec, impl, Demand.of(model), bounds)


def deadlock_free(
    system: System, model: Model = "F", bounds: Bounds = DEFAULT
) -> Counterexample | None:
    """Check that the system never refuses all events before it has terminated.

    In the model "FD", it must not diverge either. Returns a counterexample, or None.
    """
    demand = Demand("deadlock", model == "FD")
    return shortest_offence(_anything, system, demand, bounds)


def divergence_free(system: System, bounds: Bounds = DEFAULT) -> Counterexample | None:
    """Check that the system cannot reach a τ-cycle. Returns a counterexample, or None."""
    return shortest_offence(_anything, system, Demand(divergence=True), bounds)


def deterministic(
    system: System, model: Model = "FD", bounds: Bounds = DEFAULT
) -> Counterexample | None:
    """Check that there is no trace after which an event can be both performed and refused.

    In the model "FD", the system must not diverge either. Returns a counterexample, or None.
    """
    demand = Demand("nondeterminism", model == "FD")
    return shortest_offence(system, system, demand, bounds)


def has_trace(
    system: Lts | AnyProcess, trace: Sequence[str], model: Model = "T", bounds: Bounds = DEFAULT
) -> Counterexample | None:
    """Check that the system can perform the events of `trace` in order.

    In the model "F", it must also be unable to refuse any of them. In "FD", it must not diverge
    before any of them either. Only the states along the trace are explored.

    Returns a counterexample, or None. The counterexample's path consists of the system's own
    states. If its kind is "trace", the path ends before the impossible event.
    """
    process = Stored(system) if isinstance(system, Lts) else system
    along = Unfolding(_Along(process, trace), bounds)
    found = None if model == "T" else deadlock_free(along, model, bounds)
    found = found or _impossible(along, trace, bounds)
    if found is None:
        return None
    steps = [(label, *along.states[number]) for label, number in found.path]
    path = tuple((label, state) for label, n_done, state in steps if n_done != _TERMINATING)
    cycle = tuple((label, along.states[number][1]) for label, number in found.cycle)
    found = replace(found, path=path, cycle=cycle)
    if found.kind == "deadlock":
        offered = _events(process, [path[-1][1] if path else process.initial])
        offered, due = (TICK,) if TICK in offered else offered, (trace[len(found.trace)],)
        return replace(found, kind="refusal", offered=offered, refusal=due, acceptances=(due,))
    if found.kind == "trace":
        last = [state for n_done, state in along.states if n_done == len(found.trace) - 1]
        return replace(found, allowed=_events(process, last))
    return found


def _anything(lts: Lts) -> Lts:
    """Allows every trace of a system, and a deadlock after ✓ alone."""
    return Lts.listed([(0, TICK, 1), *((0, label, 0) for label in lts.labels)])


class _Along(Process[tuple[int, Hashable]]):
    """A process held to a trace, as (events done, its state). It deadlocks where the next event
    can be refused, and terminates when all are done.
    """

    def __init__(self, process: AnyProcess, trace: Sequence[str]) -> None:
        self.name, self.initial = process.name, (0, process.initial)
        self._process, self._trace = process, trace

    def moves(self, state: tuple[int, Hashable]) -> list[tuple[str, tuple[int, Hashable]]]:
        n_done, own = state
        if n_done in (_TERMINATING, len(self._trace)):
            return [] if n_done == _TERMINATING else [(TICK, state)]
        moves = []
        for label, target in self._process.moves(own):
            if label in (TAU, self._trace[n_done]):
                moves.append((label, (n_done + (label != TAU), target)))
            elif label == TICK:
                moves.append((TAU, (_TERMINATING, target)))
        return moves


def _impossible(
    along: Unfolding[tuple[int, Hashable]], trace: Sequence[str], bounds: Bounds
) -> Counterexample | None:
    """The trace up to its first event that cannot happen, with a path for those before it."""
    while (n_done := max(n for n, _ in along.states)) < len(trace):
        if along.n_expanded == along.n_states:
            one_less = Lts.listed((i, trace[i], i + 1) for i in range(n_done - 1))
            furthest = refines(one_less, along, "T", bounds)
            path = furthest.path if furthest else ()
            return Counterexample(kind="trace", trace=tuple(trace[: n_done + 1]), path=path)
        along.grow()
    return None


def _events(process: AnyProcess, states: Sequence[Hashable]) -> tuple[str, ...]:
    return tuple(sorted({label for state in states for label, _ in process.moves(state)} - {TAU}))
