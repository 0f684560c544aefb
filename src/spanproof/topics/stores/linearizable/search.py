"""Runs the compiled search within its budget.

Decides how much memory it gets, and answers what it asks of a specification. Refuses to know what
the operations mean.
"""

from __future__ import annotations

from time import thread_time
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Mask
from spanproof.guards.budget import check_deadline
from spanproof.kernels import linear_search as kernel
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.linearizable.arrangement import Asked, arranged
from spanproof.topics.stores.linearizable.transitions import Steps, Table

_AT_ONCE: Final = 50_000  # steps between two looks at the clock


class Question(NamedTuple):
    """`initial`: the state that each group begins with, word by word; `table`: the steps that the
    numbers do not say."""

    asked: Asked
    initial: Int64
    table: Table | None


class Found(NamedTuple):
    """What the search knows; numbers are entries of what was asked.

    violated  some group has no explanation
    lacking   "" if it was decided; else "steps", "bytes" or "seconds"
    order     entries in an order that explains the groups before that one, each group on its own
    point     when each of them took effect
    reached   of that group, all that returned up to the point that could be explained …
    stuck     … and what returned next; −1 if all was explained
    steps     how often an operation was tried, or a specification asked
    """

    violated: bool
    lacking: str
    order: Int64
    point: Int64
    reached: Int64
    stuck: int
    steps: int


class Search:
    """The kernel's arrays, which outlive its calls. O(operations) bytes, and what it remembers."""

    def __init__(self, question: Question, budget: Budget) -> None:
        asked, initial, table = question
        self._ready, self._table, self._budget = arranged(asked), table or Table(), budget
        columns = self._ready.columns
        n, m, forms = self._ready.entry.size, columns[4].size, columns[2].size - 1
        words = initial.size // max(columns[0].size - 1, 1)
        self._initial = initial
        self._heads, self._pool = np.zeros(256, np.int64), np.empty(4096 + 4 * words, np.int64)
        self._asked = np.empty(512 if isinstance(table, Steps) else 2, np.int64)
        self._at = np.zeros(14, np.int64)
        self._order, self._point = np.empty(n, np.int32), np.empty(n, np.int64)
        self._tally = np.zeros(forms, np.int32)
        waiting = np.empty(columns[0].size, np.int32)
        self._before = waiting, np.empty(words, np.int64), *np.empty((2, m + 1), np.int32)
        self._after = np.empty(m, np.uint8), np.empty(m, np.int32), np.empty(forms, np.int32)
        self._path = np.empty(n, np.int32), np.empty(n, np.int64), *np.empty((2, n), np.int32)
        self._mask = np.empty(m // kernel.BITS + 1, np.int64)

    def run(self, optional: Mask | None = None) -> Found:
        """An order for each group, up to the first that has none.

        `optional`: entries that may also have done nothing. The same question takes the same
        steps. O(steps · open operations).
        """
        at, columns = self._at, list(self._ready.columns)
        at[:] = 0
        self._pool[0] = 1
        self._heads[:] = 0
        if optional is not None:
            may = optional[self._ready.entry] * np.uint8(kernel.OPTIONAL)
            columns[8] = columns[8] | may
        until = thread_time() + self._budget.seconds if self._budget.seconds else 0.0
        limit, lacking, status = 0, "", kernel.SPENT
        while status not in {kernel.DONE, kernel.VIOLATED}:
            check_deadline()
            if status == kernel.SPENT:
                if limit >= self._budget.steps:
                    lacking = "steps"
                elif until and limit and thread_time() > until:
                    lacking = "seconds"
                limit = min(limit + _AT_ONCE, self._budget.steps)
            elif status == kernel.FULL:
                lacking = self._grow()
            else:
                lacking = self._answer()
            if lacking:
                break
            status = self._go_on(columns, limit)
        return self._found(violated=status == kernel.VIOLATED, lacking=lacking)

    def _go_on(self, columns: list[npt.NDArray[Any]], limit: int) -> int:
        return kernel.search(
            *(*columns, self._initial, self._table.keys, self._table.nexts, limit),
            *(*self._before, *self._after, self._tally, *self._path),
            *(self._heads, self._pool, self._mask, self._asked, self._at),
            *(self._order, self._point),
        )

    def _found(self, *, violated: bool, lacking: str) -> Found:
        entry, at = self._ready.entry, self._at.tolist()
        first, by_return = self._ready.columns[0], self._ready.columns[-1]
        written, reached, stuck = at[kernel.WRITTEN], entry[:0], -1
        if violated or lacking:
            deepest = at[kernel.DEEPEST]
            reached = entry[by_return[int(first[at[kernel.GROUP]]) : deepest]]
            if deepest < by_return.size:
                stuck = int(entry[by_return[deepest]])
        return Found(
            violated=violated,
            lacking=lacking,
            order=entry[self._order[:written]],
            point=self._point[:written],
            reached=reached,
            stuck=stuck,
            steps=at[kernel.STEPS],
        )

    def _grow(self) -> str:
        """Four times the memory, or what the budget allows; "bytes" if that is none."""
        states = self._table.bytes if isinstance(self._table, Steps) else 0
        fixed = states + 16 * self._table.keys.size + 32 * self._heads.size
        size = min(4 * self._pool.size, (self._budget.bytes - fixed) // 8)
        if size < self._pool.size + self._pool.size // 8:
            return "bytes"
        pool = np.empty(size, np.int64)
        pool[: self._pool.size] = self._pool
        heads = np.zeros(4 * self._heads.size, np.int64)
        kernel.relink(self._heads, heads, pool)
        self._pool, self._heads = pool, heads
        return ""

    def _answer(self) -> str:
        """Asks the specification for the steps that the table lacks; "bytes" if it has too many."""
        assert isinstance(self._table, Steps)
        asked = self._asked[: self._at[kernel.ASKED]].reshape(-1, 2)
        self._table.ask(*np.ascontiguousarray(asked.T))
        self._at[kernel.STEPS] += len(asked)
        used = self._table.bytes + 16 * self._table.keys.size + 8 * self._pool.size
        return "bytes" if used > self._budget.bytes else ""
