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

from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, distinct
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_long_polls
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import (
    Columns,
    Sent,
    Steps,
    collect,
    keep_first,
    reduce_groups,
    scatter,
)
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, add_tallies, merge_tallies
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("blocked-ms", 100.0, "time for which a request holds its process", 1)
HOLDS: Final = Threshold("blocked-requests", 3, "requests of one route that do so", 1)

_MOVES: Final = 20  # a request moves within this fraction of TIME after a stall: 5 ms
_RESUMES: Final = 2  # and those that waited for it within this one: 50 ms
_USUAL: Final = 0.25  # of a route's requests
_MOST: Final = 2 / 3  # of the stalls that hold up a request
_LONG, _WAITS = 1, 2  # the classes of a survey: long requests; long calls and arrivals


class _Holds(NamedTuple):
    """By victim: the request that holds, the span that waits, the time lost, the time held."""

    holder: Integers
    victim: Integers
    lost_ns: Integers
    held_ns: Integers


class _Process(NamedTuple):
    """The columns of one stretch, and TIME in nanoseconds."""

    start: Int64
    end: Int64
    request: Int32  # the row of its entry, if that is served and no long poll; else −1
    is_call: Mask
    lost_ns: Int64  # of an arrival; else 0
    least: int

    @property
    def entries(self) -> Int32:
        return rows_where(self.request == np.arange(self.request.size))


def search_holds() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service, route and the victims' operation. A case is a request that holds."""
    least = yield from collect(_read_time, keep_first)
    members = partial(_find_members, least=least)
    stretches = yield from survey_groups(members, _have_long_requests)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_spans, stretches, members))
    found = yield from reduce_groups(rows, partial(_tally_all, stretches.limits), merge_tallies)
    return (yield from describe_cases(found, _describe_holder, (1, _describe_victim))), {}


def _read_time(part: Recording) -> int:
    return int(part.thresholds[TIME] * MS)


def _measure_losses(requests: Requests, least: int) -> Int64:
    """By row: for an arrival, the time that its call spent outside it."""
    servers, lost = requests.only_servers, np.zeros(len(requests), np.int64)
    callers = requests.parent[servers]
    lost[servers] = requests.duration[callers] - requests.duration[servers]
    lost[servers] -= requests.connecting_ns[callers]
    return lost * (lost >= least)


def _find_members(requests: Requests, least: int) -> Members:
    rows, is_long = rows_where(requests.ordinary), requests.duration >= least
    waits = (is_long & requests.is_call) | (requests.remember(_measure_losses, least) > 0)
    role = ((is_long & requests.is_served) * np.int8(_LONG) | waits * np.int8(_WAITS))[rows]

    def survey(some: Int32) -> Columns:
        group = hash_columns(requests.hashes.of_processes(some))
        return {"group": group, "role": role[np.searchsorted(rows, some)]}

    return Members.of(rows, number_keys(requests.process[rows], role), requests.start, survey)


def _have_long_requests(processes: Groups, classes: Columns, limits: Thresholds) -> Mask:
    n, role = classes["n"][processes.rows], classes["role"][processes.rows]
    n_long, n_waits = (processes.sum(n * (role & bit > 0)) for bit in (_LONG, _WAITS))
    return np.asarray(np.minimum(n_long, n_waits) >= limits[HOLDS])


def _send_spans(stretches: Stretches, find_members: partial[Members], part: Recording) -> Sent:
    requests, least = part.requests, _read_time(part)
    members, stretch = stretches.select(requests.remember(find_members))
    rows, hashes = members.rows, requests.hashes
    served = rows[requests.is_served[rows] & (requests.local_parent[rows] < 0)]
    # A proxy runs no code that could block. If calls wait for it, their caller has one connection.
    served = served[
        (requests.attributes.http_status[served] != WEBSOCKET) & ~requests.is_call[served]
    ]
    served = served[~are_long_polls(requests, served)]
    route, entry = np.full(len(requests), -1, np.int64), requests.entry[rows]
    route[served] = hash_columns(
        hashes.of_services(served), hashes.of_texts(name_requests(requests, served))
    )
    columns = identify_spans(requests, rows) | {
        "stretch": stretch,
        "start": requests.start[rows],
        "end": requests.end[rows],
        "entry": requests.positions[entry],
        "route": route[entry],
        "name": hashes.of_texts(requests.masked_name.take(rows)),
        "is_call": (requests.of_kind(SpanKind.CLIENT) | requests.is_call)[rows],
        "lost_ns": requests.remember(_measure_losses, least)[rows],
    }
    return Sent(stretch, columns)


