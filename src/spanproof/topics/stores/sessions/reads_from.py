"""Which write a read saw, where several wrote the same value.

Decides by trial: the latest one that had begun, then any other, reads one after the other, given
up as soon as those settled so far violate the level. Exponential at worst: it counts how many
accesses it has looked at.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import chain
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.findings import Verdict
from spanproof.history.operations import NOTHING
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, NO_READ, Accesses
from spanproof.topics.stores.sessions.budget import Purse
from spanproof.topics.stores.sessions.reads_writes import ReadsWrites, Sources, sources
from spanproof.topics.stores.sessions.result import Shown, lacking

Judge = Callable[[Accesses, Budget], Shown]
TRIED: Final = "trying each possible writer"
TWICE: Final = (
    "values were written twice, so it is unknown which write was read; "
    "help: write each value once, or raise consistency --budget"
)
COST: Final = 2_000  # of a judgement beside its accesses, in steps


@dataclass(frozen=True, slots=True)
class EachRead:
    """A judge whose verdict on one read does not depend on which writes the others saw.

    `may_see`: whether it allows each of some reads to have seen that write, or INITIAL.
    """

    judge: Judge
    may_see: Callable[[Accesses, Integers, Integers], Mask]

    def __call__(self, a: Accesses, budget: Budget) -> Shown:
        return self.judge(a, budget)


def accesses(told: ReadsWrites, source: Int64, invoke: Int64) -> Accesses:
    """With one write a read; unknown writes that nobody read had no effect."""
    if told.open.any():
        kept = ~told.open
        needed = np.flatnonzero(kept)
        while needed.size:
            needed = np.unique(source[needed])
            needed = needed[needed >= 0]
            needed = needed[~kept[needed]]
            kept[needed] = True
        place = np.cumsum(kept) - 1
        source = source[kept]
        source = np.where(source >= 0, place[np.maximum(source, 0)], source)
        told = told.keep(kept)
    return _all_accesses(told, source, invoke)


def _all_accesses(told: ReadsWrites, source: Int64, invoke: Int64) -> Accesses:
    return Accesses(
        told.row,
        told.session,
        told.session,
        told.key,
        source.astype(np.int32),
        (told.put != NOTHING).astype(np.uint8),
        told.open,
        invoke,
    )


def choices(told: ReadsWrites, found: Sources, invoke: Int64) -> dict[int, list[int]]:
    """Reads that may have seen several writes, with those, the likeliest first."""
    several = np.flatnonzero(found.many + found.initial > 1)
    time = invoke[told.row]
    chosen = {}
    for read in several[np.argsort(time[several], kind="stable")].tolist():
        first = int(found.first[read])
        writes = found.writes[first : first + int(found.many[read])]
        late = time[writes] > time[read]
        order = np.lexsort((np.where(late, time[writes], -time[writes]), late))
        options = [w for w in writes[order].tolist() if w != read]
        if found.initial[read]:
            options.insert(int((~late).sum()), INITIAL)
        chosen[read] = options
    return chosen


def only(found: Sources) -> Int64:
    """The write that each read saw where there is but one; else NO_READ."""
    source = np.full(found.many.size, NO_READ, np.int64)
    one = (found.many == 1) & ~found.initial
    source[one] = found.writes[found.first[one]]
    source[found.initial & (found.many == 0)] = INITIAL
    return source


class Case:
    """Accesses, and who may have written what they read: settled once, judged at many levels.

    `settled`: with the write that each read saw; None if that can only be tried.
    """

    def __init__(self, told: ReadsWrites, invoke: Int64) -> None:
        self.told, self._invoke = told, invoke
        found = sources(told)
        self._source, self._options = only(found), choices(told, found, invoke)
        self.settled = None if self._options else self._accesses()

    def judge(self, judge: Judge, budget: Budget) -> Shown:
        """What the judge says of the best choice, in rows of the history: a level holds if it does
        for one of them."""
        if self.settled is not None:
            return _judged(self.settled, judge, budget)
        reads = list(self._options)
        source = self._source.copy()
        source[reads] = [(*options, NO_READ)[0] for options in self._options.values()]
        if isinstance(judge, EachRead):
            self._prefer_allowed(source, judge)
        shown = _judged(self._accesses(source), judge, budget)
        if shown.verdict is not Verdict.HOLDS and not isinstance(judge, EachRead):
            shown = self._tried(judge, budget)
        return shown._replace(algorithm=f"{shown.algorithm}, {TRIED}")

    def _prefer_allowed(self, source: Int64, judge: EachRead) -> None:
        """Give each read in `source` the likeliest write that the judge allows, if there is one."""
        read = np.repeat(list(self._options), [len(each) for each in self._options.values()])
        write = np.fromiter(chain.from_iterable(self._options.values()), np.int64)
        allowed = judge.may_see(_all_accesses(self.told, source, self._invoke), read, write)
        reads, first = np.unique(read[allowed], return_index=True)
        source[reads] = write[allowed][first]

    def _tried(self, judge: Judge, budget: Budget) -> Shown:
        """One read after the other, as long as those settled so far do not violate the level."""
        source, options, reads = self._source.copy(), self._options, list(self._options)
        purse, tried = Purse(budget), [0]  # how many options of each read so far
        while tried:
            read = reads[len(tried) - 1]
            if tried[-1] == len(options[read]):
                source[read] = NO_READ
                tried.pop()
                continue
            source[read] = options[read][tried[-1]]
            tried[-1] += 1
            purse.pay(len(source) + COST)
            if purse.empty:
                return lacking("search", TWICE)
            shown = _judged(self._accesses(source), judge, budget)
            if shown.verdict is Verdict.UNKNOWN or (
                shown.verdict is Verdict.HOLDS and len(tried) == len(reads)
            ):
                return shown
            if shown.verdict is Verdict.HOLDS:
                tried.append(0)
        return Shown(Verdict.VIOLATED, "search", accused=self.told.row)

    def _accesses(self, source: Int64 | None = None) -> Accesses:
        return accesses(self.told, self._source if source is None else source, self._invoke)


def _judged(a: Accesses, judge: Judge, budget: Budget) -> Shown:
    shown = judge(a, budget)
    order = None if shown.order is None else a.row[shown.order]
    return shown._replace(order=order, accused=a.row[shown.accused])
