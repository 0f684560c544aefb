"""Duplicate queries: a request runs one SELECT with the same values again and again.

    GET /page              ━━━━━━━━━━━━━━━━━━━━
      SELECT site, id = 1   ━━    ━━      ━━

A write or a commit in between may change the result, so the count begins anew after it. Values are
known if the statement has them, if its parameters were recorded, or from the probe's hash.
Queries at once may go to as many shards, unless their host, port and database are recorded.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls import statements
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.pauses import have_origins, measure_pauses
from spanproof.calls.requests import Requests
from spanproof.findings import Finding, Harm
from spanproof.findings.frames import CodeFrame, label_place
from spanproof.findings.harm import RARE_CASES, Impact
from spanproof.recording import Recording
from spanproof.rules.cases import number_rows
from spanproof.rules.searches import Rule
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    find_worst,
    join_routes,
    join_series,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.n_plus_one.limits import POLL
from spanproof.topics.requests.wording import (
    describe_cost,
    describe_loops,
    label_loops,
    list_loop_lines,
    name_loops,
    name_place,
    name_unit,
)
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

QUERIES: Final = Threshold("duplicate-queries", 3, "equal queries in one request", 2)
MAJOR: Final = Threshold("duplicate-queries-major", 5, "equal queries that are not minor", 2)

_REVISION_OF_BRAVE: Final = 4
_READS: Final = r"(?i)\W*(?:SELECT|BEGIN|H?GET|find)"
_ENDS_SNAPSHOT: Final = r"(?i)\W*(?:COMMIT|ROLLBACK)\b"


def tally_duplicates(part: Recording) -> Tally:
    """By service, key and route. A case is a request; its cost, all runs but each first one."""
    requests, limits = part.requests, part.thresholds
    suspects, value = _find_suspects(requests, limits[QUERIES])
    if not suspects.size:
        return {}
    calls, keys = find_calls(requests, suspects)
    in_request = requests.by_start(Groups.by(calls, requests.entry[calls]))
    rows, number = in_request.rows, np.full(len(requests), -1, np.int32)
    number[suspects] = value
    key = keys.number[np.searchsorted(calls, rows)]
    n_writes, places = (
        np.cumsum(_may_write(requests, rows).astype(np.int32)),
        rows_where(number[rows] >= 0),
    )
    runs = Groups.by(places, number[rows[places]], key[places], n_writes[places])
    idle = _sum_idle_time(requests, in_request)[runs.rows]
    n_pauses = runs.sum((runs.position > 0) & (idle - np.roll(idle, 1) >= limits[POLL] * MS))
    runs = Groups(rows[runs.rows], runs.bounds)
    is_poll = 2 * n_pauses >= runs.sizes - 1
    is_poll &= 2 * runs.sum(have_origins(requests, runs.rows)) < runs.sizes
    is_one_database = np.min(requests.attributes.identify_databases(runs.first), axis=0) >= 0
    n_counted = np.where(is_one_database, runs.sizes, requests.cover(runs)[1])
    runs = runs.keep((n_counted >= limits[QUERIES]) & ~is_poll)
    if not len(runs):
        return {}
    operation = number_operations(requests, runs.first)
    cases = Groups.by(np.arange(len(runs)), requests.entry[runs.first], operation)
    longest = find_worst(cases, [runs.sizes, requests.tiebreak[runs.first]])
    first, cost = runs.first[longest], runs.sum(requests.duration[runs.rows] * (runs.position > 0))

    def describe(case: int) -> Example:
        own = runs.members(longest[case])
        lines = map(requests.attributes.read_source, own[: 10 * MAJOR.default].tolist())
        sources = [str(line) for line in dict.fromkeys(lines) if line]
        facts = {"queries": int(own.size)} | ({"sources": sources[:4]} if sources[1:] else {})
        return _describe_run(requests, own, facts)

    return tally(
        requests,
        first,
        (operation[longest],),
        describe,
        marked=(first, requests.entry[first]),
        sizes=(runs.sizes[longest],),
        n_spans=cases.sum(runs.sizes[cases.rows]),
        cost_ns=cases.sum(cost[cases.rows]),
        revisions=np.where(requests.attributes.is_of_brave[first], _REVISION_OF_BRAVE, 1),
        located=runs.rows[runs.bounds[longest] + 1],
    )


def _describe_run(requests: Requests, calls: Int32, facts: dict[str, Any]) -> Example:
    """The second call is the first duplicate. The one before it may have other callers."""
    call, attributes = Operation(requests, calls[1]), requests.attributes
    loops = attributes.read_lines_in_loops(calls, call.row)
    example = describe_outgoing(call, calls, facts | {"in_loops": loops} if loops else facts)
    return example._replace(
        culprit=1 if attributes.read_stack(calls[0]) == attributes.read_stack(call.row) else 2,
        operations=example.operations | name_loops(call.service, call.request, loops),
    )


def _find_suspects(requests: Requests, n_min: int) -> tuple[Int32, Int32]:
    """(reads that their request repeats with equal values, a number for each set of equal ones)."""
    attributes, statement = requests.attributes, requests.attributes.statement
    rows = rows_where(requests.of_kind(SpanKind.CLIENT) & statement.present & ~attributes.failed)
    alike = Groups.by(rows, requests.entry[rows], statement.codes[rows])
    if not (rows := alike.keep(alike.sizes >= n_min).rows).size:
        return rows, rows
    values = attributes.hash_query_values(rows)
    is_known = (values >= 0) | statement.take(rows).only(values < 0).matches(
        statements.has_all_values
    )
    is_known &= statement.take(rows).only(is_known).matches(statements.is_stable_read)
    rows, values = rows[is_known], values[is_known]
    if not rows.size:
        return rows, rows
    database = attributes.identify_databases(rows)
    path = attributes.eager_path.codes[rows]  # the eager loads of two relations may meet one row
    number = number_rows(requests.entry[rows], statement.codes[rows], values, path, *database)
    is_repeated = np.bincount(number)[number] >= n_min
    return rows[is_repeated], number[is_repeated]


def _may_write(requests: Requests, calls: Int32) -> Mask:
    """A query without a statement may do anything, unless it says that it reads."""
    attributes = requests.attributes
    statement = attributes.statement.take(calls)
    other = attributes.summary.take(calls).otherwise(attributes.db_operation.take(calls))
    writes = statement.matches(
        lambda text: (
            statements.is_write(text) or re.match(_ENDS_SNAPSHOT, statements.drop_comments(text))
        )
    )
    return writes | other.only(~statement.present).matches(lambda text: not re.match(_READS, text))


def _sum_idle_time(requests: Requests, calls: Groups) -> Int64:
    """By place: a running sum of the time in which the request had no open call."""
    before = np.roll(calls.find_leaders(requests.end[calls.rows]), 1)
    return np.cumsum(measure_pauses(requests, before, calls.rows).clip(0) * (calls.position > 0))


def _describe(limits: Thresholds, total: Total) -> Finding:
    facts, unit = total.worst.facts, name_unit(total)
    message = (
        f"{facts['queries']:,} queries with the same values in one {unit}: {name_place(total)} "
        f"repeats {facts['call']}{describe_cost(total, unit)}"
    )
    harm = Harm.MINOR if facts["queries"] < limits[MAJOR] else None
    sources = facts.get("sources")
    own = [CodeFrame(*total.source)] if total.source else []
    lines = list_loop_lines(total.worst)
    loops = [frame for line, label in label_loops(lines) for frame in label_place(line, label)]
    details = [f"They are made at {', '.join(sources)}."] if sources else []
    return total.finding(
        CODES,
        "pattern.duplicate_query",
        message,
        {"requests": total.n_cases},
        details=(*details, *describe_loops(lines)),
        frames=(*own, *loops) if loops else (),
        impact=Impact(harm, rare_below=limits[RARE_CASES], n_repeats=facts["queries"]),
        is_of_worst_case=True,
    )


def list_duplicates(found: Mapping[str, Tally], limits: Thresholds) -> Iterator[Finding]:
    """Statements that one request repeats equally often are one finding.

    An ORM may load one object with several, and a loop may check several things for each item.
    """
    loads: dict[tuple[object, ...], list[Finding]] = {}
    for finding in join_routes(found["queries"], partial(_describe, limits)):
        n_queries = finding.evidence["queries"]
        # Small counts are equal by chance, so those must also have one line.
        source = finding.source if n_queries < limits[MAJOR] else bool(finding.source)
        key = finding.rows[0], n_queries, source, finding.evidence["requests"]
        loads.setdefault(key, []).append(finding)
    for findings in loads.values():
        findings.sort(key=lambda finding: finding.identity)
        lead, *others = findings
        if others:
            cost = sum(finding.impact.cost_ns for finding in findings)
            details = (_describe_other(finding, lead) for finding in others)
            series = [one for finding in findings for one in finding.series or [finding]]
            lead = replace(lead, impact=lead.impact._replace(cost_ns=cost))
            lead = join_series(lead, series, *details)
        yield lead


def _describe_other(finding: Finding, lead: Finding) -> str:
    line = f" (at {finding.source})" if finding.source != lead.source else ""
    return f"It also repeats {finding.evidence['call']}{line}"


RULE: Final = Rule({"queries": tally_duplicates}, list_duplicates, (QUERIES, MAJOR))
