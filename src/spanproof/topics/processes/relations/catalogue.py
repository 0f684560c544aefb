"""The relations by name. Imports nothing, so that `--help` can list them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal, NamedTuple

from spanproof.errors import UsageError, suggestion


class Relation(NamedTuple):
    """`game` is itself or a weaker relation: what refutes that one refutes this one."""

    room: Literal["bisimulation", "refinement", "pi"]
    says: str
    game: str = ""


RELATIONS: Final = {
    "strong": Relation("bisimulation", "every step is matched, including tau", "strong"),
    "branching": Relation("bisimulation", "tau is ignored unless it removes a choice", "branching"),
    "dp-branching": Relation("bisimulation", "branching, and preserves divergence", "branching"),
    "delay": Relation("bisimulation", "tau may precede the matching step", "delay"),
    "weak": Relation("bisimulation", "tau may precede and follow the matching step", "weak"),
    "dp-weak": Relation("bisimulation", "weak, and preserves divergence", "weak"),
    "observation-congruence": Relation("bisimulation", "weak; an initial tau must match", "weak"),
    "coupled-simulation": Relation("bisimulation", "weak, but a choice may be made gradually"),
    "simulation": Relation("bisimulation", "one side matches the other's steps", "simulation"),
    "ready-simulation": Relation("bisimulation", "also equal enabled actions", "ready-simulation"),
    "trace": Relation("refinement", "sequences of actions, tau included"),
    "weak-trace": Relation("refinement", "sequences of visible actions: CSP's T"),
    "failures": Relation("refinement", "traces and refusals, tau included"),
    "weak-failures": Relation("refinement", "weak traces and stable refusals: CSP's F"),
    "failures-divergence": Relation("refinement", "failures and divergences: CSP's FD"),
    "early": Relation("pi", "π: an input is matched separately for each received name"),
    "late": Relation("pi", "π: one input matches for all received names"),
    "open": Relation("pi", "π: free names may become equal at any step"),
    "weak-early": Relation("pi", "π: early, ignoring tau"),
    "weak-late": Relation("pi", "π: late, ignoring tau"),
    "weak-open": Relation("pi", "π: open, ignoring tau"),
}
_FAILURES: Final = ("failures", "weak-failures", "failures-divergence")
PREORDERS: Final = ("simulation", "ready-simulation", "trace", "weak-trace", *_FAILURES)
EQUIVALENCES: Final = tuple(name for name in RELATIONS if name not in _FAILURES)
OF_PI: Final = tuple(name for name, relation in RELATIONS.items() if relation.room == "pi")
MINIMISED: Final = tuple(name for name in EQUIVALENCES if name not in OF_PI)
GAMES: Final = tuple(name for name, relation in RELATIONS.items() if relation.game == name)
_MODELS: Final = {"t": "weak-trace", "f": "weak-failures", "fd": "failures-divergence"}


def named(text: str, allowed: tuple[str, ...]) -> str:
    """The relation that a user means. Raises UsageError."""
    name = text.strip().lower().replace("_", "-")
    name = _MODELS.get(name, name)
    if name in allowed:
        return name
    choices = f"choose from {', '.join(allowed)}"
    if name in _FAILURES and allowed == EQUIVALENCES:
        raise UsageError(
            f"{name} is a preorder, not an equivalence",
            f"use --preorder {name}, once in each direction",
        )
    if name in RELATIONS:
        raise UsageError(f"{name} cannot be used here", choices)
    raise UsageError(f"unknown relation {text!r}", suggestion(name, allowed, choices))


def several(
    texts: Iterable[str], allowed: tuple[str, ...], every: tuple[str, ...] = ()
) -> list[str]:
    """Those of lists with commas, each once; `all` stands for `every`, or all that are allowed."""
    words = [word.strip() for text in texts for word in text.split(",")]
    meant = [named(word, allowed) for word in words if word != "all"]
    return list(dict.fromkeys([*meant, *(every or allowed) * ("all" in words)]))


def listed(names: tuple[str, ...]) -> str:
    """A line for each, for a help text."""
    return "".join(f"  {name:<24}{RELATIONS[name].says}\n" for name in names)
