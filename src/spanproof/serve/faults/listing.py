"""One state of the findings → cards, the traces of a fault, and places on the service graph."""

from __future__ import annotations

import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import msgspec
import numpy as np
from msgspec.structs import asdict, replace

from spanproof.arrays import Numbers
from spanproof.findings import Harm
from spanproof.findings.durations import moment
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import (
    MESSAGE_MAX,
    Card,
    Level,
    Location,
    add_rate,
    name_harm,
    name_level,
)
from spanproof.page.faults.timelines import add_timeline
from spanproof.serve.faults import tables
from spanproof.serve.faults.cases import CASE, spell_ids
from spanproof.serve.faults.decisions import Decided
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.moving import move_lines
from spanproof.serve.faults.occurrences import FOLDED, NO_CASES, NO_EVIDENCE
from spanproof.serve.faults.outcome import ACTIVE, Listing
from spanproof.serve.faults.states import Assessment, assess_state
from spanproof.serve.faults.tables import StoredFault

CARDS_MAX: Final = 100
CARD_BYTES_MAX: Final = 1 << 20  # of all cards, but for the last
LISTED_MAX: Final = 100_000  # cases whose traces one search gets
_TIME_MAX: Final = 2**63 - 1
_Period = tuple[int, int]


class TerminalCard(Card, frozen=True):
    """A card with what only the terminal of `dev` needs. It is neither stored nor sent.

    `change_text` says what shows its `change`. It is None unless that alone explains its state.
    """

    change_text: str | None = None


class Snapshot:
    """An open transaction. What was last seen before the position `since` is left out."""

    def __init__(
        self,
        database: sqlite3.Connection,
        since: int,
        decisions: Decided,
        *,
        project: Path | None = None,
    ) -> None:
        self.database, self.since, self._decisions = database, since, decisions
        self.overview, self.project = tables.read_overview(database), project
        self.shows_source = project is not None

    def list_faults(self, ids: Iterable[str] | None = None) -> list[StoredFault]:
        """Worst first."""
        faults = tables.read_faults(self.database, self.since, ids)
        return sorted(faults, key=lambda fault: fault.rank(self.overview))

    def describe(self, fault: StoredFault) -> StoredFinding:
        finding = fault.describe(self.overview, self._decisions.find(fault))
        return finding if self.shows_source else replace(finding, diff="")

    def find_level(self, fault: StoredFault) -> Level:
        return name_level(fault.find_severity(fault.rank(self.overview)[0].harm))

    def assess_state(self, fault: StoredFault) -> Assessment:
        return assess_state(fault.summary, fault.watch, self._decisions.find(fault))

    def find_state(self, fault: StoredFault) -> str:
        return self.assess_state(fault).state

    def is_marked(self, fault: StoredFault) -> bool:
        """Whether its cases are marked in traces and on the graph."""
        is_shown = fault.summary.n_unexplained and not fault.is_ignored
        return bool(is_shown) and self.find_state(fault) != "muted"


def clip(since_ns: int | None, until_ns: int | None) -> _Period:
    ends = since_ns or 0, _TIME_MAX if until_ns is None else until_ns
    since, until = (min(max(end, 0), _TIME_MAX) for end in ends)
    return since, until


def list_cards(snapshot: Snapshot, *, is_dev: bool = False) -> Listing:
    """If they are too many, the first of each code, and then the worst that were seen last.

    Those that are still to be fixed come first.
    """
    every = snapshot.list_faults()
    causes = [fault for fault in every if fault.summary.n_unexplained]
    causes = [f for f in causes if not f.watch.routes or snapshot.describe(f).change != "replaced"]
    shown = [fault for fault in causes if not fault.is_ignored]
    states = {fault.id: snapshot.find_state(fault) for fault in shown}
    never_rare = replace(snapshot.overview, n_many=None)
    standings = {}
    for fault in shown:
        overview = never_rare if states[fault.id] == "regressed" else snapshot.overview
        standings[fault.id] = fault.rank_locally(overview) if is_dev else fault.rank(overview)[0]
    if is_dev:
        shown.sort(key=lambda fault: standings[fault.id])
    shown.sort(key=lambda fault: states[fault.id] not in ACTIVE)
    by_recency = sorted(
        shown,
        key=lambda one: (
            states[one.id] not in ACTIVE,
            standings[one.id],
            -one.summary.last.time_ns,
        ),
    )
    firsts = {fault.summary.description.code: fault.id for fault in reversed(by_recency)}
    by_recency.sort(key=lambda fault: firsts[fault.summary.description.code] != fault.id)
    cards, n_bytes = {}, 0
    for fault in by_recency[:CARDS_MAX]:
        if row := _read_card(fault, snapshot):
            card = _update_card(tables.decode_card(row[0]), fault, snapshot, is_refuted=row[1])
            cards[fault.id] = _add_harm(card, fault, standings[fault.id].harm)
            if (n_bytes := n_bytes + len(row[0])) > CARD_BYTES_MAX:
                break
    active = [name for name, state in states.items() if state in ACTIVE]
    return Listing(
        [cards[fault.id] for fault in shown if fault.id in cards],
        len(active),
        n_ignored=len(causes) - len(shown),
        n_explained=sum(not fault.summary.n_unexplained for fault in every),
        n_minor=sum(standings[name].harm is Harm.MINOR for name in active),
        hides_minor=snapshot.overview.has_many_requests or snapshot.shows_source,
        settled=Counter(state for state in states.values() if state not in ACTIVE),
    )


