"""Dense numbers for what many rows share: keys by value or by first appearance, texts by content.

Keys of a small range are counted, others sorted: a million rows of few objects take
milliseconds.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32, Int64
from spanproof.table import views

_RANGE_MIN: Final = 2**11


def distinct(keys: npt.NDArray[Any]) -> tuple[npt.NDArray[Any], Int64]:
    """(the different keys, ascending; the place of each key among them)."""
    if not keys.size:
        return keys, np.zeros(0, np.int64)
    low, high = int(keys.min()), int(keys.max())
    if high - low > 2 * keys.size + _RANGE_MIN:
        found, place = np.unique(keys, return_inverse=True)
        return found, place.reshape(-1)
    offset = keys.astype(np.int64) - low
    met = np.zeros(high - low + 1, np.bool_)
    met[offset] = True
    found = (np.flatnonzero(met) + low).astype(keys.dtype)
    return found, (np.cumsum(met) - 1)[offset]


def dense(column: npt.NDArray[Any], *others: npt.NDArray[Any]) -> Int64:
    """int64[n] from 0: equal where all columns are, ascending with the first, then the next."""
    number = distinct(column)[1]
    for other in others:
        place = distinct(other)[1]
        number = distinct(number * (int(place.max(initial=0)) + 1) + place)[1]
    return number


def first_met(keys: npt.NDArray[Any]) -> tuple[Int32, npt.NDArray[Any]]:
    """(int32[n]: numbers in the order in which keys are first met, −1 for a key below 0; the
    keys in that order)."""
    found, place = distinct(keys)
    first = np.empty(found.size, np.int64)
    first[place[::-1]] = np.arange(keys.size)[::-1]
    first[found < 0] = keys.size
    order = np.argsort(first, kind="stable")
    rank = np.empty(found.size, np.int32)
    rank[order] = np.arange(found.size, dtype=np.int32)
    rank[found < 0] = -1
    return rank[place], found[order][: int((found >= 0).sum())]


def joined(parts: list[pa.StringArray]) -> list[Any]:
    """One numbering for several lists of texts: that of each list's texts, then all texts."""
    if sum(len(part) > 0 for part in parts) > 1:
        encoded = views.computed("dictionary_encode", pa.concat_arrays(parts))
        codes, texts = views.values(encoded.indices), encoded.dictionary
    else:
        texts = max(parts, key=len)
        codes = np.arange(len(texts), dtype=np.int32)
    return [*np.split(codes, np.cumsum([len(part) for part in parts])[:-1]), texts]
