"""Deadlocks in the trace: knots of threads that wait for each other, and waits nobody can end.

Decides the kind of each deadlock, its members, and the threads that only wait for them.

Threads are marked as able to proceed, until no more can be marked. A running thread can proceed.
A thread that waits for a lock or a join can proceed once all the threads in its way can. A thread
that waits for a signal can proceed once any thread that ever sent this signal can. If no thread has
sent it yet, we assume that any running thread can. Among the unmarked threads, a group that would
stay blocked even if all others proceeded is a deadlock, and the rest are its victims.
Source: Knapp 1987 (AND and OR models).
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from spanproof.execution import Execution
from spanproof.guards.budget import check_deadline
from spanproof.table.components import find_strong_in_lists
from spanproof.topics.threads.deadlock.waits import (
    ANYONE,
    CONDITION,
    LOCK,
    THREAD,
    Need,
    Wait,
    Waits,
)
from spanproof.topics.threads.holds import Holds


class Deadlock(NamedTuple):
    """`waits` of the members, in the order of thread rows; `victims` wait for them in vain.

    `since` is the event from which on no member could move: the last to wait closed it.
    """

    kind: str
    waits: tuple[Wait, ...]
    victims: tuple[int, ...]
    since: int

    @property
    def members(self) -> tuple[int, ...]:
        return tuple(wait.thread for wait in self.waits)


def at_the_end(execution: Execution, holds: Holds) -> tuple[list[Deadlock], set[int]]:
    """As `deadlocks`. A process that lost spans is not complete, whatever is said of it."""
    found, unclear = deadlocks(Waits(execution, holds))
    partial = set(np.flatnonzero(execution.partial).tolist())
    if not execution.complete or not partial:
        return found, unclear
    cut, _unclear = deadlocks(Waits(replace(execution, complete=False), holds))
    found = [deadlock for deadlock in found if deadlock.members[0] not in partial]
    found += [deadlock for deadlock in cut if deadlock.members[0] in partial]
    return sorted(found, key=lambda deadlock: deadlock.since), unclear


def deadlocks(waits: Waits) -> tuple[list[Deadlock], set[int]]:
    """(every deadlock at the end, threads of which a recording that was cut cannot tell).

    Where the recording was cut, who waits for a condition or a signal may yet get it.
    O(threads + edges).
    """
    seeming = waits.stuck()
    stuck = seeming if waits.execution.complete else waits.stuck(certain=True)
    groups = _roots(waits, stuck)
    members = {t for _kind, group in groups for t in group}
    behind = _Behind(waits, stuck)
    found = [
        Deadlock(
            kind=kind,
            waits=tuple(waits.of[t] for t in group),
            victims=behind(group, members),
            since=max(waits.of[t].since for t in group),
        )
        for kind, group in groups
    ]
    return sorted(found, key=lambda deadlock: deadlock.since), seeming - stuck - {ANYONE}


def _roots(waits: Waits, stuck: set[int]) -> list[tuple[str, tuple[int, ...]]]:
    """Knots, and threads whose wait nobody is left to end; the latter joined by what they want."""
    found = []
    alone: dict[tuple[str, tuple[int, ...]], list[int]] = {}
    for component in _components(waits, stuck):
        check_deadline()
        group = tuple(t for t in component if t != ANYONE)
        if not group:
            continue
        first = waits.of[group[0]]
        on = first.need.on
        if len(group) > 1 or (first.need.every and group[0] in on):
            if len(waits.stuck(component)) == len(component):
                found.append((_kind_of_knot([waits.of[t] for t in group]), group))
        elif first.kind == LOCK and any(u in waits.ended for u in on):
            alone.setdefault(("orphaned_lock", first.objects), []).append(first.thread)
        elif not first.need.every and not any(u in stuck and u != group[0] for u in on):
            given = any(waits.givers.get(signal) for signal in first.objects)
            kind = "lost_wakeup" if given else "no_signal"
            alone.setdefault((kind, first.objects), []).append(first.thread)
    return found + [(kind, tuple(sorted(group))) for (kind, _what), group in alone.items()]


def _kind_of_knot(knot: list[Wait]) -> str:
    if len(knot) == 1:
        return "self_deadlock"
    kinds = {wait.kind for wait in knot}
    if kinds == {LOCK}:
        return "lock_cycle"
    if kinds <= {LOCK, THREAD}:
        return "lock_join_cycle" if LOCK in kinds else "join_cycle"
    # Whoever would notify needs a lock that a waiter kept: it gave up only the inner one.
    return "nested_monitor" if kinds <= {LOCK, CONDITION} else "signal_cycle"


def _components(waits: Waits, stuck: set[int]) -> list[tuple[int, ...]]:
    """Strongly connected stuck threads; in the order of their first.

    A need is a node as well, so that many who wait alike add one edge each.
    """
    rows = sorted(stuck)
    needs = list(dict.fromkeys(waits.of[t].need for t in rows))
    number = {t: i for i, t in enumerate(rows)}
    place = {need: len(rows) + i for i, need in enumerate(needs)}
    targets = [
        *([place[waits.of[t].need]] for t in rows),
        *([number[u] for u in need.on if u in number] for need in needs),
    ]
    groups: dict[int, list[int]] = {}
    for t, component in zip(rows, find_strong_in_lists(targets).tolist(), strict=False):
        groups.setdefault(component, []).append(t)
    return [tuple(group) for group in groups.values()]


class _Behind:
    """Who waits, directly or through others, for what."""

    def __init__(self, waits: Waits, stuck: set[int]) -> None:
        self._waiting: dict[Need, list[int]] = {}
        for t in sorted(stuck):
            self._waiting.setdefault(waits.of[t].need, []).append(t)
        self._needed_by: dict[int, list[Need]] = {}
        for need in self._waiting:
            for u in need.on:
                self._needed_by.setdefault(u, []).append(need)

    def __call__(self, group: tuple[int, ...], members: set[int]) -> tuple[int, ...]:
        """Stuck threads outside every deadlock whose waits lead to this one."""
        reached, met = set(group), set[Need]()
        front = list(group)
        while front:
            for need in self._needed_by.get(front.pop(), ()):
                if need not in met:
                    met.add(need)
                    front += [t for t in self._waiting[need] if t not in reached]
                    reached.update(self._waiting[need])
        return tuple(sorted(reached - members - {ANYONE}))
