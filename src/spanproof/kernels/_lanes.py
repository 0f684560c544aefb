"""Eight doubles in a register: what kernels that must use vector instructions are written with.

A compiler may vectorise a sum of single values only if it may reorder the additions, and then
the machine would decide the result. Here the order is written down: eight lanes everywhere,
which become two registers of AVX, or four of SSE2 or NEON (`_numba_lanes`). Interpreted, as
below, a register is a NumPy array of eight, and the results are the same.
"""

import numpy as np

LANES = 8


def load(array, at):
    """The eight values of a float64 array from `at` on; the caller knows that they exist."""
    return array[at : at + LANES].copy()


def spread(value):
    """One value in every lane."""
    return np.full(LANES, value)


def lane(of, at):
    """The value in one lane, 0 to 7."""
    return of[at]


def plus(a, b):
    """The sums."""
    with np.errstate(all="ignore"):
        return a + b


def minus(a, b):
    """The differences."""
    with np.errstate(all="ignore"):
        return a - b


def times(a, b):
    """The products."""
    with np.errstate(all="ignore"):
        return a * b


def least(a, b):
    """The lesser; b where a is NaN, and of two zeros."""
    return np.where(a < b, a, b)


def greatest(a, b):
    """The greater; b where a is NaN, and of two zeros."""
    return np.where(a > b, a, b)


def known(a, b):
    """a, but b where a is NaN."""
    return np.where(np.isnan(a), b, a)


def counted(a):
    """1.0 where a is a number, 0.0 where it is NaN."""
    return np.where(np.isnan(a), 0.0, 1.0)


def either(a, b):
    """The bits that one of them has."""
    return (a.view("i8") | b.view("i8")).view("f8")


def both(a, b):
    """The bits that both have."""
    return (a.view("i8") & b.view("i8")).view("f8")
