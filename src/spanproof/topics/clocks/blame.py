"""Which clocks are off: few of them, so that each violated constraint has one at an end.

Offsets are relative, so this is the likeliest reading and no proof. Of the two clocks of the worst
violation, that one is off whose correction would leave fewer violations of that size. Numbers of
spans decide nothing: the same fault names the same clock in every run.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.order.relations import Relation
from spanproof.order.skew.constraints import LATE_NS
from spanproof.order.skew.reconciling import Reconciled, Why

_SLIGHT: Final = 0.1  # of the worst violation: lesser ones say nothing about its cause
_SPREADS: Final = 3  # a clock is off from replicas beyond so many times their own disagreement


def beyond_replicas(reconciled: Reconciled) -> tuple[Mask, Mask]:
    """(bool[domains], bool[m]): clocks that stand far off all machines of a shared name, and
    their constraints with those.

    Most of their calls are violated by much more than the machines disagree. Where that holds of
    several neighbours and of no other, it is the machines that are off.
    """
    found, shared = reconciled.system.constraints, reconciled.shared
    clocks, theirs = np.zeros_like(shared), np.zeros(len(found), np.bool_)
    for conflict in reconciled.conflicts:
        if conflict.why is not Why.SHARED or not (conflict.proof or conflict.cycle):
            continue
        weight_ns = sum(found.slack_ns[list(conflict.proof)].tolist())
        spread_ns = -(conflict.cycle.weight_ns if conflict.cycle else weight_ns)
        rows = conflict.rows[
            shared[found.source[conflict.rows]] != shared[found.target[conflict.rows]]
        ]
        into = shared[found.source[rows]]
        other = np.where(into, found.target[rows], found.source[rows])
        far_ns = -max(_SPREADS * spread_ns, LATE_NS)
        far = found.slack_ns[rows] < far_ns
        weight = np.ones(rows.size) if found.weight is None else found.weight[rows]
        n_calls, n_far = (
            np.bincount(2 * other + into, weights, 2 * shared.size).reshape(-1, 2)
            for weights in (weight, weight * far)
        )
        off = np.asarray((2 * n_far > n_calls).any(axis=1))
        if off.any() and far_ns < -LATE_NS and (summary := found.summary_of(rows[far])):
            summary.require_cut(far_ns)
        if off.sum() == 1 or off.sum() < n_calls.any(axis=1).sum():
            clocks |= off
            theirs[rows[off[other]]] = True
    return clocks, theirs


def off_first(reconciled: Reconciled, suspect: Mask) -> Int32:
    """int32[domains]: the turn in which each was blamed; the number of domains if it was not.

    A `suspect` is blamed as well where it agrees with nobody. O(pairs that talk · log).
    """
    graph, system = reconciled.fitting.graph, reconciled.system
    n, slack, found = graph.n, graph.weight.astype(np.float64), system.constraints
    turn = np.full(n, n, np.int32)
    # Each edge from both ends: its clock, the other, and what it gains when its clock is moved up.
    own, other = np.append(graph.target, graph.source), np.append(graph.source, graph.target)
    order = np.argsort(own, kind="stable")
    gain, slacks = np.repeat([1.0, -1.0], slack.size)[order], np.tile(slack, 2)[order]
    other, bounds = other[order], np.searchsorted(own[order], np.arange(n + 1))
    calls = np.zeros(n, np.bool_)
    calls[found.source[(found.kind == Relation.PARENT_START) & (found.source != found.target)]] = (
        True
    )
    spared = system.setting.reference if system.reference_named else -1

    def doubt(clock: int, by_ns: float) -> tuple[int, bool, bool]:
        """What speaks against moving that clock so far; of equals a callee is blamed."""
        mine = slice(bounds[clock], bounds[clock + 1])
        free, least = turn[other[mine]] == n, -_SLIGHT * abs(by_ns)
        before = slacks[mine][free]
        after = before + gain[mine][free] * by_ns
        more = int(np.count_nonzero(after < least) - np.count_nonzero(before < least))
        return more - int(suspect[clock]), clock == spared, bool(calls[clock])

    wrong = np.flatnonzero(slack < 0)
    wrong, nth = wrong[np.argsort(slack[wrong], kind="stable")], 0
    for edge in wrong.tolist():
        cause, effect = int(graph.source[edge]), int(graph.target[edge])
        if turn[cause] == turn[effect]:  # neither is blamed yet
            behind = doubt(effect, -slack[edge]) <= doubt(cause, slack[edge])
            turn[effect if behind else cause] = nth
            nth += 1
    for clock in np.flatnonzero(suspect & (turn == n)).tolist():
        if not (turn[other[bounds[clock] : bounds[clock + 1]]] == n).any():
            turn[clock] = nth
            nth += 1
    return turn
