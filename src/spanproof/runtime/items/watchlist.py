"""Knows which containers the named variables hold, and records what could not be watched.

A dictionary or list allows no weak reference, and a strong one would keep its items alive. So it is
known by its address, which counts only while one of its variables still holds that very object.
"""

from __future__ import annotations

import gc
import itertools
from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from types import FrameType, MappingProxyType
from typing import Any, Final, NamedTuple

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.items.contents import VALUES, Contents, name_type
from spanproof.runtime.items.values import is_container, is_other_container, is_safe
from spanproof.runtime.places import place
from spanproof.runtime.recording import SpanWriter, here
from spanproof.vocabulary import items as names
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH


def _list_types(*views: Any) -> set[int]:
    return {id(type(one)) for view in views for one in (view, iter(view), reversed(view))}


_DICTS: Final[tuple[dict[Any, Any], ...]] = ({}, OrderedDict())
_OF_VALUES: Final = _list_types(*(view for d in _DICTS for view in (d.values(), d.items())))
_OF_SEVERAL: Final = set(map(id, (zip, map, itertools.chain)))  # these keep a tuple of sources
LAZY: Final = frozenset(
    _OF_VALUES
    | _OF_SEVERAL
    | _list_types(*(d.keys() for d in _DICTS), [], deque()) - {id(list), id(deque)}
    | {id(type(iter(set())))}
    | set(map(id, (enumerate, filter, reversed, itertools.islice, MappingProxyType, super)))
)
"""The ids of the classes whose objects read a container later: views and iterators."""
_TUPLES: Final = frozenset({id(tuple), id(type(iter(())))})
NESTING: Final = frozenset(map(id, (tuple, list, dict)))
_DEPTH_MAX: Final = 4
_WIDTH_MAX: Final = 64  # of an unnamed collection that is searched for named ones
_ITEMS_MAX: Final = 1000  # of a container of containers: each use of an inner one searches it

_Way = tuple[str | int, ...]  # a variable, and the addresses of the containers on the way from it
_Read = Callable[[], object]  # returns what is at the end of a way now


class Found(NamedTuple):
    """A watched container, and the aspects that a loop over it, or over its view, reads."""

    container: Any
    contents: Contents
    iterated: tuple[str, ...]


@dataclass(slots=True)
class _Entry:
    contents: Contents
    holders: dict[_Way, _Read]
    users: set[str] = field(default_factory=set)  # the tasks that used it while a variable held it
    late_users: set[str] = field(default_factory=set)  # those that had it after the variables
    has_late_change: bool = False

    def is_held(self, value: object) -> bool:
        return any(read() is value for read in self.holders.copy().values())


