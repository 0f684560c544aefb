"""Channels that fill faster than they are emptied, and branches of selects never taken."""

from __future__ import annotations

from collections import Counter
from typing import Any, Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.shape import Fault, Shape
from spanproof.topics.messages.trend import DEPTH_LEAST, POINTS_LEAST, growth
from spanproof.vocabulary import concurrency as names

__all__ = ["READY_LEAST", "growing", "starved_branch"]

READY_LEAST: Final = 100
"""A branch that was ready less often is no finding: a fair choice between two passes one over
that often once in 2^100 runs."""


def growing(traffic: Traffic) -> Shape:
    """Channels without a bound whose depth rises; see `trend` for how sure that must be."""
    bounded = (
        np.maximum(*map(traffic.records.numbers, (names.CHANNEL_CAPACITY, names.CHANNEL_SIZE))) >= 0
    )
    told = np.flatnonzero((traffic.send | traffic.receive) & ~bounded & (traffic.depth >= 0))
    told = told[np.lexsort((traffic.end[told], traffic.channel[told]))]
    parts = np.split(told, np.flatnonzero(np.diff(traffic.channel[told])) + 1)
    found = []
    for part in parts:
        if part.size >= POINTS_LEAST and traffic.depth[part].max() >= DEPTH_LEAST:
            rate = growth(traffic.end[part], traffic.depth[part])
            if rate is not None:
                found.append((part, rate))

    def tell(one: tuple[Any, Any]) -> Fault:
        part, rate = one
        depth, channel = traffic.depth[part], traffic.channel_id(part[-1])
        deepest = int(part[int(np.argmax(depth))])
        return Fault(
            f"{channel} grows by {rate.per_s:,.0f} messages a second, to {int(depth[-1]):,}",
            traffic.rows(deepest),
            {
                "channel": channel,
                "depth_first": int(depth[0]),
                "depth_last": int(depth[-1]),
                "per_s": rate.evidence(),
            },
        )

    return Shape(found, tell)


def starved_branch(traffic: Traffic, whole: Mask) -> Shape:
    """Alternatives that selects of the same ends could have taken READY_LEAST times, and never did.

    Only where `whole`: nothing is missing. O(selects) in Arrow, then O(different choices).
    """
    records = traffic.records
    selects = np.flatnonzero(records.named(names.CHANNEL_SELECT) & (traffic.end != 0) & whole)
    offered, offers = traffic.lists_of(names.CHANNEL_OFFERED)
    able, choices = traffic.lists_of(names.CHANNEL_READY)
    columns = (
        records.process[selects],
        offered[selects],
        able[selects],
        records.numbers(names.CHANNEL_CHOSEN)[selects],
    )
    cases, first, times = np.unique(
        np.stack(columns), axis=1, return_index=True, return_counts=True
    )
    could: Counter[tuple[int, int, int]] = Counter()
    did: Counter[tuple[int, int, int]] = Counter()
    seen: dict[tuple[int, int], int] = {}
    for (process, ends, ready, chosen), at, n in zip(
        cases.T.tolist(), first.tolist(), times.tolist(), strict=True
    ):
        if min(ends, ready, chosen) < 0:
            continue  # what it could do, or did, was not recorded
        seen.setdefault((process, ends), int(selects[at]))
        did[process, ends, chosen] += n
        for index in choices[ready]:
            if isinstance(index, int) and 0 <= index < len(offers[ends]):
                could[process, ends, index] += n
    found = sorted(way for way, n in could.items() if n >= READY_LEAST and not did[way])

    def tell(way: tuple[int, int, int]) -> Fault:
        process, ends, index = way
        shown = [str(end) for end in offers[ends]]
        select = seen[process, ends]
        who, times = traffic.task_name(select), f"{could[way]:,} times"
        return Fault(
            f"{who} could take {shown[index]} {times} and never did",
            traffic.rows(select),
            {"offered": shown, "branch": index, "ready": could[way], "chosen": 0},
        )

    return Shape(found, tell)
