"""Who still waited at the end, and whether anybody is left who could end that wait.

A wait ends if one of its alternatives does, and an alternative if any task that ever used the
channel's other end can still go on. What is left when nobody else can be freed waits for ever:
tasks that wait for each other, or for tasks that have ended, and those stuck behind them.
Tasks that never used the channel are not thought of: they may hold its other end, unseen.

Holt 1972, Some deadlock properties of computer systems (knots); Chandy, Misra & Haas 1983.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Mask
from spanproof.execution.ready import ready
from spanproof.findings.lists import keep_first
from spanproof.table.components import find_strong_in_lists
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.shape import Fault, Shape

__all__ = ["Waits", "abandoned", "stalled"]

_SHOWN = 6


class End(NamedTuple):
    """An end that is waited at: to send on a channel, or to receive."""

    channel: int
    sends: bool


class Waits:
    """Tasks that wait at channels when the recording ends, each at one end or several.

    ends     of each task
    at       the operation with which each waits
    partners of each end: tasks that ever used the other one
    """

    def __init__(self, traffic: Traffic, ended: Mask, whole: Mask) -> None:
        """`whole`, bool[n]: where nothing is known to be missing; other waits may be over."""
        self.traffic = traffic
        believed = traffic.known & whole & ~ready(traffic.records, traffic.make)
        self.ends: dict[int, set[End]] = defaultdict(set)
        self.at: dict[int, int] = {}
        for sends, kind in ((True, traffic.send), (False, traffic.receive)):
            for i in np.flatnonzero(kind & believed & (traffic.end == 0)).tolist():
                self._add(i, End(int(traffic.channel[i]), sends))
        for offer in traffic.records.offers:
            if believed[offer.record]:
                channel = traffic.channel_of(offer.record, offer.channel)
                self._add(offer.record, End(channel, offer.way == "send"))
        self.ended = set(np.flatnonzero(ended).tolist())
        self.partners = self._partners()

    def _add(self, operation: int, end: End) -> None:
        task = int(self.traffic.task[operation])
        self.ends[task].add(end)
        self.at[task] = operation

    def _partners(self) -> dict[End, set[int]]:
        """Only of ends that are waited at. O(operations) in NumPy, then O(tasks of each)."""
        traffic = self.traffic
        found: dict[End, set[int]] = {end: set() for ends in self.ends.values() for end in ends}
        for sends, others in ((True, traffic.receive), (False, traffic.send)):
            wanted = np.zeros(traffic.n_channels + 1, np.bool_)
            wanted[[end.channel for end in found if end.sends == sends]] = True
            chosen = np.flatnonzero(others & traffic.known & wanted[traffic.channel])
            pairs = np.unique(traffic.channel[chosen] * traffic.n_tasks + traffic.task[chosen])
            for pair in pairs.tolist():
                channel, task = divmod(pair, traffic.n_tasks)
                found[End(channel, sends)].add(task)
        return found

    @property
    def unseen(self) -> int:
        """Sends that wait on channels from which nobody was seen to receive."""
        return sum(
            any(end.sends and not self.partners[end] for end in ends) for ends in self.ends.values()
        )

    @cached_property
    def stuck(self) -> set[int]:
        """Tasks that wait for ever. O(ends + partners)."""
        stuck = set(self.ends)
        free = [
            end
            for end, tasks in self.partners.items()
            if not tasks or any(t not in stuck and t not in self.ended for t in tasks)
        ]
        return stuck - self._served(free)

    def _served(self, ends: Iterable[End]) -> set[int]:
        """Tasks that wait at these ends, at those that they would serve then, and so on."""
        found: set[int] = set()
        queue = list(dict.fromkeys(ends))
        seen = set(queue)
        while queue:
            more = self._at[queue.pop()] - found
            found |= more
            for task in more:
                queue += (new := self._serves[task] - seen)
                seen |= new
        return found

    @cached_property
    def _at(self) -> dict[End, set[int]]:
        """Who waits at each end."""
        at: dict[End, set[int]] = defaultdict(set)
        for task, ends in self.ends.items():
            for end in ends:
                at[end].add(task)
        return at

    @cached_property
    def _serves(self) -> dict[int, set[End]]:
        """The ends at which somebody waits for each task."""
        serves: dict[int, set[End]] = defaultdict(set)
        for end, tasks in self.partners.items():
            for task in tasks:
                serves[task].add(end)
        return serves

    def wanted(self, task: int) -> set[int]:
        """Whoever could end the task's wait, if they could go on."""
        return set[int]().union(*(self.partners[end] for end in self.ends[task]))

    @cached_property
    def groups(self) -> list[tuple[int, ...]]:
        """Stuck tasks that wait for each other, each group in the order in which they began to."""
        # Tasks and the ends that they wait at are both nodes: edges stay few where ends are shared.
        tasks = sorted(self.stuck)
        ends = sorted({end for task in tasks for end in self.ends[task]})
        nodes: list[int | End] = [*tasks, *ends]
        number = {node: i for i, node in enumerate(nodes)}
        after = [sorted(number[end] for end in self.ends[task]) for task in tasks]
        after += [sorted(number[t] for t in self.partners[e] if t in number) for e in ends]
        component = find_strong_in_lists(after)
        size = np.bincount(component, minlength=1)
        found = defaultdict(list)
        for task, of in zip(tasks, component.tolist(), strict=False):
            if size[of] > 1:
                found[of].append(task)
        start = self.traffic.start
        groups = [tuple(sorted(g, key=lambda t: (start[self.at[t]], t))) for g in found.values()]
        return sorted(groups, key=lambda group: (start[self.at[group[0]]], group[0]))

    def behind(self, members: Iterable[int]) -> list[int]:
        """Other stuck tasks that wait for these, directly or through others."""
        served = self._served(end for task in members for end in self._serves[task])
        return sorted((served & self.stuck) - set(members))


