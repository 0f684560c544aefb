"""The page's cards: for each fault, its newest portrait with the cases of all windows."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Mapping
from typing import Final

import msgspec
from msgspec.structs import replace

from spanproof.findings import Severity
from spanproof.page.documents.findings import Card
from spanproof.report.known import Known
from spanproof.serve.judge.case_store import Batch, CaseStore
from spanproof.serve.judge.cases import parse_ids
from spanproof.serve.judge.identities import Identities
from spanproof.serve.judge.sightings import NO_EVIDENCE, Portrait, Sighting
from spanproof.serve.judge.standings import StandingStore

SCHEMA: Final = """
CREATE TABLE portraits (
    fingerprint TEXT, window INTEGER, part TEXT, arrival INTEGER, trace TEXT, is_refuted INTEGER,
    portrait BLOB, PRIMARY KEY (fingerprint, window)
);
CREATE INDEX portraits_by_window ON portraits (window, part);
CREATE TABLE cards (
    fingerprint TEXT PRIMARY KEY, code TEXT, severity INTEGER, first_seen INTEGER,
    last_seen INTEGER, is_ignored INTEGER, ignored_in BLOB, any_case TEXT, location BLOB,
    times BLOB, card BLOB
);
CREATE INDEX cards_by_rank ON cards (is_ignored, code, severity, last_seen, first_seen);
CREATE TABLE period (first INTEGER, last INTEGER);
INSERT INTO period VALUES (NULL, NULL);
"""
_PORTRAITS_MAX: Final = 2  # of a fault, since the open window may take its own back
_encode: Final = msgspec.json.encode


class CardStore:
    """Commits nothing. A card's `first_seen` and `last_seen` are arrival times."""

    def __init__(self, connection: sqlite3.Connection, identities: Identities) -> None:
        self._identities = identities
        self._connection, self._execute = connection, connection.execute
        self._changed: set[str] = set()
        self._known = Known(frozenset(), {}, {})
        self.cases = CaseStore(connection, self._changed)
        self.standings = StandingStore(connection)

    def replace(
        self,
        window: int,
        part: str,
        sightings: Mapping[str, Sighting],
        arrivals: Mapping[str, int],
        *,
        of_histories: bool = False,
    ) -> None:
        """Replace those of one part of a window's checks. See `list_contributions`."""
        where = "FROM portraits WHERE window = ? AND part = ?"
        self._changed.update(
            row[0] for row in self._execute(f"SELECT fingerprint {where}", (window, part))
        )
        self._execute(f"DELETE {where}", (window, part))
        self.cases.clear(window, part)
        new = {fault: one.cases for fault, one in sightings.items()}
        fresh, withdrawn = self.cases.reconcile(part, new, parse_ids(arrivals))
        self._connection.executemany(
            "UPDATE portraits SET is_refuted = 1 WHERE fingerprint = ? AND trace = ?", withdrawn
        )
        shown = []
        for fault, one in sightings.items():
            is_of_trace, location = one.is_of_trace and not of_histories, one.portrait.location
            self.cases.add(Batch(window, part, fault, is_of_trace, _encode(location), fresh[fault]))
            if fresh[fault].size or not one.cases.size:  # otherwise only the context shows it
                self.add_portrait(window, part, one.portrait, arrivals[""])
                shown.append(one.fault)
        self.standings.replace(window, part, shown)

    def add_portrait(self, window: int, part: str, portrait: Portrait, arrival: int) -> None:
        card = portrait.card
        trace = card.culprit.trace_id if card.culprit else ""
        values = (card.id, window, part, arrival, trace, _encode(portrait))
        self._execute("REPLACE INTO portraits VALUES (?, ?, ?, ?, ?, 0, ?)", values)
        self._execute(
            "DELETE FROM portraits WHERE rowid IN (SELECT rowid FROM portraits "
            "WHERE fingerprint = ? ORDER BY is_refuted, window DESC LIMIT -1 OFFSET ?)",
            (card.id, _PORTRAITS_MAX),
        )
        self._changed.add(card.id)

    def extend_period(self, extent: tuple[int, int] | None) -> None:
        """That of all checked spans, by their own times."""
        if extent:
            self._execute(
                "UPDATE period SET first = min(coalesce(first, ?1), ?1), "
                "last = max(coalesce(last, ?2), ?2)",
                extent,
            )

    def hide_known(self, known: Known) -> None:
        """Hide the stored faults that these settings leave out, and show all others."""
        self._known = known
        rows = self._execute("SELECT fingerprint, code, ignored_in, is_ignored FROM cards")
        for fault, code, services, was_ignored in rows.fetchall():
            if self._is_ignored(fault, code, msgspec.json.decode(services)) != was_ignored:
                query = "UPDATE cards SET is_ignored = NOT is_ignored WHERE fingerprint = ?"
                self._execute(query, (fault,))

    def update(self, faults: Iterable[str] = ()) -> None:
        """Write the cards of these faults, and of those that have changed here."""
        for fault in sorted(self._changed.union(faults)):
            self._update_card(fault)
        self._changed.clear()

    def compact(self, dropped: Iterable[str], n_faults_max: int) -> None:
        self.update()
        for fault in dropped:
            self._forget(fault)
        query = (
            "SELECT fingerprint FROM cards WHERE rowid IN "
            "(SELECT rowid FROM cards ORDER BY last_seen DESC LIMIT -1 OFFSET ?)"
        )
        for (fault,) in self._execute(query, (n_faults_max,)).fetchall():
            self._forget(fault)
        self.cases.compact()
        self.standings.compact()

    def _is_ignored(self, fault: str, code: str, services: list[str]) -> bool:
        known = self._known
        is_named = bool(services) and known.of.get(code, set()).issuperset(services)
        return is_named or code in known.codes or self._identities.is_known(fault, known)

    def _update_card(self, fault: str) -> None:
        row = self._execute(
            "SELECT arrival, is_refuted, portrait FROM portraits WHERE fingerprint = ? "
            "ORDER BY is_refuted, window DESC LIMIT 1",
            (fault,),
        ).fetchone()
        times = self.cases.count_times(fault)
        n_findings, first_seen = self._count_findings(fault) if row else (0, None)
        if not row or not (n_cases := max(times.total, n_findings)):
            self._forget(fault)
            return
        arrival, is_refuted, data = row
        portrait = msgspec.json.decode(data, type=Portrait)
        card = self._drop_example(portrait) if is_refuted else portrait.card
        if card.n_cases != n_cases:
            card = replace(card, rate="")  # it is that of one window
        if card.n_cases != n_cases and (n_findings < n_cases or card.explains):
            card = replace(card, message=f"In its latest batch: {card.message}")
        card = replace(card, n_cases=n_cases, n_instances=max(card.n_instances, n_findings))
        if not times.counts:  # it names no span
            card = replace(
                card, first_seen_us=(first_seen or arrival) // 1000, last_seen_us=arrival // 1000
            )
        values = (
            fault, card.code, Severity[card.severity.upper()].value, first_seen or arrival, arrival,
            self._is_ignored(fault, card.code, portrait.ignored_in), _encode(portrait.ignored_in),
            portrait.any_case, _encode(portrait.location), _encode(times), _encode(card),
        )  # fmt: skip
        self.standings.update(fault, n_cases)
        self._execute("REPLACE INTO cards VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", values)

    def _count_findings(self, fault: str) -> tuple[int, int | None]:
        """(its unexplained findings, with those that name no span; when it was first seen)."""
        query = "SELECT n_unexplained, first_seen FROM findings WHERE fingerprint = ?"
        return self._execute(query, (fault,)).fetchone() or (0, None)

    def _drop_example(self, portrait: Portrait) -> Card:
        """Late spans have refuted the example, but not all cases."""
        card, culprit = portrait.card, None
        if card.culprit and (ids := self.cases.find_newest(card.id)):
            culprit = replace(card.culprit, trace_id=ids[0], span_id=ids[1], duration_ns=None)
        return replace(
            card,
            message=portrait.any_case,
            details=[NO_EVIDENCE],
            culprit=culprit,
            sketches=[],
            diagram=None,
            instances=[],
            explains=[],
            n_instances=0,
        )

    def _forget(self, fault: str) -> None:
        self.cases.forget(fault)
        self.standings.forget(fault)
        self._execute("DELETE FROM portraits WHERE fingerprint = ?", (fault,))
        self._execute("DELETE FROM cards WHERE fingerprint = ?", (fault,))
