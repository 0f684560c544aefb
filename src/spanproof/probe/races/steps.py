"""Describes a statement as a step: what it does, to which tables, and from which line."""

from __future__ import annotations

import linecache
import re
import sys
from collections.abc import Iterable, Sequence
from contextvars import ContextVar
from functools import cache, lru_cache
from operator import attrgetter
from typing import Final, NamedTuple

from ..files import APPLICATION, USER, find_installed
from ..places import rank_path, walk_frames
from ..statements import drop_comments, mask_whole, read_statement
from ..tables import find_tables, list_outer_first
from ..writes import is_write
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
_QUERY_VERBS: Final = ("SELECT", "WITH", "VALUES", "PRAGMA")
_SEQUENCE: Final = r"(?i)\b(?:nextval|setval)\b"
_STATES: Final = {"40P01": DEADLOCK, "40001": NOT_SERIALIZABLE, "23505": DUPLICATE}
_MESSAGES: Final = {"database is locked": BUSY, "UNIQUE constraint failed": DUPLICATE}  # SQLite's
_PLUMBING: Final = (
    *("django/db/", "sqlalchemy/", "asgiref/"),
    *("redis/", "django/core/cache/", "django_redis/"),
)
_CLIENTS: Final = (  # of HTTP; they only carry a call, even those that rank as applications
    *("aiobotocore/", "aiohttp/client", "boto3/", "botocore/", "httpcore", "httplib2/", "httpx"),
    *("requests/", "stripe/", "urllib3/"),
)
_DISPATCHERS: Final = ("django/core/handlers/", "flask/app.py")
_OF_TESTS: Final = r"/(?:unittest/mock|conftest|tests?|test_\w+|\w+_test)\.py$"
_WORKER_FILE: Final = __file__.replace("steps.py", "worker.py")
_JOB_RUNNERS: Final = __file__.replace("steps.py", "hooks/queues/")
_GET_CODE, _GET_POSITION = attrgetter("f_code"), attrgetter("f_lasti")

_TEST_RANK, _LIBRARY_RANK = APPLICATION + 1, APPLICATION + 2

waiting: Final[ContextVar[tuple[Frame, ...]]] = ContextVar("spanproof.waiting", default=())
"""The stack of a coroutine that has handed its query to this thread."""


class Statement(NamedTuple):
    """The fields of a `Step` that come from its SQL. No tables means that it may use any."""

    action: str
    verb: str
    tables: tuple[str, ...]
    text: str


@lru_cache(1024)
def read_sql(statement: str, route: Route) -> Statement:
    """Describe a statement to the database of this route.

    A table counts wherever its name appears, so there can be too many, but never too few.
    """
    verb, masked, _literals = read_statement(statement, "")
    text = drop_comments(masked)
    action = _choose_action(verb, mask_whole(statement, ""))
    found = find_tables(text) if action == WRITE else list_outer_first(text)  # WITH may write
    sources = [table.name for table in found]
    words = [word.lower().strip('"') for word in sources + re.findall(r'"[^"]*"|\w+', statement)]
    has_routine = not {name.lower() for name in route.routines}.isdisjoint(words)
    if action == READ and has_routine:  # a view or a function may read any table
        return Statement(action, verb, (), text)
    named = _index_tables(route.tables)
    tables = tuple(dict.fromkeys(named[word] for word in words if word in named))
    return Statement(action, verb, tables, text)


@lru_cache(4)
def _index_tables(tables: frozenset[str]) -> dict[str, str]:
    return {table.rpartition(".")[2].lower(): table for table in sorted(tables)}


def _choose_action(verb: str, text: str) -> str:
    if verb in ("COMMIT", "END"):
        return COMMIT
    if is_write(text):
        return WRITE
    # A replay must try a pause before all that the other worker could notice. So it treats as a
    # write what it does not know, such as DO, and also a query that moves a sequence.
    if verb not in (*_QUERY_VERBS, *_NEUTRAL_VERBS, "LOCK"):
        return WRITE
    if verb in _QUERY_VERBS and re.search(_SEQUENCE, text):
        return WRITE
    if re.search(_LOCKING, text):
        return LOCK
    return READ if verb in _QUERY_VERBS else NEUTRAL


def name_error(error: BaseException) -> str:
    """Return one of the model's names for a conflict, or else the name of its class."""
    for candidate in (error, error.__cause__):
        if (state := read_state(candidate)) in _STATES:
            return _STATES[state]
    known = (name for message, name in _MESSAGES.items() if message in str(error))
    return next(known, type(error).__name__)


def read_stack() -> tuple[Frame, ...]:
    """Return the caller's frames, innermost first, up to the function that is raced."""
    frames = (
        (frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name)
        for frame in walk_frames(sys._getframe(1))
    )
    return cut_stack(frames) + waiting.get()


