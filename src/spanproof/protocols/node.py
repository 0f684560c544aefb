"""A node is a state machine: an event comes in, effects go out.

It reads no clock, draws no random number and touches no socket or file but through `Effects`, so
that the same code runs in the simulator, in the explorer and over sockets. Messages, records and
requests are immutable and hashable.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from types import SimpleNamespace
from typing import Any, Final, Protocol

from spanproof.vocabulary.consensus import Kind

NOBODY: Final = -1
"""The node id that means "no node"."""
TIMEOUT_NS: Final = 150_000_000
"""The time after which a silent node is suspected. It is the Raft paper's lower bound."""
Settings = SimpleNamespace
"""A protocol's settings for one run, as attributes."""
Request = tuple[Any, ...]


class Effects(Protocol):
    """The interface through which a node acts: messages, timers, its disk and events.

    Effects are ordered. A `send`, `output` or `attest` that follows a `persist` takes effect only
    once that record is durable, and not at all if the node crashes first.
    """

    @property
    def now(self) -> int:
        """The node's own clock, in nanoseconds."""

    def random(self, n: int) -> int:
        """Return a random integer from 0 to n − 1."""

    def send(self, to: int, message: Hashable) -> None:
        """Send a message to node `to`. A message to the node itself is never lost or delayed."""

    def set_timer(self, name: str, delay_ns: int) -> None:
        """Start a timer, replacing any existing timer with this name."""

    def cancel_timer(self, name: str) -> None:
        """Cancel the timer with this name, if it is set."""

    def persist(self, record: Hashable) -> None:
        """Append a record to the node's log on disk. It survives a crash whole or not at all."""

    def rewrite(self, records: Sequence[Hashable]) -> None:
        """Replace the whole log with these records, by writing a new file and renaming it."""

    def output(self, request: Request, result: Hashable) -> None:
        """Send the result of a request to its client."""

    def note(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        """Record an event immediately. `vocabulary.consensus` defines the fields of each kind."""

    def attest(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        """Record an event once earlier `persist` calls are durable, as `send` waits for them."""


class Node:
    """The base class of a protocol's nodes. A node keeps all of its state in attributes.

    `id` is the node's own id, and `cluster` contains the ids of all nodes.
    """

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        self.id, self.cluster, self.settings = id, cluster, settings

    def on_start(self, io: Effects) -> None:
        """Called at the first start, when the disk is empty."""

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:  # noqa: ARG002
        """Called on a new object after a crash, with the persisted records that survived.

        By default it calls `on_start`.
        """
        self.on_start(io)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        """Called when a message arrives from node `source`.

        By default it calls the method named after the message's type, such as `on_RequestVote`.
        """
        getattr(self, "on_" + type(message).__name__)(io, source, message)

    def on_timer(self, io: Effects, name: str) -> None:
        """Called when a timer fires."""

    def on_request(self, io: Effects, request: Request) -> None:
        """Called with a client's request, which is a tuple of strings and numbers."""


def election_timeout_ns(io: Effects) -> int:
    """Random in [T, 2T), so that one node is usually first (Ongaro & Ousterhout 2014, 5.2)."""
    return TIMEOUT_NS + io.random(TIMEOUT_NS)


def lease_ns(drift: float) -> int:
    """How long, by its own slow clock, a leader may count on a promise of T by a fast one."""
    return int(TIMEOUT_NS * (1 - drift) / (1 + drift))
