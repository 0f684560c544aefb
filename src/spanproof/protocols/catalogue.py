"""The protocols that come with spanproof, by name; each is loaded when it is asked for."""

from __future__ import annotations

from importlib import import_module
from typing import Final

from spanproof.protocols.protocol import Protocol

HOMES: Final = {
    "raft": "raft.protocol:RAFT",
    "paxos": "paxos.protocol:PAXOS",
    "multi-paxos": "paxos.protocol:MULTI_PAXOS",
    "ben-or": "binary.ben_or:BEN_OR",
    "chandra-toueg": "binary.chandra_toueg:CHANDRA_TOUEG",
    "two-phase-commit": "two_phase_commit:TWO_PHASE_COMMIT",
    "reliable-broadcast": "broadcast:RELIABLE",
    "causal-broadcast": "broadcast:CAUSAL",
    "total-order-broadcast": "broadcast:TOTAL_ORDER",
    "abd": "replicas.quorum:ABD",
    "quorum": "replicas.quorum:QUORUM",
    "lww": "replicas.available:LWW",
    "crdt": "replicas.available:CRDT",
}


def protocol(name: str) -> Protocol:
    """Raises KeyError for a name that is not in `HOMES`."""
    module, _colon, value = HOMES[name].partition(":")
    return getattr(import_module(f"spanproof.protocols.{module}"), value)
