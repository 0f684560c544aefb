"""Holds of locks that lost spans have broken, cut down to what is certain.

Decides what is left of a hold whose release or acquisition is missing, so that the rest keeps the
rules of locks. Refuses to know what a judge makes of it.

A hold ends where its task's numbers have a gap, or where another task gets the lock: then with the
holder's last step. A release of what is not held is left out. No hold becomes longer than it was.
The order that is lost with them is made up for: acquisitions of that lock are `unsure`, until one
shows that every earlier hold is over.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.doubts import skips
from spanproof.execution.events import ACQUIRES, RELEASES, Op
from spanproof.execution.losses import Losses
from spanproof.execution.numbering import dense
from spanproof.execution.steps import UNNUMBERED, Steps
from spanproof.guards.budget import check_deadline

_REQUESTS: Final = (Op.REQUEST, Op.REQUEST_SHARED)
_SHARED: Final = frozenset({Op.ACQUIRE_SHARED, Op.RELEASE_SHARED})
_NOTHING_AFTER: Final = frozenset({*_REQUESTS, Op.REQUEST_JOIN, Op.AWAIT, Op.WAIT, Op.END})


def counts_add_up(steps: Steps, mutexes: Int64) -> bool:
    """Whether no lock skips a turn, and each of these is released before it is had again. O(n)."""
    op, lock = steps["op"], _lock_of(steps)
    has = np.isin(op, ACQUIRES)
    rows = np.flatnonzero((has | np.isin(op, RELEASES)) & (lock >= 0))
    has, turn, which = has[rows], steps["turn"][rows], dense(lock[rows])
    held_last = np.zeros(int(which.max(initial=0)) + 1, np.bool_)
    held_last[which] = has  # of equals the last one stays
    uneven = np.bincount(which, np.where(has, 1, -1), 1) != held_last
    return (
        not skips(which[has], turn[has]) and not np.isin(lock[rows[uneven[which]]], mutexes).any()
    )


def mended(steps: Steps, stretch: Int64, mutexes: Int64, losses: Losses) -> tuple[Steps, Int64]:
    """(the steps, which are in their final order, with every hold lawful; where each stood, or
    after which a release was added). Notes the losses that show. O(n), step by step."""
    walk = _Walk(steps, stretch, mutexes, losses.of(steps["record"]))
    losses.note(steps["record"][walk.broken], "acquisitions or releases of a lock are missing")
    steps = steps.copy()
    steps["unsure"][walk.unsure] = True
    _hand_on(steps, walk.left_out)
    bare = walk.never_waited
    steps["op"][bare], steps["object"][bare] = Op.ACQUIRE, steps["lock"][bare]
    steps["lock"][bare], steps["signal"][bare] = NONE, UNNUMBERED
    after, had = np.array(walk.ended, np.int64).reshape(-1, 2).T
    added = steps[had]
    added["object"], added["lock"], added["signal"] = _lock_of(added), NONE, UNNUMBERED
    added["op"] = np.where(added["op"] == Op.ACQUIRE_SHARED, Op.RELEASE_SHARED, Op.RELEASE)
    added["time"], added["unsure"] = steps["time"][after], False
    kept = np.delete(np.arange(steps.size), walk.left_out)
    stood = np.concatenate([kept, after])
    order = np.argsort(stood, kind="stable")
    return np.concatenate([steps[kept], added])[order], stood[order]


def _hand_on(steps: Steps, left_out: list[int]) -> None:
    """Where an unsure step is left out, the next of its task that is kept becomes so."""
    kept = np.ones(steps.size, np.bool_)
    kept[left_out] = False
    order = np.argsort(steps["task"], kind="stable")
    places = np.flatnonzero(kept[order])
    gone = np.flatnonzero((steps["unsure"] & ~kept)[order])
    gone = gone[gone < places.max(initial=NONE)]
    heirs = order[places[np.searchsorted(places, gone)]]
    steps["unsure"][heirs[steps["task"][heirs] == steps["task"][order[gone]]]] = True


def _lock_of(steps: Steps) -> Int64:
    """The key of the lock that each step is about; −1 for none, and for event loops."""
    lock = np.where(steps["lock"] >= 0, steps["lock"], steps["object"])
    return np.where((steps["chain"] == lock) | np.isin(steps["op"], _REQUESTS), lock, NONE)


@dataclass(slots=True)
class _Lock:
    mutex: bool
    holds: dict[tuple[int, bool], list[int]] = field(default_factory=dict)  # by (task, shared)
    asked: dict[int, int] = field(default_factory=dict)  # by task: its request
    turn: int = 0
    obscure: bool = False  # somebody may hold it unseen
    since_then: int = NONE  # the last task that had it alone since it became so


class _Walk:
    """Goes through the steps once. Each list has numbers of steps.

    ended         (after which step, of which acquisition) a release is added
    left_out      releases of what is not held; waits that may be over
    never_waited  wake-ups whose wait is left out
    unsure        acquisitions of a lock that somebody may have held unseen
    broken        evidence of loss
    """

    def __init__(self, steps: Steps, stretch: Int64, mutexes: Int64, lossy: Mask) -> None:
        self.ended: list[tuple[int, int]] = []
        self.left_out: list[int] = []
        self.never_waited: list[int] = []
        self.unsure: list[int] = []
        self.broken: list[int] = []
        self._in_hand: dict[int, dict[int, _Lock]] = defaultdict(dict)  # by task, then by key
        self._given_up: dict[int, list[int]] = {}  # by task that waits: its acquisitions
        self._last: dict[int, int] = {}  # by task: its last step that a release may follow
        self._mutexes, self._lossy = frozenset(mutexes.tolist()), lossy
        self._locks: dict[int, _Lock] = {}
        self._doubted: dict[int, int] = {}  # by task: a request that it may have been granted
        stretches: dict[int, int] = {}
        columns = (steps["task"], stretch, steps["op"], _lock_of(steps), steps["turn"])
        for step, row in enumerate(zip(*(column.tolist() for column in columns), strict=True)):
            check_deadline()
            task, part, op, key, turn = row
            self._doubted.pop(task, None)
            if stretches.setdefault(task, part) != part:
                stretches[task] = part
                self._forget(task)
            if key >= 0:
                self._do(step, task, op, key, turn)
            if op not in _NOTHING_AFTER:
                self._last[task] = step
        last = dict(zip(steps["task"].tolist(), range(steps.size), strict=True))
        self.left_out += [step for task, step in self._doubted.items() if last[task] == step]

    def _do(self, step: int, task: int, op: int, key: int, turn: int) -> None:
        if key not in self._locks:
            self._locks[key] = _Lock(key in self._mutexes)
        lock = self._locks[key]
        if op in _REQUESTS:
            lock.asked[task] = step
        elif op in RELEASES:
            self._release(step, task, op, lock, inherited=turn > 0 and not lock.turn)
        elif op in ACQUIRES:
            self._count(step, lock, turn)
            self._acquire(step, task, op, lock)
            self._in_hand[task][key] = lock

    def _count(self, step: int, lock: _Lock, turn: int) -> None:
        """Turns before the first recorded one may lie before the recording: no evidence."""
        if turn > lock.turn + 1:
            _obscure(lock)
            self._doubted |= lock.asked
            lock.asked.clear()
            if lock.turn:
                self.broken.append(step)
        lock.turn = max(lock.turn, turn)

    def _acquire(self, step: int, task: int, op: int, lock: _Lock) -> None:
        shared = op in _SHARED
        lock.asked.pop(task, None)
        for holder, reads in list(lock.holds):
            if (holder != task or lock.mutex) and not (shared and reads):
                self._end(lock, holder, reads)
                self.broken.append(step)
        depth = 1
        if op == Op.WAKE:
            depth = len(self._given_up.pop(task, ()))
            if not depth:
                self.never_waited.append(step)
                self.unsure.append(step)
        lock.holds.setdefault((task, shared), []).extend([step] * max(depth, 1))
        if lock.obscure:
            self.unsure.append(step)
            if not shared:  # of one task alone, it may be an inner hold
                lock.obscure = not lock.mutex and lock.since_then in (NONE, task)
                lock.since_then = task

    def _release(self, step: int, task: int, op: int, lock: _Lock, *, inherited: bool) -> None:
        """`inherited`: its acquisition may lie before the recording, as after a `fork`."""
        hold = task, op in _SHARED
        if op == Op.RELEASE and hold not in lock.holds and not (lock.obscure or self._lossy[step]):
            hold = next((other for other in lock.holds if not other[1]), hold)  # as a signal
        if hold not in lock.holds:
            _obscure(lock)
            self.left_out.append(step)
            if not inherited:
                self.broken.append(step)
        elif op == Op.WAIT:
            self._given_up[task] = lock.holds.pop(hold)
        elif len(lock.holds[hold]) > 1 and hold[0] == task:
            lock.holds[hold].pop()
        else:
            del lock.holds[hold]

    def _forget(self, task: int) -> None:
        """At a gap: whatever the task holds, it may have released."""
        self._given_up.pop(task, None)
        for lock in self._in_hand.pop(task, {}).values():
            for shared in (False, True):
                if (task, shared) in lock.holds:
                    self._end(lock, task, shared)

    def _end(self, lock: _Lock, task: int, shared: bool) -> None:
        self.ended += [(self._last[task], had) for had in lock.holds.pop((task, shared))]
        _obscure(lock)


def _obscure(lock: _Lock) -> None:
    lock.obscure, lock.since_then = True, NONE
