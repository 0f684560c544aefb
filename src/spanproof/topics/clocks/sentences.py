"""What is known of clocks, in words: how far they stand apart, and why that cannot be.

Decides words alone. Names are data: whoever prints a sentence makes it safe to show.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from spanproof.findings.durations import apart, duration, moment, plural
from spanproof.findings.lists import few, join_all
from spanproof.order.names import Names
from spanproof.order.relations import ASSUMED, EDGE_KINDS, Relation
from spanproof.order.skew import Constraint, Cycle, Step

_CLOCKS_TOLD: Final = 5  # of a longer cycle; the evidence has them all

# How an effect that is timed before its cause is said to be so.
_EARLY: Final = {
    Relation.PARENT_START: "{effect} starts {early} before its parent {cause}",
    Relation.SYNC_END: "{cause} ends {early} after its caller {effect}",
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
# Violated edges, counted: one, and several.
_EFFECTS: Final = {
    "parent_start": ("starts before its parent", "start before their parent"),
    "sync_end": ("ends after its caller", "end after their caller"),
    "link_start": ("starts before its link's target", "start before their link's target"),
    "link_end": ("ends before its link's target starts", "end before their link's target starts"),
}
NO_DRIFT: Final = "no-drift"
# What is the case where an assumption is wrong.
_UNLESS: Final = {
    Relation.SYNC_END.label: "servers end after their callers",
    Relation.LINK_START.label: "links were added later",
    NO_DRIFT: "clocks drift",
}


def assumed_kinds(constraints: Sequence[Constraint], trust: Sequence[Relation]) -> list[Relation]:
    """The kinds of edges without which the constraints prove nothing, each once."""
    kinds = {c.kind for c in constraints if EDGE_KINDS[c.kind].grade == ASSUMED}
    return sorted(kinds - set(trust))


def unless(assumptions: Sequence[str]) -> str:
    """What would make the times possible."""
    return either([_UNLESS[name] for name in assumptions])


def settle(kinds: Sequence[str], *, drifts: bool = False) -> str:
    """How to say once whether these assumptions hold."""
    if drifts:
        return "synchronise the clocks, or add --model drift to allow for it"
    listed_ = ", ".join(f'"{kind}"' for kind in kinds)
    return (
        f"if so, set distrust = [{listed_}] under [check] in spanproof.toml; if never, add "
        f"--trust {','.join(kinds)}"
    )


def either(parts: Sequence[str]) -> str:
    return join_all(parts, "or")


def effects(n: dict[str, int]) -> str:
    """Violated edges by kind, in words."""
    parts = [
        f"{f'{many:,}' if nth else plural(many, 'span')} that {_EFFECTS[kind][many > 1]}"
        for nth, (kind, many) in enumerate(n.items())
    ]
    return join_all(parts) or "these times"


def early(violation: Constraint, early_ns: int, names: Names) -> str:
    """A violated edge, as recorded."""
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


def no_fit(cycle: Cycle) -> str:
    """That no constant offsets fit the clocks of a cycle."""
    clocks = few(cycle.domains, n_max=_CLOCKS_TOLD + 1, rest="{:,} others")
    return f"no offsets fit the clocks of {clocks}"


def why_not(cycle: Cycle, names: Names, trust: Sequence[Relation]) -> str:
    """The bounds that exclude each other."""
    clocks = cycle.domains
    if len(clocks) == 2:
        there, back = cycle.constraints
        return (
            f"{clocks[1]} is {apart((None, there.slack_ns))}, {because(there, names, trust)}, "
            f"yet {apart((-back.slack_ns, None))}, {because(back, names, trust)}"
        )
    bounds = [
        f"{effect} {apart((None, constraint.slack_ns))} {'of ' * (constraint.slack_ns >= 0)}{cause}"
        for constraint, cause, effect in zip(
            cycle.constraints, clocks, (*clocks[1:], clocks[0]), strict=True
        )
    ]
    if len(clocks) > _CLOCKS_TOLD + 1:
        bounds = [*bounds[:_CLOCKS_TOLD], "…"]
    return f"{join_all(bounds)}; these bounds conflict by {duration(-cycle.weight_ns)}"


def stepped(step: Step, what: str) -> str:
    """The one step of one clock that would explain it."""
    what = what if step.grade == "all" else "the starts"
    return f"step of the clock of {step.domain}, {_size(step)}, would explain {what}"


def when(step: Step) -> str:
    """Between which instants, and whose step would do as well; the evidence has each whole."""
    least, most = moment(step.least_ns), moment(step.most_ns)
    told = f"That would be between {least} and {most} by the clock of {step.beside}."
    if step.beside == step.domain:
        told = f"The clock would have jumped from {least} or later to {most} or earlier."
    if len(step.also) == 1:
        return f"{told} A step of {step.also[0].domain}, {_size(step.also[0])}, fits as well."
    others = either([other.domain for other in step.also])
    return f"{told} A step of {others} fits as well." if others else told


def _size(step: Step) -> str:
    return apart(step.size_ns, "forward", "back")
