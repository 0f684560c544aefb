"""Findings of an earlier version → the current tables.

Versions 1 and 2 have `contributions`, a row for a fault's findings in each trace of each window.
Version 2 adds the cases in `batches`, their `totals`, and the cards in `portraits`. Version 1 has
only examples, which become its cases. Version 3 differs only within its rows (leftovers.py).
"""

from __future__ import annotations

import os
import sqlite3
from collections.abc import Iterator
from functools import reduce
from itertools import groupby
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.findings import Severity
from spanproof.findings.faults import CasesByFinding, Fault, NamedFinding
from spanproof.findings.histogram import NO_TIMES, Histogram, count_times
from spanproof.findings.spans import SpanLine
from spanproof.findings.templates import Sums
from spanproof.page.documents.findings import Card, Location
from spanproof.page.faults.cards import describe_any_case, outline_card
from spanproof.page.faults.cases import locate_fault
from spanproof.page.faults.ignoring import choose_services
from spanproof.report.known import BaselineEntry
from spanproof.serve.faults import leftovers, tables
from spanproof.serve.faults.cases import CASE
from spanproof.serve.faults.findings import Example, StoredFinding
from spanproof.serve.faults.occurrences import (
    FOLDED,
    NO_CASES,
    NO_EVIDENCE,
    Occurrence,
    Place,
    summarize,
)
from spanproof.serve.faults.states import Watch
from spanproof.serve.faults.summaries import Arrival, Description, Summary
from spanproof.topics.registry import BUILT_IN

_OLD_TABLES: Final = (
    "contributions", "findings", "announced", "state", "batches", "totals", "portraits", "cards",
    "period", "impacts", "standings", "requests",
)  # fmt: skip
# Some files of version 2 have this table already. The order of its rows says which are oldest.
_COPY_IDENTITIES: Final = f"""
CREATE TABLE IF NOT EXISTS identities (identity, fingerprint, fault);
DROP INDEX IF EXISTS identities_by_fault;
ALTER TABLE identities RENAME TO hashes;
{tables.IDENTITIES}
INSERT INTO identities SELECT identity, fingerprint != '', fault FROM hashes ORDER BY rowid;
DROP TABLE hashes;
"""  # noqa: S608 - our own schema


class _Description(msgspec.Struct, array_like=True):
    code: str
    severity: str
    message: str
    advice: str
    services: list[str]
    example: Example | None


class _Portrait(msgspec.Struct):
    card: Card
    any_case: str
    location: Location
    ignored_in: list[str]


class _Contribution(NamedTuple):
    window: int
    part: str
    place: str
    is_group: bool
    is_of_trace: bool
    n_findings: int
    n_explained: int
    first_seen: int
    last_seen: int
    digest: str
    description: bytes


def upgrade(connection: sqlite3.Connection, version: int) -> None:
    """In one transaction. Version 0 is an empty file."""
    connection.executescript(
        f"BEGIN; {tables.SCHEMA if version < 3 else ''} {_COPY_IDENTITIES} "
        f"PRAGMA user_version = {tables.VERSION};"
    )
    if version < 3:
        _fill_tables(connection, version)
    else:
        leftovers.convert_summaries(connection)
    leftovers.fill_gaps(connection)
    connection.commit()


def _fill_tables(connection: sqlite3.Connection, version: int) -> None:
    overview = tables.Overview(file_id=os.urandom(8))
    if version:
        _copy_faults(connection, has_cards=version > 1)
        connection.execute("UPDATE progress SET state = (SELECT state FROM state)")
    if version > 1:
        overview.period = connection.execute(
            "SELECT first, last FROM period WHERE first"
        ).fetchone()
    connection.execute("UPDATE progress SET overview = ?", (tables.encode(overview),))
    for name in _OLD_TABLES:
        connection.execute(f"DROP TABLE IF EXISTS {name}")


def _copy_faults(connection: sqlite3.Connection, *, has_cards: bool) -> None:
    execute, watch = connection.execute, tables.encode(Watch())
    announced = {name for (name,) in execute("SELECT fingerprint FROM announced")}
    for name, data in execute("SELECT fingerprint, finding FROM findings").fetchall():
        finding = msgspec.json.decode(data, type=StoredFinding)
        occurrences = list(_list_occurrences(connection, finding, has_cards=has_cards))
        for one in occurrences:
            tables.insert_occurrence(connection, one)
        summary = tables.encode(reduce(Summary.plus, (one.summary for one in occurrences)))
        values = name, "open" if name in announced else "", watch, watch, summary
        execute("INSERT INTO faults VALUES (?, 0, 0, ?, ?, ?, ?)", values)


