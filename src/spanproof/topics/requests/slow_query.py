"""Slow queries: one statement often takes long, and takes much of its request.

    GET /cards     ━━━━━━━━━━━━━━━━━━━━━━
      SELECT cards  ━━━━━━━━━━━━━━━━━━━━

An ORM's span may include the wait for a connection, so the driver's span below it must be slow too.
The application's waits for a processor do not count (calls/delays.py).
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.calls import statements
from spanproof.calls.keys import Basis, Keys
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.query_attributes import lacks_plans
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.findings.harm import RARE_CASES, Impact
from spanproof.recording import Recording
from spanproof.rules.searches import Rule
from spanproof.rules.shares import Key, are_most, count_calls, keep_usual
from spanproof.rules.starts import excuse_starts
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    join_routes,
    number_operations,
    tally,
)
from spanproof.table.grouping import rows_where
from spanproof.table.texts import Style
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import describe_cost, name_place, name_result
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("slow-query-ms", 500.0, "duration from which a query is slow")
SHARE: Final = Threshold("slow-query-share", 0.25, "that time as a share of its request", most=1)

_OFTEN_RUNS, _OFTEN_SHARE = 5, 0.1
_REVISION_OF_BRAVE: Final = 4
_PLANS: Final = {
    "postgres": "EXPLAIN, and add an index where it shows a Seq Scan",
    "mysql": "EXPLAIN, and add an index where it shows the type ALL or index",
    "mariadb": "EXPLAIN, and add an index where it shows the type ALL or index",
    "sqlite": "EXPLAIN QUERY PLAN, and add an index where it shows SCAN",
}


def tally_slow(part: Recording) -> Tally:
    """By service, key and route. A case is a query; its cost, its duration."""
    requests, limits = part.requests, part.thresholds
    is_slow = requests.of_kind(SpanKind.CLIENT) & (requests.duration >= limits[TIME] * MS)
    slow = rows_where(is_slow & (requests.local_parent >= 0))
    if not slow.size or not (slow := slow[requests.attributes.is_database[slow]]).size:
        return {}
    rows = _find_queries(requests, slow)[0]
    above = requests.local_parent[requests.wrapper]
    prepared = requests.attributes.prepared
    inner = rows_where(prepared.statement.present & ~prepared.is_step & (above >= 0))
    worked = np.full(len(requests), -1, np.int64)
    np.maximum.at(worked, above[inner], requests.duration[inner])
    time = np.where(worked[rows] >= 0, worked[rows], requests.duration[rows])
    time += prepared.preparing_ns[rows]
    time, whole = requests.delays.time_spans(rows, time).most, requests.entry[rows]
    least = np.maximum(limits[TIME] * MS, limits[SHARE] * requests.delays.time_spans(whole).least)
    rows, time = rows[time >= least], time[time >= least]

    def describe(case: int) -> Example:
        query = Operation(requests, rows[case])
        facts = {
            "query_ns": int(time[case]),
            "request_ns": int(requests.duration[query.entry]),
            "library": query.find_library(_PLANS),
        }
        if lacks_plans(system := requests.attributes.db_system.at(query.row)):
            facts["store"] = system
        operations = frozenset(
            {query.in_route, query.in_service, query.in_request, name_result(query.in_route)}
        )
        return describe_outgoing(query, [query.row], facts)._replace(operations=operations)

    keys = (number_operations(requests, rows),)
    return tally(
        requests,
        rows,
        keys,
        describe,
        sizes=(time,),
        cost_ns=time,
        revisions=np.where(requests.attributes.is_of_brave[rows], _REVISION_OF_BRAVE, 1),
        located=rows,
    )


def _find_queries(requests: Requests, near: Integers) -> tuple[Int32, Keys]:
    """Those in the requests of these spans that succeed, and do not wait by design."""
    rows, keys = find_calls(requests, near)
    chosen = (keys.basis >= Basis.OPERATION) & (requests.local_parent[rows] >= 0)
    chosen &= ~requests.attributes.failed[rows] & requests.attributes.is_database[rows]
    chosen &= ~keys.text.only(chosen).matches(statements.is_waiting)
    return rows[chosen], keys.take(rows_where(chosen))


def _count_queries(part: Recording, wanted: frozenset[Key]) -> Counter[Key]:
    requests, keys = part.requests, "\n".join(key for _service, key in wanted)
    rows = rows_where(requests.of_kind(SpanKind.CLIENT) & requests.attributes.is_database)
    shapes = requests.attributes.statement.take(rows).templates(Style.SHAPE)
    is_other = shapes.matches(lambda shape: statements.mask_statement(shape) not in keys)
    return count_calls(requests, *_find_queries(requests, rows[~is_other]))


def _are_many(n_slow: int, n_all: int, _limits: Thresholds) -> bool:
    """A lock or a lost index may slow a statement for only a part of the recording."""
    return n_slow >= max(_OFTEN_RUNS, _OFTEN_SHARE * n_all)


def _describe(limits: Thresholds, total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"a query takes {'up to ' * (n > 1)}{roughly(facts['query_ns'])} in {name_place(total)}: "
        f"{facts['call']}{describe_cost(total, 'query') * (n > 1)}"
    )
    plan = _PLANS.get(facts["library"])
    advice = plan and f"run it with {plan}; if it is fast alone, it waits for a lock"
    if not plan and "store" in facts:
        advice = f"ask for less at once; if it is fast alone, check the load of {facts['store']}"
    return total.finding(
        CODES,
        "pattern.slow_query",
        message,
        {"queries": n},
        details=(f"The {'worst ' * (n > 1)}request takes {roughly(facts['request_ns'])}.",),
        advice=advice or "",
        impact=Impact(rare_below=limits[RARE_CASES], is_occasional=total.doubt > 0),
        brief=f"{facts['call']} takes {'up to ' * (n > 1)}{roughly(facts['query_ns'])}",
        is_of_worst_case=True,
    )


_SEARCH: Final = keep_usual("slow queries", tally_slow, _count_queries, are_most, _are_many)
RULE: Final = Rule(
    {"queries": excuse_starts(_SEARCH)},
    lambda found, limits: join_routes(found["queries"], partial(_describe, limits)),
    (TIME, SHARE),
)
