"""One process's clocks and mailbox as pure state: operate, send, receive; no I/O, no spans.

Decides each event's vector clock, and whether each message was delivered in causal order.
Refuses to know time, threads and OpenTelemetry.

Two things are counted, and never mixed. *Events* (operations, sends, receipts of a node)
make the vector clock of Fidge and Mattern. *Messages* are counted per channel, a sender and
a destination; what a process knows to have been sent is a vector of its own, over channels.
Only messages can be missing: a gap in a node's events proves nothing, since the events
between may have been its own affair.

A message m is delivered in causal order iff every message that was sent to this process,
or to a group it belongs to, in m's causal past has been delivered before. With one group of
all processes that is Birman, Schiper and Stephenson's condition for broadcast (1991, 5.1,
"Lightweight Causal and Atomic Group Multicast"); with a destination a process it is that of
Raynal, Schiper and Toueg for point-to-point messages (1991, "The Causal Ordering
Abstraction and a Simple Way to Implement It"). Both are decided exactly from a `Stamp`. From
a vector clock alone nothing follows: the verdict is unknown, and says so.

Delivery is observed, not enforced: a message out of order is delivered all the same, and
everything in its past stays expected until it comes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final, Self

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings import Verdict
from spanproof.runtime.vector_clock import VectorClock
from spanproof.vocabulary.clock_text import (
    NODES_MAX,
    baggage_text,
    clock_of_text,
    escaped,
    unescaped,
)

EVERYONE: Final = "*"
"""The destination of a broadcast: the group that every process belongs to."""

GAPS_MAX: Final = 1000  # of one channel; then the oldest is given up
_TO: Final = ">"  # between sender and destination: names with it are refused


@dataclass(frozen=True, slots=True, kw_only=True)
class Stamp:
    """The causal metadata that travels with a message.

    It contains the sender, the destination `to`, and the sender's `clock`. `sent` counts the
    messages that the sender knows of on each channel ("sender>destination"), including this one.
    """

    sender: str
    to: str
    clock: VectorClock
    sent: VectorClock

    @property
    def channel(self) -> str:
        """The name of the message's channel, "sender>destination"."""
        return channel(self.sender, self.to)

    @property
    def number(self) -> int:
        """The message's sequence number on its channel, starting at 1."""
        return self.sent[self.channel]

    def sent_text(self) -> str:
        """Return the decoded baggage member `spanproof-sent`: "sender>to;" and the counts."""
        return f"{escaped(self.channel)};{baggage_text(self.sent.counts())}"

    @classmethod
    def of_text(cls, clock: VectorClock, text: str) -> Self:
        """Build a stamp from a clock and the result of `sent_text`.

        Raises TraceError if the text is malformed.
        """
        name, _separator, counts = text.partition(";")
        sender, to = _parts(unescaped(name))
        stamp = cls(sender=sender, to=to, clock=clock, sent=VectorClock(clock_of_text(counts)))
        if not stamp.number:
            raise TraceError(f"{text[:40]!r} does not count the message that carries it")
        return stamp


@dataclass(frozen=True, slots=True, order=True)
class Missing:
    """Messages `first` to `last` of one channel, which were sent but have not been delivered."""

    sender: str
    to: str
    first: int
    last: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery:
    """Whether a message arrived in causal order.

    - `verdict`: holds, violated or unknown.
    - `missing`: if the verdict is violated, the messages that should have arrived first.
    - `duplicate`: a message with this number was already delivered.
    - `late`: a message that causally follows this one was already delivered.
    - `lacking`: if the verdict is unknown, the information that is needed to decide it.
    """

    verdict: Verdict
    missing: tuple[Missing, ...] = ()
    duplicate: bool = False  # its number had been delivered before
    late: bool = False  # a message that causally follows it had been delivered before
    lacking: str = ""  # what an unknown verdict would need

    @property
    def n_missing(self) -> int:
        """The total number of missing messages on all channels."""
        return sum(m.last - m.first + 1 for m in self.missing)


@dataclass(frozen=True, slots=True, kw_only=True)
class Record:
    """One event of a process, and the process's clock after it.

    `kind` is "operation", "send" or "receive". A send also has its `stamp`. A receive also has
    `remote` (the message's clock), `merged` (that clock merged with the process's previous clock)
    and `delivery`.
    """

    kind: str  # "operation", "send", "receive"
    name: str
    clock: VectorClock
    remote: VectorClock | None = None
    merged: VectorClock | None = None
    delivery: Delivery | None = None
    stamp: Stamp | None = None


