"""Runs one operation on a watched container, and records what it reads and changes."""

from __future__ import annotations

import operator
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from functools import partial
from types import FunctionType, MethodType
from typing import Any, Final

from spanproof.runtime import tasks
from spanproof.runtime.items.contents import EVERY_KEY, VALUES, Contents
from spanproof.runtime.items.values import is_container
from spanproof.runtime.memory import READ, WRITE
from spanproof.runtime.tracebacks import transparent, transparent_methods
from spanproof.vocabulary.items import SIZE

VIEWS: Final = frozenset({"keys", "values", "items", "elements"})  # these read nothing yet
READERS: Final = frozenset(
    {"copy", "count", "index", "most_common", "total", "isdisjoint", "issubset", "issuperset"}
    | {"union", "intersection", "difference", "symmetric_difference"}
)
INSERTERS: Final = frozenset({"append", "appendleft", "insert", "add", "setdefault"})
MERGERS: Final = frozenset(
    {"extend", "extendleft", "update", "subtract"}
    | {"difference_update", "intersection_update", "symmetric_difference_update"}
)
_REMOVERS: Final = frozenset({"pop", "popleft", "popitem", "remove", "discard", "clear"})
_MOVERS: Final = frozenset({"sort", "reverse", "rotate", "move_to_end"})
METHODS: Final = READERS | INSERTERS | MERGERS | _REMOVERS | _MOVERS | {"get"}


@transparent_methods
class Operand:
    """Stands in for the container within one expression, so the program never gets hold of it."""

    def __init__(self, container: Any, contents: Contents) -> None:
        self._container, self._contents = container, contents
        self._is_sequence = self._is(list | deque)

    def _is(self, cls: Any) -> bool:
        return issubclass(type(self._container), cls)

    def _run(self, function: Callable[..., Any], *args: Any) -> Any:
        return self._contents.run(self._container, partial(function, self._container, *args))

    def __contains__(self, key: object) -> bool:
        if self._is_sequence:
            self._contents.read(SIZE, VALUES)
        else:
            self._look_up(key)
        return key in self._container

    def __getitem__(self, key: Any) -> Any:
        if self._is_sequence:
            self._use_index(key, READ)
            return self._container[key]
        self._look_up(key)
        if is_new := self._is(defaultdict) and self._has(key) is False:
            self._add_or_remove(key)
        value = self._run(operator.getitem, key)
        self._contents.check_values([value], are_new=is_new)
        return value

    def __setitem__(self, key: Any, value: Any) -> None:
        if self._is_sequence:
            self._use_index(key, WRITE)
        else:
            self._store(key)
        if type(key) is not slice:
            self._contents.check_values([value] if self._is_sequence else [key, value])
        self._run(operator.setitem, key, value)
        if type(key) is slice:
            self._contents.check_all(self._container)

    def __delitem__(self, key: Any) -> None:
        if self._is_sequence:
            self._contents.change(SIZE, EVERY_KEY)
        else:
            self._add_or_remove(key)
        self._run(operator.delitem, key)

    def __getattr__(self, name: str) -> Any:
        return partial(self._call, name, getattr(self._container, name))

    @transparent
    def _call(self, name: str, method: Callable[..., Any], /, *args: Any, **options: Any) -> Any:
        contents, action = self._contents, partial(method, *args, **options)
        if name == "sort" and issubclass(type(options.get("key")), FunctionType | MethodType):
            contents.read(SIZE)  # other threads run between the calls of the key
        if name not in MERGERS:
            self._record_call(name, args)
        elif options or not self._record_merge(name, args):
            try:
                return contents.run(self._container, action)
            finally:  # only now: a generator among the arguments may wait for other threads
                if self._is(Counter):  # it adds to the counts
                    contents.read(SIZE, VALUES)
                contents.change(SIZE, *(() if name == "extend" else (EVERY_KEY,)))
                contents.check_all(self._container)
        return contents.run(self._container, action)

    def _record_call(self, name: str, args: tuple[Any, ...]) -> None:
        if name in INSERTERS:
            self._contents.check_values(args)
        if name in READERS:
            self._contents.read(SIZE, VALUES)
        elif name in ("append", "move_to_end"):  # every item keeps its key or index
            self._contents.change(SIZE)
        elif self._is_sequence or not args or name == "popitem":
            self._contents.change(SIZE, EVERY_KEY)
        elif name == "get":
            self._look_up(args[0])
        else:
            self._add_or_remove(args[0], resizes=self._has(args[0]) is not (name in INSERTERS))

    def _record_merge(self, name: str, args: tuple[Any, ...]) -> bool:
        """Record it item by item, and return True, if the new items can be listed beforehand."""
        if name not in ("extend", "update", "subtract") or len(args) != 1:
            return False
        source, needs_pairs = args[0], self._is(dict) and not self._is(Counter)
        is_dict = any(type(source) is cls for cls in (dict, Counter, defaultdict))
        is_flat = any(type(source) is cls for cls in (list, tuple, set, str, range))
        if not (is_dict or (is_flat and not needs_pairs)):
            return False
        items = list(source)
        self._contents.check_values([*items, *(source.values() if is_dict else ())])
        if self._is_sequence:
            self._contents.change(SIZE)
        else:
            for key in items:
                if self._is(set):
                    self._record_call("add", (key,))
                else:
                    self._store(key)
        return True

    def _has(self, key: object) -> bool | None:
        """Return None if asking might run the program's `__hash__` or `__eq__`."""
        can_ask = self._contents.find_key(key) and self._contents.knows_keys
        return key in self._container if can_ask else None

    def _look_up(self, key: object) -> None:
        if found := self._contents.find_key(key):
            presence, value = found
            value.record(READ)
            self._contents.read(presence)
        self._contents.read(EVERY_KEY)

    def _store(self, key: object) -> None:
        if found := self._contents.find_key(key):
            found[1].record(WRITE)
        self._contents.change(SIZE if self._has(key) is False else VALUES)

    def _add_or_remove(self, key: object, *, resizes: bool = True) -> None:
        if resizes:
            found = self._contents.find_key(key)
            self._contents.change(SIZE, *(found[:1] if found else ()))

    def _use_index(self, index: Any, op: str) -> None:
        contents = self._contents
        if type(index) is slice and op == READ:
            contents.read(SIZE, VALUES)
        elif type(index) is slice:
            contents.change(SIZE, EVERY_KEY)
        elif type(index) is not int and type(index) is not bool:
            contents.note_gap("its index is no int")
        else:
            size = len(self._container)
            if found := contents.find_key(index + size if index < 0 else index):
                found[1].record(op)
            contents.read(EVERY_KEY if 0 <= index < size else SIZE)
            if op == WRITE:
                contents.change(VALUES)


