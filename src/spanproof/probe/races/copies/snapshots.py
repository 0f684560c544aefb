"""The content of stores at one moment, for replays that run after the program has moved on."""

from __future__ import annotations

import os
import pickle
import sqlite3
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

from ..model import POSTGRESQL, SQLITE, NotReplayedError, Store
from ..obstacles import check_sqlite
from ..processes import read_file, write_file
from .hosts import list_contacted, list_hosts, name_machine
from .migrating import migrate_postgres, migrate_sqlite
from .postgres_clients import ServerError
from .postgres_server import Original
from .redis import read_keys
from .shelf import Shelf
from .sqlite import read_committed_image

Identity = tuple[object, ...]
Ask = Callable[..., Any]  # as `read_uncommitted`, without the heap


def identify_store(store: Store, known: Iterable[Identity] = ()) -> Identity:
    """The same for most ways to address it. It needs no connection.

    Its settings may list several machines, or leave that to a service file. Then it is taken for
    one of those `known` that fits.
    """
    if store.system == SQLITE:
        return SQLITE, store.parameters
    given, place = store.parameters, _identify_on_machine(store)
    hosts, is_open = [given.get("host", "")], False
    if store.system == POSTGRESQL:
        hosts = [*filter(None, list_hosts(given))] or list_contacted(given)
        is_open = "service" in given or "PGSERVICE" in os.environ
    machines = [*map(name_machine, hosts)]
    fitting = (one for one in known if one[:-1] == place and (is_open or one[-1] in machines))
    return next(fitting, (*place, machines[0]))


def _identify_on_machine(store: Store) -> Identity:
    given = store.parameters
    if store.system != POSTGRESQL:
        return store.system, given.get("unix_socket_path"), given.get("port"), given["db"]
    url = urlsplit(given.get("dsn") or "")
    name = given.get("dbname") or given.get("database") or unquote(url.path[1:])
    port = given.get("port") or url.port or os.environ.get("PGPORT") or 5432
    return POSTGRESQL, str(port), name or os.environ.get("PGDATABASE") or given.get("user")


def ask_nobody(*_question: object) -> None:
    """For a program that has committed all that counts, or that cannot be asked any more."""


class Snapshots:
    """A store that cannot be read is an error only for the replays that use it."""

    def __init__(self, shelf: Shelf | None = None) -> None:
        self.shelf = shelf
        self._contents: dict[Identity, Any] = {}
        self._unread: dict[Identity, Callable[[], Any]] = {}

    def begin(self, store: Store, ask_program: Ask, *, has_uncommitted: bool = False) -> None:
        """Afterwards the program may write to it. It may change its schema only after `finish`."""
        known = [*self._contents, *self._unread]
        if (identity := identify_store(store, known)) not in known:
            begin = partial(_begin, store, ask_program, self.shelf, has_uncommitted=has_uncommitted)
            read = _attempt(begin)
            self._unread[identity] = read if callable(read) else lambda: read

    def finish(self) -> None:
        while self._unread:
            identity, read = self._unread.popitem()
            self._contents[identity] = _attempt(read)

    def find(self, store: Store) -> Any:
        """Return its content. One that the program had not used is read as it is now."""
        self.begin(store, ask_nobody)
        self.finish()
        if isinstance(content := self._contents[identify_store(store, self._contents)], Exception):
            raise content
        return content

    def save(self, path: str) -> None:
        try:
            write_file(path, pickle.dumps(self._contents))
        except OSError:  # a full disk would leave a part of it
            with suppress(OSError):
                os.unlink(path)
            raise

    def load_older(self, path: str) -> Snapshots | None:
        """Return those in the file, with the schemas of our databases, if their rows fit those."""
        older = Snapshots()
        older._contents = pickle.loads(read_file(path))  # noqa: S301 - `save` has written it
        databases = [key for key in older._list_databases() if key in self._list_databases()]
        for key in databases:
            migrated = _attempt(partial(_migrate, older._contents[key], self._contents[key]))
            if migrated is None or isinstance(migrated, Exception):
                return None
            older._contents[key] = migrated
        return older if databases else None

    def _list_databases(self) -> list[Identity]:
        return [
            key
            for key, own in self._contents.items()
            if key[0] in (SQLITE, POSTGRESQL) and own and not isinstance(own, Exception)
        ]


def _migrate(older: Any, today: Any) -> object:
    """A content is the image of an SQLite database, or PostgreSQL's facts and snapshot."""
    if isinstance(today, bytes):
        return migrate_sqlite(older, today)
    snapshot = migrate_postgres(older[1], today[1])
    return snapshot and (today[0], snapshot)


def _attempt(work: Callable[[], Any]) -> Any:
    try:
        return work()
    except (NotReplayedError, ServerError, sqlite3.Error) as error:
        return error


def _begin(store: Store, ask_program: Ask, shelf: Shelf | None, *, has_uncommitted: bool) -> Any:
    """Return its content, or a function that reads it."""
    if store.system == SQLITE:
        return _read_sqlite(store.parameters, ask_program, has_uncommitted=has_uncommitted)
    if store.system != POSTGRESQL:
        return read_keys(store)
    original = Original(store)
    try:
        read = original.begin_snapshot(ask_program if has_uncommitted else ask_nobody, shelf)
    except BaseException:
        original.close()
        raise

    def finish() -> object:
        with closing(original):
            return original.facts, read()

    return finish


def _read_sqlite(identity: str, ask_program: Ask, *, has_uncommitted: bool) -> bytes:
    if obstacle := check_sqlite():
        raise obstacle
    is_file = identity.startswith("/")
    image: bytes | None = None
    if has_uncommitted or not is_file:
        image = ask_program(SQLITE, identity)
    if image is None and not is_file:
        raise NotReplayedError("an SQLite database in memory is used only by the second request")
    try:
        return read_committed_image(identity, 0.1) if image is None else image
    except NotReplayedError:  # the program's own transaction may lock readers out
        if (image := ask_program(SQLITE, identity)) is None:
            raise
        return image
