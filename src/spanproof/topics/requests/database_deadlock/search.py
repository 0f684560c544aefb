"""Finds the victims of deadlocks, and then the other request of each route's worst case."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from operator import add
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.database_errors import DEADLOCK, are_errors_of
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.transactions import Act, Transaction, list_transactions, name_table
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.tallies import Example, Tally, merge_tallies, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.vocabulary.thresholds import MS, Threshold

RELEASE: Final = Threshold(
    "deadlock-release-ms", 250.0, "time between the ends of the two queries of a deadlock"
)
_AT_ONCE_NS: Final = 5 * MS
_LOCKS_MAX: Final = 200  # the last ones of a transaction, which are compared


class Lock(NamedTuple):
    """A statement that takes locks. `values` is the probe's hash of its values, or ""."""

    position: int
    start_ns: int
    end_ns: int
    statement: str
    table: str
    values: str
    source: SourceLine | None

    def repeats(self, other: Lock) -> bool:
        return self.values == other.values != "" and self.statement == other.statement


class Party(NamedTuple):
    """A request that `waits` in one statement, with those before it in its transaction.

    Unless `is_delimited`, no span shows where that begins. `entry` is the position of the request.
    """

    service: str
    request: str
    trace_id: str
    entry: int
    system: str
    database: str
    held: tuple[Lock, ...]
    waits: Lock
    is_delimited: bool
    in_route: tuple[str, ...]


class _Match(NamedTuple):
    """`fit` counts the two waits that the other side explains: by values, and by table."""

    victim: int
    fit: tuple[int, int]
    tiebreak: tuple[int, int]
    party: Party


def search_deadlocks() -> Steps[tuple[Tally, dict[str, int]]]:
    """Each worst case has the facts "parties", with the victim first, and "candidates"."""
    found = yield from collect(_tally_victims, merge_tallies)
    if not found:
        return {}, {}
    victims = [total.worst.facts["parties"][0] for total in found.values()]
    matches = yield from collect(partial(_match_victims, victims), add)
    for nth, (name, total) in enumerate(found.items()):
        if own := [one for one in matches if one.victim == nth]:
            best = max(own, key=lambda one: (one.fit, one.tiebreak, one.party.waits.position))
            n_equal = len({one.party.entry for one in own if one.fit == best.fit})
            more = {"parties": (victims[nth], best.party), "candidates": n_equal}
            found[name] = total._replace(worst=total.worst._replace(facts=total.worst.facts | more))
    return found, {}


def _tally_victims(part: Recording) -> Tally:
    """By service and route. A case is a query that the database aborted; its cost, its wait."""
    requests, attributes = part.requests, part.requests.attributes
    rows = rows_where(attributes.failed & requests.is_call)
    if not (owners := _find_owners(requests, rows[are_errors_of(DEADLOCK, requests, rows)])):
        return {}
    rows = _drop_twins(requests, np.array(sorted(owners), np.int32))

    def describe(case: int) -> Example:
        row = int(rows[case])
        victim, entry = _describe_party(requests, row, owners[row]), requests.entry[row]
        facts = {
            "service": victim.service,
            "operation": victim.request,
            "call": victim.waits.statement,
            "status": int(attributes.http_status[entry]),
            "has_failed": bool(attributes.failed[entry]),
            "orm": attributes.orm.at(row),
            "parties": (victim,),
            "candidates": 0,
        }
        source = Operation(requests, row).source
        return Example((victim.service,), [row], facts, route=victim.request, source=source)

    keys = requests.service.codes[rows], name_requests(requests, rows).codes
    time, has_failed = requests.duration[rows], attributes.failed[requests.entry[rows]]
    sizes = has_failed.astype(np.int64), time
    return tally(requests, rows, keys, describe, sizes=sizes, cost_ns=time)


def _drop_twins(requests: Requests, victims: Int32) -> Int32:
    """An ORM and its driver may both record a query, and describe its database differently."""
    groups = requests.by_start(Groups.by(victims, requests.entry[victims]))
    rows, before = groups.rows, np.roll(groups.rows, 1)
    connection = requests.attributes.identify_connections(rows)
    is_twin = (requests.start[rows] < requests.end[before]) & (connection == np.roll(connection, 1))
    return np.sort(rows[~is_twin | (groups.position == 0)])


