"""Check the proof of a refinement, independently of the search that found it.

The proof is the set of visited pairs. Each pair must be correct for one step and lead only to other
pairs, and any reduction must have been a bisimulation.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.kernels import refine_audit
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.refinement.deciding import Outcome, bisimilarity, side_by_side
from spanproof.topics.processes.refinement.product import Product
from spanproof.topics.processes.refinement.room import SLICE


def audit(outcome: Outcome) -> None:
    """Raises AssertionError unless the pairs of the search prove the refinement."""
    if (classes := outcome.classes) is not None:
        both, spec, impl = side_by_side(outcome.problem)
        reduced = outcome.product.problem
        assert (classes[spec], classes[impl]) == (reduced.spec.initial, reduced.impl.initial)
        _audit_classes(both, classes, reduced.spec, bisimilarity(reduced.demand) == "dp-branching")
    _audit_pairs(outcome.product)


def _audit_pairs(product: Product) -> None:
    problem, pairs, normal = product.problem, product.pairs, product.normal
    spec, impl, demand, n = normal.system, product.impl, problem.demand, normal.n_nodes
    begin, members = normal.nodes.begin[: n + 1], normal.sets[: normal.n_members]

    def having(states: Mask) -> Mask:
        return np.logical_or.reduceat(states[members], begin[:-1])

    assert (pairs.state[0], pairs.node[0]) == (problem.impl.initial, 0)
    assert np.array_equal(
        normal.members(0), np.sort(problem.spec.taus.breadth_first([spec.initial]))
    )
    chaotic = np.zeros(n, np.bool_)
    if demand.divergence:
        chaotic = having(problem.spec.on_tau_cycle)
        diverging = problem.impl.on_tau_cycle[pairs.state]
        assert chaotic[pairs.node[diverging]].all(), "a divergence is not allowed"
    insists = ~having(np.diff(spec.offsets) == 0) & (demand.refusing is not None)
    nodes = begin, members, normal.nodes.first[:n], normal.nodes.last[:n], *normal.edges[:2]
    sizes = *[spec.n_states] * 3, len(normal.edges.label), spec.n_transitions
    scratch = [np.full(size, -1, np.int32) for size in sizes]
    _throughout(n, refine_audit.edges, spec.offsets, spec.label, spec.target, *nodes, *scratch)
    unlabelled = np.zeros(product.n_pairs, np.int32)
    claims = Lts.of(spec.labels, max(n, impl.n_states), pairs.state, unlabelled, pairs.node).tidy()
    _throughout(
        product.n_pairs, refine_audit.pairs,
        impl.offsets, impl.label, impl.target, spec.offsets, spec.label, *nodes,
        pairs.state, pairs.node, pairs.cover, pairs.acceptor, claims.offsets, claims.target,
        chaotic.view(np.uint8), insists.view(np.uint8), impl is spec,
    )  # fmt: skip


def _throughout(count: int, check: Callable[..., int], *arguments: object) -> None:
    done = 0
    while done < count:
        done = check(done, SLICE, *arguments)
        assert done >= 0, "the relation is not closed"


def _audit_classes(lts: Lts, classes: Int32, reduced: Lts, divergence: bool) -> None:
    """Each state is branching bisimilar to its class in `reduced`.

    A class has just the moves of its states; and wherever τ within a class comes to an end, in
    a state or in a cycle, all those moves are offered (Groote & Vaandrager 1990).
    """
    inert = (lts.label == 0) & (classes[lts.source] == classes[lts.target])
    inner, outer = lts.where(inert), lts.where(~inert)
    loops = (reduced.label == 0) & (reduced.source == reduced.target)

    def moves_by(group: Int32, n: int) -> Lts:
        return Lts.of(lts.labels, n, group[outer.source], outer.label, classes[outer.target]).tidy()

    image, claimed = moves_by(classes, reduced.n_states), reduced.where(~loops).tidy()
    for column in ("offsets", "label", "target"):
        assert np.array_equal(getattr(image, column), getattr(claimed, column))
    cycle = inner.tau_components
    left = cycle[inner.source][cycle[inner.source] != cycle[inner.target]]
    bottom = np.bincount(left, minlength=lts.n_states)[cycle] == 0
    n_offered = np.diff(moves_by(cycle, lts.n_states).offsets)[cycle]
    assert (n_offered == np.diff(claimed.offsets)[classes])[bottom].all()
    if divergence:
        looping = np.bincount(reduced.source[loops], minlength=reduced.n_states) > 0
        assert np.array_equal(inner.divergent, looping[classes])
