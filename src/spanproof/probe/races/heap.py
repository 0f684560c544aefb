"""Finds the program's connections, pools and locks, which were made before any hook of ours."""

from __future__ import annotations

import gc
import sys
from collections import defaultdict
from itertools import compress
from operator import not_
from types import BuiltinFunctionType, CellType, FunctionType, MethodType
from typing import Any, Final
from weakref import ref

# Most objects are of these classes, which nobody looks for.
_PLAIN: Final = frozenset(
    map(id, (dict, list, set, tuple, ref, BuiltinFunctionType, CellType, FunctionType, MethodType))
)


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
        self._objects = objects
        is_plain = map(_PLAIN.__contains__, map(id, map(type, objects)))
        for one in compress(objects, map(not_, is_plain)):
            self._by_class[id(type(one))].append(one)

    def find(self, module: str, name: str) -> list[Any]:
        """Return the instances of a class and its subclasses; none if it is not imported."""
        base = getattr(sys.modules.get(module), name, None)
        classes = [base] if isinstance(base, type) else []
        for kind in classes:
            classes.extend(type.__subclasses__(kind))
        keys = dict.fromkeys(map(id, classes))
        return [one for key in keys for one in self._by_class.get(key, ())]

    def clear(self) -> None:
        self._by_class, self._objects = {}, []


def _list_reachable(roots: list[Any]) -> list[Any]:
    found: dict[int, Any] = {}
    while roots:
        new = {id(one): one for one in filter(gc.is_tracked, roots) if id(one) not in found}
        found.update(new)
        roots = gc.get_referents(*new.values())
    return list(found.values())
