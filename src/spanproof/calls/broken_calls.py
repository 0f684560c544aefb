"""Calls and sends that end with an exception and no response, and whose status is unset.

    CLIENT GET /rates    ━━━━━━ exception             it has failed
    CLIENT GET /rates    ━━━ exception ━━━ 200        its library tried again
    CLIENT SELECT        ━━━ exception ━━━━━━         so did this one, which records no response

Recording an exception does not set a span's status, so some libraries leave it unset.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Int32, Mask, is_among
from spanproof.calls.reasons import EXPECTED, GAVE_UP, is_cancellation, is_timeout, reason_of
from spanproof.calls.responses import find_crashed
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.identity import Identity, identify
from spanproof.table.table import Table
from spanproof.table.texts import Texts, combine_texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.attributes import EXCEPTION_MESSAGE
from spanproof.vocabulary.otlp import SpanKind, StatusCode
from spanproof.vocabulary.thresholds import MS

if TYPE_CHECKING:
    from spanproof.calls.attributes import CallAttributes

_TYPE: Final = ("exception.type",)
_CALLS: Final = (SpanKind.CLIENT, SpanKind.PRODUCER)
# DEADLINE_EXCEEDED and UNAVAILABLE, which a client of gRPC also gives a call that got no answer.
_RPC_UNANSWERED: Final = ("4", "14")
_OF_ANSWERS: Final = (*names.DB_STATUS, *names.RETURNED_ROWS, *names.OUTPUT_TOKENS)
_CLEANUP_NS: Final = 2 * MS  # for which a span may stay open after its exception; or for a tenth


def find_broken_calls(attributes: CallAttributes, identity: Identity | None) -> Mask:
    """Return, by row, the calls and sends that have failed in this way."""
    table = attributes.table
    events = _find_last_exceptions(table)
    if not events.size:
        return np.zeros(len(table), np.bool_)
    # From here on, arrays are by place in `rows`, and `events` has the exception of each.
    rows, text = table.numbers("events", "parent_id")[events], _read_exceptions(table, events)
    # With HTTP, the lack of a status shows that no answer came. Other calls need not record one.
    is_http = attributes.method.present[rows]
    is_broken = is_http | (_are_final(table, rows, events) & ~text.matches(_is_answer))
    is_broken &= ~text.matches(_is_withdrawal)
    is_broken &= ~_have_responses(attributes, rows)
    is_broken &= ~attributes.has(names.UNFINISHED)[rows]  # the response may have been yet to come
    is_broken &= ~attributes.own[rows]  # spanproof's runtime and machines have checks of their own
    if (rows := rows[is_broken]).size:
        rows = rows[~_are_completed_below(attributes, identity or identify(table), rows)]
    return mask_of(rows, len(table))


def _find_last_exceptions(table: Table) -> Int32:
    """Return the last exception event of each call or send whose status is unset."""
    events = rows_where(Texts(*table.codes("events", "name")).matches("exception".__eq__))
    if not events.size:
        return events
    owner = table.numbers("events", "parent_id")[events]
    chosen = is_among(table.numbers("spans", "kind")[owner], _CALLS)
    chosen &= table.numbers("spans", "status_code")[owner] == StatusCode.UNSET
    return Groups.by(events[chosen], owner[chosen]).last


def _read_exceptions(table: Table, events: Int32) -> Texts:
    columns = AttributeColumns(table, "event")
    kind, message = (columns.texts(keys).take(events) for keys in (_TYPE, (EXCEPTION_MESSAGE,)))
    return combine_texts(lambda *both: ": ".join(filter(None, both))[:1000], kind, message)


def _are_final(table: Table, rows: Int32, events: Int32) -> Mask:
    """Which of these spans end with their event. One without a time is taken to be final."""
    start, end = (table.numbers("spans", f"{at}_time_unix_nano")[rows] for at in ("start", "end"))
    time = table.numbers("events", "time_unix_nano")[events]
    return np.asarray((time == 0) | (end - time <= np.maximum((end - start) // 10, _CLEANUP_NS)))


def _is_answer(text: str) -> bool:
    """Whether the exception is the callee's answer to a question, such as "no rows"."""
    return bool(EXPECTED.search(text)) and not reason_of(text)


def _is_withdrawal(text: str) -> bool:
    """Whether the caller no longer wanted the answer, and not for lack of time."""
    has_left = is_cancellation(text) or bool(GAVE_UP.search(text) and not is_timeout(text))
    # "Connection aborted" is also how Python's requests says that the peer hung up.
    return has_left and not reason_of(text)


def _have_responses(attributes: CallAttributes, rows: Int32) -> Mask:
    has_response = attributes.http_status[rows] > 0
    has_response |= attributes.read_rpc_statuses(rows).matches(
        lambda status: bool(status) and status not in _RPC_UNANSWERED
    )
    has_response |= attributes.has(_OF_ANSWERS)[rows]
    has_response |= attributes.counts(names.OFFSET)[rows] >= 0  # the broker has stored the message
    return np.asarray(has_response)


def _are_completed_below(attributes: CallAttributes, identity: Identity, rows: Int32) -> Mask:
    """Which of these calls have a child that shows their success. It compares no two clocks."""
    table, parent = attributes.table, identity.parent
    children = rows_where((parent >= 0) & mask_of(rows, len(table))[parent.clip(0)])
    kind, status = table.numbers("spans", "kind")[children], attributes.http_status[children]
    start, end = (table.numbers("spans", f"{at}_time_unix_nano") for at in ("start", "end"))
    is_good = (table.numbers("spans", "status_code")[children] != StatusCode.ERROR) & (status < 500)
    # A server that outlasts its call has answered too late.
    is_in_time = (end - start)[children] <= (end - start)[parent[children]]
    is_served = (kind == SpanKind.SERVER) & is_in_time & ~find_crashed(attributes)[children]
    is_attempt = (kind == SpanKind.CLIENT) & (status // 100 == 2)
    is_delivered = kind == SpanKind.CONSUMER
    completing = children[is_delivered | (is_good & (is_served | is_attempt))]
    return mask_of(parent[completing], len(table))[rows]
