"""Schema 1 → 2: a card for each stored fault, with the stored examples as its cases."""

from __future__ import annotations

import sqlite3
from itertools import groupby
from typing import Final

import msgspec
import numpy as np

from spanproof.findings import Severity
from spanproof.findings.faults import CasesByFinding, Fault, NamedFinding
from spanproof.findings.spans import SpanLine
from spanproof.page.faults.cards import describe_any_case, outline_card
from spanproof.page.faults.cases import locate_fault
from spanproof.page.faults.ignoring import choose_services
from spanproof.serve.judge import card_store, case_store, standings
from spanproof.serve.judge.cases import CASE
from spanproof.serve.judge.findings import Description, StoredFinding
from spanproof.serve.judge.identities import Identities
from spanproof.serve.judge.sightings import NO_EVIDENCE, Portrait
from spanproof.topics.registry import BUILT_IN

_BEFORE_ALL: Final = -1  # a window that is never checked again
_SCHEMA: Final = f"""
BEGIN;
ALTER TABLE findings ADD COLUMN first_seen INTEGER;
ALTER TABLE findings ADD COLUMN n_unexplained INTEGER;
CREATE INDEX explained ON findings (n_unexplained) WHERE n_unexplained = 0;
{case_store.SCHEMA}
{card_store.SCHEMA}
{standings.SCHEMA}
PRAGMA user_version = 2;
"""


def add_cards(connection: sqlite3.Connection) -> None:
    """In one transaction."""
    connection.executescript(_SCHEMA)
    execute, cards = connection.execute, card_store.CardStore(connection, Identities(connection))
    for fault, data in execute("SELECT fingerprint, finding FROM findings").fetchall():
        finding = msgspec.json.decode(data, type=StoredFinding)
        is_group, n_unexplained = execute(
            "SELECT max(is_group), sum(count - n_explained) FROM contributions "
            "WHERE fingerprint = ?",
            (fault,),
        ).fetchone()
        execute(
            "UPDATE findings SET first_seen = ?, n_unexplained = ? WHERE fingerprint = ?",
            (finding.first_seen, min(n_unexplained, finding.count), fault),
        )
        if not finding.explained:
            portrait = _portray(finding, is_group=is_group)
            cards.add_portrait(_BEFORE_ALL, "", portrait, finding.last_seen)
            _add_examples(connection, cards.cases, portrait)
            execute(
                "UPDATE totals SET upgraded_at = ? WHERE fingerprint = ?",
                (finding.last_seen, fault),
            )
    cards.update()
    connection.commit()


def _portray(stored: StoredFinding, *, is_group: bool) -> Portrait:
    trace_id, spans, service = "", [], next(iter(stored.services), "")
    for example in stored.examples[:1]:
        trace_id, span_id = example.trace_id, example.span_ids[0]
        spans = [
            SpanLine(
                span_id=span_id,
                service=service,
                name="an example",
                kind="",
                start_ns=None,
                duration_ns=None,
            )
        ]
    finding = NamedFinding(
        code=stored.code,
        severity=Severity[stored.severity.upper()],
        message=stored.message,
        trace_id=trace_id,
        spans=tuple(spans),
        evidence={},
        about=BUILT_IN.about(stored.code),
        blamed=tuple(stored.services),
        details=(NO_EVIDENCE,),
        advice=stored.advice,
        subject=stored.fingerprint if is_group else "",
    )
    fault = Fault([finding], [], CasesByFinding(), stored.fingerprint)
    location = locate_fault(fault, None, None)
    card = msgspec.structs.replace(outline_card(fault), services=location.services)
    return Portrait(card, describe_any_case(finding), location, choose_services(fault.own))


def _add_examples(
    connection: sqlite3.Connection, store: case_store.CaseStore, portrait: Portrait
) -> None:
    """Each with the time at which it arrived."""
    fault, location = portrait.card.id, msgspec.json.encode(portrait.location)
    rows = connection.execute(
        "SELECT window, part, is_of_trace, last_seen, description FROM contributions "
        "WHERE fingerprint = ? AND n_explained < count ORDER BY 1, 2, 3, 4",
        (fault,),
    ).fetchall()
    for (window, part, is_of_trace), alike in groupby(rows, key=lambda row: row[:3]):
        cases = []
        for *_place, arrival, description in alike:
            if example := msgspec.json.decode(description, type=Description).example:
                trace, first, *others = map(bytes.fromhex, (example.trace_id, *example.span_ids))
                cases.append((arrival, trace, first, trace, next(iter(others), first), True))
        store.add(
            case_store.Batch(window, part, fault, is_of_trace, location, np.array(cases, CASE))
        )