@transparent_methods
class Target(Operand):
    """The operand of an assignment. Only `x[key] += …` reads it, and changes that item in place."""

    def __init__(
        self, container: Any, contents: Contents, augment: Callable[[object], Contents | None]
    ) -> None:
        super().__init__(container, contents)
        self._augment = augment
        self._inner: Contents | None = None

    def __getitem__(self, key: Any) -> Any:
        item = super().__getitem__(key)
        self._inner = self._augment(item)
        return item

    def __setitem__(self, key: Any, value: Any) -> None:
        super().__setitem__(key, value)
        if self._inner and is_container(value):
            self._inner.check_all(value)


@transparent_methods
class Loop:
    """The iterator of a `for`. Each step reads the containers, perhaps under other locks."""

    def __init__(self, iterable: Any, reads: list[tuple[Contents, tuple[str, ...]]]) -> None:
        self._iterator, self._reads = iter(iterable), reads
        self._resizes = [contents.last_resize for contents, _aspects in reads]
        self._recorded_at = ("", 0)

    def __iter__(self) -> Loop:
        return self

    def __next__(self) -> Any:
        task = tasks.current()
        is_repeat = self._recorded_at == (task.name, task.n_steps)
        for (contents, aspects), before in zip(self._reads, self._resizes, strict=True):
            if not is_repeat:
                contents.read(*aspects)
            # An await or a released lock orders the steps and the change, yet the loop is broken.
            if contents.last_resize != before and contents.last_resize[0] != task.name:
                contents.note_gap("another thread or task changed it during the loop")
        self._recorded_at = task.name, task.n_steps
        return next(self._iterator)
