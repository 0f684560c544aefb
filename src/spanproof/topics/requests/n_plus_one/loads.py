"""The lazy loads of each request with a series, by the query that must change.

    notes = Note.objects.all()               one origin, with three *demands*:
    note.author                              (author), "plain"
    note.ticket                              (ticket), "plain"
    note.ticket.tags.filter(…).count()       (ticket, tags), "count"

A load that no change of its origin can save belongs to none, and is left to its series.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import lru_cache
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls import statements
from spanproof.calls.origins import Load, Origin, decode_load, decode_origin
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.tables import read_query
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.n_plus_one.demands import BARE, Case, Demand, Names, Usage, name_path
from spanproof.topics.requests.n_plus_one.eager import can_join
from spanproof.topics.requests.n_plus_one.places import Place, choose_place

_LOADS_MIN: Final = 2  # of a path that is worth loading with the origin
_FILTERING: Final = frozenset({"all", "exclude", "filter"})
_PROJECTING: Final = frozenset({"all", "iterator", "values", "values_list"})
_READING: Final = _FILTERING | _PROJECTING | {
    "__getitem__", "annotate", "defer", "distinct", "earliest", "first", "get", "last", "latest",
    "only", "order_by", "prefetch_related", "reverse", "select_related", "count", "exists",
}  # fmt: skip


class _Query(NamedTuple):
    """A lazy load, which is the `nth` query of its request."""

    row: int
    nth: int
    origin: Origin
    load: Load
    line: str


def list_usages(requests: Requests, entries: Int32) -> Iterator[tuple[str, Usage, list[int]]]:
    """For each origin in each of these requests: its name, its usage, and the loads to save."""
    for calls in list_queries(requests, entries):
        n_named = Counter[str]()
        for place, queries in sorted(group_loads(requests, calls), key=lambda one: one[0].site):
            if chosen := _choose_demands(requests, queries):
                n_named[place.name] += 1  # such as two queries in one dictionary
                name = place.name + "'" * (n_named[place.name] - 1)
                saved = [query.row for own in chosen.values() for query in own]
                yield name, _describe_usage(requests, calls, place, chosen), saved


def list_queries(requests: Requests, entries: Int32) -> Iterator[Int32]:
    """For each of these requests: the calls of its ORM, by their start."""
    rows = rows_where(
        requests.attributes.orm.present & mask_of(entries, len(requests))[requests.entry]
    )
    by_request = requests.by_start(Groups.by(rows, requests.entry[rows]))
    return map(by_request.members, range(len(by_request)))


def group_loads(requests: Requests, calls: Int32) -> list[tuple[Place, list[_Query]]]:
    """Return the lazy loads of one request, by the place of their origin."""
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    places = rows_where(lazy.origin.present[calls])
    columns = (
        lazy.origin.codes,
        lazy.load.codes,
        attributes.source_file.codes,
        attributes.source_line,
    )
    alike = Groups.by(places, *(column[calls[places]] for column in columns))
    found: dict[tuple[object, ...], tuple[Place, list[_Query]]] = {}
    for group in np.argsort(alike.first).tolist():
        row = int(calls[alike.first[group]])
        origin, load = decode_origin(lazy.origin.at(row)), decode_load(lazy.load.at(row))
        if origin and load and (place := choose_place(origin)):
            line, site = str(attributes.read_source(row) or ""), place.site
            own = found.setdefault((place.name, site.path, site.line, site.end), (place, []))[1]
            own += (
                _Query(int(calls[k]), k, origin, load, line) for k in alike.members(group).tolist()
            )
    return [*found.values()]


def _choose_demands(requests: Requests, queries: list[_Query]) -> dict[Demand, list[_Query]]:
    """Return the demands whose fix saves queries, with their loads."""
    lazy = requests.attributes.lazy_loads
    n_rows = lazy.n_rows[[query.row for query in queries]].max()
    plain: dict[Names, list[_Query]] = defaultdict(list)
    others: dict[tuple[Names, Names, str], list[_Query]] = defaultdict(list)
    for query in queries:
        names, load = name_path(query.load.path), query.load
        is_plain = classify_load(load) == "plain"
        (plain[names] if is_plain else others[names, load.methods, query.line]).append(query)

    def repeats(own: list[_Query]) -> bool:
        """The origin may be in a loop itself, and a prefetch costs a query for each of its runs."""
        runs = {(lazy.run[one.row], name_table(requests, one.row)) for one in own}
        return len(own) >= _LOADS_MIN * len(runs)

    def is_joined(own: list[_Query]) -> bool:
        are_joins = all(step.kind == "join" for step in own[0].load.path)
        return len(own) >= _LOADS_MIN and are_joins and can_join(_list_traits(own[0].origin))

    wanted = (names for names, own in plain.items() if repeats(own) or is_joined(own))
    covered = {names[: n + 1] for names in wanted for n in range(len(names))} & plain.keys()
    chosen: dict[Demand, list[_Query]] = {}
    for (names, methods, line), own in others.items():
        load = own[0].load
        # If one object's collection is asked again and again, the loop is over something else.
        is_alone = n_rows == 1 and all(step.kind != "many" for step in load.path[:-1])
        if methods in BARE and names in covered:
            plain[names] += own  # what is prefetched answers these too
        elif (kind := classify_load(load)) and not is_alone and repeats(own):
            chosen[Demand(load.path, kind, methods, line)] = own
    for names in covered:
        line = Counter(query.line for query in plain[names]).most_common(1)[0][0]
        chosen[Demand(plain[names][0].load.path, "plain", (), line)] = plain[names]
    return dict(sorted(chosen.items()))


def classify_load(load: Load) -> str:
    """Return the kind of its demand, or "" if no advice is sure."""
    if load.path[-1].kind in ("column", "expired"):
        return load.path[-1].kind
    if not load.methods:
        return "plain"
    *before, last = load.methods
    if last in ("count", "exists", "aggregate") and _FILTERING.issuperset(before):
        return last if load.path[-1].back_name or last == "count" else "filtered"
    if _PROJECTING.issuperset(load.methods):
        return "values"
    return "filtered" if _READING.issuperset(load.methods) else ""


def _list_traits(origin: Origin) -> frozenset[str]:
    """Those of the query, the kinds and methods of its sites, and the methods near its place."""
    place = choose_place(origin)
    kinds = (word for site in origin.sites for word in (site.kind, site.method))
    return frozenset((*origin.traits, *kinds, *(place.site.nearby if place else ())))


def _describe_usage(
    requests: Requests, calls: Int32, place: Place, chosen: dict[Demand, list[_Query]]
) -> Usage:
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    queries = [query for own in chosen.values() for query in own]
    rows, origins = [query.row for query in queries], {query.origin for query in queries}
    case = Case(
        n_loads=len(rows),
        position=int(requests.positions[calls[0]]),
        route=name_requests(requests, calls[:1]).at(0),
        n_queries=int(attributes.statement.present[calls].sum()),
        n_runs=np.unique(lazy.run[rows]).size,
        n_rows=int(lazy.n_rows[rows].max()),
        loads={demand: len(own) for demand, own in chosen.items()},
        n_tables={
            name_path(demand.path): len(
                {name_table(requests, q.row) for q in own if not q.load.methods}
            )
            for demand, own in chosen.items()
            if demand.kind == "plain"
        },
        origin=min(origins),
        place=place,
    )
    traits = frozenset().union(*map(_list_traits, origins))
    if _writes_meanwhile(requests, calls, queries):
        traits |= {"writes"}
    return Usage(case, frozenset(chosen), traits, case.position)


def _writes_meanwhile(requests: Requests, calls: Int32, queries: list[_Query]) -> bool:
    """Whether the request writes or commits in the loop, or to a loaded table after the origin."""
    attributes = requests.attributes
    first, last = min(query.nth for query in queries), max(query.nth for query in queries)
    statement = attributes.statement.take(calls[:last])
    writes = find_writes(requests, calls[:last], queries[0].origin)
    commits = attributes.db_operation.take(calls[first:last]).matches("COMMIT".__eq__)
    if commits.any() or (writes > first).any():
        return True
    written = {table for at in writes.tolist() for table in _list_tables(statement.at(at))[:1]}
    loaded = (_list_tables(attributes.statement.at(query.row)) for query in queries)
    return bool(written) and not all(map(written.isdisjoint, loaded))


def find_writes(requests: Requests, calls: Int32, origin: Origin) -> Int32:
    """Return the places among these calls of the writes after the origin's first run."""
    attributes, keys = requests.attributes, {site.key for site in origin.sites}
    writes = rows_where(attributes.statement.take(calls).matches(statements.is_write))
    built_at = attributes.lazy_loads.built_at.take(calls)
    runs = rows_where(built_at.matches(lambda text: keys.issuperset(text.split("\n"))))
    return writes[writes > runs[0]] if runs.size else writes


def name_table(requests: Requests, row: int) -> tuple[str, ...]:
    return _list_tables(requests.attributes.statement.at(row))[:1]


@lru_cache(1024)
def _list_tables(statement: str) -> tuple[str, ...]:
    return read_query(statement).tables


def has_place(requests: Requests, row: int) -> bool:
    """Whether this is a lazy load whose origin the program could change."""
    origin = decode_origin(requests.attributes.lazy_loads.origin.at(row))
    return bool(origin and choose_place(origin))
