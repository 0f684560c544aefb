"""The catalog of services, operations and calls between services, as the checking process feeds it.

That process has decoded every span already, so listing costs the receiver only the spans that
still wait to be checked (`listing.py`).
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.formats.store.reader import StoreReader
from spanproof.serve.api.summary import count_calls, list_operations
from spanproof.serve.api.tables import Tables
from spanproof.table import Table
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from spanproof.recording.recording import Recording

_FILE: Final = Path("catalog", "catalog.sqlite")


class Catalog:
    """The writing side, for one process at a time. `directory` is the store's."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / _FILE
        self._reader = StoreReader(directory)
        self._tables: Tables | None = None
        self._has_lost = False

    def add(
        self, recording: Recording, arrival: int, position: int, waiting_from: int | None = None
    ) -> None:
        """Add a window of complete traces. It may overlap recent ones: each call counts once.

        `position` is the end of what was read of the log: it is greater than the position of
        each record of the window. `waiting_from` is the position of the
        oldest record with a span that is in no window so far; without it, there is none before
        `position`.

        A window that cannot be written raises nothing: the lists then say that they are incomplete.
        """
        waiting_from = position if waiting_from is None else waiting_from
        try:
            tables = self._tables = self._tables or self._open()
            with tables.connection:
                self._write(tables, recording, arrival, position, waiting_from)
            self._has_lost = False
        except (sqlite3.Error, OSError) as error:
            self.close()
            self._has_lost = True
            if type(error) is sqlite3.DatabaseError:  # damaged; its subclasses are not
                for suffix in ("", "-wal", "-shm"):
                    Path(f"{self._path}{suffix}").unlink(missing_ok=True)

    def close(self) -> None:
        if self._tables:
            self._tables.connection.close()
        self._tables = None

    def _open(self) -> Tables:
        self._path.parent.mkdir(exist_ok=True)
        tables = self._tables = Tables(sqlite3.connect(self._path))
        tables.connection.execute("PRAGMA journal_mode = WAL")
        tables.create()
        return tables

    def _write(
        self, tables: Tables, recording: Recording, arrival: int, position: int, waiting_from: int
    ) -> None:
        tables.expire(self._reader.usage().first)
        if self._has_lost:
            for of in ("services", "operations", "calls"):
                tables.add_gap(of, position)
        tables.add_operations(list_operations(_spans_as_sent(recording)), position)
        reached = tables.read_waiting_from()
        if position >= reached:  # else the log is being checked for a second time
            calls, keys = count_calls(recording.identity, tables.read_counted(), arrival)
            tables.add_calls(calls, position)
            tables.add_counted(keys, position, max(waiting_from, reached))


def _spans_as_sent(recording: Recording) -> Table:
    """A search sees the names that were sent, not those that `spanproof.toml` maps them to."""
    source = recording.source.traces if isinstance(recording.source, Mixed) else recording.source
    return source if isinstance(source, Table) else recording.spans


@contextmanager
def read_catalog(directory: Path) -> Iterator[Tables]:
    """One consistent state of the catalog. Raises sqlite3.Error if it is missing or damaged."""
    address = (directory / _FILE).absolute().as_uri() + "?mode=ro"
    with closing(sqlite3.connect(address, uri=True)) as connection:
        connection.execute("BEGIN")
        yield Tables(connection)