def _tally_all(limits: Thresholds, rows: Columns) -> Tally:
    stretches = group_rows(rows["stretch"])
    stretches = stretches.sort(rows["position"], rows["position"], rows["position"])
    each = (take_rows(rows, stretches.members(nth)) for nth in range(len(stretches)))
    return add_tallies(_tally_stretch(limits, own) for own in each)


def _tally_stretch(limits: Thresholds, rows: Columns) -> Tally:
    position, route = rows["position"], rows["route"]
    entry = np.searchsorted(position, rows["entry"]).clip(max=position.size - 1)
    request = np.where((position[entry] == rows["entry"]) & (route >= 0), entry, -1)
    # If every request loses that much, its callers are only far away.
    is_far = (rows["lost_ns"][request == np.arange(request.size)] > 0).all()
    process = _Process(
        rows["start"],
        rows["end"],
        request.astype(np.int32),
        rows["is_call"],
        rows["lost_ns"] * ((request >= 0) & ~is_far),
        int(limits[TIME] * MS),
    )
    holder, victim, lost, held = _find_holds(process, route, limits[HOLDS])
    order = np.lexsort((rows["id"][victim], holder))
    holder, victim, lost, held = (column[order] for column in (holder, victim, lost, held))
    is_first, cases = np.diff(holder, prepend=-1) != 0, take_rows(rows, holder)
    columns = CaseColumns(cases["start"], cases["position"], position[victim])
    group = hash_columns(route[holder], route[victim], rows["name"][victim])
    return tally_rows(
        cases | {"group": group},
        lambda case: (position[[holder[case], victim[case]]], {"held_ns": int(held[case])}),
        lambda members: Cases.of(columns.take(members[is_first[members]])),
        sizes=(held, lost, rows["id"][victim]),
        n_cases=is_first.astype(np.int64),
        n_spans=np.ones(holder.size, np.int64),
        cost_ns=lost,
    )


def _find_holds(process: _Process, route: Int64, n_min: int) -> _Holds:
    """Those of the routes that hold often enough."""
    stalls, number = _Stalls(process), number_rows(route)
    by_calls, not_resumed = stalls.find_resumed()
    by_ends, not_ended = _find_queued(process)
    sure, by_stalls = _join(by_calls, by_ends), stalls.find_arrivals()
    n_sure, n_against, n_stalls, n_all = (
        np.bincount(number[distinct(requests)], minlength=number.size)
        for requests in (
            sure.holder,
            np.append(not_resumed, not_ended),
            by_stalls.holder,
            process.entries,
        )
    )
    is_no_chance = n_sure >= np.minimum(_USUAL * n_all, _MOST * stalls.count_harmful())
    blocks = (n_sure >= np.maximum(n_min, n_against)) & is_no_chance
    blocks |= n_stalls >= np.maximum(n_min, _USUAL * n_all)
    every = _join(sure, by_stalls)
    places = rows_where(blocks[number[every.holder]])
    # An arrival waits once, however many tests find it.
    keys = every.victim[places], np.where(process.is_call[every.victim], every.holder, -1)[places]
    return _Holds(*(column[Groups.by(places, *keys).first] for column in every))


def _join(*holds: _Holds) -> _Holds:
    return _Holds(*map(np.concatenate, zip(*holds, strict=True)))