class Stacks:
    """Numbers the stacks of a worker. To describe and send a deep one costs more than a query."""

    def __init__(self) -> None:
        self._numbers: dict[object, int] = {}
        self._codes: list[object] = []  # so that no other gets one of their ids
        self._lines: list[frozenset[Frame]] = []  # of each stack, by its number
        self._visited: set[frozenset[Frame]] = set()

    def read(self) -> tuple[int, tuple[Frame, ...] | None]:
        """Return the number of the caller's stack and, the first time, that of `read_stack`."""
        frames = [*walk_frames(sys._getframe(1))]
        key = waiting.get(), *map(id, map(_GET_CODE, frames)), *map(_GET_POSITION, frames)
        if (number := self._numbers.get(key)) is not None:
            return number, None
        self._codes += map(_GET_CODE, frames)
        self._lines.append(frozenset(stack := read_stack()))
        return self._numbers.setdefault(key, len(self._numbers)), stack

    def visit(self, number: int) -> bool:
        """Return whether the run has been at these lines before, in a loop or a recursion."""
        is_again = self._lines[number] in self._visited
        self._visited.add(self._lines[number])
        return is_again

    def forget_visits(self) -> None:
        self._visited.clear()


def cut_stack(frames: Iterable[Frame]) -> tuple[Frame, ...]:
    stack = []
    for frame in frames:
        if frame[0] == _WORKER_FILE:
            break
        stack.append(frame)
    return tuple(stack)


@lru_cache(1024)
def choose_place(stack: tuple[Frame, ...]) -> Frame:
    """Return the innermost frame of the best rank.

    The order is the user's code, an installed application's, the test's own line, and a library.
    """
    ranked: list[tuple[int, Frame]] = []
    for frame in stack:
        path = frame[0]
        if _is_dispatcher(path) and ranked:
            break  # beyond the view is only middleware
        if _is_client(path):
            continue
        if _is_library(path) and rank_path(path) > APPLICATION:  # such as a generic view
            ranked.append((_LIBRARY_RANK, frame))
        elif rank_path(path) <= APPLICATION and not passes_on(frame):
            is_test = rank_path(path) == USER and frame == stack[-1]
            ranked.append((_TEST_RANK if is_test else rank_path(path), frame))
    return min(ranked, key=lambda pair: pair[0], default=(0, ("", 0, "")))[1]


def choose_caller(callers: Sequence[Frame]) -> Frame:
    """Return the place among some frames of `list_callers`. They begin in a view or in a test."""
    is_of_test = any(_is_of_tests(path) for path, _, _ in callers[:1])
    beyond = () if is_of_test else (("<server>", 0, ""),)
    return choose_place((*reversed(callers), *beyond))


@lru_cache(1024)
def list_callers(stack: tuple[Frame, ...]) -> tuple[Frame, ...]:
    """Return the frames within the view or job, outermost first, but not the ORM's or Python's."""
    callers: list[Frame] = []
    for frame in stack:
        path = frame[0]
        if path.startswith(_JOB_RUNNERS) and frame[2] == "run":
            while callers and rank_path(callers[-1][0]) > APPLICATION:  # the queue's own
                callers.pop()
            break
        if _is_dispatcher(path):
            break
        if (_is_library(path) or rank_path(path) <= APPLICATION) and not _is_client(path):
            callers.append(frame)
    return tuple(reversed(callers))


@cache
def _is_dispatcher(path: str) -> bool:
    return find_installed(path).startswith(_DISPATCHERS)


@cache
def _is_client(path: str) -> bool:
    return find_installed(path).startswith(_CLIENTS)


@cache
def _is_of_tests(path: str) -> bool:
    return bool(re.search(_OF_TESTS, path))


@cache
def _is_library(path: str) -> bool:
    """Return whether it is an installed file, other than those that only carry a statement."""
    installed = find_installed(path)
    return bool(installed) and not installed.startswith((*_PLUMBING, "spanproof/"))


def passes_on(frame: Frame) -> bool:
    """Return whether this line only hands a call on to the superclass.

    A model's own `save` writes for its callers, each of which needs a fix of its own.
    """
    path, line, function = frame
    call = r"super\(.*\)\.\w+\(" + ("" if function in ("save", "delete") else r".*\*\*")
    return bool(re.search(call, linecache.getline(path, line)))


@lru_cache(1024)
def is_mocked(stack: tuple[Frame, ...]) -> bool:
    """Whether code outside the tests has called a mock or a test's function."""
    paths = [path for path, _, _ in stack]
    first = next((n for n, path in enumerate(paths) if _is_of_tests(path)), len(paths))
    callers = (path for path in paths[first:] if not _is_of_tests(path))
    return any(rank_path(path) == USER for path in callers)
