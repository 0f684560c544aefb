"""Which stored fault a finding belongs to, in whichever window it is found.

A fault is stored under the fingerprint of its first finding. If a fault with another identity has
that fingerprint already, it is stored under its identity. A loop stays one fault when another of
its series takes the lead.
"""

from __future__ import annotations

import sqlite3
from typing import Final

from spanproof.findings.faults import NamedFinding, identify
from spanproof.report.fingerprints import fingerprint
from spanproof.report.known import Known
from spanproof.serve.judge.contributions import identify_fault

_IDENTITIES_MAX: Final = 100_000
# Earlier versions ignore this table, so the schema keeps its version.
SCHEMA: Final = """
CREATE TABLE IF NOT EXISTS identities (identity TEXT PRIMARY KEY, fingerprint TEXT, fault TEXT);
CREATE INDEX IF NOT EXISTS identities_by_fault ON identities (fault);
"""


class Identities:
    """Commits nothing."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection, self._execute = connection, connection.execute

    def assign_fault(self, finding: NamedFinding) -> str:
        """The id of its fault, which is remembered for each of its series."""
        if not finding.identity:
            return identify_fault(finding)
        series = {identify(one): fingerprint(one) for one in (finding, *finding.series)}
        query = "SELECT fault FROM identities WHERE identity = ?"
        stored = (row[0] for one in series for row in self._execute(query, (one,)).fetchall())
        if not (fault := next(stored, "")):
            fault = identify(finding) if self._list(fingerprint(finding)) else fingerprint(finding)
        self._connection.executemany(
            "INSERT OR IGNORE INTO identities VALUES (?, ?, ?)",
            [(*hashes, fault) for hashes in series.items()],
        )
        return fault

    def is_known(self, fault: str, known: Known) -> bool:
        """Whether the baseline has all that was seen of a fault."""
        if not known.baseline:
            return False
        series = self._list(fault)
        return all(known.has(*hashes) for hashes in series) if series else fault in known.baseline

    def compact(self) -> None:
        self._execute(
            "DELETE FROM identities WHERE fault NOT IN (SELECT fingerprint FROM findings) "
            "OR rowid <= (SELECT max(rowid) FROM identities) - ?",
            (_IDENTITIES_MAX,),
        )

    def _list(self, fault: str) -> list[tuple[str, str]]:
        query = "SELECT identity, fingerprint FROM identities WHERE fault = ?"
        return self._execute(query, (fault,)).fetchall()