class Watchlist:
    """The containers of one process. `files` are those whose code has hooks."""

    def __init__(self, tracer: Tracer | None = None) -> None:
        self.writer = SpanWriter(tracer)
        self.files: set[str] = set()
        self.entries: dict[int, _Entry] = {}
        self.is_open = True
        self._gaps: set[tuple[str, str]] = set()
        self._numbers = itertools.count(1)

    def note_gap(self, name: str, reason: str) -> None:
        """Record, once, why accesses to the name may be missing."""
        if (name, reason) not in self._gaps:
            self._gaps.add((name, reason))
            path, line = place()
            fields = {names.NAME: name, names.REASON: reason, CODE_PATH: path}
            self.writer.write(names.UNWATCHED, {**fields, CODE_LINE: line})

    def enter_fork(self) -> None:
        """In a forked child: its containers are copies, but the parent's gaps concern them too."""
        for entry in self.entries.copy().values():
            entry.contents.enter_fork()
        gaps, self._gaps = self._gaps, set()
        for name, reason in sorted(gaps):
            if reason.startswith(names.FROM_NOW_ON):
                self.note_gap(name, reason)

    def watch(self, name: str, label: str, read: _Read, reader: FrameType | None = None) -> None:
        """Watch what a variable holds. `name` is the user's; `label` also numbers its object."""
        if not self.is_open or here.writing:
            return
        value = read()
        if not is_container(value):
            if not is_safe(value):
                is_other = is_other_container(value)
                reason = names.OTHER_CONTAINER if is_other else names.MUTABLE_OBJECT
                self.note_gap(name, f"{reason}{name_type(value)}")
            return
        entry = self._enter(name, label, value, (label,), read)
        entry.users.add(tasks.current().name)
        entry.contents.check_state(value)
        if reader is not None and reader.f_code.co_filename not in self.files:
            entry.contents.lose_track(f"{names.USED_BY}{reader.f_code.co_name}()")

    def _enter(self, name: str, label: str, value: object, way: _Way, read: _Read) -> _Entry:
        self.forget_stale(value)
        if (entry := self.entries.get(id(value))) is None:
            contents = Contents(
                f"{label}{names.NUMBERED}{next(self._numbers)}",
                self.writer,
                partial(self.note_gap, name),
                partial(self._adopt, name, label, id(value)),
            )
            entry = self.entries.setdefault(id(value), _Entry(contents, {way: read}))
            entry.contents.check_all(value)
            entry.contents.check_state(value)
        entry.holders[way] = read
        return entry

    def _adopt(self, name: str, label: str, address: int, item: object, is_new: bool) -> bool:
        """Watch the item for as long as the container at this address holds it."""
        parent = self.entries.get(address)
        if parent is None or not is_container(item):
            return False
        if is_new:  # it may have the address of an earlier item
            self.entries.pop(id(item), None)
        for way, read in parent.holders.copy().items():
            if len(way) > _DEPTH_MAX or address in way:
                return False
            read_item = partial(_read_item, parent.contents, read, id(item))
            self._enter(name, label, item, (*way, address), read_item)
        return True

    def forget_stale(self, value: object) -> None:
        """Call this before a variable gets the value, which may have a dead container's address."""
        if self.is_open and (entry := self.entries.get(id(value))) and not entry.is_held(value):
            self.entries.pop(id(value), None)

    def get(self, value: object, *, changes: bool = False) -> Contents | None:
        """Return its contents if it is watched."""
        entry = self.entries.get(id(value))
        if entry is None or here.writing or not is_container(value):
            return None
        if entry.is_held(value):
            entry.users.add(tasks.current().name)
            entry.contents.check_state(value)
            return entry.contents
        # It may be another object at the same address, so this can be a doubt but not a race.
        if (task := tasks.current().name) in entry.users:
            entry.late_users.add(task)
            entry.has_late_change |= changes
            if entry.has_late_change and len(entry.late_users) > 1:
                entry.contents.note_gap("threads may still share its former value")
        return None

    def find(self, value: object, depth: int = 0, through: Any = LAZY) -> list[Found]:
        """List the watched containers that the value is, or is a view or an iterator of."""
        if id(value) in self.entries and (contents := self.get(value)):
            has_keys = issubclass(type(value), dict | set)
            return [Found(value, contents, (names.SIZE,) if has_keys else (names.SIZE, VALUES))]
        cls = id(type(value))
        if cls not in through or depth > _DEPTH_MAX:
            return []
        if cls in NESTING and len(value) > _WIDTH_MAX:  # type: ignore[arg-type]  # it has a length
            return []
        if cls in _OF_SEVERAL:
            through = through | _TUPLES
        found = [
            one
            for part in gc.get_referents(value)
            if id(part) in self.entries or id(type(part)) in through
            for one in self.find(part, depth + 1, through)
        ]
        if cls in _OF_VALUES:
            return [one._replace(iterated=(names.SIZE, VALUES)) for one in found]
        return found

    def find_nested(self, value: object) -> list[Found]:
        """As `find`, with all containers within the value."""
        found = self.find(value, 0, LAZY | NESTING)
        met = {id(one.container) for one in found}
        for one in found:  # grows while it is walked
            for part in gc.get_referents(one.container):
                if id(part) in self.entries and id(part) not in met:
                    met.add(id(part))
                    found += self.find(part)
        return found

    def close(self) -> None:
        """Look for unseen changes a last time, and let go of the program's variables."""
        self.is_open = False
        for address, entry in self.entries.copy().items():
            for read in entry.holders.copy().values():
                if id(value := read()) == address and is_container(value):
                    entry.contents.check_state(value)
        self.entries.clear()


def _read_item(contents: Contents, read: _Read, address: int) -> object:
    """Return the container's item that has this address, or None."""
    container: Any = read()
    if not is_container(container):
        return None
    if len(container) > _ITEMS_MAX:
        contents.note_gap(f"it holds containers among more than {_ITEMS_MAX:,} items")
        return None
    return next((item for item in gc.get_referents(container) if id(item) == address), None)
