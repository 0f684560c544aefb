"""Which stored fault a finding belongs to, in whichever window it is found.

A fault is stored under the fingerprint of its first finding. If a fault with another identity has
that fingerprint already, it is stored under its identity. A loop stays one fault when another of
its series takes the lead, and so does a call that `check` joins over several routes.

The fault of an origin (a finding with a fix) takes over a stored one that has one of its series,
with the decisions about it. From then on it is that origin's alone, since two origins can repeat
the same statement in the same route.
"""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from spanproof.findings.faults import NamedFinding, hash_names, identify
from spanproof.report.fingerprints import fingerprint
from spanproof.report.known import Known

_IDENTITIES_MAX: Final = 100_000
_OF_PROCESS: Final = ("location", "lock", "locks", "channel")
_PROCESS: Final = re.compile(r"#\d+(?: of .*)?\Z", re.DOTALL)  # as in "revenue#4 of checkout"


class Identities:
    """Commits nothing."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection, self._execute = connection, connection.execute

    def assign_fault(self, finding: NamedFinding) -> str:
        """The id of its fault, which is remembered for each of its series."""
        if not finding.identity:
            return identify_fault(finding)
        series = _list_hashes(finding)
        own = self._find(identify(finding)) if finding.fix else ""
        shared: Iterator[str] = filter(None, map(self._find, series))
        if "orm" in finding.clues:  # an earlier probe's spans may be of any origin
            shared = (one for one in shared if not self._find(_name_claim(one)))
        if not (fault := own or next(shared, "")):
            released = fingerprint(finding)
            is_taken = self._list(released) or self._find(_name_claim(released))
            fault = identify(finding) if is_taken else released
        if finding.fix:
            series[_name_claim(fault)] = ""
        self._connection.executemany(
            "INSERT OR IGNORE INTO identities VALUES (?, ?, ?)",
            [(*hashes, fault) for hashes in series.items()],
        )
        return fault

    def find_faults(self, finding: NamedFinding) -> list[str]:
        """The ids that its series may be stored under. It remembers nothing."""
        if not finding.identity:
            return [identify_fault(finding)]
        if finding.fix:
            return [*filter(None, [self._find(identify(finding))])]
        found = {name: self._find(name) for name in map(identify, finding.series or (finding,))}
        # `assign_fault` keeps a loop apart from an origin that repeats the same statement.
        apart = {name for name, fault in found.items() if self._find(_name_claim(fault))}
        return sorted({name if name in apart else fault for name, fault in found.items()} - {""})

    def is_known(self, fault: str, known: Known) -> bool:
        """Whether the baseline has all that was seen of a fault."""
        if not known.baseline:
            return False
        series = self._list(fault)
        if not series:
            return fault in known.baseline
        return all(identity in known.baseline for identity, _fingerprint in series)

    def compact(self) -> None:
        self._execute(
            "DELETE FROM identities WHERE fault NOT IN (SELECT id FROM faults) "
            "OR rowid <= (SELECT max(rowid) FROM identities) - ?",
            (_IDENTITIES_MAX,),
        )

    def _find(self, identity: str) -> str:
        query = "SELECT fault FROM identities WHERE identity = ?"
        return next((row[0] for row in self._execute(query, (identity,)).fetchall()), "")

    def _list(self, fault: str) -> list[tuple[str, str]]:
        query = "SELECT identity, fingerprint FROM identities WHERE fault = ? AND fingerprint != ''"
        return self._execute(query, (fault,)).fetchall()


def _name_claim(fault: str) -> str:
    """An identity that is stored once the fault belongs to an origin."""
    return hash_names("origin of", fault)


def identify_fault(finding: NamedFinding) -> str:
    """Its fingerprint, as if no other lock or variable in its window had the same name.

    Those get their number and process only to distinguish them, as after a restart.
    """
    named = {key: _drop_process(finding.clues[key]) for key in _OF_PROCESS if key in finding.clues}
    return fingerprint(replace(finding, evidence=finding.evidence | named) if named else finding)


def _drop_process(value: object) -> object:
    if isinstance(value, list):
        return [_drop_process(one) for one in value]
    return _PROCESS.sub("", value) if isinstance(value, str) else value


def _list_hashes(finding: NamedFinding) -> dict[str, str]:
    """The fingerprint of each of its identities. That of an origin or of all routes has none."""
    hashes = {identify(one): fingerprint(one) for one in (finding, *finding.series)}
    if finding.fix:
        hashes[identify(finding)] = ""
    if finding.common_identity:
        hashes[hash_names(finding.code, f"in any route\0{finding.common_identity}")] = ""
    return hashes
