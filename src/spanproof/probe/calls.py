"""Starts the spans of calls: to a database, a broker or an HTTP server.

Source: OpenTelemetry semantic conventions 1.37, for database and HTTP client spans.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, Final

from .callers import note_callers
from .connections import Database
from .fetches import watch_cursor
from .files import TOOL
from .guard import Call, Steps
from .jobs import find_job, is_made_by_test
from .masks import mask_query
from .objects import count_items, peek_first, read_text
from .origins import FIX, OF_LAZY_LOADS, RELATION
from .otlp import RETURNED_ROWS, VALUES
from .placeholders import describe_placeholders
from .places import Place, find_caller, is_outside_jobs
from .rounds import note_rounds
from .spans import CLIENT, INTERNAL, PRODUCER, SERVER, Links, Span, adopt, current, find_parent
from .statements import hash_values, read_statement

MODE: Final = "spanproof.db.transaction_mode"

# Patterns are compiled when they are first used, since that would slow down every start.
_LOCKING: Final = r"(?i)\s*BEGIN\s+(IMMEDIATE|EXCLUSIVE)\b"
_URL: Final = r"(\w+://)(?:[^/?#]*@)?(\[[^]]*]|[^/?#:]*)(?::(\d{1,5})\b)?([^#]*)"
_THIS_MACHINE: Final = r"127(\.\d+){3}|0\.0\.0\.0|\[?::1]?|(.*\.)?localhost"


def is_nested() -> bool:
    """Return whether an outer layer, such as an ORM, has a span for the running call."""
    if not Links.find_foreign and (span := current.get()) and span.kind == SERVER:
        return False  # the usual case
    parent = find_parent()
    return parent is not None and parent.is_hooked and parent.kind in (CLIENT, PRODUCER)


def start_call(
    name: str, attributes: dict[str, Any], kind: int = CLIENT, sender: FrameType | None = None
) -> Span:
    """Return a span with its place in the program. That of a tool's call belongs to no work."""
    # The frames up to `run_hooked` are the probe's.
    sender = sender or sys._getframe(4)
    parent, place = find_parent(), find_caller(attributes, sender)
    if name != "SELECT" and FIX in attributes:  # the ORM saves changes before it loads
        for key in OF_LAZY_LOADS:
            attributes.pop(key, None)
    if place.rank == TOOL:
        return Span(name, kind, attributes)
    parent, place = _choose_parent(parent, place, is_lazy_load=RELATION in attributes)
    attributes.update(place.describe())
    note_rounds(attributes, place, sender)
    if parent and parent.work:
        note_callers(attributes, place, parent.work, sender)
    if parent and not parent.is_hooked and parent.kind == kind and parent.name != "connect":
        return adopt(parent, attributes)
    return Span(name, kind, attributes, parent).begin()


def _choose_parent(
    parent: Span | None, place: Place, *, is_lazy_load: bool
) -> tuple[Span | None, Place]:
    """Return the parent of a call, and its place: the request's handler, if that is better."""
    if parent is None:
        return find_job(place, is_lazy_load=is_lazy_load), place
    if not (work := parent.work):
        return parent, place
    if is_lazy_load and (root := work.root) and root.kind == INTERNAL and is_made_by_test(place):
        return None, place  # the test has opened a span of its own
    return parent, work.handler if work.handler.rank < place.rank else place


def trace_query(
    call: Call,
    database: Database,
    statement: object,
    values: object,
    *,
    cursor: Any = None,
    is_batch: bool = False,
    is_in_transaction: Callable[[], bool] | None = None,
    sender: FrameType | None = None,
    owner: object = None,
) -> Steps:
    """The steps of a hook. A query that opens a transaction by itself gets a BEGIN before it.

    The search for its place begins at `sender`, if that is given. `owner` is Django's connection
    or SQLAlchemy's execution context.
    """
    if type(statement) is not str and not (statement := read_text(statement)):
        return
    if is_nested():
        _note_mode(statement)
        return
    if Links.before_statement:
        Links.before_statement(database, statement, owner)
    system = database["db.system.name"]
    if _is_unwanted():
        if system == "sqlite":
            yield
            watch_cursor(call.result if owner is None else cursor, None)
        return
    operation, attributes = _describe_query(database, statement, values, is_batch=is_batch)
    may_begin = _may_begin(operation, is_in_transaction)
    with start_call(operation, attributes, CLIENT, sender) as span:
        yield
        span.fail(call.error)
        if system == "sqlite" and type(call.result) is not list:
            watch_cursor(call.result if owner is None else cursor, span)
        else:
            _note_rows(span, operation, call.result, cursor)
        if may_begin and is_in_transaction and span.parent and is_in_transaction():
            _add_begin(database, attributes, span, span.parent)


