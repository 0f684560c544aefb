"""Spans as times alone: those of a table, or narrow rows that were sent from many tables."""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64
from spanproof.table.grouping import Groups


class Timeline:
    """Arrays are by row. `tiebreak`, the span id, orders spans that have equal times."""

    def __init__(self, start: Int64, end: Int64, tiebreak: Int64) -> None:
        self.start, self.end, self.tiebreak = map(np.ascontiguousarray, (start, end, tiebreak))
        self.duration = self.end - self.start

    def __len__(self) -> int:
        return self.start.size

    def by_start(self, groups: Groups) -> Groups:
        return groups.sort(self.start, self.end, self.tiebreak)

    def by_end(self, groups: Groups) -> Groups:
        return groups.sort(self.end, self.start, self.tiebreak)

    def cover(self, groups: Groups) -> tuple[Int64, Int64]:
        """Measure how the spans of each group overlap. The groups must be ordered by start.

        Return, by place, the time from which no earlier span of the group runs (at most the span's
        end); and, by group, the greatest number of spans of which no two overlap.
        """
        from spanproof.kernels.requests import cover

        own_start, in_turn = np.empty(groups.rows.size, np.int64), np.empty(len(groups), np.int64)
        cover(groups.bounds, groups.rows, self.start, self.end, own_start, in_turn)
        return own_start, in_turn
