"""The judge's SQLite file: what each window contributes, the faults, their cards, and its state.

One transaction changes them all, so after a kill the judge goes on from a state that it was in.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import msgspec

from spanproof.findings import Harm
from spanproof.report.known import Known
from spanproof.serve.judge import identities, standings
from spanproof.serve.judge.card_store import CardStore
from spanproof.serve.judge.contributions import Contribution
from spanproof.serve.judge.findings import (
    SCHEMA_VERSION,
    Description,
    Example,
    StoredFinding,
    locate_database,
    rank_findings,
    read_version,
)
from spanproof.serve.judge.upgrading import add_cards

CONTRIBUTIONS_MAX: Final = 50_000
FAULTS_MAX: Final = 10_000
_EXAMPLES_MAX: Final = 5
_MERGED: Final = -1  # the window of contributions that can no longer be replaced
_SCHEMA: Final = """
BEGIN;
CREATE TABLE contributions (
    window INTEGER, part TEXT, fingerprint TEXT, place TEXT, is_group INTEGER, is_of_trace INTEGER,
    count INTEGER, n_explained INTEGER, first_seen INTEGER, last_seen INTEGER, digest TEXT,
    description BLOB
);
CREATE INDEX by_window ON contributions (window, part);
CREATE INDEX by_fingerprint ON contributions (fingerprint, last_seen);
CREATE INDEX by_place ON contributions (place);
CREATE TABLE findings (fingerprint TEXT PRIMARY KEY, last_seen INTEGER, finding BLOB);
CREATE TABLE announced (fingerprint TEXT PRIMARY KEY);
CREATE TABLE state (id INTEGER PRIMARY KEY, state BLOB);
PRAGMA user_version = 1;
COMMIT;
"""
_INSERT: Final = "INSERT INTO contributions VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"


class Database:
    """For one process at a time. Raises UsageError if the file has a newer schema."""

    def __init__(self, directory: Path) -> None:
        path = locate_database(directory)
        path.parent.mkdir(exist_ok=True)
        self._connection = sqlite3.connect(path)
        self._execute = self._connection.execute
        self._changed: set[str] = set()
        self.identities = identities.Identities(self._connection)
        self.cards = CardStore(self._connection, self.identities)
        try:
            version = read_version(self._connection, path)
            self._execute("PRAGMA journal_mode = WAL")
            self._execute("PRAGMA synchronous = NORMAL")  # what a power cut loses is done again
            if not version:
                self._connection.executescript(_SCHEMA)
            self._connection.executescript(identities.SCHEMA + standings.SCHEMA)
            if version < SCHEMA_VERSION:
                add_cards(self._connection)
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self._connection.close()

    def hide_known(self, known: Known) -> None:
        """Apply the settings to the stored cards, and commit that."""
        self.cards.hide_known(known)
        self._connection.commit()

    def read_state(self) -> bytes | None:
        row = self._execute("SELECT state FROM state").fetchone()
        return None if row is None else bytes(row[0])

    def withdraw(self, trace_ids: Iterable[str], window: int) -> None:
        """Remove what other windows found in these traces, which this one has in full.

        Call it after their cases were withdrawn. A group whose example goes while other cases
        stand gets one of those as its example.
        """
        rows = self._execute(
            "SELECT rowid, fingerprint, is_group, description "
            "FROM contributions INDEXED BY by_place "
            "WHERE place IN (SELECT value FROM json_each(?)) AND is_of_trace AND window != ?",
            (msgspec.json.encode(list(trace_ids)).decode(), window),
        ).fetchall()
        for row, fingerprint, is_group, data in rows:
            self._changed.add(fingerprint)
            if is_group and (ids := self.cards.cases.find_newest(fingerprint, but_window=window)):
                description = msgspec.json.decode(data, type=Description)
                description.example = Example(ids[0], [ids[1]])
                self._execute(
                    "UPDATE contributions SET place = ?, description = ? WHERE rowid = ?",
                    (ids[0], msgspec.json.encode(description), row),
                )
            else:
                self._execute("DELETE FROM contributions WHERE rowid = ?", (row,))

    def replace(
        self, window: int, part: str, contributions: Iterable[Contribution], arrival: int
    ) -> None:
        """Replace those of one part of a window's checks. `arrival` is the window's last."""
        where = "FROM contributions WHERE window = ? AND part = ?"
        rows = self._execute(
            f"SELECT fingerprint, first_seen, last_seen, digest {where}", (window, part)
        ).fetchall()
        earlier = {fingerprint: rest for fingerprint, *rest in rows}
        self._execute(f"DELETE {where}", (window, part))
        self._changed.update(earlier)
        for one in contributions:
            if one.may_repeat and self._is_elsewhere(one, window):
                self._refresh(one)
                continue
            first = last = one.arrival
            if one.is_group and one.fingerprint in earlier:  # its example may be any of its cases
                first, last, digest = earlier[one.fingerprint]
                first, last = min(first, one.arrival), last if digest == one.digest else arrival
            values = (
                window, part, one.fingerprint, one.place, one.is_group, one.is_of_trace, one.count,
                one.n_explained, first, last, one.digest, msgspec.json.encode(one.description),
            )  # fmt: skip
            self._execute(_INSERT, values)
            self._changed.add(one.fingerprint)

    def commit(self, state: bytes) -> list[StoredFinding]:
        """Commit the changes with this state. Return the faults that are to be announced.

        One that was minor when it was new is announced again once it is no longer.
        """
        findings = [self._update_finding(fingerprint) for fingerprint in sorted(self._changed)]
        self.cards.update(self._changed)
        findings += map(self._read_finding, sorted(self.cards.standings.changed - self._changed))
        self._changed.clear()
        self.cards.standings.changed.clear()
        standing = [finding for finding in findings if finding and not finding.explained]
        new = list(filter(self._mark_announced, rank_findings(standing, self._connection)))
        self._execute("REPLACE INTO state VALUES (0, ?)", (state,))
        self._connection.commit()
        return new

    def compact(self) -> int:
        """Keep the file bounded; call it when a window is closed. Return how many faults it drops.

        The oldest contributions are merged into one for each fault, which late spans do not change.
        """
        for fingerprint in self._changed:
            self._update_finding(fingerprint)
        row = self._execute(
            "SELECT window FROM contributions WHERE window >= 0 ORDER BY window DESC "
            "LIMIT 1 OFFSET ?",
            (CONTRIBUTIONS_MAX,),
        ).fetchone()
        if row:
            self._merge_until(row[0])
        dropped = self._execute(
            "SELECT fingerprint FROM findings ORDER BY last_seen DESC, fingerprint "
            "LIMIT -1 OFFSET ?",
            (FAULTS_MAX,),
        ).fetchall()
        self._connection.executemany("DELETE FROM contributions WHERE fingerprint = ?", dropped)
        self._changed.update(fingerprint for (fingerprint,) in dropped)
        self._execute(
            "DELETE FROM announced WHERE rowid <= (SELECT max(rowid) FROM announced) - ? "
            "AND fingerprint NOT IN (SELECT fingerprint FROM findings)",
            (FAULTS_MAX,),
        )
        self.cards.compact((fingerprint for (fingerprint,) in dropped), FAULTS_MAX)
        self.identities.compact()
        return len(dropped)

    def _read_finding(self, fingerprint: str) -> StoredFinding | None:
        query = "SELECT finding FROM findings WHERE fingerprint = ?"
        row = self._execute(query, (fingerprint,)).fetchone()
        return msgspec.json.decode(row[0], type=StoredFinding) if row else None

    def _mark_announced(self, finding: StoredFinding) -> bool:
        """Whether it has to be announced."""
        insert, as_minor = (
            "INSERT OR IGNORE INTO announced VALUES (?)",
            (f"minor {finding.fingerprint}",),
        )
        is_new = bool(self._execute(insert, (finding.fingerprint,)).rowcount)
        if finding.harm != Harm.MINOR.label:
            delete = "DELETE FROM announced WHERE fingerprint = ?"
            return bool(self._execute(delete, as_minor).rowcount) or is_new
        if is_new:
            self._execute(insert, as_minor)
        return is_new

    def _is_elsewhere(self, one: Contribution, window: int) -> bool:
        query = "SELECT 1 FROM contributions {} WHERE fingerprint = ?1 AND window != ?2 {}"
        if one.is_group:
            found = self._execute(query.format("", ""), (one.fingerprint, window))
        else:
            query = query.format("INDEXED BY by_place", "AND place = ?3")
            found = self._execute(query, (one.fingerprint, window, one.place))
        return found.fetchone() is not None

    def _refresh(self, one: Contribution) -> None:
        """A series has shown its fault again."""
        if not one.is_group and one.digest not in ("", one.place):
            description = msgspec.json.encode(one.description)
            self._execute(
                "UPDATE contributions INDEXED BY by_place SET last_seen = ?, description = ?, "
                "digest = ?3 WHERE fingerprint = ? AND place = ? AND digest != ?3",
                (one.arrival, description, one.digest, one.fingerprint, one.place),
            )
            self._changed.add(one.fingerprint)

    def _merge_until(self, window: int) -> None:
        where = "FROM contributions WHERE window <= ?"
        query = f"SELECT DISTINCT fingerprint {where} AND window >= 0"
        for (fingerprint,) in self._execute(query, (window,)).fetchall():
            totals = self._add_up(fingerprint, window)
            own = f"{where} AND fingerprint = ?"
            is_group, description = self._execute(
                f"SELECT is_group, description {own} ORDER BY last_seen DESC LIMIT 1",
                (window, fingerprint),
            ).fetchone()
            self._execute(f"DELETE {own}", (window, fingerprint))
            values = (_MERGED, "", fingerprint, "", is_group, False, *totals, "", description)
            self._execute(_INSERT, values)

    def _add_up(self, fingerprint: str, window: int = 2**62) -> tuple[int, int, int, int]:
        """(count, how many are explained, first seen, last seen), up to that window."""
        is_group, most, count, n_explained, first, last = self._execute(
            "SELECT max(is_group), max(count), total(count), total(n_explained), min(first_seen), "
            "max(last_seen) FROM contributions WHERE fingerprint = ? AND window <= ?",
            (fingerprint, window),
        ).fetchone()
        if is_group:
            return most, most * (n_explained == count), first, last
        return int(count), int(n_explained), first, last

    def _update_finding(self, fingerprint: str) -> StoredFinding | None:
        rows = self._execute(
            "SELECT description FROM contributions WHERE fingerprint = ? "
            "ORDER BY last_seen DESC, rowid DESC LIMIT ?",
            (fingerprint, _EXAMPLES_MAX),
        ).fetchall()
        if not rows:
            self._execute("DELETE FROM findings WHERE fingerprint = ?", (fingerprint,))
            return None
        newest = [msgspec.json.decode(row[0], type=Description) for row in rows]
        count, n_explained, first_seen, last_seen = self._add_up(fingerprint)
        examples = {one.example.trace_id: one.example for one in newest if one.example}
        finding = StoredFinding(
            fingerprint=fingerprint,
            code=newest[0].code,
            severity=newest[0].severity,
            message=newest[0].message,
            advice=newest[0].advice,
            services=list(dict.fromkeys(name for one in newest for name in one.services)),
            count=count,
            first_seen=first_seen,
            last_seen=last_seen,
            examples=list(examples.values()),
            explained=n_explained == count,
            identity=newest[0].identity,
            location=newest[0].location,
        )
        values = (
            fingerprint,
            last_seen,
            msgspec.json.encode(finding),
            first_seen,
            count - n_explained,
        )
        self._execute("REPLACE INTO findings VALUES (?, ?, ?, ?, ?)", values)
        return finding
