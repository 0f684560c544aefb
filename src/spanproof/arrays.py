"""Type aliases for NumPy arrays, and operations on sets of their values."""

from typing import Any

import numpy as np
import numpy.typing as npt

Mask = npt.NDArray[np.bool_]
Int64 = npt.NDArray[np.int64]
Int32 = npt.NDArray[np.int32]
Bytes = npt.NDArray[np.uint8]
Float64 = npt.NDArray[np.float64]
Integers = npt.NDArray[np.integer]
Floats = npt.NDArray[np.floating]
Numbers = npt.NDArray[Any]
Nanoseconds = Int64


def distinct(values: Numbers, axis: int | None = None) -> Numbers:
    """`np.unique`, which imports `numpy.ma` unless it is asked for more than the values."""
    if axis is None and values.dtype.kind in "iu":
        ordered = np.sort(values, axis=None)
        return np.concatenate((ordered[:1], ordered[1:][ordered[1:] != ordered[:-1]]))
    return np.unique(values, return_counts=True, axis=axis)[0]


def is_in(values: Numbers, others: Numbers) -> Mask:
    """`np.isin` for any number of others, without `numpy.ma`."""
    if not others.size:
        return np.zeros(values.shape, np.bool_)
    known = np.sort(others)
    return np.asarray(known[np.minimum(np.searchsorted(known, values), known.size - 1)] == values)


def without(values: Numbers, others: Numbers) -> Numbers:
    """`np.setdiff1d`, without `numpy.ma`: the distinct values that are not among the others."""
    return distinct(values[~is_in(values, others)])


def is_among(values: Numbers, few: tuple[int, ...]) -> Mask:
    """`np.isin`, which may import `numpy.ma` too."""
    found = np.zeros(values.shape, np.bool_)
    for one in few:
        found |= values == int(one)
    return found


def look_up(keys: Numbers, values: Integers, wanted: Numbers) -> Int64:
    """Return the value of each wanted key, or −1. Keys ascend; of equal ones the first counts."""
    if not keys.size:
        return np.full(wanted.size, -1, np.int64)
    at = np.minimum(np.searchsorted(keys, wanted), keys.size - 1)
    return np.where(keys[at] == wanted, values[at], -1).astype(np.int64, copy=False)


def mark_changes(values: Numbers) -> Mask:
    """True for the first value, and for each that differs from the one before it."""
    changes = np.ones(values.size, np.bool_)
    changes[1:] = values[1:] != values[:-1]
    return changes


def join_ranges(firsts: Integers, counts: Integers) -> Int64:
    """Return `counts[0]` numbers from `firsts[0]` on, then the same for the next."""
    shifts = firsts - (np.cumsum(counts) - counts)
    return np.asarray(np.repeat(shifts, counts) + np.arange(counts.sum()))
