"""A network and its meaning: components, and rules that say which of them move together.

Any fixed tree of parallel, hiding, restriction and renaming flattens to this form
(supercombinators: Roscoe, Understanding Concurrent Systems, 2010).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU

Part = tuple[int, str]  # a component by its place, and one of its labels
Vector = tuple[int, ...]  # the state of each component


class Rule(NamedTuple):
    """If each of `parts` can do its label, all do so at once, and the network does `label`."""

    parts: tuple[Part, ...]
    label: str


@dataclass(frozen=True, eq=False)
class Network:
    """A component does τ alone and needs no rule for it; a label in no rule is blocked.

    ✓ is a label like any other.
    """

    components: Sequence[Lts]
    rules: Sequence[Rule]
    name: str = "the network"

    def __post_init__(self) -> None:
        if not self.components:
            raise ValueError("a network needs a component")
        places = set(range(len(self.components)))
        for rule in self.rules:
            if not 0 < len(rule.parts) == len(places.intersection(dict(rule.parts))):
                raise ValueError(f"{rule} must name one or more components, each once")

    @property
    def initial(self) -> Vector:
        return tuple(component.initial for component in self.components)

    @cached_property
    def all_rules(self) -> list[Rule]:
        """The rules, and one for the τ of each component."""
        return [*self.rules, *(Rule(((c, TAU),), TAU) for c in range(len(self.components)))]
