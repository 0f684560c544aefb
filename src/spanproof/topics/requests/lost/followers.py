"""Do new traces start with the requests of a route, or just after them, too often for chance?

    SERVER POST /signup   ━━━━┄┄          ━━━━┄┄          ━━━━┄┄       a request and its *window*
    INTERNAL send_mail         ━━━━━━          ━━━━━━        ━━━━━━    no parent

enclosures.py asks where the roots of one name lie, so other roots of that name can hide them. Here
each window of a route is a trial, which a root hits or not. A root that has nothing to do with the
route does so with a probability of at most the window's length times the rate of such roots. That
rate is the highest of three: in the whole process, while the route is in use, and around the hits.
The tail is Chernoff's bound (Hoeffding 1963, theorem 1), times the number of tests that were tried.

The trials are not independent if a timer ticks in step with the requests, so timers are left out.
Roots that start later need more evidence, since more can happen between a request and them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Integers, join_ranges
from spanproof.calls.timeline import Timeline
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.lost.enclosures import (
    CHANCE,
    REQUESTS,
    SHARE,
    Processes,
    diverge,
)
from spanproof.topics.requests.lost.timers import Beats, may_be_timer, may_be_timer_if_late
from spanproof.vocabulary.thresholds import MS, Thresholds

# By which a window outlasts its request. A short one suits a busy server, a long one a slow pool.
_GRACES_NS: Final = (40 * MS, 10 * MS, 2 * MS)
_LATE_GRACES_NS: Final = (250 * MS, 100 * MS)  # for a task that waits or computes before it calls
_PAUSE_NS: Final = 40 * MS  # the longest between two calls of a burst, or a job and its receipt
ROOTS_MAX: Final = 32  # the first ones of a window, which may belong to its request
_NEARBY: Final = 4  # lengths of a window, on either side of it


class _Windows(NamedTuple):
    """By route, in the order of time. Those that overlap are one, since a root may hit them all."""

    requests: Groups  # by window
    routes: Groups  # of windows
    low: Int64
    high: Int64


class _Match(NamedTuple):
    """The roots of one label that start in the windows of one route, in the order of time."""

    route: int
    chance: float
    roots: Int32
    requests: Int32  # for each root, the last one that began before it
    hit: Int32  # for each root, its window among those of the route
    low: Int64  # of all windows of the route
    high: Int64


def find_followers(
    spans: Processes,
    roots: Int32,
    label: Int32,
    n_tries: Int64,
    routes: Groups,
    limits: Thresholds,
    *,
    is_late: bool = False,
) -> Int32:
    """Return by row the request whose context a root has lost, or −1.

    Roots of one `label` are tested together, and their chance is multiplied by `n_tries`. Each
    label and each of the `routes` is of one process.
    """
    holder = np.full(len(spans), -1, np.int32)
    routes = spans.by_start(routes.keep(routes.sizes >= limits[REQUESTS]))
    if not roots.size or not len(routes):
        return holder
    alike = spans.by_start(Groups.numbered(roots, label, int(label.max()) + 1))
    n_routes = np.bincount(spans.process[routes.first], minlength=spans.lifetimes.size)
    n_tests = np.zeros(len(alike))
    n_tests[label] = n_tries * n_routes[spans.process[roots]] * len(_GRACES_NS + _LATE_GRACES_NS)
    by_label: dict[int, list[_Match]] = {}
    for grace in _LATE_GRACES_NS if is_late else _GRACES_NS:
        windows = _list_windows(spans, routes, grace)
        for own, match in _find_matches(spans, alike, windows, n_tests, limits):
            by_label.setdefault(own, []).append(match)
    for own, matches in by_label.items():
        # Where several routes fit a root, the one that chance explains least has the last word.
        matches.sort(key=lambda one: (one.chance, spans.tiebreak[one.requests[0]]), reverse=True)
        for match in _keep_lost(spans, alike.members(own), matches, limits, is_late=is_late):
            holder[match.roots] = match.requests
    return holder


def find_bursts(
    spans: Processes,
    roots: Int32,
    label: Int32,
    n_tries: Int64,
    routes: Groups,
    jobs: Groups,
    limits: Thresholds,
) -> Int32:
    """The same for roots that start late. `jobs` has each process's handlers that are of no route.

    A task without a span of its own leaves a *burst*: roots of one label, each soon after the one
    before it. Only its first root is tested. So the start of a program is one trial, and so is a
    poll that is renewed at once.
    """
    alike = spans.by_start(Groups.by(roots, label))
    bursts = _list_windows(spans, alike, _PAUSE_NS).requests
    place = np.zeros(len(spans), np.int32)
    place[roots] = np.arange(roots.size)
    firsts = place[bursts.first]
    if len(jobs):
        # What follows jobs is the worker's own business, also if requests have queued those jobs.
        after_jobs = _list_windows(spans, spans.by_start(jobs), _PAUSE_NS)
        n_after = np.bincount(
            label[firsts], mask_of(_list_hits(spans, roots[firsts], after_jobs)[1], firsts.size)
        )
        firsts = firsts[(2 * n_after < np.bincount(label[firsts]))[label[firsts]]]
    holder = find_followers(
        spans, roots[firsts], label[firsts], n_tries[firsts], routes, limits, is_late=True
    )
    holder[bursts.rows] = holder[bursts.first][bursts.number]
    return holder


def _list_windows(spans: Processes, routes: Groups, grace_ns: int) -> _Windows:
    start, end = spans.start[routes.rows], spans.end[routes.rows] + grace_ns
    free_from = Timeline(start, end, spans.tiebreak[routes.rows]).cover(routes.places)[0]
    requests = routes.split((free_from > start)[1:])
    low, high = start[requests.bounds[:-1]], requests.max(end).astype(np.int64)
    bounds = np.searchsorted(requests.bounds, routes.bounds).astype(np.int32)
    return _Windows(requests, Groups(np.arange(len(requests), dtype=np.int32), bounds), low, high)


def _list_hits(spans: Processes, roots: Int32, windows: _Windows) -> tuple[Int32, Integers]:
    """Return the window and the root's place for each root that starts in a window, by time."""
    start, process = spans.start[roots], spans.process[windows.requests.first]
    places = Groups.numbered(np.arange(roots.size), spans.process[roots], spans.lifetimes.size)
    places = places.sort(start, start, start)
    first, last = (
        places.search(start[places.rows], process, time) for time in (windows.low, windows.high)
    )
    n = np.minimum(last - first, ROOTS_MAX)
    window = np.repeat(windows.routes.rows, n)
    return window, places.rows[join_ranges(first, n)]


