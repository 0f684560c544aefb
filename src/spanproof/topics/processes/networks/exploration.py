"""The state space of a network, whole or in instalments, and what its components did on a path."""

from __future__ import annotations

from collections.abc import Iterable

from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.networks.rules import Network, Rule, Vector
from spanproof.topics.processes.networks.search import PackedSearch


class Exploration(PackedSearch):
    """A network's reachable states, each a few words in a hash table; `lts()` gives them all."""

    def __init__(self, network: Network, bounds: Bounds = DEFAULT) -> None:
        super().__init__(network.name, bounds)
        self.network = network
        rules = [(rule.parts, rule.label, 0) for rule in network.all_rules]
        self._start(self._packing.add_format(network.components, rules).pack(network.initial))

    def vector(self, state: int) -> Vector:
        """The state of each component."""
        return self.unpack(self.words_of(state))[1]

    def along(self, path: Iterable[tuple[str, int]], start: int = 0) -> list[tuple[Rule, Vector]]:
        """For each (label, state) of a path, the rule that fired and the components' states.

        The rules are applied afresh, without the kernel, so this also replays the path.
        """
        fired, before = [], self.vector(start)
        for label, state in path:
            after = self.vector(state)
            ways = self.network.firings(before)
            rule = next((r for r, to in ways if r.label == label and to == after), None)
            assert rule, f"no rule leads from {before} by {label} to {after}"
            fired.append((rule, after))
            before = after
        return fired
