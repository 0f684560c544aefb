"""Which span an event of a node belongs to: elections, replications, the phases of Paxos.

Decides when those spans begin and end, from the events alone, so that a simulated node, a
converted log and a user's own implementation all get the same. Refuses to know how spans are kept.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from itertools import takewhile
from typing import Any, Final, Generic, Protocol, TypeVar

from spanproof.vocabulary import consensus as names
from spanproof.vocabulary.consensus import Kind, halves_of

S = TypeVar("S")
OPEN_MAX: Final = 1024  # spans that wait for one follower, for a commit, or for a majority
Said = Mapping[str, Any]


class Sink(Protocol[S]):
    """Where one node's spans go. A span of None is the step that the node is in."""

    def open(self, name: str, attributes: Said, parent: S | None) -> S: ...
    def event(self, span: S | None) -> None: ...
    def close(self, span: S, attributes: Said) -> None: ...


class Phases(Generic[S]):
    """The open spans of one node. O(1) amortised an event, and O(followers) an entry."""

    def __init__(self, node: str, sink: Sink[S]) -> None:
        self._node, self._sink = node, sink
        self._n_voters = 0
        self._round: tuple[S, int, set[str]] | None = None  # an election or a phase 1; who agreed
        self._elects = self._leads = False
        self._entries: deque[tuple[int, S]] = deque()
        self._sent: dict[str, int] = {}
        self._followers: dict[str, deque[tuple[int, S]]] = {}
        self._accepts: dict[int, tuple[S, int]] = {}

    def add(self, kind: Kind, said: Said) -> None:
        """Put one event into its span: `Sink.event` is called once."""
        sink, number = self._sink, said.get("term", said.get("proposal_number"))
        in_round = self._round is not None and self._round[1] == number
        match kind:
            case Kind.VOTED_FOR_SELF:
                self.end()
                span = sink.open(
                    names.RAFT_ELECTION, {"term": number, "candidate": self._node}, None
                )
                self._round, self._elects = (span, said["term"], {self._node}), True
                sink.event(span)
            case Kind.PREPARE_SENT:
                if self._round is None or not in_round:
                    self.end()
                    span = self._phase(names.PAXOS_PREPARE, "proposer", said)
                    self._round, self._elects = (span, said["proposal_number"], set()), False
                sink.event(self._round[0])
            case Kind.VOTE_RECEIVED | Kind.PROMISE_RECEIVED if self._round and in_round:
                self._round[2].add(said["voter" if kind == Kind.VOTE_RECEIVED else "acceptor"])
                sink.event(self._round[0])
                if not self._elects and 0 < self._n_voters < 2 * len(self._round[2]):
                    self._end_round(won=True)
            case Kind.BECAME_LEADER:
                sink.event(self._round[0] if self._round and in_round else None)
                self._end_round(won=in_round)
                self._leads = True
            case Kind.APPENDED_LOCALLY if self._leads:
                about = {"term": said["entry_term"], "index": said["index"]}
                span = sink.open(names.RAFT_LOG_REPLICATION, about, None)
                sink.event(span)
                self._entries.append((said["index"], span))
                if len(self._entries) > OPEN_MAX:
                    sink.close(self._entries.popleft()[1], {"committed": False})
            case Kind.ENTRIES_SENT:
                sink.event(None)
                self._send(said["follower"], said["index"])
            case Kind.FOLLOWER_ACKNOWLEDGED:
                waiting = self._followers.get(said["follower"], deque())
                self._finish(waiting, said["index"], {"success": True})
            case Kind.ENTRY_COMMITTED:
                self._finish(self._entries, said["index"], {"committed": True})
            case Kind.PROMISE_GIVEN | Kind.PROMISE_REJECTED:
                self._instant(names.PAXOS_PREPARE, "acceptor", said, {})
            case Kind.VALUE_ACCEPTED | Kind.ACCEPT_REJECTED:
                self._instant(names.PAXOS_ACCEPT, "acceptor", said, {})
            case Kind.ACCEPT_SENT:
                if in_round:
                    self._end_round(won=True)
                slot = said.get("slot", -1)
                if slot not in self._accepts or self._accepts[slot][1] != number:
                    self._end_accept(slot, None)
                    if len(self._accepts) >= OPEN_MAX:
                        self._end_accept(next(iter(self._accepts)), None)
                    span = self._phase(names.PAXOS_ACCEPT, "proposer", said)
                    self._accepts[slot] = (span, said["proposal_number"])
                sink.event(self._accepts[slot][0])
            case Kind.VALUE_CHOSEN:
                self._instant(names.PAXOS_LEARN, "learner", said, {"majority": True})
                self._end_accept(said.get("slot", -1), number)
            case _:
                sink.event(None)
                if kind == Kind.CONFIGURATION_CHANGED:
                    self._n_voters = max(map(len, halves_of(said["voters"])), default=0)
                crashed = kind == Kind.FAULT_INJECTED and said.get("fault", "").startswith("crash")
                ends = kind in (Kind.STEPPED_DOWN, Kind.RESTARTED, Kind.PANICKED)
                if crashed or ends or (kind == Kind.TERM_CHANGED and not in_round):
                    self.end()

    def end(self) -> None:
        """Close whatever is open: it did not succeed."""
        self._end_round(won=False)
        self._leads = False
        self._sent.clear()
        for waiting in self._followers.values():
            while waiting:
                self._sink.close(waiting.popleft()[1], {"success": False})
        while self._entries:
            self._sink.close(self._entries.popleft()[1], {"committed": False})
        for slot in list(self._accepts):
            self._end_accept(slot, None)

    def _end_round(self, *, won: bool) -> None:
        if self._round is not None:
            span, _number, agreed = self._round
            keys = ("votes", "won") if self._elects else ("promises", "majority")
            self._sink.close(span, dict(zip(keys, (len(agreed), won), strict=True)))
            self._round = None

    def _end_accept(self, slot: int, chosen: int | None) -> None:
        if slot in self._accepts:
            span, number = self._accepts.pop(slot)
            self._sink.close(span, {"majority": number == chosen})

    def _send(self, follower: str, index: int) -> None:
        waiting, sent = self._followers.setdefault(follower, deque()), self._sent.get(follower, 0)
        unsent = takewhile(lambda entry: entry[0] > sent, reversed(self._entries))
        for at, parent in reversed([entry for entry in unsent if entry[0] <= index]):
            about = {"follower": follower, "index": at}
            waiting.append((at, self._sink.open(names.APPEND_ENTRIES, about, parent)))
        self._sent[follower] = max(sent, index)
        while len(waiting) > OPEN_MAX:
            self._sink.close(waiting.popleft()[1], {"success": False})

    def _finish(self, waiting: deque[tuple[int, S]], index: int, outcome: Said) -> None:
        """Close those up to `index`; the event goes into the last of them."""
        done = []
        while waiting and waiting[0][0] <= index:
            done.append(waiting.popleft()[1])
        self._sink.event(done[-1] if done else None)
        for span in done:
            self._sink.close(span, outcome)

    def _phase(self, name: str, role: str, said: Said) -> S:
        about = {"phase": name.removeprefix("paxos_"), "role": role}
        for ours, theirs in (("proposal_number",) * 2, ("accepted_value", "value")):
            if theirs in said:
                about[ours] = said[theirs]
        return self._sink.open(name, about, None)

    def _instant(self, name: str, role: str, said: Said, outcome: Said) -> None:
        span = self._phase(name, role, said)
        self._sink.event(span)
        self._sink.close(span, outcome)
