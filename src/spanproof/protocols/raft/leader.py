"""What a Raft leader does: replicate, commit, change membership, serve reads, hand over."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import Final

from spanproof.protocols.node import (
    NOBODY,
    TIMEOUT_NS,
    Effects,
    Request,
    Settings,
    election_timeout_ns,
    lease_ns,
)
from spanproof.protocols.raft.configuration import Configuration, RefusedError
from spanproof.protocols.raft.follower import ELECTION, LEADER, Follower
from spanproof.protocols.raft.messages import (
    Appended,
    AppendEntries,
    Entry,
    InstallSnapshot,
    Rejected,
    TimeoutNow,
)
from spanproof.protocols.store import NOOP
from spanproof.vocabulary.consensus import Kind

HEARTBEAT, QUORUM, TRANSFER = "heartbeat", "quorum", "transfer"
_HEARTBEAT_NS: Final = TIMEOUT_NS // 3


@dataclass
class Progress:
    """What the leader knows of a follower. While it probes for the end of their common entries,
    one request is under way; afterwards up to `inflight` (the thesis, 10.2.2)."""

    next: int
    match: int = 0
    probing: bool = True
    inflight: deque[int] = field(default_factory=deque)  # the last index of each request


class Leader(Follower):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self._forget_office()

    def _forget_office(self) -> None:
        self.progress: dict[int, Progress] = {}
        self.saved = 0  # how much of its own log is on disk
        self.heard: set[int] = set()  # since the last check of the quorum
        self.round = 0
        self.rounds: dict[int, int] = {}  # the last that each follower answered
        self.begun: dict[int, int] = {}  # when each round began that is not yet confirmed
        self.lease_until = 0
        self.reads: deque[tuple[int, Request]] = deque()  # with the round that each waits for
        self.successor, self.handed_over = NOBODY, False

    def lead(self, io: Effects) -> None:
        """The no-op lets entries of earlier terms commit, and reads begin (section 8)."""
        self.role = LEADER
        io.note(Kind.BECAME_LEADER, self.term, self.log.last)
        self.trust(io, self.id)
        io.cancel_timer(ELECTION)
        io.set_timer(HEARTBEAT, _HEARTBEAT_NS)
        if self.settings.check_quorum:
            io.set_timer(QUORUM, TIMEOUT_NS)
        self.append(io, NOOP)

    def step_down(self, io: Effects) -> None:
        if self.role == LEADER:
            self._forget_office()
            for timer in (HEARTBEAT, QUORUM, TRANSFER):
                io.cancel_timer(timer)
            io.set_timer(ELECTION, election_timeout_ns(io))
        super().step_down(io)

    def on_timer(self, io: Effects, name: str) -> None:
        if name == HEARTBEAT:
            io.set_timer(HEARTBEAT, _HEARTBEAT_NS)
            self.heartbeat(io, new_round=self.settings.reads == "lease")
        elif name == QUORUM:
            io.set_timer(QUORUM, TIMEOUT_NS)
            self.check_quorum(io)
        elif name == TRANSFER:
            self.successor = NOBODY

    def check_quorum(self, io: Effects) -> None:
        """The thesis, 6.2."""
        heard, self.heard = dict.fromkeys([self.id, *self.heard], True), set()
        if self.configuration.tally(heard) != "won":
            self.step_down(io)

    # -- replication: 5.3

    def append(self, io: Effects, *commands: Request | Configuration) -> None:
        """Followers write while the leader does; it counts itself once it has (the thesis,
        10.2.1)."""
        index = self.log.last + 1
        self.write(io, index, [Entry(self.term, command) for command in commands])
        for follower in self._followers(index):
            self._replicate(io, follower)
        self.persist(io, index)
        io.send(self.id, Appended(self.term, self.log.last, 0))

    def _followers(self, first: int) -> list[int]:
        """Members, and those that leave until their leaving is committed."""
        leaving = self.log.outgoing_at(self.commit).members
        followers = sorted((self.log.configurations[-1][1].members | leaving) - {self.id})
        self.progress = {each: self.progress.get(each) or Progress(first) for each in followers}
        return followers

    def heartbeat(self, io: Effects, *, new_round: bool = False) -> None:
        if new_round:
            self.round += 1
            self.rounds[self.id], self.begun[self.round] = self.round, io.now
        for follower, progress in self.progress.items():
            if progress.next <= self.log.snapshot.last:  # the snapshot may be lost
                progress.inflight.clear()
            self._replicate(io, follower, even_empty=True)
        self._serve_reads(io)

    def _replicate(self, io: Effects, follower: int, *, even_empty: bool = False) -> None:
        log, progress = self.log, self.progress[follower]
        if progress.next <= log.snapshot.last:
            if not (progress.probing and progress.inflight):
                progress.probing, progress.inflight = True, deque([log.snapshot.last])
                io.send(follower, InstallSnapshot(self.term, log.snapshot, self.round))
            return
        room = 1 if progress.probing else self.settings.inflight
        while True:
            previous = progress.next - 1
            entries = (
                log.after(previous, self.settings.batch) if len(progress.inflight) < room else ()
            )
            if not (entries or even_empty):
                return
            request = AppendEntries(
                self.term, previous, log.term(previous), entries, self.commit, self.round
            )
            io.send(follower, request)
            even_empty = False
            if entries:
                last = previous + len(entries)
                io.note(Kind.ENTRIES_SENT, self.term, last, follower)
                progress.inflight.append(last)
                progress.next = progress.next if progress.probing else last + 1

    def _answered(self, source: int, round_: int) -> Progress | None:
        if self.role != LEADER or source not in self.progress:
            return None
        if self.settings.check_quorum:
            self.heard.add(source)
        if round_ > self.rounds.get(source, 0):
            self.rounds[source] = round_
        return self.progress[source]

    def on_Appended(self, io: Effects, source: int, reply: Appended) -> None:
        if source == self.id and self.role == LEADER:
            self.saved = max(self.saved, reply.match)
        elif (progress := self._answered(source, reply.round)) is None:
            return
        elif reply.match > progress.match or (progress.probing and reply.match == progress.match):
            io.note(Kind.FOLLOWER_ACKNOWLEDGED, self.term, reply.match, source)
            missed_commits = progress.probing and self.commit > 0
            if progress.probing:
                progress.probing, progress.next = False, 0
                progress.inflight.clear()
            progress.match, progress.next = reply.match, max(progress.next, reply.match + 1)
            while progress.inflight and progress.inflight[0] <= reply.match:
                progress.inflight.popleft()
            self._replicate(io, source, even_empty=missed_commits)
            if source == self.successor and progress.match == self.log.last:
                io.send(source, TimeoutNow(self.term))
        self._advance(io)
        self._serve_reads(io)

    def on_Rejected(self, io: Effects, source: int, reply: Rejected) -> None:
        if (progress := self._answered(source, reply.round)) is None:
            return
        awaited = not progress.probing or reply.previous_index == progress.next - 1
        if awaited and reply.previous_index > progress.match:
            common = min(self.log.last_of(reply.hint_term), reply.last_index)
            guess = common + 1 if self.log.term(common) == reply.hint_term else reply.hint_index
            progress.next = max(min(guess, reply.previous_index), progress.match + 1)
            progress.probing = True
            progress.inflight.clear()
            self._replicate(io, source)
        self._serve_reads(io)

    # -- commitment: 5.4.2

    def replicated(self) -> int:
        """A leader that is no voter of the configuration does not count itself (section 6)."""
        return self.configuration.agreed(self.matches())

    def matches(self) -> dict[int, int]:
        return {self.id: self.saved} | {
            each: progress.match for each, progress in self.progress.items()
        }

    def may_commit(self, index: int) -> bool:
        """Counting replicas commits only entries of the leader's own term: figure 8."""
        return self.log.term(index) == self.term

    def _advance(self, io: Effects) -> None:
        index = self.replicated()
        if index <= self.commit or not self.may_commit(index):
            return
        self.commit_to(io, index)
        for follower, progress in self.progress.items():
            if not progress.probing and len(progress.inflight) < self.settings.inflight:
                self._replicate(io, follower, even_empty=True)
        at, latest = self.log.configurations[-1]
        if at <= self.commit:
            self._followers(self.log.last + 1)
            if latest.auto_leave:
                self.append(io, latest.changed("leave"))
            elif self.id not in latest.electorate:
                self.step_down(io)

    # -- membership: the thesis, chapter 4

    def has_committed_in_term(self) -> bool:
        return self.log.term(self.commit) == self.term

    def may_change(self) -> bool:
        """One change at a time, and none before an entry of this term is committed: without that,
        changes of two terms can have majorities that do not meet (Ongaro, raft-dev, 2015-07-10)."""
        return self.log.configurations[-1][0] <= self.commit and self.has_committed_in_term()

    def change(self, io: Effects, how: str, changes: str) -> str | None:
        """Why it is refused, if it is. A learner is promoted only once it has caught up (4.2.1)."""
        before = self.log.configurations[-1][1]
        if not self.may_change():
            return "an earlier change, or the leader's first entry, is not committed yet"
        try:
            after = before.changed(how, changes)
        except RefusedError as error:
            return str(error)
        if not after.members <= set(self.cluster):
            return "there is no such node"
        promoted = (after.voters & before.learners) - {self.id}
        if any(self.progress[learner].match < self.commit for learner in promoted):
            return "the learner has not caught up"
        self.append(io, after)
        return None

    def transfer(self, io: Effects, successor: int) -> None:
        """The thesis, 3.10. A forced election ignores leases, so this term has none any more."""
        if successor in self.progress and successor in self.configuration.voters:
            self.successor, self.handed_over = successor, True
            io.set_timer(TRANSFER, TIMEOUT_NS)
            if self.progress[successor].match == self.log.last:
                io.send(successor, TimeoutNow(self.term))

    # -- reads: the thesis, 6.4

    def read(self, io: Effects, *requests: Request) -> None:
        if self.settings.reads == "lease" and self.has_committed_in_term() and self.holds_lease(io):
            for request in requests:
                self.answer(io, request)
        else:
            self.reads.extend((self.round_for_read(), request) for request in requests)
            self.heartbeat(io, new_round=True)

    def answer(self, io: Effects, request: Request) -> None:
        io.output(request, self.store.read(request))

    def round_for_read(self) -> int:
        """One that begins after the request: only that shows that it was still leader then."""
        return self.round + 1

    def holds_lease(self, io: Effects) -> bool:
        return not self.handed_over and io.now < self.lease_until

    def extend_lease(self, io: Effects, begun: int) -> None:  # noqa: ARG002
        self.lease_until = begun + lease_ns(self.settings.drift)

    def _serve_reads(self, io: Effects) -> None:
        """Entries are applied as they commit, so the store is at the read index or beyond."""
        if self.role != LEADER or not (self.begun or self.reads):
            return
        confirmed = self.configuration.agreed(self.rounds)
        if confirmed in self.begun:
            self.extend_lease(io, self.begun[confirmed])
            self.begun = {each: at for each, at in self.begun.items() if each > confirmed}
        while self.reads and self.reads[0][0] <= confirmed and self.has_committed_in_term():
            self.answer(io, self.reads.popleft()[1])
