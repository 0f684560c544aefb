"""One small interface to psycopg, psycopg2 and asyncpg: a replay uses the application's driver."""

from __future__ import annotations

import _socket
import asyncio
import json
import os
from collections.abc import Coroutine
from importlib import import_module
from typing import Any, Final

from ..model import POSTGRESQL, NotReplayedError
from ..processes import wait_for_input
from ..sandbox.supervising import Address
from .hosts import check_host, list_contacted, list_hosts

DISK_FULL, LOCKED = "53100", "55P03"  # Source: PostgreSQL, "Error Codes"
TLS_KEYS: Final = ("sslmode", "sslcert", "sslkey", "sslrootcert")  # of libpq
_STATE_FIELD: Final = ord("C")  # libpq's PG_DIAG_SQLSTATE
_LOGIN_SECONDS_MAX: Final = 60
_PREPARED_MAX: Final = 200
_PREPARED_LENGTH_MAX: Final = 50_000  # a longer one is mostly data, and takes the server's memory


class ServerError(Exception):
    """The first line of a driver's error; the others can quote rows. `state` is its SQLSTATE."""

    def __init__(self, cause: object, state: str = "") -> None:
        super().__init__(str(cause).removeprefix("ERROR:").strip().partition("\n")[0])
        self.state = state or read_state(cause)


def read_state(error: object) -> str:
    return getattr(error, "sqlstate", None) or getattr(error, "pgcode", None) or ""


def describe_full_server() -> NotReplayedError:
    return NotReplayedError("the disk of the PostgreSQL server is full", "free some space there")


class Client:
    """A connection that we have opened, or one of the program's."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._prepared: dict[str, str] | None = None  # the names, by statement

    def execute(self, *statements: str) -> None:
        if statements:
            self._try(";\n".join(statements), has_value=False)

    def fetch(self, query: str) -> list[Any]:
        """Return the values of the column `v`. As JSON, they need none of a driver's adapters."""
        whole = f"SELECT coalesce(json_agg(q.v), '[]')::text FROM ({query}) q"
        return json.loads(self._try(self.prepare(whole), has_value=True))

    def begin_preparing(self) -> None:
        """For a session of our own, whose statements take longer to plan than to run."""
        self._prepared = None if self.is_pooled() else {}

    def prepare(self, statement: str) -> str:
        """Return a statement that does the same. The server plans it anew if a table changes."""
        if self._prepared is None or len(statement) > _PREPARED_LENGTH_MAX:
            return statement
        if statement not in self._prepared:
            if len(self._prepared) == _PREPARED_MAX:
                return statement
            name = f"spanproof_{len(self._prepared)}"
            self.execute(f"PREPARE {name} AS {statement}")
            self._prepared[statement] = name
        return f"EXECUTE {self._prepared[statement]}"

    def find_address(self) -> Address:
        socket = _socket.socket(fileno=os.dup(self._find_descriptor()))
        try:
            peer = socket.getpeername()
        finally:
            socket.close()
        return peer if isinstance(peer, str) else peer[:2]

    def find_backend(self) -> int | None:
        """Return the id of its process in the server, or None if it is closed."""
        raise NotImplementedError

    def is_pooled(self) -> bool:
        """Whether others may get its session. A pooler makes up the process id that it tells us."""
        return self.fetch("SELECT pg_backend_pid() v") != [self.find_backend()]

    def close(self) -> None:
        self._connection.close()

    def _try(self, sql: str, *, has_value: bool) -> str:
        try:
            return self._send(sql, has_value=has_value)
        except NotReplayedError:
            raise
        except Exception as error:  # noqa: BLE001 - each driver has its own classes
            failure = error if isinstance(error, ServerError) else ServerError(error)
            raise describe_full_server() if failure.state == DISK_FULL else failure from None

    def _send(self, sql: str, *, has_value: bool) -> str:
        raise NotImplementedError

    def _find_descriptor(self) -> int:
        return self._connection.fileno()


class Psycopg(Client):
    """It calls libpq, which is the same below a synchronous and an asynchronous connection."""

    def find_backend(self) -> int | None:
        return None if self._connection.closed else self._connection.pgconn.backend_pid

    def _send(self, sql: str, *, has_value: bool) -> str:
        encoding = self._connection.info.encoding
        result = self._connection.pgconn.exec_(sql.encode(encoding))
        if result.error_message:
            state = (result.error_field(_STATE_FIELD) or b"").decode()
            raise ServerError(result.error_message.decode(errors="replace"), state)
        return result.get_value(0, 0).decode(encoding) if has_value else ""


