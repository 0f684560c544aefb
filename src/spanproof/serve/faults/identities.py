"""Which stored fault a finding belongs to, in whichever window it is found.

A fault is stored under the identity of its first finding. A loop stays one fault when another of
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
from spanproof.report.known import Known
from spanproof.report.subjects import subject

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
        series = _list_identities(finding)
        own = self._find(identify(finding)) if finding.fix else ""
        shared: Iterator[str] = filter(None, map(self._find, series))
        if "orm" in finding.clues:  # spans without that may be of any origin
            shared = (one for one in shared if not self._find(_name_claim(one)))
        fault = own or next(shared, "") or self._name_new(identify(finding))
        if finding.fix:
            series[_name_claim(fault)] = False
        self._connection.executemany(
            "INSERT OR IGNORE INTO identities VALUES (?, ?, ?)",
            [(*row, fault) for row in series.items()],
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
        for name, fault in found.items():
            if self._find(_name_claim(fault)):
                found[name] = self._name_new(name)
        return sorted({*found.values()} - {""})

    def is_known(self, fault: str, known: Known, in_tests: dict[str, str]) -> bool:
        """Whether the baseline has all that was seen of a fault. `in_tests` is its summary's."""
        if not known.baseline:
            return False
        query = "SELECT identity FROM identities WHERE fault = ? AND is_series"
        series = [identity for (identity,) in self._execute(query, (fault,))]
        unlisted = [one for one in series or [fault] if one not in known.baseline]
        is_of_release = known.released_jobs is not None
        return all(is_of_release and in_tests.get(one) in known.baseline for one in unlisted)

    def compact(self) -> None:
        self._execute(
            "DELETE FROM identities WHERE fault NOT IN (SELECT id FROM faults) "
            "OR rowid <= (SELECT max(rowid) FROM identities) - ?",
            (_IDENTITIES_MAX,),
        )

    def _find(self, identity: str) -> str:
        query = "SELECT fault FROM identities WHERE identity = ?"
        return next((row[0] for row in self._execute(query, (identity,)).fetchall()), "")

    def _name_new(self, identity: str) -> str:
        """The id of a new fault is its identity, unless an origin has taken that fault over."""
        return hash_names("beside", identity) if self._find(_name_claim(identity)) else identity


def _name_claim(fault: str) -> str:
    """An identity that is stored once the fault belongs to an origin."""
    return hash_names("origin of", fault)


def identify_fault(finding: NamedFinding) -> str:
    """Its identity, as if no other lock or variable in its window had the same name.

    Those get their number and process only to distinguish them, as after a restart.
    """
    named = {key: _drop_process(finding.clues[key]) for key in _OF_PROCESS if key in finding.clues}
    if finding.identity or not named:
        return identify(finding)
    return hash_names(finding.code, subject(replace(finding, evidence=finding.evidence | named)))


def _drop_process(value: object) -> object:
    if isinstance(value, list):
        return [_drop_process(one) for one in value]
    return _PROCESS.sub("", value) if isinstance(value, str) else value


def _list_identities(finding: NamedFinding) -> dict[str, bool]:
    """Whether each is that of a series, which a baseline has, or of an origin or of all routes."""
    identities = dict.fromkeys(map(identify, (finding, *finding.series)), True)
    if finding.fix:
        identities[identify(finding)] = False
    if finding.common_identity:
        identities[hash_names(finding.code, f"in any route\0{finding.common_identity}")] = False
    return identities
