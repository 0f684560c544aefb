"""All copies of one replay."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from ..model import POSTGRESQL, SQLITE, Change
from .base import Copy, Route
from .folder import make_folder, remove_tree
from .postgres import Original, PostgresCopy
from .redis import RedisCopy
from .sqlite import SqliteCopy, read_committed_image


class Copies:
    """`cleanup` removes them. Workers may write in `scratch`, which each run finds empty."""

    def __init__(self, cleanup: ExitStack, ask_program: Callable[..., Any]) -> None:
        self._cleanup, self._ask_program = cleanup, ask_program
        self.folder = cleanup.enter_context(make_folder())
        self.scratch = f"{self.folder}/run"
        self._copies: dict[object, Copy] = {}  # by the identity of the original
        self._routes: dict[str, Route] = {}  # by what a worker has asked for
        self._key_offset = 0

    def find_route(self, system: str, driver: str, parameters: Any) -> Route:
        """Copy the database that these parameters lead to, unless that is done already."""
        if (request := repr((system, driver, parameters))) not in self._routes:
            self._routes[request] = self._open(system, driver, parameters).route
        return self._routes[request]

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

    def _open(self, system: str, driver: str, parameters: Any) -> Copy:
        path = f"{self.folder}/{len(self._copies)}"
        identity: object
        if system == POSTGRESQL:
            original = Original(driver, parameters)
            identity = original.identity
        elif system == SQLITE:
            identity = parameters
        else:
            identity = parameters.get("unix_socket_path"), parameters.get("port"), parameters["db"]
        if copy := self._copies.get(identity):
            return copy
        if system == POSTGRESQL:
            snapshot = original.take_snapshot(self._ask_program)
            self._cleanup.callback(original.drop_copy)
            copy = PostgresCopy(original, snapshot)
        elif system == SQLITE:
            image = self._ask_program(SQLITE, parameters)
            name = parameters if parameters.startswith("/") else "in memory"
            copy = SqliteCopy(name, read_committed_image(name) if image is None else image, path)
        else:
            copy = RedisCopy(driver, parameters, path, self._cleanup)
        copy.restore(self._key_offset)
        return self._copies.setdefault(identity, copy)
