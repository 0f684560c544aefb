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
"""In place of a node's id: there is none."""
TIMEOUT_NS: Final = 150_000_000
"""After this long a silent node is suspected: the Raft paper's lower bound."""
Settings = SimpleNamespace
"""A protocol's settings for one run, as attributes."""
Request = tuple[Any, ...]


class Effects(Protocol):
    """What a node can do. Effects are ordered: whatever is sent, output or attested after a
    `persist` leaves only once that record is durable, and never if the node crashes before."""

    @property
    def now(self) -> int:
        """The node's own clock, in nanoseconds."""

    def random(self, n: int) -> int:
        """A number from 0 to n − 1."""

    def send(self, to: int, message: Hashable) -> None:
        """A message to the node itself is never lost or delayed."""

    def set_timer(self, name: str, delay_ns: int) -> None:
        """Replaces a timer of that name."""

    def cancel_timer(self, name: str) -> None:
        """Stop the timer of that name, if it is set."""

    def persist(self, record: Hashable) -> None:
        """Append a record to the node's log on disk; a record survives whole or not at all."""

    def rewrite(self, records: Sequence[Hashable]) -> None:
        """Replace the whole log, by renaming a new file."""

    def output(self, request: Request, result: Hashable) -> None:
        """Answer a client."""

    def note(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        """Record an event now; the columns are those of `vocabulary.consensus`."""

    def attest(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        """Record an event when a message that is sent now leaves."""


class Node:
    """One of `cluster`, the ids of all nodes. All its state is in its attributes."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        self.id, self.cluster, self.settings = id, cluster, settings

    def on_start(self, io: Effects) -> None:
        """The first start, with an empty disk."""

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:  # noqa: ARG002
        """A start after a crash, on a new object, with the records that survived."""
        self.on_start(io)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        """By default the method named after the message's type: `on_RequestVote`."""
        getattr(self, "on_" + type(message).__name__)(io, source, message)

    def on_timer(self, io: Effects, name: str) -> None:
        """A timer that was set has fired."""

    def on_request(self, io: Effects, request: Request) -> None:
        """A client asks for something: a tuple of text and numbers."""


def election_timeout_ns(io: Effects) -> int:
    """Random in [T, 2T), so that one node is usually first (Ongaro & Ousterhout 2014, 5.2)."""
    return TIMEOUT_NS + io.random(TIMEOUT_NS)


def lease_ns(drift: float) -> int:
    """How long, by its own slow clock, a leader may count on a promise of T by a fast one."""
    return int(TIMEOUT_NS * (1 - drift) / (1 + drift))
