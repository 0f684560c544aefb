"""The SQLite file of the findings: its tables, and their rows as values.

`occurrences` is what the windows have shown. `faults` is their sum for each fault, and is all that
the API, the webhook and the page's cards are made of.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.errors import UsageError
from spanproof.findings import Harm, Severity
from spanproof.findings.harm import Impact
from spanproof.findings.standings import Standing, rank_kind, weigh_fault
from spanproof.findings.verdicts import find_harm
from spanproof.formats.store.disk import FILE_MODE, FOLDER_MODE
from spanproof.page.documents.findings import Card
from spanproof.serve.faults.cases import CASE
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.occurrences import Occurrence, Place
from spanproof.serve.faults.rates import Received
from spanproof.serve.faults.states import Decision, Watch, find_state
from spanproof.serve.faults.summaries import Summary
from spanproof.topics.registry import BUILT_IN
from spanproof.topics.requests.codes import INCIDENT

VERSION: Final = 4
IDENTITIES: Final = """
CREATE TABLE identities (identity TEXT PRIMARY KEY, is_series INTEGER, fault TEXT);
CREATE INDEX identities_by_fault ON identities (fault);
"""
SCHEMA: Final = """
CREATE TABLE occurrences (
    id INTEGER PRIMARY KEY AUTOINCREMENT, fault TEXT, window INTEGER, part TEXT,
    is_of_trace INTEGER, is_refuted INTEGER, position INTEGER, first_time INTEGER,
    last_time INTEGER, n_cases INTEGER, on_graph BLOB, summary BLOB, keys BLOB, places BLOB,
    cases BLOB, card BLOB
);
CREATE INDEX occurrences_by_window ON occurrences (window, part);
CREATE INDEX occurrences_by_fault ON occurrences (fault, window, n_cases);
CREATE INDEX occurrences_with_card ON occurrences (fault, is_refuted, window) WHERE card NOT NULL;
CREATE TABLE faults (
    id TEXT PRIMARY KEY, position INTEGER, is_ignored INTEGER, announced TEXT, watch BLOB,
    closed_watch BLOB, summary BLOB
);
CREATE TABLE withdrawn (fault TEXT PRIMARY KEY, announced TEXT);
CREATE TABLE progress (overview BLOB, state BLOB);
INSERT INTO progress VALUES (NULL, NULL);
"""
"""`withdrawn` has faults that are gone, so that none is announced as new a second time."""

encode: Final = msgspec.msgpack.encode
decode_summary: Final = msgspec.msgpack.Decoder(Summary).decode
decode_watch: Final = msgspec.msgpack.Decoder(Watch).decode
decode_places: Final = msgspec.msgpack.Decoder(list[Place]).decode
decode_card: Final = msgspec.msgpack.Decoder(Card).decode
_COMMON_ONE_IN: Final = 3  # of the requests to its own endpoints
_COST_MAX: Final = 2**62


class Overview(msgspec.Struct):
    """Of all windows.

    period       the first and the last start of a checked span
    n_requests   in closed windows, and `n_open_requests` in the open one
    n_many       from so many requests on, an event can be rare
    shown_from   the position from which the occurrences in `faults` are added up
    file_id      tells this file from one that it has replaced
    received     the totals of rates
    """

    period: tuple[int, int] | None = None
    n_requests: int = 0
    n_open_requests: int = 0
    n_many: int | None = None
    shown_from: int = 0
    file_id: bytes = b""
    received: Received = msgspec.field(default_factory=Received)

    @property
    def has_many_requests(self) -> bool:
        return self.n_many is not None and self.n_requests + self.n_open_requests >= self.n_many


class StoredFault(NamedTuple):
    """A row of `faults`. It `is_ignored` if the settings leave it out."""

    id: str
    summary: Summary
    watch: Watch
    is_ignored: bool

    def rank(
        self, overview: Overview, *, is_local: bool = False
    ) -> tuple[Standing, tuple[int, int], int, str]:
        """Its place in one report of all windows; the least comes first."""
        summary, description = self.summary, self.summary.description
        code, about = description.code, BUILT_IN.about(description.code)
        impact = Impact(
            harm=Harm(summary.harm) if summary.harm else None,
            cost_ns=min(round(summary.cost_ns), _COST_MAX),
            is_rare=summary.n_cases < summary.rare_below and overview.has_many_requests,
            n_repeats=summary.n_repeats,
            is_cached=summary.is_cached,
        )
        harm = find_harm(Severity(summary.severity), about, impact)
        weight = weigh_fault(code, harm, impact, summary.n_cases, is_local=is_local)
        if code == INCIDENT:  # the newest first, for as long as it is followed
            harm = Harm.ERROR if self.watch.exposures else Harm.FAILURE
            weight = summary.first.time_ns
        kind = rank_kind(harm, about, is_local=is_local)
        standing = Standing(kind, -weight, not description.is_cause, harm)
        return standing, description.order, summary.first.time_ns, self.id

    def rank_locally(self, overview: Overview) -> Standing:
        """A developer tries a page once or twice, so traffic to other pages makes no fault rare."""
        exposures = self.watch.exposures
        if any(_COMMON_ONE_IN * one.n_affected >= one.n_requests for one in exposures):
            overview = msgspec.structs.replace(overview, n_many=None)
        return self.rank(overview, is_local=True)[0]

    def find_severity(self, harm: Harm) -> Severity:
        """The stored one is that of a window. A user's code keeps it."""
        is_built_in = BUILT_IN.about(self.summary.description.code).harm is not None
        return harm.severity if is_built_in else Severity(self.summary.severity)

    def describe(self, overview: Overview, decision: Decision | None) -> StoredFinding:
        summary, description = self.summary, self.summary.description
        harm = self.rank(overview)[0].harm
        return StoredFinding(
            fingerprint=self.id,
            code=description.code,
            severity=self.find_severity(harm).label,
            message=summary.message if self.watch.is_edited else summary.write_message(),
            advice=description.advice,
            services=summary.services,
            count=summary.count,
            first_seen=summary.first.time_ns,
            last_seen=summary.last.time_ns,
            examples=summary.examples,
            explained=not summary.n_unexplained,
            identity=description.identity,
            location=description.location,
            fix=description.fix,
            diff=description.diff,
            harm=harm.label,
            cases=summary.n_cases,
            cost_ns=min(round(summary.cost_ns), _COST_MAX),
            **find_state(summary, self.watch, decision)._asdict(),
        )