class Psycopg2(Client):
    """A plain cursor passes by the program's own cursor class."""

    def find_backend(self) -> int | None:
        return None if self._connection.closed else self._connection.get_backend_pid()

    def _send(self, sql: str, *, has_value: bool) -> str:
        connection = getattr(self._connection, "__wrapped__", self._connection)
        with import_module("psycopg2.extensions").cursor(connection) as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[0] if has_value else ""


class Asyncpg(Client):
    """A connection belongs to one event loop, which may be the one that is calling us."""

    def find_backend(self) -> int | None:
        return None if self._connection.is_closed() else self._connection.get_server_pid()

    def close(self) -> None:
        self._connection._loop.run_until_complete(self._connection.close())
        self._connection._loop.close()

    def _find_descriptor(self) -> int:
        return self._connection._transport.get_extra_info("socket").fileno()

    def _send(self, sql: str, *, has_value: bool) -> str:
        loop = self._connection._loop
        work = self._connection.fetchval(sql) if has_value else self._connection.execute(sql)
        if loop.is_running() and asyncio._get_running_loop() is not loop:
            return asyncio.run_coroutine_threadsafe(work, loop).result()
        if isinstance(loop, asyncio.SelectorEventLoop):
            return self._drive(work, loop)
        work.close()
        raise NotReplayedError(
            "the test's uncommitted rows cannot be read through asyncpg on this event loop",
            test_hint="commit them, or run the test on asyncio's own loop",
        )

    def _drive(self, work: Coroutine[Any, Any, str], loop: Any) -> str:
        """Serve only this connection's socket, so that no task of the program runs meanwhile."""
        descriptor = self._find_descriptor()
        try:
            while True:
                future = work.send(None)
                while future is not None and not future.done():
                    reader, writer = loop._selector.get_key(descriptor).data
                    if writer:
                        writer._run()
                    if wait_for_input([descriptor], 0.001 if writer else 1):
                        reader._run()
        except StopIteration as end:
            return end.value


def connect(driver: str, parameters: dict[str, Any], label: str, database: str = "") -> Client:
    """Connect as the application does, but to this database, and only to a host that is allowed.

    It leaves nothing in the session, which a pooler may give to the application next.
    """
    for host in list_hosts(parameters) if driver == "asyncpg" else list_contacted(parameters):
        check_host(POSTGRESQL, host)
    module, parameters = import_module(driver), amend(driver, parameters, label, database)
    client: Client
    try:
        if driver == "asyncpg":
            loop = asyncio.SelectorEventLoop()
            opening = module.connect(
                **parameters, timeout=_LOGIN_SECONDS_MAX, statement_cache_size=0
            )
            client = Asyncpg(loop.run_until_complete(opening))
        else:
            connection = module.connect(**{**parameters, "connect_timeout": _LOGIN_SECONDS_MAX})
            connection.autocommit = True
            client = Psycopg(connection) if driver == "psycopg" else Psycopg2(connection)
    except Exception as error:  # noqa: BLE001 - each driver has its own classes
        raise ServerError(error) from None
    if not isinstance(address := client.find_address(), str):
        check_host(POSTGRESQL, address[0])  # a service file can name the host too
    return client


def amend(driver: str, parameters: dict[str, Any], label: str, database: str) -> dict[str, Any]:
    """Return the parameters with another `application_name` and, if given, another database."""
    if driver == "asyncpg":
        settings = {**(parameters.get("server_settings") or {}), "application_name": label}
        amended, key = {**parameters, "server_settings": settings}, "database"
    else:
        amended, key = {**parameters, "application_name": label}, "dbname"
    if database:
        amended.pop("database", None)
        amended[key] = database
    return amended


def aim(driver: str, parameters: dict[str, Any], address: Address) -> dict[str, Any]:
    """Return the parameters with only this address, so that no name has to be looked up.

    libpq keeps the name, by which it finds a password in `.pgpass` and verifies a certificate.
    """
    host, port = split_address(address)
    if driver == "asyncpg":
        return {**parameters, "host": host, "port": port}
    if isinstance(address, str):
        return {**parameters, "host": host, "hostaddr": "", "port": port}
    name, *others = list_hosts(parameters)
    return {**parameters, "host": host if others else name or host, "hostaddr": host, "port": port}


def split_address(address: Address) -> tuple[str, int]:
    """Return a host, or the folder of a socket, and a port."""
    if isinstance(address, str):
        return os.path.dirname(address), int(address.rpartition(".")[2])
    return address


def quote(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
