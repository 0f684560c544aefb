"""Counts PostgreSQL's notifications as effects, when the server would deliver them.

That is at the commit of their transaction, and never after its rollback. Those that a trigger or a
function sends are not seen. Source: PostgreSQL 13 to 18, "NOTIFY" and "ROLLBACK TO SAVEPOINT".
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final
from weakref import WeakKeyDictionary

from ..copies.postgres_reach import does_notify
from ..gate import Gate
from ..model import NOTIFICATION

_FAILURE: Final = "a failed statement"  # the commit after one is a rollback
_SAVEPOINT: Final = re.compile(r"(?i)\s*(ROLLBACK TO )?SAVEPOINT (\S+)")

# By connection: the notifications of its transaction, and the savepoints and failures among them.
_pending: Final[WeakKeyDictionary[object, list[str]]] = WeakKeyDictionary()


@contextmanager
def count_notifications(
    gate: Gate, connection: object, sql: str, cursor: Any, *, is_in_transaction: bool
) -> Iterator[None]:
    """Put it around each statement, commit and rollback."""
    pending = _pending.pop(connection) if connection in _pending else []  # some have no weakref
    try:
        yield
    except Exception:
        if pending and sql != "COMMIT":
            _pending[connection] = [*pending, _FAILURE]
        raise
    if does_notify(sql) and not _has_no_rows(sql, cursor):
        pending.append(NOTIFICATION)
    if sql == "COMMIT" or not is_in_transaction:
        if _FAILURE not in pending:
            gate.effects += [one for one in pending if one == NOTIFICATION]
    elif pending and sql != "ROLLBACK":
        _pending[connection] = _follow_savepoints(pending, sql)


def _has_no_rows(sql: str, cursor: Any) -> bool:
    """A query calls `pg_notify` once for each of its rows."""
    return "pg_notify" in sql.lower() and cursor.rowcount == 0


def _follow_savepoints(pending: list[str], sql: str) -> list[str]:
    if not (savepoint := _SAVEPOINT.match(sql)):
        return pending
    is_rollback, name = savepoint.groups()
    if not is_rollback:
        return [*pending, name]
    if name not in pending:  # it is older than the first notification
        return []
    return pending[: pending.index(name) + 1]
