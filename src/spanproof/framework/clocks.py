"""Section 4.2.1, causal consistency: `VectorClock` and `CausalConsistencyTracker`.

The document's clock changes in place, and its tracker runs an operation that it is given. The same
names must also serve as an immutable clock and a tracker with `with` blocks, so each does both.
"""

from __future__ import annotations

import os
import socket
from collections.abc import Callable, Coroutine, Iterable, Mapping
from contextlib import AbstractContextManager
from copy import copy
from inspect import isawaitable
from itertools import count
from typing import Any, Final, Protocol, Self, overload

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.framework.arguments import move_tracer
from spanproof.runtime import causal, vector_clock
from spanproof.runtime.delivery import Record
from spanproof.runtime.results import is_result_discarded, warn_if_result_discarded

_node_numbers: Final = count(1)


class _Operation(Protocol):
    def execute(self) -> Any: ...


class _AnyClock(type):
    """Makes the immutable clocks that trackers return instances of `VectorClock` too."""

    def __instancecheck__(cls, instance: object) -> bool:
        kind = vector_clock.VectorClock if cls is VectorClock else cls
        return type.__instancecheck__(kind, instance)


class VectorClock(vector_clock.VectorClock, metaclass=_AnyClock):
    """A vector clock that `tick` and `merge` change in place if they are called as statements.

        clock.tick("web")          # changes the clock, as in the document
        later = clock.tick("web")  # makes a new clock, as `spanproof.VectorClock` does

    The result also counts as used after `return`, and in a `lambda` or a comprehension. A clock
    that was hashed can no longer change, since a set or a dictionary would lose it. Threads that
    change one clock need a lock.
    """

    __slots__ = ()

    def tick(self, node: str) -> Self:
        """Count an event of `node`: in this clock, or in a new one if you use the result."""
        ticked = super().tick(node)
        if is_result_discarded():
            self._take_counts(ticked)
        return ticked

    def merge(self, other: vector_clock.VectorClock) -> Self:
        """Take each node's greater count: in this clock, or in a new one if you use the result."""
        merged = copy(super().merge(other))  # it is `self` if the other clock adds nothing
        if is_result_discarded():
            self._take_counts(merged)
        return merged

    def __copy__(self) -> Self:
        return self._of(self._counts)  # a change replaces the dictionary, so it can be shared

    def _take_counts(self, other: Self) -> None:
        if self._hash is not None:
            raise UsageError(
                "this clock was used in a set or as a key, so it cannot change",
                "use copy.copy(clock) there, or write `clock = clock.tick(node)`",
            )
        self._counts = other._counts


class CausalConsistencyTracker(causal.CausalConsistencyTracker):
    """Keep the vector clock of a process, and trace its operations and the messages it receives.

        tracker = CausalConsistencyTracker(tracer, "web")
        result = await tracker.trace_operation(operation)
        await tracker.receive_operation(data, metadata)

    Without a name, the node is named after its host and process. All that
    `spanproof.CausalConsistencyTracker` offers works here too.
    """

    @overload
    def __init__(
        self, tracer: Tracer, node_id: str = ..., *, groups: Iterable[str] = ()
    ) -> None: ...
    @overload
    def __init__(
        self, node: str, tracer: Tracer | None = None, *, groups: Iterable[str] = ()
    ) -> None: ...
    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        arguments, keywords = move_tracer(arguments, keywords)
        if not arguments and "node" not in keywords:
            keywords["node"] = f"{socket.gethostname()}-{os.getpid()}-{next(_node_numbers)}"
        super().__init__(*arguments, **keywords)

    @property
    def vector_clock(self) -> vector_clock.VectorClock:
        """The clock after the last event, under the document's name. It does not change."""
        return self.clock

    @overload  # type: ignore[override]  # wider than the base's, which mypy cannot see through its decorator
    def trace_operation(
        self, name: str, attributes: Mapping[str, Any] | None = None
    ) -> AbstractContextManager[Record]: ...
    @overload
    def trace_operation(
        self, name: _Operation | Callable[[], Any], attributes: Mapping[str, Any] | None = None
    ) -> Coroutine[Any, Any, Any]: ...
    def trace_operation(self, name: Any, attributes: Mapping[str, Any] | None = None) -> Any:
        """Count an operation, and trace it as a `causal_operation` span.

        Given a name, return a context manager. Given a function or an object with `execute()`,
        return a coroutine that calls it and returns its result. If the object's `remote_node()`
        returns a node, its `data()` and the clock are then passed to `send_with_metadata`.
        """
        if callable(execute := getattr(name, "execute", name)):
            return self._execute(name, execute, attributes)
        warn_if_result_discarded("trace_operation(name) does nothing without a `with` block")
        return super().trace_operation(name, attributes)

    @overload  # type: ignore[override]  # wider than the base's, as in `trace_operation`
    def receive_operation(self, data: bytes | str, metadata: Any) -> Coroutine[Any, Any, None]: ...
    @overload
    def receive_operation(
        self, message: Any, name: str = "receive", attributes: Mapping[str, Any] | None = None
    ) -> AbstractContextManager[Record]: ...
    def receive_operation(self, *arguments: Any, **keywords: Any) -> Any:
        """Merge a message's clock, count the receipt, and trace it.

        Given `data` and `metadata`, return a coroutine. The metadata is what `send_with_metadata`
        got, or a clock. Given a stamp, a clock or headers first, return a context manager.
        """
        if "metadata" in keywords or (arguments and isinstance(arguments[0], bytes | str)):
            return self._receive(*arguments, **keywords)
        warn_if_result_discarded("receive_operation(message) does nothing without a `with` block")
        return super().receive_operation(*arguments, **keywords)

    async def send_with_metadata(self, node: str, data: bytes, metadata: bytes) -> None:  # noqa: ARG002 - for subclasses
        """Send an operation to another node. Override this if your operations have one."""
        raise UsageError(
            f"the operation is for the node {node!r}, but this tracker cannot send",
            "override send_with_metadata(node, data, metadata) in a subclass",
        )

    async def _execute(
        self, operation: Any, execute: Callable[[], Any], attributes: Mapping[str, Any] | None
    ) -> Any:
        name = getattr(operation, "__name__", type(operation).__name__)
        with super().trace_operation(name, attributes) as record:
            result = await _wait_for(execute())
            node = operation.remote_node() if hasattr(operation, "remote_node") else None
            if node is not None:
                metadata = record.clock.to_json().encode()
                await _wait_for(self.send_with_metadata(node, operation.data(), metadata))
            return result

    async def _receive(self, data: bytes | str, metadata: Any) -> None:  # noqa: ARG002 - the document ignores it too
        is_text = isinstance(metadata, bytes | str)
        with super().receive_operation(VectorClock.from_json(metadata) if is_text else metadata):
            pass


async def _wait_for(result: Any) -> Any:
    """Return the result of a function that may be `async`."""
    return await result if isawaitable(result) else result
