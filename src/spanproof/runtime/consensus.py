"""`RaftTracer` and `PaxosTracer`: your own implementation's steps as the spans that are judged.

Call each method in the critical section that makes the change, so that a node's events have its
order. A tracer belongs to one node and one run of its process. Events carry a hybrid logical clock
(Kulkarni et al. 2014) and a number, so that neither skew nor a lost span accuses anybody.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterable
from threading import RLock
from typing import Any, ClassVar, Final, Self

from opentelemetry import trace
from opentelemetry.trace import Link, Span, SpanContext, TraceFlags, Tracer

from spanproof.journal.phases import Phases, Said
from spanproof.vocabulary import consensus as names
from spanproof.vocabulary.consensus import EVENTS, NAMED, Kind, voters_text

Name = str | int
"""Of a node: any text without a comma or an ampersand."""
_STAMP: Final = re.compile(r"([0-9a-f]{32})-([0-9a-f]{16})-([0-8]?[0-9]{1,18})")


class _Spans:
    """The `Sink` of one node: an event outside any phase gets a span of its own."""

    def __init__(self, tracer: Tracer, about: Said) -> None:
        self._tracer, self._about = tracer, about
        self.pending: tuple[str, Said] = ("", {})
        self.links: list[Link] = []  # for the span of the pending event
        self.last = trace.INVALID_SPAN_CONTEXT

    def open(self, name: str, attributes: Said, parent: Span | None) -> Span:
        context = None if parent is None else trace.set_span_in_context(parent)
        return self._tracer.start_span(
            name, context, attributes={**self._about, **attributes}, links=self.links
        )

    def event(self, span: Span | None) -> None:
        name, said = self.pending
        holder = span or self.open(said.get("message", name), {}, None)
        holder.add_event(name, said)
        self.last, self.links = holder.get_span_context(), []
        if span is None:
            holder.end()

    def close(self, span: Span, attributes: Said) -> None:
        span.set_attributes(attributes)
        span.end()


class NodeTracer:
    """Of any protocol. `recorded`: the events that are recorded whenever they occur."""

    _RECORDED: ClassVar[str] = ""

    def __init__(
        self,
        node: Name,
        voters: Iterable[Name] = (),
        *,
        cluster: str = "",
        tracer: Tracer | None = None,
        recorded: Iterable[str] = (),
    ) -> None:
        declared = " ".join(recorded) or self._RECORDED
        about = {names.NODE: str(node), names.CLUSTER: cluster, names.RECORDED: declared}
        given = {key: value for key, value in about.items() if value}
        self._spans = _Spans(tracer or trace.get_tracer(names.SCOPE), given)
        self._phases = Phases[Span](str(node), self._spans)
        self._lock = RLock()
        self._clock = self._sequence = 0
        self._founders = tuple(voters)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        """End the spans that are open. Until then their events are not exported."""
        with self._lock:
            self._phases.end()

    def record(self, event: str, /, **fields: Any) -> None:
        """Any event of the manual, by its name. Raises ValueError for unknown names."""
        if event not in NAMED or fields.keys() - {*EVENTS[NAMED[event]].fields, names.CAUSE}:
            raise ValueError(f"there is no event {event} with the fields {', '.join(fields)}")
        kind, columns = NAMED[event], EVENTS[NAMED[event]].fields
        said = {
            name: str(value) if columns.get(name) in ("peer", "value") else value
            for name, value in fields.items()
            if value is not None
        }
        with self._lock:
            if self._founders and kind is not Kind.RESTARTED:
                founders, self._founders = self._founders, ()
                self.configuration_changed(founders)
            self._clock, self._sequence = max(time.time_ns(), self._clock + 1), self._sequence + 1
            self._spans.pending = (
                event,
                said | {names.ORDER: self._clock, names.SEQUENCE: self._sequence},
            )
            self._phases.add(kind, said)

    def sending(self) -> str:
        """A stamp to put into a message, for the receiver's `received`."""
        with self._lock:
            return f"{self._spans.last.trace_id:032x}-{self._spans.last.span_id:016x}-{self._clock}"

    def received(self, sender: Name, stamp: str, message: str = "") -> None:
        """Links this node's next events to the sender's. A stamp that is no stamp is ignored."""
        match = _STAMP.fullmatch(stamp)
        with self._lock:
            if match:
                self._clock = max(self._clock, int(match[3]))
                context = SpanContext(
                    int(match[1], 16), int(match[2], 16), is_remote=True, trace_flags=TraceFlags(1)
                )
                self._spans.links = [Link(context)] if context.is_valid else []
            said: dict[str, Any] = {"from": sender, names.CAUSE: int(match[3]) if match else None}
            self.record("message_received", message=message or None, **said)

    def configuration_changed(
        self, voters: Iterable[Name], outgoing: Iterable[Name] = (), *, slot: int | None = None
    ) -> None:
        """Who votes from now on; `outgoing` are the old voters of a joint configuration."""
        self.record(
            "configuration_changed", voters=voters_text(tuple(voters), tuple(outgoing)), slot=slot
        )

    def panicked(self, error: object) -> None:
        """The node has met a state that it takes for impossible."""
        self.record("panicked", error=error)


