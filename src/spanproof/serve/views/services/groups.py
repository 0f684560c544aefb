"""Counts spans by their operation and their place among the services."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import LimitError
from spanproof.kernels import span_groups as k
from spanproof.serve.query.periods import Part
from spanproof.serve.views.services.durations import Histograms
from spanproof.serve.views.services.operations import OperationTable
from spanproof.table.schema import TIME_MAX

GROUPS_MAX: Final = 2**17
_PAGES_MAX: Final = 2**18  # memory is taken only for those that are used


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
    """

    key: int
    flags: int
    operation: int
    parent: int
    callee: int
    n_spans: int
    starts_ns: tuple[int, int]
    example: Example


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
        self._examples: list[Example] = []

    @property
    def period_ns(self) -> tuple[int, ...]:
        """The first start and the last end of the traces' roots, if any."""
        first, last = self._state[[k.FIRST_ROOT_START, k.LAST_ROOT_END]].tolist()
        return (first, last) if last else ()

    def add(self, part: Part, key: Int64, rows: Int64 | None = None) -> Counted:
        """All spans, or those of `rows`, to which the result then refers. Raises LimitError."""
        times, is_whole = (part.start, part.end), part.is_whole.view(np.uint8)
        size, root = np.empty((2, part.trace_ids.size), np.int32)
        k.choose_traces(
            part.trace, part.parent, *times, is_whole, *self._period, size, root, self._state
        )
        chosen = slice(None) if rows is None else rows
        key, trace, start, end = key[chosen], part.trace[chosen], *(one[chosen] for one in times)
        group, bucket = np.empty((2, key.size), np.int32)
        tables = (one.reshape(-1) for one in (self._slots, self._groups, self._pages, self._counts))
        written = self._state, group, bucket, self._first_rows
        if k.count_spans(key, trace, start, end, size, *tables, *written) == k.FULL:
            raise LimitError("there are too many different operations")
        new = self._first_rows[len(self._examples) : self._state[k.N_GROUPS]]
        fields = part.trace_ids[trace[new]].view("V16"), part.span_id[chosen][new], size[trace[new]]
        self._examples += map(Example, *(field.tolist() for field in fields))
        return Counted(size, key, group, bucket)

    def list_groups(self) -> tuple[list[Group], Histograms]:
        n = len(self._examples)
        owner, place = np.nonzero(self._pages[:n])
        counts = self._counts[self._pages[owner, place]]
        page, within = np.nonzero(counts)
        histograms = Histograms(
            owner[page], place[page] * k.PAGE_SIZE + within, counts[page, within].astype(np.int64)
        )
        sizes = np.bincount(owner, counts.sum(axis=1), n).astype(np.int64).tolist()
        rows = zip(self._groups[:n].tolist(), sizes, self._examples, strict=True)
        groups = [
            Group(key, *_split_key(key), size, (first, last), example)
            for (key, first, last), size, example in rows
        ]
        return groups, histograms


def write_keys(part: Part, table: OperationTable) -> Int64:
    """By row: the key of its group."""
    n, columns = part.trace.size, (part.operation, part.parent, part.start, part.end)
    key, scratch = np.empty(n, np.int64), (np.empty(n, np.uint8), np.empty(n, np.int32))
    k.write_keys(*columns, table.service, table.kind, table.is_of_ai.view(np.uint8), *scratch, key)
    return key


def _split_key(key: int) -> tuple[int, int, int, int]:
    mask = (1 << k.OPERATION_BITS) - 1
    own, parent, callee = (
        (key >> at & mask) - 1 for at in (k.AT_OPERATION, k.AT_PARENT, k.AT_CALLEE)
    )
    return key & (1 << k.AT_OPERATION) - 1, own, parent, callee
