"""Supervisors' decisions, read from the spans `actor_supervision` and their events."""

from __future__ import annotations

from functools import cache
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError
from spanproof.table import Table
from spanproof.table.table import offsets
from spanproof.table.values import python_value
from spanproof.topics.messages.actor.recorded import NEVER_NS, Recorded
from spanproof.topics.messages.actor.rules import Child, Decision
from spanproof.vocabulary import concurrency as names

_VERBS: Final = ("restart", "stop", "escalate")
_TEXTS: Final = {
    "strategy": names.STRATEGY,
    "child": names.SUPERVISOR_CHILD,
    "restart": names.SUPERVISOR_RESTART,
    "reason": names.SUPERVISOR_REASON,
    "verb": names.SUPERVISOR_DECISION,
}
_NUMBERS: Final = {
    "counted": names.SUPERVISOR_RESTARTS,
    "intensity": names.SUPERVISOR_INTENSITY,
    "period_s": names.SUPERVISOR_PERIOD_S,
}


class Decisions:
    """The decisions of each supervisor life, in their order.

    `lives` has a list of places (in `recorded`) for each; `of` a decision for each place.
    `n_unread` spans do not say who decided, or what.
    """

    def __init__(self, table: Table, recorded: Recorded) -> None:
        columns = recorded.columns
        rows = recorded.named(names.ACTOR_SUPERVISION)
        says = np.logical_or.reduce([recorded.has(names.SUPERVISOR_DECISION, v) for v in _VERBS])
        read = says[rows] & (recorded.actor[rows] >= 0)
        self.n_unread, rows = int(np.count_nonzero(~read)), rows[read]
        seq, life = columns.numbers(names.SEQ), columns.codes(names.PROC)
        rows = rows[np.lexsort((seq[rows], recorded.start[rows], life[rows], recorded.actor[rows]))]
        cuts = (np.diff(recorded.actor[rows]) != 0) | (np.diff(life[rows]) != 0)
        self.lives: list[list[int]] = (
            [part.tolist() for part in np.split(rows, np.flatnonzero(cuts) + 1)]
            if rows.size
            else []
        )
        self.of = _read(table, recorded, rows)


def _read(table: Table, recorded: Recorded, places: Int64) -> dict[int, Decision]:
    if not places.size:
        return {}
    columns = recorded.columns
    texts = {field: columns.codes(key) for field, key in _TEXTS.items()}
    numbers = {field: columns.numbers(key) for field, key in _NUMBERS.items()}
    exits = columns.codes(names.SUPERVISOR_EXIT) >= 0
    children = table.attribute("spans", names.SUPERVISOR_CHILDREN)
    error = table.attribute("spans", names.SUPERVISOR_ERROR)
    on_error = table.attribute("spans", names.SUPERVISOR_ON_ERROR)
    events = _Events(table)
    children_of, texts_of = cache(_children), cache(_texts)  # mostly the same ones again
    dropped = table.numbers("spans", "dropped_events_count")
    found = {}
    for place in places.tolist():
        row = int(recorded.rows[place])
        told = {field: columns.text(int(codes[place])) for field, codes in texts.items()}
        counts = {field: int(column[place]) for field, column in numbers.items()}
        found[place] = Decision(
            at_ns=events.first_ns(row) or int(recorded.start[place]),
            children=children_of(children[row]),
            error=texts_of(error[row]),
            on_error=texts_of(on_error[row]),
            all_told=recorded.end[place] != NEVER_NS and not dropped[row],
            exits=bool(exits[place]),
            strategy=told["strategy"],
            child=told["child"],
            restart=told["restart"],
            reason=told["reason"],
            verb=told["verb"],
            counted=counts["counted"],
            intensity=counts["intensity"],
            period_s=counts["period_s"],
            **events.of(row, told["child"]),
        )
    return found


def _texts(value: Any) -> tuple[str, ...]:
    """Of a list; nothing for a value that is something else."""
    if not isinstance(value, bytes):
        return ()
    try:
        told = python_value(value)
    except TraceError:
        return ()
    return tuple(map(str, told)) if isinstance(told, list) else ()


def _children(value: Any) -> tuple[Child, ...]:
    """Of "permanent running db" each."""
    parts = [text.split(" ", 2) for text in _texts(value)]
    return tuple(
        Child(part[0], runs=part[1] == "running", id=part[2]) for part in parts if len(part) == 3
    )


class _Events:
    """What a supervisor did, one thing after another."""

    def __init__(self, table: Table) -> None:
        self._bounds = offsets(table.numbers("events", "parent_id"), len(table))
        self._time = table.numbers("events", "time_unix_nano")
        self._names = table.events.column("name")
        self._child = table.attribute("events", names.SUPERVISOR_CHILD)
        self._result = table.attribute("events", names.RESULT)

    def first_ns(self, row: int) -> int:
        """When a decision told the first thing; 0 for one without events."""
        first, end = int(self._bounds[row]), int(self._bounds[row + 1])
        return int(self._time[first]) if first < end else 0

    def of(self, row: int, victim: str) -> dict[str, Any]:
        """The fields of a decision that say what was done, by the span's row."""
        stops: dict[str, None] = {}  # a child that is stopped and then killed is stopped once
        starts: list[str] = []
        ended, not_started = set(), ""
        for event in range(int(self._bounds[row]), int(self._bounds[row + 1])):
            name, child = self._names[event].as_py(), str(self._child[event] or "")
            if name == names.STOPPING_ACTOR and starts[-1:] == [child]:
                not_started = child  # the supervisor was told to stop meanwhile
            elif name == names.STOPPING_ACTOR:
                stops[child] = None
            elif name == names.RESTARTING_ACTOR:
                starts.append(child)
            elif self._result[event] == names.NOT_STARTED:
                not_started = child
            elif name in (names.ACTOR_FAILED, names.ACTOR_COMPLETED) and not starts:
                ended.add(child)
        return {
            "stops": tuple(stops),
            "starts": tuple(starts),
            "not_started": not_started,
            "ended": frozenset(ended - {victim}),
        }
