"""Shared variables that tell who read and wrote them, so that data races can be seen.

Decides what one location is: a cell, a key of a dictionary, an index of a list, an attribute
of an object. The accesses of each are counted while nobody else can access it. Refuses to know
what a race is.

An access is an event on the current span, or a span of no length where none records. That
CPython happens to do some of these operations in one piece does not order them: two threads
that append to a list unordered are told as two writes.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator, MutableMapping, MutableSequence
from os import getpid
from threading import RLock
from typing import Any, Final, Generic, TypeVar, overload

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import Fields, identify
from spanproof.runtime.places import place
from spanproof.runtime.recording import SpanWriter, here
from spanproof.vocabulary.concurrency import (
    CODE_LINE,
    CODE_PATH,
    LOOP_ID,
    LOOP_STEP,
    MEMORY_ACCESS,
    MEMORY_LOCATION,
    MEMORY_OP,
    MEMORY_RETURNED,
    MEMORY_SEQ,
    MEMORY_VALUE,
    PROC,
    SEQ,
)

__all__ = ["Location", "TracedCell", "TracedDict", "TracedList"]

K = TypeVar("K")
V = TypeVar("V")
T = TypeVar("T")

READ: Final = "read"
WRITE: Final = "write"
ATOMIC: Final = "atomic"
_KEY_CHARACTERS_MAX: Final = 80
_BITS_MAX: Final = 128

returning_lines: Final[set[tuple[str, int]]] = set()
"""The paths and lines of watched modules that only return what they read."""


def itself(value: T) -> T:
    """Of an access that gives the value of its location."""
    return value


def shown(value: object) -> str:
    """A short text, equal for equal values of this process: numbers as they are, texts by their
    hash, since they may be secret, and any other object by which one it is."""
    kind = type(value)
    if value is None or kind is bool or kind is float:
        return repr(value)
    if kind is int and int(value).bit_length() <= _BITS_MAX:  # type: ignore[call-overload]  # it is an int
        return repr(value)
    number = hash(value) if kind in (int, str, bytes) else id(value)
    return f"{kind.__name__} {number & 2**64 - 1:x}"


class Location:
    """One place in memory. `access` does what it is given, counts it, and tells.

    A forked child has a copy of the place, so it gets a lock and a count of its own. The parent's
    lock may be held by a thread that the child lacks, and its count would suggest lost accesses.
    """

    __slots__ = ("_by_process", "_writer", "name")

    def __init__(self, name: str, writer: SpanWriter) -> None:
        self.name, self._writer = name, writer
        # Re-entrant, since a finaliser may come to the same place in between.
        self._by_process: dict[int, tuple[RLock, Iterator[int]]] = {}

    def access(
        self, op: str, action: Callable[[], T], value: Callable[[T], object] | None = None
    ) -> T:
        """What `action` gives; an access that raises is one all the same.

        `value` says from that what was read or written; without it, it is not told.
        """
        if here.writing:
            return action()
        proc, seq, step, told = tasks.current(), 0, 0, ""
        lock, count = self._by_process.get(pid := getpid()) or self._by_process.setdefault(
            pid, (RLock(), itertools.count(1))
        )
        try:
            with lock:
                seq, step = next(count), proc.step()
                found = action()
            if value is not None:
                told = shown(value(found))
            return found
        finally:
            self._tell(op, proc.name, step, seq, told)

    def record(self, op: str) -> None:
        """Record an access that the caller makes itself."""
        self.access(op, _nothing)

    def _tell(self, op: str, proc: str, step: int, seq: int, value: str) -> None:
        path, line = place()
        fields: Fields = {
            PROC: proc,
            SEQ: step,
            MEMORY_LOCATION: self.name,
            MEMORY_OP: op,
            MEMORY_SEQ: seq,
            CODE_PATH: path,
            CODE_LINE: line,
        }
        if value:
            fields[MEMORY_VALUE] = value
        if (path, line) in returning_lines:
            fields[MEMORY_RETURNED] = True
        loop, n_awaits = tasks.current_loop()
        if loop:
            fields[LOOP_ID], fields[LOOP_STEP] = loop, n_awaits + 1
        self._writer.event(MEMORY_ACCESS, fields)


class Locations(Generic[K]):
    """The locations of one container: `whole`, and one for each key that was ever accessed."""

    __slots__ = ("_keys", "_name", "_of", "_writer", "whole")

    def __init__(self, name: str | None, tracer: Tracer | None) -> None:
        _shown, self._name, _made_at = identify(name)
        self._writer = SpanWriter(tracer)
        self._of: dict[K, Location] = {}
        self._keys: dict[str, K] = {}  # by the names of their locations
        self.whole = Location(self._name, self._writer)

    def at(self, key: K) -> Location:
        """That of one key, called by it; a long key is cut, and two that look alike numbered."""
        return self._of.get(key) or self._of.setdefault(
            key, Location(self._reserve_name(key), self._writer)
        )

    def _reserve_name(self, key: K) -> str:
        """It takes no lock, which a fork could leave held. Threads that race get the same name."""
        name = plain = f"{self._name}[{repr(key)[:_KEY_CHARACTERS_MAX]}]"
        while (owner := self._keys.setdefault(name, key)) is not key and owner != key:
            name = f"{plain}#{len(self._keys)}"
        return name


class TracedCell(Generic[V]):
    """A shared variable whose accesses are recorded for the race check.

    Read and assign `cell.value`, or call `cell.update` to do both atomically.
    """

    __slots__ = ("_location", "_value")

    def __init__(self, value: V, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        _shown, key, _made_at = identify(name)
        self._value = value
        self._location = Location(key, SpanWriter(tracer))

    @property
    def value(self) -> V:
        """The current value. Each read and each assignment is recorded."""
        return self._location.access(READ, lambda: self._value, itself)

    @value.setter
    def value(self, value: V) -> None:
        self._location.access(WRITE, lambda: self._set(value), itself)

    def update(self, change: Callable[[V], V]) -> V:
        """Atomically replace the value with `change(value)`, and return the new value.

        The access is recorded as atomic. It is not reported as a race, and it orders the operations
        that came before it.
        """
        return self._location.access(ATOMIC, lambda: self._set(change(self._value)), itself)

    def _set(self, value: V) -> V:
        self._value = value
        return value


class TracedDict(MutableMapping[K, V]):
    """A dictionary whose accesses are recorded for the race check.

    Each key is a separate memory location, and the set of keys is one more. Looking up a key reads
    its location, and changing its value writes it. Adding or removing a key writes the set of keys,
    which `len` and iteration read.
    """

    def __init__(
        self,
        items: Iterable[tuple[K, V]] | dict[K, V] = (),
        *,
        name: str | None = None,
        tracer: Tracer | None = None,
    ) -> None:
        self._items = dict(items)
        self._locations: Locations[K] = Locations(name, tracer)

    def __getitem__(self, key: K) -> V:
        return self._locations.at(key).access(READ, lambda: self._items[key], itself)

    def __contains__(self, key: object) -> bool:
        return self._locations.at(key).access(READ, lambda: key in self._items)  # type: ignore[arg-type]  # as a dict takes any key

    def __setitem__(self, key: K, value: V) -> None:
        if key not in self._items:
            self._locations.whole.record(WRITE)
        location = self._locations.at(key)
        location.access(WRITE, lambda: self._items.__setitem__(key, value), lambda _none: value)

    def __delitem__(self, key: K) -> None:
        if key in self._items:
            self._locations.whole.record(WRITE)
        self._locations.at(key).access(WRITE, lambda: self._items.__delitem__(key))

    def __len__(self) -> int:
        return self._locations.whole.access(READ, lambda: len(self._items))

    def __iter__(self) -> Iterator[K]:
        return iter(self._locations.whole.access(READ, lambda: list(self._items)))

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._items!r})"


class TracedList(MutableSequence[V]):
    """A list whose accesses are recorded for the race check.

    Each index is a separate memory location, and the list's structure is one more. Getting or
    setting an item reads or writes the location of its index. Operations that add, remove or move
    items write the structure, and all other operations read it.
    """

    def __init__(
        self,
        items: Iterable[V] = (),
        *,
        name: str | None = None,
        tracer: Tracer | None = None,
    ) -> None:
        self._items = list(items)
        self._locations: Locations[int] = Locations(name, tracer)

    @overload
    def __getitem__(self, index: int) -> V: ...
    @overload
    def __getitem__(self, index: slice) -> list[V]: ...
    def __getitem__(self, index: int | slice) -> V | list[V]:
        size = len(self)
        if isinstance(index, slice):
            return [self._read(i, size) for i in range(size)[index]]
        return self._read(index, size)

    def _read(self, index: int, size: int) -> V:
        return self._at(index, size).access(READ, lambda: self._items[index])

    @overload
    def __setitem__(self, index: int, value: V) -> None: ...
    @overload
    def __setitem__(self, index: slice, value: Iterable[V]) -> None: ...
    def __setitem__(self, index: Any, value: Any) -> None:
        at = self._locations.whole if isinstance(index, slice) else self._at(index, len(self))
        at.access(WRITE, lambda: self._items.__setitem__(index, value))

    def __delitem__(self, index: int | slice) -> None:
        self._move(lambda: self._items.__delitem__(index))

    def __len__(self) -> int:
        return self._locations.whole.access(READ, lambda: len(self._items))

    def insert(self, index: int, value: V) -> None:
        """Insert an item before `index`, as `list.insert` does."""
        self._move(lambda: self._items.insert(index, value))

    def append(self, value: V) -> None:
        """Add an item at the end, as `list.append` does."""
        self._move(lambda: self._items.append(value))

    def pop(self, index: int = -1) -> V:
        """Remove and return the item at `index`, as `list.pop` does."""
        return self._move(lambda: self._items.pop(index))

    def sort(self, **options: Any) -> None:
        """Sort the list in place, as `list.sort` does."""
        self._move(lambda: self._items.sort(**options))

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._items!r})"

    def _at(self, index: int, size: int = 0) -> Location:
        return self._locations.at(index + size if index < 0 else index)

    def _move(self, change: Callable[[], T]) -> T:
        return self._locations.whole.access(WRITE, change)


def _nothing() -> None:
    """The action of an access that is only recorded."""
