"""The state space of a network, whole or in instalments."""

from __future__ import annotations

from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.networks.rules import Network
from spanproof.topics.processes.networks.search import PackedSearch


class Exploration(PackedSearch):
    """A network's reachable states, each a few words in a hash table; `lts()` gives them all."""

    def __init__(self, network: Network, bounds: Bounds = DEFAULT) -> None:
        super().__init__(network.name, bounds)
        self.network = network
        rules = [(rule.parts, rule.label, 0) for rule in network.all_rules]
        self._start(self._packing.add_format(network.components, rules).pack(network.initial))
