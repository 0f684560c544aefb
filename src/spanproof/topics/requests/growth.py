"""The search of the rules that read a statement together with its catalog.

They judge shapes, not times, since a development database is small. A table *grows* if it has two
signs: a traced request or job has inserted into it, and it has a timestamp column. Requests to
the pages of administrators do not count.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from functools import lru_cache, partial
from operator import or_
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.verdicts import total
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across
from spanproof.rules.tallies import Example, Tally, describe_outgoing, merge_tallies, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.wording import name_result

if TYPE_CHECKING:
    from spanproof.calls.catalog import Table
    from spanproof.calls.query_blocks import Block

_Inserts = frozenset[tuple[str, str]]  # databases and tables


class Statement(NamedTuple):
    """`inserted` has the tables of its database to which any trace of the input adds rows."""

    blocks: list[Block]
    system: str
    inserted: frozenset[str] = frozenset()

    def has_inserts(self, table: Table) -> bool:
        return table.has_inserts or table.name.lower() in self.inserted


class Flaw(NamedTuple):
    """`names` tell its finding from the others of a service. The worst has the greatest `weight`.

    `revision` is the first one of its rule that finds it (report/revisions.py).
    """

    names: tuple[str, ...]
    weight: int
    facts: dict[str, Any]
    revision: int = 1


FindFlaws = Callable[[Statement], Iterable[Flaw]]
AreExempt = Callable[[Requests, Int32], Mask]


def search_statements(subject: str, find: FindFlaws, exempt: AreExempt | None = None) -> Across:
    """Its result is a tally by service, flaw and route. A case is a query with a catalog."""
    return Across(subject, partial(_search, find, exempt))


def count_unchecked() -> Steps[tuple[Tally, dict[str, Any]]]:
    """A search that finds nothing, and counts by reason the queries that cannot be judged whole."""
    reasons = yield from collect(_count_problems, _add_counts)
    return {}, {"indexes_not_checked": dict(sorted(reasons.items()))} if reasons else {}


def _search(find: FindFlaws, exempt: AreExempt | None) -> Steps[tuple[Tally, dict[str, int]]]:
    if not (yield from collect(_has_catalog, or_)):
        return {}, {}
    inserts = yield from collect(_list_inserts, or_)  # one may come long after the query
    return (yield from collect(partial(_tally_flaws, find, exempt, inserts), merge_tallies)), {}


def _has_catalog(part: Recording) -> bool:
    return part.requests.attributes.has_catalog


def _list_inserts(part: Recording) -> _Inserts:
    from spanproof.calls.catalog import is_for_administrators, name_inserted_table

    statement, database = part.requests.attributes.statement, part.requests.attributes.database
    rows = rows_where(statement.may_contain([b"into"]))
    paths = part.requests.attributes.path.take(part.requests.entry[rows])
    rows = rows[~paths.matches(is_for_administrators)]
    firsts = Groups.by(rows, statement.codes[rows], database.codes[rows]).first.tolist()
    return frozenset((database.at(row), name_inserted_table(statement.at(row))) for row in firsts)


def _group_queries(requests: Requests) -> list[tuple[Int32, Statement | str]]:
    """The rows of equal queries, with their statement or the reason why it is not known."""
    attributes = requests.attributes
    statement, catalog = attributes.statement, attributes.catalog
    rows = rows_where(catalog.present & statement.present & requests.timed & ~attributes.failed)
    alike = Groups.by(rows, *(one.codes[rows] for one in (statement, catalog, attributes.database)))
    return [
        (alike.members(nth), read_statement(statement.at(row), catalog.at(row)))
        for nth, row in enumerate(alike.first.tolist())
    ]


@lru_cache(4096)
def read_statement(text: str, recorded_catalog: str) -> Statement | str:
    """Return it parsed, or else the reason why that cannot be done."""
    from spanproof.calls.catalog import decode_catalog

    if (catalog := decode_catalog(recorded_catalog)).problem:
        return catalog.problem
    from spanproof.calls.parsing import parse_blocks

    if (blocks := parse_blocks(text, catalog)) is None:
        return "a statement is too long or cannot be parsed"
    return Statement(blocks, catalog.system)


def _count_problems(part: Recording) -> dict[str, int]:
    reasons = Counter[str]()
    for rows, statement in part.requests.remember(_group_queries) if _has_catalog(part) else ():
        if isinstance(statement, str):
            reasons[statement] += rows.size
        elif unknown := [name for block in statement.blocks for name in block.unknown]:
            reasons[f"{unknown[0]} is no ordinary table, or is gone"] += rows.size
    return reasons


def _add_counts(first: dict[str, int], second: dict[str, int]) -> dict[str, int]:
    return total((first, second))


def _tally_flaws(
    find: FindFlaws, exempt: AreExempt | None, inserts: _Inserts, part: Recording
) -> Tally:
    requests, found = part.requests, list[tuple[Int32, Flaw]]()
    for rows, statement in requests.remember(_group_queries):
        if isinstance(statement, Statement):
            database = requests.attributes.database.at(rows[0])
            inserted = frozenset(table for own, table in inserts if own == database)
            for flaw in {f.names: f for f in find(statement._replace(inserted=inserted))}.values():
                found.append((rows[~exempt(requests, rows)] if exempt else rows, flaw))
    if not any(rows.size for rows, _flaw in found):
        return {}
    # By case: its query, and its place in `found`.
    queries = np.concatenate([rows for rows, _flaw in found])
    place = np.repeat(np.arange(len(found)), [rows.size for rows, _flaw in found])
    weights = np.array([flaw.weight for _rows, flaw in found])[place]
    revisions = np.array([flaw.revision for _rows, flaw in found])[place]

    def describe(case: int) -> Example:
        query, flaw = Operation(requests, queries[case]), found[place[case]][1]
        facts = flaw.facts | {"library": requests.attributes.orm.at(query.row)}
        return describe_outgoing(query, [query.row], facts)._replace(
            key=(query.service, *flaw.names), operations=frozenset({name_result(query.in_route)})
        )

    keys = place, requests.service.codes[queries], name_requests(requests, queries).codes
    return tally(requests, queries, keys, describe, sizes=(weights,), revisions=revisions)
