"""Raft with one rule broken: each a bug that real implementations have had."""

from __future__ import annotations

from typing import Any, Final

from spanproof.protocols.node import NOBODY, TIMEOUT_NS, Effects, Request, lease_ns
from spanproof.protocols.protocol import Mutant
from spanproof.protocols.raft.configuration import Configuration
from spanproof.protocols.raft.follower import LEADER
from spanproof.protocols.raft.messages import AppendEntries, Entry, Snapshot
from spanproof.protocols.raft.node import Raft
from spanproof.protocols.store import Image
from spanproof.vocabulary.consensus import Kind


class _VoteNotPersisted(Raft):
    def recovered(self) -> None:
        self.vote = NOBODY


class _VoteGrantedTwice(Raft):
    def is_free_for(self, _candidate: int) -> bool:
        return True


class _NoUpToDateCheck(Raft):
    def is_up_to_date(self, _last_term: int, _last_index: int) -> bool:
        return True


class _IndexBeforeTerm(Raft):
    def is_up_to_date(self, last_term: int, last_index: int) -> bool:
        return (last_index, last_term) >= self.log.end[::-1]


class _Figure8(Raft):
    def may_commit(self, _index: int) -> bool:
        return True


class _LastEntriesLost(Raft):
    def recovered(self) -> None:
        self.log.replace(max(self.log.last, self.log.snapshot.last + 1), ())


class _AnswerBeforeFsync(Raft):
    def acknowledge(
        self, io: Effects, leader: int, match: int, round_: int, unsaved: int | None
    ) -> None:
        super().acknowledge(io, leader, match, round_, None)
        if unsaved is not None:
            self.persist(io, unsaved)


class _TruncateAlways(Raft):
    def first_new(self, request: AppendEntries) -> int | None:
        return request.previous_index + 1


class _CommitBeyondCovered(Raft):
    def commit_allowed(self, leader_commit: int, _covered: int) -> int:
        return min(leader_commit, self.log.last)


class _HalfQuorum(Raft):
    def tally(self) -> str:
        return (
            "won" if sum(self.votes.values()) >= len(self.configuration.voters) // 2 else "pending"
        )


class _SelfCountedAfterRemoval(Raft):
    def replicated(self) -> int:
        voters, matches = self.configuration.voters, self.matches()
        if self.configuration.outgoing or self.id in voters:
            return super().replicated()
        return sorted((matches[each] for each in voters | {self.id}), reverse=True)[
            len(voters) // 2
        ]


class _JointOneMajority(Raft):
    def tally(self) -> str:
        return Configuration(self.configuration.voters).tally(self.votes)

    def replicated(self) -> int:
        return Configuration(self.configuration.voters).agreed(self.matches())


class _ConfigurationAppliedLate(Raft):
    def effective_configuration(self) -> Configuration:
        return self.log.configuration_at(self.commit)


class _ChangeBeforeOwnTermCommit(Raft):
    def may_change(self) -> bool:
        return self.log.configurations[-1][0] <= self.commit


class _SnapshotKeepsConflict(Raft):
    def kept_after(self, snapshot: Snapshot) -> tuple[Entry, ...]:
        return self.log.after(snapshot.last)


class _SessionsNotInSnapshot(Raft):
    def image(self) -> Image:
        return super().image()[0], ()


class _ReadOnOldRound(Raft):
    def round_for_read(self) -> int:
        return self.round


class _LocalReads(Raft):
    def on_request(self, io: Effects, request: Request) -> None:
        if request[0] == "get":
            io.output(request, self.store.read(request))
        else:
            super().on_request(io, request)


class _LeaseIgnoresPause(Raft):
    """The lease ends when a timer says so, which a paused process hears late."""

    def extend_lease(self, io: Effects, begun: int) -> None:
        if (left := begun + lease_ns(self.settings.drift) - io.now) > 0:
            self.lease_until = 2**62
            io.set_timer("lease", left)

    def on_timer(self, io: Effects, name: str) -> None:
        if name == "lease":
            self.lease_until = 0
        super().on_timer(io, name)


class _LeaseIgnoresDrift(Raft):
    def extend_lease(self, _io: Effects, begun: int) -> None:
        self.lease_until = begun + TIMEOUT_NS


class _PreVoteRaisesTerm(Raft):
    def ask_around(self, io: Effects) -> None:
        super().ask_around(io)
        self.term, self.vote = self.term + 1, NOBODY
        io.note(Kind.TERM_CHANGED, self.term)
        self.persist(io)

    def on_PreVoteReply(self, io: Effects, source: int, reply: Any) -> None:
        if (
            reply.granted
            and reply.term == self.term
            and self.role != LEADER
            and self.vote == NOBODY
        ):
            self.votes[source] = True
            io.note(Kind.PREVOTE_RECEIVED, reply.term, -1, source)
            if self.tally() == "won":
                self.term -= 1
                self.stand(io)


class _NoCheckQuorum(Raft):
    def check_quorum(self, _io: Effects) -> None:
        pass