def _find_owners(requests: Requests, rows: Int32) -> dict[int, Transaction]:
    """The transaction of each of these spans that writes, locks or fails."""
    wanted = set(rows.tolist())
    transactions = list_transactions(requests, rows) if wanted else ()
    return {row: one for one in transactions for row, _role in one.steps if row in wanted}


def _describe_party(requests: Requests, row: int, transaction: Transaction) -> Party:
    attributes, span = requests.attributes, Operation(requests, row)
    # Only the probe names connections, and it records every BEGIN.
    is_autocommit = transaction.begin < 0 <= attributes.identify_connections(np.array([row]))[0]
    held: list[int] = []
    for step, role in transaction.steps:
        if step == row or is_autocommit:
            break
        if role is Act.NONE and transaction.begin < 0:  # what follows an error is a new attempt
            held.clear()
        elif role and requests.start[transaction.undone.get(step, row)] >= requests.start[row]:
            held.append(step)
    *locks, waits = _describe_locks(requests, np.array([*held[-_LOCKS_MAX:], row], np.int32))
    return Party(
        service=span.service,
        request=span.request,
        trace_id=span.trace_id,
        entry=int(requests.positions[span.entry]),
        system=attributes.db_system.at(row),
        database=attributes.database.at(row),
        held=tuple(locks),
        waits=waits,
        is_delimited=bool(is_autocommit) or transaction.begin >= 0,
        in_route=span.in_route,
    )


def _describe_locks(requests: Requests, rows: Int32) -> Iterator[Lock]:
    attributes = requests.attributes
    for row in rows.tolist():
        yield Lock(
            position=int(requests.positions[row]),
            start_ns=int(requests.start[row]),
            end_ns=int(requests.end[row]),
            statement=Operation(requests, row).label,
            table=name_table(requests, row),
            values=attributes.values_hash.at(row),
            source=attributes.read_source(row),
        )


def _match_victims(victims: list[Party], part: Recording) -> list[_Match]:
    """The queries that ran while a victim waited, and ended when it gave up its locks."""
    requests, matches = part.requests, []
    queries = rows_where(requests.is_call & requests.attributes.is_database)
    start, end = requests.start[queries], requests.end[queries]
    has_failed = requests.attributes.failed[queries]
    entry = requests.positions[requests.entry[queries]]
    for nth, victim in enumerate(victims):
        waits = victim.waits
        apart = abs(end - waits.end_ns)
        overlap = np.minimum(end, waits.end_ns) - np.maximum(start, waits.start_ns)
        # A query that hardly waited only passed by. But MySQL aborts one as soon as there is a
        # cycle, so the query that closes it need not wait.
        has_waited = overlap >= (waits.end_ns - waits.start_ns) // 10
        has_waited |= requests.attributes.is_mysql[queries] & (apart <= _AT_ONCE_NS)
        fits = (overlap > 0) & has_waited & (apart <= part.thresholds[RELEASE] * MS)
        fits &= ~(has_failed & (entry == victim.entry))  # the victim, or its twin
        for row, transaction in _find_owners(requests, queries[fits]).items():
            other = _describe_party(requests, row, transaction)
            if fit := _compare(victim, other):
                tiebreak = -abs(other.waits.end_ns - waits.end_ns), int(requests.tiebreak[row])
                matches.append(_Match(nth, fit, tiebreak, other))
    return matches


def _compare(victim: Party, other: Party) -> tuple[int, int] | None:
    """How well each one's wait is explained by the other's locks; None if they make no cycle."""
    if len({victim.database, other.database} - {""}) > 1 or victim.system != other.system:
        return None
    sides = (victim.waits, other.held), (other.waits, victim.held)
    by_values = sum(any(map(waits.repeats, held)) for waits, held in sides)
    # A COMMIT has no table, but its deferred constraints may lock any.
    by_table = sum(any(waits.table in ("", one.table) for one in held) for waits, held in sides)
    # One statement can lock many rows, and a foreign key locks a row of another table.
    is_alike = victim.waits.table == other.waits.table and bool(other.held or not victim.held)
    return (by_values, by_table) if by_table == len(sides) or is_alike else None
