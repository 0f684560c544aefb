"""SQLite: one file, one writer at a time, readers on a snapshot of their own (WAL)."""

from __future__ import annotations

import sqlite3
from contextlib import suppress
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp
from threading import Lock

from spanproof.errors import UsageError
from spanproof.runtime.stores.connection import Calls
from spanproof.runtime.stores.sql import CREATE, DROP, Sql

_WAIT_S = 1.0  # for another writer


class _Driver(sqlite3.Connection):
    """Is not interrupted while it closes, which is unsafe (sqlite.org/c3ref/interrupt.html)."""

    _one_or_the_other = Lock()

    def interrupt(self) -> None:
        with self._one_or_the_other:
            super().interrupt()

    def close(self) -> None:
        with self._one_or_the_other:
            super().close()


class Sqlite:
    """`url`: the file; without one, a file of its own that is removed in the end."""

    system = "sqlite"

    def __init__(self, url: str, replica: str) -> None:
        if replica:
            raise UsageError("SQLite has no replicas", "omit --replica")
        self._folder, self._path = "", url
        self._drivers: list[sqlite3.Connection] = []

    def prepare(self) -> None:
        if not self._path:
            self._folder = mkdtemp(prefix="spanproof-")
            self._path = str(Path(self._folder) / "workload.sqlite")
        try:
            driver = self._driver()
            driver.execute("PRAGMA journal_mode = WAL")
            driver.execute(DROP)
            driver.execute(CREATE)
            driver.close()
        except sqlite3.Error as error:
            raise UsageError(
                f"{self._path}: {error}", "pass the path of an SQLite file as --url"
            ) from None

    def connect(self, calls: Calls) -> Sql:
        driver = self._driver()
        self._drivers.append(driver)
        return Sql(
            driver,
            calls,
            mark="?",
            begin={"serializable": "BEGIN"},
            lost=lambda _error: False,  # an error is an answer: there is no network in between
            errors=sqlite3.Error,
        )

    def _driver(self) -> sqlite3.Connection:
        return sqlite3.connect(
            self._path,
            timeout=_WAIT_S,
            isolation_level=None,
            check_same_thread=False,
            factory=_Driver,
        )

    def fault(self, _name: str, number: int, /) -> None:
        """kill: interrupts whatever a connection is doing."""
        if self._drivers:
            with suppress(sqlite3.ProgrammingError):  # it has been closed
                self._drivers[number % len(self._drivers)].interrupt()

    def close(self) -> None:
        if self._folder:
            rmtree(self._folder, ignore_errors=True)
            return
        driver = self._driver()
        driver.execute(DROP)
        driver.close()
