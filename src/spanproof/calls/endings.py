"""How calls ended without an answer: their time ran out, or their caller cancelled them.

CLIENT GET /rates    ━━━━━━━━━━✗            it waits until the deadline
CLIENT GET /rates                ✗          *expired*: it starts afterwards, and fails at once
CLIENT ROLLBACK                    ✗        so does any other call with that deadline

CLIENT GET /a        ━━━━━━━ 200
CLIENT GET /b         ━━━━━━✗               it *loses a race*, and is cancelled on purpose

A call is *hedged* if it is cancelled as soon as it has lost, and its request succeeds.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_among
from spanproof.calls.errors import RPC_CANCELLED, RPC_DEADLINE, are_cancelled, read_errors
from spanproof.calls.keys import number_targets
from spanproof.calls.reasons import GAVE_UP, is_timeout
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.attributes import ERROR_TYPE
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

WAIT_MIN_NS: Final = 5 * MS  # a shorter call had no time left, or only mentions a timeout
HTTP_TIMEOUTS: Final = (408, 499, 504)
_ATTEMPT_MAX_NS: Final = 50 * MS  # for which a busy machine may hold up an expired attempt
_BRIEFER: Final = 10  # times, by which such an attempt is shorter than the one that waited


def read_endings(requests: Requests, rows: Int32) -> tuple[Mask, Mask]:
    """Which of these failed spans say that time ran out, and which that they gave up."""
    attributes, (distinct, place) = requests.attributes, np.unique(rows, return_inverse=True)
    message = read_errors(attributes.table.keep(mask_of(distinct, len(requests))), {}).message
    is_late = message.take(place).matches(is_timeout)
    is_late |= attributes.identifiers((ERROR_TYPE,), rows).matches(is_timeout)
    is_late |= ~attributes.failed[rows]  # nothing else makes a call without an error fail
    is_late |= is_among(attributes.http_status[rows], HTTP_TIMEOUTS)
    is_late |= attributes.read_rpc_statuses(rows).matches(RPC_DEADLINE.__eq__)
    is_cancelled = attributes.read_rpc_statuses(rows).matches(RPC_CANCELLED.__eq__)
    return is_late, is_cancelled | message.take(place).matches(GAVE_UP.search)


def find_expired(requests: Requests) -> Int32:
    """By row: for an expired call, the call of its request that had waited in vain; else −1."""
    attributes, duration = requests.attributes, requests.duration
    waited_in = np.full(len(requests), -1, np.int32)
    calls = rows_where(attributes.failed & requests.of_kind(SpanKind.CLIENT))
    calls = calls[attributes.http_status[calls] == 0]
    own = Groups.by(calls, requests.entry[calls])
    own = own.keep((own.sizes > 1) & (own.sum(duration[own.rows] <= _ATTEMPT_MAX_NS) > 0))
    if not len(own):
        return waited_in
    own = own.only(np.logical_or(*read_endings(requests, own.rows)))
    if not len(own := own.keep(own.sizes > 1)):
        return waited_in
    # From here on, arrays are by place in `rows`, which are in the order of their ends.
    own = own.sort(requests.end, requests.start, requests.tiebreak)
    rows, took = own.rows, duration[own.rows]
    is_instant = took < WAIT_MIN_NS
    is_brief = (took <= _ATTEMPT_MAX_NS) & (_BRIEFER * took <= own.max(took)[own.number])
    has_waited = ~is_instant & ~is_brief
    before = np.maximum.accumulate(np.where(has_waited, np.arange(rows.size), -1))
    follows = ~has_waited & (before >= own.bounds[:-1][own.number])
    follows &= requests.start[rows] >= requests.end[rows[before]]
    # Another call that takes some milliseconds may have a short limit of its own.
    name, target = attributes.name.codes[rows], number_targets(requests, rows)
    is_attempt = (name == name[before]) & (target == target[before])
    is_expired = follows & (is_instant | is_attempt) & (requests.answer[rows] < 0)
    waited_in[rows[is_expired]] = rows[before[is_expired]]
    return waited_in


def count_expired(requests: Requests, attempts: Int32) -> int:
    """Return how many of these attempts start after the deadline that an earlier one has met."""
    return int(np.isin(requests.remember(find_expired)[attempts], attempts).sum())


def have_lost_races(requests: Requests, rows: Int32) -> Mask:
    """Which of these spans ran beside a call of their request that succeeded in the meantime.

    Either both are queries or neither is: the query of a handler is no rival of a mail.
    """
    return _have_winners(requests, rows, requests.start[rows])


def are_hedged(requests: Requests, rows: Int32) -> Mask:
    """Which of these failed calls are given up because another call has just answered."""
    is_late, gave_up = read_endings(requests, rows)
    is_cancelled = are_cancelled(requests.attributes, rows) | (gave_up & ~is_late)
    has_served = ~requests.attributes.failed[requests.entry[rows]]
    # An answer that came long before is not the reason, but a busy machine delays the cancellation.
    delay_ns = (requests.duration[rows] // 2).clip(WAIT_MIN_NS, _ATTEMPT_MAX_NS)
    since_ns = np.maximum(requests.start[rows], requests.end[rows] - delay_ns)
    return is_cancelled & has_served & _have_winners(requests, rows, since_ns)


def _have_winners(requests: Requests, rows: Int32, since_ns: Int64) -> Mask:
    """Which of these spans have a rival that succeeded between that time and their end."""
    attributes, entry = requests.attributes, requests.entry
    won = rows_where(requests.is_call & mask_of(entry[rows], len(requests))[entry])
    won = won[~attributes.failed[won] & ~attributes.prepared.is_step[won]]
    has_lost = np.zeros(rows.size, np.bool_)
    for protocol in (attributes.is_database, ~attributes.is_database):
        if not (own := won[protocol[won]]).size:
            continue
        rivals = Groups.numbered(own, entry[own], len(requests)).sort(*[requests.end] * 3)
        low, high = (
            rivals.search(requests.end[rivals.rows], entry[rows], time)
            for time in (since_ns, requests.end[rows])
        )
        has_lost |= protocol[rows] & (low < high)
    return has_lost
