"""Paxos, Raft, two-phase commit and broadcasts as pure state machines, and their mutants."""

from spanproof.protocols.node import NOBODY, TIMEOUT_NS, Effects, Node, Settings
from spanproof.protocols.protocol import Mutant, Protocol, Space, View
from spanproof.vocabulary.consensus import Kind

__all__ = [
    "NOBODY",
    "TIMEOUT_NS",
    "Effects",
    "Kind",
    "Mutant",
    "Node",
    "Protocol",
    "Settings",
    "Space",
    "View",
]
