"""What Raft's nodes send each other and keep: figures 2 and 13 of the paper."""

from __future__ import annotations

from typing import NamedTuple

from spanproof.protocols.node import Request
from spanproof.protocols.raft.configuration import Configuration
from spanproof.protocols.store import Image


class Entry(NamedTuple):
    term: int
    command: Request | Configuration


class Snapshot(NamedTuple):
    """Stands for the log up to `last`."""

    last: int
    term: int
    configuration: Configuration
    image: Image


class PreVote(NamedTuple):
    """`term` is the one that it would campaign in."""

    term: int
    last_term: int
    last_index: int


class PreVoteReply(NamedTuple):
    """A grant carries the term that was asked for, a refusal the voter's own."""

    term: int
    granted: bool


class RequestVote(NamedTuple):
    term: int
    last_term: int
    last_index: int
    forced: bool  # by a transfer of leadership


class VoteReply(NamedTuple):
    term: int
    granted: bool


class AppendEntries(NamedTuple):
    """`round` comes back with the answer: it tells the leader which heartbeat was heard."""

    term: int
    previous_index: int
    previous_term: int
    entries: tuple[Entry, ...]
    commit: int
    round: int


class InstallSnapshot(NamedTuple):
    term: int
    snapshot: Snapshot
    round: int


class Appended(NamedTuple):
    term: int
    match: int
    round: int


class Rejected(NamedTuple):
    """The follower has no such entry. There, or at the end of its shorter log, it has `hint_term`,
    whose entries begin at `hint_index`."""

    term: int
    previous_index: int
    hint_term: int
    hint_index: int
    last_index: int
    round: int


class Outdated(NamedTuple):
    """To a leader of an earlier term."""

    term: int


class TimeoutNow(NamedTuple):
    term: int
