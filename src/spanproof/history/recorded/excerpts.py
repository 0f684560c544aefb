"""Some traces as a table of their own, so that reading a history costs only what it holds."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, lru_cache
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, without
from spanproof.history.recorded.answer import KEPT, Left, Recorded
from spanproof.history.recorded.selection import NOT_SELECTED
from spanproof.table import Table
from spanproof.table.identity import Identity, identify

FAN_OUT: Final = 8
"""How many excerpts are cut from one. With k in all, each span is copied O(log k) times."""
_CACHED: Final = 16


class Excerpt:
    """Whole traces of a table of `n_spans`. `rows` are their spans in it, ascending."""

    def __init__(self, table: Table, rows: Int64, n_spans: int) -> None:
        self.table, self.rows, self.n_spans = table, rows, n_spans

    @classmethod
    def of_all(cls, identity: Identity) -> Excerpt:
        """The whole table."""
        whole = cls(identity.table, np.arange(len(identity.table)), len(identity.table))
        whole.identity = identity
        return whole

    @cached_property
    def identity(self) -> Identity:
        """Its ids, resolved."""
        return identify(self.table)

    def keep(self, mask: Mask) -> Excerpt:
        """An excerpt of these of its spans."""
        return Excerpt(self.table.keep(mask, emptied=False), self.rows[mask], self.n_spans)

    def mark(self, rows: Int64) -> Mask:
        """bool[spans]: these rows of the whole table, all of which it holds."""
        mask = np.zeros(self.rows.size, np.bool_)
        mask[np.searchsorted(self.rows, rows)] = True
        return mask

    def find_traces(self, mask: Mask) -> Mask:
        """bool[spans]: the traces that have any of these spans."""
        trace = self.identity.trace + 1
        has_any = np.zeros(int(trace.max(initial=0)) + 1, np.bool_)
        has_any[trace[mask]] = True
        return has_any[trace]

    def locate(self, recorded: Recorded) -> Recorded:
        """A history that was read from the excerpt, as if from the whole table."""
        n_outside = self.n_spans - self.rows.size
        if not n_outside:
            return recorded
        left_out = {
            rule: Left(spans.n, tuple(self.rows[list(spans.rows)].tolist()))
            for rule, spans in recorded.left_out.items()
        }
        inside = left_out.pop(NOT_SELECTED, Left(0, ()))
        first = sorted([*inside.rows, *self._first_outside])[:KEPT]
        left_out = {NOT_SELECTED: Left(inside.n + n_outside, tuple(first)), **left_out}
        history = replace(recorded.history, row=self.rows[recorded.history.row])
        return replace(recorded, history=history, spans=self.n_spans, left_out=left_out)

    @cached_property
    def _first_outside(self) -> list[int]:
        candidates = np.arange(min(self.n_spans, self.rows.size + KEPT))
        return list(without(candidates, self.rows)[:KEPT].tolist())


class RunExcerpts:
    """Excerpts of successive runs, cut from blocks of runs that are cut from larger blocks."""

    def __init__(self, identity: Identity, run: Int32, n_runs: int) -> None:
        self._whole, self._run, self._n_runs = Excerpt.of_all(identity), run, n_runs
        self.between = lru_cache(_CACHED)(self._cut)

    def _cut(self, first: int, last: int) -> Excerpt:
        size = FAN_OUT
        while size <= last - first:
            size *= FAN_OUT
        begin = first - first % size  # a block is twice the size, so that it reaches `last`
        is_large = 2 * size >= self._n_runs
        block = self._whole if is_large else self.between(begin, begin + 2 * size - 1)
        run = self._run[block.rows]
        return block.keep((run >= first) & (run <= last))
