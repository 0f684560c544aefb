"""Names that were used by tasks that had not been given them.

A restricted name is known to the task that made it. It spreads with messages that bring it, to
tasks that are started by one that knows it, and to those who wait for such a task's end. Whoever
uses it without any of these has it from somewhere that no trace shows, as from a global variable.
Asked only of names whose making was recorded, and of tasks whose parents were recorded up to one
that the maker descends from as well.

Milner, Parrow & Walker 1992: (νx)P binds x in P, and scope extrusion is the only way out.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from spanproof.arrays import Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.steps import Space
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.shape import Fault, Shape
from spanproof.vocabulary import concurrency as names

__all__ = ["out_of_scope"]

_ALWAYS = 0
_LAST = np.iinfo(np.int64).max


def out_of_scope(traffic: Traffic, whole: Mask) -> Shape:
    """The first use of each name by each task that was not given it, where `whole`: nothing is
    missing. O(uses · depth of tasks)."""
    made = np.flatnonzero(traffic.made & traffic.known & whole)
    maker = np.full(traffic.n_channels, NONE, np.int64)
    maker[traffic.channel[made]] = traffic.task[made]
    maker = maker[traffic.channel]
    uses = np.flatnonzero((traffic.send | traffic.receive) & traffic.known & (maker >= 0))
    if not uses.size:
        return Shape([], _nothing)
    family = _Family(traffic)
    since = _given(traffic)
    seq = np.where(traffic.seq[uses] < 0, _LAST, traffic.seq[uses])  # one that waits is the last
    order = np.lexsort((seq, traffic.task[uses], traffic.channel[uses]))
    uses, seq = uses[order], seq[order]
    same = (np.diff(traffic.channel[uses]) == 0) & (np.diff(traffic.task[uses]) == 0)
    first = np.append(True, ~same)
    found = []
    known: dict[int, dict[int, int]] = {}
    for use, when in zip(uses[first].tolist(), seq[first].tolist(), strict=True):
        channel, task, made_by = (int(c[use]) for c in (traffic.channel, traffic.task, maker))
        if channel not in known:
            known[channel] = family.told({made_by: _ALWAYS, **since[channel]})
        if family.strange(known[channel], task, when, made_by):
            found.append(use)

    def tell(use: int) -> Fault:
        channel, task = traffic.channel_id(use), traffic.task_name(use)
        made_by = traffic.name_of_task(int(maker[use]))
        return Fault(
            f"{task} used {channel}, which {made_by} created, but no task gave it to {task}",
            traffic.rows(use),
            {"channel": channel, "task": task, "made_by": made_by},
        )

    return Shape(found, tell)


def _nothing(_use: int) -> Fault:
    raise AssertionError("nothing was found")


def _given(traffic: Traffic) -> dict[int, dict[int, int]]:
    """Channel → who received it in a message, and as which operation."""
    given: dict[int, dict[int, int]] = defaultdict(dict)
    number, lists = traffic.lists_of(names.MESSAGE_CHANNELS)
    for i in traffic.received[number[traffic.received] >= 0].tolist():
        for name in lists[number[i]]:
            known, task = given[traffic.channel_of(i, str(name))], int(traffic.task[i])
            known[task] = min(known.get(task, _LAST), int(traffic.seq[i]))
    return given


class _Family:
    """Who started whom, and who waited for whose end."""

    def __init__(self, traffic: Traffic) -> None:
        records = traffic.records
        parent, joined = (
            traffic.tasks_of(traffic.make.objects.key(Space.TASK, key))
            for key in (names.TASK_PARENT, names.TASK_JOINED)
        )
        forked_as = records.numbers(names.TASK_PARENT_SEQ)
        runs = np.flatnonzero(records.named(names.TASK_RUN) & traffic.known & (parent >= 0))
        self._parent = {
            int(traffic.task[i]): (int(parent[i]), int(forked_as[i])) for i in runs.tolist()
        }
        self._joins: dict[int, list[tuple[int, int]]] = defaultdict(list)
        for i in np.flatnonzero(records.named(names.TASK_JOIN) & (joined >= 0)).tolist():
            self._joins[int(joined[i])].append((int(traffic.task[i]), int(traffic.seq[i])))

    def told(self, known: dict[int, int]) -> dict[int, int]:
        """With those who waited for one that knew: what it returned may have been the name."""
        left = list(known)
        while left:
            for joiner, seq in self._joins[left.pop()]:
                if seq < known.get(joiner, _LAST):
                    known[joiner] = seq
                    left.append(joiner)
        return known

    def strange(self, known: dict[int, int], task: int, when: int, maker: int) -> bool:
        """Whether neither the task nor any before it knew the name at that time."""
        if task not in self._parent:
            return False  # it may be anybody's child
        for one, until in self._line(task, when):
            if known.get(one, _LAST) <= until and one in known:
                return False
        return one == [*self._line(maker, _LAST)][-1][0]

    def _line(self, task: int, when: int) -> Iterator[tuple[int, int]]:
        """The task, whoever started it, and so on; each with its last operation before that."""
        seen = {task}
        yield task, when
        while task in self._parent and self._parent[task][0] not in seen:
            task, when = self._parent[task]
            seen.add(task)
            yield task, when
