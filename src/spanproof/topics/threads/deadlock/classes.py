"""Lock order by class: locks made at one place of the code, taken in both orders.

Two threads may take locks of two classes in opposite orders and never the same two locks; the
next run may. So Linux's lockdep judges classes, not locks. Here a class is known from the names
that traced locks have of themselves (`jobs.py:12#3`, a lock made at jobs.py:12). Only
pairs of classes are looked for. Two locks of one class are not: their order is often by an id,
which the recording does not tell. Source: Linux kernel documentation, Runtime locking
correctness validator.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np

from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.lock_graph import Circle, Requests

_MADE_AT: Final = re.compile(r"(.+:\d+)#\d+", re.DOTALL)


class ClassPair(NamedTuple):
    """Two requests by two threads: each for a lock of the class of which the other has one."""

    classes: tuple[str, str]  # of what the first has, and of what it asks for
    requests: tuple[int, int]


def class_pairs(execution: Execution, requests: Requests, circles: list[Circle]) -> list[ClassPair]:
    """Pairs of classes of which no two locks themselves are in a circle. O(locks in hand)."""
    made_at = _classes(execution)
    if not any(made_at):
        return []
    number = {name: i for i, name in enumerate(dict.fromkeys(made_at))}
    of_lock = np.array([number[name] for name in made_at], np.int64)
    asker = np.repeat(np.arange(requests.thread.size), np.diff(requests.begin))
    has, asks = of_lock[requests.held >> 1], of_lock[requests.code[asker] >> 1]
    unknown = number.get("", -1)
    fit = np.flatnonzero((has != asks) & (has != unknown) & (asks != unknown))
    key, back = has[fit] * len(number) + asks[fit], asks[fit] * len(number) + has[fit]
    both = np.isin(key, back)
    by_order: dict[tuple[int, int], list[int]] = {}
    for a, b, request in zip(
        has[fit][both].tolist(), asks[fit][both].tolist(), asker[fit][both].tolist(), strict=True
    ):
        by_order.setdefault((a, b), []).append(request)
    told = {frozenset(int(of_lock[lock]) for _t, lock in circle.asks) for circle in circles}
    texts = list(number)
    found = []
    for (a, b), first in by_order.items():
        is_new = a < b and frozenset((a, b)) not in told
        if is_new and (pair := _find_apart(requests, first, by_order[b, a])):
            found.append(ClassPair((texts[a], texts[b]), pair))
    return found


def _classes(execution: Execution) -> list[str]:
    """Of each lock; "" for none. A line that makes locks and takes them too calls a library, whose
    locks are of all kinds."""
    matches = [_MADE_AT.fullmatch(name) for name in execution.locks.to_pylist()]
    if not any(matches):
        return []
    taken = np.unique(execution.place[execution.op == Op.ACQUIRE])
    busy = {base(execution.places[place].as_py()) for place in taken[taken >= 0].tolist()}
    return [match[1] if match and match[1] not in busy else "" for match in matches]


def _find_apart(requests: Requests, first: list[int], second: list[int]) -> tuple[int, int] | None:
    """One request of each list, by two threads without a common lock in hand.

    Requests of one thread are alike unless they differ in the locks that both lists have in hand.
    """
    held = {one: {code >> 1 for code in requests.in_hand(one)} for one in (*first, *second)}
    of_first, of_second = ({lock for one in some for lock in held[one]} for some in (first, second))
    common = frozenset(of_first & of_second)

    def choose_unlike(some: list[int]) -> dict[tuple[int, frozenset[int]], int]:
        unlike: dict[tuple[int, frozenset[int]], int] = {}
        for one in some:
            unlike.setdefault((int(requests.thread[one]), common & held[one]), one)
        return unlike

    others = choose_unlike(second)
    for (thread, locks), a in choose_unlike(first).items():
        check_deadline()
        for (other_thread, other_locks), b in others.items():
            if thread != other_thread and locks.isdisjoint(other_locks):
                return a, b
    return None