def stalled(waits: Waits) -> Shape:
    """Groups of tasks that wait for each other at channels."""

    def tell(group: tuple[int, ...]) -> Fault:
        traffic = waits.traffic
        told = [_wait(waits, task) for task in group]
        shown = "; ".join(keep_first([wait["says"] for wait in told], _SHOWN, "and {:,} more"))
        return Fault(
            f"these tasks wait for each other: {shown}",
            traffic.rows(*(waits.at[task] for task in group)),
            {
                "members": [wait["task"] for wait in told],
                "waits": [{k: v for k, v in wait.items() if k != "says"} for wait in told],
                "victims": [traffic.task_name(waits.at[t]) for t in waits.behind(group)],
                "since_ns": int(max(traffic.start[waits.at[task]] for task in group)),
            },
        )

    return Shape(waits.groups, tell)


def abandoned(waits: Waits, *, sends: bool) -> Shape:
    """Tasks whose every possible partner has ended; those that wait to send, or the others."""
    found = sorted(
        task
        for task in waits.stuck
        if waits.wanted(task) <= waits.ended and any(e.sends for e in waits.ends[task]) == sends
    )

    def tell(task: int) -> Fault:
        wait = _wait(waits, task)
        traffic = waits.traffic
        gone = [traffic.name_of_task(t) for t in sorted(waits.wanted(task))]
        return Fault(
            f"{wait['says']}, and {', '.join(gone[:_SHOWN])}{' …' if len(gone) > _SHOWN else ''} "
            f"{'has' if len(gone) == 1 else 'have'} ended",
            traffic.rows(waits.at[task]),
            {
                "task": wait["task"],
                "at": wait["at"],
                "ended": gone,
                "victims": [traffic.name_of_task(t) for t in waits.behind([task])],
            },
        )

    return Shape(found, tell)


def _wait(waits: Waits, task: int) -> dict[str, Any]:
    """One task's wait: its name, the ends it waits at, and that as a sentence."""
    traffic, name = waits.traffic, waits.traffic.name_of_task(task)
    places = sorted((end.sends, traffic.name_of_channel(end.channel)) for end in waits.ends[task])
    ends = [f"{'send' if sends else 'recv'}:{channel}" for sends, channel in places]
    ways = " or ".join(
        f"to {'send on' if sends else 'receive from'} {channel}" for sends, channel in places
    )
    return {"task": name, "at": ends, "says": f"{name} waits {ways}"}
