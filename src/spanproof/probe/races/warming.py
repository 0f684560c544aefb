"""Saves later workers the time that the first ones spent on imports, patterns and logins.

Only well-known libraries are imported, since the supervisor is not confined.
"""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from importlib import import_module
from typing import NamedTuple

from ..files import APPLICATION
from ..places import rank_path
from .heap import Heap


class Loaded(NamedTuple):
    """Names of modules, and regular expressions with their flags."""

    modules: list[str]
    patterns: list[tuple[str, int]]

    @classmethod
    def begin(cls) -> Loaded:
        """Return as much of what is there now as `list_later` needs."""
        return cls([next(reversed(sys.modules))], _list_patterns())

    def list_later(self) -> Loaded:
        """Return what has come since `begin`. Older patterns would push it out of the cache."""
        modules, known = [], set(self.patterns)
        for name, module in reversed(sys.modules.copy().items()):
            if name in self.modules:
                break
            path = vars(module).get("__file__") if type(module) is type(sys) else None
            if path and rank_path(path) > APPLICATION:
                modules.append(name)
        return Loaded(modules, [pattern for pattern in _list_patterns() if pattern not in known])

    def load(self) -> None:
        for name in self.modules:
            with suppress(Exception):
                import_module(name)
        for pattern in self.patterns:
            with suppress(Exception):  # a warning may be an error
                re.compile(*pattern)


def connect_early(heap: Heap, connections: set[int]) -> None:
    """Both workers can log in to PostgreSQL at once, while neither may run yet.

    `connections` has the ids of the connections and engines that earlier workers have used.
    """
    for wrapper in heap.find("django.db.backends.base.base", "BaseDatabaseWrapper"):
        if id(wrapper) in connections:
            wrapper.ensure_connection()
    for engine in heap.find("sqlalchemy.engine", "Engine"):
        if id(engine) in connections:
            engine.raw_connection().close()


def _list_patterns() -> list[tuple[str, int]]:
    return [key[1:] for key in [*vars(re)["_cache"]] if key[0] is str]
