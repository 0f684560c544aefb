"""Which messages of a topic each subscriber was to get.

Those sent from its subscription on, until it unsubscribed. Where no subscription was recorded,
those from the first that it received, up to the last that is known to have waited for it.
Refuses to know what became of them.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.execution.attributes import NONE
from spanproof.execution.numbering import dense
from spanproof.topics.messages.channel.traffic import NUMBER_MAX, Traffic
from spanproof.vocabulary import concurrency as names

__all__ = ["Subscriptions", "subscriptions"]


class Subscriptions(NamedTuple):
    """s subscriptions, by subscriber and then by time: int64[s] each.

    subscriber    dense number of the topic and the subscriber's name
    after, until  it was to get the messages with after < number ≤ until
    first         an operation of it
    left          the operation by which it unsubscribed; −1 for none
    """

    subscriber: Int64
    after: Int64
    until: Int64
    first: Int64
    left: Int64


def subscriptions(traffic: Traffic) -> tuple[Subscriptions, Int64]:
    """(those that may miss nothing; int64[n]: each operation's subscriber, −1 for none).

    O(n log n), and a loop over subscribers and their events.
    """
    name = traffic.records.codes(names.CHANNEL_SUBSCRIBER)
    told = traffic.subscribe | traffic.unsubscribe
    rows = np.flatnonzero((name >= 0) & (told | (traffic.receive & traffic.broadcast)))
    subscriber = np.full(name.size, NONE, np.int64)
    subscriber[rows] = dense(traffic.channel[rows], name[rows])
    number = np.minimum(traffic.number, NUMBER_MAX)

    events = np.flatnonzero(told & (subscriber >= 0) & (number >= 0))
    events = events[np.lexsort((traffic.seq[events], traffic.start[events], number[events]))]
    going = _by_receives(traffic, subscriber, number)
    found = []
    for event in events.tolist():
        who, at = int(subscriber[event]), int(number[event])
        after, until, first = going.pop(who, (at, at, event))
        if traffic.subscribe[event]:
            found.append((who, after, min(until, at), first, NONE))
            going[who] = at, NUMBER_MAX, event
        else:
            found.append((who, after, at, first, event))
    found += [(who, after, until, first, NONE) for who, (after, until, first) in going.items()]
    may_miss = traffic.records.numbers(names.CHANNEL_MAY_MISS) > 0
    kept = sorted(one for one in found if one[1] < one[2] and not may_miss[one[3]])
    return Subscriptions(*np.array(kept, np.int64).reshape(-1, 5).T), subscriber


def _by_receives(
    traffic: Traffic, subscriber: Int64, number: Int64
) -> dict[int, tuple[int, int, int]]:
    """(after, until, the first receive) of each subscriber, as its receives alone tell."""
    rows = traffic.received[(subscriber[traffic.received] >= 0) & (number[traffic.received] >= 0)]
    if not rows.size:
        return {}
    rows = rows[np.lexsort((number[rows], subscriber[rows]))]
    who, begins = np.unique(subscriber[rows], return_index=True)
    waiting = np.clip(traffic.depth[rows], 0, NUMBER_MAX - number[rows])
    until, first = np.maximum.reduceat(number[rows] + waiting, begins), rows[begins]
    told = zip((number[first] - 1).tolist(), until.tolist(), first.tolist(), strict=True)
    return dict(zip(who.tolist(), told, strict=True))
