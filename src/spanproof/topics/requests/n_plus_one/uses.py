"""What all requests do with each line that builds a query, since an edit there reaches them all."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls import statements
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.n_plus_one.demands import Use
from spanproof.topics.requests.n_plus_one.loads import (
    find_writes,
    group_loads,
    list_queries,
    name_table,
)


def list_uses(requests: Requests) -> Iterator[Use]:
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    if not (rows := rows_where(lazy.built_at.present & (requests.local_parent >= 0))).size:
        return
    routes = name_requests(requests, rows)
    keys = lazy.built_at.codes[rows], lazy.traits.codes[rows], routes.codes
    for at in Groups.by(np.arange(rows.size), *keys).first.tolist():
        traits = frozenset(lazy.traits.at(rows[at]).split())
        yield from (
            Use(site, routes.at(at), traits) for site in lazy.built_at.at(rows[at]).split("\n")
        )
    writes = attributes.statement.only(attributes.orm.present).matches(statements.is_write)
    entries = np.intersect1d(requests.entry[writes], requests.entry[lazy.origin.present])
    for calls in list_queries(requests, entries):
        yield from _list_stale_reads(requests, calls)


def _list_stale_reads(requests: Requests, calls: Int32) -> Iterator[Use]:
    """Even one lazy load after a write to its table would get old rows from an eager load."""
    for place, queries in group_loads(requests, calls):
        writes = find_writes(requests, calls, queries[0].origin).tolist()
        firsts = {name_table(requests, calls[nth]): nth for nth in reversed(writes)}
        stale = (q for q in queries if firsts.get(name_table(requests, q.row), q.nth) < q.nth)
        if traits := frozenset(f"stale:{query.load.path[-1].name}" for query in stale):
            yield Use(place.site.key, name_requests(requests, calls[:1]).at(0), traits)
