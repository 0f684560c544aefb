"""Consensus, commit, broadcast and replication protocols as pure state machines.

Each protocol also has *mutants*: variants with a deliberate bug.
"""

from spanproof.protocols.node import NOBODY, TIMEOUT_NS, Effects, Node, Settings
from spanproof.protocols.protocol import Binary, Mutant, Protocol, Space, Use, View
from spanproof.vocabulary.consensus import Kind

__all__ = [
    "NOBODY",
    "TIMEOUT_NS",
    "Binary",
    "Effects",
    "Kind",
    "Mutant",
    "Node",
    "Protocol",
    "Settings",
    "Space",
    "Use",
    "View",
]
