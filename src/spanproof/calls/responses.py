"""Requests whose spans show no response: neither a status of HTTP or gRPC, nor one of the span.

    SERVER GET /item    ━━━━━━━━ exception      a panic in Go: the request has failed
    SERVER GET /item    ━━━━━━━━                a panic in Rust, or a client that left

Go's SDK adds a panic to a span as an event, and sets no status (open-telemetry/opentelemetry-go,
sdk/trace/span.go, `End`). An error that a handler only notes has the same event, and a response.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.attributes import EXCEPTION_MESSAGE
from spanproof.vocabulary.instrumentations import Role
from spanproof.vocabulary.otlp import SpanKind, StatusCode

if TYPE_CHECKING:
    from spanproof.calls.attributes import CallAttributes

_GRPC: Final = ("rpc.system.name", "rpc.system")  # other systems need have no status of success
_PROTOCOL: Final = ("url.scheme", "http.scheme", "network.protocol.name")
_WEBSOCKETS: Final = ("ws", "wss", "websocket")
_UPGRADE: Final = ("http.request.header.upgrade",)
# With this panic, Go's proxies end a response whose client has left (net/http, `ErrAbortHandler`).
_ABORTED: Final = "net/http: abort Handler"


def find_without_response(attributes: CallAttributes) -> Mask:
    """Return, by row, the servers of HTTP and gRPC that show no response."""
    table = attributes.table
    found: Mask = table.numbers("spans", "kind") == SpanKind.SERVER
    found |= attributes.spellings.are(Role.REQUEST)
    found &= (table.numbers("spans", "status_code") == StatusCode.UNSET) & (
        attributes.http_status == 0
    )
    if not found.any():
        return found
    # Other servers, such as the workers of a workflow, never have a status.
    found &= attributes.method.present | attributes.texts(_GRPC).only(found).matches("grpc".__eq__)
    found &= ~attributes.has(names.RPC_STATUS)
    # A WebSocket has had its response, and may end with an exception when its client leaves.
    found &= ~find_websockets(attributes, found)
    return found & ~attributes.has(names.UNFINISHED)  # the response may have been yet to come


def find_websockets(attributes: CallAttributes, among: Mask) -> Mask:
    """Return, by row, which of these spans ask for an upgrade, or name WebSocket's protocol."""
    found = attributes.has(_UPGRADE) & among
    for key in _PROTOCOL:
        found |= attributes.texts((key,)).only(among).matches(_WEBSOCKETS.__contains__)
    return found


def find_crashed(attributes: CallAttributes) -> Mask:
    """Return, by row, the servers with an exception event and no response."""
    table = attributes.table
    is_raised = Texts(*table.codes("events", "name")).matches("exception".__eq__)
    if not is_raised.any():
        return np.zeros(len(table), np.bool_)
    owner = table.numbers("events", "parent_id")
    if (is_raised := is_raised & attributes.lacks_response[owner]).any():
        message = AttributeColumns(table, "event").texts((EXCEPTION_MESSAGE,))
        is_raised &= ~message.only(is_raised).matches(_ABORTED.__eq__)
    return mask_of(owner[rows_where(is_raised)], len(table))
