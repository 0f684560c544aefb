"""The reading side of the findings, for any thread or process."""

from __future__ import annotations

import sqlite3
import threading
import weakref
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import TypeVar

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.errors import UsageError
from spanproof.findings.faults import NamedFinding, name_flag
from spanproof.findings.printable import printable
from spanproof.formats.store.directory import read_marks
from spanproof.page.documents.findings import Findings, Location, Mark
from spanproof.serve.faults import listing, tables
from spanproof.serve.faults.cases import CASE, CaseIndex, are_among, parse_ids, spell_ids
from spanproof.serve.faults.decisions import Decisions
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.identities import Identities
from spanproof.serve.faults.listing import Snapshot, TerminalCard
from spanproof.serve.faults.outcome import Listing, describe_outcome
from spanproof.serve.faults.tables import StoredFault
from spanproof.serve.status import Status
from spanproof.topics.registry import BUILT_IN

T = TypeVar("T")


def read_findings(directory: Path) -> list[StoredFinding]:
    """The findings of a store, worst first. Raises UsageError if they cannot be read."""
    return StoredFaults(directory).list_findings()


class StoredFaults:
    """Thread-safe. It leaves out what a user has hidden or deleted.

    Periods are in the spans' own time, with both ends, and None leaves one open. If the file cannot
    be read, `describe` says so in its answer, and the others raise UsageError. If it is damaged,
    `on_damage` is called first. Only with a `project` does it give the code that `dev` stored.
    """

    def __init__(
        self,
        directory: Path,
        on_damage: Callable[[], None] = lambda: None,
        *,
        project: Path | None = None,
    ) -> None:
        self._directory, self._on_damage = directory.absolute(), on_damage
        self._take_snapshot = partial(Snapshot, project=project)
        self._path = tables.locate_database(self._directory)
        self.decisions = Decisions(directory)
        self._lock = threading.RLock()
        self._index: tuple[object, CaseIndex] = None, CaseIndex()
        self._upgraded: sqlite3.Connection | None = None

    def list_findings(self) -> list[StoredFinding]:
        """Worst first, and those that others explain last."""

        def list_all(snapshot: Snapshot) -> list[StoredFinding]:
            findings = map(snapshot.describe, snapshot.list_faults())
            return sorted(findings, key=lambda finding: finding.explained)

        return self._read(list_all, [])

    def find_fault(self, finding_id: str) -> tuple[StoredFault, StoredFinding] | None:
        def find(snapshot: Snapshot) -> tuple[StoredFault, StoredFinding] | None:
            faults = snapshot.list_faults([printable(finding_id)])
            return (faults[0], snapshot.describe(faults[0])) if faults else None

        return self._read(find, None)

    def find_card(self, finding_id: str) -> TerminalCard | None:
        cards = self._read(partial(listing.find_cards, [finding_id]), list[TerminalCard]())
        return cards[0] if cards else None

    def find_cards(self, finding: NamedFinding) -> list[TerminalCard]:
        """Those of a finding that `check` has made of the same spans."""

        def find(snapshot: Snapshot) -> list[TerminalCard]:
            return listing.find_cards(Identities(snapshot.database).find_faults(finding), snapshot)

        return self._read(find, [])

    def describe(self, status: Status) -> Findings:
        """Read `status` first, so that it promises no more than the findings hold."""
        try:
            cards = self._read(
                partial(listing.list_cards, is_dev=status.mode == "dev"), Listing([])
            )
        except UsageError as error:
            cards = Listing([], problem=f"{error.message}; help: {error.hint}")
        return describe_outcome(cards, status)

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
        ask = partial(listing.list_traces, printable(finding_id), listing.clip(since_ns, until_ns))
        return self._read(ask, (list[str](), ""))

    def list_locations(self, since_ns: int | None, until_ns: int | None) -> list[Location]:
        """Of the faults with a case in that period, worst first."""
        return self._read(partial(listing.list_locations, listing.clip(since_ns, until_ns)), [])

    def _read(self, ask: Callable[[Snapshot], T], nothing: T) -> T:
        """The answer from one state of the file."""
        if not self._path.exists():
            return nothing
        try:
            since = max(read_marks(self._directory)).end
            with closing(tables.open_for_reading(self._path)) as database:
                database.execute("BEGIN")
                version = tables.read_version(database, self._path)
                if version == tables.VERSION:
                    return ask(self._take_snapshot(database, since, self.decisions.read()))
                if not version:
                    return nothing
                with self._lock:
                    copy = self._upgrade_copy(database, version)
                    return ask(self._take_snapshot(copy, since, self.decisions.read()))
        except (sqlite3.Error, msgspec.DecodeError, OSError) as error:
            if not self._path.exists():  # the checking process is replacing it
                return nothing
            if tables.is_damage(error):
                self._on_damage()
            hint = "a server that checks sets them aside, and checks the stored spans again"
            raise UsageError(f"cannot read the stored findings: {error}", hint) from None

    def _upgrade_copy(self, database: sqlite3.Connection, version: int) -> sqlite3.Connection:
        """Only a judge writes the file, and a server may have none."""
        if self._upgraded is None:
            from spanproof.serve.faults.migration import upgrade

            copy = sqlite3.connect("", check_same_thread=False)  # a temporary file
            weakref.finalize(self, copy.close)
            database.backup(copy)
            upgrade(copy, version)
            self._upgraded = copy
        return self._upgraded

    def _find_cases(
        self, traces: Numbers, snapshot: Snapshot
    ) -> Iterator[tuple[StoredFault, Numbers, list[int]]]:
        """Worst first: (a fault, its cases in these traces, the ids of their rows)."""
        database = snapshot.database
        with self._lock:
            file = database is self._upgraded, snapshot.overview.file_id
            if self._index[0] != file:
                self._index = file, CaseIndex()
            numbers = self._index[1].find_rows(database, traces)
        by_fault: dict[str, dict[int, Numbers]] = {}
        query = (
            "SELECT id, fault, cases FROM occurrences "
            "WHERE id IN (SELECT value FROM json_each(?)) AND position >= ? ORDER BY window DESC"
        )
        for number, fault, data in database.execute(query, (str(numbers), snapshot.since)):
            cases = np.frombuffer(data, CASE)
            fits = are_among(cases["trace"], traces) | are_among(cases["other_trace"], traces)
            if fits.any():
                by_fault.setdefault(fault, {})[number] = cases[fits]
        for fault in filter(snapshot.is_marked, snapshot.list_faults(by_fault)):
            yield fault, np.concatenate([*by_fault[fault.id].values()]), list(by_fault[fault.id])

    def _find_marks(self, trace_id: str, snapshot: Snapshot) -> list[Mark]:
        marks, trace = [], parse_ids([trace_id])
        for fault, cases, numbers in self._find_cases(trace, snapshot):
            description, at_fault = fault.summary.description, spell_ids(cases["trace"])
            wanted = trace_id if trace_id in at_fault else at_fault[0]  # a case may join traces
            rows = tables.read_occurrences(snapshot.database, numbers)
            places = (place for _number, one in rows for place in one.places if place.id == wanted)
            message = next((place.message for place in places), description.any_case)
            spans = np.append(
                cases["span"][cases["trace"] == trace],
                cases["other_span"][cases["other_trace"] == trace],
            )
            code, level = description.code, snapshot.find_level(fault)
            flag, span_ids = (
                name_flag(code, BUILT_IN.about(code)),
                [*dict.fromkeys(spell_ids(spans))],
            )
            marks.append(Mark(fault.id, code, level, flag, message, span_ids))
        return marks

    def _find_faults(self, traces: Numbers, snapshot: Snapshot) -> dict[str, list[str]]:
        faults: dict[str, list[str]] = {}
        for fault, cases, _numbers in self._find_cases(traces, snapshot):
            own = np.append(cases["trace"], cases["other_trace"])
            for trace_id in dict.fromkeys(spell_ids(own[are_among(own, traces)])):
                faults.setdefault(trace_id, []).append(fault.id)
        return faults
