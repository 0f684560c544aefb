"""Large results: one query returns thousands of rows, which the application then has to handle.

    GET /products/7        ━━━━━━━━━━━━━━━━━━━━━━
      SELECT, 80,000 rows   ━━━      (gap)

A request that repeats a statement with a LIMIT reads in batches, whose size somebody has chosen.
"""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.calls import statements
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.findings import Finding
from spanproof.findings.frames import label_place
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import PAGES, advise, describe_cost, name_place, name_result
from spanproof.vocabulary.thresholds import Threshold

ROWS: Final = Threshold("large-result-rows", 5000, "rows that one query may return", 1)

_LIMIT: Final = r"(?i)\b(?:LIMIT|FETCH|TOP)\b"


def tally_large(part: Recording) -> Tally:
    """By service, key and route. A case is a query; its cost, its duration."""
    requests, attributes = part.requests, part.requests.attributes
    if not attributes.has_returned_rows:
        return {}
    large = rows_where((attributes.returned_rows > part.thresholds[ROWS]) & requests.ordinary)
    if not large.size:
        return {}
    # If an ORM and its driver have a span each, either may have the count, and one is the call.
    n_rows, above = attributes.returned_rows.copy(), requests.caller[large]
    is_nested = (above >= 0) & attributes.is_database[above]
    np.maximum.at(n_rows, above[is_nested], n_rows[large[is_nested]])
    calls = find_calls(requests, large)[0]
    # Some drivers give the rows that a write has changed.
    calls = calls[~attributes.statement.take(calls).matches(statements.is_write)]
    limited = calls[attributes.statement.take(calls).matches(re.compile(_LIMIT).search)]
    # The first batch often lacks the condition of the others, so equal sizes count too.
    for key in (
        number_operations(requests, limited),
        np.unique(n_rows[limited], return_inverse=True)[1],
    ):
        alike = Groups.by(limited, requests.entry[limited], key)
        calls = np.setdiff1d(calls, alike.keep(alike.sizes > 1).rows)
    rows = calls[n_rows[calls] > part.thresholds[ROWS]]

    def describe(case: int) -> Example:
        query, text = Operation(requests, rows[case]), attributes.statement.at(rows[case])
        facts = {
            "rows": int(n_rows[query.row]),
            "joins": len(re.findall(r"(?i)\bJOIN\b", text)),
            "has_limit": bool(re.search(_LIMIT, text)),
            "library": attributes.orm.at(query.row) or query.find_library(PAGES),
        }
        operations = frozenset({name_result(query.in_route)})
        return describe_outgoing(query, [query.row], facts)._replace(operations=operations)

    keys, cost = (number_operations(requests, rows),), requests.duration[rows]
    return tally(requests, rows, keys, describe, sizes=(n_rows[rows],), cost_ns=cost, located=rows)


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    amount = f"{facts['rows']:,} rows"
    advice = advise("count or sum in the database, or load one page at a time", PAGES, total)
    if facts["has_limit"]:
        advice = "ask for smaller pages, or lower the default of that limit"
    if facts["joins"] >= 2:
        loaders = " (selectinload, prefetch_related)" * (total.language != "nodejs")
        advice = (
            "if it joins several collections, their rows multiply, so load each with a query of "
            f"its own{loaders}; otherwise {advice}"
        )
    return total.finding(
        CODES,
        "pattern.large_result",
        f"a query returns {amount} in {name_place(total)}: {facts['call']}"
        + describe_cost(total, "query"),
        {"queries": total.n_cases},
        advice=advice,
        frames=label_place(total.worst.source, f"loads {amount}"),
        is_of_worst_case=True,
    )


RULE: Final = Rule({"queries": tally_large}, describe_each(_describe), (ROWS,))
