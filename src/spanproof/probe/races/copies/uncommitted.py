"""Reads what only the program's own connections see: uncommitted rows, and databases in memory.

This is the one part of a replay that runs in the program itself.
"""

from __future__ import annotations

import asyncio
import os
import sqlite3
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from ..heap import Heap
from ..model import POSTGRESQL, NotReplayedError
from .postgres_clients import Asyncpg, Psycopg, Psycopg2, ServerError
from .postgres_snapshot import Snapshot, begin_reading
from .sqlite import read_image

_CLIENTS: Final = (
    ("psycopg", "BaseConnection", Psycopg),
    ("psycopg2.extensions", "connection", Psycopg2),
    ("asyncpg", "Connection", Asyncpg),
)


def identify_sqlite(database: object, owner: object) -> str:
    """Return the real path of a file, or else a name for a database in memory.

    An unnamed one belongs to its `owner`, whose id is the same in a fork.
    """
    name = str(database or ":memory:")
    if name.startswith("file:"):
        parts = urlsplit(name)
        name = unquote(parts.path)
        if "mode=memory" in parts.query or "vfs=memdb" in parts.query or name == ":memory:":
            return f"memory:{name}"
    return f"memory:{id(owner)}" if name == ":memory:" else os.path.realpath(name)


def read_uncommitted(heap: Heap, system: str, *arguments: Any) -> object:
    """Answer a fork's question. An error is returned, and raised there."""
    try:
        read: Callable[..., object] = _read_postgres if system == POSTGRESQL else _read_sqlite
        return read(heap, *arguments)
    except (NotReplayedError, ServerError) as error:
        return error


def _read_postgres(heap: Heap, name: str, writers: list[int]) -> Snapshot | None:
    """`writers` are the server's processes with uncommitted writes. None if ours is not one."""
    clients = (kind(one) for module, base, kind in _CLIENTS for one in heap.find(module, base))
    own = []
    for client in clients:
        with suppress(AttributeError, TypeError):  # it never connected
            own += [client] * (client.find_backend() in writers)
    if len(own) > 1:
        raise NotReplayedError(
            f"{len(own)} connections have uncommitted writes in the database {name}",
            test_hint="commit them, or make the test's rows through one connection",
        )
    return begin_reading(own[0], name)() if own else None


def _read_sqlite(heap: Heap, identity: str) -> bytes | None:
    """Return None if the file has everything."""
    is_file = identity.startswith("/")
    candidates = []
    for connection in _find_sqlite(heap, identity):
        with suppress(sqlite3.ProgrammingError, ValueError):  # it is closed
            if connection.in_transaction or not is_file:
                candidates.append(connection)
    if not candidates and is_file:
        return None
    name, cause = identity if is_file else "in memory", "no connection to it is open"
    for connection in candidates:
        try:
            return _use(connection, lambda own: read_image(own, name))
        except sqlite3.Error as error:  # noqa: PERF203
            cause = str(error)
    raise NotReplayedError(f"the SQLite database {name} cannot be read: {cause}")


def _find_sqlite(heap: Heap, identity: str) -> Iterator[Any]:
    for wrapper in heap.find("django.db.backends.sqlite3.base", "DatabaseWrapper"):
        settings = wrapper.settings_dict
        if wrapper.connection and identify_sqlite(settings["NAME"], settings) == identity:
            yield wrapper.connection
    dialects = [
        engine.dialect
        for engine in heap.find("sqlalchemy.engine", "Engine")
        if engine.name == "sqlite"
        and identify_sqlite(engine.dialect.create_connect_args(engine.url)[0][0], engine.dialect)
        == identity
    ]
    for record in heap.find("sqlalchemy.pool.base", "_ConnectionRecord"):
        if record.dbapi_connection and record._ConnectionRecord__pool._dialect in dialects:
            yield record.driver_connection


def _use(connection: Any, read: Callable[[sqlite3.Connection], bytes]) -> bytes:
    """A connection of aiosqlite works only on its own thread, which answers to any event loop."""
    if not hasattr(connection, "_execute"):
        return read(getattr(connection, "__wrapped__", connection))
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, connection._execute(read, connection._conn)).result()
