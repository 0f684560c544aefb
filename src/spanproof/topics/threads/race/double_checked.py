"""Finds the racy locations whose only races are those of correct double-checked locking.

In Python, a thread that sees a variable set also sees what was done before it was set, so the read
without the lock is harmless. In Java, Go or C++ it is not, and other languages are left alone.

A variable qualifies if its accesses have that shape (initialisation.py), if no other access to it
races, and if the writer changes nothing after it that threads use without the lock.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cache, cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.race.containers import Item, read_item
from spanproof.topics.threads.race.happens_before import Clocks, Pairs, Room, picked
from spanproof.topics.threads.race.initialisation import (
    Access,
    Content,
    Initialisation,
    find_initialisations,
)
from spanproof.topics.threads.race.lines import Lines
from spanproof.topics.threads.race.locksets import share_a_lock
from spanproof.vocabulary.items import SIZE

_UNSET: Final = ("None", "False")
_SENTINEL: Final = "object "  # how runtime/memory.py begins the value of a bare `object()`
_WRITES_MAX: Final = 1000  # of one variable: more are a counter's, and not worth a loop

_Statement = tuple[str | int, int]
"""A container or a location, and a place that writes it: one store to an item is several writes."""


class DoubleChecks:
    """The accesses of an execution by *variable*, which a number of its first location names.

    A variable is one location, or all locations that stand for one key of a container.
    """

    def __init__(self, execution: Execution, where: Room, laid: Lines, ends: Int32) -> None:
        """`ends`: the release of each acquisition (execution/sections.py)."""
        self._execution, self._where, self._laid, self._ends = execution, where, laid, ends
        self._begins = np.flatnonzero(ends >= 0)  # by section
        self._items = [read_item(name) for name in execution.variables.to_pylist()]
        self.variable = self._number_variables()  # by location
        self._resizes = cache(self._find_resizes)

    def find(self, racy: Integers, proven: Integers) -> tuple[Mask, Mask]:
        """Return for each location whether it is double-checked, and whether it would be but for
        a change to the new value after it was stored.

        `racy`: the locations that are worth a look. `proven`: both accesses of each proven race.
        """
        found = {
            variable: initialisations
            for variable, events in self._group(self.variable[racy])
            if (initialisations := find_initialisations([*map(self._describe, events.tolist())]))
        }
        if found:
            every = [one for initialisations in found.values() for one in initialisations]
            spoilt = {*self._find_other_races(np.array([*found]), every, proven)}
            spoilt.update(self._find_early_publications(every))
            found = {variable: found[variable] for variable in found.keys() - spoilt}
        completed = [
            variable for variable in found if any(map(self._is_completed, found[variable]))
        ]
        is_completed = np.isin(self.variable, completed)
        return np.isin(self.variable, [*found]) & ~is_completed, is_completed

    def _number_variables(self) -> Int32:
        first: dict[tuple[object, ...], int] = {}
        numbers = [
            first.setdefault((process, item.container, item.aspect), location) if item else location
            for location, (item, process) in enumerate(
                zip(self._items, self._execution.process.tolist(), strict=True)
            )
        ]
        return np.array(numbers, np.int32)

    @cached_property
    def _plain(self) -> tuple[Execution, Mask]:
        """(the execution with variables for locations, the events that belong to it).

        A write of a container's lane stands for a read or a change, and a read of one only mirrors
        that (runtime/items/contents.py).
        """
        execution = self._execution
        rows = np.flatnonzero(execution.op <= Op.WRITE)
        location = execution.object[rows]
        is_lane = np.array([bool(item and item.is_lane) for item in self._items])[location]
        reads = np.array([bool(item and item.reads) for item in self._items])[location]
        op, object_ = execution.op.copy(), execution.object.copy()
        kept = np.ones(len(execution), bool)
        kept[rows[is_lane & (op[rows] == Op.READ)]] = False
        op[rows[reads]], object_[rows] = Op.READ, self.variable[location]
        op[_find_rewrites(execution)] = Op.READ
        return replace(execution, op=op, object=object_), kept

    def _group(self, variables: Integers) -> Iterator[tuple[int, Integers]]:
        """Those of the variables that are written rarely and under a lock, with their accesses."""
        plain, kept = self._plain
        rows = np.flatnonzero(kept & (plain.op <= Op.WRITE) & np.isin(plain.object, variables))
        rows = rows[np.argsort(plain.object[rows], kind="stable")]
        distinct, first = np.unique(plain.object[rows], return_index=True)
        for variable, events in zip(distinct.tolist(), np.split(rows, first[1:]), strict=False):
            check_deadline()
            writes = events[plain.op[events] == Op.WRITE]
            if writes.size <= _WRITES_MAX and any(map(self._laid.list_held, writes.tolist())):
                yield variable, events

    def _describe(self, event: int) -> Access:
        plain, _kept = self._plain
        held = self._laid.list_held(event)
        sections = {hold.lock: hold.section for hold in held if not hold.is_shared}
        thread, place = int(plain.thread[event]), int(plain.place[event])
        writes = bool(plain.op[event] == Op.WRITE)
        if self._item_at(event):  # items have no recorded values
            resizes = map(self._resizes, sections.values())
            inserts = writes and any(self._statement(event) in each for each in resizes)
            content = Content.NEW_KEY if inserts else Content.UNKNOWN
        else:
            content = self._read_content(event)
        is_returned = bool(plain.returned.size and plain.returned[event])
        return Access(event, thread, place, writes, content, sections, is_returned)

    def _item_at(self, event: int) -> Item | None:
        return self._items[self._execution.object[event]]

    def _read_content(self, event: int) -> Content:
        code = int(self._execution.value[event])
        if code < 0:
            return Content.UNKNOWN
        value = self._execution.values[code].as_py()
        if value.startswith(_SENTINEL):
            return Content.BARE
        return Content.UNSET if value in _UNSET else Content.SET

    def _list_changes(self, section: int) -> list[int]:
        """The writes that a critical section's thread makes within it."""
        (plain, _kept), begin = self._plain, int(self._begins[section])
        inside = slice(begin, int(self._ends[begin]))
        own = (plain.thread[inside] == plain.thread[begin]) & (plain.op[inside] == Op.WRITE)
        return [begin + at for at in np.flatnonzero(own).tolist()]

    def _find_resizes(self, section: int) -> set[_Statement]:
        """The statements of a critical section that change the size of a container."""
        changes = ((event, self._item_at(event)) for event in self._list_changes(section))
        return {self._statement(event) for event, item in changes if item and item.aspect == SIZE}

    def _statement(self, write: int) -> _Statement:
        item, execution = self._item_at(write), self._execution
        return item.container if item else int(execution.object[write]), int(execution.place[write])

    def _find_other_races(
        self, variables: Integers, found: list[Initialisation], proven: Integers
    ) -> list[int]:
        """The variables with a race that is not between an initialisation and its safe reads.

        A detector names only the last of the accesses that an event races with. So it runs twice,
        each time without some accesses of the pattern, which could hide others.
        """
        plain, kept = self._plain
        is_write, is_safe, is_early = np.zeros((3, len(plain)), bool)
        for one in found:
            reads = np.fromiter(one.safe_reads, np.int64)
            is_write[one.write], is_safe[reads], is_early[reads] = True, True, reads < one.write

        def find_races(events: Mask) -> Pairs:
            rows = np.flatnonzero(events)
            clocks = Clocks(picked(plain, rows), self._where)
            return Pairs(*(rows[side] for side in clocks.after_reads(variables, variables)))

        event, earlier = find_races(kept & ~is_early)
        others = [
            *proven[(kept & ~is_safe & ~is_write)[proven]],  # also under another order of locks
            *event[~(is_safe[event] & is_write[earlier])],
            *find_races(kept & ~is_write).event,
        ]
        spoilt: list[int] = plain.object[np.array(others, np.int64)].tolist()
        return spoilt

    def _find_early_publications(self, found: list[Initialisation]) -> Iterator[int]:
        """The variables whose writer goes on to change what others use without the lock."""
        execution = self._execution
        changes = {section: self._list_changes(section) for section in {x.section for x in found}}
        changed = np.unique(execution.object[np.concatenate([*changes.values()])])
        event, earlier = Clocks(execution, self._where).without_locks(changed)
        exposed = set(execution.object[event[~share_a_lock(execution, event, earlier)]].tolist())
        last_exposed = {  # by section and statement
            section: {self._statement(e): e for e in events if execution.object[e] in exposed}
            for section, events in changes.items()
        }
        for write, section, _reads in found:
            own, last = self._statement(write), last_exposed[section]
            if any(last[statement] > write for statement in last if statement != own):
                yield int(self.variable[execution.object[write]])

    def _is_completed(self, one: Initialisation) -> bool:
        """Whether a later change is to an attribute of the class of the value that it stored."""
        execution, write = self._execution, one.write
        if (code := int(execution.value[write])) < 0:
            return False
        stored = execution.values[code].as_py().partition(" ")[0]  # runtime/memory.py, `shown`
        changes = self._list_changes(one.section)
        later = {execution.object[event] for event in changes if event > write}
        names = (execution.variables[at].as_py() for at in later - {execution.object[write]})
        return any(re.match(rf"{re.escape(stored)}#\d+\.", name) for name in names)


def _find_rewrites(execution: Execution) -> Integers:
    """The writes that store what their line has just read, as `x = x or make()` may."""
    order = np.argsort(execution.thread, kind="stable")
    read, write = order[:-1], order[1:]
    same = (execution.op[read] == Op.READ) & (execution.op[write] == Op.WRITE)
    for column in (execution.thread, execution.object, execution.place, execution.value):
        same &= (column[read] == column[write]) & (column[read] >= 0)
    return write[same]
