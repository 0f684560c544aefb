"""The spans that actors and supervisors left, as columns.

Decides which actor a span belongs to: by the process instance and the actor's id, else its
type. Refuses to know what is wrong with any.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, look_up
from spanproof.execution.numbering import dense
from spanproof.execution.records import Records
from spanproof.order import Order
from spanproof.topics.messages.actor.columns import NONE, Columns
from spanproof.vocabulary import concurrency as names

_NAMES: Final = (names.ACTOR_HANDLE, names.ACTOR_ASK, names.ACTOR_SUPERVISION, names.TASK_RUN)
NEVER_NS: Final = np.iinfo(np.int64).max


class Recorded:
    """n spans, in the table's order; arrays have an entry each.

    rows        int64[n]  the spans' rows in the table
    start, end  int64[n]  Unix time in ns; an open span ends at NEVER_NS
    actor       int64[n]  number of the actor (of a supervision: the supervisor); −1 unknown
    """

    def __init__(self, order: Order, records: Records, find_runs: Callable[[], Int32]) -> None:
        """`find_runs` gives the run of each span of the table, and is called only if needed."""
        table = order.table
        codes, texts = table.codes("spans", "name")
        kinds = np.array([text in _NAMES for text in texts.to_pylist()], np.bool_)
        self.rows = np.flatnonzero(np.append(kinds, False)[codes])
        self.columns = Columns(table, self.rows)
        self._name, self._names = codes[self.rows], texts.to_pylist()
        self.start = table.numbers("spans", "start_time_unix_nano")[self.rows]
        end = table.numbers("spans", "end_time_unix_nano")[self.rows]
        self.end = np.where(end == 0, NEVER_NS, end)
        self._process = records.process_of(self.rows).astype(np.int64)
        self._find_runs, self._service = find_runs, order.identity.service[self.rows]
        id_, kind = self.columns.codes(names.ACTOR_ID), self.columns.codes(names.ACTOR_TYPE)
        self.actor = self.key(np.where(id_ >= 0, id_, kind))

    def __len__(self) -> int:
        """How many spans."""
        return int(self.rows.size)

    def named(self, name: str) -> Int64:
        """The spans of that name: their places among the n."""
        code = self._names.index(name) if name in self._names else NONE - 1
        return np.flatnonzero(self._name == code)

    def has(self, key: str, text: str) -> Mask:
        """bool[n]: where the attribute is that text."""
        return self.columns.codes(key) == self.columns.code_of(text)

    def told(self, actor: int) -> str:
        """The actor's id."""
        return "an actor without a name" if actor < 0 else self.columns.text(actor & 0xFFFFFFFF)

    def place(self, actor: int) -> tuple[int, str]:
        """(a number for its service in its run, the actor's id)."""
        return self._system.get(actor >> 32, -1), self.told(actor)

    @cached_property
    def _system(self) -> dict[int, int]:
        system = dense(self._find_runs()[self.rows], self._service)
        return dict(zip(self._process.tolist(), system.tolist(), strict=True))

    @cached_property
    def handles(self) -> Int64:
        """Messages that an actor handled, by actor, each one's in the order of their starts."""
        rows = self.named(names.ACTOR_HANDLE)
        unhandled = self.has(names.RESULT, names.DEAD_LETTER) | self.has(
            names.RESULT, names.DROPPED
        )
        rows = rows[~unhandled[rows] & (self.actor[rows] >= 0)]
        seq = self.columns.numbers(names.SEQ)
        return rows[np.lexsort((seq[rows], self.start[rows], self.actor[rows]))]

    def by_actor(self, rows: Int64) -> list[Int64]:
        """Rows that lie by actor, in a part for each."""
        if not rows.size:
            return []
        return np.split(rows, np.flatnonzero(np.diff(self.actor[rows])) + 1)

    def actor_of_task(self, key: str) -> Int64:
        """int64[n]: the actor that runs as the task which the attribute names; −1 for none."""
        task, named = (self.key(self.columns.codes(k)) for k in (names.PROC, key))
        known = np.flatnonzero((task >= 0) & (self.actor >= 0))
        tasks, first = np.unique(task[known], return_index=True)
        return look_up(tasks, self.actor[known[first]], named)

    def actor_at(self, row: Int64) -> Int64:
        """The actor whose handling of a message is that row of the table; −1 for none."""
        handles = self.named(names.ACTOR_HANDLE)
        return look_up(self.rows[handles], self.actor[handles], row)

    def key(self, code: Int32) -> Int64:
        """int64[n]: one number for process and text, as `actor` has it; −1 for no text."""
        return np.where(code >= 0, (self._process << 32) | code, NONE)
