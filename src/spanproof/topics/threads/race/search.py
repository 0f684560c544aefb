"""Runs the race detectors on the locations that no lock guards, and chooses what to report.

1. Locksets: one pass discards every location that has a lock common to all its accesses.
2. Vector clocks with epochs (FastTrack) find unordered accesses. A thread that starts after another
   was joined reuses its slot, so thousands of short tasks need only a few slots.
3. Where that found a race, the clocks run again with each read ordered after the write that it saw
   (schedulable happens-before).
4. Sync-preserving races: reaching an access requires the events whose effects were read, joined or
   taken, and the rest of a critical section if a later one on its lock is required too. If this set
   excludes the other access, the two can collide.
5. Independent code replays each schedule. A schedule that does not run is not reported.
6. The races of correct double-checked locking become a note (double_checked.py).

Sources: Savage et al. 1997 (Eraser); O'Callahan & Choi 2003; Flanagan & Freund 2009 (FastTrack);
Mathur, Kini & Viswanathan 2018; Mathur, Pavlogiannis & Viswanathan 2020 and 2021.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.certainty import Certainty
from spanproof.topics.threads.race.double_checked import DoubleChecks
from spanproof.topics.threads.race.exact import exhausted
from spanproof.topics.threads.race.happens_before import Clocks, Pairs, Room
from spanproof.topics.threads.race.lines import lines
from spanproof.topics.threads.race.locksets import share_a_lock
from spanproof.topics.threads.race.sync_preserving import CELLS_MAX, Meetings

SEARCHED_MAX: Final = 2**27  # accesses times lines: about ten seconds


class Races(NamedTuple):
    """Of one code: racy events, the earlier access of each, and how many events each stands for."""

    code: str
    event: Integers
    earlier: Integers
    times: Integers


class Search:
    """`found`: what each code's detector says, the strongest code first.

    `withheld`: some accesses seem to race, but what is not recorded may have ordered them.
    """

    def __init__(
        self,
        execution: Execution,
        where: Room,
        ends: Int32,
        bare: Int32,
        *,
        exact: int,
        whole: bool,
    ) -> None:
        """`ends`: of each acquisition (execution/sections.py). `bare`: −1 for each location that a
        lock guards. `exact`: events of a window to exhaust, or 0. `whole`: search without a
        budget, and exhaust windows for events with a race as well."""
        self._execution, self._width, self._bare = execution, where.width, bare
        asked = np.flatnonzero(bare >= 0)
        self._clocks = Clocks(execution, where)
        self._certainty, self.withheld = Certainty(execution), False
        plain = self._clocks.happens_before(asked)
        schedulable = self._certain(self._clocks.schedulable(plain))
        searched = asked if whole else self._affordable(asked, schedulable)
        self.lacking = ""
        if searched.size < asked.size:
            self.lacking = (
                f"{searched.size:,} of {asked.size:,} locations without a common lock were searched"
                " for sync-preserving races; spanproof check --all searches the rest"
            )
        self.laid = lines(execution, where, ends)
        self._meetings = Meetings(execution, where, self.laid)
        meetings = self._certain(self._meetings.of(searched), reordered=True)
        known = [] if whole else [*schedulable.event.tolist(), *meetings.event.tolist()]
        self.exhausted = exhausted(execution, self.laid, bare, exact, known)
        self.found: dict[str, Pairs] = {
            "race.schedulable": schedulable,
            "race.sync_preserving": meetings,
            "race.predictable": self._certain(self.exhausted.pairs, reordered=True),
            "race.happens_before": self._certain(plain),
        }
        self._checked: Integers = np.empty(0, np.int64)  # the double-checked locations
        self._has_race = np.zeros(bare.size, bool)  # by location
        self._later: dict[str, set[int]] = {}  # by code, the events that revision 3 adds
        for pairs in self.found.values():
            self._has_race[execution.object[pairs.event]] = True
        if execution.python.any() and self._has_race.any():
            self._set_apart(DoubleChecks(execution, where, self.laid, ends))

    def _set_apart(self, checks: DoubleChecks) -> None:
        """Move the races of double-checked variables to a code of their own, one for each."""
        object_, racy = self._execution.object, np.flatnonzero(self._has_race)
        proven = [pairs for code, pairs in self.found.items() if code != "race.happens_before"]
        accesses = np.concatenate([side for pairs in proven for side in pairs])
        is_checked, is_completed = checks.find(racy[self._execution.python[racy]], accesses)
        if is_completed.any():
            self._note_later(racy, is_checked | is_completed)
        if not is_checked.any():
            return
        event, earlier = (np.concatenate(side) for side in zip(*self.found.values(), strict=True))
        moved = np.flatnonzero(is_checked[object_[event]])
        first = moved[np.unique(checks.variable[object_[event[moved]]], return_index=True)[1]]
        first = first[np.argsort(event[first])]
        # What was written before such a variable was set is ordered for a thread that saw it set.
        self._checked = np.flatnonzero(is_checked)
        ordered = self._clocks.after_reads(racy, self._checked)
        self.found["race.happens_before"] = self._certain(ordered)
        for code, pairs in self.found.items():
            self.found[code] = Pairs(*(side[~is_checked[object_[pairs.event]]] for side in pairs))
        self.found["race.double_checked"] = Pairs(event[first], earlier[first])

    def _note_later(self, racy: Integers, was_checked: Mask) -> None:
        """Revision 2 also set apart a variable whose value is completed after it was stored."""
        for code, pairs in self.found.items():
            is_later = was_checked[self._execution.object[pairs.event]]
            if code == "race.happens_before":
                former = self._clocks.after_reads(racy, np.flatnonzero(was_checked))
                is_later |= ~np.isin(pairs.event, former.event)
            self._later[code] = set(pairs.event[is_later].tolist())

    def find_revision(self, code: str, event: int) -> int:
        """Return the first revision of the rule that is sure to search out this race."""
        return 3 if event in self._later.get(code, ()) else 1

    def _certain(self, pairs: Pairs, *, reordered: bool = False) -> Pairs:
        """Those that nothing missing can have ordered."""
        check_deadline()
        kept = self._certainty.unordered(pairs.earlier, pairs.event, reordered=reordered)
        self.withheld |= not kept.all()
        return Pairs(pairs.event[kept], pairs.earlier[kept])

    def every(self) -> list[Races]:
        """All racy events, under each code that finds them."""
        return [
            Races(code, *pairs, np.ones_like(pairs.event)) for code, pairs in self.found.items()
        ]

    def strongest(self) -> list[Races]:
        """The first race of each location and pair of places, under the first code to find it."""
        object_, place = self._execution.object, self._execution.place
        told, kinds, races = np.empty(0, np.int64), np.empty((0, 3), np.int32), []
        for code, pairs in self.found.items():
            new = ~np.isin(pairs.event, told)
            event, earlier = pairs.event[new], pairs.earlier[new]
            told = np.concatenate([told, event])
            places = np.sort(np.stack([place[event], place[earlier]], axis=1), axis=1)
            n_known = len(kinds)
            kind = np.concatenate([kinds, np.column_stack([object_[event], places])])
            kinds, first, times = np.unique(kind, axis=0, return_index=True, return_counts=True)
            order = np.argsort(first)
            order = order[first[order] >= n_known]
            some = first[order] - n_known
            races.append(Races(code, event[some], earlier[some], times[order]))
        return races

    def hints(self) -> Races:
        """The first pair of each location that has neither a common lock nor a race, if only the
        order of locks keeps it apart (O'Callahan & Choi 2003, Hybrid Dynamic Data Race Detection).
        """
        object_, asked = self._execution.object, (self._bare >= 0) & ~self._has_race
        if not asked.any():
            return Races("race.lockset", *(np.empty(0, np.int64),) * 3)
        event, earlier = self._clocks.without_locks(np.flatnonzero(asked), self._checked)
        hinted = event >= self._bare[object_[event]]  # not while there was a common lock
        hinted[hinted] = ~share_a_lock(self._execution, event[hinted], earlier[hinted])
        hinted[hinted] = self._certainty.unordered(earlier[hinted], event[hinted], reordered=True)
        event, earlier = event[hinted], earlier[hinted]
        _locations, first, times = np.unique(object_[event], return_index=True, return_counts=True)
        order = np.argsort(first)
        some = first[order]
        return Races("race.lockset", event[some], earlier[some], times[order])

    def schedules(self, pairs: Integers) -> Iterator[tuple[Int32, bool]]:
        """For each (later, earlier) access how far each line goes, and whether that runs."""
        step = max(CELLS_MAX // self._width, 1)
        for begin in range(0, len(pairs), step):
            check_deadline()
            until, runs = self._meetings.schedules(pairs[begin : begin + step])
            yield from zip(until, runs.tolist(), strict=True)

    def _affordable(self, asked: Integers, raced: Pairs) -> Integers:
        """Locations within the budget: those without a race so far first, then as they came."""
        op, object_ = self._execution.op, self._execution.object
        n = len(self._execution.variables)
        sizes = np.bincount(object_[op <= Op.WRITE], minlength=n) * self._width
        late = np.zeros(n, bool)
        late[object_[raced.event]] = True
        order = asked[np.argsort(late[asked], kind="stable")]
        return order[np.cumsum(sizes[order]) <= SEARCHED_MAX]
