"""Deadlocks that were: threads that waited for each other until one of them gave up."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.holds import Holds, holdings_of

_ROOM_MOST: Final = 1 << 26  # numbers kept of all circles: 256 MB


class Dissolved(NamedTuple):
    """`waits`: each member's request, in the order in which they waited; the first gave up."""

    event: int
    members: tuple[int, ...]
    waits: tuple[int, ...]


def dissolved(execution: Execution, holds: Holds) -> tuple[list[Dissolved], bool]:
    """(those found, in the order in which they ended; are these all?).

    O(events + give-ups · threads).
    """
    from spanproof.kernels.deadlock_waits import dissolved_circles

    n_given_up = int(np.count_nonzero(execution.op == Op.GIVE_UP))
    if not n_given_up:
        return [], True
    n, n_threads = len(execution), len(execution.threads)
    begins, ends = np.full(n, -1, np.int32), np.full(n, -1, np.int32)
    # Nobody is known to owe the release of a lock that others released before.
    had = np.flatnonzero((holds.acquired >= 0) & ~holds.handed[holds.lock])
    begins[holds.acquired[had]] = had
    over = had[holds.ended[had] >= 0]
    ends[holds.ended[over]] = over
    target = holdings_of(execution).target
    filled, room = -1, min(64 * n_given_up, _ROOM_MOST)
    while filled < 0:
        circles = np.empty(room, np.int32)
        filled = dissolved_circles(
            execution.op,
            execution.thread,
            target,
            begins,
            ends,
            holds.thread,
            holds.shared.astype(np.uint8),
            np.full(len(execution.locks), -1, np.int32),
            np.full(2 * len(holds), -1, np.int32),
            np.full(n_threads, -1, np.int32),
            np.full(3 * n_threads, -1, np.int32),
            circles,
        )
        if filled < 0 and room == _ROOM_MOST:
            return _told(circles[: -1 - filled].tolist()), False
        room = min(4 * room, _ROOM_MOST)
    return _told(circles[:filled].tolist()), True


def _told(circles: list[int]) -> list[Dissolved]:
    found = []
    at = 0
    while at < len(circles):
        check_deadline()
        event, size = circles[at], circles[at + 1]
        at += 2
        members, waits = circles[at : at + size], circles[at + size : at + 2 * size]
        found.append(Dissolved(event, tuple(members), tuple(waits)))
        at += 2 * size
    return found
