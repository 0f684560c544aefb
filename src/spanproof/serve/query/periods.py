"""The traces of a period in columns, a part at a time, and each trace whole in one part.

A file is a part, but for the traces that it shares with other files. Their rows wait until their
last file has been read, and then form parts of their own. Memory: one file, the rows that wait,
and 16 bytes for each shared trace.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.serve.query.columns import ELSEWHERE, SpanColumns
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.relations import find_copies, find_parents, number_rows
from spanproof.serve.query.spans import KeySet, hash_traces

_JOINED_ROWS_MIN: Final = 100_000
_SORTED_KEYS_MAX: Final = 2**21  # more traces are compared in several passes


class Part(NamedTuple):
    """Columns as in `SpanColumns`, with signed times. `is_whole` is by trace: skip the others."""

    operation: Int32
    trace: Int32
    span_id: Int64
    start: Int64
    end: Int64
    parent: Int32
    links: np.ndarray
    trace_ids: np.ndarray
    is_whole: Mask


class _Rows(NamedTuple):
    """Of shared traces; `trace` numbers the hashes of their ids. The links refer to these rows."""

    operation: Int32
    trace: Int64
    span_id: Int64
    start: Int64
    end: Int64
    parent_id: Int64
    trace_id: np.ndarray
    links: np.ndarray


class PeriodSpans:
    """`files` are all, oldest first; `near` has the numbers of those with spans of the period.

    Raises OSError, as reading the index does. O(all traces).
    """

    def __init__(self, files: Sequence[SpanColumns], near: set[int]) -> None:
        self._files, self._near = files, near
        self.near_files = [file for file in files if file.source.number in near]
        far_files = [file for file in files if file.source.number not in near]
        self._shared = KeySet(_find_shared(self.near_files, far_files))
        self._last_file = np.zeros(len(self._shared), np.int64)
        self._shared_of: list[tuple[Int64, Int64]] = []  # by file: its traces, and their numbers
        for at, file in enumerate(files if len(self._shared) else ()):
            number = self._shared.find(hash_traces(file.read_trace_ids()))
            traces = np.flatnonzero(number >= 0)
            self._shared_of.append((traces, number[traces]))
            self._last_file[number[traces]] = at

    @staticmethod
    def select(index: SpanIndex, since: int, until: int) -> PeriodSpans:
        near = {file.source.number for file in index.read_newest_first(since, until)}
        return PeriodSpans([*index.read_newest_first()][::-1] if near else [], near)

    def read_parts(
        self,
        number_operations: Callable[[SpanColumns], Int32],
        read_start: Callable[[SpanColumns], np.ndarray] = SpanColumns.read_start,
    ) -> Iterator[Part]:
        """`number_operations` gives the caller's number for each of a file's operations."""
        waiting: dict[int, list[_Rows]] = defaultdict(list)
        complete: list[_Rows] = []
        none = np.zeros(0, np.int64)
        for at, file in enumerate(self._files):
            traces, numbers = self._shared_of[at] if self._shared_of else (none, none)
            if file.source.number not in self._near and not traces.size:
                continue
            part = _read_part(file, number_operations(file), read_start(file))
            if traces.size:
                part.is_whole[traces] = False
                rows = _cut_shared(file, part, traces, numbers)
                last_file = self._last_file[rows.trace]
                for last in distinct(self._last_file[numbers]).tolist():
                    waiting[last].append(_take(rows, last_file == last))
            if file.source.number in self._near:
                yield part
            complete += waiting.pop(at, ())
            if sum(rows.trace.size for rows in complete) >= _JOINED_ROWS_MIN:
                yield _join(complete)
                complete = []
        if complete:
            yield _join(complete)


def _find_shared(near: Sequence[SpanColumns], far: Sequence[SpanColumns]) -> Int64:
    """The hashes of the traces that a near file has, and another file too."""
    n_passes = 1 + sum(file.n_traces for file in near) // _SORTED_KEYS_MAX
    shared = []
    for nth in range(n_passes):
        hashes = (hash_traces(file.read_trace_ids()) for file in near)
        chosen = (own[own % n_passes == nth] if n_passes > 1 else own for own in hashes)
        keys = np.concatenate([np.zeros(0, np.int64), *chosen])
        keys.sort()
        shared.append(keys[1:][keys[1:] == keys[:-1]])
        known = KeySet(keys if far else keys[:0])
        for file in far:
            own = hash_traces(file.read_trace_ids())
            shared.append(own[known.find(own) >= 0])
    return np.concatenate(shared)


def _read_part(file: SpanColumns, numbers: Int32, start: np.ndarray) -> Part:
    trace_ids = file.read_trace_ids()
    return Part(
        numbers.take(file.read_operation()),
        file.read_trace().astype(np.int32, copy=False),
        file.read_span_id(),
        start.view(np.int64),
        file.read_end().view(np.int64),
        file.read_parent().astype(np.int32, copy=False),
        file.read_links(),
        trace_ids,
        np.ones(trace_ids.size, np.bool_),
    )


def _cut_shared(file: SpanColumns, part: Part, traces: Int64, numbers: Int64) -> _Rows:
    is_shared = ~part.is_whole.take(part.trace)
    rows = np.flatnonzero(is_shared)
    trace, parent = part.trace[rows], part.parent[rows]
    parent_id = np.where(parent >= 0, part.span_id[parent.clip(0)], 0)
    outside = is_shared[part.parent == ELSEWHERE]
    parent_id[parent == ELSEWHERE] = file.read_outside_parent_ids()[outside]
    return _Rows(
        part.operation[rows],
        numbers[np.searchsorted(traces, trace)],
        part.span_id[rows],
        part.start[rows],
        part.end[rows],
        parent_id,
        part.trace_ids[trace],
        keep_links(part.links, is_shared),
    )


def keep_links(links: np.ndarray, is_kept: Mask) -> np.ndarray:
    """Those of the kept rows, which are numbered again."""
    links = links[is_kept[links["row"]]]
    if links.size:
        links["row"] = np.searchsorted(np.flatnonzero(is_kept), links["row"])
    return links


def _take(rows: _Rows, is_kept: Mask) -> _Rows:
    if is_kept.all():
        return rows
    columns = (column[is_kept] for column in rows[:-1])
    return _Rows._make((*columns, keep_links(rows.links, is_kept)))


def _join(pieces: list[_Rows]) -> Part:
    offset = 0
    for piece in pieces:
        piece.links["row"] += offset
        offset += piece.trace.size
    rows = _Rows._make(map(np.concatenate, zip(*pieces, strict=True)))
    trace = number_rows(*rows.trace_id.view(np.int64).reshape(-1, 2).T)
    is_first = ~find_copies(trace, rows.span_id, rows.start, rows.end, rows.operation)
    rows, trace = _take(rows, is_first), trace[is_first]
    trace_ids = np.zeros(trace.max() + 1, "S16")
    trace_ids[trace] = rows.trace_id
    parent = find_parents(trace, rows.span_id, trace, rows.parent_id)
    is_whole = np.ones(trace_ids.size, np.bool_)
    return Part(rows.operation, trace, *rows[2:5], parent, rows.links, trace_ids, is_whole)