@dataclass(slots=True)
class _Numbers:
    """A set of numbers from 1 on, as the first and last of each run, ascending."""

    firsts: list[int] = field(default_factory=list)
    lasts: list[int] = field(default_factory=list)

    def __contains__(self, number: int) -> bool:
        i = bisect_left(self.lasts, number)
        return i < len(self.lasts) and self.firsts[i] <= number

    def add(self, number: int) -> None:
        if number in self:
            return
        i = bisect_left(self.lasts, number)
        after = i < len(self.firsts) and self.firsts[i] == number + 1
        before = i > 0 and self.lasts[i - 1] == number - 1
        if before and after:
            self.lasts[i - 1] = self.lasts.pop(i)
            self.firsts.pop(i)
        elif before:
            self.lasts[i - 1] = number
        elif after:
            self.firsts[i] = number
        else:
            self.firsts.insert(i, number)
            self.lasts.insert(i, number)
        if len(self.firsts) > GAPS_MAX:  # the oldest gap is given up: what was in it is lost
            del self.firsts[1], self.lasts[0]

    def add_up_to(self, number: int) -> None:
        """All numbers from 1."""
        i = bisect_left(self.lasts, number)
        if i < len(self.firsts) and self.firsts[i] <= number + 1:
            number, i = self.lasts[i], i + 1
        self.firsts[:i], self.lasts[:i] = [1], [number]

    def gaps(self, upto: int) -> list[tuple[int, int]]:
        """(first, last) of the numbers from 1 to `upto` that are not in the set."""
        found, at = [], 1
        for first, last in zip(self.firsts, self.lasts, strict=True):
            if at > upto:
                break
            if first > at:
                found.append((at, min(first - 1, upto)))
            at = last + 1
        if at <= upto:
            found.append((at, upto))
        return found


class CausalProcess:
    """The causal state of one process. `operate`, `send` and `receive` each return a `Record`.

    The process receives messages addressed to its name `node`, to `EVERYONE`, and to its `groups`.
    A restarted process needs a new name, or its messages would reuse sequence numbers.

    This class is not thread-safe. `CausalConsistencyTracker` wraps it with a lock.
    """

    def __init__(self, node: str, *, groups: Iterable[str] = ()) -> None:
        self.node = _name(node)
        self.clock = VectorClock()
        self.sent = VectorClock()  # known to be sent, by channel
        self._heard = {self.node, EVERYONE, *map(_name, groups)}
        self._delivered: dict[str, _Numbers] = {}

    def operate(self, name: str) -> Record:
        """Count a local event."""
        self.clock = self.clock.tick(self.node)
        return Record(kind="operation", name=name, clock=self.clock)

    def send(self, name: str = "send", to: str = EVERYONE) -> Record:
        """Count a send to a process, a group or everyone, and number the message on its channel."""
        mine = channel(self.node, _name(to))
        clock, sent = self.clock.tick(self.node), self.sent.tick(mine)
        self.clock, self.sent = clock, sent
        stamp = Stamp(sender=self.node, to=to, clock=clock, sent=sent)
        return Record(kind="send", name=name, clock=clock, stamp=stamp)

    def receive(self, name: str, message: Stamp | VectorClock) -> Record:
        """Merge the message's clock into this process's clock, and then count the receive event."""
        # The record keeps this clock, and the framework's kind changes in place.
        remote = message.clock if isinstance(message, Stamp) else message
        merged = self.clock.merge(remote)
        clock = merged.tick(self.node)
        if isinstance(message, Stamp):
            sent, delivery = self.sent.merge(message.sent), self._judged(message)
            self.sent = sent
        else:
            delivery = Delivery(
                verdict=Verdict.UNKNOWN,
                lacking="a vector clock counts events; only a stamp shows which were messages",
            )
        self.clock = clock
        return Record(
            kind="receive", name=name, clock=clock, remote=remote, merged=merged, delivery=delivery
        )

    def join(self, stamp: Stamp) -> None:
        """Treat all messages that `stamp` counts as delivered, as after a state transfer.

        Use this when the process joins others that have already sent messages.
        """
        self.clock, self.sent = self.clock.merge(stamp.clock), self.sent.merge(stamp.sent)
        for name in stamp.sent:
            sender, to = _parts(name)
            if sender != self.node and to in self._heard:
                self._numbers(name).add_up_to(stamp.sent[name])

    def _judged(self, stamp: Stamp) -> Delivery:
        """The verdict on a message; it counts as delivered from now on."""
        if stamp.to not in self._heard or stamp.sender == self.node or not stamp.number:
            return Delivery(
                verdict=Verdict.UNKNOWN,
                lacking=f"the message is not one from another process to {self.node}",
            )
        missing = []
        for name in stamp.sent:
            sender, to = _parts(name)
            if sender == self.node or to not in self._heard:
                continue
            upto = stamp.sent[name] - (name == stamp.channel)
            numbers = self._delivered.get(name) or _Numbers()
            missing += [Missing(sender, to, first, last) for first, last in numbers.gaps(upto)]
        numbers = self._numbers(stamp.channel)
        duplicate = stamp.number in numbers
        late = not duplicate and stamp.number <= self.sent[stamp.channel]
        numbers.add(stamp.number)
        return Delivery(
            verdict=Verdict.VIOLATED if missing else Verdict.HOLDS,
            missing=tuple(missing),
            duplicate=duplicate,
            late=late,
        )

    def _numbers(self, name: str) -> _Numbers:
        """What was delivered on a channel."""
        if name not in self._delivered and len(self._delivered) >= NODES_MAX:
            raise LimitError(
                f"messages of more than {NODES_MAX:,} channels", "", "name fewer senders"
            )
        return self._delivered.setdefault(name, _Numbers())


def channel(sender: str, to: str) -> str:
    """The name of what is sent by one process to one destination."""
    return f"{sender}{_TO}{to}"


def _parts(name: str) -> tuple[str, str]:
    sender, _to, to = name.partition(_TO)
    return sender, to


def _name(node: str) -> str:
    """The name itself, if it can be part of a channel's. Raises UsageError."""
    VectorClock({node: 1})
    if _TO in node:
        raise UsageError(f"{node!r} is not a node's name here", f"names hold no {_TO!r}")
    return node
