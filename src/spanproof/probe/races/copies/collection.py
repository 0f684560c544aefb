"""All copies of one replay."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from ..indexes import Cure
from ..model import CACHE, POSTGRESQL, SQLITE, Change, Store
from .base import Copy, Route
from .folder import make_folder, remove_tree
from .local_caches import LocalCaches
from .postgres import PostgresCopy
from .postgres_clients import ServerError
from .postgres_server import EmptyCopy, Original
from .postgres_snapshot import Snapshot
from .redis import RedisCopy, read_keys
from .snapshots import Snapshots, identify_store
from .sqlite import SqliteCopy, read_committed_image


class Copies:
    """`cleanup` removes them. Workers may write in `scratch`, which each run finds empty.

    Without `snapshots`, the program waits, and its data are read when a worker first needs them.
    A copy of PostgreSQL goes to their shelf at the end, if `is_settled` says that no run was cut
    short, whose statements could still be at work.
    """

    def __init__(
        self, cleanup: ExitStack, ask_program: Callable[..., Any], snapshots: Snapshots | None
    ) -> None:
        self._cleanup, self._ask_program, self._snapshots = cleanup, ask_program, snapshots
        self.folder = cleanup.enter_context(make_folder())
        self.scratch = f"{self.folder}/run"
        # By the identity of the original.
        self._copies: dict[object, Copy] = {CACHE: LocalCaches(self.scratch)}
        self._requested: dict[str, Copy] = {}  # by what a worker has asked for
        self._key_offset, self.is_settled = 0, False
        self._shelf = snapshots.shelf if snapshots else None

    def find_route(self, store: Store) -> Route:
        """Copy it, unless that is done already."""
        if (request := repr(store)) not in self._requested:
            self._requested[request] = self._open(store)
        return self._requested[request].route

    def use_own_roles(self) -> None:
        for copy in self._copies.values():
            copy.use_own_role()

    def add_indexes(self, table: str, cure: Cure) -> bool:
        """Return whether a database has got them. Several may have such a table."""
        added = [copy.add_indexes(table, cure) for copy in self._copies.values()]
        return any(added)

    def drop_indexes(self) -> None:
        for copy in self._copies.values():
            copy.drop_indexes()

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

    def read_changed_keys(self) -> tuple[Change, ...]:
        return tuple(one for copy in self._copies.values() for one in copy.read_changed_keys())

    def is_blocking(self, worker: int) -> bool:
        return any(copy.is_blocking(worker) for copy in self._copies.values())

    def is_connected(self, worker: int) -> bool:
        return any(copy.is_connected(worker) for copy in self._copies.values())

    def has_locks(self, worker: int) -> bool:
        return any(copy.has_locks(worker) for copy in self._copies.values())

    def _open(self, store: Store) -> Copy:
        path, original = f"{self.folder}/{len(self._copies)}", None
        content: Any = None if self._snapshots is None else self._snapshots.find(store)
        identity: object = identify_store(store)
        if store.system == POSTGRESQL:
            original = None if content else Original(store, shelf=self._shelf)
            identity = _identify_server(original.facts if original else content[0])
        if copy := self._copies.get(identity):
            return copy
        if original:
            snapshot = original.begin_snapshot(self._ask_program)()
            self._cleanup.callback(original.drop_copy)
            copy = PostgresCopy(original, original.create_copy(snapshot), snapshot)
        elif store.system == POSTGRESQL:
            copy = self._open_shared(store, *content)
        elif store.system == SQLITE:
            name = store.parameters if store.parameters.startswith("/") else "in memory"
            image = self._ask_program(SQLITE, store.parameters) if content is None else content
            copy = SqliteCopy(name, read_committed_image(name) if image is None else image, path)
        else:
            keys = read_keys(store) if content is None else content
            copy = RedisCopy(store, keys, path, self._cleanup)
        copy.restore(self._key_offset)
        return self._copies.setdefault(identity, copy)

    def _open_shared(self, store: Store, facts: dict[str, Any], snapshot: Snapshot) -> PostgresCopy:
        """Take a copy with the same schema from the shelf, or else make one."""
        # TRUNCATE changes the version, so that counts only where the statements are not known.
        version = snapshot.version if snapshot.obstacle else ""
        schema = snapshot._replace(version=version, rows=[], sequences=[])
        key = _identify_server(facts), facts["user"], facts["settings"], schema
        taken = self._take_offer(key, store, facts, snapshot)
        original, empty = taken or (Original(store, facts, shelf=self._shelf), None)
        copy = None  # if its making fails, the database is dropped
        self._cleanup.callback(lambda: self._give_up(key, original, copy))
        copy = PostgresCopy(original, empty or original.create_copy(snapshot), snapshot)
        return copy

    def _take_offer(
        self, key: object, store: Store, facts: dict[str, Any], snapshot: Snapshot
    ) -> tuple[Original, EmptyCopy] | None:
        for offer, take in self._shelf.list_offers(key) if self._shelf else ():
            original = Original(store, facts, offer, self._shelf)  # before its owner's session ends
            if take():
                try:
                    return original, original.resume_copy(offer, snapshot)
                except ServerError:  # the user may have dropped it
                    original.drop_copy()
            original.close()
        return None

    def _give_up(self, key: object, original: Original, copy: PostgresCopy | None) -> None:
        with suppress(ServerError):
            empty = copy.leave() if copy and self._shelf and self.is_settled else None
            if self._shelf and empty and (offer := original.make_offer(empty)):
                return self._shelf.offer(key, offer, original.drop_copy)
        return original.drop_copy()


def _identify_server(facts: dict[str, Any]) -> object:
    """Return what is the same for one database, however its server was addressed."""
    return facts["started"], facts["datname"]