def connect_privately(path: Path) -> sqlite3.Connection:
    """SQLite gives a database's journals the mode of its file (os_unix.c, `findCreateFileMode`)."""
    path.parent.mkdir(FOLDER_MODE, exist_ok=True)
    path.touch(FILE_MODE)
    return sqlite3.connect(path)


def locate_database(directory: Path) -> Path:
    return directory / "findings" / "findings.sqlite"


def read_version(connection: sqlite3.Connection, path: Path) -> int:
    """The version of the schema, or 0 if there is none yet. Raises UsageError for a newer one."""
    version: int = connection.execute("PRAGMA user_version").fetchone()[0]
    if version > VERSION:
        raise UsageError(
            f"{path} was written by a newer spanproof",
            f"upgrade spanproof, or delete {path.parent} to check the stored spans again",
        )
    return version


def open_for_reading(path: Path) -> sqlite3.Connection:
    return sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)


def require_known_version(directory: Path) -> None:
    """Raises UsageError only if the file is of a newer version."""
    path = locate_database(directory)
    with suppress(sqlite3.Error), closing(open_for_reading(path)) as connection:
        read_version(connection, path)


def is_damage(error: BaseException) -> bool:
    """Whether it shows that the file is unreadable, rather than busy or on a full disk."""
    if isinstance(error, sqlite3.OperationalError):
        return error.sqlite_errorcode == sqlite3.SQLITE_ERROR  # as for a missing table
    return type(error) is sqlite3.DatabaseError or isinstance(error, msgspec.DecodeError)


def read_overview(connection: sqlite3.Connection) -> Overview:
    (data,) = connection.execute("SELECT max(overview) FROM progress").fetchone()
    return msgspec.msgpack.decode(data, type=Overview) if data else Overview()


def read_faults(
    connection: sqlite3.Connection, since: int = 0, ids: Iterable[str] | None = None
) -> list[StoredFault]:
    """All or these, if they were last seen at that position or later."""
    query = "SELECT id, summary, watch, is_ignored FROM faults WHERE position >= ?"
    if ids is None:
        rows = connection.execute(query, (since,))
    else:
        query += " AND id IN (SELECT value FROM json_each(?))"
        rows = connection.execute(query, (since, msgspec.json.encode(list(ids)).decode()))
    return [
        StoredFault(name, decode_summary(summary), decode_watch(watch), bool(is_ignored))
        for name, summary, watch, is_ignored in rows
    ]


def insert_occurrence(connection: sqlite3.Connection, one: Occurrence) -> None:
    summary = one.summary
    values = (
        one.fault, one.window, one.part, one.is_of_trace, one.is_refuted, summary.last.position,
        *(summary.times.extent or (None, None)), one.cases.size,
        encode(summary.description.on_graph), encode(summary), one.list_keys(), encode(one.places),
        one.cases.tobytes(), one.card and encode(one.card),
    )  # fmt: skip
    connection.execute(f"INSERT INTO occurrences VALUES (NULL{', ?' * len(values)})", values)  # noqa: S608 - only question marks


def read_occurrences(
    connection: sqlite3.Connection, numbers: Iterable[int]
) -> Iterator[tuple[int, Occurrence]]:
    """Those of the rows with these ids that still exist."""
    query = (
        "SELECT fault, window, part, is_of_trace, is_refuted, summary, places, cases, card "
        "FROM occurrences WHERE id = ?"
    )
    for number in numbers:
        for row in connection.execute(query, (number,)).fetchall():
            fault, window, part, is_of_trace, is_refuted, summary, places, cases, card = row
            yield (
                number,
                Occurrence(
                    fault=fault,
                    window=window,
                    part=part,
                    is_of_trace=bool(is_of_trace),
                    summary=decode_summary(summary),
                    places=decode_places(places),
                    cases=np.frombuffer(cases, CASE),
                    card=card and decode_card(card),
                    is_refuted=bool(is_refuted),
                ),
            )
