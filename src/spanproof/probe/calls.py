"""Starts the spans of calls: to a database, a broker or an HTTP server.

Source: OpenTelemetry semantic conventions 1.37, for database and HTTP client spans.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

from .files import TOOL, USER
from .guard import Call, Steps
from .jobs import find_job
from .masks import mask_query
from .places import find_caller
from .spans import CLIENT, PRODUCER, Links, Span, adopt, find_parent
from .statements import hash_values, read_statement

RELATION: Final = "spanproof.orm.relation"
FIX: Final = "spanproof.orm.fix"
VALUES: Final = "spanproof.query.values_hash"

_URL: Final = re.compile(r"(\w+://)(?:[^/?#]*@)?(\[[^]]*]|[^/?#:]*)(?::(\d{1,5})\b)?([^#]*)")
_THIS_MACHINE: Final = re.compile(r"127(\.\d+){3}|0\.0\.0\.0|\[?::1]?|(.*\.)?localhost")


def is_nested() -> bool:
    """Return whether an outer layer, such as an ORM, has a span for the running call."""
    parent = find_parent()
    return parent is not None and parent.is_hooked and parent.kind in (CLIENT, PRODUCER)


def start_call(name: str, attributes: dict[str, Any], kind: int = CLIENT) -> Span:
    """Return a span with its place in the program. That of a tool's call belongs to no work."""
    parent, place = find_parent(), find_caller(attributes)
    if name != "SELECT" and RELATION in attributes:  # the ORM saves changes before it loads
        del attributes[RELATION], attributes[FIX]
    if place.rank == TOOL:
        return Span(name, kind, attributes)
    if parent is None:
        parent = find_job(place, is_lazy_load=RELATION in attributes)
    elif place.rank != USER and parent.work:
        handler = parent.work.find_handler() or place
        place = handler if handler.rank < place.rank else place
    attributes.update(place.describe())
    if parent and not parent.is_hooked and parent.kind == kind and parent.name != "connect":
        return adopt(parent, attributes)
    return Span(name, kind, attributes, parent).begin()


def trace_query(
    call: Call,
    system: str,
    statement: object,
    values: object,
    *,
    cursor: Any = None,
    is_batch: bool = False,
    is_in_transaction: Callable[[], bool] | None = None,
) -> Steps:
    """The steps of a hook. A query that opens a transaction by itself gets a BEGIN before it."""
    if isinstance(statement, (bytes, bytearray)):
        statement = statement.decode(errors="replace")
    if not isinstance(statement, str) or is_nested():
        return
    operation, text, literals = read_statement(statement, system)
    attributes: dict[str, Any] = {"db.system.name": system, "db.query.text": text}
    if is_batch:
        # The size of an iterator is not known. Any size but 1 marks a batch.
        attributes["db.operation.batch.size"] = len(values) if hasattr(values, "__len__") else 0
    elif digest := hash_values(literals, values):
        attributes[VALUES] = digest
    may_begin = (
        is_in_transaction and operation not in ("BEGIN", "START") and not is_in_transaction()
    )
    with start_call(operation, attributes) as span:
        yield
        span.fail(call.error)
        if operation == "SELECT" and (n_rows := getattr(cursor, "rowcount", None) or 0) > 0:
            span.attributes["db.response.returned_rows"] = n_rows
        if may_begin and is_in_transaction and span.parent and is_in_transaction():
            place = {key: value for key, value in attributes.items() if key.startswith("code.")}
            begin = Span("BEGIN", CLIENT, _describe_control(system, "BEGIN") | place, span.parent)
            begin.start = begin.end = max(span.start - 1, span.parent.start)
            begin.begin().finish()


def trace_transaction(call: Call, system: str, operation: str) -> Steps:
    """The steps of a hook for BEGIN, COMMIT or ROLLBACK, which have no statement of their own."""
    if not is_nested():
        with start_call(operation, _describe_control(system, operation)) as span:
            yield
            span.fail(call.error)


def _describe_control(system: str, operation: str) -> dict[str, Any]:
    return {"db.system.name": system, "db.operation.name": operation}


def start_http_call(method: str, url: str) -> Span:
    return start_call(method, {"http.request.method": method, **describe_url(url)})


def describe_url(url: str) -> dict[str, Any]:
    """A user and a password are left out, and so are the credentials of a query."""
    url = mask_query(url)
    if not (parts := _URL.match(url)):
        return {"url.full": url}
    scheme, host, port, rest = parts.groups()
    return {
        "url.full": f"{scheme}{host}{':' + port if port else ''}{rest}",
        "server.address": host.strip("[]"),
        "server.port": int(port or (443 if scheme == "https://" else 80)),
    }


def choose_traceparent(span: Span, *, has_one: bool) -> str:
    """Return the header to send, or "". Only a server on this machine can be under `dev`.

    The header of the program's own SDK names a trace that our copy does not have.
    """
    is_local = _THIS_MACHINE.fullmatch(span.attributes.get("server.address", ""))
    is_wanted = is_local and span.work and (not has_one or Links.find_foreign)
    return span.traceparent if is_wanted else ""


def note_response(span: Span, status: int) -> None:
    """For a client every status from 400 is an error, and for a server from 500."""
    span.attributes["http.response.status_code"] = status
    if status >= (400 if span.kind == CLIENT else 500) and span.error is None:
        span.attributes["error.type"], span.error = str(status), span.logged_error
