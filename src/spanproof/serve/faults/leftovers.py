"""Version 3 of the findings and version 1 of the decisions → what the server stores today.

Their entries have a second hash, the fingerprint, and some have only that. Earlier releases have
also left cards without a title in them, and a judge's state that lacks some fields. The decisions
are converted first, since they need the hashes that the findings then lose.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.findings.faults import name_flag, name_kind
from spanproof.report.known import BaselineEntry
from spanproof.serve.faults import tables
from spanproof.serve.faults.states import Choice, Decision
from spanproof.topics.registry import BUILT_IN

_MISTAKE: Final = "stopped by a mistake in the check"
_Fields = dict[str, Any]


class _Entry(NamedTuple):
    code: str
    subject: str
    fingerprint: str
    names: str
    identity: str
    is_minor: bool

    def convert(self) -> BaselineEntry:
        return BaselineEntry(
            self.code, self.names, self.identity or self.fingerprint, self.is_minor
        )


class _Decision(msgspec.Struct):
    state: Choice
    position: int
    entries: list[_Entry]
    origin: str = ""


class _Decisions(msgspec.Struct):
    faults: dict[str, _Decision]


class _Description(msgspec.Struct):
    code: str


class _Summary(msgspec.Struct):
    """`renamed` has, by the identity of an entry, those that an earlier probe gave it."""

    description: _Description
    entries: list[_Entry] = []
    renamed: dict[str, list[str]] = {}


class _Faults:
    """The faults of version 3, as far as the decisions need them."""

    def __init__(self, directory: Path) -> None:
        self._summaries: dict[str, _Summary] = {}
        self._series: dict[str, list[str]] = {}
        with suppress(sqlite3.Error, msgspec.DecodeError):  # there are none, or they are damaged
            self._read(tables.locate_database(directory))
        self._successors: dict[str, list[_Entry]] = {}
        for summary in self._summaries.values():
            for entry in summary.entries:
                for former in _list_former(entry, summary):
                    self._successors.setdefault(former, []).append(entry)

    def _read(self, path: Path) -> None:
        with closing(tables.open_for_reading(path)) as connection:
            if connection.execute("PRAGMA user_version").fetchone()[0] != 3:
                return
            for name, data in connection.execute("SELECT id, summary FROM faults"):
                self._summaries[name] = msgspec.msgpack.decode(data, type=_Summary)
            query = "SELECT fault, identity FROM identities WHERE fingerprint != ''"
            for name, identity in connection.execute(query):
                self._series.setdefault(name, []).append(identity)

    def convert_decision(self, name: str, old: _Decision) -> Decision:
        """It gets an entry for all that it covered in another way than by identity."""
        entries = [one.convert() for one in old.entries]
        known = {one.identity for one in entries}
        entries += (new.convert() for one in sorted(known) for new in self._successors.get(one, ()))
        own = [one for one in old.entries if name in (one.fingerprint, one.identity)] or old.entries
        code = own[0].code if own else ""
        if summary := self._summaries.get(name):
            code = summary.description.code
            # A release lost a fault's own entries if one of its effects had the same names.
            if old.entries and all(one.code != code for one in old.entries):
                entries += (one.convert() for one in summary.entries if one.code == code)
                listed = {one.identity for one in entries}
                lost = (one for one in self._series.get(name, ()) if one not in listed)
                entries += (BaselineEntry(code, "", one, is_minor=False) for one in lost)
            entries += (one.convert() for one in summary.entries if one.fingerprint in known)
        return Decision(old.state, old.position, code, [*dict.fromkeys(entries)], old.origin)


def _list_former(entry: _Entry, summary: _Summary) -> Iterator[str]:
    """Yield the identities by which the decision about another fault may know this entry."""
    yield from summary.renamed.get(entry.identity, ())
    if entry.code.startswith("replay."):  # the first identity of a race became its fingerprint
        yield entry.fingerprint


def convert_decisions(data: bytes, directory: Path) -> dict[str, Decision]:
    """Return those of a file of version 1 in this directory. Raises msgspec.DecodeError."""
    old, faults = msgspec.json.decode(data, type=_Decisions), _Faults(directory)
    return {name: faults.convert_decision(name, one) for name, one in old.faults.items()}


def convert_summaries(connection: sqlite3.Connection) -> None:
    """Commits nothing. Raises msgspec.DecodeError."""
    for table in ("faults", "occurrences"):
        _rewrite(connection, table, "summary", _convert_summary)


def fill_gaps(connection: sqlite3.Connection) -> None:
    """Add the fields that older releases did not store. Commits nothing."""
    _rewrite(connection, "occurrences", "card", _add_title)
    _rewrite(connection, "progress", "state", _complete_state)


def _rewrite(
    connection: sqlite3.Connection, table: str, column: str, change: Callable[[_Fields], None]
) -> None:
    listing = f"SELECT rowid FROM {table} WHERE {column} NOT NULL"  # noqa: S608 - our own names
    reading = f"SELECT {column} FROM {table} WHERE rowid = ?"  # noqa: S608 - likewise
    writing = f"UPDATE {table} SET {column} = ? WHERE rowid = ?"  # noqa: S608 - likewise
    for (row,) in connection.execute(listing).fetchall():
        (data,) = connection.execute(reading, (row,)).fetchone()
        fields = msgspec.msgpack.decode(data, type=_Fields)
        try:
            change(fields)
        except (KeyError, TypeError, ValueError) as error:
            raise msgspec.DecodeError(f"a {column} is damaged: {error!r}") from None
        connection.execute(writing, (tables.encode(fields), row))


def _convert_summary(summary: _Fields) -> None:
    entries = msgspec.convert(summary.get("entries", []), list[_Entry])
    summary["entries"] = sorted({one.convert() for one in entries})
    summary.pop("renamed", None)


def _add_title(card: _Fields) -> None:
    if not card.get("title"):
        about = BUILT_IN.about(card["code"])
        card["title"], card["gist"] = name_kind(about), card["message"]
        card["flag"] = name_flag(card["code"], about)
        card["service"] = next(iter(card.get("services", ())), "")


def _complete_state(state: _Fields) -> None:
    window = state["window"]
    for count in ("n_seen", "n_counted"):
        window[count] = max(window.get(count, 0), window.get("n_checked", 0))
    mistakes = state.setdefault("open_mistakes", {})
    for part, gaps in state.get("open_unchecked", {}).items():
        stopped = [(check, why) for check, why, _n_spans in gaps if why.startswith(_MISTAKE)]
        mistakes.setdefault(part, stopped)


def remove_catalog(directory: Path) -> None:
    """The first server listed its services in SQLite. They would outlive their spans."""
    with suppress(OSError):
        for path in (directory / "catalog").glob("catalog.sqlite*"):
            path.unlink()
        (directory / "catalog").rmdir()
