"""The order of stored faults: that of one report of all windows.

A fault has the worst harm that any window gave it, and the time lost in all of them. Whether it is
rare depends on all its cases, and on the requests of all windows.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.findings import Harm, Severity
from spanproof.findings.faults import Fault
from spanproof.findings.harm import Impact, Standing
from spanproof.findings.verdicts import find_harm
from spanproof.topics.registry import BUILT_IN

_CLOSED: Final = -1  # stands for all windows that are closed
_COST_MAX: Final = 2**62
# Earlier versions ignore these tables, so the schema keeps its version.
SCHEMA: Final = """
CREATE TABLE IF NOT EXISTS impacts (
    fault TEXT, window INTEGER, part TEXT, harm INTEGER, rare_below INTEGER, cost_ns REAL,
    is_cause INTEGER, nth_check INTEGER, position INTEGER, PRIMARY KEY (fault, window)
);
CREATE INDEX IF NOT EXISTS impacts_by_window ON impacts (window, part);
CREATE TABLE IF NOT EXISTS standings (
    fault TEXT PRIMARY KEY, harm INTEGER, has_few_cases INTEGER, cost_ns INTEGER, is_cause INTEGER,
    nth_check INTEGER, position INTEGER
);
CREATE TABLE IF NOT EXISTS requests (window INTEGER PRIMARY KEY, n INTEGER, n_many INTEGER);
"""


class Rank(NamedTuple):
    """The least comes first. The last two are its place in the report of its latest window."""

    standing: Standing
    nth_check: int = 0
    position: int = 0

    @property
    def harm(self) -> Harm:
        return self.standing.harm


class StandingStore:
    """Commits nothing. `changed` collects the faults whose standing was written."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection, self._execute = connection, connection.execute
        self.changed: set[str] = set()

    def replace(self, window: int, part: str, faults: Sequence[Fault]) -> None:
        """Replace those of one part of a window's checks, which are in the order of its report."""
        self._execute("DELETE FROM impacts WHERE window = ? AND part = ?", (window, part))
        checks = list(BUILT_IN.checks.values())
        for position, fault in enumerate(faults):
            one, check = fault.example, BUILT_IN.check_of(fault.example.code)
            harm = replace(one, impact=one.impact._replace(is_rare=False)).harm
            values = (
                fault.id, window, part, harm, one.impact.rare_below, float(one.impact.cost_ns),
                bool(one.explains or one.about.cause),
                checks.index(check) if check else len(checks), position,
            )  # fmt: skip
            self._execute("REPLACE INTO impacts VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", values)

    def count_requests(self, window: int, n: int, n_many: int) -> None:
        """Those of a window. From `n_many` in all windows on, an event can be rare."""
        self._execute("REPLACE INTO requests VALUES (?, ?, ?)", (window, n, n_many))

    def update(self, fault: str, n_cases: int) -> None:
        if impact := self._add_up(fault):
            harm, rare_below, cost_ns, *place = impact
            values = fault, harm, n_cases < rare_below, min(int(cost_ns), _COST_MAX), *place
            self._execute("REPLACE INTO standings VALUES (?, ?, ?, ?, ?, ?, ?)", values)
            self.changed.add(fault)

    def forget(self, fault: str) -> None:
        self._execute("DELETE FROM impacts WHERE fault = ?", (fault,))
        self._execute("DELETE FROM standings WHERE fault = ?", (fault,))

    def compact(self) -> None:
        """Call it when a window is closed."""
        query = "SELECT DISTINCT fault FROM impacts WHERE window > ?"
        for (fault,) in self._execute(query, (_CLOSED,)).fetchall():
            values = fault, _CLOSED, "", *self._add_up(fault)
            self._execute("REPLACE INTO impacts VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", values)
        self._execute("DELETE FROM impacts WHERE window > ?", (_CLOSED,))
        query = "SELECT total(n), n_many, max(window) FROM requests"
        n, n_many, _last = self._execute(query).fetchone()
        self._execute("DELETE FROM requests")
        if n_many is not None:
            self.count_requests(_CLOSED, int(n), n_many)

    def _add_up(self, fault: str) -> tuple[float, ...]:
        """The columns of `impacts` from `harm` on, for all windows together."""
        rows = self._execute(
            "SELECT harm, rare_below, cost_ns, is_cause, nth_check, position FROM impacts "
            "WHERE fault = ? ORDER BY window",
            (fault,),
        ).fetchall()
        if not rows:
            return ()
        return *min(row[:2] for row in rows), sum(row[2] for row in rows), *rows[-1][3:]


class Ranking:
    """Reads ranks. A fault that an earlier version stored has that of its code."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._execute = connection.execute
        query = "SELECT 1 FROM sqlite_master WHERE name = 'requests'"
        self._has_tables = self._execute(query).fetchone() is not None
        query = "SELECT total(n) >= n_many, max(window) FROM requests"
        self.has_many_requests = self._has_tables and bool(self._execute(query).fetchone()[0])

    def rank(self, fault: str, code: str, severity: Severity) -> Rank:
        query = "SELECT * FROM standings WHERE fault = ?"
        if not (self._has_tables and (row := self._execute(query, (fault,)).fetchone())):
            about = BUILT_IN.about(code)
            harm = find_harm(severity, about, Impact())
            return Rank(Standing.of(harm, 0, severity, is_cause=about.cause))
        _fault, worst, has_few_cases, cost_ns, is_cause, *place = row
        harm = Harm.MINOR if has_few_cases and self.has_many_requests else Harm(worst)
        return Rank(Standing.of(harm, cost_ns, severity, is_cause=is_cause), *place)
