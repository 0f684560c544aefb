"""In which order steps were done: as each task counted, each object counted, and time told.

Decides which step must have come before which other, and the one order that keeps to it and
to the time stamps otherwise. Refuses to know what a step means to a judge.

Time stamps alone do not do: two may be equal, and a task may be stopped between an operation
and the reading of the clock. So the counts of tasks and objects are law, and time decides
what they leave open. Source: docs/reference/semantic-conventions.md.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.events import ACQUIRES, GIVES, RELEASES, TAKES, Op
from spanproof.execution.numbering import dense
from spanproof.execution.steps import UNNUMBERED, Steps

Edges = tuple[npt.NDArray[Any], npt.NDArray[Any]]
"""(causes, effects): numbers of steps."""


def by_program(steps: Steps, task: Int64) -> Int64:
    """The order that puts tasks one behind the other, the steps of each as it did them.

    Operations without a number (what still waits; spans that carry none) go by their time,
    among the latest times that the numbered ones had reached. A fork has no time of its own,
    only its child's start, and so says nothing of them.
    """
    seq, part, record = steps["seq"], steps["part"], steps["record"]
    loose = seq < 0
    # Of one operation several records may tell; what has no number is told by one.
    ties = np.where(loose, part, record), np.where(loose, record, part), seq
    if not loose.any():
        return np.lexsort((*ties, task))
    moment = dense(steps["time"]) + 1
    moment[(steps["op"] == Op.FORK) & ~loose] = 0
    numbered = np.flatnonzero(~loose)
    numbered = numbered[np.lexsort([tie[numbered] for tie in (*ties, task)])]
    size = int(moment.max()) + 1
    reached = np.maximum.accumulate(task[numbered] * size + moment[numbered])
    moment[numbered] = reached - task[numbered] * size
    return np.lexsort((*ties, loose, moment, task))


# Everything below takes steps in program order: tasks one behind the other.


def edges(steps: Steps, task: Int64, other: Int64, token: Int64, stretch: Int64) -> Edges:
    """What must have come before what.

    task, other  int64[n]  number of who did a step; of whom a fork, join or its like is about
    stretch      int64[n]  equal for steps of a task with none missing between; 0 before any gap
    """
    follows = np.flatnonzero(np.diff(task) == 0)
    found = [
        (follows, follows + 1),
        _turns(steps),
        _releases(steps, task, stretch),
        _signals(steps, token),
        *_lives(steps, task, other),
    ]
    causes, effects = zip(*found, strict=True)
    return np.concatenate(causes).astype(np.int32), np.concatenate(effects).astype(np.int32)


def tokens(steps: Steps) -> Int64:
    """int64[n]: number of the signal that a step gives or takes; −1 for none."""
    found = np.full(steps.size, NONE, np.int64)
    rows = np.flatnonzero(np.isin(steps["op"], GIVES + TAKES) & (steps["signal"] != UNNUMBERED))
    found[rows] = dense(steps["object"][rows], steps["signal"][rows])
    return found


def _turns(steps: Steps) -> Edges:
    """What an object counted came in that order. Releases have the number of their acquisition."""
    counted = (steps["chain"] >= 0) & (steps["turn"] >= 0) & ~np.isin(steps["op"], RELEASES)
    rows = np.flatnonzero(counted)
    chain, turn = steps["chain"][rows], steps["turn"][rows]
    order = np.lexsort((steps["part"][rows], turn, chain))
    rises = (np.diff(chain[order]) == 0) & (np.diff(turn[order]) > 0)
    rows = rows[order]
    return rows[:-1][rises], rows[1:][rises]


def _releases(steps: Steps, task: Int64, stretch: Int64) -> Edges:
    """A lock is given back before it is had again; readers give back before the next writer.

    A release belongs to the latest acquisition that its task had made, or to the one that it
    names, whichever is later: any task may release a mutex, and the outer release of a
    re-entrant lock names an earlier acquisition than the inner one. After a gap it belongs
    to none: the latest may be missing.
    """
    op = steps["op"]
    rows = np.flatnonzero((steps["chain"] >= 0) & np.isin(op, RELEASES + ACQUIRES))
    lock = dense(steps["chain"][rows])
    turn = np.append(steps["turn"][rows], NONE)  # so that 0 stands for "unknown"
    turn = dense(turn)[:-1]
    size = int(turn.max(initial=0)) + 1
    held = dense(lock, task[rows])
    order = np.argsort(held, kind="stable")
    reached = np.empty(rows.size, np.int64)
    reached[order] = np.maximum.accumulate(held[order] * size + turn[order]) - held[order] * size
    has = np.isin(op[rows], ACQUIRES)
    if stretch.any():
        had = np.zeros(rows.size, np.int64)  # the stretch of the latest acquisition
        latest = np.maximum.accumulate(np.where(has[order], np.arange(rows.size), 0))
        latest = order[latest]
        had[order] = np.where(has[latest] & (held[latest] == held[order]), stretch[rows[latest]], 0)
        reached[had != stretch[rows]] = 0
    known = np.flatnonzero(has & (turn > 0))
    exclusive = known[op[rows[known]] != Op.ACQUIRE_SHARED]
    found = []
    for releases, acquires in (
        (op[rows] == Op.RELEASE_SHARED, exclusive),
        ((op[rows] == Op.RELEASE) | (op[rows] == Op.WAIT), known),
    ):
        then = acquires[np.argsort(lock[acquires] * size + turn[acquires])]
        gives = np.flatnonzero(releases & (reached > 0))
        place = np.searchsorted(
            lock[then] * size + turn[then], lock[gives] * size + reached[gives], side="right"
        )
        there = place < then.size
        there[there] = lock[then[place[there]]] == lock[gives[there]]
        found.append((rows[gives[there]], rows[then[place[there]]]))
    return np.concatenate([found[0][0], found[1][0]]), np.concatenate([found[0][1], found[1][1]])


def _signals(steps: Steps, token: Int64) -> Edges:
    """A signal is given before it is taken."""
    giver = np.full(int(token.max(initial=0)) + 1, NONE, np.int64)
    gives = np.flatnonzero((token >= 0) & np.isin(steps["op"], GIVES))
    giver[token[gives]] = gives
    takes = np.flatnonzero((token >= 0) & np.isin(steps["op"], TAKES))
    takes = takes[giver[token[takes]] >= 0]
    return giver[token[takes]], takes


def _lives(steps: Steps, task: Int64, other: Int64) -> Iterator[Edges]:
    """A task is forked before its first step, and joined after its last."""
    bounds = np.searchsorted(task, np.arange(int(other.max(initial=0)) + 2))
    lived = bounds[:-1] < bounds[1:]
    for op in (Op.FORK, Op.JOIN):
        rows = np.flatnonzero((steps["op"] == op) & (other >= 0))
        rows = rows[lived[other[rows]]]
        of = other[rows]
        yield (rows, bounds[of]) if op is Op.FORK else (bounds[of + 1] - 1, rows)


def in_time(steps: Steps, task: Int64) -> Int64:
    """int64[n]: the time that decides where a step goes: its own.

    Of a fork only its child's start is known: it came no later than its task's next step.
    """
    time = steps["time"].copy()
    forks = steps["op"] == Op.FORK
    if forks.any():
        ahead = np.where(forks, time.size - 1, np.arange(time.size))
        ahead = np.minimum.accumulate(ahead[::-1])[::-1]
        rows = np.flatnonzero(forks & (task[ahead] == task) & ~forks[ahead])
        time[rows] = np.minimum(time[rows], time[ahead[rows]])
    return time


def extension(time: Int64, edges: Edges) -> tuple[Int64, Int32]:
    """(steps by time, but for the edges; a cycle of steps, if edges allow no order).

    Of the steps that may come next, always the earliest, and of equal ones the first.
    O(n log n + edges).
    """
    sequence = np.argsort(time, kind="stable")
    number = np.empty(time.size, np.int32)
    number[sequence] = np.arange(time.size, dtype=np.int32)
    cause, effect = number[edges[0]], number[edges[1]]
    if (cause < effect).all():
        return sequence, np.zeros(0, np.int32)
    from spanproof.kernels.event_graph import by_cause
    from spanproof.kernels.execution import least_extension

    indptr, target = np.zeros(time.size + 2, np.int32), np.empty(cause.size, np.int32)
    by_cause(cause, effect, indptr, target)
    ordered, degree, heap = (np.zeros(time.size, np.int32) for _ in range(3))
    if least_extension(indptr[:-1], target, ordered, degree, heap) == time.size:
        return sequence[ordered], np.zeros(0, np.int32)
    return sequence, sequence[_cycle(cause, effect, degree > 0)].astype(np.int32)


def _cycle(cause: Int32, effect: Int32, left: Mask) -> list[int]:
    """Of the steps left without an order each has a cause among them: follow it round."""
    within = left[cause] & left[effect]
    because = np.full(left.size, NONE, np.int32)
    because[effect[within]] = cause[within]
    seen: dict[int, int] = {}
    step = int(np.argmax(left))
    while step not in seen:
        seen[step] = len(seen)
        step = int(because[step])
    return list(seen)[seen[step] :][::-1]
