"""The cards and cases that the judge has stored, as the page asks for them."""

from __future__ import annotations

import sqlite3
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.errors import UsageError
from spanproof.findings import Harm, Severity
from spanproof.findings.durations import moment
from spanproof.findings.faults import name_flag
from spanproof.findings.histogram import Histogram
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Card, Findings, Location, Mark, name_harm, name_level
from spanproof.page.faults.timelines import add_timeline
from spanproof.serve.judge.cases import CASE, CaseIndex, are_among, parse_ids, spell_ids
from spanproof.serve.judge.findings import (
    SCHEMA_VERSION,
    Description,
    locate_database,
    read_version,
)
from spanproof.serve.judge.standings import Ranking
from spanproof.serve.status import Status
from spanproof.serve.views.findings_outcome import Listing, describe_outcome
from spanproof.topics.registry import BUILT_IN

T = TypeVar("T")
CARDS_MAX: Final = 100
CARD_BYTES_MAX: Final = 1 << 20  # of all cards, but for the last
LISTED_MAX: Final = 100_000  # cases whose traces one search gets
_TIME_MAX: Final = 2**63 - 1
_OLDEST_FIRST: Final = "ORDER BY first_seen, fingerprint"


class StoredFaults:
    """Thread-safe. Periods are in the spans' own time, with both ends, and None leaves one open.

    If the file cannot be read, `describe` says so in its answer, and the others raise UsageError.
    """

    def __init__(self, directory: Path) -> None:
        self._path = locate_database(directory).absolute()
        self._lock = threading.RLock()
        self._index = CaseIndex()
        self._upgraded: tuple[sqlite3.Connection, CaseIndex] | None = None

    def describe(self, status: Status) -> Findings:
        """Read `status` first, so that it promises no more than the findings hold."""
        try:
            listing = self._read(_list_cards, Listing([]))
        except UsageError as error:
            listing = Listing([], problem=f"{error.message}; help: {error.hint}")
        return describe_outcome(listing, status)

    def find_marks(self, trace_id: str) -> list[Mark]:
        """Worst first."""
        return self._read(partial(self._find_marks, trace_id.lower()), [])

    def find_faults(self, trace_ids: Sequence[str]) -> dict[str, list[str]]:
        """The ids of cards, worst first, for those of the traces that have any."""
        return self._read(partial(self._find_faults, parse_ids(trace_ids)), {})

    def list_traces(
        self, finding_id: str, since_ns: int | None, until_ns: int | None
    ) -> tuple[list[str], str]:
        """(those with a case in that period, newest first; a note if there may be more)."""
        return self._read(
            partial(_list_traces, printable(finding_id), _clip(since_ns, until_ns)),
            (list[str](), ""),
        )

    def list_locations(self, since_ns: int | None, until_ns: int | None) -> list[Location]:
        """Of the faults with a case in that period, worst first."""
        return self._read(partial(_list_locations, _clip(since_ns, until_ns)), [])

    def _read(self, ask: Callable[[sqlite3.Connection], T], nothing: T) -> T:
        """The answer from one state of the file."""
        if not self._path.exists():
            return nothing
        try:
            with closing(sqlite3.connect(f"{self._path.as_uri()}?mode=ro", uri=True)) as database:
                database.execute("BEGIN")
                version = read_version(database, self._path)
                if version == SCHEMA_VERSION:
                    return ask(database)
                with self._lock:
                    return ask(self._upgrade_copy(database)) if version else nothing
        except (sqlite3.Error, msgspec.DecodeError) as error:
            hint = "delete the store's directory findings to check the stored spans again"
            raise UsageError(f"cannot read the stored findings: {error}", hint) from None

    def _upgrade_copy(self, database: sqlite3.Connection) -> sqlite3.Connection:
        """Only a judge writes the file, and a server may have none."""
        if self._upgraded is None:
            from spanproof.serve.judge.upgrading import add_cards

            copy = sqlite3.connect("", check_same_thread=False)  # a temporary file
            weakref.finalize(self, copy.close)
            database.backup(copy)
            add_cards(copy)
            self._upgraded = copy, CaseIndex()
        return self._upgraded[0]

    def _find_cases(
        self, traces: Numbers, database: sqlite3.Connection
    ) -> Iterator[tuple[tuple[str, str, int, str], Numbers]]:
        """Worst first: ((id, code, severity, sentence) of a fault, its cases in these traces)."""
        with self._lock:
            copy, index = self._upgraded or (None, self._index)
            numbers = (index if database is copy else self._index).find_batches(database, traces)
        by_fault: dict[str, list[Numbers]] = {}
        among = "IN (SELECT value FROM json_each(?))"
        query = f"SELECT fingerprint, cases FROM batches WHERE id {among}"  # noqa: S608 - constants
        for fault, data in database.execute(query, (str(numbers),)):
            cases = np.frombuffer(data, CASE)
            fits = are_among(cases["trace"], traces) | are_among(cases["other_trace"], traces)
            if fits.any():
                by_fault.setdefault(fault, []).append(cases[fits])
        query = (
            "SELECT fingerprint, code, severity, any_case FROM cards "  # noqa: S608 - constants
            f"WHERE fingerprint {among} AND NOT is_ignored {_OLDEST_FIRST}"
        )
        rows = database.execute(query, (msgspec.json.encode(list(by_fault)).decode(),))
        for row in _sort_worst_first(rows, database):
            yield row, np.concatenate(by_fault[row[0]])

    def _find_marks(self, trace_id: str, database: sqlite3.Connection) -> list[Mark]:
        marks, trace = [], parse_ids([trace_id])
        for (fault, code, severity, any_case), cases in self._find_cases(trace, database):
            at_fault = spell_ids(cases["trace"])  # a case may join traces
            own = database.execute(
                "SELECT description FROM contributions INDEXED BY by_place "
                "WHERE place = ? AND fingerprint = ? ORDER BY window DESC",
                (trace_id if trace_id in at_fault else at_fault[0], fault),
            ).fetchone()
            message = msgspec.json.decode(own[0], type=Description).message if own else any_case
            spans = np.append(
                cases["span"][cases["trace"] == trace],
                cases["other_span"][cases["other_trace"] == trace],
            )
            level, span_ids = name_level(Severity(severity)), list(dict.fromkeys(spell_ids(spans)))
            marks.append(
                Mark(fault, code, level, name_flag(code, BUILT_IN.about(code)), message, span_ids)
            )
        return marks

    def _find_faults(self, traces: Numbers, database: sqlite3.Connection) -> dict[str, list[str]]:
        faults: dict[str, list[str]] = {}
        for (fault, *_rest), cases in self._find_cases(traces, database):
            own = np.append(cases["trace"], cases["other_trace"])
            for trace_id in dict.fromkeys(spell_ids(own[are_among(own, traces)])):
                faults.setdefault(trace_id, []).append(fault)
        return faults


