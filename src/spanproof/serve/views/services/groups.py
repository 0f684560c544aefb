"""Counts spans by their operation and their place among the services."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import LimitError
from spanproof.kernels import span_groups as k
from spanproof.serve.query.periods import Part
from spanproof.serve.views.services.durations import (
    Histograms,
    add_up_cells,
    pack_cells,
    renumber_cells,
    unpack_cells,
)
from spanproof.serve.views.services.operations import OperationTable
from spanproof.table.schema import TIME_MAX

GROUPS_MAX: Final = 2**17
_PAGES_MAX: Final = 2**18  # memory is taken only for those that are used
_LOOSE_CELLS_MAX: Final = 2**19
_TOO_MANY: Final = "there are too many different operations"
GROUP: Final = np.dtype(
    [
        *((field, "<i8") for field in ("key", "first", "last", "n", "queries")),
        ("example", [("trace_id", "V16"), ("span_id", "<i8"), ("n_spans", "<i4")]),
    ]
)
"""A `Group` in an array."""


class Example(NamedTuple):
    """A span, and the size of its trace."""

    trace_id: bytes
    span_id: int
    n_spans: int


class Group(NamedTuple):
    """Spans of one operation. Operations are numbers of the table, or −1.

    - `flags`: see `IS_REQUEST` in the kernel.
    - `parent`: the operation of the parent, for an answer, a client's only call, and below AI.
    - `callee`: that of the only answer.
    - `starts_ns`: of the first and the last span.
    - `n_queries`: that its spans make, if they are requests.
    """

    key: int
    flags: int
    operation: int
    parent: int
    callee: int
    n_spans: int
    starts_ns: tuple[int, int]
    example: Example
    n_queries: int = 0


class Counted(NamedTuple):
    """Of a part. `size` is by trace, the others by row; see the kernels."""

    size: Int32
    key: Int64
    group: Int32
    bucket: Int32


class GroupCounter:
    """For the traces that began from `since` to before `until`. O(spans)."""

    def __init__(self, since: int, until: int) -> None:
        self._period = min(since, TIME_MAX), min(until - 1, TIME_MAX)
        self._slots = np.zeros(2 * GROUPS_MAX, np.int32)
        self._groups = np.zeros((GROUPS_MAX, k.GROUP_NUMBERS), np.int64)
        self._pages = np.zeros((GROUPS_MAX, k.PAGE_SIZE), np.int32)
        self._counts = np.zeros((_PAGES_MAX, k.PAGE_SIZE), np.int32)
        self._first_rows = np.zeros(GROUPS_MAX, np.int32)
        self._state = np.zeros(k.STATE_NUMBERS, np.int64)
        self._state[k.FIRST_ROOT_START] = TIME_MAX
        self._examples = [np.zeros(0, GROUP["example"])]

    @property
    def period_ns(self) -> tuple[int, ...]:
        """The first start and the last end of the traces' roots, if any."""
        first, last = self._state[[k.FIRST_ROOT_START, k.LAST_ROOT_END]].tolist()
        return (first, last) if last else ()

    def choose(self, part: Part) -> Int32:
        """By trace: its spans if it began in the period, or else 0."""
        times, is_whole = (part.start, part.end), part.is_whole.view(np.uint8)
        size, root = np.empty((2, part.trace_ids.size), np.int32)
        k.choose_traces(
            part.trace, part.parent, *times, is_whole, *self._period, size, root, self._state
        )
        return np.asarray(size)

    def add(self, part: Part, key: Int64) -> Counted:
        """Raises LimitError."""
        size, trace, start, end = self.choose(part), part.trace, part.start, part.end
        group, bucket = np.empty((2, key.size), np.int32)
        tables = (one.reshape(-1) for one in (self._slots, self._groups, self._pages, self._counts))
        n_known, written = self._state[k.N_GROUPS], (self._state, group, bucket, self._first_rows)
        if k.count_spans(key, trace, start, end, size, *tables, *written) == k.FULL:
            raise LimitError(_TOO_MANY)
        new = self._first_rows[n_known : self._state[k.N_GROUPS]]
        self._examples.append(examples := np.empty(new.size, GROUP["example"]))
        examples["trace_id"] = part.trace_ids[trace[new]].view("V16")
        examples["span_id"], examples["n_spans"] = part.span_id[new], size[trace[new]]
        return Counted(size, key, group, bucket)

    def list_groups(self) -> tuple[np.ndarray, Int64]:
        """A GROUP for each, without its queries, and the cells of their histograms."""
        n = self._state[k.N_GROUPS]
        owner, place = np.nonzero(self._pages[:n])
        counts = self._counts[self._pages[owner, place]]
        page, within = np.nonzero(counts)
        groups = np.zeros(n, GROUP)
        groups["key"], groups["first"], groups["last"] = self._groups[:n].T
        groups["n"] = np.bincount(owner, counts.sum(axis=1), n)
        groups["example"] = np.concatenate(self._examples)
        buckets = place[page] * k.PAGE_SIZE + within
        sizes = counts[page, within].astype(np.int64)
        return groups, pack_cells(Histograms(owner[page], buckets, sizes))


