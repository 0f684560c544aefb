"""Ask cycles: actors that wait for each other's answers.

An actor handles one message at a time, so one that waits for an answer answers nobody. Such a
circle only ends when one gives up: it is looked for at each moment when a question ended in vain.
Source: the wait-for graph of Knapp 1987, AND model.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.findings.durations import duration
from spanproof.order import Order
from spanproof.topics.messages.actor.columns import NONE
from spanproof.topics.messages.actor.recorded import NEVER_NS, Recorded
from spanproof.topics.messages.shape import Fault
from spanproof.vocabulary import concurrency as names

_US_NS: Final = 1000


def cycles(order: Order, recorded: Recorded, stale: Mask) -> Iterator[Fault]:
    """One for each set of actors that ever stood in a circle, the first time it did.

    `stale`, bool[n]: questions that have no end and yet may be over.
    """
    waits = _Waits(order, recorded, stale)
    seen: set[frozenset[int]] = set()
    in_one: set[int] = set()
    for wait in waits.vain.tolist():
        if wait in in_one:
            continue
        circle = waits.circle(wait)
        in_one.update(circle)
        members = frozenset(waits.asker[circle].tolist())
        if circle and members not in seen:
            seen.add(members)
            yield _told(recorded, waits, circle)


class _Waits:
    """n questions, by asker and start; `vain` are those without an answer, by their ends.

    A question has a span of its own if it ended in vain or might have waited long; of others,
    the span of its handling says when it was asked and answered.
    """

    def __init__(self, order: Order, recorded: Recorded, stale: Mask) -> None:
        columns = recorded.columns
        asks = recorded.named(names.ACTOR_ASK)
        asks = asks[~stale[asks]]
        failed = (columns.codes(names.RESULT)[asks] >= 0) | (recorded.end[asks] == NEVER_NS)
        parent = order.identity.parent[recorded.rows[asks]].astype(np.int64)
        answered = np.flatnonzero(columns.numbers(names.ACTOR_ANSWERED_SEQ) >= 0)
        if not failed.any():
            answered = answered[:0]  # nobody ever waited in vain
        waited_ns = np.maximum(columns.numbers(names.WAIT_TIME_US)[answered], 0) * _US_NS
        sent_in = _linked(order)[recorded.rows[answered]]
        asker = np.concatenate(
            [
                _either(recorded.actor_at(parent), recorded.actor_of_task(names.PROC)[asks]),
                _either(
                    recorded.actor_at(sent_in),
                    recorded.actor_of_task(names.ACTOR_SENDER)[answered],
                ),
            ]
        )
        asked = recorded.key(columns.codes(names.ACTOR_ASKED))[asks]
        asked = np.concatenate([asked, recorded.actor[answered]])
        place = np.concatenate([asks, answered])
        start = np.concatenate([recorded.start[asks], recorded.start[answered] - waited_ns])
        vain = np.concatenate([failed, np.zeros(answered.size, np.bool_)])

        chosen = np.flatnonzero((asker >= 0) & (asked >= 0))
        chosen = chosen[np.lexsort((start[chosen], asker[chosen]))]
        self.asker, self.asked, self.start = asker[chosen], asked[chosen], start[chosen]
        self.place, self.end = place[chosen], recorded.end[place[chosen]]
        vain_rows = np.flatnonzero(vain[chosen])
        self.vain = vain_rows[np.argsort(self.end[vain_rows], kind="stable")]
        bounds = np.flatnonzero(np.diff(self.asker, prepend=-1, append=-1)).tolist()
        self._of = {int(self.asker[a]): (a, b) for a, b in pairwise(bounds)}
        self._last_end = np.empty_like(self.end)
        for a, b in self._of.values():
            self._last_end[a:b] = np.maximum.accumulate(self.end[a:b])

    def circle(self, wait: int) -> list[int]:
        """The questions that led from the one asked back to the asker, when this one ended.

        O(actors reached · log questions).
        """
        first, asker, at_ns = int(self.asked[wait]), int(self.asker[wait]), int(self.end[wait])
        came_by = {first: wait}
        reached = [first]
        while reached and asker not in came_by:
            for other in self._at(reached.pop(), at_ns):
                to = int(self.asked[other])
                if to not in came_by:
                    came_by[to] = other
                    reached.append(to)
        if asker not in came_by:
            return []
        circle = [came_by[asker]]
        while circle[-1] != wait:
            circle.append(came_by[int(self.asker[circle[-1]])])
        return circle[::-1]

    def _at(self, actor: int, at_ns: int) -> Iterator[int]:
        """What the actor waited for just before that moment."""
        a, b = self._of.get(actor, (0, 0))
        wait = a + int(np.searchsorted(self.start[a:b], at_ns)) - 1
        while wait >= a and self._last_end[wait] >= at_ns:
            if self.end[wait] >= at_ns:
                yield wait
            wait -= 1


def _either(first: Int64, second: Int64) -> Int64:
    return np.where(first >= 0, first, second)


def _linked(order: Order) -> Int64:
    """int64[spans]: the row that a span links to, the last of several; −1 for none."""
    found = np.full(len(order.table), NONE, np.int64)
    found[order.table.numbers("links", "parent_id")] = order.identity.target
    return found


def _told(recorded: Recorded, waits: _Waits, circle: list[int]) -> Fault:
    path = [recorded.told(int(waits.asker[wait])) for wait in circle]
    since_ns, until_ns = int(waits.start[circle].max()), int(waits.end[circle].min())
    ended = until_ns != NEVER_NS
    how_long = f"for {duration(until_ns - since_ns)}" if ended else "to the end of the recording"
    messages = recorded.columns.codes(names.MESSAGE_TYPE)
    return Fault(
        f"{' → '.join([*path, path[0]])}: each waits for a reply from the next, {how_long}",
        recorded.rows[waits.place[circle]],
        {
            "waits": [
                {
                    "actor": recorded.told(int(waits.asker[wait])),
                    "asked": recorded.told(int(waits.asked[wait])),
                    "message_type": recorded.columns.text(int(messages[waits.place[wait]])),
                    "since_ns": int(waits.start[wait]),
                }
                for wait in circle
            ],
            "since_ns": since_ns,
            "until_ns": until_ns if ended else None,
        },
    )