def find_cards(ids: Iterable[str], snapshot: Snapshot) -> list[TerminalCard]:
    """As the page of `dev` has them."""
    cards = []
    for fault in snapshot.list_faults(ids):
        if row := _read_card(fault, snapshot):
            card = _update_card(tables.decode_card(row[0]), fault, snapshot, is_refuted=row[1])
            card = _add_harm(card, fault, fault.rank_locally(snapshot.overview).harm)
            assessment = snapshot.assess_state(fault)
            text = assessment.change_text if assessment.is_due_to_change else None
            cards.append(TerminalCard(**asdict(card), change_text=text))
    return cards


def _add_harm(card: Card, fault: StoredFault, harm: Harm) -> Card:
    return replace(card, harm=name_harm(harm), severity=name_level(fault.find_severity(harm)))


def _read_card(fault: StoredFault, snapshot: Snapshot) -> tuple[bytes, bool] | None:
    """The newest, and whether its example is refuted."""
    row: tuple[bytes, bool] | None = snapshot.database.execute(
        "SELECT card, is_refuted FROM occurrences WHERE fault = ? AND card NOT NULL "
        "ORDER BY is_refuted, window DESC LIMIT 1",
        (fault.id,),
    ).fetchone()
    return row


def _update_card(card: Card, fault: StoredFault, snapshot: Snapshot, *, is_refuted: bool) -> Card:
    """That of one window, with the figures of all. After an edit, it keeps its own."""
    summary, finding = fault.summary, snapshot.describe(fault)
    if is_refuted:
        card = _drop_example(card, fault)
    is_edited = fault.watch.is_edited
    rate = snapshot.overview.received.find_rate(summary.suffered)
    if rate and card.n_requests and not is_edited:  # a finding of tests has none
        card = add_rate(card, rate)
    if summary.is_group and (summary.template or not is_refuted):
        card = replace(card, message=printable(finding.message, MESSAGE_MAX))
    if not summary.times.counts:  # it names no span
        seen_us = finding.first_seen // 1000, finding.last_seen // 1000
        card = replace(card, first_seen_us=seen_us[0], last_seen_us=seen_us[1])
    card = replace(
        card,
        n_cases=card.n_cases if is_edited else summary.n_cases,
        n_instances=max(card.n_instances, summary.n_unexplained),
        state=finding.state,
        state_reason=finding.state_reason,
        clean_requests=finding.clean_requests,
        clean_requests_needed=finding.clean_requests_needed,
        cost_ns=card.cost_ns if is_edited else finding.cost_ns,
        change=finding.change,
        frames=card.frames * snapshot.shows_source,
        diff=card.diff * snapshot.shows_source,
    )
    if snapshot.project and (routes := fault.watch.routes.values()):
        card = move_lines(card, snapshot.project, max(one.newest.request.version for one in routes))
    notes = _describe_gaps(fault, 0, snapshot)
    return add_timeline(card, summary.times, snapshot.overview.period, notes)


def _drop_example(card: Card, fault: StoredFault) -> Card:
    """Late spans have refuted the example, but not all cases."""
    culprit = None
    if card.culprit and (examples := fault.summary.examples):
        trace_id, span_id = examples[0].trace_id, examples[0].span_ids[0]
        culprit = replace(card.culprit, trace_id=trace_id, span_id=span_id, duration_ns=None)
    return replace(
        card,
        message=fault.summary.description.any_case,
        gist="",
        details=[NO_EVIDENCE],
        culprit=culprit,
        sketches=[],
        diagram=None,
        instances=[],
        explains=[],
        n_instances=0,
    )


