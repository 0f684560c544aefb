"""Process algebra from Python: load a process, then compare, check or minimise it."""

from __future__ import annotations

from spanproof.topics.processes.loading import load
from spanproof.topics.processes.logic.parser import parse
from spanproof.topics.processes.logic.witnesses import Checked, checked
from spanproof.topics.processes.lts.answers import Answer
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.relations.catalogue import EQUIVALENCES, MINIMISED, PREORDERS, named
from spanproof.topics.processes.relations.pairs import compare

__all__ = [
    "Answer",
    "Bounds",
    "Checked",
    "Lts",
    "equivalent",
    "load",
    "minimise",
    "refines",
    "satisfies",
]


def equivalent(
    left: AnyProcess, right: AnyProcess, relation: str, bounds: Bounds = DEFAULT
) -> Answer:
    """Decide whether two processes are equivalent.

    `relation` is the name of an equivalence, as for `spanproof lts compare --relation`.
    """
    return compare(left, right, bounds).ask(named(relation, EQUIVALENCES), "equivalence")


def refines(left: AnyProcess, right: AnyProcess, preorder: str, bounds: Bounds = DEFAULT) -> Answer:
    """Decide whether `right` allows everything that `left` does.

    `preorder` is the name of a preorder, as for `spanproof lts compare --preorder`.
    """
    return compare(left, right, bounds).ask(named(preorder, PREORDERS), "preorder")


def satisfies(process: AnyProcess, formula: str, bounds: Bounds = DEFAULT) -> Checked:
    """Decide whether a process satisfies a formula, as `spanproof lts check` does."""
    return checked(process, parse(Source("formula", formula)), bounds)


def minimise(process: AnyProcess, relation: str, bounds: Bounds = DEFAULT) -> Lts:
    """Return the smallest system that is equivalent to the process under `relation`.

    Raises SpanproofError if a limit in `bounds` is reached.
    """
    from spanproof.topics.processes.relations.minimisation import minimal

    return minimal(process.lts(bounds), named(relation, MINIMISED), bounds).lts
