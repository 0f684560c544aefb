"""Transactions that their request leaves open, so that their connection is never returned.

    POST /reserve   ━━━━━━━━━━━━
      BEGIN          ━
      SELECT           ━━                neither COMMIT nor ROLLBACK follows

pgx does not roll back when the context of `Begin` ends (jackc/pgx, pgxpool/pool.go, `Pool.Begin`).
But an end may only lack its span: many pools roll back silently, and otelpgx records nothing for a
context without a span. So `are_leaked` asks for more than a missing end.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask, is_among
from spanproof.calls.holdings import find_open_begins
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.transactions import Act, find_control
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.identity import MISSING
from spanproof.vocabulary.calls import UNFINISHED
from spanproof.vocabulary.otlp import SpanKind

_NEVER: Final = np.iinfo(np.int64).max
_REPEATED: Final = 2  # transactions without an end; one span may have been lost


class Sign(Enum):
    """What a process shows of an instrumentation, or of a route."""

    KNOWN = auto()  # its source shows that it records ends as it does BEGINs
    ENDS = auto()  # it has recorded an end
    STRAY_END = auto()  # it has recorded an end outside the request of its BEGIN
    RECOVERS = auto()  # a query succeeds after the victim has given up
    ROUTE_ENDS = auto()  # this route has ended a transaction


class Unended(NamedTuple):
    """The rows of BEGINs, and each sign with the name of its instrumentation's scope or route."""

    begins: list[int]
    signs: set[tuple[Sign, str]]


def are_leaked(n_unended: int, n_other_holders: int, signs: set[Sign]) -> bool:
    """Whether one route's transactions without an end are why a pool has run out."""
    if not signs & {Sign.KNOWN, Sign.ENDS}:
        return False  # no transaction would have an end
    if Sign.STRAY_END in signs:
        return False  # their ends may be in other traces
    if not n_other_holders and Sign.RECOVERS not in signs:
        return True  # nothing else holds the pool, and it stays empty
    # They can have taken only a part of the pool, and that takes better evidence.
    is_unusual = {Sign.KNOWN, Sign.ROUTE_ENDS} <= signs
    return is_unusual and n_unended >= max(_REPEATED, n_other_holders)


def find_unended(requests: Requests, entries: Int32, ended_by: int, gave_up_at: int) -> Unended:
    """`entries` are all of one process. Only requests that have `ended_by` then can leak."""
    attributes, entry, n = requests.attributes, requests.entry, len(requests)
    rows = rows_where(mask_of(entries, n)[entry] & requests.is_call & attributes.is_database)
    rows = rows[~attributes.prepared.is_step[rows]]
    control = find_control(requests, rows)
    begins, ends = rows[control == Act.BEGIN], rows[is_among(control, (Act.COMMIT, Act.ROLLBACK))]
    n_begins, n_ends = (np.bincount(entry[own], minlength=n) for own in (begins, ends))
    has_ended = requests.busy_until[entries] < ended_by
    leaking = entries[has_ended & (n_begins > n_ends)[entries]]
    leaking = leaking[_are_whole(requests, leaking)]

    by_sign = {
        Sign.KNOWN: begins[attributes.spellings.find(lambda one: one.records_ends)[begins]],
        Sign.ENDS: ends,
        Sign.STRAY_END: ends[n_begins[entry[ends]] == 0],
        Sign.RECOVERS: rows[(requests.start[rows] > gave_up_at) & ~attributes.failed[rows]],
    }
    signs = {
        (sign, attributes.library.at(row))
        for sign, own in by_sign.items()
        for row in Groups.by(own, attributes.library.codes[own]).first.tolist()
    }
    routes = Groups.by(ends, name_requests(requests, ends).codes).first.tolist()
    signs |= {(Sign.ROUTE_ENDS, Operation(requests, row).request) for row in routes}
    return Unended([*find_open_begins(requests, leaking, _NEVER)] if leaking.size else [], signs)


def _are_whole(requests: Requests, entries: Int32) -> Mask:
    """Which of these requests were recorded to their end, in a trace with all inner spans."""
    identity = requests.identity
    is_called = requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.CONSUMER)
    is_request = is_called | (requests.roots & ~requests.is_call)
    has_lost = np.isin(
        identity.trace[entries], identity.trace[(identity.parent == MISSING) & ~is_called]
    )
    return np.asarray((is_request & ~requests.attributes.has(UNFINISHED))[entries] & ~has_lost)
