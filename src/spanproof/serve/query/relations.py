"""Parents and copies among the rows of the index.

A copy has the ids, the times and the operation of an earlier span, as a sender's retry has.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.serve.query.columns import ELSEWHERE, NO_PARENT
from spanproof.table.interning import Numbering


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


def _find_repeats(numbers: Int32) -> Mask:
    """Of numbers by first appearance."""
    return np.asarray(numbers <= np.append(-1, np.maximum.accumulate(numbers))[:-1])
