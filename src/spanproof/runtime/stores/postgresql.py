"""PostgreSQL, at the three levels of isolation that it has."""

from __future__ import annotations

from typing import Final

import psycopg

from spanproof.errors import UsageError
from spanproof.runtime.stores.connection import Calls
from spanproof.runtime.stores.sql import CREATE, DROP, Sql

_URL: Final = "postgresql://127.0.0.1:5432/postgres"
_BEGIN: Final = {
    "read-committed": "BEGIN ISOLATION LEVEL READ COMMITTED",
    "repeatable-read": "BEGIN ISOLATION LEVEL REPEATABLE READ",
    "serializable": "BEGIN ISOLATION LEVEL SERIALIZABLE",
}


def _cut_off(error: Exception) -> bool:
    """Whether a commit may have been done all the same: connections that were lost, servers that
    went down (SQLSTATE classes 08, 57, 58), and 40003, "statement completion unknown"."""
    state = getattr(error, "sqlstate", None)
    return state is None or state.startswith(("08", "40003", "57", "58"))


class Postgresql:
    """`url`: as libpq has it; the server that listens on this machine if there is none."""

    system = "postgresql"

    def __init__(self, url: str, replica: str) -> None:
        if replica:
            raise UsageError("reading from a replica of PostgreSQL is not supported", "")
        self._url = url or _URL
        self._ids: list[int] = []

    def prepare(self) -> None:
        try:
            with self._driver() as driver:
                driver.execute(DROP)
                driver.execute(CREATE)
        except psycopg.Error as error:
            told = str(error).strip().split("\n")[0]
            hint = (
                "pass --url postgresql://USER@HOST:PORT/DATABASE; examples/stores has a script "
                "that starts a server"
            )
            raise UsageError(f"PostgreSQL: {told}", hint) from None

    def connect(self, calls: Calls) -> Sql:
        driver = self._driver()
        self._ids.append(driver.info.backend_pid)
        return Sql(
            driver,
            calls,
            mark="%s",
            begin=_BEGIN,
            lost=_cut_off,
            errors=psycopg.Error,
        )

    def _driver(self) -> psycopg.Connection:
        return psycopg.connect(self._url, autocommit=True, connect_timeout=10)

    def fault(self, _name: str, number: int, /) -> None:
        """kill: ends the server's side of a connection."""
        if self._ids:
            victim = self._ids[number % len(self._ids)]
            with self._driver() as driver:
                driver.execute("SELECT pg_terminate_backend(%s)", [victim])

    def close(self) -> None:
        with self._driver() as driver:
            driver.execute(DROP)
