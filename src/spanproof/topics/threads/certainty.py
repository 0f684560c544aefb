"""What is certain in spite of lost spans: that two events are unordered, or can come together.

Decides when missing operations cannot have prevented a fault. Refuses to know which faults
there are.

An `unsure` event is taken to follow from everything before it, which is the most that missing
operations can have done (execution/doubts.py). So an event is free of all that came after the last
unsure event in its own past. Sound if times order what counts do not, as one process's clock does.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.execution import Execution, Op
from spanproof.execution.events import ACQUIRES, GIVES, RELEASES, TAKES
from spanproof.execution.numbering import dense
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.holds import Holds, holdings_of, holds_of

_NONE: Final = -1


def missing(execution: Execution) -> str:
    """What is known to be missing, for `lacking`; empty where nothing is."""
    return (execution.missing or "operations were sampled or dropped") if execution.lossy else ""


def is_whole(execution: Execution, thread: int) -> bool:
    """Whether nothing is known to be missing of the thread's process."""
    return not execution.lossy or (execution.partial.size > 0 and not execution.partial[thread])


class Certainty:
    """Costs nothing where no event is unsure; else O(events), step by step, when first asked."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution

    def unordered(self, earlier: Integers, later: Integers, *, reordered: bool) -> Mask:
        """Of pairs of accesses that the recorded events leave unordered: is that certain?

        `reordered`: they meet only in a schedule that leaves out or moves sections of locks.
        """
        if not self._execution.unsure.size or not later.size:
            return np.ones(later.size, np.bool_)
        doubt = np.maximum(self._own[later], self._before[later])
        if reordered:
            own = np.maximum(self._own[earlier], self._before[earlier])
            doubt = self._at_rest(np.maximum(doubt, own))
        return doubt <= earlier

    def together(self, requests: Sequence[int]) -> bool:
        """Of events before which a schedule of the recorded ones stops their threads: does it so
        in the real program, with the same locks in hand?"""
        execution = self._execution
        if not execution.unsure.size:
            return True
        holds, first, doubt = self._holds, len(execution), _NONE
        for event in requests:
            mine = (holds.thread == execution.thread[event]) & (holds.acquired >= 0)
            held = mine & (holds.acquired < event) & ((holds.ended < 0) | (holds.ended > event))
            first = min(first, int(holds.acquired[held].min(initial=event)))
            own = self._own[event] if execution.op[event] == Op.WAKE else _NONE
            doubt = max(doubt, int(own), int(self._before[event]))
        return bool(self._at_rest(np.array([doubt]))[0] <= first)

    @cached_property
    def _holds(self) -> Holds:
        return holds_of(self._execution)

    def _at_rest(self, events: Int64) -> Int64:
        """For each the first event from there on before which no lock is held that is had again
        later: a schedule can keep to the recorded one that far, and go on from there at will."""
        holds, n = self._holds, len(self._execution)
        last = np.full(len(self._execution.locks), _NONE, np.int64)
        np.maximum.at(last, holds.lock, holds.acquired)
        wanted = (holds.acquired >= 0) & (holds.ended >= 0) & (last[holds.lock] > holds.ended)
        begun = np.bincount(holds.acquired[wanted] + 1, minlength=n + 1)
        held = np.cumsum(begun - np.bincount(holds.ended[wanted] + 1, minlength=n + 1))
        free = np.flatnonzero(held == 0)
        return np.where(events < 0, _NONE, free[np.searchsorted(free, events)])

    @cached_property
    def _own(self) -> Int64:
        """int64[events]: an unsure event may follow from all before this one; −1 for others.

        That is itself, or the first with a later time: a coarse clock leaves ties open.
        """
        x = self._execution
        last = np.arange(len(x))
        if x.time_ns.size:
            moment = dense(x.time_ns)
            of_moment = np.zeros(int(moment.max()) + 1, np.int64)
            of_moment[moment] = last  # of equals the last one stays
            last = np.where(of_moment[moment] > last, of_moment[moment] + 1, last)
        return np.where(x.unsure, last, _NONE)

    @cached_property
    def _before(self) -> Int64:
        """int64[events]: the greatest `_own` in the past of its thread before it.

        That past is what any schedule may have to keep: forks, joins, signals, the order of each
        lock's holds, and the writes that were read. A wake-up's includes its notification.
        """
        x = self._execution
        of_thread, of_lock = [_NONE] * len(x.threads), [_NONE] * len(x.locks)
        of_variable, of_token = [_NONE] * len(x.variables), [_NONE] * (x.n_tokens + 1)
        found = []
        columns = (x.thread, x.op, holdings_of(x).target, x.token, self._own)
        for row in zip(*(column.tolist() for column in columns), strict=True):
            check_deadline()
            thread, op, target, token, own = row
            doubt = of_thread[thread]
            if token >= 0 and op in TAKES:
                doubt = max(doubt, of_token[token])
            found.append(doubt)
            doubt = max(doubt, own)
            if op == Op.READ:
                doubt = max(doubt, of_variable[target])
            elif op == Op.WRITE:
                of_variable[target] = doubt
            elif op in ACQUIRES or op in RELEASES:
                doubt = of_lock[target] = max(doubt, of_lock[target])
            elif op in GIVES:
                of_token[token] = doubt
            elif op == Op.FORK:
                of_thread[target] = max(doubt, of_thread[target])
            elif op == Op.JOIN:
                doubt = max(doubt, of_thread[target])
            of_thread[thread] = doubt
        return np.array(found, np.int64)
