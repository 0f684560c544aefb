"""The order of an execution by definition: what must come first comes first, else the earliest.

Events are read off the run as it happened; nothing here knows counts or spans.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple


class Event(NamedTuple):
    thread: str
    op: str  # a name of `execution.Op`
    of: str | None  # variable, lock, thread or signal
    lock: str | None  # of WAIT and WAKE
    token: int
    place: str | None


def must_precede(events: Sequence[Event]) -> set[tuple[int, int]]:
    """Pairs (earlier, later) that every order of the same run must keep."""
    found: set[tuple[int, int]] = set()
    numbered = list(enumerate(events))
    for name in {event.thread for event in events}:
        own = [i for i, event in numbered if event.thread == name]
        found |= set(pairwise(own))
        found |= {(i, own[0]) for i, e in numbered if (e.op, e.of) == ("FORK", name)}
        found |= {(own[-1], i) for i, e in numbered if (e.op, e.of) == ("JOIN", name)}
    for kinds in (("READ", "WRITE"), ("NOTIFY", "NOTIFY_ALL")):
        for of in {event.of for event in events if event.op in kinds}:
            found |= set(pairwise(i for i, e in numbered if e.op in kinds and e.of == of))
    acquires = ("ACQUIRE", "ACQUIRE_SHARED", "WAKE")
    for i, event in numbered:
        if event.op == "WAKE":
            found |= {
                (k, i)
                for k, e in numbered[:i]
                if e.op.startswith("NOTIFY") and e.token == event.token
            }
        lock = event.lock or event.of
        later = [
            (k, e) for k, e in numbered[i + 1 :] if e.op in acquires and lock in (e.lock, e.of)
        ]
        if event.op in (*acquires, "RELEASE", "WAIT"):
            found |= {(i, k) for k, _ in later}
        elif event.op == "RELEASE_SHARED":
            found |= {(i, k) for k, e in later if e.op != "ACQUIRE_SHARED"}
    return found


def earliest_first(n: int, before: set[tuple[int, int]], key: Sequence[object]) -> list[int]:
    """Again and again, of those that nothing left must precede, the one with the least key."""
    left, order = set(range(n)), []
    while left:
        free = [i for i in left if not any(b == i and a in left for a, b in before)]
        order.append(min(free, key=key.__getitem__))
        left.remove(order[-1])
    return order
