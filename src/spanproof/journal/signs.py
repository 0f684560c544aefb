"""`Sign`: what a line of a Raft log shows of who leads, or of why no node does.

None of Raft's properties is judged by signs, so a line can be one although it names no node
or no term.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import NamedTuple


class Shows(IntEnum):
    """The comments say what a sign's `peer` and `detail` are."""

    # -- the node's state
    START = auto()
    TIMEOUT = auto()  # it is about to campaign
    PRE_VOTE = auto()
    ELECTION = auto()
    LEADS = auto()
    NEW_LEADER = auto()  # peer
    HAS_LEADER = auto()  # peer, if the line names it; not necessarily a new one
    REPLICATES = auto()  # only a leader does, but a request may fail after it has stepped down
    FOLLOWER = auto()  # of a leader or of none
    LOST_LEADER = auto()
    NO_LEADER = auto()  # a request failed for that reason
    QUORUM_LOST = auto()
    NO_PEERS = auto()
    NOT_VOTER = auto()
    TRANSFER = auto()
    # -- its requests for votes; peer: the voter; detail: the type of the request
    ASKED = auto()
    ANSWERED = auto()
    REJECTED = auto()
    # -- its answers; peer: the candidate; detail: the type of the request
    GRANTS = auto()
    REFUSES = auto()
    REFUSES_STALE_LOG = auto()
    REFUSES_FOR_LEADER = auto()
    REFUSES_STRANGER = auto()
    # -- replication; peer: the follower, unless the line is its own
    BEHIND = auto()  # it rejected entries; detail: its last index, or the next that it is sent
    SNAPSHOT_FAILED = auto()  # detail: the error
    SNAPSHOT_ARRIVED = auto()  # detail: the phrase, as one snapshot may have several
    CAUGHT_UP = auto()
    # -- circumstances
    DEPOSED = auto()  # peer: the former leader, unless that is the node itself
    UNREACHABLE = auto()  # peer; detail: the error
    REACHED = auto()  # peer
    HIGHER_TERM = auto()  # peer
    LATE_HEARTBEAT = auto()
    SLOW_DISK = auto()
    WRITE_FAILED = auto()
    OTHER_CLUSTER = auto()
    REMOVED = auto()
    PENDING_CHANGE = auto()
    REMOVES = auto()  # peer: a member that leaves; etcd logs it again when it replays its log
    STOPS = auto()  # the server shuts down
    FORCED = auto()  # it is about to start with voters that an operator has chosen
    BLANK = auto()  # it starts without any configuration
    KNOWN_MEMBER = auto()  # it refuses to start blank, since the cluster knows it
    NEW_RUN = auto()  # all nodes start anew; detail: the highest term with a leader before
    CLUSTER_ID = auto()  # detail
    VOTERS = auto()  # they are in the sign's `voters`
    ADDRESS = auto()  # peer; detail: its address
    LAST_ENTRY = auto()  # of a candidate; detail: its term
    TERM = auto()
    END = auto()  # the last line of the node's log that has a time


class Sign(NamedTuple):
    """`node` is "" if the log does not tell whose line it is. `time_ns` is 0 and `term` −1 if the
    line has none. `path` is set where a cluster has several files. A peer or a voter has the name
    of its node, if the logs show which node has that id or address. Only the times of signs with
    the same `clock` are known to be comparable."""

    shows: Shows
    node: str
    line: int
    time_ns: int = 0
    term: int = -1
    peer: str = ""
    detail: str = ""
    path: str = ""
    voters: frozenset[str] = frozenset()
    clock: str = ""