def _find_matches(
    spans: Processes, alike: Groups, windows: _Windows, n_tests: Float64, limits: Thresholds
) -> Iterator[tuple[int, _Match]]:
    """Yield each pair of a label and a route that chance does not explain, with its label."""
    window, place = _list_hits(spans, alike.rows, windows)
    if not window.size:
        return
    label, route = alike.number[place], windows.routes.number[window]
    low, high, starts = windows.low[window], windows.high[window], spans.start[alike.rows]
    reach = _NEARBY * (high - low)
    n_before = alike.search(starts, label, low) - alike.search(starts, label, low - reach)
    n_after = alike.search(starts, label, high + reach) - alike.search(starts, label, high)

    # From here on, arrays are by pair.
    pairs = Groups.by(np.arange(window.size), label, route)
    label, route = label[pairs.first], route[pairs.first]
    n_hit, n_windows = pairs.count_distinct(window[pairs.rows]), windows.routes.sizes[route]
    length = windows.routes.sum(windows.high - windows.low)[route] / n_windows
    lifetime = spans.lifetimes[spans.process[alike.rows[place[pairs.first]]]].clip(1)
    begin, end = windows.low[windows.routes.first[route]], windows.high[windows.routes.last[route]]
    n_during = alike.search(starts, label, end) - alike.search(starts, label, begin)
    rate = np.maximum(alike.sizes[label] / lifetime, n_during / (end - begin))
    nearby = pairs.sum((n_before + n_after)[pairs.rows]) / pairs.sizes / (2 * _NEARBY)
    usual, seen = np.maximum(length * rate, nearby), n_hit / n_windows
    chance = np.exp(-n_windows * diverge(seen, usual)) * n_tests[label]
    is_unlikely = (seen > usual) & (n_hit >= limits[REQUESTS]) & (chance <= limits[CHANCE])

    requests = windows.requests
    begins = spans.start[requests.rows]
    for pair in rows_where(is_unlikely).tolist():
        hits, own = pairs.members(pair), windows.routes.members(route[pair])
        latest = requests.search(begins, window[hits], starts[place[hits]] + 1) - 1
        rows = alike.rows[place[hits]], requests.rows[latest], window[hits] - own[0]
        match = _Match(int(route[pair]), chance[pair], *rows, windows.low[own], windows.high[own])
        yield int(label[pair]), match


def _keep_lost(
    spans: Processes, roots: Int32, matches: list[_Match], limits: Thresholds, *, is_late: bool
) -> Iterator[_Match]:
    """Of the matches of these roots. In a long run, a slight excess is unlikely too."""
    followers = np.concatenate([match.roots for match in matches])
    follows = mask_of(followers, len(spans))[roots]
    all_roots_follow = follows.mean() >= limits[SHARE]
    starts, life = spans.start[roots], spans.lives[:, spans.process[roots[0]]]
    timed = set()
    for match in matches:
        beats = Beats(starts, follows, spans.start[match.roots], match.hit, match.low, match.high)
        if may_be_timer(beats, limits) or (is_late and may_be_timer_if_late(beats, *life)):
            timed.add(match.route)
    for match in matches:
        all_requests_lead = np.unique(match.hit).size >= limits[SHARE] * match.low.size
        # A poll that is woken by a request also runs without one.
        if (all_roots_follow or (all_requests_lead and not is_late)) and match.route not in timed:
            yield match