class GroupTotal:
    """Adds up what several counters list. Groups are numbered by their first appearance."""

    def __init__(self) -> None:
        self._groups, self._cells = np.zeros(0, GROUP), [np.zeros(0, np.int64)]
        self._numbers: dict[int, int] = {}

    def add(self, groups: np.ndarray, cells: Int64) -> Int64:
        """Returns the number of each group. Raises LimitError."""
        known, n_known = self._numbers, len(self._numbers)
        keys = groups["key"].tolist()
        numbers = np.array([known.setdefault(key, len(known)) for key in keys], np.int64)
        if len(known) > GROUPS_MAX:
            raise LimitError(_TOO_MANY)
        is_old, total = numbers < n_known, self._groups
        old = numbers[is_old]
        merges = {"first": np.minimum, "last": np.maximum, "n": np.add, "queries": np.add}
        for field, merge in merges.items():
            total[field][old] = merge(total[field][old], groups[field][is_old])
        if len(known) > n_known:
            self._groups = np.append(total, groups[~is_old])
        self._cells.append(renumber_cells(cells, numbers))
        if sum(loose.size for loose in self._cells[1:]) > _LOOSE_CELLS_MAX:
            self._cells = [add_up_cells(self._cells)]
        return numbers

    def copy(self) -> GroupTotal:
        if len(self._cells) > 1:
            self._cells = [add_up_cells(self._cells)]
        total = GroupTotal()
        total._groups, total._cells = self._groups.copy(), self._cells.copy()
        total._numbers = self._numbers.copy()
        return total

    def list_groups(self) -> tuple[list[Group], Histograms]:
        columns = (self._groups[field].tolist() for field in GROUP.names or ())
        groups = [
            Group(key, *_split_key(key), n, (first, last), Example(*example), n_queries)
            for key, first, last, n, n_queries, example in zip(*columns, strict=True)
        ]
        return groups, unpack_cells(add_up_cells(self._cells))


def write_keys(part: Part, table: OperationTable) -> Int64:
    """By row: the key of its group."""
    n, columns = part.trace.size, (part.operation, part.parent, part.start, part.end)
    key, scratch = np.empty(n, np.int64), (np.empty(n, np.uint8), np.empty(n, np.int32))
    k.write_keys(*columns, table.service, table.kind, table.is_of_ai.view(np.uint8), *scratch, key)
    if table.is_replay.any():
        key[table.is_replay[part.operation]] &= ~k.IS_REQUEST
    return key


def _split_key(key: int) -> tuple[int, int, int, int]:
    mask = (1 << k.OPERATION_BITS) - 1
    own, parent, callee = (
        (key >> at & mask) - 1 for at in (k.AT_OPERATION, k.AT_PARENT, k.AT_CALLEE)
    )
    return key & (1 << k.AT_OPERATION) - 1, own, parent, callee
