"""The catalog's tables in SQLite, and their bounds.

Every row has the position up to which the log was read when it was last seen, so it expires
when the store begins at or after that position. What exceeds a bound is not kept; a row of
`gaps` records that, and expires in the same way.
"""

from __future__ import annotations

import sqlite3
from collections import Counter
from collections.abc import Iterable
from typing import Final

from spanproof.serve.api.summary import Calls, Operation

NAME_CHARACTERS_MAX: Final = 1000
SERVICES_MAX: Final = 10_000
OPERATIONS_MAX: Final = 100_000
OPERATIONS_OF_A_SERVICE_MAX: Final = 2000  # ids in the names of one must leave room for others
CALL_ROWS_MAX: Final = 1_000_000
KEYS_MIN: Final = 100_000
KEYS_MAX: Final = 1_000_000
_KEYS_OF_A_ROW_MIN: Final = 50  # counted for a smaller row, which bounds the rows

_SCHEMA: Final = """
CREATE TABLE IF NOT EXISTS services (service TEXT PRIMARY KEY, position INT) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS operations (
    service TEXT, name TEXT, kind TEXT, position INT, PRIMARY KEY (service, name, kind)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS calls (
    minute INT, parent TEXT, child TEXT, n INT, position INT, PRIMARY KEY (minute, parent, child)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS gaps (
    list TEXT, service TEXT, position INT, PRIMARY KEY (list, service)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS counted (position INT, keys BLOB);
CREATE TABLE IF NOT EXISTS progress (id INT PRIMARY KEY, waiting_from INT);
"""
_LATEST: Final = "position = max(position, excluded.position)"
_EVERY_SERVICE: Final = ""


class Tables:
    """The caller owns the connection and its transactions. `first` is where the store begins."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self.connection = connection
        self._run = connection.execute
        self._first = 0
        self._n_call_rows: int | None = None

    def create(self) -> None:
        self.connection.executescript(_SCHEMA)

    # -- writing

    def expire(self, first: int) -> None:
        """Delete what was last seen in records that are evicted."""
        if first > self._first:
            for table in ("services", "operations", "calls", "gaps"):
                self._run(f"DELETE FROM {table} WHERE position <= ?", (first,))  # noqa: S608
            self._first, self._n_call_rows = first, None

    def add_operations(self, operations: list[Operation], position: int) -> None:
        listed = self._add_services({each.service for each in operations}, position)
        renew = (
            "UPDATE operations SET position = max(position, ?)"
            " WHERE service = ? AND name = ? AND kind = ?"
        )
        new = [
            each
            for each in operations
            if each.service in listed and not self._run(renew, (position, *each)).rowcount
        ]
        if not new:
            return
        counts = Counter(dict(self._run("SELECT service, count(*) FROM operations GROUP BY 1")))
        room, refused = OPERATIONS_MAX - counts.total(), set()
        for each in new:
            is_full = room <= 0 or counts[each.service] >= OPERATIONS_OF_A_SERVICE_MAX
            if is_full or len(each.name) > NAME_CHARACTERS_MAX:
                refused.add(each.service)
            else:
                self._run("INSERT INTO operations VALUES (?, ?, ?, ?)", (*each, position))
                counts[each.service] += 1
                room -= 1
        for service in refused:
            self.add_gap("operations", position, service)

    def _add_services(self, services: set[str], position: int) -> set[str]:
        """Return those that are listed."""
        renew = "UPDATE services SET position = max(position, ?) WHERE service = ?"
        listed = {name for name in services if self._run(renew, (position, name)).rowcount}
        if listed != services:
            room = SERVICES_MAX - self._run("SELECT count(*) FROM services").fetchone()[0]
            new = sorted(name for name in services - listed if len(name) <= NAME_CHARACTERS_MAX)
            for name in new[: max(room, 0)]:
                self._run("INSERT INTO services VALUES (?, ?)", (name, position))
                listed.add(name)
        if listed != services:
            self.add_gap("services", position)
        return listed

    def add_calls(self, calls: Iterable[Calls], position: int) -> None:
        if self._n_call_rows is None:
            self._n_call_rows = self._run("SELECT count(*) FROM calls").fetchone()[0]
        add = (
            "UPDATE calls SET n = n + ?, position = ? WHERE minute = ? AND parent = ? AND child = ?"
        )
        for each in calls:
            if self._run(add, (each.n, position, each.minute, each.parent, each.child)).rowcount:
                continue
            is_long = max(len(each.parent), len(each.child)) > NAME_CHARACTERS_MAX
            if is_long or self._n_call_rows >= CALL_ROWS_MAX:
                self.add_gap("calls", position)
            else:
                self._run("INSERT INTO calls VALUES (?, ?, ?, ?, ?)", (*each, position))
                self._n_call_rows += 1

    def add_gap(self, of: str, position: int, service: str = _EVERY_SERVICE) -> None:
        """Record that the table `of` lacks something."""
        add = f"INSERT INTO gaps VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET {_LATEST}"  # noqa: S608
        self._run(add, (of, service, position))

    def add_counted(self, keys: bytes, position: int, waiting_from: int) -> None:
        """Keep the latest keys, and more of them while their records have spans that wait."""
        self._run("REPLACE INTO progress VALUES (0, ?)", (waiting_from,))
        if not keys:
            return
        self._run("INSERT INTO counted VALUES (?, ?)", (position, keys))
        n_later = 0
        newest = "SELECT rowid, position, length(keys) FROM counted ORDER BY rowid DESC"
        for row, end, size in self._run(newest).fetchall():
            if n_later > (KEYS_MAX if end > waiting_from else KEYS_MIN):
                self._run("DELETE FROM counted WHERE rowid <= ?", (row,))
                break
            n_later += max(size // 8, _KEYS_OF_A_ROW_MIN)

    # -- reading

    def read_waiting_from(self) -> int:
        return int(self._run("SELECT coalesce(max(waiting_from), 0) FROM progress").fetchone()[0])

    def read_counted(self) -> bytes:
        """The keys of the latest calls."""
        return b"".join(keys for (keys,) in self._run("SELECT keys FROM counted"))

    def read_services(self, first: int) -> set[str]:
        rows = self._run("SELECT service FROM services WHERE position > ?", (first,))
        return {service for (service,) in rows}

    def read_operations(self, service: str, first: int) -> set[Operation]:
        select = "SELECT service, name, kind FROM operations WHERE service = ? AND position > ?"
        return {Operation(*row) for row in self._run(select, (service, first))}

    def read_calls(self, minutes: range, first: int) -> Counter[tuple[str, str]]:
        select = (
            "SELECT parent, child, sum(n) FROM calls"
            " WHERE minute >= ? AND minute < ? AND position > ? GROUP BY 1, 2"
        )
        rows = self._run(select, (minutes.start, minutes.stop, first))
        return Counter({(parent, child): n for parent, child, n in rows})

    def has_gap(self, of: str, first: int, service: str = _EVERY_SERVICE) -> bool:
        select = "SELECT 1 FROM gaps WHERE list = ? AND service IN (?, ?) AND position > ?"
        return self._run(select, (of, service, _EVERY_SERVICE, first)).fetchone() is not None
