"""Opens a short, read-only connection to a database, which keeps the application from nothing.

Source: PostgreSQL, "Client Connection Defaults" and "SSL Support"; MySQL, "Server System
Variables"; SQLite, "Uniform Resource Identifiers" and "Write-Ahead Logging".
"""

from __future__ import annotations

import re
import shutil
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from spanproof.serve.dev.catalogs.logins import Address, Login

Ask = Callable[[str], Sequence[Any]]
"""Runs a query, and returns its rows."""

_TIMEOUT_S: Final = 30  # only for a server that never answers, since a busy one may take seconds
_COPIED_BYTES_MAX: Final = 64 << 20
_THIS_MACHINE: Final = r"|[/@].*|localhost|127(\.\d+){3}|::1"
_MYSQL_SOCKETS: Final = ("/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock")


class UnreadableError(Exception):
    """Its text says why, for the report."""


@contextmanager
def open_postgresql(address: Address, login: Login) -> Iterator[Ask]:
    """The settings last for one transaction, since a pooler may hand the session on."""
    import psycopg

    name, host, port = address
    given: dict[str, Any] = {"dbname": name, "host": host, "port": port, "user": login.user}
    given |= {"password": login.password, "options": login.options}
    if _must_verify(host, login):
        given |= {"sslmode": "verify-full", "sslrootcert": _find_certificates()}
    connection = psycopg.connect(
        **{key: value for key, value in given.items() if value},
        application_name="spanproof catalog",
        client_encoding="utf8",
        connect_timeout=_TIMEOUT_S,
        tcp_user_timeout=1000 * _TIMEOUT_S,
        gssencmode="disable",
    )
    with closing(connection):
        connection.read_only = True
        connection.execute("SET LOCAL lock_timeout = 200")  # a migration may be running
        connection.execute(f"SET LOCAL statement_timeout = {1000 * _TIMEOUT_S}")
        connection.execute("SET LOCAL jit = off")  # compiling one of the queries can take a second
        yield lambda query: connection.execute(query).fetchall()
        connection.rollback()


@contextmanager
def open_mysql(address: Address, login: Login) -> Iterator[Ask]:
    import pymysql  # type: ignore[import-untyped] # its stubs are a package of their own

    name, host, port = address
    socket = host if host.startswith("/") else login.unix_socket
    if not (socket or host or login.read_default_file):  # as MySQL's own client does
        socket = next((path for path in _MYSQL_SOCKETS if Path(path).exists()), "")
    tls: dict[str, Any] = {}
    if not socket and _must_verify(host, login):
        tls = {"ssl_ca": _find_certificates(), "ssl_verify_cert": True, "ssl_verify_identity": True}
    connection = pymysql.connect(
        host=None if socket else host,
        port=int(port or 0),
        unix_socket=socket or None,
        database=name or None,
        user=login.user,
        password=login.password,
        read_default_file=login.read_default_file or None,
        connect_timeout=_TIMEOUT_S,
        read_timeout=_TIMEOUT_S,
        write_timeout=_TIMEOUT_S,
        autocommit=True,
        **tls,
    )
    with connection, connection.cursor() as cursor:

        def ask(query: str) -> Sequence[Any]:
            cursor.execute(query)
            return list(cursor.fetchall())

        ask("SET SESSION lock_wait_timeout = 1")  # seconds, the least that MySQL takes
        ask("SET SESSION TRANSACTION READ ONLY")
        yield ask


@contextmanager
def open_sqlite(address: Address, login: Login) -> Iterator[Ask]:
    """A reader's lock could make the application's commit fail, so the file is read without one.

    Such a reader ignores the write-ahead log. If there is one, both files are copied; or, if they
    are large, read in the usual way, since with that log a reader does not block a writer.
    """
    path = locate_sqlite(address, login)
    log, mode = Path(f"{path}-wal"), "mode=ro&immutable=1"
    with ExitStack() as stack:
        with suppress(FileNotFoundError):  # the last connection removes the log
            if n_logged := log.stat().st_size:
                if n_logged + path.stat().st_size <= _COPIED_BYTES_MAX:
                    copy = Path(stack.enter_context(TemporaryDirectory()), "copy")
                    shutil.copyfile(log, f"{copy}-wal")
                    path = shutil.copyfile(path, copy)
                mode = "mode=ro"
        connection = sqlite3.connect(f"{path.as_uri()}?{mode}", uri=True, timeout=0.2)
        stack.callback(connection.close)
        yield lambda query: connection.execute(query).fetchall()


def locate_sqlite(address: Address, login: Login) -> Path:
    name = unquote(urlsplit(address[0]).path) if address[0].startswith("file:") else address[0]
    if not (path := Path(login.folder, name).resolve()).is_file():
        raise UnreadableError("SQLite's database is in memory, or its file is gone")
    return path


def _must_verify(host: str, login: Login) -> bool:
    """The password must not travel less safely than it does for the application."""
    return login.has_tls == "1" and not re.fullmatch(_THIS_MACHINE, host)


def _find_certificates() -> str:
    import ssl

    if path := ssl.get_default_verify_paths().cafile:
        return path
    raise UnreadableError("the server's certificate cannot be verified without SSL_CERT_FILE")