def _clip(since_ns: int | None, until_ns: int | None) -> tuple[int, int]:
    ends = since_ns or 0, _TIME_MAX if until_ns is None else until_ns
    since, until = (min(max(end, 0), _TIME_MAX) for end in ends)
    return since, until


def _sort_worst_first(rows: Iterable[Any], database: sqlite3.Connection) -> list[Any]:
    """Each row begins with a fault's id, code and severity."""
    ranking = Ranking(database)
    return sorted(rows, key=lambda row: ranking.rank(row[0], row[1], Severity(row[2])))


def _list_cards(database: sqlite3.Connection) -> Listing:
    """If they are too many, the first of each code, and then the worst that were seen last."""
    execute, ranking = database.execute, Ranking(database)
    query = (
        "SELECT fingerprint, code, severity, first_seen, last_seen FROM cards WHERE is_ignored = 0"
    )
    every = sorted(
        (rank.standing, -last_seen, (rank, first_seen, fault), code)
        for fault, code, severity, first_seen, last_seen in execute(query).fetchall()
        for rank in [ranking.rank(fault, code, Severity(severity))]
    )
    firsts = {code: order for *_worst, order, code in reversed(every)}
    period = execute("SELECT first, last FROM period WHERE first").fetchone()
    cards, n_bytes = {}, 0
    for *_worst, order, _code in sorted(every, key=lambda one: firsts[one[3]] != one[2])[
        :CARDS_MAX
    ]:
        query = "SELECT times, card FROM cards WHERE fingerprint = ?"
        times, data = execute(query, (order[2],)).fetchone()
        card = msgspec.json.decode(data, type=Card)
        card = msgspec.structs.replace(card, harm=name_harm(order[0].harm))
        notes = _describe_gaps(card.id, 0, database)
        cards[order] = add_timeline(card, msgspec.json.decode(times, type=Histogram), period, notes)
        if (n_bytes := n_bytes + len(data)) > CARD_BYTES_MAX:
            break
    return Listing(
        [cards[order] for order in sorted(cards)],
        len(every),
        execute("SELECT count(*) FROM cards WHERE is_ignored = 1").fetchone()[0],
        execute("SELECT count(*) FROM findings WHERE n_unexplained = 0").fetchone()[0],
        n_minor=sum(standing.harm is Harm.MINOR for standing, *_rest in every),
        hides_minor=ranking.has_many_requests,
    )


