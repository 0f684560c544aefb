"""Sections 4.3.1 and 4.3.2, consensus: `PaxosTracer` and `RaftTracer`, with the tracer first."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, overload

from opentelemetry.trace import Tracer

from spanproof.framework.arguments import move_tracer
from spanproof.runtime import consensus
from spanproof.runtime.consensus import Name


class _TracerFirst(consensus.NodeTracer):
    @overload
    def __init__(
        self,
        tracer: Tracer,
        node_id: Name,
        voters: Iterable[Name] = (),
        *,
        cluster: str = "",
        recorded: Iterable[str] = (),
        transport: object = None,
    ) -> None: ...
    @overload
    def __init__(
        self,
        node: Name,
        voters: Iterable[Name] = (),
        *,
        cluster: str = "",
        tracer: Tracer | None = None,
        recorded: Iterable[str] = (),
        transport: object = None,
    ) -> None: ...
    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        arguments, keywords = move_tracer(arguments, keywords)
        keywords.setdefault("transport", self)  # the document sends with methods of the class
        super().__init__(*arguments, **keywords)


class PaxosTracer(_TracerFirst, consensus.PaxosTracer):
    """Trace one node of Paxos: `PaxosTracer(tracer, node_id, acceptors, transport=…)`.

    Instead of passing a transport, a subclass can define `send_prepare` and `send_accept`. All that
    `spanproof.runtime.PaxosTracer` offers works here too.
    """


class RaftTracer(_TracerFirst, consensus.RaftTracer):
    """Trace one node of Raft: `RaftTracer(tracer, node_id, voters, transport=…)`.

    Instead of passing a transport, a subclass can define `request_vote` and `send_append_entries`.
    All that `spanproof.runtime.RaftTracer` offers works here too.
    """
