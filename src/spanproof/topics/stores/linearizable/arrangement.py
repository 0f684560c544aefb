"""Operations in the order that the search reads them in.

Decides groups that know nothing of each other, and which unknown operations cannot be told apart.
Refuses to know what operations do.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.kernels.linear_entries import arrange


class Asked(NamedTuple):
    """What is to be explained, an entry an operation, in any order; `group`: which object it
    concerns, `place`: which word of that object's state, `certain`: it took effect before it
    returned. The rest as in the kernel."""

    group: Int64
    place: Int32
    invoke: Int64
    returned: Int64
    low: Int64
    high: Int64
    how: Bytes
    value: Int64
    certain: Mask

    def keep(self, which: npt.NDArray[Any]) -> Asked:
        """These entries alone."""
        return Asked._make(column[which] for column in self)


class Arranged(NamedTuple):
    """`entry`: of `Asked`, for each operation of the kernel. `columns`: its first arguments."""

    entry: Int64
    columns: tuple[npt.NDArray[Any], ...]


def arranged(asked: Asked) -> Arranged:
    """Sorted by group, then what returned by invocation, what is unknown by form. O(n log n)."""
    group, place, invoke, returned, low, high, how, value, certain = asked
    # An interval that ends before it begins is a moment: no clock can be blamed here.
    returned = np.maximum(returned, invoke)
    n, m = group.size, int(np.count_nonzero(certain))
    exact = low[low == high] if m < n else low[:0]
    exact.sort()
    entry, spare, ended = np.empty((3, n), np.int64)
    first, first_form = np.empty((2, int(group.max(initial=-1)) + 2), np.int64)
    first_unknown, by_return = np.empty(n - m + 1, np.int64), np.empty(m, np.int32)
    forms = arrange(
        *(group, place, invoke, returned, low, high, how, value, certain.view(np.uint8), exact),
        *(spare, ended, entry, by_return, first, first_form, first_unknown),
    )
    entry = entry[: first_unknown[forms]]
    return Arranged(
        entry,
        (
            *(first, first_form, first_unknown[: forms + 1], invoke[entry], returned[entry[:m]]),
            *(low[entry], high[entry], value[entry], how[entry], place[entry], by_return),
        ),
    )
