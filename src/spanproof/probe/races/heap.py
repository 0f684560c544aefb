"""Finds the program's connections, pools and locks, which were made before any hook of ours."""

from __future__ import annotations

import gc
import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any, Final

from .addresses import find_objects

# What the hooks look for in a server. A test's objects are of many more classes.
_OF_SERVERS: Final = {
    "_thread": ("LockType", "RLock"),
    "asyncio": ("Lock", "SelectorEventLoop", "Semaphore"),
    "concurrent.futures.thread": ("ThreadPoolExecutor",),
    "django.db.backends.base.base": ("BaseDatabaseWrapper",),
    "logging": ("StreamHandler",),
    "sqlalchemy.engine": ("Connection", "Engine"),
    "sqlalchemy.ext.asyncio": ("AsyncSession",),
    "sqlalchemy.orm": ("Mapper", "Session"),
    "threading": ("Semaphore",),
    **{
        f"{library}{part}.connection": ("Connection", "UnixDomainSocketConnection")
        for library in ("redis", "valkey")
        for part in ("", ".asyncio")
    },
}

Remember = Callable[[str, Callable[[], Any]], Any]
"""Returns what the first fork of a server has got from the function, for a name."""


class Heap:
    """All objects at one moment, or only those that are given.

    It also keeps them alive. So a fork finalises none of them, which could end a session of the
    program's or remove its temporary folder.
    """

    def __init__(self, objects: list[Any] | None = None) -> None:
        if objects is None:
            objects = gc.get_objects()
            if not any(one is sys.modules for one in objects):  # the program has called `gc.freeze`
                objects = _list_reachable([sys.modules, *objects])
        self._by_class: dict[int, list[Any]] = defaultdict(list)  # by id: a class may hash itself
        for one in objects:
            self._by_class[id(type(one))].append(one)

    @classmethod
    def of_server(cls, remember: Remember) -> Heap:
        """Only for a fork. It counts no references to other objects, and so copies none of them.

        It keeps alive what `detach` may take from these: their attributes, and a session's objects.
        """
        gc.unfreeze()
        names = [(module, name) for module in _OF_SERVERS for name in _OF_SERVERS[module]]
        classes = {id(kind): kind for pair in names for kind in _list_classes(*pair)}
        found = _recall_instances(classes, remember)
        owners = [*found]
        for session in cls(found).find("sqlalchemy.orm", "Session"):
            owners += getattr(session, "identity_map", {}).values()
        return cls([*found, *(vars(one).copy() for one in owners if hasattr(one, "__dict__"))])

    def find(self, module: str, name: str) -> list[Any]:
        """Return the instances of a class and its subclasses; none if it is not imported."""
        keys = dict.fromkeys(map(id, _list_classes(module, name)))
        return [one for key in keys for one in self._by_class.get(key, ())]

    def clear(self) -> None:
        self._by_class.clear()


def _recall_instances(classes: dict[int, type], remember: Remember) -> list[Any]:
    """Return their instances, if possible without a search. The classes are given by their ids.

    An instance is one more reference to its class. So two forks in which the classes have the same
    numbers of references have equally many instances. Most are at the same addresses, and those
    that a fork makes anew, such as the locks of `threading`, are among its youngest objects.
    """
    counts = {key: sys.getrefcount(kind) for key, kind in classes.items()}

    def count_unused() -> dict[int, int]:
        used = {id(type(one)) for one in _list_instances(classes)}
        return {key: count for key, count in counts.items() if key not in used}

    def search() -> list[Any]:
        """It takes longer with each class, and most have no instance."""
        unused = remember("classes", count_unused)
        return _list_instances({k: classes[k] for k in classes if counts[k] != unused.get(k)})

    known = remember(f"instances {counts}", lambda: {id(one): id(type(one)) for one in search()})
    young = (one for one in gc.get_objects(0) if id(type(one)) in classes)
    found = [*{id(one): one for one in (*find_objects(known), *young)}.values()]
    is_complete = Counter(id(type(one)) for one in found) == Counter(known.values())
    return found if is_complete else search()


def _list_instances(classes: dict[int, type]) -> list[Any]:
    """The classes are given by their ids."""
    return [one for one in gc.get_referrers(*classes.values()) if id(type(one)) in classes]


def _list_classes(module: str, name: str) -> list[type]:
    base = getattr(sys.modules.get(module), name, None)
    classes = [base] if isinstance(base, type) else []
    for kind in classes:
        classes.extend(type.__subclasses__(kind))
    return classes


def _list_reachable(roots: list[Any]) -> list[Any]:
    found: dict[int, Any] = {}
    while roots:
        new = {id(one): one for one in filter(gc.is_tracked, roots) if id(one) not in found}
        found.update(new)
        roots = gc.get_referents(*new.values())
    return list(found.values())
