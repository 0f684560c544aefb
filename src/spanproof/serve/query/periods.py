"""The traces of a period in columns, a part at a time, and each trace whole in one part.

Spans are stored as they arrive, so a trace can be *shared* by several files. Its *home* is the last
file that has a span of it. Files are read from the oldest on, and the rows of a shared trace wait
until its home is reached. So a file gives up to two parts:

    file   has spans of   first part: its own traces   second part: shared traces, joined
    1      a b c          a
    2      b d            d                            b, from files 1 and 2
    3      c e            e                            c, from files 1 and 3

A file is *near* if it may have spans of the period. A *far* file only completes the traces of near
ones, and gives no first part. Parts are not cut to the period; their reader does that.

Memory: one file, the rows that wait, and 16 bytes for each shared trace.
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
    """The columns of some spans, as in `SpanColumns` but with signed times.

    `trace_ids` and `is_whole` are by trace. A file's first part still has the rows of its shared
    traces. They are not whole and must be skipped, since they come again in a second part.
    """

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
    """Spans of shared traces, cut out of their file.

    They name their trace and parent by id, because numbers hold only within one file. All columns
    are by row but `links`, whose field `row` refers to these rows.
    """

    operation: Int32
    span_id: Int64
    start: Int64
    end: Int64
    parent_id: Int64
    trace_id: np.ndarray
    links: np.ndarray


class Home(NamedTuple):
    """Identifies the traces whose home is one file, as a key for caching what is counted of them.

    - `sources`: the files that have spans of these traces, with the home last.
    - `passed_on`: a hash of the numbers of the file's other traces, which go on in a later file.

    A `Source` includes its file's number of spans, so the key changes if one of the files grows or
    is evicted. It also changes if a late span moves a trace's home to a later file. So for a near
    file, an equal key means the same spans. What a far file gives depends on the period too.
    """

    sources: tuple[Source, ...]
    passed_on: int


class _Shared(NamedTuple):
    """The shared traces of one file. The two arrays are aligned."""

    traces: Int64  # their numbers in the file, ascending
    home: Int64  # an index into `PeriodSpans.used_files`


class PeriodSpans:
    """Finds the files that a period needs and the home of each trace, and reads their parts.

    `files` are all files, oldest first, and `near` has the numbers of the near ones. `used_files`
    are those and the far files that share a trace with one; `homes` is aligned with them. Raises
    OSError, as reading the index does. O(all traces).
    """

    def __init__(self, files: Sequence[SpanColumns], near: set[int]) -> None:
        self.files, self._near = files, near
        self.near_files = [file for file in files if file.source.number in near]
        far_files = [file for file in files if file.source.number not in near]
        shared = KeySet(_find_shared(self.near_files, far_files))
        self.used_files: list[SpanColumns] = []
        home = np.zeros(len(shared), np.int64)  # by a trace's number in `shared`
        found = []  # by used file: the numbers of its shared traces in the file, and in `shared`
        for file in files:
            if len(shared):
                number = shared.find(hash_traces(file.read_trace_ids()))  # −1 if it is not shared
            else:
                number = np.zeros(0, np.int64)
            traces = np.flatnonzero(number >= 0)
            if traces.size or file.source.number in near:
                home[number[traces]] = len(self.used_files)  # until a later file has the trace
                self.used_files.append(file)
                found.append((traces, number[traces]))
        self._shared = [_Shared(traces, home[numbers]) for traces, numbers in found]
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
        """Yield all parts. `number_operations` maps a file's operations to the caller's numbers."""
        homes = self.read_homes(set(self.homes), number_operations, read_start)
        return (part for parts in homes for part in parts)

    def read_homes(
        self,
        wanted: Container[Home],
        number_operations: Callable[[SpanColumns], Int32],
        read_start: Callable[[SpanColumns], np.ndarray] = SpanColumns.read_start,
    ) -> Iterator[list[Part]]:
        """Yield the parts of each wanted home, in the order of `homes`. No file is read twice."""
        is_wanted = np.array([home in wanted for home in self.homes], np.bool_)
        waiting: dict[int, list[_Rows]] = defaultdict(list)  # by the index of their home
        for at, (file, shared) in enumerate(zip(self.used_files, self._shared, strict=True)):
            # A file that is not wanted itself must still be read if a wanted home needs its rows.
            receivers = distinct(shared.home[is_wanted[shared.home]]).tolist()
            if not is_wanted[at] and not receivers:
                continue
            part = _read_part(file, number_operations(file), read_start(file))
            part.is_whole[shared.traces] = False
            if receivers:
                rows, home_by_row = _cut_shared(file, part, shared)
                for receiver in receivers:
                    waiting[receiver].append(_take(rows, home_by_row == receiver))
            if is_wanted[at]:
                parts = [part] if file.source.number in self._near else []
                if at in waiting:
                    parts.append(_join(waiting.pop(at)))
                yield parts

    def _list_homes(self) -> Iterator[Home]:
        earlier: dict[int, list[Source]] = defaultdict(list)  # by the index of the home they feed
        for at, (file, shared) in enumerate(zip(self.used_files, self._shared, strict=True)):
            goes_on = shared.home != at
            for home in distinct(shared.home[goes_on]).tolist():
                earlier[home].append(file.source)
            yield Home((*earlier.pop(at, ()), file.source), hash(shared.traces[goes_on].tobytes()))


def _find_shared(near: Sequence[SpanColumns], far: Sequence[SpanColumns]) -> Int64:
    """Return the hashes of the traces that a near file shares with any other; some may repeat."""
    n_passes = 1 + sum(file.n_traces for file in near) // _SORTED_KEYS_MAX
    shared = []
    for nth in range(n_passes):
        hashes = (hash_traces(file.read_trace_ids()) for file in near)
        chosen = (own[own % n_passes == nth] if n_passes > 1 else own for own in hashes)
        keys = np.concatenate([np.zeros(0, np.int64), *chosen])
        keys.sort()
        # A file lists each trace once, so equal neighbours come from two files.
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
    """Return the rows of the file's shared traces, and for each row the index of its home."""
    is_shared = ~part.is_whole.take(part.trace)
    rows = np.flatnonzero(is_shared)
    trace, parent = part.trace[rows], part.parent[rows]
    parent_id = np.where(parent >= 0, part.span_id[parent.clip(0)], 0)
    # The file stores a parent's id only for the rows whose parent is ELSEWHERE, in their order.
    outside = is_shared[part.parent == ELSEWHERE]
    parent_id[parent == ELSEWHERE] = file.read_outside_parent_ids()[outside]
    columns = (column[rows] for column in (part.operation, part.span_id, part.start, part.end))
    cut = _Rows._make(
        (*columns, parent_id, part.trace_ids[trace], keep_links(part.links, is_shared))
    )
    return cut, shared.home[np.searchsorted(shared.traces, trace)]


def keep_links(links: np.ndarray, is_kept: Mask) -> np.ndarray:
    """Return the links of the kept rows, with `row` counted among those rows alone."""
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
    """Make one part of the rows from several files. The pieces' links are changed in place."""
    offset = 0
    for piece in pieces:
        piece.links["row"] += offset
        offset += piece.span_id.size
    rows = _Rows._make(map(np.concatenate, zip(*pieces, strict=True)))
    trace = number_rows(*rows.trace_id.view(np.int64).reshape(-1, 2).T)
    # An exporter that retries can deliver the same span to two files.
    is_first = ~find_copies(trace, rows.span_id, rows.start, rows.end, rows.operation)
    rows, trace = _take(rows, is_first), trace[is_first]
    trace_ids = np.zeros(trace.max() + 1, "S16")
    trace_ids[trace] = rows.trace_id
    parent = find_parents(trace, rows.span_id, trace, rows.parent_id)
    is_whole = np.ones(trace_ids.size, np.bool_)
    return Part(
        rows.operation,
        trace,
        rows.span_id,
        rows.start,
        rows.end,
        parent,
        rows.links,
        trace_ids,
        is_whole,
    )
