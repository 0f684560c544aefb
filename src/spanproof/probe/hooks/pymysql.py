"""The queries of PyMySQL. Source: PyMySQL 1.0 to 1.2; MySQL's protocol, "Status Flags"."""

from __future__ import annotations

import re
import sys
from typing import Any

from ..calls import trace_query, trace_transaction
from ..connections import describe_connection, note_other_database
from ..guard import Call, Steps, around
from ..objects import peek, read_number, read_text

_IN_TRANSACTION = 1


def trace_queries(module: Any) -> None:
    around(sys.modules["pymysql.cursors"].Cursor, "execute", "executemany", "callproc")(_execute)

    @around(module.connections.Connection, "begin", "commit", "rollback")
    def control(call: Call) -> Steps:
        database = describe_connection("mysql", call.get(0))
        yield from trace_transaction(call, database, call.name.upper())

    @around(module.connections.Connection, "select_db")
    def select(call: Call) -> Steps:
        yield
        if call.error is None:
            note_other_database(call.get(0), call.get(1, "db"))


def _execute(call: Call) -> Steps:
    connection = peek(cursor := call.get(0), "connection")
    text = read_text(call.get(1, "procname" if call.name == "callproc" else "query"))
    if connection is not None and (used := re.match(r"(?i)\s*USE\s+`?([^`;\s]+)", text)):
        note_other_database(connection, used[1])
    yield from trace_query(
        call,
        describe_connection("mysql", connection),
        f"CALL {text}(?)" if call.name == "callproc" else text,
        call.get(2, "args"),
        cursor=cursor,
        is_batch=call.name == "executemany",
        is_in_transaction=lambda: bool(
            read_number(peek(connection, "server_status")) & _IN_TRANSACTION
        ),
    )
