"""A channel's state: the messages in it, and who stands in line for them and for room.

Decides in which order messages and those who wait are served, and what closing does to them.
Refuses to know how anybody waits, what a task is, and spans: no I/O, no clock. Everything here
and in `rendezvous` is called with `lock.LOCK` held.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from spanproof.runtime.channels.rendezvous import Ask, Offer, Party


class Message:
    """What is sent, and what goes with it: its number, its sender, the sender's trace context.

    `seq` counts what the channel has accepted, `sender_seq` what it has accepted of `sender`,
    both with this message. Nothing is counted by sender where there is none.
    """

    __slots__ = ("context", "sender", "sender_seq", "seq", "value")

    def __init__(self, value: Any) -> None:
        self.value = value
        self.context: Any = None
        self.sender: Any = None
        self.seq = self.sender_seq = 0


class State:
    """A channel. `capacity` 0 is a rendezvous, infinity unbounded.

    Every outlet gets every message: one outlet for point-to-point, one a subscriber else.
    Where a send waits, there is no room. `spans` belongs to whoever writes them.
    """

    __slots__ = ("_n_by_sender", "capacity", "closed", "n_accepted", "offers", "outlets", "spans")

    def __init__(self, capacity: float) -> None:
        self.capacity = capacity
        self.spans: Any = None
        self.outlets: list[Outlet] = []
        self.offers: deque[Offer] = deque()
        self.closed = False
        self.n_accepted = 0
        self._n_by_sender: WeakKeyDictionary[Any, int] = WeakKeyDictionary()

    def has_room(self) -> bool:
        """Whether a message can be left here."""
        capacity = self.capacity
        for outlet in self.outlets:  # noqa: SIM110 - a generator takes three times as long
            if len(outlet.messages) >= capacity:
                return False
        return True

    @property
    def depth(self) -> int:
        """Messages that wait at the fullest outlet."""
        return max((len(outlet.messages) for outlet in self.outlets), default=0)

    def put(self, message: Message) -> None:
        """Leave a message at every outlet."""
        self.number(message)
        for outlet in self.outlets:
            outlet.messages.append(message)
            if outlet.asks:
                outlet.rouse()

    def number(self, message: Message) -> None:
        """Count a message that the channel has accepted."""
        self.n_accepted += 1
        message.seq = self.n_accepted
        if message.sender is not None:
            message.sender_seq = self._n_by_sender.get(message.sender, 0) + 1
            self._n_by_sender[message.sender] = message.sender_seq

    def admit(self) -> None:
        """Complete the sends that waited for room, the oldest first."""
        while self.offers and self.has_room():
            offer = self.offers[0]
            offer.complete()
            self.put(offer.message)
            if self.spans is not None:
                offer.depth = self.depth

    def close(self) -> None:
        """Refuse the sends that wait; receives drain what is there. Again: nothing happens."""
        self.closed = True
        while self.offers:
            offer = self.offers[0]
            offer.closed = True
            offer.complete()
        for outlet in self.outlets:
            outlet.rouse_all()


class Outlet:
    """Where messages come out: those that wait there, and those who wait for them.

    `subscriber` tells one outlet of a broadcast from the others; `may_miss` is what it declared.
    """

    __slots__ = ("asks", "closed", "may_miss", "messages", "n_received", "state", "subscriber")

    def __init__(self, state: State, subscriber: str = "", *, may_miss: bool = False) -> None:
        self.state = state
        self.subscriber, self.may_miss = subscriber, may_miss
        self.messages: deque[Message] = deque()
        self.asks: deque[Ask] = deque()
        self.n_received = 0
        self.closed = False  # this outlet alone: a subscription that ended
        state.outlets.append(self)

    def holds_for(self, party: Party) -> bool:
        """Whether the party can take something. Nobody meets itself."""
        if self.messages:
            return True
        if self.state.capacity:
            return False
        return any(offer.party is not party for offer in self.state.offers)

    def take(self, party: Party | None) -> Message:
        """The oldest message for that party, of which `holds_for` is true."""
        if self.messages:
            message = self.messages.popleft()
            if self.state.offers:
                self.state.admit()
            return message
        offer = next(offer for offer in self.state.offers if offer.party is not party)
        offer.complete()
        self.state.number(offer.message)
        return offer.message

    def rouse(self) -> None:
        """See to it that, if something can be taken, the first who can take it is awake."""
        for ask in self.asks:
            if self.holds_for(ask.party) and ask.party.rouse():
                return

    def rouse_all(self) -> None:
        for ask in self.asks:
            ask.party.rouse()

    def close(self) -> None:
        """End a subscription: what it has not taken is gone, and holds up nobody."""
        self.closed = True
        self.messages.clear()
        if self in self.state.outlets:
            self.state.outlets.remove(self)
        self.rouse_all()
        self.state.admit()
