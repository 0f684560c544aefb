"""Which requests hold their process, where no client's span shows that others wait.

    GET /export        ━━━━━━━━━━━━━━━━━━            no request begins meanwhile,
    others       ━━  ━━                  ━━   ━━     and those that were due begin at once
                                         ━━━

A *suspect* is a route whose long requests nearly all contain a stall. That is also true of any slow
route of a quiet server, so it blocks only if others are seen to wait. Either quick requests are
*frozen* for the stall, or a *burst* of requests begins after it that no client's habit explains.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Integers, Mask, distinct
from spanproof.rules.cases import number_rows
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.blocked_server.stalls import (
    MOVES,
    RESUMES,
    USUAL,
    Holds,
    Process,
    Stalls,
    find_between,
)
from spanproof.vocabulary.thresholds import MS

_NEARLY_ALL: Final = 0.7
_FEW: Final = 0.15
_BURST: Final = 1.5  # requests after a stall, on average: more than its own client's next one
_FACTOR: Final = 2  # by which two counts must differ to be unlike
_DUE_MIN: Final = 9  # if so many random arrivals are due, none comes once in 8,000 times
_OVERLAPS_MIN: Final = 3

_Victims = tuple[Integers, Integers, Integers]


def find_bursts(
    process: Process, stalls: Stalls, route: Int64, trace: Int64, is_untraced: Mask, n_min: int
) -> Iterator[Holds]:
    """Yield the holds of each route that blocks. The last arrays are by row of the process."""
    until, rows = stalls.until, rows_where(is_untraced)
    ticks = np.sort(np.append(process.start[rows], process.end[rows]))
    # Most processes are done here: after their stalls, nothing moves but the slow request itself.
    soon = np.searchsorted(ticks, until + process.least // RESUMES, "right")
    wakes_others = soon - np.searchsorted(ticks, until) > 1
    if np.count_nonzero(wakes_others) < n_min:
        return
    number, traffic = number_rows(route), None
    for holder, stall in _find_suspects(process, stalls, number, n_min):
        if np.count_nonzero(wakes_others[stall]) < holder.size / 2:
            continue
        traffic = traffic or _Traffic(process, number, trace, is_untraced)
        since, until = stalls.since[stall], stalls.until[stall]
        for find in (traffic.find_frozen, traffic.find_late):
            hold, victim, lost = find(holder, since, until)
            if distinct(holder[hold]).size >= max(n_min, holder.size / 2):
                yield Holds(holder[hold], victim, lost, (until - since)[hold])


def _find_suspects(
    process: Process, stalls: Stalls, route: Int32, n_min: int
) -> Iterator[tuple[Int32, Integers]]:
    """For each suspect: its requests that hold, and the place of each one's stall."""
    stall, pause = find_between(stalls.ends, stalls.until, stalls.until + process.least // RESUMES)
    # A request may wait for another of its route before it holds the process itself.
    fills = 3 * (stalls.until - stalls.since)[stall] >= (stalls.ends - stalls.begins)[pause]
    stall, pause = stall[fills], pause[fills]
    holder, entries = stalls.owner[pause], process.entries
    lead = stalls.since[stall] - stalls.begins[pause]
    n_holding, n_leading, n_long, n_all = (
        np.bincount(route[distinct(requests)], minlength=route.max() + 1)
        for requests in (holder, holder[lead <= process.least // MOVES], stalls.owner, entries)
    )
    # A timer stalls whichever requests are open, and does not wait for one of them to move.
    is_suspect = (n_holding >= _NEARLY_ALL * n_all) | (n_leading >= USUAL * n_all)
    is_suspect &= n_holding >= np.maximum(n_min, _NEARLY_ALL * n_long)
    # Each stall goes to the route that is in a stall most regularly, then to the first to move.
    share = (n_holding / n_all.clip(1))[route[holder]]
    order = np.lexsort((lead, stalls.ends[pause], -share, stall))
    order = order[np.diff(stall[order], prepend=-1) != 0]
    order = order[is_suspect[route[holder[order]]]]
    routes = Groups.by(order, route[holder[order]])
    for own in map(routes.members, range(len(routes))):
        if own.size >= max(n_min, n_holding[route[holder[own[0]]]] / 2):
            yield holder[own], stall[own]


class _Traffic:
    """The requests of a process, by start.

    Its methods take a suspect's holds, and return for each victim (its hold, its row, time lost).
    """

    def __init__(self, process: Process, route: Int32, trace: Int64, is_untraced: Mask) -> None:
        rows = process.entries
        self._rows = rows = rows[np.lexsort((process.end[rows], process.start[rows]))]
        self._start, self._end, self._route = process.start[rows], process.end[rows], route[rows]
        self._trace, self._is_untraced = trace, is_untraced
        self._soon = process.least // RESUMES

    @cached_property
    def _usual_ns(self) -> Float64:
        """The median duration of each request's route."""
        routes, usual = (
            Groups.by(np.arange(self._rows.size), self._route),
            np.empty(self._rows.size),
        )
        usual[routes.rows] = routes.median((self._end - self._start)[routes.rows])[routes.number]
        return usual

    def find_frozen(self, holder: Int32, since: Int64, until: Int64) -> _Victims:
        """Requests that are usually much shorter than the stall, and last through it."""
        hold, at = self._find_others(self._end, holder, until, self._soon)
        length = (until - since)[hold]
        is_frozen = self._start[at] <= since[hold]
        # Slow requests of one route that end together may share a result, as after a cache miss.
        is_frozen &= self._route[at] != self._route[self._rows == holder[0]]
        if is_frozen.any():
            is_frozen &= _FACTOR * self._usual_ns[at] <= length
        return hold[is_frozen], self._rows[at[is_frozen]], length[is_frozen]

    def find_late(self, holder: Int32, since: Int64, until: Int64) -> _Victims:
        """Requests of the bursts. Each came at some time in the stall, and so lost about half."""
        length, is_holder = until - since, np.isin(self._rows, holder)
        # A short window sets a burst apart in dense traffic; a slow server needs a longer one.
        for window in (self._soon // 4, self._soon):
            hold, at = self._find_others(self._start, holder, until, window)
            is_usual = ~mask_of(at, is_holder.size) & ~is_holder
            sizes = np.bincount(hold, minlength=holder.size)
            if not self._are_bursts(sizes, is_usual, window):
                continue
            n_due = self._count_due(is_holder, is_usual, at, length)
            if n_due and self._are_independent(is_usual, sizes, length.sum() / n_due, n_due):
                return hold, self._rows[at], length[hold] // 2
        return holder[:0], holder[:0], length[:0]

    def _find_others(
        self, times: Int64, holder: Int32, until: Int64, window: int
    ) -> tuple[Integers, Integers]:
        hold, at = find_between(times, until, until + window)
        rows = self._rows[at]
        is_other = self._is_untraced[rows] & (self._trace[rows] != self._trace[holder[hold]])
        return hold[is_other], at[is_other]

    def _are_bursts(self, sizes: Integers, is_usual: Mask, window: int) -> bool:
        """Whether more requests begin after a hold than after any other answer."""
        start, end = self._start, self._end
        if sizes.mean() < _BURST or not is_usual.any():
            return False
        low, high = (np.searchsorted(start, end[is_usual] + by, "right") for by in (0, window))
        return bool(sizes.mean() >= 1 + _FACTOR * (high - low).mean())

    def _count_due(self, is_holder: Mask, is_usual: Mask, late: Integers, length: Int64) -> float:
        """The requests that were due in the stalls, or 0 unless the bursts are those, held back.

        Rates are taken just before the holds, since a page's second wave would raise them after.
        """
        start, end, route = self._start, self._end, self._route
        begun = start[is_holder]
        free = begun - np.append(start[0], end[is_holder][:-1])
        reach = np.minimum(free.clip(0) * 2 // 3, int(5 * length.mean()))
        earlier = find_between(start, begun - reach, begun)[1]
        n_due = np.count_nonzero(is_usual[earlier]) * (length.sum() / max(reach.sum(), 1))
        # What a page fetches is seldom asked for otherwise.
        after = find_between(start, end[is_holder], end[is_holder] + self._soon)[1]
        n_usual, n_late = (
            np.bincount(route[at], minlength=route.max() + 1)
            for at in (is_usual & ~mask_of(after, start.size), late[~is_holder[late]])
        )
        due = n_due * n_usual / max(int(n_usual.sum()), 1)
        n_explained = np.minimum(n_late, _FACTOR * due).sum()
        # Chance leaves some slow requests undisturbed, so the route's other requests count too.
        own = (route == route[is_holder][0]) & (end - start >= self._soon * RESUMES)
        margin = self._soon // 4
        n_served = find_between(start, start[own] + margin, end[own] - margin)[1].size
        is_held_back = n_explained >= _NEARLY_ALL * n_late.sum() and n_served <= _FEW * late.size
        return float(n_due) if is_held_back and n_due >= _DUE_MIN else 0

    def _are_independent(self, is_usual: Mask, sizes: Integers, gap: float, n_due: float) -> bool:
        """Whether the clients do not wait for each other. `gap` is the time between requests."""
        start, end = self._start[is_usual], self._end[is_usual]
        # They then begin in the middle of other requests, well after any start or end.
        apart, ticks = (
            max(min(self._soon / 10, gap / 2), MS),
            np.sort([self._start, self._end], None),
        )
        is_alone = start - ticks[np.searchsorted(ticks, start, "right") - 2] >= apart
        busy_until = np.append(start[0], np.maximum.accumulate(end)[:-1])
        if np.count_nonzero(is_alone & (start + MS < busy_until)) >= _OVERLAPS_MIN:
            return True
        # Requests may be too short to show that. At a steady pace, a burst is just what was due.
        # That is also true of one client that catches up, but its requests never overlap.
        gaps = np.diff(start, prepend=0)
        if np.mean(abs(gaps - np.median(gaps)) <= _FEW * np.median(gaps)) >= 1 / 2:
            n_overlaps = np.count_nonzero(self._start[1:] + MS < self._end[:-1])
            return bool(
                n_overlaps >= _OVERLAPS_MIN and abs(sizes.sum() - n_due) <= 2 * _FEW * n_due
            )
        # Random arrivals make bursts whose variance is their mean; a page fetches the same again.
        end = np.minimum(end, start + self._usual_ns[is_usual].astype(np.int64))
        n_expected = (end - np.maximum(start, busy_until) - apart).clip(0).sum() / gap
        sizes = sizes[sizes > 0]
        return bool(n_expected < _FACTOR * _OVERLAPS_MIN and 3 * sizes.var() >= sizes.mean())
