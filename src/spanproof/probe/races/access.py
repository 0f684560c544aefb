"""Says what a step can touch at most. None means that it can touch anything in its store.

Sources: PostgreSQL 13 to 18, "Foreign Keys" and "Row-Level Locks".
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from .cache_keys import read_key
from .model import COMMIT, NEUTRAL, READ, Access, ForeignKeys
from .redis_commands import Command
from .steps import Statement

_ROW_VERBS: Final = ("SELECT", "WITH", "INSERT", "UPDATE", "DELETE")
_BEYOND_ROWS: Final = r"(?i)\b(?:pg_\w+|lo_\w+|nextval|setval|\w+_to_xml\w*|dblink\w*)\s*\("


@lru_cache(1024)
def find_tables(statement: Statement, keys: ForeignKeys | None) -> Access | None:
    """`keys` is None if more than those can lead from one table to another, such as a trigger."""
    if statement.action in (NEUTRAL, COMMIT):
        return Access()
    if keys is None or not statement.tables:
        return None
    if statement.verb not in _ROW_VERBS or re.search(_BEYOND_ROWS, statement.text):
        return None
    if statement.action == READ:
        return Access(read=frozenset(statement.tables))
    written = set(statement.tables)
    while cascade := {key.child for key in keys if key.parent in written} - written:
        written |= cascade
    parents = (key.parent for key in keys if key.child in written)  # their rows get a shared lock
    return Access(frozenset(parents), frozenset(written))


def find_keys(commands: Sequence[Command]) -> Access | None:
    if not all(command.is_confined for command in commands):
        return None
    read = (key for command in commands if command.is_read for key in command.keys)
    written = (key for command in commands if not command.is_read for key in command.keys)
    return Access(frozenset(map(read_key, read)), frozenset(map(read_key, written)))
