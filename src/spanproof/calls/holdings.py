"""Which requests hold a database connection at some moment, as far as their spans show it.

                                    ┊ the moment
    BEGIN ━                         ┊         ━ COMMIT      an open transaction
    connection ━━━━━━━━━━━━━━━━━━━━━┊━━━━━━━━━━━━           a span that stays open, or a query
    acquire ━                       ┊         ━ COMMIT      it ends a transaction only later
    ORM's write ━                   ┊         ✕ timeout     it gets no connection before its commit

A connection that was taken, and has no end, proves nothing: its return has no span.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_among
from spanproof.calls.database_errors import find_pool_errors
from spanproof.calls.inferred_transactions import infer_transactions
from spanproof.calls.outgoing import find_calls
from spanproof.calls.requests import Requests
from spanproof.calls.transactions import Act, find_access, find_control
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.instrumentations import DRIVERS, Role

_ENDS: Final = (Act.COMMIT, Act.ROLLBACK)


class Holding(NamedTuple):
    """The span that shows it, and the time for which the connection is held at least."""

    row: int
    since: int
    until: int
    revision: int = 1  # of `pattern.pool_timeout` (report/revisions.py)


def find_open_begins(requests: Requests, entries: Int32, time: int) -> Iterator[int]:
    """Those of these requests that no COMMIT or ROLLBACK has ended by that time."""
    calls = find_calls(requests, entries)[0]
    calls = calls[requests.end[calls] < time]
    calls = calls[np.argsort(requests.start[calls], kind="stable")]
    role, connection = (
        find_control(requests, calls),
        requests.attributes.identify_connections(calls),
    )
    stacks: dict[tuple[int, int], list[int]] = {}  # connections without a number share one
    for at in rows_where(role > 0).tolist():
        stack = stacks.setdefault((requests.entry[calls[at]], connection[at]), [])
        if role[at] == Act.BEGIN:
            stack.append(int(calls[at]))
        elif role[at] in (Act.COMMIT, Act.ROLLBACK):
            del stack[-1:]
    return (row for stack in stacks.values() for row in stack)


def list_holdings(requests: Requests, entries: Int32, time: int) -> list[Holding]:
    """Those of these requests that need no BEGIN. Each request counts by its best evidence."""
    if not entries.size or not requests.attributes.spellings.has_any:
        return []
    rows = rows_where(mask_of(entries, len(requests))[requests.entry] & requests.ordinary)
    inferred = infer_transactions(requests, entries)
    kinds = (
        _list_open_spans(requests, rows),
        _list_acquired(requests, rows),
        (
            Holding(one.begin, int(requests.start[one.begin]), one.end_ns, one.find_revision(time))
            for one in inferred
        ),
        _list_queries(requests, rows),
        _list_uncommitted(requests, rows),
    )
    found: list[Holding] = []
    for kind in kinds:
        known = {requests.entry[one.row] for one in found}
        held = (one for one in kind if one.since < time <= one.until)
        found += (one for one in held if requests.entry[one.row] not in known)
    return found


def find_waiting(requests: Requests, time: int) -> Mask:
    """By row: the entries of the requests that wait for a connection at that time."""
    waits = requests.attributes.spellings.are(Role.ACQUIRE, Role.HOLD)
    rows = rows_where(waits & (requests.start < time) & (time <= requests.end))
    owners, acquired = requests.attributes.spellings.find_events(Role.ACQUIRE)
    rows = rows[~mask_of(owners[acquired < time], len(requests))[rows]]
    return mask_of(requests.entry[rows], len(requests))


def _read_recorded_ends(requests: Requests) -> Int64:
    return requests.identity.table.numbers("spans", "end_time_unix_nano")


def _list_open_spans(requests: Requests, rows: Int32) -> Iterator[Holding]:
    owners, acquired = requests.attributes.spellings.find_events(Role.ACQUIRE)
    is_wanted, ends = mask_of(rows, len(requests))[owners], _read_recorded_ends(requests)
    for row, since in zip(owners[is_wanted].tolist(), acquired[is_wanted].tolist(), strict=True):
        yield Holding(row, since, int(ends[row]))


def _list_acquired(requests: Requests, rows: Int32) -> Iterator[Holding]:
    """Each end of a transaction belongs to the last connection that has had none."""
    attributes = requests.attributes
    rows = rows[attributes.spellings.find(lambda one: one.hides_begin)[rows]]
    takes = attributes.spellings.are(Role.ACQUIRE)
    is_end = mask_of(rows[is_among(find_control(requests, rows), _ENDS)], len(requests))
    rows = rows[~(takes & attributes.failed)[rows] & ~requests.under(is_end)[rows]]
    groups = requests.by_start(Groups.by(rows, requests.entry[rows]))
    for own in map(groups.members, range(len(groups))):
        taken: list[int] = []
        follows_call = False  # a driver may record two calls for one end
        for row in own.tolist():
            if takes[row]:
                taken.append(row)
            elif is_end[row] and taken and not follows_call:
                first = taken.pop()
                yield Holding(first, int(requests.end[first]), int(requests.end[row]))
            follows_call = bool(is_end[row] and requests.is_call[row])


def _list_queries(requests: Requests, rows: Int32) -> Iterator[Holding]:
    """A driver's span begins only once it has its connection, unlike that of an ORM."""
    attributes, ends = requests.attributes, _read_recorded_ends(requests).copy()
    is_driver = attributes.spellings.find(lambda one: one.library in DRIVERS)
    rows = rows[(is_driver & attributes.own_statement.present & ~attributes.prepared.is_step)[rows]]
    if requests.shortened:  # it keeps the connection until its rows are closed
        reads = rows_where(requests.shortened.query >= 0)
        np.maximum.at(ends, requests.shortened.query[reads], ends[reads])
    return (Holding(row, int(requests.start[row]), int(ends[row])) for row in rows.tolist())


def _list_uncommitted(requests: Requests, rows: Int32) -> Iterator[Holding]:
    """An ORM writes only in a transaction, which is still open if no commit or failure follows."""
    attributes, spellings = requests.attributes, requests.attributes.spellings
    is_orm = spellings.find(lambda one: one.needs_transaction)
    writes = rows[requests.under(is_orm)[rows]]
    writes = writes[find_access(requests, writes) != Act.NONE]
    victims = find_pool_errors(requests).rows if writes.size else writes
    may_end = spellings.are(Role.COMMIT, Role.ROLLBACK) | attributes.failed
    may_end[victims] = False
    last_end = requests.start.copy()  # by entry
    np.maximum.at(last_end, requests.entry[may_end], requests.end[may_end])
    entries = requests.entry[writes]
    is_open = np.isin(entries, requests.entry[victims]) & (
        requests.start[writes] > last_end[entries]
    )
    for row in requests.by_start(Groups.by(writes[is_open], entries[is_open])).first.tolist():
        yield Holding(row, int(requests.start[row]), int(requests.end[requests.entry[row]]))
