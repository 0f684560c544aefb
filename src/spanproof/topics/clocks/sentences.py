"""What is known of clocks, in words: how far they stand apart, and why that cannot be.

Decides words alone. Names are data: whoever prints a sentence makes it safe to show.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from spanproof.findings.durations import apart, duration, moment
from spanproof.order.names import Names
from spanproof.order.relations import ASSUMED, EDGE_KINDS, Relation
from spanproof.order.skew import Constraint, Cycle, Step, Violation

_CLOCKS_TOLD: Final = 5  # of a longer circle; the evidence has them all

# How an effect that is timed before its cause is said to be so.
_EARLY: Final = {
    Relation.PARENT_START: "{effect} starts {early} before its parent {cause}",
    Relation.SYNC_END: "{effect} ends {early} before {cause}, which answered it",
    Relation.LINK_START: "{effect} starts {early} before {cause}, which it links to",
    Relation.LINK_END: "{effect} ends {early} before {cause} starts, which it links to",
}
# What a bound between two clocks rests on: after "since", or "if" where that is assumed.
_BECAUSE: Final = {
    Relation.PARENT_START: "{cause} is the parent of {effect}",
    Relation.SYNC_END: "{effect} waited for {cause} to end",
    Relation.LINK_START: "{effect} linked to {cause} as it began",
    Relation.LINK_END: "{effect} links to {cause}",
}
NO_DRIFT: Final = "no-drift"
ASSUMPTIONS: Final = {
    Relation.SYNC_END.label: "servers end before their callers",
    Relation.LINK_START.label: "links were given as their spans began",
    NO_DRIFT: "clocks do not drift",
}
# What else may be the case where only an assumed edge is violated.
UNLESS: Final = {
    Relation.SYNC_END.label: "servers end after their callers",
    Relation.LINK_START.label: "links were added later",
}


def assumed_kinds(constraints: Sequence[Constraint], trust: Sequence[Relation]) -> list[Relation]:
    """The kinds of edges without which the constraints prove nothing, each once."""
    kinds = {c.kind for c in constraints if EDGE_KINDS[c.kind].grade == ASSUMED}
    return sorted(kinds - set(trust))


def impossible_if(assumed: Sequence[Sequence[str]]) -> str:
    """What would make the times impossible: each of the groups alone would."""
    told = [listed([f"{ASSUMPTIONS[name]} ({name})" for name in group]) for group in assumed]
    return f"these times are impossible if it holds here that {', or that '.join(told)}" * bool(
        told
    )


def listed(parts: Sequence[str]) -> str:
    """ "a", "a and b", "a, b and c"."""
    return " and ".join(filter(None, [", ".join(parts[:-1]), *parts[-1:]]))


def early(violation: Violation | Constraint, early_ns: int, names: Names) -> str:
    """An effect timed before its cause, as recorded."""
    return _EARLY[violation.kind].format(
        effect=names(violation.effect), cause=names(violation.cause), early=duration(early_ns)
    )


def because(constraint: Constraint, names: Names, trust: Sequence[Relation]) -> str:
    """ "since …", or "if …" where the edge is assumed."""
    word = "if" if assumed_kinds([constraint], trust) else "since"
    told = _BECAUSE[constraint.kind].format(
        effect=names(constraint.effect), cause=names(constraint.cause)
    )
    return f"{word} {told}"


def no_offsets(cycle: Cycle, names: Names, trust: Sequence[Relation]) -> str:
    """Why no constant offsets fit the clocks of a circle of two or more."""
    clocks, n = cycle.domains, len(cycle.domains)
    cut = n > _CLOCKS_TOLD + 1
    shown = [*clocks[:_CLOCKS_TOLD], f"{n - _CLOCKS_TOLD:,} others"] if cut else clocks
    told = f"no offsets fit the clocks of {listed(shown)}"
    if n == 2:
        there, back = cycle.constraints
        return (
            f"{told}: the second is {apart((None, there.slack_ns))}, "
            f"{because(there, names, trust)}, yet {apart((-back.slack_ns, None))}, "
            f"{because(back, names, trust)}"
        )
    bounds = [
        f"{effect} {apart((None, constraint.slack_ns))} {'of ' * (constraint.slack_ns >= 0)}{cause}"
        for constraint, cause, effect in zip(
            cycle.constraints, clocks, (*clocks[1:], clocks[0]), strict=True
        )
    ]
    if cut:
        bounds = [*bounds[:_CLOCKS_TOLD], "…"]
    return f"{told}: {listed(bounds)}; round the circle {duration(-cycle.weight_ns)} are missing"


def stepped(step: Step, what: str = "it") -> str:
    """The one step of one clock that would explain it."""
    what = what if step.grade == "all" else "the definite edges"
    told = f"one step of the clock of {step.domain} would explain {what}: {_set(step)}"
    if len(step.also) > 1:  # the evidence has each of them whole
        return f"{told}; or one of that of {listed([other.domain for other in step.also])}"
    return "; or one ".join([told, *(f"of that of {s.domain}: {_set(s)}" for s in step.also)])


def _set(step: Step) -> str:
    """By how much, and when."""
    least, most = moment(step.least_ns), moment(step.most_ns)
    told = f"set {apart(step.size_ns, 'forward', 'back')}"
    if step.beside == step.domain:
        return f"{told}, from {least} or later to {most} or earlier"
    return f"{told}, between {least} and {most} by the clock of {step.beside}"
