"""Missing indexes: a query looks for rows of a growing table, and no index serves it.

    POST /readers  ━━━━━━━━━━━━━━━━━━━━      GET /me                     ━━━━━━━━
      INSERT INTO reader  ━━                   SELECT … WHERE token = ?    ━━

The database's plan is not asked: for a small table it is a scan in any case. There is one finding
for each table and column. It is minor if the table has only one of the two signs of growth.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from spanproof.findings import Finding, Harm
from spanproof.findings.frames import label_place
from spanproof.findings.harm import Impact
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.growth import Flaw, Statement, count_unchecked, search_statements
from spanproof.topics.requests.wording import name_place

if TYPE_CHECKING:
    from spanproof.topics.requests.missing_index.access import Need

_MISMATCHES: Final = {
    "invisible": "is invisible to the planner",
    "method": "is of a kind that cannot do this",
    "collation": "has another collation than this query",
    "nulls": "has its nulls at the other end",
}
_PURPOSES: Final = {"filter": "find rows by", "join": "join rows by", "order": "sort it by"}


def find_unserved(statement: Statement) -> Iterator[Flaw]:
    from spanproof.topics.requests.missing_index.access import list_needs
    from spanproof.topics.requests.missing_index.advice import advise_index, design_index, write_sql
    from spanproof.topics.requests.missing_index.keys import forget_details

    for block in statement.blocks:
        for need in list_needs(block):
            (table, condition, purpose), column = need, need.column
            has_inserts, model = statement.has_inserts(table), table.model
            if n_signs := has_inserts + table.has_timestamp:
                design = design_index(statement.system, table, condition)
                facts = {
                    "table": table.name,
                    "column": column.key if column.function else column.name,
                    "purpose": purpose,
                    "has_inserts": has_inserts,
                    "has_timestamp": table.has_timestamp,
                    "model_at": f"{model.path}:{model.line}" if model and model.line else "",
                    "sql": write_sql(statement.system, table, design),
                    "advice": advise_index(statement.system, table, condition),
                }
                if mismatch := _explain_need(need):
                    facts["mismatch"] = mismatch
                # Of several queries on one column, the advice is for the one that asks the most.
                weight = 2 * n_signs + bool(design.nulls or design.is_too_long)
                is_old = any(one.column == column for one in list_needs(forget_details(block)))
                yield Flaw((table.name, column.key), weight, facts, revision=1 if is_old else 2)


def _explain_need(need: Need) -> str:
    """Return why an index that begins with the column does not serve, or "" if there is none."""
    from spanproof.topics.requests.missing_index.keys import find_mismatch

    table, first = need.table, (need.column.key,)
    indexes = (index for index in table.indexes if index.keys[:1] == first)
    reasons = (find_mismatch(table, one, one.list_keys()[0][1], need.condition) for one in indexes)
    return next(filter(None, reasons), "")


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    table, purpose = facts["table"], f"{_PURPOSES[facts['purpose']]} {facts['column']}"
    grows = facts["has_inserts"] and facts["has_timestamp"]
    message = f"{name_place(total)} reads all of {table} to {purpose}"
    doubt = "it has no timestamp column" if facts["has_inserts"] else "no user has added to it"
    details = [f"No index serves {facts['call']}"]
    if "mismatch" in facts:
        details.append(f"The index on {facts['column']} {_MISMATCHES[facts['mismatch']]}.")
    if not grows:
        details.append(f"The table may stay small: {doubt}.")
    finding = total.finding(
        CODES,
        "pattern.missing_index",
        f"{message}, and requests add to that table" if facts["has_inserts"] else message,
        {"queries": total.n_cases},
        details=tuple(details),
        advice=facts["advice"],
        impact=Impact(None if grows else Harm.MINOR),
        frames=label_place(total.source, f"reads all of {table}")
        + label_place(facts["model_at"], "the index belongs here"),
    )
    del finding.evidence["advice"]
    # As the cause of a slow query, a minor finding would hide that one.
    return finding if grows else replace(finding, operations=frozenset())


RULE: Final = Rule(
    {
        "queries": search_statements("missing indexes", find_unserved),
        "unchecked": Across("unread catalogs", count_unchecked),
    },
    describe_each(_describe),
)
