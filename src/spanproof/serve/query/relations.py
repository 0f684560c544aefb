"""Parents and copies among the rows of the index, within a file and between files.

A copy has the ids, the times and the operation of an earlier span, as a sender's retry has.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.serve.query.columns import ELSEWHERE, NO_PARENT, SpanColumns
from spanproof.table.interning import Numbering


class Crossings(NamedTuple):
    """What other files add to the rows of one.

    shared       the rows of traces that another file has too
    copies       the rows that an earlier file has already
    children     the rows whose parent is in another file; with that file's place, and its row there
    """

    shared: Int64
    copies: Int64
    children: Int64
    parent_file: Int64
    parent_row: Int64


def number_rows(*columns: np.ndarray) -> Int32:
    """A number for each distinct row of these integers, by first appearance; −1 if all are 0."""
    words = np.empty((columns[0].size, len(columns)), np.int64)
    for at, column in enumerate(columns):
        words[:, at] = column
    numbering = Numbering(8 * len(columns), len(words))
    return numbering.numbers(words.reshape(-1), np.ones(len(words), np.bool_))


def find_copies(trace: Integers, span_id: Int64, *others: np.ndarray) -> Mask:
    """The rows that equal an earlier one in all of these columns."""
    is_copy = _find_repeats(number_rows(trace, span_id))
    return _find_repeats(number_rows(trace, span_id, *others)) if is_copy.any() else is_copy


def find_parents(trace: Integers, span_id: Int64, child_trace: Integers, parent_id: Int64) -> Int32:
    """For each child: the first of the spans with its parent's id, NO_PARENT or ELSEWHERE."""
    number = number_rows(np.append(trace, child_trace), np.append(span_id, parent_id))
    own, wanted = number[: trace.size], number[trace.size :]
    first_rows = np.append(np.flatnonzero(~_find_repeats(own)), ELSEWHERE).astype(np.int32)
    parent = first_rows[np.minimum(wanted, first_rows.size - 1)]
    parent[parent_id == 0] = NO_PARENT
    return parent


def find_crossings(files: Sequence[SpanColumns]) -> list[Crossings]:
    """For each of the files, which are oldest first. O(traces + the rows of files that share any).

    Spans of different services or operations with equal ids and times count as copies here.
    """
    parts = [_read_shared(*each) for each in zip(files, _number_shared(files), strict=True)]
    if not parts:
        return []
    row, trace, span_id, start, end, parent_id = map(np.concatenate, zip(*parts, strict=True))
    file = np.repeat(np.arange(len(parts)), [part[0].size for part in parts])
    number = number_rows(trace, span_id, start, end)
    first = np.flatnonzero(~_find_repeats(number))
    is_copy, parent = file[first[number]] != file, find_parents(trace, span_id, trace, parent_id)
    crossings = []
    for own in np.split(np.arange(row.size), np.cumsum([part[0].size for part in parts])[:-1]):
        children = own[parent[own] >= 0]
        above = parent[children]
        crossings.append(
            Crossings(row[own], row[own[is_copy[own]]], row[children], file[above], row[above])
        )
    return crossings


def _find_repeats(numbers: Int32) -> Mask:
    """Of numbers by first appearance."""
    return np.asarray(numbers <= np.append(-1, np.maximum.accumulate(numbers))[:-1])


def _number_shared(files: Sequence[SpanColumns]) -> list[Int32]:
    """For each trace of each file: a number if another file has it too, or else −1."""
    ids = [file.read_trace_ids() for file in files]
    number = number_rows(
        *np.concatenate([np.zeros(0, "S16"), *ids]).view(np.int64).reshape(-1, 2).T
    )
    number[np.bincount(number)[number] == 1] = -1
    return np.split(number, np.cumsum([own.size for own in ids])[:-1]) if ids else []


def _read_shared(file: SpanColumns, numbers: Int32) -> tuple[np.ndarray, ...]:
    """(row, trace, span id, start, end, the parent's id if it is ELSEWHERE) of these traces."""
    if not (numbers >= 0).any():
        none = np.zeros(0, np.int64)
        return none, none, none, none.view(np.uint64), none.view(np.uint64), none
    trace = file.read_trace()
    rows = np.flatnonzero((numbers >= 0)[trace])
    is_outside, parent_id = file.read_parent() == ELSEWHERE, np.zeros(rows.size, np.int64)
    places = np.searchsorted(np.flatnonzero(is_outside), rows[is_outside[rows]])
    parent_id[is_outside[rows]] = file.read_outside_parent_ids()[places]
    columns = (read()[rows] for read in (file.read_span_id, file.read_start, file.read_end))
    return rows, numbers[trace[rows]], *columns, parent_id