def _note_mode(statement: str) -> None:
    """An ORM sends this statement within our span for the start of its transaction."""
    if (mode := re.match(_LOCKING, statement)) and (outer := find_parent()):
        outer.attributes[MODE] = mode[1].upper()


def _note_rows(span: Span, operation: str, result: object, cursor: object) -> None:
    if type(result) is list:  # asyncpg's `fetch`, and aiosqlite's `execute_fetchall`
        span.attributes[RETURNED_ROWS] = len(result)
    elif operation == "SELECT" and (n_rows := _count_rows(cursor)) > 0:
        span.attributes[RETURNED_ROWS] = n_rows


def _may_begin(operation: str, is_in_transaction: Callable[[], bool] | None) -> bool:
    if not is_in_transaction or operation in ("BEGIN", "START"):
        return False
    return not is_in_transaction()


def _add_begin(database: Database, attributes: dict[str, Any], span: Span, parent: Span) -> None:
    """Before a query that has opened a transaction by itself."""
    place = {key: value for key, value in attributes.items() if key.startswith("code.")}
    begin = Span("BEGIN", CLIENT, _describe_control(database, "BEGIN") | place, parent)
    begin.begin()
    begin.start = begin.end = max(span.start - 1, parent.start)
    begin.finish()


def _describe_query(
    database: Database, statement: str, values: object, *, is_batch: bool
) -> tuple[str, dict[str, Any]]:
    """Return its operation, and its attributes."""
    system = database["db.system.name"]
    operation, text, literals = read_statement(statement, system)
    attributes = {**database, "db.query.text": text}
    if is_batch:
        # The size of an iterator is not known. Any size but 1 marks a batch.
        attributes["db.operation.batch.size"] = count_items(values)
    elif digest := hash_values(literals, values):
        attributes[VALUES] = digest
        attributes.update(describe_placeholders(statement, system, values))
    return operation, attributes


def _is_unwanted() -> bool:
    """Most queries of a test suite prepare or test its data. Their spans are never written."""
    if Links.wants_all() or Links.find_foreign or Links.before_statement or find_parent():
        return False
    return is_outside_jobs(sys._getframe(3))


def _count_rows(cursor: object) -> int:
    """Where `rowcount` is a property, it gives a private field, or asks the cursor below it."""
    for _ in range(3):
        if type(n_rows := peek_first(cursor, "rowcount", "_rowcount")) is int:
            return n_rows
        if (cursor := peek_first(cursor, "_cursor", "cursor", "__wrapped__")) is None:
            break
    return 0


def trace_transaction(call: Call, database: Database, operation: str) -> Steps:
    """The steps of a hook for BEGIN, COMMIT or ROLLBACK, which have no statement of their own."""
    if not (is_nested() or _is_unwanted()):
        with start_call(operation, _describe_control(database, operation)) as span:
            yield
            span.fail(call.error)


def _describe_control(database: Database, operation: str) -> dict[str, Any]:
    return {**database, "db.operation.name": operation}


def start_http_call(method: str, url: str) -> Span:
    return start_call(method, {"http.request.method": method, **describe_url(url)})


def describe_url(url: str) -> dict[str, Any]:
    """A user and a password are left out, and so are the credentials of a query."""
    url = mask_query(url)
    if not (parts := re.match(_URL, url)):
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
    is_local = re.fullmatch(_THIS_MACHINE, span.attributes.get("server.address", ""))
    is_wanted = is_local and span.work and (not has_one or Links.find_foreign)
    return span.traceparent if is_wanted else ""


def note_response(span: Span, status: int) -> None:
    """For a client every status from 400 is an error, and for a server from 500."""
    span.attributes["http.response.status_code"] = status
    if status >= (400 if span.kind == CLIENT else 500) and span.error is None:
        span.attributes["error.type"], span.error = str(status), span.logged_error
