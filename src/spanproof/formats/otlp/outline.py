"""An OTLP request checked and outlined without decoding it, and cut down to some of its items.

A server acknowledges a request long before anything decodes it, so one pass here refuses all
that `protobuf_reader` would refuse then. The same pass finds what an index needs. An item is a
span, a log record or a metric.

Only a span's own two ids make an item invalid. The decoder keeps every other id, whatever its
length, and a log record with an invalid trace id merely belongs to no trace.
Source: opentelemetry-proto v1.11, comments on `trace_id` in trace.proto and logs.proto.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Mask
from spanproof.errors import LimitError, TraceError
from spanproof.formats.otlp.layout import Layout, layout
from spanproof.formats.otlp.protobuf_reader import CAUSES, ROOM_A_BYTE, ROOM_BYTES
from spanproof.kernels import otlp_protobuf as k
from spanproof.vocabulary.metrics import DATA
from spanproof.vocabulary.otlp import WIRE_TYPE, Field, Message, Type

_ROLES: Final = {  # of an item's fields, by their names
    "traceId": k.ROLE_TRACE_ID,
    "spanId": k.ROLE_SPAN_ID,
    "parentSpanId": k.ROLE_PARENT_ID,
    "startTimeUnixNano": k.ROLE_START,
    "endTimeUnixNano": k.ROLE_END,
    "timeUnixNano": k.ROLE_START,
    "observedTimeUnixNano": k.ROLE_END,
}
_MESSAGE_ROLES: Final = {
    Message.SPAN: k.ROLE_ITEM,
    **{member: k.ROLE_ONE_OF for member, _point in DATA.values()},
    **{point: k.ROLE_POINT for _member, point in DATA.values()},
}
_BOTH_IDS: Final = k.HAS_TRACE_ID | k.HAS_SPAN_ID
_ITEM_BYTES_MIN: Final = 64  # a guess: a request of smaller items is walked twice


@dataclass(frozen=True, slots=True, eq=False)
class Outline:
    """One row for each item of a request, in their order.

    - `count`: spans, log records, or data points.
    - `trace_ids`: all zero bytes where there is no valid one. NumPy strips the trailing zeros of
      a single element; `tobytes` keeps them.
    - `is_root`: a span without a parent, or whose parent's id is all zero.
    - `starts`, `ends`: of a log record its time in both, or else the time it was observed; of a
      metric 0.
    - `invalid`: a span whose trace id or span id has another length or is all zero.
    """

    count: int
    trace_ids: npt.NDArray[np.bytes_]
    is_root: Mask
    starts: npt.NDArray[np.uint64]
    ends: npt.NDArray[np.uint64]
    invalid: Mask


def read_outline(signal: str, data: bytes, *, bounded: bool = True) -> Outline:
    """Check a request of "traces", "metrics" or "logs", and outline it. O(bytes).

    Raises TraceError if it is malformed, nested too deeply or has text that is not UTF-8, and
    LimitError if it has more rows than the decoder takes in that many bytes. That bound is for
    one request: read several together, or a selection of items, with `bounded=False`.
    """
    if len(data) > k.ROWS_MAX:
        raise LimitError("a request of over 2 GiB", hint="send smaller batches")
    request = np.frombuffer(data, np.uint8)
    stack, status = np.empty(k.STACK, np.int64), np.zeros(3, np.int64)
    n, capacity = len(data) // _ITEM_BYTES_MIN + 1, 0
    while n > capacity:
        capacity = n
        ids, flags = np.empty(16 * n, np.uint8), np.empty(n, np.uint8)
        first, second = np.empty(n, np.int64), np.empty(n, np.int64)
        n = k.outline(
            request, _rules(signal), ROOM_BYTES if bounded else 2**62, ROOM_A_BYTE[signal],
            ids, first, second, flags, stack, status,
        )  # fmt: skip
    if n < 0:
        raise _error(int(status[0]), int(status[1]), len(data))
    trace_ids, flags = ids[: 16 * n].view("S16").copy(), flags[:n]
    starts, ends = first[:n].astype(np.uint64), second[:n].astype(np.uint64)
    if signal == "traces":
        is_root, invalid = flags & k.HAS_PARENT == 0, flags & _BOTH_IDS != _BOTH_IDS
        return Outline(n, trace_ids, is_root, starts, ends, invalid)
    times, none = np.where(starts == 0, ends, starts), np.zeros(n, np.bool_)
    count = int(status[2]) if signal == "metrics" else n
    return Outline(count, trace_ids, none, times, times, none)


def find_fault(signal: str, data: bytes) -> tuple[int, int] | None:
    """(index in `CAUSES`, offset) of the first thing that makes a request malformed. O(bytes)."""
    no_bytes, no_times = np.empty(0, np.uint8), np.empty(0, np.int64)
    stack, status = np.empty(k.STACK, np.int64), np.zeros(3, np.int64)
    n = k.outline(
        np.frombuffer(data, np.uint8), _rules(signal), 2**62, 0,
        no_bytes, no_times, no_times, no_bytes, stack, status,
    )  # fmt: skip
    return (int(status[0]), int(status[1])) if n < 0 else None


def select_items(data: bytes, outline: Outline, keep: Mask) -> bytes:
    """A request of the items that `keep` marks, byte for byte, with their resources and scopes.

    A resource or scope without such an item is left out. O(items + bytes kept).
    """
    if keep.shape != outline.invalid.shape:
        raise ValueError(f"{keep.size} marks for {outline.invalid.size} items")
    marks = np.ascontiguousarray(keep, np.bool_).view(np.uint8)
    selected = np.empty(len(data), np.uint8)
    stack, status = np.empty(k.STACK, np.int64), np.empty(2, np.int64)
    size = k.select(np.frombuffer(data, np.uint8), marks, selected, stack, status)
    if size < 0:
        raise ValueError("the outline is that of another request")
    return selected[:size].tobytes()


def _error(cause: int, offset: int, n_bytes: int) -> TraceError:
    place = f"byte {offset}"
    if cause == k.CAUSE_ROWS:
        return LimitError(f"too many rows for {n_bytes:,} bytes", place, "send smaller batches")
    return TraceError(CAUSES[cause], place)


@cache
def _rules(signal: str) -> Int32:
    """The kernel's table of a signal's fields."""
    plan = layout(signal)
    rules = np.zeros((max(Message) + 1, 32, k.RULE_WIDTH), np.int32)
    rules[:, :, 0] = -1
    rules[0, 0, 3] = _row_bytes(plan, "residue")
    for kind, fields in plan.signal.fields.items():
        for field in fields:
            wire, cost = WIRE_TYPE[field.type], _row_bytes(plan, _table_of(plan, kind, field))
            if (kind, field.name) in plan.signal.numbers_of:
                rules[kind, field.number] = k.REPEATED, k.ROLE_NONE, wire, cost
            else:
                rules[kind, field.number] = wire, _role(kind, field), field.message or 0, cost
    return rules.reshape(-1)


def _role(kind: Message, field: Field) -> int:
    if field.message is not None:
        return _MESSAGE_ROLES.get(field.message, k.ROLE_MESSAGE)
    if field.type == Type.STRING:
        return k.ROLE_TEXT
    return _ROLES.get(field.name, k.ROLE_NONE) if kind == Message.SPAN else k.ROLE_NONE


def _table_of(plan: Layout, kind: Message, field: Field) -> str | None:
    """The table in which the decoder gives the field a row of its own."""
    if kind in (Message.ARRAY_VALUE, Message.KEY_VALUE_LIST):
        return None
    wire, action, slot, child, _text = plan.fields.reshape(-1, 32, k.FIELD_WIDTH)[
        kind, field.number
    ].tolist()
    tables = list(plan.columns)
    if wire == k.REPEATED or action in (k.ACTION_ATTRIBUTE, k.ACTION_BODY):
        return tables[int(slot)]
    if action == k.ACTION_KEY:
        return tables[k.TABLE_KEYS]
    return tables[int(plan.tables[child])] if action == k.ACTION_ROW else None


def _row_bytes(plan: Layout, table: str | None) -> int:
    """What the cells of one row take."""
    _bases, n_cells, n_wide = plan.places({name: int(name == table) for name in plan.columns})
    return 4 * n_cells + 8 * n_wide
