"""The database transactions of requests, and the statements by which they write or lock rows.

    BEGIN  UPDATE a  SAVEPOINT s  INSERT b  ROLLBACK TO s  COMMIT       commits UPDATE a
           UPDATE a  SAVEPOINT s  INSERT b  RELEASE s                   commits INSERT b

A savepoint outside any recorded transaction stands for one: that is how `atomic` looks within the
transaction of a test. Spans that name no connection are taken to share one for each database.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.calls import statements
from spanproof.calls.outgoing import find_calls
from spanproof.calls.requests import Requests
from spanproof.calls.tables import read_query
from spanproof.table.grouping import Groups, number_keys
from spanproof.vocabulary.instrumentations import Role

START_MAX: Final = 400  # characters at the start of a statement that are looked at
_REVISION_OF_JOINED: Final = 3  # of all three rules that use it (report/revisions.py)


class Act(IntEnum):
    """What a call does to its transaction."""

    NONE = 0
    BEGIN = 1
    COMMIT = 2
    ROLLBACK = 3
    SAVEPOINT = 4
    RELEASE = 5
    ROLLBACK_TO = 6
    WRITE = 7
    LOCK = 8


_CONTROL: Final = {
    Act.BEGIN: r"(?:BEGIN|START TRANSACTION)\b(?!.*\b(?:END|BATCH)\b)",
    Act.COMMIT: r"COMMIT\b(?!.*\bTO\b)|END;?$",
    Act.ROLLBACK: r"ROLLBACK\b(?!.*\bTO\b)",
    Act.SAVEPOINT: r"SAVEPOINT\b",
    Act.RELEASE: r"RELEASE\b",
    Act.ROLLBACK_TO: r"ROLLBACK\b",
}
_SPELLED: Final = {
    Role.BEGIN: Act.BEGIN,
    Role.COMMIT: Act.COMMIT,
    Role.ROLLBACK: Act.ROLLBACK,
}
_ANY_CONTROL: Final = r"(?i)\W*(?:{})".format(
    "|".join(f"(?P<{role.name}>{pattern})" for role, pattern in _CONTROL.items())
)
_CHANGES_ROWS: Final = r"(?i)\W*(?:INSERT|UPDATE|DELETE|MERGE|REPLACE|UPSERT|WITH)\b"
_LOCKS: Final = (
    r"(?i)^\W*LOCK\b|\bFOR (?:NO )?(?:KEY )?(?:UPDATE|SHARE)\b|\bLOCK IN SHARE MODE\b"
    r"|\bpg_advisory_(?:xact_)?lock"
)


@dataclass(slots=True)
class Transaction:
    """All numbers are rows. `begin` and `end` are −1 where they have no span.

    Statements outside any recorded transaction make one without a `begin`. `steps` has those that
    write, lock or fail, in their order. `undone` has the ROLLBACK TO of those that have one.
    `is_mixed` says that it may have the statements of several connections. `end_ns` is the time at
    which it begins to end. For `saves`, see inferred_transactions.py. Until
    `joined_until_ns`, only a write that has joined an ORM's transaction shows that it is open.
    """

    begin: int = -1
    end: int = -1
    end_ns: int = 0
    commits: bool = False
    is_mixed: bool = False
    joined_until_ns: int = 0
    saves: list[int] = field(default_factory=list)
    steps: list[tuple[int, Act]] = field(default_factory=list)
    undone: dict[int, int] = field(default_factory=dict)

    @property
    def writes(self) -> list[int]:
        """Those that succeeded, and were not rolled back to a savepoint."""
        return [row for row, role in self.steps if role is Act.WRITE and row not in self.undone]

    def find_revision(self, time_ns: int) -> int:
        """The revision of a finding that needs this transaction to be open at that time."""
        return _REVISION_OF_JOINED if time_ns < self.joined_until_ns else 1


def find_control(requests: Requests, rows: Int32) -> Integers:
    """The role of each call that controls a transaction, and `NONE` for the others."""
    attributes = requests.attributes
    text = attributes.statement.take(rows).otherwise(attributes.db_operation.take(rows))
    name = attributes.name.take(rows).only(~text.present & ~attributes.method.present[rows])
    role = text.evaluate(_read_control) + name.evaluate(_read_control)
    for spelled, own in _SPELLED.items():
        if attributes.spellings.has_role(spelled):
            role[attributes.spellings.role[rows] == spelled] = own
    return np.where((role == Act.BEGIN) & attributes.failed[rows], Act.NONE, role)


def _read_control(text: str) -> int:
    found = re.match(_ANY_CONTROL, statements.drop_comments(text[:START_MAX]))
    return Act[found.lastgroup] if found and found.lastgroup else Act.NONE


def find_access(requests: Requests, rows: Int32) -> Integers:
    """The role of each call that has written or locked rows, and `NONE` for the others."""
    attributes = requests.attributes
    return attributes.statement.take(rows).evaluate(_read_access) * ~attributes.failed[rows]


def _read_access(text: str) -> int:
    words = statements.drop_comments(text)
    if re.match(_CHANGES_ROWS, words) and statements.is_write(words):
        return Act.WRITE
    return Act.LOCK if re.search(_LOCKS, words) else Act.NONE


def name_table(requests: Requests, row: int) -> str:
    """The table that a statement writes or locks, or ""."""
    attributes = requests.attributes
    tables = read_query(attributes.statement.at(row), attributes.collection.at(row)).tables
    return tables[0].rpartition(".")[2] if tables else ""


def list_transactions(requests: Requests, spans: Int32) -> Iterator[Transaction]:
    """Those with steps in the requests of these spans. It loops, so choose the spans first."""
    attributes, rows = requests.attributes, find_calls(requests, spans)[0]
    rows = rows[attributes.is_database[rows] & ~attributes.is_cache[rows]]
    role, control = np.zeros(len(requests), np.int8), find_control(requests, rows)
    role[rows] = np.where(control > 0, control, find_access(requests, rows))
    if not (rows := rows[(role[rows] > 0) | attributes.failed[rows]]).size:
        return
    named = attributes.identify_connections(rows)
    database = np.where(named < 0, number_keys(*attributes.identify_databases(rows)), -1)
    groups = requests.by_start(Groups.by(rows, requests.entry[rows], named, database))
    roles, is_named = list(Act), attributes.identify_connections(groups.first) >= 0
    for nth, own in enumerate(map(groups.members, range(len(groups)))):
        connection = _Connection(requests, is_named=bool(is_named[nth]))
        for row, number in zip(own.tolist(), role[own].tolist(), strict=True):
            connection.run(row, roles[number])
        yield from (one for one in connection.transactions if one.steps)


class _Connection:
    """Follows the calls of one connection in one request. Its last transaction is the open one."""

    def __init__(self, requests: Requests, *, is_named: bool) -> None:
        self.transactions = [Transaction()]
        self._attributes, self._is_named = requests.attributes, is_named
        self._starts = requests.start
        self._savepoints: list[tuple[str, int, int]] = []  # name, row, and the steps before it

    def run(self, row: int, role: Act) -> None:
        current = self.transactions[-1]
        if self._attributes.failed[row]:
            current.steps.append((row, Act.NONE))
        if role in (Act.WRITE, Act.LOCK):
            current.steps.append((row, role))
        elif role is Act.BEGIN:
            self._start(Transaction(row, is_mixed=current.begin >= 0 and not self._is_named))
        elif role in (Act.COMMIT, Act.ROLLBACK):
            self._finish(row, commits=role is Act.COMMIT)
        elif role is Act.SAVEPOINT:
            if current.begin < 0:
                self._start(Transaction(row))
            self._savepoints.append((self._name(row), row, len(self.transactions[-1].steps)))
        elif role is not Act.NONE:
            self._return_to_savepoint(row, role)

    def _return_to_savepoint(self, row: int, role: Act) -> None:
        current, name = self.transactions[-1], self._name(row)
        while self._savepoints and self._savepoints[-1][0] != name:
            self._savepoints.pop()
        # A savepoint without a span is older than every step.
        _name, savepoint, n_steps = self._savepoints[-1] if self._savepoints else ("", row, 0)
        if role is Act.ROLLBACK_TO:
            for step, _role in current.steps[n_steps:]:
                current.undone.setdefault(step, row)
        else:
            del self._savepoints[-1:]
        if savepoint == current.begin:
            self._finish(row, commits=role is Act.RELEASE)

    def _name(self, row: int) -> str:
        text = statements.drop_comments(self._attributes.statement.at(row))
        return text.rstrip("; ").rpartition(" ")[2].strip('"`').lower()

    def _finish(self, row: int, *, commits: bool) -> None:
        current = self.transactions[-1]
        current.end, current.end_ns, current.commits = row, int(self._starts[row]), commits
        self._start(Transaction())

    def _start(self, transaction: Transaction) -> None:
        self.transactions.append(transaction)
        self._savepoints.clear()
