"""Advice for a loop that asks SQLAlchemy for the rows of one key at a time.

Its asynchronous sessions load nothing lazily, so nearly all their loops are of this kind.
Source: SQLAlchemy's "ORM Querying Guide", and `Session.get` and `Session.refresh` in its reference.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from spanproof.arrays import Int32
from spanproof.calls import statements
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.fixes import Batch, Edit, Fix
from spanproof.findings.frames import parse_place
from spanproof.rules.tallies import Total
from spanproof.table.grouping import rows_where

_LIMITED: Final = r"(?s)\bORDER BY\b[^()]*\bLIMIT\b[^()]*$"
_READS: Final = ("aggregate", "count", "exists", "lookup", "select")


def describe_lookup(requests: Requests, calls: Int32, row: int) -> dict[str, Any]:
    """Return the facts of the calls of a series, of which that in this row is the example."""
    attributes = requests.attributes
    if path := attributes.eager_path.at(row):
        return {"eager_path": path}
    # A `select` has its lookup once a value has varied. All that have one must agree.
    own = calls[attributes.source_line[calls] == attributes.source_line[row]]
    texts = attributes.lookup
    own = own[texts.present[own]]
    if len(set(texts.codes[own].tolist())) != 1:
        return {}
    from spanproof.calls.origins import decode_lookup  # only the probe's spans need it

    if not (lookup := decode_lookup(texts.at(own[0]))):
        return {}
    queries = rows_where((requests.entry == requests.entry[row]) & attributes.orm.present)
    start = requests.start[queries]
    meanwhile = queries[(start > requests.start[calls[0]]) & (start < requests.start[calls[-1]])]
    writes = attributes.statement.take(meanwhile).matches(statements.is_write)
    commits = attributes.db_operation.take(meanwhile).matches("COMMIT".__eq__)
    return {
        "lookup": lookup.method,
        "model": lookup.model,
        "column": lookup.key,
        "is_primary": lookup.is_primary,
        "is_exact": lookup.is_exact,
        "is_limited": bool(re.search(_LIMITED, attributes.statement.at(row))),
        "refreshed": [*lookup.relations],
        "queries": int(attributes.statement.present[queries].sum()),
        "loop_writes": bool((writes | commits).any()),
    }


def is_lookup(facts: dict[str, Any]) -> bool:
    """A query flushes changes first, and those statements have its attributes too."""
    return "lookup" in facts and facts.get("query_kind") in _READS


def write_batch(facts: dict[str, Any]) -> str:
    """Return words for the query that replaces those of a series for all `keys`."""
    model, kind = facts["model"], facts["query_kind"]
    column = f"{model}.{facts['column']}"
    where = f".where({column}.in_(keys))"
    if facts["lookup"] == "get":
        return f"select({model}){where}"
    if kind in ("count", "aggregate"):
        value = "func.count()" if kind == "count" else "…"
        return f"select({column}, {value}){where}.group_by({column})"
    if kind == "exists":
        return f"select({column}){where}"
    if facts.get("is_limited") and not facts.get("is_primary"):
        rank = f"func.row_number().over(partition_by={column}, order_by=…)"
        return f"select({column}, …, {rank}){where} as a subquery, of which the first rows count"
    return f"select({column}, …){where}"


def advise_lookup(facts: dict[str, Any]) -> str:
    if facts["lookup"] == "get":
        use = "keep the list, so that get() needs no query"
    else:
        use = f"look the rows up by {facts['column']}"
    advice = f"before the loop, load {write_batch(facts)}, and {use}"
    if facts.get("loop_writes"):
        return f"{advice}, but check first that nothing goes stale, since the loop writes"
    return advice


def advise_refresh(facts: dict[str, Any], loop: Sequence[Total]) -> str:
    """What the loop loads lazily afterwards belongs into the same query."""
    model, own = facts["model"], (one.worst.facts for one in loop)
    lazy = (one["relation"].partition(".") for one in own if "load(" in one.get("fix", ""))
    names = {*facts.get("refreshed", ()), *(name for owner, _, name in lazy if owner == model)}
    options = ", ".join(f"selectinload({model}.{name})" for name in sorted(names))
    if facts.get("refreshed"):
        return (
            f"remove the refresh(), and add .options({options}) to the query that selects the "
            "objects; if they are new or have changed since, select them again with that and "
            "execution_options(populate_existing=True)"
        )
    query = f"select({model}).where({model}.{facts['column']}.in_(keys))"
    return (
        f"replace the refresh() of each object by one {query}{options and f'.options({options})'}"
        ".execution_options(populate_existing=True); read the keys before a commit expires them"
    )


def add_fix(finding: Finding, loop: Sequence[Total]) -> Finding:
    """Give it the edit that loads before the loop what the lookups of the lead's request ask for.

    They must be in the function of the loop, which must be the only one and write nothing.
    """
    lead = loop[0].worst
    if not (_can_be_batched(lead.facts) and (place := parse_place(lead.facts["loop"]))):
        return finding
    every = [one.worst for one in loop if one.worst.route == lead.route]
    every = [one for one in every if one.facts.get("loop") == lead.facts["loop"] and one.source]
    batches = {
        one.source.line: _make_batch(one.facts, one.source.line, one.key[1])
        for one in every
        if one.source and _can_be_batched(one.facts)
    }
    # The statements that eager loaders add at those lines run only once too.
    saved = (one.facts["calls"] - 1 for one in every if one.source and one.source.line in batches)
    n_expected = lead.facts["queries"] - sum(saved)
    edit = Edit("loop", "", (0, 0), (), batches=tuple(batches.values()))
    fix = Fix(place, f"before the loop; expect {plural(n_expected, 'query')}", n_expected, edit)
    # As that of an origin, its identity is the same in each route.
    identity, series = finding.common_identity, finding.series or (finding,)
    return replace(finding, fix=fix, identity=identity, series=series)


def _can_be_batched(facts: dict[str, Any]) -> bool:
    obstacles = {"called_at", "is_nested", "loop_writes", "other_sources", "outer_loop"}
    if not (is_lookup(facts) and "loop" in facts and obstacles.isdisjoint(facts)):
        return False
    return facts["lookup"] != "refresh" and facts.get("distinct_calls") != 1


def _make_batch(facts: dict[str, Any], line: int, statement: str) -> Batch:
    flags = ("is_primary" in facts, "is_exact" in facts, " JOIN " in statement.upper())
    return Batch(line, facts["lookup"], facts["model"], facts["column"], *flags)
