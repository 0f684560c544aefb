"""Indexing of long columns by rows of 32 bits, in about a third of NumPy's time.

Short arrays, and those of other types, go to NumPy. The results are the same.
"""

from __future__ import annotations

from typing import Final, TypeVar

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Integers, Mask

T = TypeVar("T", bound=np.generic)
LONG: Final = 4096  # rows, from which a kernel is worth its call
_WORDS: Final = {1: np.uint8, 4: np.int32, 8: np.int64}


def take(values: npt.NDArray[T], rows: Integers | list[int]) -> npt.NDArray[T]:
    """`values[rows]`."""
    if _are_long(rows) and _is_plain(values) and values.dtype.kind in "biuf":
        from spanproof.kernels import indexing as k

        if kernel := {1: k.take_8, 4: k.take_32, 8: k.take_64}.get(values.itemsize):
            taken, word = np.empty(len(rows), values.dtype), _WORDS[values.itemsize]
            if kernel(values.view(word), rows, taken.view(word)) == k.DONE:
                return taken
    return values[rows]


def mask_of(rows: Integers, n: int) -> Mask:
    """bool[n]: true at these rows."""
    mask = np.zeros(n, np.bool_)
    if _are_long(rows):
        from spanproof.kernels import indexing as k

        if k.mark(rows, mask.view(np.uint8)) == k.DONE:
            return mask
    mask[rows] = True
    return mask


def rows_where(mask: Mask) -> Int32:
    """The rows at which it is true, ascending."""
    is_long = mask.size >= LONG and _is_plain(mask) and mask.dtype == np.bool_
    if is_long and 8 * (n := np.count_nonzero(mask)) > mask.size:  # NumPy skips false ones faster
        from spanproof.kernels.indexing import list_marked

        list_marked(mask.view(np.uint8), rows := np.empty(n, np.int32))
        return rows
    return mask.ravel().nonzero()[0].astype(np.int32)


def search_near(values: Int64, wanted: Int64) -> Int32:
    """`np.searchsorted`, in linear time where the wanted numbers ascend."""
    if wanted.size < LONG:
        return np.searchsorted(values, wanted).astype(np.int32)
    from spanproof.kernels import indexing as k

    places = np.empty(wanted.size, np.int32)
    k.search_near(*(np.ascontiguousarray(one, np.int64) for one in (values, wanted)), places)
    return places


def _are_long(rows: Integers | list[int]) -> bool:
    return (
        isinstance(rows, np.ndarray)
        and rows.size >= LONG
        and rows.dtype == np.int32
        and _is_plain(rows)
    )


def _is_plain(array: npt.NDArray[T]) -> bool:
    return array.ndim == 1 and array.flags.c_contiguous and array.flags.aligned
