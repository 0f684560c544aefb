"""Transactions whose BEGIN has no span, where other spans prove them.

    UPDATE by an ORM ━━        POST ━━━━━━━━        commit ━━
                     └──────── open at least for so long ──┘

A transaction lasts from its first proof to the first end after that. Taking a connection proves
nothing, since a request may keep one for several transactions (Spring's open-session-in-view).
These are the proofs:

- An ORM writes, locks or saves, which it does only in a transaction (Jakarta Persistence 3.1,
  `EntityManager`, under `TransactionRequiredException`).
- A repository's method that would commit by itself does not, and so has joined a transaction.
- A driver's COMMIT follows a lock, directly follows a write, or ends a connection that has written.
- A write past the ORM, as by Spring's `JdbcClient`, is on the connection that the ORM then commits.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import IntEnum
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, is_among
from spanproof.calls.forests import find_tops
from spanproof.calls.requests import Requests
from spanproof.calls.transactions import Act, Transaction, find_access, find_control
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.attributes import THREAD_ID
from spanproof.vocabulary.instrumentations import INSTRUMENTATIONS, Role
from spanproof.vocabulary.thresholds import MS

_QUICK_NS: Final = 100 * MS  # a pool that records so short a wait records every one
_ENDS: Final = (Act.COMMIT, Act.ROLLBACK)


class _Mark(IntEnum):
    """What a span, or an event of a connection, says about the transactions around it."""

    NONE = 0
    PROOF = 1
    STATEMENT = 2  # it may have committed by itself
    ACQUIRE = 3
    FAILURE = 4  # a rollback without a span may follow
    ORM_END = 5
    DRIVER_END = 6


def infer_transactions(requests: Requests, spans: Int32) -> list[Transaction]:
    """Return those in the requests of these spans that have no BEGIN. It loops, so choose well.

    The `begin` of each is its first proof. Its `end` may be the span of its connection.
    """
    attributes, spellings, n = requests.attributes, requests.attributes.spellings, len(requests)
    if not (spans.size and spellings.has_any and spellings.find(lambda one: one.hides_begin).any()):
        return []
    rows = rows_where(mask_of(requests.entry[spans], n)[requests.entry] & requests.ordinary)
    role = np.zeros(n, np.int8)
    calls = rows[(attributes.is_database & requests.is_call & ~attributes.is_cache)[rows]]
    calls = calls[~attributes.prepared.is_step[calls]]
    control = find_control(requests, calls)
    role[calls] = np.where(control > 0, control, find_access(requests, calls))
    has_begin = mask_of(requests.entry[calls[control == Act.BEGIN]], n)
    rows = rows[~has_begin[requests.entry[rows]]]

    method = _find_above(requests, spellings.are(Role.REPOSITORY))
    mark = _mark_spans(requests, role, mask_of(calls, n), method)
    role[mark == _Mark.ORM_END] = Act.COMMIT
    rows = rows[mark[rows] > 0]
    # An ORM's commit first sends the writes that it had delayed, and a failure counts as it ends.
    is_late = is_among(mark[rows], (_Mark.ORM_END, _Mark.FAILURE))
    times = np.where(is_late, requests.end[rows], requests.start[rows])
    marks, roles = mark[rows], role[rows]
    for own, event in zip(_ENDS, (Role.COMMIT, Role.ROLLBACK), strict=True):
        owners, at = spellings.find_events(event)
        is_wanted = mask_of(rows, n)[owners]
        owners, at = owners[is_wanted], at[is_wanted]
        rows, times = np.append(rows, owners), np.append(times, at)
        marks = np.append(marks, np.full(at.size, _Mark.DRIVER_END))
        roles = np.append(roles, np.full(at.size, own))

    thread = attributes.identifiers((THREAD_ID,), rows).codes
    threads = Groups.by(np.arange(rows.size), requests.entry[rows], thread)
    threads = threads.keep(threads.max(marks[threads.rows]) >= _Mark.ORM_END)
    threads = threads.sort(times, marks.astype(np.int64), requests.tiebreak[rows])
    return [
        found
        for own in map(threads.members, range(len(threads)))
        for found in _follow(requests, method, rows[own], times[own], marks[own], roles[own])
    ]


def _find_above(requests: Requests, chosen: Mask) -> Int32:
    """By row: the nearest chosen span at or above it in its request, or −1."""
    top = find_tops(np.where(chosen, np.int32(-1), requests.local_parent))[0]
    return np.where(chosen[top], top, np.int32(-1))


def _mark_spans(requests: Requests, role: Integers, is_call: Mask, method: Int32) -> Integers:
    """By row. `method` is the span of the repository that it is in, or −1."""
    attributes, n = requests.attributes, len(requests)
    spellings = attributes.spellings
    is_orm = spellings.find(lambda one: one.needs_transaction)
    hides_begin = spellings.find(lambda one: one.hides_begin)
    is_orm_end = is_orm & spellings.are(Role.COMMIT)
    is_end = is_among(role, _ENDS) & hides_begin & (_find_above(requests, is_orm_end) < 0)

    # A flush has no span of the ORM, but may have that of a repository which is built on it.
    is_flush = spellings.find(lambda one: one.transactional)
    is_flush &= mask_of(requests.entry[is_orm], n)[requests.entry]
    by_orm = _find_above(requests, is_orm | is_flush) >= 0
    is_proof = is_among(role, (Act.WRITE, Act.LOCK)) & by_orm
    is_proof |= is_orm & spellings.are(Role.ORM_SAVE)
    finds = rows_where(is_orm & spellings.are(Role.ORM_FIND) & (method >= 0))
    is_proof[finds] = _are_transactional(requests, method[finds])

    cases = {
        _Mark.ORM_END: is_orm_end,
        _Mark.DRIVER_END: is_end,
        _Mark.FAILURE: attributes.failed & (is_call | is_orm | (method == np.arange(n))),
        _Mark.PROOF: is_proof,
        _Mark.ACQUIRE: spellings.are(Role.ACQUIRE, Role.HOLD),
        _Mark.STATEMENT: is_call & hides_begin & ~is_among(role, _ENDS),
    }
    return np.select([*cases.values()], [*cases], _Mark.NONE)


def _are_transactional(requests: Requests, methods: Int32) -> Mask:
    patterns = (one.transactional for one in INSTRUMENTATIONS if one.transactional)
    return requests.attributes.name.take(methods).matches(re.compile("|".join(patterns)).fullmatch)


def _follow(
    requests: Requests, method: Int32, rows: Int32, times: Int64, marks: Integers, roles: Integers
) -> Iterator[Transaction]:
    """Yield the transactions of one thread of a request, given its marks in their order."""
    pending: list[tuple[int, _Mark, Act]] = []
    spelled, n_taken = requests.attributes.spellings.role, 0
    columns = rows.tolist(), times.tolist(), map(_Mark, marks.tolist()), map(Act, roles.tolist())
    for row, time, mark, role in zip(*columns, strict=True):
        n_taken += int(spelled[row] == Role.ACQUIRE)
        if mark is _Mark.FAILURE:
            pending.clear()
            continue
        if mark < _Mark.ORM_END:
            pending.append((row, mark, role))
            continue
        # An end within a repository's method is that of the method's own transaction.
        cut = len(pending) if method[row] >= 0 else 0
        while cut and method[pending[cut - 1][0]] == method[row]:
            cut -= 1
        own, pending = pending[cut:], pending[:cut]
        first = _find_first_proof(requests, own, row, mark)
        proven_ns = int(requests.start[own[first][0]]) if first < len(own) else time
        if mark is _Mark.ORM_END:
            first = min([first, *_list_joined_writes(own, n_taken)])
        if own := own[first:]:
            yield Transaction(
                begin=own[0][0],
                end=row,
                end_ns=int(requests.start[row]) if mark is _Mark.ORM_END else time,
                commits=role is Act.COMMIT and not requests.attributes.failed[row],
                joined_until_ns=proven_ns,
                steps=[(step, access) for step, _mark, access in own if access],
            )


def _find_first_proof(
    requests: Requests, before: list[tuple[int, _Mark, Act]], end: int, kind: _Mark
) -> int:
    """Return the place of the first mark that is surely in the transaction; else their number."""
    proofs = [at for at, (_row, mark, _role) in enumerate(before) if mark is _Mark.PROOF]
    if kind is _Mark.DRIVER_END:
        proofs += _list_driver_proofs(requests, before, end)
    return min(proofs, default=len(before))


def _list_driver_proofs(
    requests: Requests, before: list[tuple[int, _Mark, Act]], end: int
) -> Iterator[int]:
    """Yield the places of the statements that this COMMIT or ROLLBACK of a driver ends."""
    taken = [at for at, (_row, mark, _role) in enumerate(before) if mark is _Mark.ACQUIRE]
    since = taken[-1] if taken else 0  # earlier statements may be another connection's
    if requests.attributes.spellings.role[end] == Role.HOLD:
        if taken and before[since][0] != end:
            return  # the statements since then may be those of the other connection
        is_same_connection = True
    else:  # by default, sqlx records only a slow wait, so a later one may be missing
        is_same_connection = bool(taken) and requests.duration[before[since][0]] < _QUICK_NS
    for at, (_row, _mark, role) in enumerate(before[since:], since):
        is_last = at == len(before) - 1
        if role is Act.LOCK or (role is Act.WRITE and (is_same_connection or is_last)):
            yield at


def _list_joined_writes(before: list[tuple[int, _Mark, Act]], n_taken: int) -> Iterator[int]:
    """Yield the places of the writes that an ORM's commit ends. The thread has had `n_taken`.

    Outside a transaction, each such write takes a connection of its own, and so does a transaction
    that begins later, unless the ORM has kept one (Spring's `DataSourceUtils.getConnection` and
    `JpaTransactionManager.doBegin`).
    """
    if not n_taken:
        return  # connections are not recorded
    taken = [at for at, (_row, mark, _role) in enumerate(before) if mark is _Mark.ACQUIRE]
    if len(taken) > 1:
        return  # the ORM may commit either
    has_no_other = not taken or n_taken == 1
    since = taken[0] if taken else 0
    for at, (_row, _mark, role) in enumerate(before[since:], since):
        # If the ORM had kept another one, the transaction after the last statement would be empty.
        is_last = at == len(before) - 1
        if role in (Act.WRITE, Act.LOCK) and (has_no_other or is_last):
            yield at


def add_delayed_saves(requests: Requests, transactions: list[Transaction]) -> None:
    """Give each transaction the saves that its ORM wrote only later."""
    spellings, n = requests.attributes.spellings, len(requests)
    if not transactions or not spellings.has_role(Role.ORM_SAVE):
        return
    is_save = spellings.are(Role.ORM_SAVE) & ~requests.attributes.failed
    writes = np.array([row for one in transactions for row in one.writes], np.int32)
    has_written = mask_of(_find_above(requests, is_save)[writes], n + 1)[:-1]
    rows = rows_where(is_save & ~has_written)
    by_entry = Groups.numbered(rows, requests.entry[rows], n)
    for one in transactions:
        if one.begin >= 0 and one.writes:
            saves = by_entry.members(int(requests.entry[one.begin]))
            is_inside = requests.start[saves] >= requests.start[one.begin]
            is_inside &= requests.end[saves] <= requests.start[one.writes[-1]]
            one.saves = saves[is_inside].tolist()
