"""Section 4.2.1, causal consistency: `VectorClock` and `CausalConsistencyTracker`."""

from __future__ import annotations

import os
import socket
from inspect import isawaitable
from itertools import count
from typing import Any, Final, Protocol

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime import causal, vector_clock
from spanproof.runtime.recording import tracer_of

_node_numbers: Final = count(1)


class Operation(Protocol):
    """What a tracker runs. If `remote_node` returns a node, `data` is then sent to it."""

    def execute(self) -> Any: ...
    def remote_node(self) -> str | None: ...
    def data(self) -> bytes: ...


class VectorClock(vector_clock.BaseVectorClock):
    """A vector clock that `tick` and `merge` change in place.

    It is to `spanproof.VectorClock` as `set` is to `frozenset`: the two compare with each other,
    but this one cannot be a key. Threads that change one clock need a lock.
    """

    __slots__ = ()

    def tick(self, node: str) -> None:
        """Count an event of `node`."""
        self._counts = self._count_event(node)

    def merge(self, other: vector_clock.BaseVectorClock) -> None:
        """Take the greater of the two counts for each node."""
        self._counts = self._merge_counts(other)


class CausalConsistencyTracker:
    """Keep the vector clock of a process, and trace its operations and the messages it receives.

        tracker = CausalConsistencyTracker(tracer, "web")
        result = await tracker.trace_operation(operation)
        await tracker.receive_operation(data, metadata)

    Without a name, the node is named after its host and process.
    """

    def __init__(self, tracer: Tracer | None = None, node_id: str = "") -> None:
        self.node_id = node_id or f"{socket.gethostname()}-{os.getpid()}-{next(_node_numbers)}"
        self._tracker = causal.CausalConsistencyTracker(self.node_id, tracer or tracer_of())

    @property
    def vector_clock(self) -> vector_clock.VectorClock:
        """The clock after the last event. Later events do not change it."""
        return self._tracker.clock

    async def trace_operation(self, operation: Operation) -> Any:
        """Count an operation, execute it in a `causal_operation` span, and return its result.

        If it has a remote node, its data and the clock are then passed to `send_with_metadata`.
        """
        with self._tracker.trace_operation(type(operation).__name__) as record:
            result = await _wait_for(operation.execute())
            if (node := operation.remote_node()) is not None:
                metadata = record.clock.to_json().encode()
                await _wait_for(self.send_with_metadata(node, operation.data(), metadata))
            return result

    async def receive_operation(self, data: bytes, metadata: bytes) -> None:  # noqa: ARG002 - the document ignores it too
        """Merge the clock that `send_with_metadata` got, count the receipt, and trace it.

        Raises TraceError if the metadata is not a clock.
        """
        with self._tracker.receive_operation(vector_clock.VectorClock.from_json(metadata)):
            pass

    async def send_with_metadata(self, node: str, data: bytes, metadata: bytes) -> None:  # noqa: ARG002 - for subclasses
        """Send an operation to another node. Override this if your operations have one."""
        raise UsageError(
            f"the operation is for the node {node!r}, but this tracker cannot send",
            "override send_with_metadata(node, data, metadata) in a subclass",
        )


async def _wait_for(result: Any) -> Any:
    """Return the result of a function that may be `async`."""
    return await result if isawaitable(result) else result
