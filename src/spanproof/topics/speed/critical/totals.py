"""Critical paths of many traces added up: by operation and by calling context.

Sums are exact, in Python's integers where 64 bits would not do. A calling context is the
operations from the topmost parent in the trace down to the span. O(segments), and the
ancestors of the spans on the paths.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.calls.labels import Labels
from spanproof.calls.paths import Paths
from spanproof.table.identity import Identity
from spanproof.topics.speed.critical.contexts import (
    Contexts,
    Operation,
    number_contexts,
)
from spanproof.vocabulary.attributes import SERVICE_NAME

QUANTILES: Final = (0.5, 0.9, 0.99)
_DENSE_MAX: Final = 1 << 22
FRAMES_MAX: Final = 500_000  # operations in all contexts that are spelt out


@dataclass(frozen=True)
class Totals:
    """Critical path time, summed by operation or calling context. Create it with `totals_of`.

    - `label`, int32[n]: the number of each span's operation.
    - `operations`: the operations by number, including those that are on no path.
    """

    paths: Paths
    label: Int32
    operations: tuple[Operation, ...]

    @cached_property
    def charged(self) -> Int32:
        """int32[s]: the operation that each segment is attributed to, or −1 for time in flight."""
        return np.where(self.paths.waits == 0, self.label[self.paths.row], np.int32(-1))

    @cached_property
    def exclusive_ns(self) -> list[int]:
        """The critical path time that is attributed to each operation."""
        return self._sums(self.charged, len(self.operations))

    @cached_property
    def in_flight_ns(self) -> list[int]:
        """For each operation, the critical path time that its spans spent waiting to start."""
        if not self.paths.waits.any():
            return [0] * len(self.operations)
        waiting = np.where(self.paths.waits != 0, self.label[self.paths.row], -1)
        return self._sums(waiting.astype(np.int32), len(self.operations))

    @cached_property
    def total_ns(self) -> int:
        """The total duration of all paths, including time in flight. Shares are relative to it."""
        return sum(self.exclusive_ns) + sum(self.in_flight_ns)

    @cached_property
    def n_traces(self) -> list[int]:
        """Internal: by operation, the traces whose path it is on."""
        return self._met(self.charged, len(self.operations))

    def contexts(self) -> Contexts:
        """Return the tree of calling contexts, as data that merges."""
        context, caller, called = self._contexts
        of_row = np.full(self.label.size, -1, np.int32)
        of_row[self.paths.row[context >= 0]] = context[context >= 0]
        # Contexts are numbered as the rows reach them.
        first = np.searchsorted(np.maximum.accumulate(of_row), np.arange(caller.size))
        return Contexts(
            caller.tolist(),
            [self.operations[k] for k in called.tolist()],
            self._sums(context, caller.size),
            self._met(context, caller.size),
            self.paths.calls.identity.table.positions[first].tolist(),
        )

    def times_by_trace(self) -> tuple[Int64, Int64]:
        """Internal: for each operation on each path, (the operation, its time there)."""
        paths = self.paths
        trace = np.repeat(np.arange(paths.begin.size, dtype=np.int64), np.diff(paths.bounds))
        mine = self.charged >= 0
        pair = self.charged[mine] * np.int64(paths.begin.size) + trace[mine]
        pairs, number = np.unique(pair, return_inverse=True)
        length = np.zeros(pairs.size, np.int64)  # in one trace: never longer than it
        np.add.at(length, number, (paths.high - paths.low)[mine])
        return pairs // max(paths.begin.size, 1), length

    @cached_property
    def _contexts(self) -> tuple[Int32, Int32, Int32]:
        """(int32[s]: context of each segment, −1 in flight; its caller; its operation)."""
        rows = np.flatnonzero(self.paths.on_path).astype(np.int32)
        context, caller, called = number_contexts(rows, self.paths.calls.above, self.label)
        of_segment = np.where(self.paths.waits == 0, context[self.paths.row], -1)
        return of_segment.astype(np.int32), caller, called

    def _sums(self, group: Int32, n_groups: int) -> list[int]:
        from spanproof.kernels.critical_path import sums

        high, low = np.zeros(n_groups, np.int64), np.zeros(n_groups, np.int64)
        sums(group, self.paths.low, self.paths.high, high, low)
        return whole_numbers(high, low)

    def _met(self, group: Int32, n_groups: int) -> list[int]:
        from spanproof.kernels.critical_path import groups_met

        last, count = np.full(n_groups, -1, np.int32), np.zeros(n_groups, np.int32)
        groups_met(self.paths.bounds, group, last, count)
        found: list[int] = count.tolist()
        return found


def sums_of(group: Integers, amount: Int64, n_groups: int) -> list[int]:
    """The exact sum of each group's amounts; a negative group is not counted."""
    from spanproof.kernels.critical_path import sums

    high, low = np.zeros(n_groups, np.int64), np.zeros(n_groups, np.int64)
    zero = np.zeros(amount.size, np.int64)
    sums(np.ascontiguousarray(group, np.int32), zero, np.ascontiguousarray(amount), high, low)
    return whole_numbers(high, low)


def totals_of(paths: Paths, labels: Labels | None = None) -> Totals:
    """Group the paths' spans into operations by service and name, and return their totals.

    If `labels` is given, they are used instead of the span names. O(spans).
    """
    return Totals(paths, *number_operations(paths.calls.identity, labels))


def number_operations(
    identity: Identity, labels: Labels | None
) -> tuple[Int32, tuple[Operation, ...]]:
    """(int32[n]: the number of each span's operation; the operations by number)."""
    table = identity.table
    if labels is None:
        codes, names = table.codes("spans", "name")
        texts = names.to_pylist()
    else:
        codes, texts = labels.code, labels.texts
    services = table.attribute("resources", SERVICE_NAME)
    spelt = ["" if value is None else str(value) for value in services]
    numbers: dict[str, int] = {}
    of_resource = np.array([numbers.setdefault(s, len(numbers)) for s in spelt], np.int64)
    listed = list(numbers)
    width = max(len(texts), 1)
    pair = of_resource[identity.resource] * width + codes
    label, found = _dense(pair, max(len(listed), 1) * width)
    services_of, names_of = (found // width).tolist(), (found % width).tolist()
    operations = tuple(
        Operation(listed[s], texts[k]) for s, k in zip(services_of, names_of, strict=True)
    )
    return label, operations


def _dense(number: Int64, n_numbers: int) -> tuple[Int32, Int64]:
    """(int32[n]: dense numbers; what each stands for, ascending)."""
    if n_numbers > max(_DENSE_MAX, 4 * number.size):
        found, label = np.unique(number, return_inverse=True)
        return label.astype(np.int32), found
    there = np.zeros(n_numbers, np.bool_)
    there[number] = True
    found = np.flatnonzero(there)
    dense = np.zeros(n_numbers, np.int32)
    dense[found] = np.arange(found.size)
    return dense[number], found


def whole_numbers(high: Int64, low: Int64) -> list[int]:
    """Sums of two words as the integers that they are."""
    return [(h << 32) + w for h, w in zip(high.tolist(), low.tolist(), strict=True)]
