"""The stored findings, one for each fault, as any thread or process may read them."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

import msgspec

from spanproof.errors import UsageError
from spanproof.findings import Severity
from spanproof.serve.judge.standings import Ranking

SCHEMA_VERSION: Final = 2


class Example(msgspec.Struct, frozen=True):
    """Spans that show a fault, by their ids in hex."""

    trace_id: str
    span_ids: list[str]


class Description(msgspec.Struct, array_like=True):
    code: str
    severity: str
    message: str
    advice: str
    services: list[str]
    example: Example | None
    identity: str = ""
    location: str = ""


class StoredFinding(msgspec.Struct, frozen=True):
    """One fault over time.

    `count` is what `check` would count. `first_seen` and `last_seen` are arrival times in ns since
    the epoch. `explained` says that other findings account for every occurrence. `identity` and
    `location`, as `file:line`, are those of its latest occurrence, or "" if they were not stored.
    `harm` is that of all occurrences.
    """

    fingerprint: str
    code: str
    severity: str
    message: str
    advice: str
    services: list[str]
    count: int
    first_seen: int
    last_seen: int
    examples: list[Example]
    explained: bool
    identity: str = ""
    location: str = ""
    harm: str = ""


def locate_database(directory: Path) -> Path:
    return directory / "findings" / "findings.sqlite"


def read_version(connection: sqlite3.Connection, path: Path) -> int:
    """The version of the schema, or 0 if there is none yet. Raises UsageError for a newer one."""
    version: int = connection.execute("PRAGMA user_version").fetchone()[0]
    if version > SCHEMA_VERSION:
        raise UsageError(
            f"{path} was written by a newer spanproof",
            f"upgrade spanproof, or delete {path.parent} to check the stored spans again",
        )
    return version


def read_findings(directory: Path) -> list[StoredFinding]:
    """The findings of a store, worst first. Raises UsageError if they cannot be read."""
    path = locate_database(directory)
    if not path.exists():
        return []
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)) as database:
            database.execute("BEGIN")
            if not read_version(database, path):
                return []
            rows = database.execute("SELECT finding FROM findings").fetchall()
            findings = [msgspec.json.decode(row[0], type=StoredFinding) for row in rows]
            return rank_findings(findings, database)
    except (sqlite3.Error, msgspec.DecodeError) as error:
        raise UsageError(
            f"cannot read {path}: {error}", f"delete {path.parent} to check the stored spans again"
        ) from None


def rank_findings(
    findings: list[StoredFinding], database: sqlite3.Connection
) -> list[StoredFinding]:
    """Worst first, each with its harm."""
    ranking, ranked = Ranking(database), []
    for one in findings:
        rank = ranking.rank(one.fingerprint, one.code, Severity[one.severity.upper()])
        order = one.explained, rank, one.first_seen, one.fingerprint
        ranked.append((order, msgspec.structs.replace(one, harm=rank.harm.label)))
    return [finding for _order, finding in sorted(ranked)]
