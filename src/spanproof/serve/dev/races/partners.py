"""Decides which requests have to do with each other, by the tables and rows that they use."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from spanproof.diagnosis.races.ranking import is_incidental, is_log, is_session
from spanproof.probe.races.model import Change, Row
from spanproof.probe.races.serving.messages import Visit
from spanproof.probe.tables import find_tables
from spanproof.serve.dev.races.tasks import Candidate, RowId

_WHOLE_ROW: Final = "*"  # stands for the columns of a deleted row
_REFERENCE: Final = r"_id$|[a-z]Id$"


def _share_data(first: Candidate, second: Candidate) -> bool:
    """Return whether they can meet in a row. Each service and each test has rows of its own."""
    return first.visit.service == second.visit.service and first.visit.test == second.visit.test


def can_host(host: Candidate, guest: Candidate) -> bool:
    """Return whether the request of `guest` can be raced in the fork of `host`."""
    if not host.is_parked:
        return False
    if host.version != guest.version:
        return False  # the result would be about other code than the guest has run
    return _share_data(host, guest)


def writes_what_is_read(writer: Visit, reader: Visit) -> bool:
    """Return whether `writer` writes a table that `reader` has read, and not written itself."""
    written = writer.tables[: writer.n_written]  # a visit lists those first
    read = reader.tables[reader.n_written :]
    # Nearly every request reads its session, so that would pair it with any login.
    return any(table in written and not is_session(table) for table in read)


def are_partners(candidate: Candidate, other: Candidate) -> bool:
    """Return whether they change one row in ways that can conflict."""
    if candidate.visit.request == other.visit.request:
        return False  # that would be a DOUBLE
    if not _share_data(candidate, other):
        return False
    if any(candidate.rows[row] and other.rows[row] for row in _list_shared(candidate, other)):
        return True
    # One of them changes only a time of use. That matters only if the whole row is saved for it.
    return _can_overwrite(candidate, other) or _can_overwrite(other, candidate)


def are_rivals(candidate: Candidate, other: Candidate) -> bool:
    """Return whether both check a table and then add a row to it, as for a limit or a quota."""
    if candidate.visit.request == other.visit.request:
        return False
    return _share_data(candidate, other) and bool(candidate.added.keys() & other.added.keys())


def list_common_references(candidate: Candidate, rival: Candidate) -> frozenset[str]:
    """Return the columns by which their new rows belong to the same rows of other tables."""
    return frozenset(
        f"{table}.{column}"
        for table in candidate.added.keys() & rival.added.keys()
        for column, value in candidate.added[table].items() & rival.added[table].items()
        if value is not None and re.search(_REFERENCE, column)
    )


def rank_partner(candidate: Candidate, partner: Candidate) -> tuple[bool, bool, int, int]:
    """Return a key that sorts the most promising partner first."""
    n_columns = sum(len(partner.rows[row]) for row in _list_shared(candidate, partner))
    return (
        not _can_overwrite(candidate, partner),  # first those whose change the candidate can undo
        not _can_overwrite(partner, candidate),  # then those that can undo the candidate's
        partner.n_partners,  # then those that have had few, so that each gets its turn
        -n_columns,  # then those that change the most in the shared rows
    )


def _list_shared(first: Candidate, second: Candidate) -> set[RowId]:
    """Return the rows that both update or delete."""
    return first.rows.keys() & second.rows.keys()


def _can_overwrite(writer: Candidate, victim: Candidate) -> bool:
    """Return whether `writer` sets a column that only `victim` changes, as a full-row save does."""
    for row in _list_shared(writer, victim):
        for column in victim.rows[row] - writer.rows[row]:
            assignment = rf'(?i)UPDATE "?{re.escape(row.table)}\b.*\b{re.escape(column)}"? ?='
            statements = writer.visit.writes or writer.seen_writes
            if any(re.search(assignment, statement) for statement in statements):
                return True
    return False


def read_rows(changes: Iterable[Change], visit: Visit) -> dict[RowId, frozenset[str]]:
    """Return the rows by which a request gets its partners, each with its changed columns."""
    rows = {}
    for change in changes:
        if not change.old:
            continue  # an inserted row does not exist for a request that runs at the same time
        if is_session(change.table):
            continue  # it would pair all the requests of a user
        if change.is_in_cache and not _may_be_state(change, visit):
            continue
        is_deleted = not change.new
        columns = [_WHOLE_ROW] if is_deleted else list_changed_columns(change)
        rows[RowId(change.table, change.key)] = frozenset(columns)
    return rows


def _may_be_state(key: Change, visit: Visit) -> bool:
    """Return whether this key of a cache can be more than a copy of rows."""
    if key.table not in visit.keys:
        return False  # a framework has written it
    if visit.request.method == "GET":
        return False  # a page fills its cache
    return None not in key.new.values()  # a copy is deleted when its rows change


def read_added(changes: Iterable[Change], checked: tuple[str, ...]) -> dict[str, Row]:
    """Return the rows by which a request gets its rivals: a new one of each `checked` table."""
    new = (change for change in changes if not change.old and change.table in checked)
    return {one.table: one.new for one in new if not (is_session(one.table) or is_log(one))}


def list_forestallers(
    candidate: Candidate, changes: Iterable[Change], earlier: list[Candidate]
) -> list[Candidate]:
    """Return the last request and the last job that have changed a table which it updates in vain.

    A conditional UPDATE that finds no row is a check that has stopped it.
    """
    idle = {_name_updated(text) for text in candidate.visit.writes} - {
        change.table for change in changes
    }
    found = [
        other
        for other in earlier
        if can_host(other, candidate) and other.visit.request != candidate.visit.request
        if any(row.table in idle and columns for row, columns in other.rows.items())
    ]
    return [*{other.visit.request.is_delivery: other for other in found}.values()]


def _name_updated(statement: str) -> str:
    if not re.match(r"(?i)\s*(?:UPDATE|DELETE)\b", statement):
        return ""
    return next((table.name for table in find_tables(statement)), "")


def list_changed_columns(change: Change) -> list[str]:
    """Return the columns of an existing row that get another value, apart from times of use."""
    changed = [column for column, value in change.new.items() if value != change.old[column]]
    return [column for column in changed if not is_incidental(change, column)]
