"""The functions that rewritten code calls with its operands.

Each returns its first argument unless that is a watched container. All other operations therefore
still run in the program's own frame. Each hook first tests `self._entries`, which is empty while
Python tears down this module's globals.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any, Final

from spanproof.runtime.items.callees import Effect, classify
from spanproof.runtime.items.classes import Classes
from spanproof.runtime.items.contents import EVERY_KEY, VALUES, Contents
from spanproof.runtime.items.operations import METHODS, READERS, VIEWS, Loop, Operand, Target
from spanproof.runtime.items.values import SCALARS, follow, name_class, read_fields
from spanproof.runtime.items.watchlist import LAZY, NESTING, Found, Watchlist
from spanproof.runtime.places import MACHINERY, rank_of
from spanproof.vocabulary.items import ITS_ATTRIBUTE, PASSED_TO, SIZE

Path = tuple[str, ...]

_WITHIN: Final = LAZY | NESTING
_KEYS: Final[type] = type({}.keys())
_SETTINGS: Final = VIEWS | {"__class__", "maxlen", "default_factory"}
_USE_ITEMS: Final = ("map", "filter", "chain", "sorted", "min", "max", "sum")
_READ_FIELDS: Final = ("dump", "dumps", "deepcopy")  # from `__dict__`, past our descriptors


class Hooks:
    """One object for each process. It is a constant of the rewritten code."""

    def __init__(self, watchlist: Watchlist | None = None, classes: Classes | None = None) -> None:
        self.watchlist = watchlist or Watchlist()
        self.classes = classes or Classes((), self.watchlist)
        self.on_import: list[Callable[[], None]] = []
        self.on_load: list[Callable[[str], None]] = []  # these get an imported module's path
        self._entries, self._find = self.watchlist.entries, self.watchlist.find

    def __reduce__(self) -> tuple[type, tuple[()]]:
        return Hooks, ()  # code that is pickled by value watches nothing

    def index(self, value: Any, changes: bool) -> Any:
        """`value[key]`"""
        if self._entries and (id(value) in self._entries or id(type(value)) in LAZY):
            if contents := self.watchlist.get(value, changes=changes):
                if changes:
                    return Target(value, contents, self._change_in_place)
                return Operand(value, contents)
            self._lose(self._find(value), "it is used through a view")
        return value

    def search(self, value: Any) -> Any:
        """`key in value`"""
        for one in self._find(value) if self._entries else ():
            if one.container is value or type(value) is _KEYS:
                return Operand(one.container, one.contents)
            one.contents.read(*one.iterated)
        return value

    def call(self, value: Any, name: str) -> Any:
        """`value.name(…)`"""
        if self._entries and (id(value) in self._entries or id(type(value)) in LAZY):
            changes = name not in READERS and name != "get"
            if name in METHODS and (contents := self.watchlist.get(value, changes=changes)):
                return Operand(value, contents)
            return self.refer(value, name)
        return value

    def refer(self, value: Any, name: str) -> Any:
        """`value.name`, which may be a method that anybody can call later."""
        if self._entries and (found := self._find(value)) and name not in _SETTINGS:
            effect, _name = classify(follow(value, [name]), self.watchlist.files)
            if effect is not Effect.WATCHED:
                self._lose(found, f"{ITS_ATTRIBUTE}{name} cannot be followed")
        return value

    def iterate(self, value: Any) -> Any:
        """`for item in value`"""
        if self._entries and (found := self._find(value)):
            return Loop(value, [(one.contents, one.iterated) for one in found])
        return value

    def test(self, value: Any) -> Any:
        """`if value`"""
        for one in self._find(value) if self._entries else ():
            one.contents.read(SIZE)
        return value

    def unpack(self, value: Any) -> Any:
        """`*value`"""
        for one in self._find(value) if self._entries else ():
            one.contents.read(*one.iterated)
        return value

    def read(self, value: Any, is_deep: bool = False) -> Any:
        """`value + other` and `**value`; `is_deep` for `value == other` and `f"{value}"`."""
        if self._entries and (id(value) in self._entries or id(type(value)) in _WITHIN):
            for one in self.watchlist.find_nested(value) if is_deep else self._find(value):
                one.contents.read(SIZE, VALUES)
        return value

    def augment(self, value: Any, root: Any, path: Path) -> Any:
        """`root.path += value`"""
        if not self._entries:
            return value
        if contents := self._change_in_place(follow(root, path)):
            if id(type(value)) in NESTING or type(value) is set:
                contents.check_all(value)
            else:
                contents.lose_track("an operator adds unknown items to it")
        return self.read(value)

    def _change_in_place(self, value: object) -> Contents | None:
        if contents := self.watchlist.get(value, changes=True):
            contents.knows_state = False
            contents.change(SIZE, EVERY_KEY)
        return contents

    def give(self, value: Any, root: Any, path: Path, *target: Any) -> Any:
        """`root.path(value)`. `target` is the root and path of a function among the arguments."""
        if not self._entries or id(type(value)) in SCALARS:
            return value
        within = self._find(value, 0, _WITHIN)
        if not (within or self.classes.is_owner(value)):
            return value
        effect, name = classify(follow(root, path), self.watchlist.files)
        if effect is Effect.FORWARDS:
            effect, name = classify(follow(*target) if target else None, self.watchlist.files)
            effect = effect if effect is Effect.WATCHED else Effect.UNKNOWN
        elif name in METHODS and path and issubclass(type(follow(root, path[:-1])), type):
            effect = effect if effect is Effect.WATCHED else Effect.UNKNOWN  # `dict.update(value)`
        if effect is Effect.UNKNOWN:
            callee = f"{name or path[-1]}()" if name or path else "a function"
            self._lose(within, f"{PASSED_TO}{callee}")
        elif effect is Effect.SERIALISES:
            self.read(read_fields(value) if name in _READ_FIELDS and not within else value, True)
        else:
            self._apply(effect, value)
            if effect is not Effect.WATCHED and name in _USE_ITEMS:
                self._give_items(value, name, follow(*target) if target else None)
        return value

    def _give_items(self, value: Any, name: str, function: object) -> None:
        """`map(function, value)` and the like, whose items may be containers."""
        outer = self._find(value)
        effect, _name = classify(function, self.watchlist.files)
        if effect is not Effect.WATCHED and all(VALUES in one.iterated for one in outer):
            inner = self.watchlist.find_nested(value)[len(outer) :]
            self._lose(inner, f"{PASSED_TO}{name}()")

    def store(self, value: Any, root: Any, path: Path) -> Any:
        """`root.path.name = value`, where a library may find it."""
        if self._entries and (found := self._find(value, 0, _WITHIN)):
            owner = follow(root, path)
            if type(owner) is not ModuleType:
                cls = owner if issubclass(type(owner), type) else type(owner)
                owner = sys.modules.get(name_class(cls).rpartition(".")[0])
            file = read_fields(owner).get("__file__")
            if file and file not in self.watchlist.files:
                self._lose(found, "it is stored in an object of a library")
        return value

    def spread(self, values: Any, *callee: Any) -> Any:
        """`function(*values)` and `function(**values)`"""
        if self._entries and id(type(values)) in NESTING and id(values) not in self._entries:
            for value in list(values.values() if type(values) is dict else values):
                self.give(value, *callee)
        return values

    def _apply(self, effect: Effect, value: Any) -> None:
        for one in self._find(value):
            if effect is Effect.MEASURES:
                one.contents.read(SIZE)
            elif effect is Effect.ITERATES:
                one.contents.read(*one.iterated)
            elif effect is Effect.COPIES:
                one.contents.read(SIZE, VALUES)
            elif effect is Effect.CHANGES:  # in several steps, between which it compares items
                one.contents.knows_state = False
                one.contents.read(SIZE)
                one.contents.change(SIZE, EVERY_KEY)
                one.contents.check_values(_peek(one.container))

    def leave(self, value: Any) -> Any:
        """`return value` and `yield value`"""
        if self._entries and (found := self._find(value, 0, _WITHIN)):
            frame = sys._getframe(1)  # noqa: SLF001 - the documented way
            caller = frame.f_back
            if frame.f_code.co_name in ("__iter__", "__reversed__"):  # no hook sees its steps
                self.unpack(value)
                self._lose(found, "its iterator is returned")
            elif (
                caller
                and caller.f_code.co_filename not in self.watchlist.files
                and rank_of(caller) != MACHINERY
            ):
                self._lose(found, f"it is returned to {caller.f_code.co_name}()")
        return value

    def create(self, value: Any) -> Any:
        """`[…]` and `{…}`, which may get the address of a container that has died."""
        if self._entries:
            self.watchlist.forget_stale(value)
        return value

    def assign(self, owner: Any, name: str) -> Any:
        """`owner.name = …`, for the name of a watched attribute."""
        return self.classes.guard(owner, name) if self.watchlist.is_open else owner

    def decorate(self, cls: Any) -> Any:
        """The outermost decorator of a class: `dataclass` removes or replaces attributes."""
        return self.classes.trace(cls) if self.watchlist.is_open else cls

    def note_import(self) -> None:
        """After `from module import name`, which may bind a watched global."""
        for watch in self.on_import:
            watch()

    def close(self, *, is_root: bool) -> None:
        """Note the last gaps, and stop watching."""
        self.classes.note_gaps(is_root=is_root)
        self.watchlist.close()
        self.on_import.clear()

    def _lose(self, found: list[Found], reason: str) -> None:
        for one in found:
            one.contents.lose_track(reason)


def _peek(heap: Any) -> list[object]:
    """Return the item that `heappop` would."""
    return heap[:1] if type(heap) is list else []
