"""Traces each `Class.attribute` that `--memory` names, on the instances and on the class itself."""

from __future__ import annotations

import sys
import weakref
from collections.abc import Collection
from functools import partial
from types import FrameType
from typing import Any

from spanproof.runtime.attributes import ABSENT, Objects, TracedAttribute
from spanproof.runtime.identity_map import IdentityMap
from spanproof.runtime.items.values import find_in_class, mangle, read_fields
from spanproof.runtime.items.watchlist import Watchlist
from spanproof.runtime.memory import READ, WRITE, Location, itself
from spanproof.runtime.standstill.frames import skip_ours
from spanproof.runtime.tracebacks import transparent_methods
from spanproof.vocabulary.items import NEVER_USED


class Classes:
    """The named attributes of one process."""

    def __init__(self, names: Collection[str], watchlist: Watchlist) -> None:
        self.watchlist = watchlist
        self.wanted: dict[str, list[str]] = {}  # by the qualified name of the class
        for name in names:
            cls, _dot, attribute = name.rpartition(".")
            self.wanted.setdefault(cls, []).append(mangle(cls, attribute))
        self.unused = {f"{cls}.{name}" for cls, own in self.wanted.items() for name in own}
        self.owners: IdentityMap[bool] = IdentityMap()
        self._traced: IdentityMap[str] = IdentityMap()
        self._objects = {cls: Objects(cls, watchlist.writer) for cls in self.wanted}

    def trace(self, cls: Any) -> Any:
        """Put a descriptor in front of each named attribute that has none, and return the class."""
        title = cls.__qualname__ if issubclass(type(cls), type) else ""
        for name in self.wanted.get(title, ()):
            default = next((vars(c)[name] for c in cls.__mro__ if name in vars(c)), ABSENT)
            if type(default) is _Watched:
                if name not in vars(cls):  # it is recorded under the name of a base class
                    self.unused.discard(f"{title}.{name}")
            elif hasattr(type(default), "__get__") or not cls.__dictoffset__:
                self.unused.discard(f"{title}.{name}")
                self.watchlist.note_gap(f"{title}.{name}", "it is a property, a method or a slot")
            else:
                setattr(cls, name, _Watched(title, name, default, self._objects[title], self))
                self._traced.set(cls, title)
        return cls

    def is_owner(self, value: object) -> bool:
        """Return whether it is an instance that has a named attribute."""
        return bool(self.owners.get(value))

    def guard(self, owner: Any, name: str) -> Any:
        """Return the target of an assignment. One to a class would replace the descriptor."""
        found = vars(owner).get(name) if issubclass(type(owner), type) else None
        return _ClassVariable(found) if type(found) is _Watched else owner

    def note_gaps(self, *, is_root: bool) -> None:
        """At the end, note the names that were never used, or that lost their descriptor."""
        for cls, title in self._traced.items():
            family = [cls]
            for member in family:  # grows while it is walked
                family += type.__subclasses__(member)
                for name in self.wanted[title]:
                    if type(find_in_class(member, name)) is not _Watched:
                        self.unused.discard(f"{title}.{name}")
                        reason = f"the class {member.__qualname__} has replaced it"
                        self.watchlist.note_gap(f"{title}.{name}", reason)
        for name in sorted(self.unused) if is_root else ():
            self.watchlist.note_gap(name, NEVER_USED)


@transparent_methods
class _Watched(TracedAttribute):
    """Also watches the value's items, and the value that the class has."""

    def __init__(
        self, title: str, name: str, default: Any, objects: Objects, classes: Classes
    ) -> None:
        self._title, self._classes, self._watchlist = f"{title}.{name}", classes, classes.watchlist
        self._watchlist.forget_stale(default)
        super().__init__(name, default, objects)
        self._of_class = Location(self._title, self._watchlist.writer)
        self._watch(None)

    def __get__(self, instance: Any, owner: type | None = None) -> Any:
        if not self._watchlist.is_open:
            return super().__get__(instance, owner)
        value = None if instance is None else super().__get__(instance, owner)
        if instance is None or self._name not in vars(instance):
            value = self._of_class.access(READ, partial(super().__get__, None), itself)
            instance = None
        self._classes.unused.discard(self._title)
        self._watch(instance, skip_ours(sys._getframe()))  # noqa: SLF001 - the documented way
        return value

    def __set__(self, instance: Any, value: Any) -> None:
        self._classes.unused.discard(self._title)
        self._watchlist.forget_stale(value)
        if instance is None:
            put = partial(setattr, self, "default", value)
            self._of_class.access(WRITE, put, lambda _none: value)
        else:
            super().__set__(instance, value)
        if self._watchlist.is_open:
            self._watch(instance)

    def _watch(self, instance: Any, reader: FrameType | None = None) -> None:
        if instance is not None:
            self._classes.owners.setdefault(instance, True)
            label = self._objects.at(instance, self._name).name
            read = partial(_read_field, weakref.ref(instance), self._name)
        else:
            label, read = self._title, partial(_read_field, weakref.ref(self), "default")
        self._watchlist.watch(self._title, label, read, reader)


def _read_field(owner: weakref.ref[Any], name: str) -> object:
    return read_fields(owner()).get(name)


@transparent_methods
class _ClassVariable:
    """Stands in for the class within `Class.attribute = …` or `Class.attribute += …`."""

    def __init__(self, attribute: _Watched) -> None:
        object.__setattr__(self, "attribute", attribute)

    def __getattribute__(self, _name: str) -> Any:
        return object.__getattribute__(self, "attribute").__get__(None)

    def __setattr__(self, _name: str, value: Any) -> None:
        object.__getattribute__(self, "attribute").__set__(None, value)
