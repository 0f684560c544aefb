"""Which requests *hold* their process, as the times of its spans show.

In a *stall*, no span of the process starts or ends. A *pause* is the same within one request. An
*arrival* is a request whose call lost much time outside the SERVER span. A request holds if:

- it has no open call in a stall and moves when that ends, before any other such request, and the
  others' calls end then too;
- it is the only open request, and an arrival starts when it ends; or
- its pause is just a stall, and an arrival starts when that ends.

A timer or a busy machine stalls any request. So holds must be usual for their route, or else pass
one of the first two tests and account for most stalls.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, distinct, join_ranges
from spanproof.rules.cases import number_rows
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.thresholds import MS

MOVES: Final = 20  # a request moves within this fraction of `least` after a stall: 5 ms
RESUMES: Final = 2  # and those that waited for it within this one: 50 ms
USUAL: Final = 0.25  # of a route's requests
_MOST: Final = 2 / 3  # of the stalls that hold up a request


class Holds(NamedTuple):
    """By victim: the request that holds, the span that waits, the time lost, the time held."""

    holder: Integers
    victim: Integers
    lost_ns: Integers
    held_ns: Integers


class Process(NamedTuple):
    """The columns of one stretch, and `blocked-ms` in nanoseconds."""

    start: Int64
    end: Int64
    request: Int32  # the row of its entry, if that is served and no long poll; else −1
    is_call: Mask
    lost_ns: Int64  # of an arrival; else 0
    least: int

    @property
    def entries(self) -> Int32:
        return rows_where(self.request == np.arange(self.request.size))


def find_holds(process: Process, stalls: Stalls, route: Int64, n_min: int) -> Holds:
    """Those of the routes that hold often enough."""
    number = number_rows(route)
    by_calls, not_resumed = stalls.find_resumed()
    by_ends, not_ended = _find_queued(process)
    sure, by_stalls = join_holds(by_calls, by_ends), stalls.find_arrivals()
    n_sure, n_against, n_stalls, n_all = (
        np.bincount(number[distinct(requests)], minlength=number.size)
        for requests in (
            sure.holder,
            np.append(not_resumed, not_ended),
            by_stalls.holder,
            process.entries,
        )
    )
    is_no_chance = n_sure >= np.minimum(USUAL * n_all, _MOST * stalls.count_harmful())
    blocks = (n_sure >= np.maximum(n_min, n_against)) & is_no_chance
    blocks |= n_stalls >= np.maximum(n_min, USUAL * n_all)
    every = join_holds(sure, by_stalls)
    places = rows_where(blocks[number[every.holder]])
    # An arrival waits once, however many tests find it.
    keys = every.victim[places], np.where(process.is_call[every.victim], every.holder, -1)[places]
    return Holds(*(column[Groups.by(places, *keys).first] for column in every))


def join_holds(*holds: Holds) -> Holds:
    return Holds(*map(np.concatenate, zip(*holds, strict=True)))


class Stalls:
    """The stalls of a process, and the pauses of its requests."""

    def __init__(self, process: Process) -> None:
        self._process, least = process, process.least
        ticks = np.sort(np.append(process.start, process.end))
        at = rows_where(np.diff(ticks) >= least)
        self.since, self.until = ticks[at], ticks[at + 1]
        entries = process.entries
        long = entries[process.end[entries] - process.start[entries] >= least]
        rows = rows_where(mask_of(long, process.start.size + 1)[process.request] & bool(at.size))
        owner, time = (
            np.tile(process.request[rows], 2),
            np.append(process.start[rows], process.end[rows]),
        )
        step = np.append(process.is_call[rows], -process.is_call[rows].astype(np.int64))
        order = np.lexsort((time, owner))
        owner, time, n_calls = owner[order], time[order], np.cumsum(step[order], dtype=np.int64)
        at = rows_where((np.diff(time) >= least) & (np.diff(owner) == 0))
        at = at[(time[at] >= process.start[owner[at]]) & (time[at + 1] <= process.end[owner[at]])]
        self.owner, self.begins, self.ends = owner[at], time[at], time[at + 1]
        self.has_call = n_calls[at] > 0
        self.calls = rows[
            process.is_call[rows] & (process.end[rows] - process.start[rows] >= least)
        ]

    def find_resumed(self) -> tuple[Holds, Int32]:
        """(the holds in which the others' calls end with the stall, the requests that fail)."""
        process, free = self._process, rows_where(~self.has_call)
        n_working, pause = _find_open(self.begins[free], self.ends[free], self.since)
        # Of several without a call, the one that held the process moves first.
        at, first = find_between(self.ends[free], self.until, self.until)
        is_first = (np.bincount(at, minlength=pause.size) == 1) & (n_working > 1)
        pause[at[is_first[at]]] = first[is_first[at]]
        stalls = rows_where((n_working == 1) | is_first)
        pause = free[pause[stalls]]
        moves = self.ends[pause] - self.until[stalls] <= process.least // MOVES
        stalls, holder = stalls[moves], self.owner[pause[moves]]
        since, until = self.since[stalls], self.until[stalls]
        n_open = _find_open(process.start[self.calls], process.end[self.calls], since)[0]
        hold, call = find_between(process.end[self.calls], until, until + process.least // RESUMES)
        is_met = np.bincount(hold, minlength=stalls.size) == n_open
        hold, call, time = hold[is_met[hold]], call[is_met[hold]], until - since
        return Holds(holder[hold], self.calls[call], time[hold], time[hold]), holder[~is_met]

    def count_harmful(self) -> int:
        """The stalls after which an arrival starts, or several requests all go on together."""
        process, soon = self._process, self.until + self._process.least // RESUMES
        arrivals = find_between(process.start[process.lost_ns > 0], self.until, soon)[0]
        n_open = _find_open(self.begins, self.ends, self.since)[0]
        n_moved = np.bincount(find_between(self.ends, self.until, soon)[0], minlength=soon.size)
        is_harmful = mask_of(arrivals, soon.size) | ((n_open > 1) & (n_moved == n_open))
        return int(np.count_nonzero(is_harmful))

    def find_arrivals(self) -> Holds:
        """The holds in which a pause is just a stall, and arrivals start after it."""
        process, arrivals = self._process, rows_where(self._process.lost_ns > 0)
        stall = np.searchsorted(self.since, self.begins).clip(max=max(self.since.size - 1, 0))
        pauses = rows_where(
            (abs(self.since[stall] - self.begins) <= MS)
            & (abs(self.ends - self.until[stall]) <= MS)
        )
        pauses = pauses[np.bincount(stall[pauses])[stall[pauses]] == 1]
        since, until = self.since[stall[pauses]], self.until[stall[pauses]]
        hold, at = find_between(process.start[arrivals], until, until + process.least // RESUMES)
        victim = arrivals[at]
        return Holds(
            self.owner[pauses[hold]], victim, process.lost_ns[victim], (until - since)[hold]
        )


def _find_queued(process: Process) -> tuple[Holds, Int32]:
    """(the holds in which an arrival starts as the only request ends, the requests that fail)."""
    start, end, entries = process.start, process.end, process.entries
    victim = rows_where(process.lost_ns > 0)
    slack = np.minimum(process.least // RESUMES, process.lost_ns[victim] // 5)
    n_open, at = _find_open(start[entries], end[entries], start[victim] - slack)
    victim, slack, holder = victim[n_open == 1], slack[n_open == 1], entries[at[n_open == 1]]
    time = end[holder] - start[holder]
    is_long, is_met = time >= process.least, end[holder] <= start[victim] + slack
    found = (column[is_long & is_met] for column in (holder, victim, process.lost_ns[victim], time))
    return Holds(*found), holder[is_long & ~is_met]


def _find_open(start: Int64, end: Int64, moments: Int64) -> tuple[Integers, Integers]:
    """For each moment: (how many of these periods are open just after it; if one is, its place)."""
    counts, sums = [], []
    for times in (start, end):
        order = np.argsort(times, kind="stable")
        counts.append(np.searchsorted(times[order], moments, "right"))
        sums.append(np.append(0, np.cumsum(order))[counts[-1]])
    return counts[0] - counts[1], sums[0] - sums[1]


def find_between(times: Int64, low: Int64, high: Int64) -> tuple[Integers, Integers]:
    """(places among the bounds, places among the times), for each time within each pair."""
    order = np.argsort(times, kind="stable")
    first, last = np.searchsorted(times[order], low), np.searchsorted(times[order], high, "right")
    n = last - first
    return np.repeat(np.arange(n.size), n), order[join_ranges(first, n)]
