"""`Raft`: elections, and the way from each event to its rule."""

from __future__ import annotations

from typing import Any

from spanproof.protocols.node import NOBODY, Effects, Request, Settings, election_timeout_ns
from spanproof.protocols.raft.follower import CANDIDATE, ELECTION, FOLLOWER, LEADER, PRECANDIDATE
from spanproof.protocols.raft.leader import Leader
from spanproof.protocols.raft.messages import (
    AppendEntries,
    InstallSnapshot,
    Outdated,
    PreVote,
    PreVoteReply,
    RequestVote,
    TimeoutNow,
    VoteReply,
)
from spanproof.vocabulary.consensus import Kind


class Raft(Leader):
    """Requests: the commands of `store.py`, ("change", how, changes) as `Configuration.changed`
    takes them, ("transfer", node), ("campaign",), ("forget-leader",) and ("compact",)."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.votes: dict[int, bool] = {}

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        """The rules for terms (5.1); pre-votes speak of a term that nobody is in yet."""
        kind = type(message)
        if message.term > self.term:
            if (
                kind is RequestVote
                and self.settings.check_quorum
                and not message.forced
                and self.is_loyal(io)
            ):
                return  # the thesis, 4.2.3
            if kind is not PreVote and not (kind is PreVoteReply and message.granted):
                self.adopt(io, message.term)
        elif message.term < self.term and kind is not PreVote:
            if kind in (AppendEntries, InstallSnapshot):
                io.send(source, Outdated(self.term))
            elif kind is RequestVote:
                io.send(source, VoteReply(self.term, False))
            return
        if kind is not Outdated:
            super().on_message(io, source, message)

    def on_timer(self, io: Effects, name: str) -> None:
        if name == ELECTION:
            self.loyal_until = 0
            self.campaign(io)
        else:
            super().on_timer(io, name)

    def on_request(self, io: Effects, request: Request) -> None:
        """A node that cannot serve a request drops it; its client asks elsewhere."""
        match request:
            case ("campaign",) if self.role != LEADER:
                self.campaign(io)
            case ("forget-leader",) if self.role == FOLLOWER and self.settings.reads != "lease":
                self.loyal_until = 0
                self.trust(io, NOBODY)
            case ("compact",):
                self.compact(io)
            case ("campaign" | "forget-leader",):
                pass
            case _ if self.role != LEADER or self.successor != NOBODY:
                pass
            case ("get", _, _, _) if self.settings.reads != "log":
                self.read(io, request)
            case ("get", _, _, _) | ("put", _, _, _, _) | ("cas", _, _, _, _, _):
                self.waiting.add(request)
                self.append(io, request)
            case ("change", str(how), str(changes)):
                io.output(request, self.change(io, how, changes))
            case ("transfer", successor):
                self.transfer(io, successor)
            case _:
                raise ValueError(f"unknown request {request!r:.80}")

    # -- voting: 5.2 and 5.4.1; pre-vote: the thesis, 9.6

    def is_loyal(self, io: Effects) -> bool:
        """Whether it has heard a leader within the shortest election time-out."""
        return self.role == LEADER or io.now < self.loyal_until

    def is_up_to_date(self, last_term: int, last_index: int) -> bool:
        return (last_term, last_index) >= self.log.end

    def is_free_for(self, candidate: int) -> bool:
        return self.vote in (NOBODY, candidate)

    def on_PreVote(self, io: Effects, source: int, request: PreVote) -> None:
        """Changes nothing here: no term, no vote, no timer."""
        granted = (
            request.term > self.term
            and not self.is_loyal(io)
            and self.is_up_to_date(request.last_term, request.last_index)
        )
        io.send(source, PreVoteReply(request.term if granted else self.term, granted))

    def on_RequestVote(self, io: Effects, source: int, request: RequestVote) -> None:
        """Only voters are asked. One that takes itself for a learner has been promoted, and
        answers."""
        granted = self.is_free_for(source) and self.is_up_to_date(
            request.last_term, request.last_index
        )
        if granted:
            self.vote = source
            self.persist(io)
            io.attest(Kind.VOTE_GRANTED, self.term, -1, source)
            io.set_timer(ELECTION, election_timeout_ns(io))
        io.send(source, VoteReply(self.term, granted))

    # -- campaigning

    def may_campaign(self) -> bool:
        """A voter whose removal is not committed may be the only one who can win (the thesis,
        4.2.2)."""
        return (
            self.id in self.configuration.electorate | self.log.outgoing_at(self.commit).electorate
        )

    def campaign(self, io: Effects) -> None:
        io.set_timer(ELECTION, election_timeout_ns(io))
        self.trust(io, NOBODY)
        if self.may_campaign():
            (self.ask_around if self.settings.pre_vote else self.stand)(io)

    def ask_around(self, io: Effects) -> None:
        self.role, self.votes = PRECANDIDATE, {}
        io.note(Kind.PREVOTE_STARTED, self.term + 1)
        self._ask(io, PreVote(self.term + 1, *self.log.end), PreVoteReply(self.term + 1, True))

    def stand(self, io: Effects, *, forced: bool = False) -> None:
        self.role, self.votes = CANDIDATE, {}
        self.term, self.vote = self.term + 1, self.id
        io.note(Kind.TERM_CHANGED, self.term)
        self.trust(io, NOBODY)
        self.persist(io)
        io.attest(Kind.VOTED_FOR_SELF, self.term)
        io.set_timer(ELECTION, election_timeout_ns(io))
        self._ask(io, RequestVote(self.term, *self.log.end, forced), VoteReply(self.term, True))

    def _ask(
        self, io: Effects, question: PreVote | RequestVote, own: PreVoteReply | VoteReply
    ) -> None:
        for voter in sorted(self.configuration.electorate):
            io.send(voter, own if voter == self.id else question)

    def tally(self) -> str:
        return self.configuration.tally(self.votes)

    def on_PreVoteReply(self, io: Effects, source: int, reply: PreVoteReply) -> None:
        if self.role == PRECANDIDATE and reply.granted and reply.term == self.term + 1:
            io.note(Kind.PREVOTE_RECEIVED, reply.term, -1, source)
            self.votes[source] = True
            if self.tally() == "won":
                self.stand(io)

    def on_VoteReply(self, io: Effects, source: int, reply: VoteReply) -> None:
        if self.role != CANDIDATE or self.votes.get(source):
            return
        self.votes[source] = reply.granted
        if reply.granted and source != self.id:
            io.note(Kind.VOTE_RECEIVED, self.term, -1, source)
        if (result := self.tally()) != "pending":
            self.votes = {}
            (self.lead if result == "won" else self.step_down)(io)

    def on_TimeoutNow(self, io: Effects, _source: int, _request: TimeoutNow) -> None:
        if self.role != LEADER and self.id in self.configuration.electorate:
            io.note(Kind.TRANSFER_RECEIVED, self.term + 1)
            self.stand(io, forced=True)
