"""The types of NumPy arrays, a name each."""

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
