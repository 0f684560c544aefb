"""The traces of a period in columns, a part at a time, and each trace whole in one part.

A file is a part, but for the traces that it shares with other files. Their rows wait until their
last file has been read, and then form a second part of that file. Memory: one file, the rows that
wait, and 16 bytes for each shared trace.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.serve.query.columns import ELSEWHERE, Source, SpanColumns
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.relations import find_copies, find_parents, number_rows
from spanproof.serve.query.spans import KeySet, hash_traces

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
    """Of shared traces. The links refer to these rows."""

    operation: Int32
    span_id: Int64
    start: Int64
    end: Int64
    parent_id: Int64
    trace_id: np.ndarray
    links: np.ndarray


class Home(NamedTuple):
    """Stands for the traces whose last spans a file has. Equal homes have the same spans.

    - `sources`: the files that have spans of them, with this one last.
    - `passed_on`: a hash of those of the file's traces that go on in a later file.
    """

    sources: tuple[Source, ...]
    passed_on: int


class _Shared(NamedTuple):
    """By shared trace of a file: its number there, and the place of its home."""

    traces: Int64
    last: Int64


class PeriodSpans:
    """`files` are all, oldest first; `near` has the numbers of those with spans of the period.

    `used_files` have a span of the period or of one of its traces, and `homes` has that of each.
    Raises OSError, as reading the index does. O(all traces).
    """

    def __init__(self, files: Sequence[SpanColumns], near: set[int]) -> None:
        self.files, self._near = files, near
        self.near_files = [file for file in files if file.source.number in near]
        far_files = [file for file in files if file.source.number not in near]
        shared = KeySet(_find_shared(self.near_files, far_files))
        self.used_files: list[SpanColumns] = []
        last, found = np.zeros(len(shared), np.int64), []
        for file in files:
            number = shared.find(hash_traces(file.read_trace_ids())) if len(shared) else last
            traces = np.flatnonzero(number >= 0)
            if traces.size or file.source.number in near:
                last[number[traces]] = len(self.used_files)
                self.used_files.append(file)
                found.append((traces, number[traces]))
        self._shared = [_Shared(traces, last[numbers]) for traces, numbers in found]
        self.homes = [*self._list_homes()]

    @staticmethod
    def select(index: SpanIndex, since: int, until: int) -> PeriodSpans:
        near = index.find_files(since, until)
        return PeriodSpans([*index.read_newest_first()][::-1] if near else [], near)

    def read_parts(
        self,
        number_operations: Callable[[SpanColumns], Int32],
        read_start: Callable[[SpanColumns], np.ndarray] = SpanColumns.read_start,
    ) -> Iterator[Part]:
        """`number_operations` gives the caller's number for each of a file's operations."""
        homes = self.read_homes(set(self.homes), number_operations, read_start)
        return (part for parts in homes for part in parts)

    def read_homes(
        self,
        wanted: Container[Home],
        number_operations: Callable[[SpanColumns], Int32],
        read_start: Callable[[SpanColumns], np.ndarray] = SpanColumns.read_start,
    ) -> Iterator[list[Part]]:
        """The parts of each of these, in the order of `homes`. No file is read twice."""
        is_wanted = np.array([home in wanted for home in self.homes], np.bool_)
        waiting: dict[int, list[_Rows]] = defaultdict(list)
        for at, (file, shared) in enumerate(zip(self.used_files, self._shared, strict=True)):
            receivers = distinct(shared.last[is_wanted[shared.last]]).tolist()
            if not is_wanted[at] and not receivers:
                continue
            part = _read_part(file, number_operations(file), read_start(file))
            part.is_whole[shared.traces] = False
            if receivers:
                rows, last = _cut_shared(file, part, shared)
                for receiver in receivers:
                    waiting[receiver].append(_take(rows, last == receiver))
            if is_wanted[at]:
                joined = [_join(waiting.pop(at))] if at in waiting else []
                yield [part] * (file.source.number in self._near) + joined

    def _list_homes(self) -> Iterator[Home]:
        earlier: dict[int, list[Source]] = defaultdict(list)
        for at, (file, shared) in enumerate(zip(self.used_files, self._shared, strict=True)):
            goes_on = shared.last != at
            for last in distinct(shared.last[goes_on]).tolist():
                earlier[last].append(file.source)
            yield Home((*earlier.pop(at, ()), file.source), hash(shared.traces[goes_on].tobytes()))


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


def _cut_shared(file: SpanColumns, part: Part, shared: _Shared) -> tuple[_Rows, Int64]:
    """With the place of each row's home."""
    is_shared = ~part.is_whole.take(part.trace)
    rows = np.flatnonzero(is_shared)
    trace, parent = part.trace[rows], part.parent[rows]
    parent_id = np.where(parent >= 0, part.span_id[parent.clip(0)], 0)
    outside = is_shared[part.parent == ELSEWHERE]
    parent_id[parent == ELSEWHERE] = file.read_outside_parent_ids()[outside]
    columns = (column[rows] for column in (part.operation, part.span_id, part.start, part.end))
    cut = _Rows._make(
        (*columns, parent_id, part.trace_ids[trace], keep_links(part.links, is_shared))
    )
    return cut, shared.last[np.searchsorted(shared.traces, trace)]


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
        offset += piece.span_id.size
    rows = _Rows._make(map(np.concatenate, zip(*pieces, strict=True)))
    trace = number_rows(*rows.trace_id.view(np.int64).reshape(-1, 2).T)
    is_first = ~find_copies(trace, rows.span_id, rows.start, rows.end, rows.operation)
    rows, trace = _take(rows, is_first), trace[is_first]
    trace_ids = np.zeros(trace.max() + 1, "S16")
    trace_ids[trace] = rows.trace_id
    parent = find_parents(trace, rows.span_id, trace, rows.parent_id)
    is_whole = np.ones(trace_ids.size, np.bool_)
    return Part(rows.operation, trace, *rows[1:4], parent, rows.links, trace_ids, is_whole)