class RaftTracer(NodeTracer):
    """`RaftTracer(node, voters, *, cluster="", tracer=None)`; by default with the global tracer.

    Each method records the event of its name. What is never recorded leaves its properties unknown.
    """

    def restarted(self, term: int, vote: Name | None, last_index: int) -> None:
        """First of all after a start, with what the disk held."""
        self.record("restarted", term=term, vote=vote, last_index=last_index)

    def term_changed(self, term: int) -> None:
        """The node has a new term."""
        self.record("term_changed", term=term)

    def voted_for_self(self, term: int) -> None:
        """Begins a `raft_election`."""
        self.record("voted_for_self", term=term)

    def vote_granted(self, term: int, candidate: Name) -> None:
        """The node gives its vote to a candidate."""
        self.record("vote_granted", term=term, candidate=candidate)

    def vote_received(self, term: int, voter: Name) -> None:
        """A candidate has got a vote."""
        self.record("vote_received", term=term, voter=voter)

    def became_leader(self, term: int, last_index: int) -> None:
        """A candidate has won, with a log up to `last_index`."""
        self.record("became_leader", term=term, last_index=last_index)

    def stepped_down(self, term: int) -> None:
        """The node no longer leads."""
        self.record("stepped_down", term=term)

    def appended_locally(self, index: int, entry_term: int, value: object = None) -> None:
        """On a leader it begins a `raft_log_replication`. `value` may be a hash of the command."""
        self.record("appended_locally", index=index, entry_term=entry_term, value=value)

    def log_truncated(self, index: int) -> None:
        """The entries from `index` on are gone."""
        self.record("log_truncated", index=index)

    def snapshot_installed(self, index: int, entry_term: int) -> None:
        """A snapshot stands for the log up to `index`."""
        self.record("snapshot_installed", index=index, entry_term=entry_term)

    def state_persisted(self, term: int, vote: Name | None, last_index: int) -> None:
        """After the fsync has returned."""
        self.record("state_persisted", term=term, vote=vote, last_index=last_index)

    def entries_sent(self, term: int, follower: Name, index: int) -> None:
        """Begins an `append_entries` for each entry up to `index` that is new to the follower."""
        self.record("entries_sent", term=term, follower=follower, index=index)

    def entries_acknowledged(self, term: int, index: int) -> None:
        """A follower says that it has the log up to `index`."""
        self.record("entries_acknowledged", term=term, index=index)

    def follower_acknowledged(self, term: int, follower: Name, index: int) -> None:
        """A leader learns that the follower has the log up to `index`."""
        self.record("follower_acknowledged", term=term, follower=follower, index=index)

    def entry_committed(self, index: int, term: int | None = None) -> None:
        """`term` is the node's current one."""
        self.record("entry_committed", index=index, term=term)

    def entry_applied(self, index: int, entry_term: int, value: object = None) -> None:
        """The state machine has been given that entry."""
        self.record("entry_applied", index=index, entry_term=entry_term, value=value)


class PaxosTracer(NodeTracer):
    """`PaxosTracer(node, voters, *, cluster="", tracer=None)`; the voters are the acceptors.

    A proposal number is a whole number: of a pair, make round × 1000 + node. `slot` is left out in
    single-decree Paxos, and for a promise that covers all slots.
    """

    _RECORDED = "acceptance_reported"

    def restarted(self) -> None:
        """First of all after a start."""
        self.record("restarted")

    def value_proposed(self, value: object) -> None:
        """A client has asked for this value."""
        self.record("value_proposed", value=value)

    def prepare_sent(self, number: int, slot: int | None = None) -> None:
        """Begins a `paxos_prepare`."""
        self.record("prepare_sent", proposal_number=number, slot=slot)

    def promise_given(self, number: int, slot: int | None = None) -> None:
        """An acceptor promises to accept no lower number."""
        self.record("promise_given", proposal_number=number, slot=slot)

    def promise_rejected(self, number: int, promised: int, slot: int | None = None) -> None:
        """An acceptor refuses, since it has `promised` another number."""
        self.record("promise_rejected", proposal_number=number, promised=promised, slot=slot)

    def promise_received(
        self,
        number: int,
        acceptor: Name,
        accepted: Iterable[tuple[int | None, int, object]] = (),
        slot: int | None = None,
    ) -> None:
        """`accepted`: (slot or None, proposal number, value) of all that the promise names."""
        with self._lock:
            for its_slot, earlier, value in accepted:
                self.record(
                    "acceptance_reported",
                    proposal_number=number,
                    acceptor=acceptor,
                    accepted_proposal=earlier,
                    value=value,
                    slot=its_slot,
                )
            self.record("promise_received", proposal_number=number, acceptor=acceptor, slot=slot)

    def accept_sent(self, number: int, value: object, slot: int | None = None) -> None:
        """Begins a `paxos_accept`."""
        self.record("accept_sent", proposal_number=number, value=value, slot=slot)

    def value_accepted(self, number: int, value: object, slot: int | None = None) -> None:
        """An acceptor has accepted the value."""
        self.record("value_accepted", proposal_number=number, value=value, slot=slot)

    def value_chosen(self, number: int | None, value: object, slot: int | None = None) -> None:
        """A `paxos_learn`."""
        self.record("value_chosen", proposal_number=number, value=value, slot=slot)
