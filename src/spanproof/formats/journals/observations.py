"""What one line of a server's log shows, whichever Raft library wrote it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from spanproof.formats.journals.messages import Message
from spanproof.formats.journals.phrases import Phrase
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import Kind


@dataclass(slots=True)
class Observation:
    """An event. `term`: the node's own, or −1. `group`: its Raft group, where a server has many.
    `members`: the voters that it takes for its cluster."""

    message: Message
    node: str
    kind: Kind
    term: int = -1
    fields: Mapping[str, Any] = field(default_factory=dict)
    group: str = ""
    members: tuple[str, ...] = ()


class Server(NamedTuple):
    """A member of a configuration of hashicorp/raft."""

    id: str
    address: str
    is_voter: bool


class State(NamedTuple):
    """A line of hashicorp/raft. It becomes an event only with the other lines of its node."""

    what: str  # a state, or "won", "granted", "started", "reconfigured" or "replicates"
    address: str  # the node's own, if the line has it
    term: int
    servers: tuple[Server, ...] = ()
    peer: str = ""


@dataclass(slots=True, eq=False)
class Entry:
    """A line that matters. The package `identity` fills in the last five fields.

    `node` is "" if nothing tells whose line it is. A node of hashicorp/raft is named by its prefix
    or its address; its `file_name` is set if findings on safety name it after its file.
    Only the times of lines with the same `clock` are known to be comparable.
    """

    path: str
    message: Message
    time_ns: int = 0
    phrases: tuple[Phrase, ...] = ()
    event: Observation | None = None
    state: State | None = None
    panic: str | None = None  # the error, of a panic of the library
    node: str = ""
    address: str = ""
    file_name: str = ""
    group: str = ""
    clock: str = ""

    @property
    def kind(self) -> Kind | None:
        return self.event.kind if self.event else None

    @property
    def term(self) -> int:
        """The node's own, or −1."""
        return self.event.term if self.event else -1

    def shows(self, *what: Shows) -> bool:
        return any(phrase.shows in what for phrase in self.phrases)