def _describe_gaps(fault: StoredFault, since_ns: int, snapshot: Snapshot) -> Iterator[str]:
    query = (
        "SELECT max(last_time) FROM occurrences WHERE fault = ? AND window = ? AND position >= ?"
    )
    (folded,) = snapshot.database.execute(query, (fault.id, FOLDED, snapshot.since)).fetchone()
    if (upgraded := fault.summary.upgraded_at) and upgraded >= since_ns:
        yield (
            f"Of cases received until {_name_second(upgraded)}, an earlier version kept only "
            "examples, with their arrival times."
        )
    if folded and folded >= since_ns:
        yield f"Cases until {_name_second(folded)} are counted, but may not be found by trace."


def _name_second(time_ns: int) -> str:
    return moment(time_ns + -time_ns % 10**9)


def _read_cases(number: int, period: _Period, snapshot: Snapshot) -> Numbers:
    query = "SELECT cases FROM occurrences WHERE id = ?"
    cases = np.frombuffer(snapshot.database.execute(query, (number,)).fetchone()[0], CASE)
    return cases[(period[0] <= cases["time_ns"]) & (cases["time_ns"] <= period[1])]


def _find_rows(
    fault: str, period: _Period, snapshot: Snapshot
) -> list[tuple[int, int, int, int, bytes]]:
    """(id, window, first time, last time, place on the graph) in the period, newest first."""
    return snapshot.database.execute(
        "SELECT id, window, first_time, last_time, on_graph FROM occurrences WHERE fault = ? "
        "AND last_time >= ? AND first_time <= ? AND position >= ? ORDER BY last_time DESC",
        (fault, *period, snapshot.since),
    ).fetchall()


def list_traces(name: str, period: _Period, snapshot: Snapshot) -> tuple[list[str], str]:
    """`name` is the id of a fault, or a code."""
    faults, parts, n, since = snapshot.list_faults([name]), [NO_CASES], 0, period[0]
    if "." in name:
        faults = [f for f in snapshot.list_faults() if f.summary.description.code == name]
    rows = (row for fault in faults for row in _find_rows(fault.id, period, snapshot))
    notes = [note for fault in faults for note in _describe_gaps(fault, since, snapshot)]
    for number, _window, _first, last, _on_graph in sorted(rows, key=lambda row: -row[3]):
        if last < since:
            break
        parts.append(_read_cases(number, (since, period[1]), snapshot))
        if (n := n + parts[-1].size) > 2 * LISTED_MAX:
            parts, n = [_sort_newest(parts)[: LISTED_MAX + 1]], LISTED_MAX + 1
            since = int(parts[0]["time_ns"][-1])
    cases = _sort_newest(parts)[:LISTED_MAX]
    if n > LISTED_MAX:
        oldest = _name_second(int(cases["time_ns"][-1]))
        notes.append(f"The finding has too many cases: search again for those before {oldest}.")
    traces = spell_ids(np.column_stack([cases["trace"], cases["other_trace"]]))
    return list(dict.fromkeys(traces)), " ".join(notes)


def _sort_newest(parts: list[Numbers]) -> Numbers:
    cases = np.frombuffer(b"".join(part.tobytes() for part in parts), CASE)
    return cases.take(np.argsort(-cases["time_ns"], kind="stable"))


def list_locations(period: _Period, snapshot: Snapshot) -> list[Location]:
    """Cases that were folded count by their extent, and those without spans by their arrival."""
    since, until = period
    locations = []
    for fault in filter(snapshot.is_marked, snapshot.list_faults()):
        summary, seen = fault.summary, dict[bytes, None]()
        for number, window, first, last, data in _find_rows(fault.id, period, snapshot):
            is_within = window == FOLDED or first >= since or last <= until
            if data not in seen and (is_within or _read_cases(number, period, snapshot).size):
                seen[data] = None
        places = [msgspec.msgpack.decode(data, type=Location | None) for data in seen]
        if (
            not summary.times.counts
            and summary.first.time_ns <= until
            and summary.last.time_ns >= since
        ):
            places.append(summary.description.on_graph)
        if parts := [*filter(None, places)]:
            services = dict.fromkeys(name for part in parts for name in part.services)
            calls = dict.fromkeys(call for part in parts for call in part.calls)
            level = snapshot.find_level(fault)
            locations.append(Location(fault.id, level, list(services), list(calls)))
    return locations
