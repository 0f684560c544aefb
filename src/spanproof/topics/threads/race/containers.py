"""Reads what `record --memory` wrote about containers: their locations, and the gaps."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.execution import Execution
from spanproof.order.names import base
from spanproof.recording import Recording
from spanproof.recording.extracts import select_named
from spanproof.vocabulary import items
from spanproof.vocabulary.attributes import PROCESS_PID, RUN_ID
from spanproof.vocabulary.concurrency import (
    ACQUIRED,
    CODE_LINE,
    CODE_PATH,
    LOCK_OUTCOME,
    PROC,
    TASK_JOINED,
)

if TYPE_CHECKING:
    from spanproof.topics.threads.race.search import Races

_LOCATION: Final = re.compile(rf"([^\[]*){re.escape(items.NUMBERED)}\d+{re.escape(items.ITEMS)}")
_ITEM: Final = re.compile(rf"(key \d+|\w+)({items.READ_BY}|{items.CHANGED_BY})?")
_WRAP: Final = (
    "keep its items in a plain dict, list, set or deque, as an attribute of a class that derives "
    "from no container, and name that attribute with --memory"
)


class Item(NamedTuple):
    """What a location within a container stands for.

    `aspect`: a key, or a property such as the size. `is_lane`: it is one thread's record of its
    reads, if `reads`, or else of its changes.
    """

    container: str
    aspect: str
    is_lane: bool
    reads: bool


def read_item(location: str) -> Item | None:
    """Return the parts of its name, or None if it is not within a container."""
    container = _LOCATION.match(location)
    found = container and _ITEM.match(location, container.end())
    if not (container and found):
        return None
    return Item(container[0], found[1], found[2] is not None, found[2] == items.READ_BY)


def find_variable(location: str) -> str:
    """Return the variable whose container has this location, or "" for any other location."""
    found = _LOCATION.match(location)
    return found[1] if found else ""


def is_reversed(location: str) -> bool:
    """Return whether its writes stand for reads of a container, and its reads for changes."""
    return items.READ_BY in location and bool(find_variable(location))


def drop_repeats(execution: Execution, found: Iterable[Races]) -> Iterator[Races]:
    """Keep one race for each container and pair of lines, whatever the keys and threads."""
    variables = list(map(find_variable, execution.variables.to_pylist()))
    is_item = np.array(list(map(bool, variables)), np.bool_)
    seen: set[tuple[str, frozenset[int]]] = set()
    for races in found:
        kept = ~is_item[execution.object[races.event]]
        for at in np.flatnonzero(~kept).tolist():
            both = [races.event[at], races.earlier[at]]
            key = variables[execution.object[both[0]]], frozenset(execution.place[both].tolist())
            kept[at] = key not in seen
            seen.add(key)
        yield races._replace(
            event=races.event[kept], earlier=races.earlier[kept], times=races.times[kept]
        )


def list_gaps(recording: Recording) -> list[str]:
    """Say which names were not fully watched, each with its first reason."""
    if not recording.mentions(items.UNWATCHED):
        return []
    keys = items.NAME, items.REASON, CODE_PATH, CODE_LINE
    names, reasons, paths, lines = (recording.spans.attribute("spans", key) for key in keys)
    used = {  # perhaps only by a child process
        re.sub(r"#\d+| .*", "", location)
        for _path, execution in recording.executions
        for location in execution.variables.to_pylist()
    }
    is_alone = _prepare_is_alone(recording)
    gaps: dict[str, str] = {}
    for row in np.flatnonzero(select_named(recording, items.UNWATCHED)).tolist():
        name, reason = str(names[row]), str(reasons[row])
        if reason.startswith(items.FROM_NOW_ON) and is_alone(row):
            continue
        if reason != items.NEVER_USED or name not in used:
            at = f" at {base(f'{paths[row]}:{lines[row]}')}" if paths[row] else ""
            if reason.startswith((items.MUTABLE_OBJECT, items.MUTABLE_ITEMS)):
                at += " (if that class is yours, add --memory CLASS.ATTRIBUTE)"
            elif reason.startswith(items.OTHER_CONTAINER):
                at += f" ({_WRAP})"
            gaps.setdefault(name, f"{name} was not fully checked: {reason}{at}")
    return list(gaps.values())


def _prepare_is_alone(recording: Recording) -> Callable[[int], bool]:
    """Return a test of whether all other tasks of a span's process were joined before it.

    What is left then, such as printing the results, cannot race.
    """
    table = recording.spans
    runs, pids = (table.attribute("resources", key) for key in (RUN_ID, PROCESS_PID))
    processes = [f"{run} {pid}" for run, pid in zip(runs, pids, strict=True)]
    resources = recording.identity.resource.tolist()
    ends_ns = table.numbers("spans", "end_time_unix_nano").tolist()
    columns = (table.attribute("spans", key) for key in (PROC, TASK_JOINED, LOCK_OUTCOME))
    joins_ns: defaultdict[object, dict[object, float]] = defaultdict(dict)
    for resource, end_ns, task, joined, outcome in zip(resources, ends_ns, *columns, strict=True):
        own = joins_ns[processes[resource]]
        if task:
            own.setdefault(task, inf)
        if joined and outcome == ACQUIRED:
            own[joined] = min(own.get(joined, inf), end_ns)

    def is_alone(row: int) -> bool:
        return sum(ns > ends_ns[row] for ns in joins_ns[processes[resources[row]]].values()) <= 1

    return is_alone