def _list_occurrences(
    connection: sqlite3.Connection, finding: StoredFinding, *, has_cards: bool
) -> Iterator[Occurrence]:
    """Oldest first. The newest has the card. What was merged or dropped is folded."""
    execute, name = connection.execute, finding.fingerprint
    rows = execute(
        "SELECT window, part, place, is_group, is_of_trace, count, n_explained, first_seen, "
        "last_seen, digest, description FROM contributions WHERE fingerprint = ? ORDER BY 1, 2, 9",
        (name,),
    )
    contributions = [*map(_Contribution._make, rows)]
    is_group = any(one.is_group for one in contributions)
    query = "SELECT portrait FROM portraits WHERE fingerprint = ? ORDER BY is_refuted, window DESC"
    row = has_cards and execute(query, (name,)).fetchone()
    portrait = msgspec.json.decode(row[0], type=_Portrait) if row else _portray(finding)
    base = _summarize(finding, portrait, is_group=is_group)
    batches: dict[tuple[int, str], Numbers] = {}
    unlisted, upgraded_at = NO_TIMES, finding.last_seen
    if has_cards:
        batches, unlisted, upgraded_at = _read_cases(connection, name)
    base = msgspec.structs.replace(base, upgraded_at=upgraded_at)
    by_window = {key: list(own) for key, own in groupby(contributions, lambda one: one[:2])}
    keys = sorted({*by_window, *batches, *([(FOLDED, "")] if unlisted.counts else [])})
    for key in keys:
        own = by_window.get(key, [])
        # A window may have cases of a finding that another window has counted.
        places = [*map(_convert_place, own)] or [_repeat_place(contributions[0], finding)]
        cases = batches.get(key, NO_CASES) if has_cards else _convert_examples(places)
        summary = summarize(base, places, cases)
        if key[0] == FOLDED:
            summary = msgspec.structs.replace(summary, times=unlisted)
        counted = Sums(summary.times.total)
        is_newest = key == keys[-1] and not finding.explained
        yield Occurrence(
            fault=name,
            window=key[0],
            part=key[1],
            is_of_trace=all(one.is_of_trace for one in own or contributions),
            summary=msgspec.structs.replace(summary, sums=counted, stated=counted),
            places=places if key[0] != FOLDED else [],
            cases=cases if key[0] != FOLDED else NO_CASES,
            card=portrait.card if is_newest else None,
        )


def _read_cases(
    connection: sqlite3.Connection, fault: str
) -> tuple[dict[tuple[int, str], Numbers], Histogram, int]:
    """(those by window and part, the times of those that were dropped, `upgraded_at`)."""
    batches: dict[tuple[int, str], Numbers] = {}
    query = "SELECT window, part, cases FROM batches WHERE fingerprint = ?"
    for window, part, data in connection.execute(query, (fault,)):
        key = (window, part) if window > FOLDED else (FOLDED, "")
        batches[key] = np.append(batches.get(key, NO_CASES), np.frombuffer(data, CASE))
    batches.pop((FOLDED, ""), None)
    query = (
        "SELECT times, dropped_first, dropped_last, upgraded_at FROM totals WHERE fingerprint = ?"
    )
    data, first, last, upgraded_at = connection.execute(query, (fault,)).fetchone() or (None,) * 4
    unlisted = msgspec.msgpack.decode(data, type=Histogram) if data else NO_TIMES
    for cases in batches.values():
        unlisted = unlisted.subtract(count_times(cases["time_ns"][cases["is_counted"]]))
    if unlisted.counts and first and last:
        unlisted = unlisted._replace(extent=(first, last))
    return batches, unlisted, upgraded_at or 0


def _convert_place(one: _Contribution) -> Place:
    description = msgspec.json.decode(one.description, type=_Description)
    example = description.example
    return Place(
        (example.trace_id if example else one.place).zfill(32),
        Arrival(0, one.first_seen),
        Arrival(0, one.last_seen),
        "" if example else one.digest,
        description.message,
        example.span_ids if example else [],
        one.n_findings,
        one.n_explained,
    )


def _repeat_place(one: _Contribution, finding: StoredFinding) -> Place:
    """One that adds no finding, and is never the newest."""
    seen = Arrival(0, finding.first_seen)
    return msgspec.structs.replace(
        _convert_place(one),
        id="0" * 32,
        first=seen,
        last=seen,
        span_ids=[],
        n_findings=0,
        n_explained=0,
    )


def _convert_examples(places: list[Place]) -> Numbers:
    """Each with the time at which it arrived."""
    cases = []
    for place in places:
        if place.span_ids and place.n_explained < place.n_findings:
            trace, first, *others = map(bytes.fromhex, (place.id, *place.span_ids))
            cases.append((place.last.time_ns, trace, first, trace, next(iter(others), first), True))
    return np.array(cases, CASE)


def _summarize(finding: StoredFinding, portrait: _Portrait, *, is_group: bool) -> Summary:
    """Without what `summarize` adds."""
    code = finding.code
    return Summary(
        description=Description(
            code=code,
            advice=finding.advice,
            identity=finding.identity,
            location=finding.location,
            any_case=portrait.any_case,
            ignored_in=portrait.ignored_in,
            on_graph=None if finding.explained else portrait.location,
            is_cause=BUILT_IN.about(code).cause,
            order=(0, 0),
        ),
        severity=int(Severity[finding.severity.upper()]),
        is_group=is_group,
        services=finding.services,
        entries=[BaselineEntry(code, "", finding.identity or finding.fingerprint, is_minor=False)],
    )


def _portray(stored: StoredFinding) -> _Portrait:
    """For a fault without a card."""
    service = next(iter(stored.services), "")
    spans = tuple(
        SpanLine(
            span_id=example.span_ids[0],
            service=service,
            name="an example",
            kind="",
            start_ns=None,
            duration_ns=None,
        )
        for example in stored.examples[:1]
    )
    finding = NamedFinding(
        code=stored.code,
        severity=Severity[stored.severity.upper()],
        message=stored.message,
        trace_id=stored.examples[0].trace_id if spans else "",
        spans=spans,
        evidence={},
        about=BUILT_IN.about(stored.code),
        blamed=tuple(stored.services),
        details=(NO_EVIDENCE,),
        advice=stored.advice,
    )
    fault = Fault([finding], [], CasesByFinding(), stored.fingerprint)
    location = locate_fault(fault, None, None)
    card = msgspec.structs.replace(outline_card(fault), services=location.services)
    return _Portrait(card, describe_any_case(finding), location, choose_services(fault.own))
