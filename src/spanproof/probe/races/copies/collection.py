"""All copies of one replay."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from ..model import POSTGRESQL, SQLITE, Change, Row, Store
from .base import Copy, Route
from .folder import make_folder, remove_tree
from .postgres import PostgresCopy
from .postgres_server import Original
from .redis import RedisCopy, read_keys
from .snapshots import Snapshots, identify_store
from .sqlite import SqliteCopy, read_committed_image


class Copies:
    """`cleanup` removes them. Workers may write in `scratch`, which each run finds empty.

    Without `snapshots`, the program waits, and its data are read when a worker first needs them.
    """

    def __init__(
        self, cleanup: ExitStack, ask_program: Callable[..., Any], snapshots: Snapshots | None
    ) -> None:
        self._cleanup, self._ask_program, self._snapshots = cleanup, ask_program, snapshots
        self.folder = cleanup.enter_context(make_folder())
        self.scratch = f"{self.folder}/run"
        self._copies: dict[object, Copy] = {}  # by the identity of the original
        self._requested: dict[str, Copy] = {}  # by what a worker has asked for
        self._key_offset = 0

    def find_route(self, store: Store) -> Route:
        """Copy it, unless that is done already."""
        if (request := repr(store)) not in self._requested:
            self._requested[request] = self._open(store)
        return self._requested[request].route

    def use_own_roles(self) -> None:
        for copy in self._copies.values():
            copy.use_own_role()

    def list_rows(self, table: str) -> list[Row]:
        return [row for copy in self._copies.values() for row in copy.list_rows(table)]

    def keep(self) -> None:
        for copy in self._copies.values():
            copy.keep()

    def restore(self, key_offset: int) -> None:
        remove_tree(self.scratch)
        os.makedirs(f"{self.scratch}/temporary")
        self._key_offset = key_offset
        for copy in self._copies.values():
            copy.restore(key_offset)

    def read_changes(self) -> tuple[Change, ...]:
        return tuple(change for copy in self._copies.values() for change in copy.read_changes())

    def is_blocking(self, worker: int) -> bool:
        return any(copy.is_blocking(worker) for copy in self._copies.values())

    def is_connected(self, worker: int) -> bool:
        return any(copy.is_connected(worker) for copy in self._copies.values())

    def _open(self, store: Store) -> Copy:
        path, content = f"{self.folder}/{len(self._copies)}", None
        if self._snapshots is not None:
            content = self._snapshots.find(store)
        identity: object = identify_store(store)
        if store.system == POSTGRESQL:
            facts, content = content or (None, None)
            original = Original(store, facts)
            identity = original.identity
        if copy := self._copies.get(identity):
            return copy
        if store.system == POSTGRESQL:
            snapshot = content or original.begin_snapshot(self._ask_program)()
            self._cleanup.callback(original.drop_copy)
            copy = PostgresCopy(original, snapshot)
        elif store.system == SQLITE:
            name = store.parameters if store.parameters.startswith("/") else "in memory"
            image = self._ask_program(SQLITE, store.parameters) if content is None else content
            copy = SqliteCopy(name, read_committed_image(name) if image is None else image, path)
        else:
            keys = read_keys(store) if content is None else content
            copy = RedisCopy(store, keys, path, self._cleanup)
        copy.restore(self._key_offset)
        return self._copies.setdefault(identity, copy)
