"""Multiplied rows: a query joins two collections of one row, and so gets every pair of items.

    article ─┬─< comment      100 comments and 100 likes make 10,000 rows
             └─< like

A join leads to a collection if no unique index covers its columns. With an aggregate, the result
hides the product. Two collections that an ORM loads eagerly are usually small, so that is minor.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Final

from spanproof.findings import Finding, Harm
from spanproof.findings.frames import label_place
from spanproof.findings.harm import Impact
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.growth import Flaw, Statement, search_statements
from spanproof.topics.requests.wording import advise, name_place

if TYPE_CHECKING:
    from spanproof.calls.query_blocks import Block

_SUBQUERIES: Final = {
    "django": "Coalesce(Subquery({model}.objects.filter({field}=OuterRef({key})).order_by()"
    '.values("{field}").annotate(n=Count("*")).values("n")), 0)',
    "sqlalchemy": "select(func.count()).where({model}.{field} == {key}).scalar_subquery()",
}
_SEPARATE_LOADS: Final = {"sqlalchemy": "selectinload instead of joinedload"}


def find_products(statement: Statement) -> Iterator[Flaw]:
    for block in statement.blocks:
        order = [*block.sources]
        # As written, each table hangs below an earlier one.
        parents = {
            join.end.source: join.start.source
            for join in reversed(block.joins)
            if order.index(join.start.source) < order.index(join.end.source)
        }
        for hub in order:
            branches = {k: _list_below(k, parents) for k in order if parents.get(k) == hub}
            # The query may also begin at one collection, and reach the hub by an inner join.
            ends = {join.end.source for join in block.joins if join.start.source == hub}
            if order[0] in ends & block.aggregated:
                branches[order[0]] = {order[0]}
            branches = {k: own for k, own in branches.items() if _multiplies(block, k, own)}
            tables = sorted(table.name for k in branches if (table := block.sources[k]))
            counted = [k for k, own in branches.items() if own & block.aggregated]
            if len(tables) >= 2 and (counted or not block.aggregated):
                facts = {"tables": tables, "aggregates": bool(counted)}
                example = _write_subquery(block, counted[0]) if counted else ""
                yield Flaw(tuple(tables), bool(counted), facts | {"subquery": example})


def _list_below(source: str, parents: dict[str, str]) -> set[str]:
    return {source}.union(*(_list_below(k, parents) for k, up in parents.items() if up == source))


def _multiplies(block: Block, source: str, branch: set[str]) -> bool:
    """Whether it is a collection whose items are all used. A join that only filters keeps few."""
    table, conditions = block.sources[source], [*block.conditions, *block.on_joined]
    fixed = {
        j.end.key for j in block.joins if j.end.source == source and j.start.source not in branch
    }
    fixed |= {c.column.key for c in conditions if c.column.source == source and c.test == "="}
    if table is None or any(one.is_unique and fixed >= {*one.keys} for one in table.indexes):
        return False
    tests = chain(conditions, *chain(*block.alternatives))
    is_whole = bool(block.aggregated) and branch.isdisjoint(one.column.source for one in tests)
    return is_whole or bool(branch & (block.aggregated or block.selected))


def _write_subquery(block: Block, source: str) -> str:
    """A count of this collection, in the words of its model; or ""."""
    start, end = next(join for join in block.joins if join.end.source == source)
    parent, table = block.sources[start.source], block.sources[source]
    if not (parent and parent.model and table and (model := table.model)):
        return ""
    key = dict(parent.model.fields).get(start.name, start.name)
    return _SUBQUERIES.get(model.orm, "").format(
        model=model.name,
        field=dict(model.fields).get(end.name, end.name),
        key=f'"{key}"' if model.orm == "django" else f"{parent.model.name}.{key}",
    )


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    product = " × ".join(facts["tables"])
    details = [f"The query is {facts['call']}"]
    if facts["aggregates"]:
        details.append("DISTINCT can make a count right, but the database still builds those rows.")
        advice = "compute each aggregate in a subquery of its own"
        advice += f", such as {facts['subquery']}" if facts["subquery"] else ""
        if facts["subquery"].startswith("Coalesce"):
            advice += "; Coalesce is in django.db.models.functions"
    else:
        advice = advise("load each collection with a query of its own", _SEPARATE_LOADS, total)
    finding = total.finding(
        CODES,
        "pattern.multiplied_rows",
        f"{name_place(total)} joins {len(facts['tables'])} collections in one query, so their rows "
        f"multiply: {product}",
        {"queries": total.n_cases},
        details=tuple(details),
        advice=advice,
        impact=Impact(None if facts["aggregates"] else Harm.MINOR),
        frames=label_place(total.source, f"builds {product} rows"),
    )
    # As the cause of a slow query, a minor finding would hide that one.
    return finding if facts["aggregates"] else replace(finding, operations=frozenset())


RULE: Final = Rule(
    {"queries": search_statements("multiplied rows", find_products)}, describe_each(_describe)
)
