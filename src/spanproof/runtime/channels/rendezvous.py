"""Who stands at the ends of channels, and when two of them meet.

A party is a task or thread that offers to use one of several ends. Decides which end commits, and
that no other does. Refuses to know how a party waits.

Only a running party takes a message: one that waits is roused and takes it itself, so that a
receive cancelled on its way has taken nothing, and nothing must be put back out of its order.
A send that waits is completed by whoever makes room for it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.runtime.channels.state import Message, Outlet, State

Choose = Callable[[Sequence["End"]], "End"]
_GONE: Final = object()


class End:
    """One end that a party offers to use, once: an `Offer` to send or an `Ask` to receive.

    Once it has committed, `closed` says that this was in vain; else `message` is what went
    through, and `depth` how many messages waited then.
    """

    __slots__ = ("closed", "depth", "index", "message", "party", "state")

    message: Message

    def __init__(self, state: State) -> None:
        self.state = state
        self.party: Any = None  # the one Party that uses it,
        self.index = 0  # and its place among that one's ends
        self.closed = False
        self.depth = 0  # of an offer only counted where there are `spans`

    def ready(self) -> bool:
        """Whether it can go on now, or with somebody who waits."""
        raise NotImplementedError

    def go(self) -> bool:
        """Commit if that can be done now; False where somebody has to come first."""
        raise NotImplementedError

    def stand(self) -> None:
        """Join the line."""
        raise NotImplementedError

    def leave(self) -> None:
        """Leave the line, if still in it."""
        raise NotImplementedError


class Offer(End):
    """An end that sends."""

    __slots__ = ()

    def __init__(self, state: State, message: Message) -> None:
        End.__init__(self, state)
        self.message = message

    def ready(self) -> bool:
        state = self.state
        return state.closed or state.has_room() or (not state.capacity and self._wanted())

    def _wanted(self) -> bool:
        """At a rendezvous: whether somebody else waits to receive."""
        return any(ask.party is not self.party for ask in self.state.outlets[0].asks)

    def go(self) -> bool:
        state = self.state
        if state.closed:
            self.closed = True
        elif state.has_room():
            state.put(self.message)
            if state.spans is not None:
                self.depth = state.depth
        else:
            return False
        return True

    def stand(self) -> None:
        self.state.offers.append(self)
        if not self.state.capacity:
            self.state.outlets[0].rouse()

    def leave(self) -> None:
        self.state.offers.remove(self)

    def complete(self) -> None:
        """Commit it for a party that waits."""
        self.party.settle(self)
        self.party.rouse()


class Ask(End):
    """An end that receives; `seq` counts what its outlet had given out when it was over."""

    __slots__ = ("outlet", "seq")

    def __init__(self, outlet: Outlet) -> None:
        End.__init__(self, outlet.state)
        self.outlet = outlet

    def ready(self) -> bool:
        outlet = self.outlet
        return self.state.closed or outlet.closed or outlet.holds_for(self.party)

    def go(self) -> bool:
        outlet = self.outlet
        if outlet.holds_for(self.party):
            self.message = outlet.take(self.party)
            self.depth = len(outlet.messages)
            outlet.n_received += 1
        elif self.state.closed or outlet.closed:
            self.closed = True
        else:
            return False
        self.seq = outlet.n_received
        return True

    def stand(self) -> None:
        self.outlet.asks.append(self)

    def leave(self) -> None:
        outlet = self.outlet
        outlet.asks.remove(self)
        if outlet.asks:
            outlet.rouse()  # the next may have been waiting for this one
        else:
            for offer in self.state.offers:
                if offer.party.hoping:
                    offer.party.rouse()


class Party:
    """Who offers to use one of several ends; exactly one of them commits.

    `arm`, `wake` and `waited` are the face's: get ready to wait, make the one who waits look
    again (false where it cannot), and the wait itself, the only thing done without the lock.
    """

    __slots__ = ("awake", "chosen", "ends", "hoping", "ready", "standing")

    def __init__(self, *ends: End) -> None:
        if not ends:
            raise UsageError(
                "an empty select would wait forever", "give it at least one alternative"
            )
        self.ends = ends
        self.standing: tuple[End, ...] = ()
        self.chosen: End | None = None
        self.ready: Sequence[End] = ()  # those that could go on when one was chosen
        self.awake = True
        self.hoping = False  # it stands at one rendezvous of several ends, since one waits there
        for index, end in enumerate(ends):
            if end.party is not None:
                raise UsageError(
                    "this alternative was used before", "call sending() or receiving() again"
                )
            end.party, end.index = self, index

    def arm(self) -> None:
        raise NotImplementedError

    def wake(self) -> bool:
        raise NotImplementedError

    def waited(self) -> Awaitable[None]:
        """Done once woken; raises where the wait is given up."""
        raise NotImplementedError

    def rouse(self) -> bool:
        """Wake it unless it is awake; whether it will look."""
        if not self.awake:
            self.awake = self.wake()
        return self.awake

    def attempt(self, choose: Choose) -> bool:
        """Commit an end that can go on, chosen among them all; else stand in line, and False."""
        if self.hoping:  # nobody came: look at every end again
            self.leave()
        ready = self.ends
        if len(ready) > 1:
            ready = tuple(end for end in ready if end.ready())
        end = (choose(ready) if len(ready) > 1 else ready[0]) if ready else None
        if end is not None and end.go():
            self.ready = ready
            self.settle(end)
            return True
        self.arm()
        self.awake = False
        if not self.standing:
            self.hoping = end is not None and len(self.ends) > 1
            self.standing = (end,) if end is not None else self.ends
            for end in self.standing:
                end.stand()
        return False

    def settle(self, end: End) -> None:
        """That end has committed; no other will."""
        self.chosen = end
        self.leave()

    def part(self) -> None:
        """Let go of the ends, once it is over: else all would wait for the garbage collector."""
        for end in self.ends:
            end.party = _GONE

    def leave(self) -> None:
        """Out of every line."""
        standing, self.standing, self.hoping = self.standing, (), False
        for end in standing:
            end.leave()
