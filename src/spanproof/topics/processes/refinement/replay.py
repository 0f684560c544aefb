"""Check a counterexample against the definitions, independently of the search.

The replay follows sets of states in the unreduced systems, and uses no normal form.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

import numpy as np

from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.refinement.counterexamples import Counterexample, Demand, Path
from spanproof.topics.processes.refinement.prefixes import Prefix

_FEW: Final = 256  # states that Python follows one by one; more are followed as columns


def replay(found: Counterexample, spec: Prefix, impl: Prefix, demand: Demand) -> None:
    """Raises AssertionError unless `impl` shows this behaviour and the demand forbids it."""
    doer, judge = _Plain(impl, demand.weak), _Plain(spec, demand.weak)
    last = doer.walk(impl.lts.initial, found.path)
    seen = tuple(label for label, _ in found.path if label != TAU or not demand.weak)
    assert found.trace == seen + (found.refusal if found.kind == "nondeterminism" else ())
    states = judge.closed([spec.lts.initial])
    for event in found.trace:
        assert states, "the trace is forbidden earlier"
        states = judge.closed(judge.step(states, event))
    assert not (demand.chaos and judge.diverged()), "the specification allows anything by then"
    assert bool(states) == (found.kind != "trace"), "the specification disagrees on the trace"
    if found.kind == "divergence":
        assert demand.divergence
        assert {label for label, _ in found.cycle} == {TAU}
        assert doer.walk(last, found.cycle) == last
    elif found.kind != "trace":
        refusal = set(found.refusal)
        assert found.kind == demand.refusing
        assert not impl.frontier[last]
        assert doer.acceptance(last) == set(found.offered)
        assert refusal.isdisjoint(found.offered)
        if found.kind == "deadlock":
            assert not found.offered
            assert found.trace[-1:] != (TICK,)
        elif found.kind == "refusal":
            assert all(each is None or each & refusal for each in map(judge.acceptance, states))
    # What a specification cannot do is known only where it is explored.
    assert found.kind == "nondeterminism" or not spec.frontier[list(judge.visited)].any()


class _Plain:
    """Sets of a system's states; `visited` holds the states of all closures so far."""

    def __init__(self, prefix: Prefix, weak: bool) -> None:
        lts = prefix.lts
        self._lts, self._weak = lts, weak
        self.visited: set[int] = set()
        self._columns = lts.offsets.data, lts.label.data, lts.target.data

    def step(self, states: Collection[int], event: str) -> list[int]:
        lts, (offsets, label, target) = self._lts, self._columns
        wanted = lts.ids.get(event, -1)
        if len(states) > _FEW + lts.n_states // 64:
            mine = np.zeros(lts.n_states, np.bool_)
            mine[list(states)] = True
            return lts.target[mine[lts.source] & (lts.label == wanted)].tolist()
        rows = (k for state in states for k in range(offsets[state], offsets[state + 1]))
        return [target[k] for k in rows if label[k] == wanted]

    def walk(self, state: int, path: Path) -> int:
        for label, target in path:
            assert target in self.step([state], label), f"no {label} from {state} to {target}"
            state = target
        return state

    def closed(self, states: Iterable[int]) -> set[int]:
        reached = new = set(states)
        while self._weak and (new := set(self.step(new, TAU)) - reached):
            reached |= new
            if len(reached) > _FEW:
                reached = set(self._lts.taus.breadth_first(list(reached)).tolist())
                break
        self.visited |= reached
        return reached

    def diverged(self) -> bool:
        """Whether τ leads in a cycle among the states visited."""
        return bool(self._lts.on_tau_cycle[list(self.visited)].any())

    def acceptance(self, state: int) -> set[str] | None:
        """The state can refuse all but these; None if it cannot refuse, being unstable."""
        offsets, label, _ = self._columns
        offered = {self._lts.labels[a] for a in label[offsets[state] : offsets[state + 1]]}
        if not self._weak:
            return offered
        return {TICK} if TICK in offered else None if TAU in offered else offered
