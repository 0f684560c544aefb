"""A whole table: a query loads every row of a table that grows.

    POST /visits  ━━━━━━━━━━━━━━━      GET /visits              ━━━━━━━━━━
      INSERT INTO visit  ━━              SELECT … FROM visit      ━━

Many such tables are filled only by administrators, and nothing shows that. So this is minor.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.frames import label_place
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.growth import Flaw, Statement, search_statements
from spanproof.topics.requests.wording import PAGES, advise, name_place

if TYPE_CHECKING:
    from spanproof.calls.query_blocks import Block, Condition


def find_whole_tables(statement: Statement) -> Iterator[Flaw]:
    for block in statement.blocks:
        table = next(iter(block.sources.values()), None)
        if block.is_plain and table and table.has_timestamp and statement.has_inserts(table):
            groups = [[block.conditions], *block.alternatives]
            if not any(all(_has_key(block, one) for one in branches) for branches in groups):
                is_filtered = bool(block.conditions or block.alternatives)
                facts = {"table": table.name, "filtered": is_filtered}
                yield Flaw((table.name,), not is_filtered, facts)


def _has_key(block: Block, conditions: list[Condition]) -> bool:
    """Whether one of them asks for the rows of certain keys or indexed values."""
    for column in (one.column for one in conditions if one.test in ("=", "in")):
        table = block.sources[column.source]
        if table is None or table.is_reference(column.name) or column.name not in table.columns:
            return True
        if any({column.key, column.name.lower()} & {*index.keys} for index in table.indexes):
            return True
    return False


def _are_exempt(requests: Requests, queries: Int32) -> Mask:
    """One row is a lookup. Django's admin drops its LIMIT for as long as all fits on one page."""
    attributes = requests.attributes
    return np.asarray((attributes.returned_rows[queries] == 1) | attributes.is_paged[queries])


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    rows = f"every {'matching row' if facts['filtered'] else 'row'} of {facts['table']}"
    return total.finding(
        CODES,
        "pattern.unbounded_result",
        f"{name_place(total)} loads {rows} without a limit, and requests add to that table",
        {"queries": total.n_cases},
        details=(f"The query is {facts['call']}",),
        advice=advise("load one page at a time, with a LIMIT", PAGES, total),
        frames=label_place(total.source, f"loads {rows}"),
    )


RULE: Final = Rule(
    {"queries": search_statements("whole tables", find_whole_tables, _are_exempt)},
    describe_each(_describe),
)
