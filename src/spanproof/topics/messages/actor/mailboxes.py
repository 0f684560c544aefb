"""What becomes of messages: nobody is there, they pile up, or they wait though nothing is done.

Dead letters are counted by actor and message type. A mailbox grows if its depth, read whenever a
message is taken out, does (`trend`). An actor starves if a message was there, the one before it
was done, and the actor was not run for `STARVED_NS` because another one was: they share an event
loop.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.findings.durations import duration, plural
from spanproof.topics.messages.actor.columns import NONE
from spanproof.topics.messages.actor.recorded import Recorded
from spanproof.topics.messages.shape import Fault
from spanproof.topics.messages.trend import growth
from spanproof.vocabulary import concurrency as names

STARVED_NS: Final = 100 * 10**6
_US_NS: Final = 1000
_ROWS_MAX: Final = 100


def dead_letters(recorded: Recorded) -> Iterator[Fault]:
    """One for each actor and type of message, by the first of them."""
    rows = np.flatnonzero(recorded.has(names.RESULT, names.DEAD_LETTER))
    types = recorded.columns.codes(names.MESSAGE_TYPE).astype(np.int64)
    groups: dict[tuple[int, int], list[int]] = {}
    for row in rows[np.argsort(recorded.start[rows], kind="stable")].tolist():
        groups.setdefault((int(recorded.actor[row]), int(types[row])), []).append(row)
    for (actor, type_), letters in groups.items():
        name, kind = recorded.told(actor), recorded.columns.text(type_)
        yield Fault(
            f"{plural(len(letters), 'message')} ({kind}) for {name} reached no running actor",
            recorded.rows[letters[:_ROWS_MAX]],
            {
                "actor": name,
                "message_type": kind,
                "messages": len(letters),
                "first_ns": int(recorded.start[letters[0]]),
                "last_ns": int(recorded.start[letters[-1]]),
            },
        )


def growing(recorded: Recorded) -> Iterator[Fault]:
    """One for each actor whose mailbox grew."""
    depths = recorded.columns.numbers(names.ACTOR_MAILBOX_DEPTH)
    rows = recorded.handles
    for own in recorded.by_actor(rows[depths[rows] >= 0]):
        depth, start = depths[own], recorded.start[own]
        found = growth(start, depth)
        if found is None:
            continue
        name = recorded.told(int(recorded.actor[own[0]]))
        over = duration(int(start[-1] - start[0]))
        yield Fault(
            f"the mailbox of {name} grew by {found.per_s:,.0f} messages a second, "
            f"from {depth[0]:,} to {depth[-1]:,} in {over}",
            recorded.rows[own[[-1, 0]]],
            {
                "actor": name,
                "growth": found.evidence(),
                "first_depth": int(depth[0]),
                "last_depth": int(depth[-1]),
                "most": int(depth.max()),
                "from_ns": int(start[0]),
                "to_ns": int(start[-1]),
            },
        )


def starving(recorded: Recorded, whole: Mask) -> Iterator[Fault]:
    """One for each actor during whose work others were not run, with the longest time.

    Only where `whole`: else the one that waited may have handled a message unseen.
    """
    late, since_ns = _late(recorded)
    culprit = _culprits(recorded, late, since_ns)
    known = (culprit >= 0) & whole[late]
    late, since_ns, culprit = late[known], since_ns[known], culprit[known]
    busy = recorded.actor[culprit]
    for actor in sorted(np.unique(busy).tolist(), key=recorded.told):
        own = busy == actor
        yield _starved(recorded, late[own], since_ns[own], culprit[own])


def _starved(recorded: Recorded, late: Int64, since_ns: Int64, culprit: Int64) -> Fault:
    """What one actor did to others: the messages that waited for it, and since when."""
    waited_ns = recorded.start[late] - since_ns
    worst = int(np.argmax(waited_ns))
    busy, victim = (recorded.told(int(recorded.actor[rows[worst]])) for rows in (culprit, late))
    waited = sorted(recorded.told(actor) for actor in np.unique(recorded.actor[late]).tolist())
    who = f"{victim} had messages but could not run"
    if len(waited) > 1:
        n_others = plural(len(waited) - 1, "other")
        who = f"{victim} and {n_others} had messages but could not run"
    times = int(np.unique(culprit).size)
    return Fault(
        f"{who} for up to {duration(int(waited_ns[worst]))}, while {busy} ran, "
        f"{plural(times, 'time')}",
        recorded.rows[[culprit[worst], *late[:_ROWS_MAX]]],
        {
            "actor": busy,
            "times": times,
            "waited": waited[:_ROWS_MAX],
            "worst_ns": int(waited_ns[worst]),
            "since_ns": int(since_ns[worst]),
        },
    )


def _late(recorded: Recorded) -> tuple[Int64, Int64]:
    """(messages that were taken late, since when each one's actor could have taken it)."""
    rows = recorded.handles
    waited_ns = recorded.columns.numbers(names.WAIT_TIME_US)[rows] * _US_NS
    life = recorded.columns.codes(names.PROC)[rows]
    start, end = recorded.start[rows], recorded.end[rows]
    could = np.maximum(end[:-1], start[1:] - waited_ns[1:])
    # The first message of a life may wait for the actor's start.
    follows = (np.diff(recorded.actor[rows]) == 0) & (np.diff(life) == 0) & (waited_ns[1:] >= 0)
    late = np.flatnonzero(follows & (start[1:] - could >= STARVED_NS))
    return rows[late + 1], could[late]


def _culprits(recorded: Recorded, late: Int64, since_ns: Int64) -> Int64:
    """For each, the shortest handling in the same process that took at least half of that time.

    Others may span it as well, while they wait for something. −1 where there is none: then it
    was the machine, or something else, that stood still. O(late · long handlings).
    """
    long = recorded.handles
    long = long[recorded.end[long] - recorded.start[long] >= STARVED_NS // 2]
    long = long[np.argsort(recorded.end[long] - recorded.start[long], kind="stable")]
    start, end, process = recorded.start[long], recorded.end[long], recorded.actor[long] >> 32
    found = np.full(late.size, NONE, np.int64)
    for i, (row, since) in enumerate(zip(late.tolist(), since_ns.tolist(), strict=True)):
        until = int(recorded.start[row])
        ran = np.minimum(end, until) - np.maximum(start, since)
        most = (2 * ran >= until - since) & (process == recorded.actor[row] >> 32)
        if most.any():
            found[i] = long[np.argmax(most)]
    return found
