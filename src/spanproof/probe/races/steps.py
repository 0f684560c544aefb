"""Describes a statement as a step: what it does, to which tables, and from which line."""

from __future__ import annotations

import linecache
import re
import sys
from collections.abc import Iterable
from contextvars import ContextVar
from functools import lru_cache
from typing import Final

from ..files import APPLICATION, USER, find_installed
from ..places import rank_path, walk_frames
from ..statements import read_statement
from .copies.base import Route
from .copies.postgres_clients import read_state
from .model import (
    BUSY,
    COMMIT,
    DEADLOCK,
    DUPLICATE,
    LOCK,
    NEUTRAL,
    NOT_SERIALIZABLE,
    READ,
    WRITE,
    Frame,
)

_NEUTRAL_VERBS: Final = ("BEGIN", "START", "SAVEPOINT", "RELEASE", "ROLLBACK", "SET", "SHOW")
_LOCKING: Final = (
    r"(?i)\bFOR (?:NO KEY |KEY )?(?:UPDATE|SHARE)\b|\bpg_\w*advisory\w*"
    r"|^LOCK\b|^BEGIN (?:IMMEDIATE|EXCLUSIVE)"
)
_WRITING: Final = r"(?i)\b(?:INSERT INTO|DELETE FROM|MERGE INTO|SET|nextval|setval)\b"
_STATES: Final = {"40P01": DEADLOCK, "40001": NOT_SERIALIZABLE, "23505": DUPLICATE}
_MESSAGES: Final = {"database is locked": BUSY, "UNIQUE constraint failed": DUPLICATE}  # SQLite's
_PLUMBING: Final = ("django/db/", "sqlalchemy/", "asgiref/", "redis/", "django/core/cache/")
_DISPATCHERS: Final = ("django/core/handlers/", "flask/app.py")
_OF_TESTS: Final = r"/(?:unittest/mock|conftest|tests?|test_\w+|\w+_test)\.py$"
_WORKER_FILE: Final = __file__.replace("steps.py", "worker.py")

waiting: Final[ContextVar[tuple[Frame, ...]]] = ContextVar("spanproof.waiting", default=())
"""The stack of a coroutine that has handed its query to this thread."""


@lru_cache(1024)
def read_sql(statement: str, route: Route) -> tuple[str, str, tuple[str, ...], str]:
    """Return its action, its verb, its tables and its text. No tables means that it may use any.

    A table counts wherever its name appears, so there can be too many, but never too few.
    """
    verb, text, _ = read_statement(statement, "")
    text = " ".join(re.sub(r"(?s)--[^\n]*|/\*.*?\*/", " ", text).split())
    named = {table.rpartition(".")[2].lower(): table for table in sorted(route.tables)}
    sources = re.findall(r'(?i)\b(?:FROM|INTO|UPDATE) (?:[\w"]+\.)?"?(\w+)', text)
    words = [own.lower().strip('"') for own in sources + re.findall(r'"[^"]*"|\w+', statement)]
    tables = tuple(dict.fromkeys(named[word] for word in words if word in named))
    is_query = verb in ("SELECT", "WITH", "VALUES", "PRAGMA") and not re.search(_WRITING, text)
    if verb in ("COMMIT", "END"):
        action = COMMIT
    elif not is_query and verb not in (*_NEUTRAL_VERBS, "LOCK"):
        action = WRITE
    elif re.search(_LOCKING, text):
        action = LOCK
    else:
        action = READ if is_query else NEUTRAL
    if action == READ and not {name.lower() for name in route.routines}.isdisjoint(words):
        tables = ()
    return action, verb, tables, text


def name_error(error: BaseException) -> str:
    """Return one of the model's names for a conflict, or else the name of its class."""
    for own in (error, error.__cause__):
        if (state := read_state(own)) in _STATES:
            return _STATES[state]
    known = (name for message, name in _MESSAGES.items() if message in str(error))
    return next(known, type(error).__name__)


def read_stack() -> tuple[Frame, ...]:
    """Innermost first, up to the function that is raced."""
    frames = (
        (one.f_code.co_filename, one.f_lineno, one.f_code.co_name)
        for one in walk_frames(sys._getframe(1))
    )
    return cut_stack(frames) + waiting.get()


def cut_stack(frames: Iterable[Frame]) -> tuple[Frame, ...]:
    stack = []
    for frame in frames:
        if frame[0] == _WORKER_FILE:
            break
        stack.append(frame)
    return tuple(stack)


@lru_cache(1024)
def choose_place(stack: tuple[Frame, ...]) -> Frame:
    """Prefer the user's code, then an installed application's, and the test's own line last."""
    ranked: list[tuple[int, Frame]] = []
    for frame in stack:
        rank, installed = rank_path(frame[0]), find_installed(frame[0])
        if installed.startswith(_DISPATCHERS) and ranked:
            break  # beyond the view is only middleware
        if rank <= APPLICATION:
            if not _passes_on(frame):
                is_test = rank == USER and frame == stack[-1]
                ranked.append((APPLICATION + 1 if is_test else rank, frame))
        elif installed and not installed.startswith((*_PLUMBING, "spanproof/")):
            ranked.append((APPLICATION + 2, frame))  # such as a generic view
    return min(ranked, key=lambda pair: pair[0], default=(0, ("", 0, "")))[1]


@lru_cache(1024)
def list_callers(stack: tuple[Frame, ...]) -> tuple[Frame, ...]:
    """Outermost first, without the ORM and the standard library."""
    callers = []
    for frame in stack:
        if (installed := find_installed(frame[0])).startswith(_DISPATCHERS):
            break
        is_library = installed and not installed.startswith((*_PLUMBING, "spanproof/"))
        if is_library or rank_path(frame[0]) <= APPLICATION:
            callers.append(frame)
    return tuple(reversed(callers))


def _passes_on(frame: Frame) -> bool:
    """A model's own `save` writes for its callers, each of which needs a fix of its own."""
    path, line, function = frame
    call = r"super\(.*\)\.\w+\(" + ("" if function in ("save", "delete") else r".*\*\*")
    return bool(re.search(call, linecache.getline(path, line)))


@lru_cache(1024)
def is_mocked(stack: tuple[Frame, ...]) -> bool:
    """Whether code outside the tests has called a mock or a test's function."""
    paths = [path for path, _, _ in stack]
    first = next((n for n, path in enumerate(paths) if re.search(_OF_TESTS, path)), len(paths))
    return any(rank_path(own) == USER and not re.search(_OF_TESTS, own) for own in paths[first:])
