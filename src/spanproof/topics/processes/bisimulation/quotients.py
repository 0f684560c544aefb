"""Minimisation: the equivalence classes of a system's states, and a small equivalent system.

A relation is one of `reduction.BISIMILARITIES` or `similarity.SIMULATIONS`. Classes cover all
states, reachable or not, and are numbered densely. Both functions raise BoundError.

A quotient has one state for each class, and no repeated transition. If the relation ignores τ, a τ
inside a class is dropped. Delay, weak and coupled quotients also drop each transition that a longer
path implies. Simulation quotients drop a transition if its label also leads to a strictly greater
state, and then drop the unreachable states. They need classes² / 4 bytes.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.topics.processes.bisimulation.history import numbered
from spanproof.topics.processes.bisimulation.reduction import (
    BISIMILARITIES,
    Reduction,
    WeakReduction,
    image,
    with_taus,
)
from spanproof.topics.processes.bisimulation.similarity import SIMULATIONS, Similarity
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts


def partition(lts: Lts, relation: str, bounds: Bounds = DEFAULT) -> Int32:
    """The class of each state."""
    if relation in SIMULATIONS or relation == "observation-congruence":
        return quotient(lts, relation, bounds)[1]
    return _reduced(lts, relation, bounds).classes


def quotient(lts: Lts, relation: str, bounds: Bounds = DEFAULT) -> tuple[Lts, Int32]:
    """An equivalent system without inert, repeated and implied transitions; and the `partition`.

    Its states are the classes. Under dp-, a class in which an infinite τ-path can stay keeps one
    τ-loop. Three relations differ. For simulation and ready simulation it is the smallest
    equivalent system, which is reachable (Bustan & Grumberg 2003). For observation congruence it
    is the weak quotient, behind a new initial state where the first τ must be kept.
    """
    if relation in SIMULATIONS:
        return _by_simulation(lts, relation, bounds)
    reduced = _reduced(lts, relation, bounds)
    system, classes = reduced.quotient, reduced.classes
    if relation != "observation-congruence":
        return system, classes
    idle = idling(lts, classes)
    if idle[lts.initial]:
        root = system.n_states
        system = with_taus(system, np.array([root]), np.array([system.initial]))
        system = replace(system, initial=root)
    return system, numbered(2 * classes + idle)[0]


def idling(lts: Lts, classes: Int32) -> Mask:
    """The states with a τ into their own class.

    Weakly bisimilar states are congruent if both or neither have one: every other first τ leaves
    the class, so its answer cannot be empty.
    """
    taus, found = lts.taus, np.zeros(lts.n_states, np.bool_)
    found[taus.source[classes[taus.source] == classes[taus.target]]] = True
    return found


def _reduced(lts: Lts, relation: str, bounds: Bounds) -> Reduction | WeakReduction:
    base = Reduction(lts, BISIMILARITIES[relation], bounds)
    return base if base.kind.reach == "strong" else WeakReduction(base, bounds)


def _by_simulation(lts: Lts, relation: str, bounds: Bounds) -> tuple[Lts, Int32]:
    base = Reduction(lts, SIMULATIONS[relation], bounds)
    similarity = Similarity(base, relation, bounds)
    merged, first = numbered(similarity.blocks())
    if base.kind.silent:
        members = np.argsort(merged, kind="stable").astype(np.int32)
        system, renamed = quotient(image(base.system, merged, members), "weak", bounds)
        return system, renamed[merged][base.classes]
    system = image(base.system.where(~similarity.little_brothers()), merged, first)
    return system.reachable().tidy(), merged[base.classes]
