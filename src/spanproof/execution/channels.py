"""What sends and receives hand on: a message one way, and room for the next the other way.

Decides which operation on a channel lets which other one go on. Refuses to know whether a
message was lost: that is a judge's business.

A message is there before it is received. With room for k messages, the i-th receive comes
before the (i + k)-th send is complete; with none, sender and taker wait for each other.
Source: The Go Memory Model, "Channel communication".
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.execution.events import Op
from spanproof.execution.meanings import outcomes
from spanproof.execution.records import Records
from spanproof.execution.steps import UNNUMBERED, Maker, Space, Steps
from spanproof.vocabulary import concurrency as names

OFFERED, ASKED, FIRST, SECOND = range(4)
_CLOSED: Final = UNNUMBERED + 1


def channels(records: Records, make: Maker) -> Iterator[Steps]:
    """Messages and room as signals, numbered by message; a close is a signal of its own."""
    send, receive = records.named(names.CHANNEL_SEND), records.named(names.CHANNEL_RECV)
    close = records.named(names.CHANNEL_CLOSE)
    yield _hung_selects(records, make)
    if not (send | receive | close).any():
        return
    message = make.objects.key(Space.CHANNEL, names.CHANNEL_ID, names.CHANNEL_NAME)
    room = make.objects.key(Space.ROOM, names.CHANNEL_ID, names.CHANNEL_NAME)
    turn = records.numbers(names.MESSAGE_SEQ)
    # Where no number was recorded, one unlike all others: it orders nothing.
    number = np.where(turn >= 0, turn, _CLOSED + 1 + np.arange(turn.size))
    capacity = records.numbers(names.CHANNEL_CAPACITY)
    broadcast = records.has(names.CHANNEL_KIND, "broadcast")
    handed = (records.has(names.CHANNEL_KIND, "rendezvous") | (capacity == 0)) & ~broadcast
    bounded = capacity > 0
    sends = _Side(records, make, send)
    receives = _Side(records, make, receive)

    yield make(sends.asked & (handed | bounded), ASKED, Op.AWAIT, make.start, object=room)
    yield make(receives.asked, ASKED, Op.AWAIT, make.start, object=message)
    yield make(sends.gave_up | receives.gave_up, SECOND, Op.GIVE_UP, make.done)
    # Who meets: each says so, then each takes the other's word.
    for side, says, takes in ((sends, message, room), (receives, room, message)):
        meets = side.had & handed
        yield make(meets, OFFERED, Op.POST, make.start, object=says, signal=number)
        yield make(meets, SECOND, Op.TAKE, make.done, object=takes, signal=number)
    left = sends.had & ~handed
    yield make(
        left & bounded & ~broadcast & (number > capacity), FIRST, Op.TAKE, make.done,
        object=room, signal=number - capacity,
    )  # fmt: skip
    yield make(
        left, SECOND, Op.POST, make.done, object=message, signal=number, chain=message, turn=turn
    )
    fetched = receives.had & ~handed
    yield make(fetched, FIRST, Op.TAKE, make.done, object=message, signal=number)
    # Of a broadcast no receive alone makes room: each has a number that nothing takes.
    made = np.where(broadcast, np.arange(len(records)), number)
    yield make(fetched & bounded, SECOND, Op.POST, make.done, object=room, signal=made)

    over = np.full(number.size, _CLOSED)
    yield make(close, FIRST, Op.POST, make.start, object=message, signal=over)
    refused = sends.closed | receives.closed
    yield make(refused, SECOND, Op.TAKE, make.done, object=message, signal=over)


def _hung_selects(records: Records, make: Maker) -> Steps:
    """What they wait for, one of which would do. Of a select that came to something, the send
    or receive says it."""
    rows = np.array([offer.record for offer in records.offers], np.int64)
    steps = make(rows, ASKED, Op.AWAIT, make.start)
    for i, offer in enumerate(records.offers):
        space = Space.ROOM if offer.way == "send" else Space.CHANNEL
        steps["object"][i] = make.objects.named(space, offer.record, offer.channel)
    return steps


class _Side:
    """Sends, or receives: those that asked and waited, had, gave up, or were told of the close."""

    def __init__(self, records: Records, make: Maker, of: Mask) -> None:
        self.asked, self.had, self.gave_up = outcomes(
            records, make, of, names.CHANNEL_OUTCOME, "ok"
        )
        self.closed = of & ~make.open & records.has(names.CHANNEL_OUTCOME, "closed")
        self.gave_up &= ~self.closed
