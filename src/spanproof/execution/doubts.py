"""Steps that may follow from something that is not recorded.

Decides which steps are `unsure`, by the counts of tasks and objects, and which waits are out of
date. Refuses to know what a judge makes of it.

What is missing can only add order. A lost operation that *gives* (a release, a signal, a fork, a
write) shows at whoever takes it: by a number that nothing recorded accounts for. One that *takes*
shows as a gap before its task's next step. One with no step after it orders nothing recorded.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.events import ACQUIRES, GIVES, RELEASES, Op
from spanproof.execution.losses import Losses
from spanproof.execution.numbering import dense, distinct
from spanproof.execution.records import Records
from spanproof.execution.steps import UNNUMBERED, Maker, Space, Steps
from spanproof.vocabulary import concurrency as names

_UNNUMBERED_MAX: Final = UNNUMBERED // 2  # below it, signals that stand for no number


def current(steps: Steps, losses: Losses) -> Steps:
    """All but those of waits without an end that may be over, their end being lost."""
    gaps = losses.gaps
    stale = gaps.waiting & (gaps.overtaken | (gaps.seq < 0)) & losses.of(np.arange(gaps.seq.size))
    return steps[~stale[steps["record"]]] if stale.any() else steps


class Doubts:
    """Marks steps, which are in program order, and notes the losses that show. O(n log n).

    `stretch`, int64[steps]: equal for steps of one task with nothing missing between them; 0
    before its first gap.
    """

    def __init__(
        self, records: Records, make: Maker, losses: Losses, steps: Steps, token: Int64
    ) -> None:
        self._records, self._make, self._losses, self._steps = records, make, losses, steps
        self._unsure, self._op, self._row = steps["unsure"], steps["op"], steps["record"]
        self._begins = np.diff(steps["task"], prepend=NONE) != 0
        self._after_signals(token)
        self._after_barriers()
        self._after_accesses()
        self._after_ends()
        self._after_starts()
        self._after_holds()
        if records.is_window:  # without numbers, nothing shows what lies outside
            self._unsure |= ~np.isin(steps["task"], steps["task"][steps["seq"] > 0])
        self.stretch = self._after_gaps()

    def _after_signals(self, token: Int64) -> None:
        """Whoever took a signal that nobody gave. Up to 0, they were there from the start."""
        steps, gives = self._steps, np.isin(self._op, GIVES) & (token >= 0)
        given = np.zeros(int(token.max(initial=0)) + 1, np.bool_)
        given[token[gives]] = True
        rows = np.flatnonzero((token >= 0) & ~given[token])
        rows = rows[(steps["signal"][rows] > 0) | (steps["signal"][rows] < _UNNUMBERED_MAX)]
        if not rows.size:
            return
        self._unsure[rows] = True
        # What was given before the first recorded signal may lie before the recording.
        gives &= steps["signal"] > 0
        objects, place = distinct(steps["object"])
        first = np.full(objects.size, np.iinfo(np.int64).max)
        np.minimum.at(first, place[gives], steps["signal"][gives])
        rows = rows[steps["signal"][rows] > first[place[rows]]]
        self._losses.note(self._row[rows], "the span that sent a signal or message is missing")

    def _after_barriers(self) -> None:
        """Whoever left a barrier with fewer recorded parties than it has."""
        records, make = self._records, self._make
        turn = records.numbers(names.LOCK_SEQ)
        passed = records.named(names.LOCK_ACQUIRE) & records.has(names.LOCK_KIND, "barrier")
        rows = np.flatnonzero(passed & (turn >= 0))
        if not rows.size:
            return
        barrier = make.objects.key(Space.SIGNAL, names.LOCK_ID, names.LOCK_NAME)
        together = dense(barrier[rows], turn[rows])
        rows = rows[np.bincount(together)[together] < records.numbers(names.LOCK_PERMITS)[rows]]
        self._unsure |= np.isin(self._row, rows) & (self._op == Op.TAKE)
        self._losses.note(rows, "a party of a barrier is missing")

    def _after_accesses(self) -> None:
        """An atomic access after a missing one, and whatever follows a read of a missing write."""
        records = self._records
        turn = records.numbers(names.MEMORY_SEQ)
        rows = np.flatnonzero(records.named(names.MEMORY_ACCESS) & (turn > 0))
        of = dense(self._make.objects.key(Space.LOCATION, names.MEMORY_LOCATION)[rows])
        if not skips(of, turn[rows]):
            return
        order = np.lexsort((turn[rows], of))
        rows, first = rows[order], np.diff(of[order], prepend=NONE) != 0
        skipped = np.where(first, turn[rows] > 1, np.diff(turn[rows], prepend=0) > 1)
        self._losses.note(rows[skipped & ~first], "accesses of a variable are missing")
        atomic, reads = (records.has(names.MEMORY_OP, op)[rows] for op in ("atomic", "read"))
        self._unsure |= np.isin(self._row, rows[atomic & _since(skipped, atomic, first)])
        unknown = rows[reads & _since(skipped, ~reads, first)]
        read = np.flatnonzero((np.isin(self._row, unknown) & (self._op == Op.READ))[:-1])
        self._unsure[read[~self._begins[read + 1]] + 1] = True

    def _after_ends(self) -> None:
        """Whoever joined a task whose end is missing: its last operations may be, too.

        That alone is no loss: an event loop may stop before it tells of an end, and other
        recorders may write none at all.
        """
        records, make, joined = self._records, self._make, self._steps["object"]
        joins, runs = np.flatnonzero(self._op == Op.JOIN), records.named(names.TASK_RUN)
        joins = joins[~np.isin(joined[joins], make.task[runs & ~make.open])]
        if not joins.size:
            return
        gaps, rows, who = self._losses.gaps, self._row[joins], joined[joins]
        lost = np.isin(who, gaps.task[gaps.missing > 0])
        self._losses.note(rows[lost], "the end of a task that was joined is missing")
        ours = runs & ((make.seq > 0) | (records.codes(names.ACTOR_ID) >= 0))
        unseen = ~np.isin(who, np.concatenate([gaps.task, make.task[runs]]))
        self._unsure[joins[self._losses.of(rows) | np.isin(who, make.task[ours]) | unseen]] = True

    def _after_starts(self) -> None:
        """The first step of an actor, or of any task beside losses, whose start is missing."""
        records, make = self._records, self._make
        first = np.flatnonzero(self._begins)
        task = self._steps["task"][first]
        actors = make.task[records.codes(names.ACTOR_ID) >= 0]
        forked = self._losses.of(self._row[first]) | np.isin(task, actors)
        unseen = ~np.isin(task, make.task[records.named(names.TASK_RUN)])
        self._unsure[first[forked & unseen]] = True

    def _after_holds(self) -> None:
        """The steps of tasks without numbers that acquired more than they released and do not
        wait: a missing release shows in nothing else."""
        loose = np.flatnonzero(self._steps["seq"] < 0)
        op, task = self._op[loose], dense(self._steps["task"][loose])
        held = np.bincount(task, np.isin(op, ACQUIRES).astype(int) - np.isin(op, RELEASES), 1)
        held[task[self._losses.gaps.waiting[self._row[loose]]]] = 0
        self._unsure[loose[held[task] > 0]] = True

    def _after_gaps(self) -> Int64:
        """Every step of a task's first operation after a gap; the stretches.

        Without numbers a gap may be anywhere, once it is known that there is one.
        """
        steps, gaps, make = self._steps, self._losses.gaps, self._make
        if not gaps.missing.any() and not self._losses.lossy.any():
            return np.zeros(steps.size, np.int64)
        seq = np.where(make.open[self._row] & (steps["seq"] < 0), gaps.seq[self._row], steps["seq"])
        numbered = np.flatnonzero(seq > 0)
        stretch = gaps.stretch(steps["task"][numbered], seq[numbered])
        numbered, stretch = numbered[stretch >= 0], stretch[stretch >= 0]
        broken = (gaps.missing > 0) | ~gaps.first
        after = numbered[(np.diff(stretch, prepend=NONE) != 0) & broken[stretch]]
        loose = np.unique(steps["task"][(seq < 0) & self._losses.of(self._row)])
        blind = np.isin(steps["task"], loose)
        breaks = blind & (np.diff(self._row, prepend=NONE) != 0)
        breaks[after] = True
        operation = np.cumsum(self._begins | (np.diff(seq, prepend=NONE) != 0))
        self._unsure |= blind | np.isin(operation, operation[after])
        began = np.maximum.accumulate(np.where(breaks | self._begins, np.arange(steps.size), 0))
        return np.where(breaks[began], began + 1, 0)


def skips(chain: Int64, turn: Int64) -> bool:
    """Whether any of these chains, numbered densely, lacks a turn from 1 to its last. O(n)."""
    last = np.zeros(int(chain.max(initial=0)) + 1, np.int64)
    np.maximum.at(last, chain, turn)
    return bool((np.bincount(chain, minlength=1) < last).any())


def _since(skipped: Mask, renews: Mask, first: Mask) -> Mask:
    """Of entries in chains that begin at `first`: was one skipped since the last that renews?"""
    at = np.arange(skipped.size)
    fresh = first | np.roll(renews, 1)
    last_skipped = np.maximum.accumulate(np.where(skipped, at, NONE))
    return last_skipped >= np.maximum.accumulate(np.where(fresh, at, 0))
