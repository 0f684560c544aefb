"""What every Raft node does, whatever its role: keep term, vote and log, follow, apply.

Each rule that a mutant breaks is a method of its own.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from spanproof.protocols.node import (
    NOBODY,
    TIMEOUT_NS,
    Effects,
    Node,
    Request,
    Settings,
    election_timeout_ns,
)
from spanproof.protocols.raft.configuration import Configuration
from spanproof.protocols.raft.log import Log
from spanproof.protocols.raft.messages import (
    Appended,
    AppendEntries,
    Entry,
    InstallSnapshot,
    Rejected,
    Snapshot,
)
from spanproof.protocols.store import Image, Store
from spanproof.vocabulary.consensus import Kind

FOLLOWER, PRECANDIDATE, CANDIDATE, LEADER = "follower", "precandidate", "candidate", "leader"
ELECTION: Final = "election"


class Follower(Node):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        founders = frozenset(cluster[: max(len(cluster) - settings.spare, 1)])
        self.term, self.vote = 0, NOBODY
        self.log = Log(Snapshot(0, 0, Configuration(founders), Store().image()))
        self.role, self.leader = FOLLOWER, NOBODY
        self.commit = self.applied = 0
        self.loyal_until = 0  # by its own clock: it has heard a leader within T before that
        self.configuration = Configuration()
        self.store = Store()
        self.waiting: set[Request] = set()

    def on_start(self, io: Effects) -> None:
        self.reconfigure(io)
        io.set_timer(ELECTION, election_timeout_ns(io))

    # -- the disk: a record is (term, vote, snapshot or None, first index, entries from there on)

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        for self.term, self.vote, snapshot, first, entries in records:
            self.log = Log(snapshot) if snapshot else self.log
            self.log.replace(first, entries)
        self.recovered()
        log, snapshot = self.log, self.log.snapshot
        io.note(Kind.RESTARTED, self.term, log.last, self.vote)
        self._restore(io, snapshot)
        self._note_entries(io, snapshot.last + 1)
        if self.settings.reads == "lease":  # it may have given one just before the crash
            self.loyal_until = io.now + TIMEOUT_NS
        self.on_start(io)

    def recovered(self) -> None:
        """Everything that was on disk is loaded."""

    def persist(self, io: Effects, first: int | None = None) -> None:
        """Term, vote, and the entries from `first` on: durable before any answer (figure 2)."""
        first = first or self.log.last + 1
        io.persist((self.term, self.vote, None, first, self.log.after(first - 1)))
        io.attest(Kind.STATE_PERSISTED, self.term, self.log.last, self.vote)

    def _rewrite(self, io: Effects) -> None:
        log = self.log
        io.rewrite([(self.term, self.vote, log.snapshot, log.snapshot.last + 1, log.after(0))])
        io.attest(Kind.STATE_PERSISTED, self.term, log.last, self.vote)

    def _note_entries(self, io: Effects, first: int) -> None:
        for index, entry in enumerate(self.log.after(first - 1), first):
            io.note(Kind.APPENDED_LOCALLY, self.term, index, -1, entry.term, entry.command)

    # -- terms and roles

    def adopt(self, io: Effects, term: int) -> None:
        """A higher term: no vote in it yet, and no leader (5.1)."""
        self.term, self.vote = term, NOBODY
        self.step_down(io)
        io.note(Kind.TERM_CHANGED, term)
        self.persist(io)

    def step_down(self, io: Effects) -> None:
        if self.role != FOLLOWER:
            io.note(Kind.STEPPED_DOWN, self.term)
        self.role = FOLLOWER
        self.trust(io, NOBODY)

    def trust(self, io: Effects, leader: int) -> None:
        if leader != self.leader:
            self.leader = leader
            io.note(Kind.LEADER_TRUSTED, peer=leader)

    def _follow(self, io: Effects, leader: int) -> None:
        if self.role != FOLLOWER:
            self.step_down(io)
        self.trust(io, leader)
        self.loyal_until = io.now + TIMEOUT_NS
        io.set_timer(ELECTION, election_timeout_ns(io))

    # -- the log

    def effective_configuration(self) -> Configuration:
        """The latest in the log, committed or not (the thesis, 4.1)."""
        return self.log.configurations[-1][1]

    def reconfigure(self, io: Effects) -> None:
        if (latest := self.effective_configuration()) != self.configuration:
            self.configuration = latest
            io.note(Kind.CONFIGURATION_CHANGED, value=latest.quorum_text)

    def write(self, io: Effects, first: int, entries: Sequence[Entry]) -> None:
        if first <= self.log.last:
            io.note(Kind.LOG_TRUNCATED, self.term, first)
        self.log.replace(first, entries)
        self._note_entries(io, first)
        self.reconfigure(io)

    def on_AppendEntries(self, io: Effects, leader: int, request: AppendEntries) -> None:
        """Figure 2; the hint is that of 5.3."""
        self._follow(io, leader)
        log, previous = self.log, request.previous_index
        if previous < log.snapshot.last:  # all of that is committed
            self.acknowledge(io, leader, log.snapshot.last, request.round, None)
        elif log.term(previous) != request.previous_term:
            term = log.term(min(previous, log.last))
            hint = (term, log.first_of(term), log.last)
            io.send(leader, Rejected(self.term, previous, *hint, request.round))
        else:
            first = self.first_new(request)
            if first is not None:
                self.write(io, first, request.entries[first - previous - 1 :])
            covered = previous + len(request.entries)
            self.acknowledge(io, leader, covered, request.round, first)
            self.commit_to(io, self.commit_allowed(request.commit, covered))

    def first_new(self, request: AppendEntries) -> int | None:
        """Entries that match are kept: a late, shorter request must not truncate the log."""
        numbered = enumerate(request.entries, request.previous_index + 1)
        return next(
            (index for index, entry in numbered if self.log.term(index) != entry.term), None
        )

    def commit_allowed(self, leader_commit: int, covered: int) -> int:
        """Entries after those that this request covers may be another leader's."""
        return min(leader_commit, covered)

    def acknowledge(
        self, io: Effects, leader: int, match: int, round_: int, unsaved: int | None
    ) -> None:
        if unsaved is not None:
            self.persist(io, unsaved)
        io.attest(Kind.ENTRIES_ACKNOWLEDGED, self.term, match, leader)
        io.send(leader, Appended(self.term, match, round_))

    def commit_to(self, io: Effects, index: int) -> None:
        if index <= self.commit:
            return
        self.commit = index
        io.note(Kind.ENTRY_COMMITTED, self.term, index)
        while self.applied < index:
            self.applied += 1
            term, command = self.log[self.applied]
            io.note(Kind.ENTRY_APPLIED, self.term, self.applied, -1, term, command)
            if not isinstance(command, Configuration):
                self.store.apply(io, command, self.waiting)
        self.reconfigure(io)
        if 0 < self.settings.snapshot_every <= self.applied - self.log.snapshot.last:
            self.compact(io)

    # -- snapshots: section 7

    def image(self) -> Image:
        """With the sessions, or a write that is asked again runs twice (the thesis, 6.3)."""
        return self.store.image()

    def compact(self, io: Effects) -> None:
        log, index = self.log, self.applied
        snapshot = Snapshot(index, log.term(index), log.configuration_at(index), self.image())
        self.log = Log(snapshot, log.after(index))
        self._rewrite(io)

    def on_InstallSnapshot(self, io: Effects, leader: int, request: InstallSnapshot) -> None:
        """Figure 13."""
        self._follow(io, leader)
        snapshot = request.snapshot
        if snapshot.last > self.commit:
            self.log = Log(snapshot, self.kept_after(snapshot))
            self._restore(io, snapshot)
            self._note_entries(io, snapshot.last + 1)
            self.reconfigure(io)
            self._rewrite(io)
        self.acknowledge(io, leader, snapshot.last, request.round, None)

    def kept_after(self, snapshot: Snapshot) -> tuple[Entry, ...]:
        matches = self.log.term(snapshot.last) == snapshot.term
        return self.log.after(snapshot.last) if matches else ()

    def _restore(self, io: Effects, snapshot: Snapshot) -> None:
        self.store = Store(snapshot.image)
        self.commit = self.applied = snapshot.last
        if snapshot.last:
            io.note(Kind.SNAPSHOT_INSTALLED, self.term, snapshot.last, -1, snapshot.term)
            io.note(Kind.ENTRY_COMMITTED, self.term, snapshot.last)
