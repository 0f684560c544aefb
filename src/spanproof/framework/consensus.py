"""Sections 4.3.1 and 4.3.2, consensus: `PaxosTracer` and `RaftTracer`, with the tracer first."""

from __future__ import annotations

from collections.abc import Iterable

from opentelemetry.trace import Tracer

from spanproof.runtime import consensus
from spanproof.runtime.consensus import Name


class _TracerFirst(consensus.NodeTracer):
    def __init__(
        self,
        tracer: Tracer | None,
        node_id: Name,
        voters: Iterable[Name] = (),
        *,
        cluster: str = "",
        recorded: Iterable[str] = (),
        transport: object = None,
    ) -> None:
        if transport is None:  # the document sends with methods of the class
            transport = self
        super().__init__(
            node_id, voters, cluster=cluster, tracer=tracer, recorded=recorded, transport=transport
        )


class PaxosTracer(_TracerFirst, consensus.PaxosTracer):
    """Trace one node of Paxos: `PaxosTracer(tracer, node_id, acceptors, transport=…)`.

    Instead of passing a transport, a subclass can define `send_prepare` and `send_accept`. It has
    the methods of `spanproof.runtime.PaxosTracer`.
    """


class RaftTracer(_TracerFirst, consensus.RaftTracer):
    """Trace one node of Raft: `RaftTracer(tracer, node_id, voters, transport=…)`.

    Instead of passing a transport, a subclass can define `request_vote` and `send_append_entries`.
    It has the methods of `spanproof.runtime.RaftTracer`.
    """
