"""Formulas as values, and as text. Equal formulas are one object, so a formula is a DAG.

Hennessy & Milner 1985; fixed points as equations, Larsen 1990; until, De Nicola & Vaandrager
1995; divergence, van Glabbeek, Luttik & Trčka 2009. Nothing here recurses on a formula's depth.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, Literal, NamedTuple
from weakref import WeakValueDictionary

from spanproof.walks import in_postorder

Kind = Literal["and", "or", "not", "may", "must", "until", "diverges", "variable"]
Reach = Literal["strong", "delay", "weak"]  # a; τ* a; τ* a τ*. Unless strong, `tau` is τ*
Actions = tuple[str, ...] | None  # None: any, τ too

BRACKETS: Final[dict[tuple[Kind, Reach], tuple[str, str]]] = {
    ("may", "strong"): ("<", ">"),
    ("may", "delay"): ("<<", ">"),
    ("may", "weak"): ("<<", ">>"),
    ("must", "strong"): ("[", "]"),
    ("must", "delay"): ("[[", "]"),
    ("must", "weak"): ("[[", "]]"),
}
_BARE: Final = re.compile(r"[\w'][\w'.-]*")
_PLAIN_SIZE: Final = 1000  # operators; a larger formula names its shared parts
_NESTING: Final = 60  # and any formula names those that lie deeper


@dataclass(frozen=True, eq=False, repr=False, slots=True, weakref_slot=True)
class Formula:
    """Made by the functions below. `depth` counts nested modalities."""

    kind: Kind
    parts: tuple[Formula, ...]
    actions: Actions
    reach: Reach
    name: str
    depth: int


class Equation(NamedTuple):
    least: bool
    body: Formula


class Property(NamedTuple):
    """A formula, and the equations of its variables: an earlier one is the outer fixed point."""

    formula: Formula
    equations: Mapping[str, Equation] = {}


_MADE: Final[WeakValueDictionary[object, Formula]] = WeakValueDictionary()


def _made(
    kind: Kind, *parts: Formula, on: str | Actions = (), reach: Reach = "strong", name: str = ""
) -> Formula:
    key = (kind, parts, (on,) if isinstance(on, str) else on, reach, name)
    if (found := _MADE.get(key)) is None:
        depth = max((part.depth for part in parts), default=0) + (on != ())
        found = _MADE[key] = Formula(*key, depth)
    return found


TRUE: Final = _made("and")
FALSE: Final = _made("or")


def all_of(parts: Iterable[Formula]) -> Formula:
    kept = [part for part in dict.fromkeys(parts) if part is not TRUE]
    return kept[0] if len(kept) == 1 else _made("and", *kept)


def any_of(parts: Iterable[Formula]) -> Formula:
    kept = [part for part in dict.fromkeys(parts) if part is not FALSE]
    return kept[0] if len(kept) == 1 else _made("or", *kept)


def may(actions: str | Actions, then: Formula, reach: Reach = "strong") -> Formula:
    """`<a>φ`: some such move leads to φ."""
    return _made("may", then, on=actions, reach=reach)


def must(actions: str | Actions, then: Formula, reach: Reach = "strong") -> Formula:
    """`[a]φ`: every such move leads to φ."""
    return _made("must", then, on=actions, reach=reach)


def until(meanwhile: Formula, actions: str | Actions, then: Formula) -> Formula:
    """`φ until <a>ψ`: τ* through states that all satisfy φ, then a to ψ; a last τ is optional."""
    return _made("until", meanwhile, then, on=actions)


def diverges(meanwhile: Formula = TRUE) -> Formula:
    """`diverges φ`: an infinite τ-path starts here, and all its states satisfy φ."""
    return _made("diverges", meanwhile)


def negated(formula: Formula) -> Formula:
    """`not φ`, as it stands."""
    return formula.parts[0] if formula.kind == "not" else _made("not", formula)


def variable(name: str) -> Formula:
    return _made("variable", name=name)


def subformulas(*roots: Formula) -> Iterator[Formula]:
    """Each once, parts before the whole."""
    return in_postorder(reversed(roots), lambda formula: reversed(formula.parts))


def text(formula: Formula) -> str:
    """As `parser.parse` reads it. Linear in the DAG: a large formula comes with equations."""
    order = list(subformulas(formula))
    uses = Counter(part for each in order for part in each.parts)
    size: dict[Formula, int] = {}
    for each in order:
        size[each] = min(1 + sum(size[part] for part in each.parts), _PLAIN_SIZE)
    written: dict[Formula, str] = {}
    nesting: dict[Formula, int] = {}
    equations: list[str] = []
    for each in order[:-1]:
        words = _words(each, written)
        nesting[each] = 1 + max((nesting[part] for part in each.parts), default=0)
        shared = size[formula] == _PLAIN_SIZE and uses[each] > 1 and size[each] > 2
        if shared or nesting[each] > _NESTING:
            written[each], nesting[each] = f"F{len(equations) + 1}", 0
            equations.append(f"{written[each]} min= {words}")
        else:
            written[each] = f"({words})" if len(each.parts) > 1 else words
    return "; ".join([*equations, _words(formula, written)])


def _words(formula: Formula, written: Mapping[Formula, str]) -> str:
    parts = [written[part] for part in formula.parts]
    actions = "-" if formula.actions is None else ",".join(map(_action, formula.actions))
    match formula.kind:
        case "and" | "or":
            return f" {formula.kind} ".join(parts) or ("tt" if formula is TRUE else "ff")
        case "may" | "must":
            return actions.join(BRACKETS[formula.kind, formula.reach]) + parts[0]
        case "until":
            return f"{parts[0]} until <{actions}>{parts[1]}"
        case "variable":
            return formula.name
    return f"{formula.kind} {parts[0]}"


def _action(name: str) -> str:
    return name if _BARE.fullmatch(name) else '"' + name.replace('"', '""') + '"'
