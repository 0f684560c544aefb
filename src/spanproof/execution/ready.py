"""Waits at channels that have no end, though by what is recorded they can go on.

Decides which of them were merely not seen to end: the channel is closed, has a message or room, or
another task waits at its other end. Refuses to know who waits for ever.
"""

from __future__ import annotations

from collections import defaultdict

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.numbering import distinct
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space
from spanproof.vocabulary import concurrency as names


def ready(records: Records, make: Maker) -> Mask:
    """bool[n]: such sends, receives and selects. O(n), and a step for each wait."""
    found = np.zeros(len(records), np.bool_)
    send, receive = records.named(names.CHANNEL_SEND), records.named(names.CHANNEL_RECV)
    rows = np.flatnonzero((send | receive) & make.open)
    if not rows.size and not records.offers:
        return found
    key = make.objects.key(Space.CHANNEL, names.CHANNEL_ID, names.CHANNEL_NAME)
    waits = [(row, int(key[row]), bool(send[row])) for row in rows.tolist()]
    for row, way, channel in records.offers:
        waits.append((row, make.objects.named(Space.CHANNEL, row, channel), way == "send"))
    at: dict[tuple[int, bool], set[int]] = defaultdict(set)
    for row, of, sends in waits:
        at[of, sends].add(int(make.task[row]))
    channels = _Channels(records, make, key)
    for row, of, sends in waits:
        met = any(task != make.task[row] for task in at[of, not sends])
        found[row] |= channels.lets_go(of, row, sends=sends, met=met)
    return found


class _Channels:
    """Each channel as the recording leaves it."""

    def __init__(self, records: Records, make: Maker, key: Int64) -> None:
        keys, channel = distinct(key)
        self._place = dict(zip(keys.tolist(), range(keys.size), strict=True))
        self._start = make.start
        went = ~make.open & (records.codes(names.CHANNEL_OUTCOME) < 0)
        went |= records.has(names.CHANNEL_OUTCOME, "ok")
        sent, received = (went & records.named(n) for n in (names.CHANNEL_SEND, names.CHANNEL_RECV))

        def most(values: Int64 | Mask) -> Int64:
            found = np.zeros(keys.size, np.int64)
            np.maximum.at(found, channel, values.astype(np.int64))
            return found

        self._depth = np.bincount(channel, sent.astype(np.int64) - received)
        self._capacity = most(records.numbers(names.CHANNEL_CAPACITY))
        self._closed = most(records.named(names.CHANNEL_CLOSE))
        self._broadcast = most(records.has(names.CHANNEL_KIND, "broadcast"))
        self._last_sent_ns = most(np.where(sent, make.done, 0))

    def lets_go(self, key: int, wait: int, *, sends: bool, met: bool) -> bool:
        """`met`: another task waits at the other end. Of a broadcast, whose readers each have
        their own messages, it is only known that one sent meanwhile is for all."""
        i = self._place.get(key)
        if i is None:
            return met
        if self._closed[i]:
            return True
        if self._broadcast[i]:
            return not sends and bool(self._last_sent_ns[i] > self._start[wait])
        return met or bool(self._depth[i] < self._capacity[i] if sends else self._depth[i] > 0)
