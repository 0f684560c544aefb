"""Type aliases for NumPy arrays, and a way to find their distinct values."""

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
    return np.unique(values, return_counts=True, axis=axis)[0]


def is_among(values: Numbers, few: tuple[int, ...]) -> Mask:
    """`np.isin`, which may import `numpy.ma` too."""
    return np.asarray((values[:, None] == few).any(axis=1))
