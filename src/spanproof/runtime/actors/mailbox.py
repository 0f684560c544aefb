"""The messages that wait for one incarnation of an actor: first come, first served.

Decides what happens where no room is left. Each message is taken once or not at all, and those
of one sender in the order in which they were put in. Refuses to know what a message is for.
"""

from __future__ import annotations

import asyncio
from collections import deque
from enum import StrEnum
from typing import Any, NamedTuple, TypeAlias

from opentelemetry.trace import SpanContext

from spanproof.errors import SpanproofError, UsageError
from spanproof.runtime.actors.children import Reason
from spanproof.runtime.own_futures import own_future

Answer: TypeAlias = asyncio.Future[Any]
Sent: TypeAlias = tuple[str, int, int, SpanContext | None]
"""(the task that sent it, the number of that operation there, Unix time in ns, its span)"""
Letter: TypeAlias = tuple[object, Answer | None, Sent | None]
"""(message, where its answer goes, what the trace will say of its sending)"""
Room: TypeAlias = asyncio.Future[None]
"""Done when a letter that had to wait is in the mailbox, or will never be."""


class Down(NamedTuple):
    """The message that a watcher receives, once, when the watched actor ends or is not running."""

    path: str
    reason: Reason


class MailboxFullError(SpanproofError):
    """The actor's mailbox is full."""


class Overflow(StrEnum):
    """What happens to a new message when a mailbox is full.

    - `BLOCK`: the sender waits for space. `tell` cannot wait, and raises MailboxFullError.
    - `DROP_NEWEST`: the new message is dropped.
    - `DROP_OLDEST`: the oldest message in the mailbox is dropped.
    - `FAIL`: the sender gets a MailboxFullError.
    """

    BLOCK = "block"  # its sender waits for room
    DROP_NEWEST = "drop_newest"  # it is lost
    DROP_OLDEST = "drop_oldest"  # the one that waited longest is lost
    FAIL = "fail"  # its sender gets a MailboxFullError


class Mailbox:
    """`letters` holds what waits; others only read it. Not thread-safe."""

    __slots__ = ("_blocked", "_capacity", "_overflow", "_reader", "letters")

    def __init__(self, capacity: int | None, overflow: Overflow) -> None:
        """Raises UsageError for a mailbox that nothing fits into."""
        if capacity is not None and capacity < 1:
            raise UsageError(f"a mailbox for {capacity} messages", "1 or more, or None: unbounded")
        self.letters: deque[Letter] = deque()
        self._capacity = capacity
        self._overflow = overflow
        self._blocked: deque[tuple[Room, Letter]] = deque()
        self._reader: asyncio.Future[None] | None = None

    @property
    def is_full(self) -> bool:
        """Whether one more letter is too many."""
        return self._capacity is not None and len(self.letters) >= self._capacity

    def add(self, letter: Letter) -> None:
        """Put a letter in; if the mailbox is full, only what the runtime itself has to say."""
        self.letters.append(letter)
        self.wake()

    def overflow(self, letter: Letter, *, waits: bool) -> tuple[Letter | None, Room | None]:
        """Do with one more letter what the policy says: (the one that was lost, its room).

        A sender who may wait waits for the room; cancelled, it keeps the letter out, unless that
        was in already. Raises MailboxFullError for one who may not, or is to be told.
        """
        if self._overflow is Overflow.DROP_NEWEST:
            return letter, None
        if self._overflow is Overflow.DROP_OLDEST:
            lost = self._oldest()
            if lost is None:
                return letter, None
            self.add(letter)
            return lost, None
        if self._overflow is Overflow.FAIL or not waits:
            raise MailboxFullError(f"the mailbox is full, with {len(self.letters)} waiting")
        room: Room = own_future()
        self._blocked.append((room, letter))
        return None, room

    def _oldest(self) -> Letter | None:
        """Take out the oldest letter that may be lost: never a `Down`."""
        for place, letter in enumerate(self.letters):
            if not isinstance(letter[0], Down):
                del self.letters[place]
                return letter
        return None

    def take(self) -> Letter:
        """The oldest letter; raises IndexError where there is none."""
        letter = self.letters.popleft()
        while self._blocked and not self.is_full:
            waits, next_letter = self._blocked.popleft()
            if not waits.done():
                self.letters.append(next_letter)
                waits.set_result(None)
        return letter

    def empty(self) -> list[Letter]:
        """Everything that waits, inside and in front of it; nothing waits any more."""
        rest = list(self.letters)
        self.letters.clear()
        for waits, letter in self._blocked:
            if not waits.done():
                rest.append(letter)
                waits.set_result(None)
        self._blocked.clear()
        return rest

    def wake(self) -> None:
        """Let the reader look again."""
        if self._reader is not None and not self._reader.done():
            self._reader.set_result(None)

    def changed(self) -> asyncio.Future[None]:
        """Done when something is put in, or `wake` is called. For one reader."""
        self._reader = own_future()
        return self._reader
