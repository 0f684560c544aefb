"""The comparison for a pull request: does any route make more queries or calls than before?

Counts do not depend on the machine, so there are no statistics, and one request is enough. If both
periods ran the same tests, every added call counts. Otherwise a route's requests may differ by
themselves, so its typical request must make more calls, or its worst one far more. The first
of several requests may fill caches, so it counts only if it makes far more.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST
from spanproof.diagnosis.why.counts import LOOP_ADVICE, LOOP_MIN, CountShifts, sort_routes
from spanproof.diagnosis.why.coverage import describe_period, list_skipped, state_unknown
from spanproof.diagnosis.why.figures import list_links
from spanproof.diagnosis.why.headline import state_repair
from spanproof.diagnosis.why.model import Diagnosis, Evidence, Kind, Route, Suspect
from spanproof.diagnosis.why.routes import CALLS, QUERIES, RouteRequests, list_routes
from spanproof.diagnosis.why.summary import SUSPECTS_MAX
from spanproof.diagnosis.why.suspects import describe_example
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.findings.durations import plural, unread
from spanproof.findings.lists import keep_first

_FAR_FACTOR: Final = 1.5
_NAMED_MAX: Final = 3
_ADVICE: Final = "compare the two example traces; if these calls are intended, accept the failure"
_Changes = list[tuple[int, tuple[int, int]]]  # QUERIES or CALLS, and the requests that show it


def compare_counts(telemetry: Telemetry, division: Division) -> Diagnosis:
    split = division.split
    intact = ~split.scene.failed & (split.scene.attributes.http_status < 400)
    every = [*list_routes(split, intact)]
    common = [route for route in every if route.before.size and route.during.size]
    n_equal = sum(route.before.size == route.during.size for route in common)
    changed: dict[Route, tuple[RouteRequests, _Changes]] = {}
    for route in common:
        is_same_load = route.before.size == route.during.size and n_equal >= MOST * len(common)
        if changes := [*_find_changes(route, is_same_load=is_same_load)]:
            changed[route.summarise(changes)] = route, changes
    routes = sort_routes([*changed])
    if split.share < 1:  # the two samples have different requests, even of the same tests
        sure = {(*route[:2], route.change) for route in CountShifts(split, intact).list_routes()}
        routes = [route for route in routes if (*route[:2], route.change) in sure]
    rises = [route for route in routes if route.change == "more"]
    too_few = "" if rises else division.untried or _explain_too_few(telemetry, common)
    if rises:
        others = f"; {plural(len(rises) - 1, 'other route')} rose too" if len(rises) > 1 else ""
        headline = f"{rises[0].route}: {rises[0].text}{others}"
    elif too_few:
        headline = state_unknown(division, too_few)
    else:
        compared = plural(len(common), "route")
        headline = (
            f"queries and calls did not increase in the {compared} compared{state_repair(routes)}"
        )
    return Diagnosis(
        changed=bool(rises),
        too_few=too_few,
        is_partial=bool(division.untried),
        headline=headline,
        quotes_cause=bool(rises),
        before=describe_period(telemetry, division, BEFORE),
        during=describe_period(telemetry, division, DURING),
        moment_ns=division.moment_ns,
        suspects=tuple(_describe_rise(each, *changed[each]) for each in rises[:SUSPECTS_MAX]),
        links=tuple(list_links(split)),
        by_counts=True,
        routes=tuple(routes),
        notes=(*division.notes, *list_skipped(telemetry), *_list_caveats(every, common)),
    )


def _find_changes(
    route: RouteRequests, *, is_same_load: bool
) -> Iterator[tuple[int, tuple[int, int]]]:
    warm = route.drop_first()
    for category in (QUERIES, CALLS):
        for step in (1, -1):  # a rise, or else a fall
            fewer, more = route.counts[category][::step]
            share = _find_rise(fewer, more, is_same_load=is_same_load)
            is_warm = (
                _find_rise(*warm.counts[category][::step], is_same_load=is_same_load) is not None
            )
            if share is not None and (is_warm or _is_far_more(fewer, more)):
                yield category, route.choose_requests(category, share)
                break


def _find_rise(before: Int64, during: Int64, *, is_same_load: bool) -> float | None:
    """Return the quantile of the requests that shows a rise, or None. The counts are ascending.

    It is the median if the typical request rose; else, under the same load, the request that rose
    most; else the worst request, if that makes far more calls.
    """
    if not Counter(during.tolist()) - Counter(before.tolist()):  # tests were only removed
        return None
    was, now = (int(each[(each.size - 1) // 2]) for each in (before, during))
    is_clear = is_same_load or now > before[-1 - before.size // 4] or during[0] > before[0]
    is_extended = not Counter(before.tolist()) - Counter(during.tolist())  # or only added
    if now > was and is_clear and not is_extended:
        return 0.5
    if is_same_load and (during.sum() > before.sum() or during[-1] > before[-1]):
        return int(np.argmax(during - before)) / max(before.size - 1, 1)
    return 1.0 if _is_far_more(before, during) else None


def _is_far_more(before: Int64, during: Int64) -> bool:
    return bool(during[-1] >= max(_FAR_FACTOR * before[-1], before[-1] + LOOP_MIN))


def _explain_too_few(telemetry: Telemetry, common: list[RouteRequests]) -> str:
    if not common:
        return "no route has a request that succeeded on both sides"
    had_queries, has_queries = (_has_any(common, QUERIES, side) for side in (BEFORE, DURING))
    if not has_queries and (had_queries or not _has_any(common, CALLS, DURING)):
        return "no request has a span for a query; is the database instrumented?"
    if telemetry.share < 1:
        return "no count rose clearly, but the requests outside the sample were not counted"
    return unread(telemetry.n_unread) if telemetry.n_unread else ""


def _has_any(routes: list[RouteRequests], category: int, side: int) -> bool:
    return any(route.counts[category][side][-1] for route in routes)


def _list_caveats(routes: list[RouteRequests], common: list[RouteRequests]) -> Iterator[str]:
    if _has_any(common, QUERIES, DURING) and not _has_any(common, QUERIES, BEFORE):
        yield "no route had a span for a query before, so only the instrumentation may be new"
    for side, names in (
        ("before", [route.name for route in routes if not route.before.size]),
        ("now", [route.name for route in routes if not route.during.size]),
    ):
        if names:
            listed = ", ".join(keep_first(names, _NAMED_MAX, "…"))
            routes_named = f"{plural(len(names), 'route')} ({listed})"
            yield f"not compared, since no request was made or succeeded {side}: {routes_named}"


def _describe_rise(summary: Route, route: RouteRequests, changes: _Changes) -> Suspect:
    scene, text = route.split.scene, f"{summary.route}: {summary.text}"
    is_more_queries = summary.during.queries > summary.before.queries
    category = QUERIES if is_more_queries else CALLS
    good, bad = dict(changes)[category]
    _name, before, during = route.compare_requests(category, (good, bad))[0]
    return Suspect(
        service=summary.service,
        instance=None,
        operation=summary.route,
        kind=Kind.CALLS,
        summary=f"{summary.service}: {text}",
        time_share=0.0,
        failure_share=0.0,
        requests=summary.during.requests,
        evidence=(Evidence(Kind.CALLS, text, summary.during.requests, None),),
        good=describe_example(scene, good),
        bad=describe_example(scene, bad),
        advice=LOOP_ADVICE if during.size - before.size >= LOOP_MIN else _ADVICE,
    )
