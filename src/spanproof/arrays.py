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
