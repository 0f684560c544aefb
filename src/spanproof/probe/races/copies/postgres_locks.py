"""Locks for reading the application's database, which never make its request lose a deadlock.

A deadlock needs a session that waits while it holds a lock. So we take all locks at once or none,
and wait without any. A short `lock_timeout` alone would only make the deadlock rare.
Source: PostgreSQL, "Explicit Locking".
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeVar

from ..processes import wait_for_input
from .postgres_clients import LOCKED, Client, ServerError
from .postgres_schema import HIDDEN, RELATIONS

_TRIES_MAX: Final = 100
_PAUSE_SECONDS: Final = 0.05
_LIMITS: Final = (
    "lock_timeout = '1ms'",  # for indexes and views, which LOCK does not cover
    "statement_timeout = '300s'",
    "idle_in_transaction_session_timeout = 0",
    "jit = off",
)
_TABLES: Final = f"""SELECT 'ONLY ' || oid::regclass v FROM {RELATIONS} c
    WHERE relkind IN ('r', 'p') AND oid NOT IN ({HIDDEN})"""

Result = TypeVar("Result")


def lock_tables(client: Client) -> None:
    """It must be in a transaction or a savepoint, whose rollback ends the locks and the limits."""
    client.execute(*(f"SET LOCAL {limit}" for limit in _LIMITS))
    if tables := client.fetch(_TABLES):
        client.execute(f"LOCK {', '.join(tables)} IN ACCESS SHARE MODE NOWAIT")


def repeat_while_locked(work: Callable[[], Result]) -> Result:
    """`work` must have released its locks when it raises an error."""
    for _ in range(_TRIES_MAX - 1):
        try:
            return work()
        except ServerError as error:
            if error.state != LOCKED:
                raise
        wait_for_input([], _PAUSE_SECONDS)
    return work()