_VOTE: Final = ("raft.one_vote_per_term",)
_COMPLETENESS: Final = ("raft.leader_completeness",)
_DURABLE: Final = ("raft.durable_before_answer",)
_DIVERGENCE: Final = ("raft.log_matching", "raft.state_machine_safety")
_QUORUMS: Final = ("raft.election_safety", "raft.commit_rule")
_TWO_MAJORITIES: Final = ("raft.election_safety", "raft.leader_completeness")
_READS: Final = ("consistency.linearizable",)
_PLAIN: Final = {
    "pre_vote": False,
    "check_quorum": False,
    "membership": "fixed",
    "transfers": False,
}
_CHANGING: Final = {**_PLAIN, "membership": "simple", "pre_vote": True, "spare": 0}
_LEASED: Final = {**_PLAIN, "reads": "lease", "check_quorum": True}
MUTANTS: Final = {
    "vote-not-persisted": Mutant(
        _VoteNotPersisted, "a node forgets its vote when it restarts", _VOTE, strategy="guided"
    ),
    "vote-granted-twice": Mutant(
        _VoteGrantedTwice, "a node can vote for several candidates in one term", _VOTE
    ),
    "no-up-to-date-check": Mutant(
        _NoUpToDateCheck,
        "voters do not check that the candidate's log is up-to-date",
        _COMPLETENESS,
    ),
    "index-before-term": Mutant(
        _IndexBeforeTerm, "voters compare the last index before the last term", _COMPLETENESS
    ),
    "figure-8": Mutant(
        _Figure8,
        "a leader commits entries of earlier terms by counting replicas",
        _COMPLETENESS,
        strategy="guided",
    ),
    "last-entries-lost": Mutant(
        _LastEntriesLost, "a node loses its last entry when it restarts", _DURABLE
    ),
    "answer-before-fsync": Mutant(
        _AnswerBeforeFsync, "entries are acknowledged before they are on disk", _DURABLE
    ),
    "truncate-always": Mutant(
        _TruncateAlways, "every AppendEntries truncates the log", _DIVERGENCE, strategy="guided"
    ),
    "commit-beyond-covered": Mutant(
        _CommitBeyondCovered,
        "a follower commits beyond the last entry that AppendEntries matched",
        _DIVERGENCE,
        strategy="guided",
    ),
    "half-quorum": Mutant(_HalfQuorum, "⌊n/2⌋ votes win an election", _QUORUMS),
    "self-counted-after-removal": Mutant(
        _SelfCountedAfterRemoval,
        "a leader that was removed still counts itself in majorities",
        _QUORUMS,
        _CHANGING,
    ),
    "joint-one-majority": Mutant(
        _JointOneMajority,
        "a joint configuration needs only the new majority",
        _QUORUMS,
        {**_CHANGING, "membership": "joint"},
    ),
    "configuration-applied-late": Mutant(
        _ConfigurationAppliedLate,
        "a configuration takes effect when it is committed, not when it is appended",
        _TWO_MAJORITIES,
        _CHANGING,
        strategy="guided",
    ),
    "change-before-own-term-commit": Mutant(
        _ChangeBeforeOwnTermCommit,
        "a leader changes membership before it has committed an entry of its term",
        _TWO_MAJORITIES,
        _CHANGING,
        n_nodes=4,
        strategy="guided",
    ),
    "snapshot-keeps-conflict": Mutant(
        _SnapshotKeepsConflict,
        "a follower keeps conflicting entries after installing a snapshot",
        _DIVERGENCE,
        {"snapshot_every": 2},
    ),
    "sessions-not-in-snapshot": Mutant(
        _SessionsNotInSnapshot,
        "snapshots omit client sessions",
        _READS,
        {"snapshot_every": 2},
    ),
    "read-on-old-round": Mutant(
        _ReadOnOldRound,
        "a read relies on heartbeats that were sent before the read arrived",
        _READS,
        {"reads": "index"},
    ),
    "local-reads": Mutant(_LocalReads, "any node answers reads from its local state", _READS),
    "lease-ignores-pause": Mutant(
        _LeaseIgnoresPause,
        "a timer ends the lease, so the lease outlasts a process pause",
        _READS,
        _LEASED,
    ),
    "lease-ignores-drift": Mutant(
        _LeaseIgnoresDrift,
        "the lease lasts a full election timeout, with no margin for clock drift",
        _READS,
        {**_LEASED, "drift": 0.5},
        "drift=0.5,partition=4,requests=100",
    ),
    "pre-vote-raises-term": Mutant(
        _PreVoteRaisesTerm,
        "a node increments its term when it requests pre-votes",
        ("raft.leader_undisturbed",),
        {"pre_vote": True},
    ),
    "no-check-quorum": Mutant(
        _NoCheckQuorum,
        "a leader that cannot reach a majority does not step down",
        ("raft.progress",),
        {**_PLAIN, "pre_vote": True, "check_quorum": True},
    ),
}
