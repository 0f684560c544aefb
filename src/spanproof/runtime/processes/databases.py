"""Finds who waits for a lock of SQLite, and which connection holds it.

The kernel shows which process has a lock, and the patches note where each transaction began.
SQLite sleeps and retries until its busy time-out expires, so such a wait always ends.
"""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import unquote, urlsplit

from spanproof.runtime import tasks
from spanproof.runtime.patching import Function, Patches
from spanproof.runtime.processes import kernel
from spanproof.runtime.processes.notes import find_place, remember
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Wait
from spanproof.runtime.standstill.parties import Party
from spanproof.vocabulary.interprocess import Holding, ProcessFact, Resource
from spanproof.vocabulary.standstill import Doing, EndsBy, Fact

_PENDING_BYTE: Final = 0x40000000  # locked by a writer that waits for the readers to leave
_STATEMENTS: Final = ("execute", "executemany", "executescript")
_RUNS: Final = f"{__name__}._wrap_statement.<locals>.run"


class _Opened(NamedTuple):
    path: str
    who: str
    place: str


_opened: Final[dict[int, _Opened]] = {}  # by id, because connections allow no weak references
_began: Final[dict[int, _Opened]] = {}


def patch_sqlite(module: Any, patches: Patches) -> None:
    """Note where each connection is opened, and where its transactions begin."""
    patches.wrap(module.Connection, "__init__", _wrap_opening)
    is_active = module.Connection.in_transaction.__get__
    for name in _STATEMENTS:
        patches.wrap(
            module.Cursor,
            name,
            partial(_wrap_statement, module.Cursor.connection.__get__, is_active),
        )
    for name in (*_STATEMENTS, "commit", "__exit__"):
        patches.wrap(module.Connection, name, partial(_wrap_statement, None, is_active))


def _wrap_statement(find: Function | None, is_active: Function, original: Function) -> Function:
    def run(self: Any, /, *args: Any, **options: Any) -> Any:
        try:
            connection = find(self) if find else self
            may_begin = not is_active(connection)
        except Exception:  # noqa: BLE001 - closed or misused: the real method says so
            may_begin = False
        try:
            return original(self, *args, **options)
        finally:  # a statement that fails leaves its transaction open
            try:
                if may_begin and is_active(connection) and (opened := _opened.get(id(connection))):
                    began = _Opened(opened.path, tasks.current().name, find_place())
                    remember(_began, id(connection), began)
            except Exception:  # noqa: BLE001, S110 - closed meanwhile
                pass

    return run


def _wrap_opening(original: Function) -> Function:
    def initialise(connection: Any, /, *args: Any, **options: Any) -> None:
        original(connection, *args, **options)
        _began.pop(id(connection), None)
        _opened.pop(id(connection), None)
        with suppress(KeyError, OSError, TypeError, ValueError):
            path = os.fsdecode(args[0] if args else options["database"])
            if path.startswith("file:"):
                path = unquote(urlsplit(path).path)
            if path not in ("", ":memory:"):
                path = os.path.abspath(path)  # noqa: PTH100 - `resolve` would read the disk
                remember(_opened, id(connection), _Opened(path, tasks.current().name, find_place()))

    return initialise


def is_in_statement(party: Party) -> bool:
    return frames.called(party.stack[0]) == _RUNS


class Databases:
    """The connections of this process at one moment. Read all waits before the holds."""

    def __init__(self) -> None:
        self._module: Any = sys.modules.get("_sqlite3")
        self._waiting: set[int] = set()

    def read_wait(self, party: Party) -> Wait | None:
        """Interpret a function in C that sleeps."""
        if not is_in_statement(party):
            return None
        key = id(frames.read_variables(party.stack[0])["connection"])
        path = _opened[key].path
        file, has_log = _find_locked_file(path)
        locks = () if has_log else self._locks.get(file, ())
        commits = any(lock.is_exclusive and lock.start == _PENDING_BYTE for lock in locks)
        self._waiting.add(key)
        need = (Resource.FILE if commits else Resource.FILE_WRITE).of(file)
        return Wait(Doing.DATABASE, EndsBy.TIME, Path(path).name, needs=[need])

    def list_holds(self) -> Iterator[Fact]:
        """Attribute the locks that the kernel shows to the connections that can have them."""
        for path in sorted({opened.path for opened in _opened.copy().values()}):
            file, has_log = _find_locked_file(path)
            locks = self._locks.get(file, ())
            writes = any(lock.is_exclusive for lock in locks)
            if not writes and (has_log or not locks):
                continue
            others = [one for one in self._connections if one[0].path == path]
            active = [opened for opened, in_transaction in others if in_transaction]
            how = Holding.TRANSACTION if active else Holding.CONNECTED
            for opened in active or [opened for opened, _ in others]:
                fact = Fact(
                    ProcessFact.HOLDS, tasks.after_fork(opened.who), how.value, opened.place
                )
                yield fact._replace(object=Resource.FILE.of(file))
                if writes and active:
                    yield fact._replace(object=Resource.FILE_WRITE.of(file))

    @cached_property
    def _locks(self) -> dict[str, list[kernel.FileLock]]:
        found: dict[str, list[kernel.FileLock]] = {}
        for fd in kernel.list_numbers("self/fd"):
            for lock in kernel.parse_locks(kernel.read(f"self/fdinfo/{fd}")):
                found.setdefault(kernel.identify_file(fd), []).append(lock)
        return found

    @cached_property
    def _connections(self) -> list[tuple[_Opened, bool]]:
        """Those that are open and do not wait, and whether each is in a transaction."""
        cls, found = self._module.Connection, []
        for one in gc.get_referrers(cls, *cls.__subclasses__()):
            if issubclass(type(one), cls) and id(one) not in self._waiting:
                with suppress(KeyError, self._module.Error):  # not observed, or closed
                    is_active = cls.in_transaction.__get__(one)
                    began = _began.get(id(one)) if is_active else None
                    found.append((began or _opened[id(one)], is_active))
        return found


def _find_locked_file(path: str) -> tuple[str, bool]:
    """With a write-ahead log, the locks are on its index. Also return whether there is one."""
    index = kernel.identify_file(f"{os.path.realpath(path)}-shm")
    return index or kernel.identify_file(path), bool(index)
