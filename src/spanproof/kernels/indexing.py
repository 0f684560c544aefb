"""What NumPy's indexing does, for indices of 32 bits, which NumPy would first copy to 64.

A negative index counts from the end. Oracle: NumPy, in tests/table/test_indexing.py.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import lower_bound

DONE = -1


@inline
def take(values, rows, taken):
    """What the three kernels below do."""
    for i in range(rows.size):
        row = int(rows[i])
        row += values.size if row < 0 else 0
        if row < 0 or row >= values.size:
            return i
        taken[i] = values[uint64(row)]
    return DONE


@kernel(i8(ro(u1), ro(i4), out(u1)))
def take_8(values, rows, taken):
    """Copy the values of some rows.

    values  uint8[n]  read
    rows    int32[m]  read
    taken   uint8[m]  written
    Returns −1, or the place of the first row that is not there. O(m).
    """
    return take(values, rows, taken)


@kernel(i8(ro(i4), ro(i4), out(i4)))
def take_32(values, rows, taken):
    """Copy the values of some rows.

    values  int32[n]  read
    rows    int32[m]  read
    taken   int32[m]  written
    Returns −1, or the place of the first row that is not there. O(m).
    """
    return take(values, rows, taken)


@kernel(i8(ro(i8), ro(i4), out(i8)))
def take_64(values, rows, taken):
    """Copy the values of some rows.

    values  int64[n]  read
    rows    int32[m]  read
    taken   int64[m]  written
    Returns −1, or the place of the first row that is not there. O(m).
    """
    return take(values, rows, taken)


@kernel(i8(ro(i4), out(u1)))
def mark(rows, mask):
    """Set some rows of a mask.

    rows  int32[m]  read
    mask  uint8[n]  written  1 at these rows
    Returns −1, or the place of the first row that is not there. O(m).
    """
    for i in range(rows.size):
        row = int(rows[i])
        row += mask.size if row < 0 else 0
        if row < 0 or row >= mask.size:
            return i
        mask[uint64(row)] = 1
    return DONE


@kernel(i8(ro(u1), out(i4)))
def list_marked(mask, rows):
    """List the rows of a mask that are set, without a branch on them.

    mask  uint8[n]  read
    rows  int32[m]  written  as many as there is room for
    Returns how many were written. O(n).
    """
    count = 0
    for i in range(mask.size):
        if count == rows.size:
            break
        rows[uint64(count)] = i
        count += mask[i] != 0
    return count


@kernel(i8(ro(i8), ro(i8), out(i4)))
def search_near(values, wanted, places):
    """For each wanted number, the first place that holds no less, searched from the place before.

    values  int64[n]  read     ascending
    wanted  int64[m]  read
    places  int32[m]  written
    Returns −1. O(log d) for a place at distance d, so O(n + m) if `wanted` ascends. Bentley and
    Yao 1976.
    """
    at = 0
    for i in range(wanted.size):
        value, step = wanted[i], 1
        low, high = at, at
        while high < values.size and values[uint64(high)] < value:
            low, high, step = high + 1, high + step, 2 * step
        while low > 0 and values[uint64(low - 1)] >= value:
            low, high, step = low - step, low - 1, 2 * step
        at = lower_bound(values, max(low, 0), min(high, values.size), value)
        places[i] = at
    return DONE
