"""Calls in transactions: a request waits for another service while its transaction is open.

    POST /invoices   ━━━━━━━━━━━━━━━━━━━━━━
      BEGIN           ━
      UPDATE           ━━
      POST mail          ━━━━━━━━━━━━━━━━
      COMMIT                             ━━

Each connection has its own transactions; spans that name no connection are taken to share one.
SQLite holds nothing before the first write, so there only later calls count, unless the
transaction is IMMEDIATE or EXCLUSIVE (SQLite's documentation, "Transaction").
In a request without a BEGIN, other spans may prove a transaction (calls/inferred_transactions.py).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls import statements
from spanproof.calls.costs import measure_calls
from spanproof.calls.gen_ai import GenAi
from spanproof.calls.inferred_transactions import infer_transactions
from spanproof.calls.keys import Keys
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.requests import Requests
from spanproof.calls.transactions import START_MAX, Act, Transaction, find_control
from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.findings.frames import CodeFrame, label_place
from spanproof.recording import Recording
from spanproof.rules.searches import Rule
from spanproof.rules.shares import Key, are_most, count_calls, keep_usual
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    join_routes,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import describe_cost, name_place
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("transaction-call-ms", 100.0, "median duration of a call in a transaction")

_ROUTES_MAX: Final = 3
_LOCKING: Final = r"(?i)\W*BEGIN\s+(?:IMMEDIATE|EXCLUSIVE)\b"


class _Enclosed(NamedTuple):
    """Remote calls, each with the spans that begin and end its transaction, and when that ends."""

    calls: Int32
    begins: Int32
    ends: Int32
    end_ns: Int64
    is_inferred: Mask  # whether no span begins the transaction
    revision: Int32  # report/revisions.py


def tally_enclosed(part: Recording) -> Tally:
    """By service, key and route. A case is a call; its cost, its duration."""
    requests = part.requests
    least = part.thresholds[TIME] * MS
    is_slow = requests.duration >= least
    slow = rows_where(is_slow & requests.of_kind(SpanKind.CLIENT) & (requests.local_parent >= 0))
    if not (slow := slow[_are_remote(requests, slow)]).size:
        return {}
    if not (enclosed := _find_enclosed(requests, slow)):
        return {}
    time = measure_calls(requests, enclosed[0].calls)
    chosen = time >= least
    found = _Enclosed._make(one[chosen] for one in enclosed[0])
    calls, begins, ends, end_ns, is_inferred, revisions = found
    time = time[chosen]

    def describe(case: int) -> Example:
        call, begin = Operation(requests, calls[case]), Operation(requests, begins[case])
        facts: dict[str, object] = {
            "call_ns": int(time[case]),
            "transaction_ns": int(end_ns[case] - requests.start[begin.row]),
        }
        if is_inferred[case]:
            facts["open_since"] = begin.label
        elif source := requests.attributes.read_source(begin.row):
            facts["begins_at"] = str(source)
        if callers := requests.attributes.read_stack(call.row)[1:]:
            facts["called_from"] = [f"{file}:{line}" for file, line, _function in callers]
        example = describe_outgoing(call, [begin.row, call.row, ends[case]], facts)
        first = "in the transaction" if is_inferred[case] else "begins"
        return example._replace(culprit=2, roles=("", first, "remote call", "ends"))

    keys = (number_operations(requests, calls),)
    return tally(
        requests,
        calls,
        keys,
        describe,
        sizes=(time,),
        cost_ns=time,
        revisions=revisions,
        located=calls,
    )


def _are_remote(requests: Requests, rows: Int32) -> Mask:
    """Calls of HTTP, RPC and models. A database may be called by HTTP too."""
    attributes = requests.attributes
    if not rows.size:
        return np.zeros(0, np.bool_)
    asks = attributes.method.present | attributes.rpc_method.present | GenAi(attributes).present
    return asks[rows] & ~attributes.is_database[rows]


def _find_control(requests: Requests, rows: Int32) -> tuple[Mask, Mask]:
    """Of these calls: (those that begin a transaction, those that end one)."""
    role = find_control(requests, rows)
    return role == Act.BEGIN, (role == Act.COMMIT) | (role == Act.ROLLBACK)


def _find_enclosed(requests: Requests, near: Int32) -> tuple[_Enclosed, Keys] | None:
    """In the requests of these spans; None if those have no transaction."""
    inferred = infer_transactions(requests, near)
    beside = mask_of(requests.entry[near], len(requests))[requests.entry]
    near = rows_where(beside & requests.is_call)
    begins = near[_find_control(requests, near)[0]]
    if not (begins := np.append(begins, np.array([one.begin for one in inferred], np.int32))).size:
        return None
    calls, keys = find_calls(requests, begins)
    kinds = _enclose_recorded(requests, calls), _enclose_inferred(requests, calls, inferred)
    if not (some := [one for one in kinds if one]):
        return None
    found = _Enclosed(*map(np.concatenate, zip(*some, strict=True)))
    return found, keys.take(np.searchsorted(calls, found.calls))


def _enclose_inferred(
    requests: Requests, calls: Int32, transactions: list[Transaction]
) -> _Enclosed | None:
    if not transactions:
        return None
    calls = calls[_are_remote(requests, calls)]
    by_entry = Groups.numbered(calls, requests.entry[calls], len(requests))
    owners: dict[int, Transaction] = {}
    for one in sorted(transactions, key=lambda one: one.end_ns):  # the last to end counts
        own = by_entry.members(int(requests.entry[one.begin]))
        is_inside = requests.start[own] >= requests.end[one.begin]
        is_inside &= requests.end[own] <= one.end_ns + MS
        owners |= dict.fromkeys(own[is_inside].tolist(), one)
    if not owners:
        return None
    rows = np.array([(call, one.begin, one.end) for call, one in owners.items()], np.int32).T
    end_ns = np.array([one.end_ns for one in owners.values()], np.int64)
    revision = [one.find_revision(int(requests.start[call])) for call, one in owners.items()]
    is_inferred = np.ones(len(owners), np.bool_)
    return _Enclosed(rows[0], rows[1], rows[2], end_ns, is_inferred, np.array(revision, np.int32))


def _enclose_recorded(requests: Requests, calls: Int32) -> _Enclosed | None:
    in_request = requests.by_start(Groups.by(calls, requests.entry[calls]))
    rows = in_request.rows  # every other array here holds places in this one
    begins, holds, ends = _list_transactions(requests, in_request)
    if not begins.size:
        return None
    # Of the transactions that hold something before a call, take the one that ends last.
    order = np.argsort(holds)
    begins, holds, ends = begins[order], holds[order], ends[order]
    is_longest = ends == np.maximum.accumulate(ends)
    begins, holds, ends = begins[is_longest], holds[is_longest], ends[is_longest]
    remote = rows_where(_are_remote(requests, rows))
    nth = np.searchsorted(holds, remote) - 1
    is_inside = (nth >= 0) & (remote < ends[nth])
    is_inside &= requests.end[rows[remote]] <= requests.start[rows[ends[nth]]] + MS
    found, before, after = (rows[places[is_inside]] for places in (remote, begins[nth], ends[nth]))
    is_inferred, revision = np.zeros(found.size, np.bool_), np.ones(found.size, np.int32)
    return _Enclosed(found, before, after, requests.end[after], is_inferred, revision)


def _list_transactions(requests: Requests, calls: Groups) -> tuple[Int32, Int32, Int32]:
    """As places among these calls: where each begins, first holds something, and ends."""
    attributes = requests.attributes
    # The calls of each connection in each request follow each other, still in their order.
    connection = number_keys(calls.number, attributes.identify_connections(calls.rows))
    places = np.argsort(connection, kind="stable").astype(np.int32)
    rows, connection = calls.rows[places], connection[places]
    is_begin, is_end = _find_control(requests, rows)
    control = rows_where(is_begin | is_end)
    begins, ends = control[:-1], control[1:]
    is_pair = is_begin[begins] & is_end[ends] & (connection[begins] == connection[ends])
    begins, ends = begins[is_pair], ends[is_pair]
    # Outside SQLite, a transaction holds its connection from its BEGIN on.
    is_sqlite = attributes.db_system.take(rows).matches("sqlite".__eq__)
    takes_hold = (is_begin & ~is_sqlite) | attributes.transaction_mode.present[rows]
    if is_sqlite[begins].any():
        takes_hold |= attributes.statement.take(rows).matches(_takes_lock)
    holding = np.append(rows_where(takes_hold), rows.size)
    holds = holding[np.searchsorted(holding, begins)]
    is_held = holds < ends
    return places[begins[is_held]], places[holds[is_held]], places[ends[is_held]]


def _takes_lock(text: str) -> bool:
    words = statements.drop_comments(text[:START_MAX])
    return bool(statements.is_write(text) or re.match(_LOCKING, words))


def _count_enclosed(part: Recording, _wanted: frozenset[Key]) -> Counter[Key]:
    calls = rows_where(part.requests.of_kind(SpanKind.CLIENT))
    found = _find_enclosed(part.requests, calls[_are_remote(part.requests, calls)])
    return count_calls(part.requests, found[0].calls, found[1]) if found else Counter()


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{name_place(total)} keeps a transaction open while it waits {'up to ' * (n > 1)}"
        f"{roughly(facts['call_ns'])} for {facts['call']}{describe_cost(total, 'call') * (n > 1)}"
    )
    begins = f" begins at {facts['begins_at']} and" if "begins_at" in facts else ""
    detail = (
        f"The transaction{begins} holds its connection and its locks for "
        f"{roughly(facts['transaction_ns'])}."
    )
    if "open_since" in facts:
        detail = (
            f"Its BEGIN has no span, but it is open from {facts['open_since']} on, and holds its "
            f"connection for at least {roughly(facts['transaction_ns'])}."
        )
    return total.finding(
        CODES,
        "pattern.call_in_transaction",
        message,
        {"calls": n},
        details=(detail,),
        is_of_worst_case=True,
    )


def _list_findings(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """Routes that share a client share a finding, but each has its own transaction to fix."""
    for finding in join_routes(found["calls"], _describe):
        yield replace(finding, frames=(*finding.frames, *_label_routes(finding.series)))


def _label_routes(series: Sequence[Finding]) -> Iterator[CodeFrame]:
    """Yield for each route the innermost caller that not all of them have."""
    stacks = [one.evidence.get("called_from", ()) for one in series]
    for one, stack in zip(series[:_ROUTES_MAX], stacks, strict=False):
        own = (line for line in stack if not all(line in other for other in stacks))
        yield from label_place(next(own, ""), f"in the transaction of {one.evidence['operation']}")


RULE: Final = Rule(
    {"calls": keep_usual("calls in transactions", tally_enclosed, _count_enclosed, are_most)},
    _list_findings,
    (TIME,),
)