def _describe_gaps(fault: str, since_ns: int, database: sqlite3.Connection) -> Iterator[str]:
    query = "SELECT dropped_last, upgraded_at FROM totals WHERE fingerprint = ?"
    dropped, upgraded = database.execute(query, (fault,)).fetchone() or (None, None)
    if upgraded and upgraded >= since_ns:
        yield (
            f"Of cases received until {_name_second(upgraded)}, an earlier version kept only "
            "examples, with their arrival times."
        )
    if dropped and dropped >= since_ns:
        yield f"Cases until {_name_second(dropped)} are counted, but may not be found by trace."


def _name_second(time_ns: int) -> str:
    return moment(time_ns + -time_ns % 10**9)


def _read_cases(number: int, period: tuple[int, int], database: sqlite3.Connection) -> Numbers:
    (data,) = database.execute("SELECT cases FROM batches WHERE id = ?", (number,)).fetchone()
    cases = np.frombuffer(data, CASE)
    return cases[(period[0] <= cases["time_ns"]) & (cases["time_ns"] <= period[1])]


def _find_batches(
    fault: str, period: tuple[int, int], database: sqlite3.Connection
) -> list[tuple[int, int, int, bytes]]:
    """(id, first time, last time, location) of those that overlap the period, newest first."""
    return database.execute(
        "SELECT id, first, last, location FROM batches INDEXED BY batches_by_last "
        "WHERE fingerprint = ? AND last >= ? AND first <= ? ORDER BY last DESC",
        (fault, *period),
    ).fetchall()


def _list_traces(
    fault: str, period: tuple[int, int], database: sqlite3.Connection
) -> tuple[list[str], str]:
    notes, parts, n = list(_describe_gaps(fault, period[0], database)), [np.zeros(0, CASE)], 0
    since = period[0]
    for number, _first, last, _location in _find_batches(fault, period, database):
        if last < since:
            break
        parts.append(_read_cases(number, (since, period[1]), database))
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


def _list_locations(period: tuple[int, int], database: sqlite3.Connection) -> list[Location]:
    """Cases that were dropped count by their extent, and those without spans by their arrival."""
    since, until = period
    rows = database.execute(
        "SELECT fingerprint, code, severity, location, CASE WHEN size IS NULL "  # noqa: S608 - constants
        "THEN last_seen >= ?1 AND first_seen <= ?2 "
        "ELSE dropped_last >= ?1 AND dropped_first <= ?2 END "
        f"FROM cards LEFT JOIN totals USING (fingerprint) WHERE NOT is_ignored {_OLDEST_FIRST}",
        period,
    )
    locations = []
    for fault, _code, _severity, newest, has_unlisted in _sort_worst_first(rows, database):
        seen = dict.fromkeys([newest] if has_unlisted else [])
        for number, first, last, data in _find_batches(fault, period, database):
            if data not in seen and (
                first >= since or last <= until or _read_cases(number, period, database).size
            ):
                seen[data] = None
        if parts := [msgspec.json.decode(data, type=Location) for data in seen]:
            services = dict.fromkeys(name for part in parts for name in part.services)
            calls = dict.fromkeys(call for part in parts for call in part.calls)
            locations.append(Location(fault, parts[0].severity, list(services), list(calls)))
    return locations
