"""Missing indexes: a query looks for rows of a growing table, and no index serves it.

    POST /readers  ━━━━━━━━━━━━━━━━━━━━      GET /me                     ━━━━━━━━
      INSERT INTO reader  ━━                   SELECT … WHERE token = ?    ━━

The database's plan is not asked: for a small table it is a scan in any case. There is one finding
for each table and column. It is minor if the table has only one of the two signs of growth.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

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
    "partial": "is partial, and this query does not test its condition",
    "partitions": "is missing on some partitions",
    "later keys": "lacks the later columns of this order, or their directions",
}
_PURPOSES: Final = {"filter": "find rows by", "join": "join rows by", "order": "sort it by"}
_REVISION_OF_MIXED_LEVELS: Final = 4


def find_unserved(statement: Statement) -> Iterator[Flaw]:
    from spanproof.topics.requests.missing_index.access import is_pruned, list_needs, mixes_levels
    from spanproof.topics.requests.missing_index.advice import design_index, write_sql

    for block in statement.blocks:
        for need in list_needs(block):
            table, condition, column = need.table, need.condition, need.column
            has_inserts, model = statement.has_inserts(table), table.model
            if n_signs := has_inserts + table.has_timestamp:
                design = design_index(statement.system, table, condition)
                facts = {
                    "table": table.name,
                    "column": column.key if column.function else column.name,
                    "purpose": need.purpose,
                    "has_inserts": has_inserts,
                    "has_timestamp": table.has_timestamp,
                    "model_at": f"{model.path}:{model.line}" if model and model.line else "",
                    "sql": write_sql(statement.system, table, design),
                    "advice": _advise(statement.system, need),
                }
                if mismatch := _explain_need(need):
                    facts["mismatch"] = mismatch
                if is_pruned(block, column.source):
                    facts["is_pruned"] = True
                # Of several queries on one column, the advice is for the one that asks the most.
                weight = 2 * n_signs + bool(design.nulls or design.is_too_long or design.later)
                revision = _REVISION_OF_MIXED_LEVELS if mixes_levels(block) else 1
                yield Flaw((table.name, column.key), weight, facts, revision)


def _advise(system: str, need: Need) -> str:
    from spanproof.topics.requests.missing_index import advice

    text = advice.advise_index(system, need.table, need.condition)
    if need.purpose == "order":
        text += advice.warn_of_adoption(need.table, need.condition)
    if need.may_not_suffice:
        text += "; that ends the scan only if the planner has an index for the rest of the OR too"
    return text


def _explain_need(need: Need) -> str:
    """Return why an index that begins with the column does not serve, or "" if there is none."""
    from spanproof.topics.requests.missing_index.keys import find_mismatch

    table, condition = need.table, need.condition
    for index in (one for one in table.indexes if one.keys[:1] == (need.column.key,)):
        if mismatch := find_mismatch(table, index, index.list_keys()[0][1], condition):
            return mismatch
        if index.predicate:
            return "partial"
        if index.missing_in:
            return "partitions"
        if condition.later:
            return "later keys"
    return ""


def _name_extent(facts: Mapping[str, Any]) -> str:
    if "is_pruned" in facts or facts.get("mismatch") == "partitions":
        return "whole partitions of"
    return "all of"


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    table, purpose = facts["table"], f"{_PURPOSES[facts['purpose']]} {facts['column']}"
    grows = facts["has_inserts"] and facts["has_timestamp"]
    reads = f"reads {_name_extent(facts)} {table}"
    message = f"{name_place(total)} {reads} to {purpose}"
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
        frames=label_place(total.source, reads)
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
