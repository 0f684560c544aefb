"""Cases in the first request that a process got for a route, which loads code and connects.

An only request does not count, since it may as well be a usual one.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import NamedTuple, TypeVar

import numpy as np

from spanproof.arrays import Int32, is_in
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.tallies import Example, number_operations
from spanproof.table.grouping import Groups

K = TypeVar("K")
V = TypeVar("V")
_Name = tuple[str, ...]  # of a group in a tally
_Route = tuple[int, str]  # with the hash of its process


class Suspects(NamedTuple):
    """By case: the span that names it, and a span of the request that may be a first one."""

    spans: Int32
    served: Int32
    describe: Callable[[int], Example]


def search_first_requests(
    find: Callable[[Recording], Iterable[Suspects]],
) -> Steps[tuple[Counter[_Name], dict[str, int]]]:
    """By the name of a group of cases, in how many first requests it is."""
    earliest = yield from collect(partial(_find_earliest, find), partial(_merge, min))
    if not earliest:
        return Counter(), {}
    ask = partial(_find_first_starts, frozenset(route for route, _name in earliest))
    starts = yield from collect(ask, partial(_merge, _keep_first_two))
    return Counter(n for (route, n), start in earliest.items() if starts[route][:-1] == [start]), {}


def _find_earliest(
    find: Callable[[Recording], Iterable[Suspects]], part: Recording
) -> dict[tuple[_Route, _Name], int]:
    """The start of the earliest request with such a case."""
    requests, earliest = part.requests, dict[tuple[_Route, _Name], int]()
    for spans, served, describe in (one for one in find(part) if one.spans.size):
        entries = requests.entry[served]
        for route, cases in _group_by_route(requests, entries, number_operations(requests, spans)):
            name, start = describe(int(cases[0])).name, int(requests.start[entries[cases[0]]])
            _merge(min, earliest, {(route, name): start})
    return earliest


def _find_first_starts(wanted: frozenset[_Route], part: Recording) -> dict[_Route, list[int]]:
    """Those of the first two requests of each route."""
    requests, entries, starts = (
        part.requests,
        part.requests.list_entries(),
        dict[_Route, list[int]](),
    )
    processes, routes = map(set, zip(*wanted, strict=True))
    entries = entries[is_in(requests.hashes.of_processes(entries), np.array([*processes]))]
    entries = entries[name_requests(requests, entries).matches(routes.__contains__)]
    for route, own in _group_by_route(requests, entries) if entries.size else ():
        _merge(_keep_first_two, starts, {route: requests.start[entries[own[:2]]].tolist()})
    return starts


def _group_by_route(
    requests: Requests, entries: Int32, *keys: Int32
) -> Iterator[tuple[_Route, Int32]]:
    """The places among these entries, by process, route and keys, each by start."""
    route, process = name_requests(requests, entries), requests.hashes.of_processes(entries)
    order = np.argsort(requests.start[entries], kind="stable").astype(np.int32)
    columns = (requests.process[entries], route.codes, *keys)
    alike = Groups.by(order, *(column[order] for column in columns))
    for nth, first in enumerate(alike.first.tolist()):
        yield (int(process[first]), route.at(first)), alike.members(nth)


def _keep_first_two(first: list[int], second: list[int]) -> list[int]:
    return sorted(first + second)[:2]


def _merge(join: Callable[[V, V], V], known: dict[K, V], more: dict[K, V]) -> dict[K, V]:
    """Add these to the known ones, which are changed and returned."""
    known.update((key, join(known[key], new) if key in known else new) for key, new in more.items())
    return known
