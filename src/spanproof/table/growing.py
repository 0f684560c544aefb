"""A column that is written piece by piece, and needs no copy to join the pieces."""

from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt


class GrowingColumn:
    """Rows are zeros until they are written. Zeros that nobody writes take no memory."""

    def __init__(self, dtype: npt.DTypeLike) -> None:
        self._array: npt.NDArray[Any] = np.zeros(0, dtype)
        self._n_reserved = 0

    def reserve(self, begin: int, end: int, n_expected: int = 0) -> npt.NDArray[Any]:
        """These rows, to be written. If they do not fit, room is made for the expected number."""
        if end > self._array.size:
            old = self._array[: self._n_reserved]
            self._array = np.zeros(max(end, n_expected, old.size * 3 // 2), old.dtype)
            self._array[: old.size] = old
        self._n_reserved = max(self._n_reserved, end)
        return self._array[begin:end]

    def finish(self, n: int) -> npt.NDArray[Any]:
        """The first n rows; the room beyond them is given back. No reserved rows may be in use."""
        if self._array.size != n:
            self._array.resize(n, refcheck=False)
        return self._array
