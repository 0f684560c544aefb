"""The writing side of the findings: the occurrences, their sums, and the judge's state.

One transaction changes them all, so after a kill the judge goes on from a state that it was in.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.errors import UsageError
from spanproof.findings import Harm
from spanproof.report.known import Known
from spanproof.serve.edits.records import RouteState
from spanproof.serve.faults import tables
from spanproof.serve.faults.collecting import Collected
from spanproof.serve.faults.decisions import Decided, Decisions
from spanproof.serve.faults.exposure import Affected, WindowRequests
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.identities import Identities
from spanproof.serve.faults.migration import upgrade
from spanproof.serve.faults.occurrence_table import OccurrenceTable
from spanproof.serve.faults.states import Decision, Exposure, Watch
from spanproof.serve.faults.summaries import Summary
from spanproof.serve.faults.tables import StoredFault, encode

FAULTS_MAX: Final = 10_000
_SUFFIXES: Final = ("", "-wal", "-shm")
_PAGE_BYTES: Final = 4096
_LOG_BYTES_MAX: Final = 4 << 20
_NEW, _MINOR = "", "minor"  # of what was announced of a fault; otherwise its state
_UNDONE: Final = ", or else "  # after a decision's state, before that which undoing it announces


class News(NamedTuple):
    """Worst first. A fault that was minor when it was new is new again once it is no longer.

    `revised` has the ids of those with other advice, which have a diff or had one.
    """

    new: list[StoredFinding]
    changed: list[StoredFinding]
    revised: list[str]


class _Row(NamedTuple):
    """`closed_watch` is its watch without the open window."""

    fault: StoredFault
    closed_watch: Watch
    announced: str


class Database:
    """For one process at a time. The file stays near `bytes_max`, as far as closed windows fill it.

    Raises UsageError if the file has a newer schema; for other errors, see `tables.is_damage`.
    """

    def __init__(self, directory: Path, bytes_max: int | None = None) -> None:
        self._path, self._bytes_max = tables.locate_database(directory), bytes_max
        self._connection = tables.connect_privately(self._path)
        self._execute = self._connection.execute
        try:
            self._prepare()
            self.overview = tables.read_overview(self._connection)
            self._rows = self._read_rows()
        except BaseException:
            self.close()
            raise
        self._inode = self._path.stat().st_ino
        self._decisions, self._known = Decisions(directory), Known(frozenset(), {}, {})
        self._decided = Decided({})  # the last that could be read
        self._unwritten: set[str] = set()
        self._revised: set[str] = set()
        self.identities = Identities(self._connection)
        self.occurrences = OccurrenceTable(self._connection)

    def close(self) -> None:
        self._connection.close()

    def is_in_place(self) -> bool:
        """False if somebody has deleted or replaced the file."""
        try:
            return self._path.stat().st_ino == self._inode
        except OSError:
            return False

    def read_state(self) -> bytes | None:
        state: bytes | None = self._execute("SELECT max(state) FROM progress").fetchone()[0]
        return state

    def hide_known(self, known: Known) -> None:
        """Mark the stored faults that these settings leave out, from the next commit on."""
        self._known = known
        for row in list(self._rows.values()):
            if self._is_ignored(row.fault) != row.fault.is_ignored:
                self._change(row, row.fault._replace(is_ignored=not row.fault.is_ignored))

    def show_from(self, position: int) -> None:
        """Add up only the occurrences from there on. A fault that recurs is then new again."""
        received = self.overview.received
        received.hidden = received.closed if position > self.overview.shown_from else {}
        self.overview.shown_from = position
        self.occurrences.forget_sums()
        self.occurrences.changed.update(self._rows)

    def watch(
        self,
        requests: WindowRequests,
        collected: Collected,
        was_checked: Callable[[str], bool],
        window: int,
    ) -> None:
        """Count the open window's requests for the faults whose codes were checked in it."""
        for row, affected in self._list_watched(collected, was_checked, window):
            exposures = requests.extend(row.closed_watch.exposures, affected)
            watch = replace(row.fault.watch, exposures=exposures)
            if watch.is_clean:
                watch = replace(watch, clean_at=row.fault.summary.last.position)
            self._change_watch(row, watch)

    def watch_more(
        self,
        requests: WindowRequests,
        collected: Collected,
        was_checked: Callable[[str], bool],
        window: int,
    ) -> bool:
        """Count further ones. Return whether the next `watch` may find a fault fixed."""
        may_be_fixed = False
        for row, affected in self._list_watched(collected, was_checked, window):
            watch = row.fault.watch
            watch = replace(watch, exposures=requests.extend(watch.exposures, affected))
            may_be_fixed |= watch.is_clean and watch.clean_at < row.fault.summary.last.position
            self._change_watch(row, watch)
        return may_be_fixed

    def find_summary(self, fault: str) -> Summary | None:
        return row.fault.summary if (row := self._rows.get(fault)) else None

    def find_fault(self, fault: str) -> StoredFault:
        return self._rows[fault].fault

    def list_route_states(self, route: str) -> dict[str, RouteState]:
        """By fault, for those that this route has had and that the settings do not leave out."""
        faults = (row.fault for row in self._rows.values() if not row.fault.is_ignored)
        return {one.id: one.watch.routes[route] for one in faults if route in one.watch.routes}

    def find_signed(self, sign: int) -> tuple[str, RouteState] | None:
        """Return the fault whose case has just this signature, in whichever route it was."""
        states = (
            (name, s) for name, row in self._rows.items() for s in row.fault.watch.routes.values()
        )
        return next((pair for pair in states if pair[1].newest.signature == {sign}), None)

    def store_route_state(self, fault: str, route: str, state: RouteState, n_max: int) -> None:
        """Beyond `n_max` routes, the one that was stored longest ago is dropped."""
        if row := self._rows.get(fault):
            others = [item for item in row.fault.watch.routes.items() if item[0] != route]
            routes = dict([*others, (route, state)][-n_max:])
            self._change_watch(row, replace(row.fault.watch, routes=routes))

    def matters(self, name: str) -> bool:
        """Whether a developer should hear of it: it is not minor, muted or in the settings."""
        if name not in self._rows or (fault := self._rows[name].fault).is_ignored:
            return False
        decision = self._decided.find(fault)
        is_muted = decision and decision.state == "muted" and decision.covers(fault.summary)
        return not is_muted and fault.rank_locally(self.overview).harm is not Harm.MINOR

    def watch_incident(self, fault: str, exposures: list[Exposure], window: int) -> Watch:
        """Its requests are counted by whoever follows it, and not by window."""
        self._add_up(window)
        watch = Watch(exposures)
        if row := self._rows.get(fault):
            last = row.fault.summary.last.position
            watch = replace(watch, clean_at=last if watch.is_clean else row.fault.watch.clean_at)
            self._change_watch(row, watch)
        return watch

    def close_window(self, window: int) -> int:
        """Keep the file bounded. Return how many faults it drops."""
        self._add_up(window)
        self.occurrences.close_window(window, self.overview.shown_from)
        self.overview.n_requests += self.overview.n_open_requests
        self.overview.n_open_requests = 0
        self.overview.received.close_window()
        for name, row in self._rows.items():
            if row.closed_watch != row.fault.watch:
                self._rows[name] = row._replace(closed_watch=row.fault.watch)
                self._unwritten.add(name)
        self.occurrences.compact(window + 1)
        n_before = len(self._rows)
        self._drop_oldest(n_before - FAULTS_MAX, window + 1)
        while self._is_too_large() and len(self._rows) > 1:
            if not self.occurrences.compact(window + 1, share=0.5):
                self._drop_oldest(max(len(self._rows) // 8, 1), window + 1)
        self._write_rows()
        self.identities.compact()
        self._execute(
            "DELETE FROM withdrawn WHERE rowid <= (SELECT max(rowid) FROM withdrawn) - ?",
            (FAULTS_MAX,),
        )
        return n_before - len(self._rows)

    def commit(self, state: bytes, window: int) -> News:
        """Commit the changes with this state. `window` is the open one."""
        self._add_up(window)
        with suppress(UsageError, OSError):  # the server reports that
            self._decided = self._decisions.read()
        news = News([], [], sorted(filter(self.matters, self._revised)))
        self._revised.clear()
        changed = (self._rows[name].fault for name in self._unwritten if name in self._rows)
        for fault in sorted(changed, key=lambda fault: fault.rank(self.overview)):
            self._announce(fault, self._decided.find(fault), news)
        self._write_rows()
        self._unwritten.clear()
        self._execute("UPDATE progress SET overview = ?, state = ?", (encode(self.overview), state))
        self._connection.commit()
        return news

    def _prepare(self) -> None:
        version = tables.read_version(self._connection, self._path)
        self._execute("PRAGMA auto_vacuum = FULL")  # a new file shrinks when rows are deleted
        self._execute("PRAGMA journal_mode = WAL")
        self._execute("PRAGMA synchronous = NORMAL")  # what a power cut loses is done again
        log_bytes = min((self._bytes_max or 4 * _LOG_BYTES_MAX) // 4, _LOG_BYTES_MAX)
        self._execute(f"PRAGMA wal_autocheckpoint = {log_bytes // _PAGE_BYTES + 1}")
        self._execute(f"PRAGMA journal_size_limit = {log_bytes}")
        if (verdict := self._execute("PRAGMA quick_check(1)").fetchone()[0]) != "ok":
            raise sqlite3.DatabaseError(verdict.splitlines()[-1])
        if version < tables.VERSION:
            upgrade(self._connection, version)
            self._execute("VACUUM")  # which also applies auto_vacuum

    def _read_rows(self) -> dict[str, _Row]:
        rest = {
            name: (tables.decode_watch(watch), announced)
            for name, watch, announced in self._execute(
                "SELECT id, closed_watch, announced FROM faults"
            )
        }
        return {one.id: _Row(one, *rest[one.id]) for one in tables.read_faults(self._connection)}

    def _write_rows(self) -> None:
        for name in sorted(self._unwritten & self._rows.keys()):
            fault, closed_watch, announced = self._rows[name]
            values = (
                name, fault.summary.last.position, fault.is_ignored, announced, encode(fault.watch),
                encode(closed_watch), encode(fault.summary),
            )  # fmt: skip
            self._execute("REPLACE INTO faults VALUES (?, ?, ?, ?, ?, ?, ?)", values)

    def _list_watched(
        self, collected: Collected, was_checked: Callable[[str], bool], window: int
    ) -> Iterator[tuple[_Row, Affected | None]]:
        self._add_up(window)
        for name, row in list(self._rows.items()):
            is_checked = was_checked(row.fault.summary.description.code)
            is_absent = (
                is_checked and not row.fault.is_ignored and name not in collected.occurrences
            )
            if is_absent or name in collected.affected:
                yield row, collected.affected.get(name)

    def _change_watch(self, row: _Row, watch: Watch) -> None:
        if watch != row.fault.watch:
            self._change(row, row.fault._replace(watch=watch))

    def _change(self, row: _Row, fault: StoredFault) -> None:
        self._rows[fault.id] = row._replace(fault=fault)
        self._unwritten.add(row.fault.id)

    def _add_up(self, window: int) -> None:
        """Bring the faults whose occurrences have changed up to date."""
        shown_from = self.overview.shown_from
        for name in sorted(self.occurrences.changed):
            summary, row = self.occurrences.add_up(name, window, shown_from), self._rows.get(name)
            if summary is None:
                if row is not None:
                    del self._rows[name]
                    self._execute("DELETE FROM faults WHERE id = ?", (name,))
                    self._execute("REPLACE INTO withdrawn VALUES (?, ?)", (name, row.announced))
                continue
            if row is None:
                query = "SELECT coalesce(max(announced), ?) FROM withdrawn WHERE fault = ?"
                (announced,) = self._execute(query, (_NEW, name)).fetchone()
                row = _Row(
                    StoredFault(name, summary, Watch(), is_ignored=False), Watch(), announced
                )
            elif row.fault.summary.last.position < shown_from <= summary.last.position:
                row = row._replace(announced=_NEW)
            old, new = row.fault.summary.description, summary.description
            if (old.diff or new.diff) and old.advice != new.advice:
                self._revised.add(name)
            fault = row.fault._replace(summary=summary)
            self._change(row, fault._replace(is_ignored=self._is_ignored(fault)))
        self.occurrences.changed.clear()

    def _announce(self, fault: StoredFault, decision: Decision | None, news: News) -> None:
        """A user's own decision is announced by the server, which records it."""
        row, finding = self._rows[fault.id], fault.describe(self.overview, decision)
        is_hidden = fault.summary.last.position < self.overview.shown_from
        if finding.explained or fault.is_ignored or is_hidden:
            return
        state = announced = str(finding.state)
        before = row.announced if decision else row.announced.rpartition(_UNDONE)[2]
        if decision and state in ("muted", "resolved", "regressed"):
            since = f" after {decision.position}" * (state == "regressed")
            announced += f"{since}{_UNDONE}{fault.describe(self.overview, None).state}"
        if finding.harm == Harm.MINOR.label and row.announced in (_NEW, _MINOR):
            announced = _MINOR
        was = before.partition(_UNDONE)[0]
        if announced.partition(_UNDONE)[0] != was and state not in ("muted", "resolved"):
            if row.announced in (_NEW, _MINOR):
                news.new.append(finding)
            elif state != "open" or was == "muted":
                news.changed.append(finding)
        self._rows[fault.id] = row._replace(announced=announced)

    def _is_ignored(self, fault: StoredFault) -> bool:
        known, description = self._known, fault.summary.description
        services = description.ignored_in
        is_named = bool(services) and known.of.get(description.code, set()).issuperset(services)
        is_known = self.identities.is_known(fault.id, known, fault.summary.in_tests)
        return is_named or is_known or description.code in known.codes

    def _drop_oldest(self, n: int, window: int) -> None:
        by_age = sorted(self._rows, key=lambda name: (self._rows[name].fault.summary.last, name))
        for name in by_age[: max(n, 0)]:
            self.occurrences.forget(name)
        self._add_up(window)

    def _is_too_large(self) -> bool:
        """The judge's own state does not count, since dropping findings cannot shrink it."""
        if self._bytes_max is None:
            return False
        self._write_rows()
        (n_bytes,) = self._execute(
            "SELECT (page_count - freelist_count) * page_size - "
            "(SELECT total(length(state)) FROM progress) "
            "FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
        ).fetchone()
        return bool(n_bytes > self._bytes_max)


def remove_database(directory: Path, *, keeps_copy: bool) -> None:
    """The copy replaces an earlier one. Raises OSError."""
    path = tables.locate_database(directory)
    for suffix in reversed(_SUFFIXES):
        file, aside = Path(f"{path}{suffix}"), Path(f"{locate_unreadable(directory)}{suffix}")
        aside.unlink(missing_ok=True)
        with suppress(FileNotFoundError):
            file.replace(aside)
        if not keeps_copy:
            aside.unlink(missing_ok=True)


def locate_unreadable(directory: Path) -> Path:
    return tables.locate_database(directory).with_name("unreadable.sqlite")
