"""Proofs about clocks as plain data, with spans named by their ids: to be checked by hand.

Decides keys and bounds sizes. Refuses to know words.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.order.names import Names
from spanproof.order.skew import Constraint, Cycle, Interval, Refutation, Step

_TERMS_MAX: Final = 200  # constraints that refute drift and are listed


def constraint_data(constraint: Constraint, names: Names) -> dict[str, Any]:
    """`from_span` has a point that comes before one of `to_span`, in whose trace both stand or
    which links to it. slack_ns: recorded time of the second, as late as its resolution allows,
    minus that of the first; below zero, only an offset explains it."""
    return {
        "kind": constraint.kind.name.lower(),
        "from_span": names.id_of(constraint.cause),
        "to_span": names.id_of(constraint.effect),
        "slack_ns": constraint.slack_ns,
        "trace_id": names.id_of(constraint.effect, "trace_id"),
    }


def cycle_data(cycle: Cycle, names: Names) -> dict[str, Any]:
    """A contradiction: its constraints lead round the clocks and add up to `weight_ns`."""
    return {
        "grade": cycle.grade,
        "weight_ns": cycle.weight_ns,
        "constraints": [constraint_data(c, names) for c in cycle.constraints],
        "clocks": list(cycle.domains),
        "drift": _drift(cycle, names),
    }


def _drift(cycle: Cycle, names: Names) -> dict[str, Any]:
    """Whether drifting clocks would do; if not, the constraints whose weighted sum says so."""
    found: dict[str, Any] = {"explains": cycle.gone_with_drift}
    if cycle.refutation is not None:
        found |= refutation_data(cycle.refutation, names)
    return found


def refutation_data(refutation: Refutation, names: Names) -> dict[str, Any]:
    """Slacks times weights add up to `sum_ns`; drifts can make up for `reach_ns` of it."""
    terms = [
        {**constraint_data(constraint, names), "weight": weight}
        for constraint, weight in refutation.terms[:_TERMS_MAX]
    ]
    left_out = len(refutation.terms) - len(terms)
    return {
        "sum_ns": refutation.sum_ns,
        "reach_ns": refutation.reach_ns,
        "terms": terms,
        **({"terms_left_out": left_out} if left_out else {}),
    }


def step_data(step: Step) -> dict[str, Any]:
    return {
        "clock": step.domain,
        "edges": step.grade,
        "after_ns": step.least_ns,
        "before_ns": step.most_ns,
        "as_shown_by": step.beside,
        "size_ns": interval_data(step.size_ns),
        "or": [step_data(other) for other in step.also],
    }


def interval_data(interval: Interval | None) -> list[int | None] | None:
    """[least, most]; null for a side that nothing bounds, and for all of it if nothing fits."""
    return None if interval is None else list(interval)


def missing(left_out: dict[str, int]) -> dict[str, int]:
    """What was skipped, by reason, where there was any: missing parents, dropped links, …"""
    return {why: n for why, n in left_out.items() if n}
