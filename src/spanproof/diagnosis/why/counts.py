"""Routes whose requests make more queries or calls than before, or fewer.

A route with few requests shows little by itself, but a release changes several at once. So the
routes whose counts rose are tested together, and pay for the ways to choose them.
"""

from __future__ import annotations

import math
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Mask
from spanproof.diagnosis.why.changes import (
    SURPRISE_MIN,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.model import Kind, Route
from spanproof.diagnosis.why.repairs import mark_rejoined
from spanproof.diagnosis.why.routes import CALLS, QUERIES, RouteRequests, list_routes
from spanproof.table.grouping import mask_of

ROUTES_MAX: Final = 200
_LISTED_SURPRISE: Final = 1.3  # three requests on each side
_RISE_MIN: Final = 1.25  # for a suspect
LOOP_MIN: Final = 5  # calls
_WEIGHT: Final = 0.2
_LOOP_WEIGHT: Final = 0.4
LOOP_ADVICE: Final = "fetch these items together, with a join, a prefetch or one batch call"


class _Shift(NamedTuple):
    route: RouteRequests
    category: int  # QUERIES or CALLS
    sign: int
    surprise: float
    pair: tuple[int, int]  # a typical request of each period


class CountShifts:
    """The routes whose counts clearly moved, among the eligible requests."""

    def __init__(self, split: Split, eligible: Mask) -> None:
        self._split, self._shifts, self._n_tests = split, list[_Shift](), 0
        is_rejoined = mark_rejoined(split)
        for route in list_routes(split, eligible):
            if min(route.before.size, route.during.size) < 2:
                continue
            for category in (QUERIES, CALLS):
                self._n_tests += any(counts[-1] for counts in route.counts[category])
                sign, surprise = route.measure_shift(category)
                if surprise >= _LISTED_SURPRISE:
                    shift = _Shift(route, category, sign, surprise, route.choose_requests(category))
                    if not _follows_repair(shift, is_rejoined):
                        self._shifts.append(shift)
        self._shifts.sort(key=lambda shift: -shift.surprise)
        del self._shifts[ROUTES_MAX:]

    def _keep_significant(self, shifts: list[_Shift]) -> tuple[list[_Shift], float]:
        """Return the first shifts that are most surprising together, or none, and their surprise.

        `shifts` has the most surprising first. `totals[n]` is the surprise of the first n, less the
        price of choosing n among all tests.
        """
        totals = np.cumsum([0.0, *(shift.surprise for shift in shifts)])
        totals -= [math.log10(math.comb(self._n_tests, n)) for n in range(totals.size)]
        surprise = float(totals.max()) + SURPRISE_MIN - self._split.surprise_min(1)
        return shifts[: int(totals.argmax())] if surprise >= SURPRISE_MIN else [], surprise

    def list_routes(self) -> list[Route]:
        by_route: dict[RouteRequests, list[tuple[int, tuple[int, int]]]] = {}
        for shift in self._shifts if self._keep_significant(self._shifts)[0] else ():
            by_route.setdefault(shift.route, []).append((shift.category, shift.pair))
        return sort_routes([route.summarise(sorted(own)) for route, own in by_route.items()])

    def merge_rises(self, changes: list[Change]) -> list[Change]:
        """Return the changes together with the routes whose counts rose, each cause once.

        A rise replaces the changes that report new calls in its route. If it adds only one call,
        such a change says more, and stays instead.
        """
        rises = [shift for shift in self._shifts if shift.sign > 0 and _is_large(shift)]
        significant, surprise = self._keep_significant(rises)
        entry, in_route = self._split.scene.requests.entry, np.full(len(self._split.scene), -1)
        routes = {shift.route: nth for nth, shift in enumerate(significant)}
        for route, nth in routes.items():
            in_route[route.during] = nth
        # `in_route` is by row: the number of the risen route that an entry belongs to, or −1.
        route_of = {
            change: find_dominant(in_route[entry[change.rows]])
            for change in changes
            if change.target >= 0
        }
        with_new_calls = set(route_of.values())
        kept = [
            shift
            for shift in significant
            if routes[shift.route] not in with_new_calls
            or shift.route.count_added(shift.category, shift.pair) > 1
        ]
        replaced = {routes[shift.route] for shift in kept}
        others = [change for change in changes if route_of.get(change) not in replaced]
        return others + [_describe_rise(self._split, shift, surprise) for shift in kept]

    def find_repaired(self) -> Mask:
        """By row: it is the entry of a route in which a loop of calls has shrunk."""
        entries = [np.zeros(0, np.int32)]
        for route, category, sign, _surprise, pair in self._shifts:
            fallen = route.compare_requests(category, pair)[:1] if sign < 0 else []
            for _name, before, during in fallen:
                if before.size >= max(LOOP_MIN, 2 * during.size):
                    entries.append(route.peers)
        return mask_of(np.concatenate(entries), len(self._split.scene))


def sort_routes(routes: list[Route]) -> list[Route]:
    """The greatest rise first, then the greatest fall."""

    def measure(route: Route) -> tuple[bool, int]:
        before, during = (each.queries + each.calls for each in (route.before, route.during))
        return route.change != "more", -abs(during - before)

    return sorted(routes, key=measure)


def _follows_repair(shift: _Shift, is_rejoined: Mask) -> bool:
    """Whether the added calls were made before too, but had lost their context."""
    calls = shift.route.list_calls(shift.category, shift.pair[1]).values()
    n_rejoined = sum(int(is_rejoined[rows].sum()) for rows in calls)
    return 0 < shift.route.count_added(shift.category, shift.pair) <= n_rejoined


def _is_large(shift: _Shift) -> bool:
    before, during = (np.median(counts) for counts in shift.route.counts[shift.category])
    return bool(during >= _RISE_MIN * before)


def _describe_rise(split: Split, shift: _Shift, surprise: float) -> Change:
    scene, route = split.scene, shift.route
    _name, before, calls = route.compare_requests(shift.category, shift.pair)[0]
    call, caller = int(calls[-1]), find_dominant(scene.operation[scene.parent[calls]])
    is_loop = calls.size - before.size >= LOOP_MIN
    usual = np.median((scene.duration - scene.own_ns)[route.before]).astype(np.int64)
    in_calls = scene.duration[route.during] - scene.own_ns[route.during]
    return Change(
        kind=Kind.CALLS,
        service=route.service,
        instance=find_only(scene.instance[route.during]),
        operation=caller if caller >= 0 else int(scene.operation[shift.pair[1]]),
        text=f"{route.name} makes "
        + route.describe(shift.category, shift.pair, "{now} instead of {was}"),
        surprise=surprise,
        rows=route.during,
        peers=route.peers,
        excess_ns=(in_calls - usual).clip(0),
        weight=_LOOP_WEIGHT if is_loop else _WEIGHT,
        target=int(scene.callee[call] if scene.callee[call] >= 0 else scene.operation[call]),
        advice=LOOP_ADVICE if is_loop else "",
    )