class _Stalls:
    """The stalls of a process, and the pauses of its requests."""

    def __init__(self, process: _Process) -> None:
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

    def find_resumed(self) -> tuple[_Holds, Int32]:
        """(the holds in which the others' calls end with the stall, the requests that fail)."""
        process, free = self._process, rows_where(~self.has_call)
        n_working, pause = _find_open(self.begins[free], self.ends[free], self.since)
        # Of several without a call, the one that held the process moves first.
        at, first = _find_between(self.ends[free], self.until, self.until)
        is_first = (np.bincount(at, minlength=pause.size) == 1) & (n_working > 1)
        pause[at[is_first[at]]] = first[is_first[at]]
        stalls = rows_where((n_working == 1) | is_first)
        pause = free[pause[stalls]]
        moves = self.ends[pause] - self.until[stalls] <= process.least // _MOVES
        stalls, holder = stalls[moves], self.owner[pause[moves]]
        since, until = self.since[stalls], self.until[stalls]
        n_open = _find_open(process.start[self.calls], process.end[self.calls], since)[0]
        hold, call = _find_between(
            process.end[self.calls], until, until + process.least // _RESUMES
        )
        is_met = np.bincount(hold, minlength=stalls.size) == n_open
        hold, call, time = hold[is_met[hold]], call[is_met[hold]], until - since
        return _Holds(holder[hold], self.calls[call], time[hold], time[hold]), holder[~is_met]

    def count_harmful(self) -> int:
        """The stalls after which an arrival starts, or several requests all go on together."""
        process, soon = self._process, self.until + self._process.least // _RESUMES
        arrivals = _find_between(process.start[process.lost_ns > 0], self.until, soon)[0]
        n_open = _find_open(self.begins, self.ends, self.since)[0]
        n_moved = np.bincount(_find_between(self.ends, self.until, soon)[0], minlength=soon.size)
        is_harmful = mask_of(arrivals, soon.size) | ((n_open > 1) & (n_moved == n_open))
        return int(np.count_nonzero(is_harmful))

    def find_arrivals(self) -> _Holds:
        """The holds in which a pause is just a stall, and arrivals start after it."""
        process, arrivals = self._process, rows_where(self._process.lost_ns > 0)
        stall = np.searchsorted(self.since, self.begins).clip(max=max(self.since.size - 1, 0))
        pauses = rows_where(
            (abs(self.since[stall] - self.begins) <= MS)
            & (abs(self.ends - self.until[stall]) <= MS)
        )
        pauses = pauses[np.bincount(stall[pauses])[stall[pauses]] == 1]
        since, until = self.since[stall[pauses]], self.until[stall[pauses]]
        hold, at = _find_between(process.start[arrivals], until, until + process.least // _RESUMES)
        victim = arrivals[at]
        return _Holds(
            self.owner[pauses[hold]], victim, process.lost_ns[victim], (until - since)[hold]
        )


def _find_queued(process: _Process) -> tuple[_Holds, Int32]:
    """(the holds in which an arrival starts as the only request ends, the requests that fail)."""
    start, end, entries = process.start, process.end, process.entries
    victim = rows_where(process.lost_ns > 0)
    slack = np.minimum(process.least // _RESUMES, process.lost_ns[victim] // 5)
    n_open, at = _find_open(start[entries], end[entries], start[victim] - slack)
    victim, slack, holder = victim[n_open == 1], slack[n_open == 1], entries[at[n_open == 1]]
    time = end[holder] - start[holder]
    is_long, is_met = time >= process.least, end[holder] <= start[victim] + slack
    found = (column[is_long & is_met] for column in (holder, victim, process.lost_ns[victim], time))
    return _Holds(*found), holder[is_long & ~is_met]


def _find_open(start: Int64, end: Int64, moments: Int64) -> tuple[Integers, Integers]:
    """For each moment: (how many of these periods are open just after it; if one is, its place)."""
    counts, sums = [], []
    for times in (start, end):
        order = np.argsort(times, kind="stable")
        counts.append(np.searchsorted(times[order], moments, "right"))
        sums.append(np.append(0, np.cumsum(order))[counts[-1]])
    return counts[0] - counts[1], sums[0] - sums[1]


def _find_between(times: Int64, low: Int64, high: Int64) -> tuple[Integers, Integers]:
    """(places among the bounds, places among the times), for each time within each pair."""
    order = np.argsort(times, kind="stable")
    first, last = np.searchsorted(times[order], low), np.searchsorted(times[order], high, "right")
    n = last - first
    within = np.repeat(last - np.cumsum(n), n) + np.arange(n.sum())
    return np.repeat(np.arange(n.size), n), order[within]


def _describe_holder(_requests: Requests, request: Operation, facts: Facts) -> Description:
    facts = {"how": "times", "service": request.service, "operation": request.request, **facts}
    key = request.service, request.request
    return Description(facts, key, operations=frozenset({request.in_request}))


def _describe_victim(_requests: Requests, span: Operation, _facts: Facts) -> Description:
    operations = frozenset({span.in_request, span.in_route})
    return Description({"victim": span.request}, (span.request, span.name), operations=operations)
