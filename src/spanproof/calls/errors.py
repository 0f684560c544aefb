"""What failed spans say of their errors: the callee, a message and a stack trace.

An exception is an event of its span, or a log record with the span's id, which replaces the event
since semantic conventions 1.40 ("Exceptions in logs").
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Integers, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.logged_errors import are_error_records, match_records
from spanproof.calls.reasons import callee_in, is_address, is_cancellation
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.logs import Logs
from spanproof.table.table import Table
from spanproof.table.texts import Texts, combine_texts, encode_texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.attributes import ERROR_STACK, ERROR_TEXT, ERROR_TYPE
from spanproof.vocabulary.otlp import SpanKind

RPC_CANCELLED, RPC_DEADLINE, RPC_UNAVAILABLE = "1", "4", "14"
_IN_LOGS: Final = ("exception.message", "exception.type", ERROR_STACK)

Logged = dict[int, tuple[int, tuple[str, ...]]]
"""By the position of a span: that of its last record with an exception, and its `_IN_LOGS`."""


class Errors(NamedTuple):
    """By row. `callee` is a host or a service; a bare address has its port."""

    callee: Texts
    message: Texts
    stack_trace: Texts


def find_logged(logs: Logs, spans: CallAttributes) -> Logged:
    """The exceptions that log records hold for spans that fail, or that show no response."""
    columns = [AttributeColumns(logs, "log").texts((key,)) for key in _IN_LOGS]
    records = rows_where(np.any([column.present for column in columns], axis=0))
    if not records.size:
        return {}
    rows = rows_where(spans.failed | spans.lacks_response)
    records, rows = match_records(logs, records, spans.table, rows)
    # Below the level ERROR, an exception was handled, and does not show that a request failed.
    has_no_level = logs.numbers("logs", "severity_number")[records] == 0
    counts = spans.failed[rows] | are_error_records(logs)[records] | has_no_level
    records, rows = records[counts], rows[counts]
    texts = zip(*(column.take(records).to_list() for column in columns), strict=True)
    found = zip(logs.positions[records].tolist(), texts, strict=True)
    return dict(sorted(zip(spans.table.positions[rows].tolist(), found, strict=True)))


def read_logged_messages(logs: Logs) -> Texts:
    """By record: the message of its exception, else its type."""
    return AttributeColumns(logs, "log").texts(_IN_LOGS[:2])


def merge_logged(known: Logged, more: Logged) -> Logged:
    """Add these to the known ones, which are changed and returned."""
    known.update((span, max(found, known.get(span, found))) for span, found in more.items())
    return known


def read_callees(spans: CallAttributes, rows: Integers) -> Texts:
    """For these rows: the service or host that a call went to; a bare address with its port."""
    places = [spans.texts((key,)) for key in (*names.PEER_SERVICE, *names.PEER[:2], *names.URL)]
    places += spans.rpc_service, spans.texts(names.DB_SYSTEM)
    kind = spans.table.numbers("spans", "kind")[rows]
    calls: Mask = (kind == SpanKind.CLIENT) | (kind == SpanKind.PRODUCER)
    # A URL counts only where the host is not named, so most of them are never read.
    columns, left = [], calls
    for place in places:
        columns.append(place.take(rows).only(left))
        left = left & ~columns[-1].present
    return combine_texts(
        _name_callee, spans.identifiers(names.PEER_PORT, rows).only(calls), *columns
    )


def read_errors(table: Table, logged: Mapping[str, Texts]) -> Errors:
    """Read the errors of all spans."""
    spans, events = CallAttributes(table), AttributeColumns(table, "event")
    rows, owner = np.arange(len(table)), table.numbers("events", "parent_id")

    def read_exceptions(key: str) -> list[Texts]:
        texts, codes = events.texts((key,)), np.full(len(table), -1, np.int32)
        codes[owner[texts.present]] = texts.codes[texts.present]  # the last one stays
        return [Texts(codes, texts.dictionary), *([logged[key]] if key in logged else [])]

    rpc = spans.read_rpc_statuses(rows)
    status = combine_texts(_describe_status, spans.identifiers(names.HTTP_STATUS, rows), rpc)
    texts = [Texts(*table.codes("spans", "status_message"))]
    texts += (one for key in ERROR_TEXT for one in (spans.texts((key,)), *read_exceptions(key)))
    return Errors(
        read_callees(spans, rows),
        combine_texts(_choose_first, *texts, status, spans.identifiers((ERROR_TYPE,), rows)),
        combine_texts(_choose_first, *read_exceptions(ERROR_STACK), spans.texts((ERROR_STACK,))),
    )


def are_saying(spans: CallAttributes, rows: Integers, test: Callable[[str], object]) -> Mask:
    """Which of these spans have a status message or an exception event that passes the test."""
    table = spans.table
    if not rows.size:
        return np.zeros(0, np.bool_)
    owner = table.numbers("events", "parent_id")
    raised = AttributeColumns(table, "event").texts(ERROR_TEXT)
    is_raised = raised.only(mask_of(rows, len(table))[owner]).matches(test)
    by_status = Texts(*table.codes("spans", "status_message")).take(rows).matches(test)
    return np.asarray(by_status | mask_of(owner[is_raised], len(table))[rows])


def are_cancelled(spans: CallAttributes, rows: Integers) -> Mask:
    """Which of these failed spans say that they were cancelled, and not for lack of time."""
    by_rpc = spans.read_rpc_statuses(rows).matches(RPC_CANCELLED.__eq__)
    return by_rpc | are_saying(spans, rows, is_cancellation)


def name_rpc_status(message: str) -> str:
    """Return "gRPC status 4 (DEADLINE_EXCEEDED)" for "gRPC status 4", which identities have."""
    found = re.fullmatch(r"gRPC status ([0-9]{1,2})", message)
    if not found or int(found[1]) >= len(names.GRPC_CODES):
        return message
    return f"{message} ({names.GRPC_CODES[int(found[1])]})"


def select_logged(logged: Logged, positions: list[int]) -> dict[str, Texts]:
    """The argument of `read_errors`, for the spans at these positions."""
    if not logged:
        return {}
    rows = [logged[span][1] if span in logged else ("",) * len(_IN_LOGS) for span in positions]
    return {key: encode_texts([row[nth] for row in rows]) for nth, key in enumerate(_IN_LOGS)}


def _choose_first(*texts: str) -> str:
    return next(filter(None, texts), "")


def _name_callee(port: str, *places: str) -> str:
    name = callee_in(_choose_first(*places))
    is_bare = is_address(name) and not name.rpartition(":")[2].isdecimal()
    return f"{name}:{port}" if is_bare and port else name


def _describe_status(http: str, rpc: str) -> str:
    if http:
        return f"HTTP {http}"
    return rpc and f"{'gRPC' if rpc.isdecimal() else 'RPC'} status {rpc}"
