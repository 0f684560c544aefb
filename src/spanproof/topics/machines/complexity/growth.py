"""Which class of growth fits measured values best: 1, log n, n, n log n, n², n³ or 2ⁿ?

Fits c·f(n) + d for each class f by least squares on the logarithms, so that a relative error counts
alike everywhere, and compares them by AICc. A best fit is no proof: it speaks of the lengths that
were measured. Source: Burnham & Anderson 2002, Model Selection, §2.4 and 2.6 (AICc; differences
below 2 tell nothing). Refuses to know what was measured.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64

LENGTHS_MIN: Final = 6
FACTOR_MIN: Final = 4  # from the least to the greatest length
_TIE: Final = 2.0
_EXACT: Final = 1e-9  # as good as no error, of numbers that were computed in doubles
_DIGITS: Final = 6  # the search finds about eight; later ones differ between processors
_ROUNDS: Final = 60

CLASSES: Final[dict[str, Callable[[Float64], Float64]]] = {
    "1": np.zeros_like,
    "log n": np.log,
    "n": lambda n: n,
    "n log n": lambda n: n * np.log(n),
    "n²": lambda n: n**2,
    "n³": lambda n: n**3,
    "2ⁿ": np.exp2,
}


class Fit(NamedTuple):
    """c·f(n) + d; `error` is the logarithms' root mean square difference: 0.1 is about 10 %."""

    growth: str
    c: float
    d: float
    error: float
    aicc: float

    def at(self, n: float) -> float:
        """The value for a length."""
        return float(self.c * CLASSES[self.growth](np.array([n], np.float64))[0] + self.d)


class Growth(NamedTuple):
    """Every class, the best first; `lacking` says why there are none."""

    fits: tuple[Fit, ...]
    lacking: str = ""

    @property
    def best(self) -> tuple[Fit, ...]:
        """The best class, and those that the data cannot tell from it."""
        return tuple(fit for fit in self.fits if fit.aicc - self.fits[0].aicc < _TIE)


class Measured(NamedTuple):
    """A length n: T(n) and S(n), the words that needed most, and whether all words were tried."""

    n: int
    time: int
    space: int
    slowest: str
    widest: str
    all_words: bool


class Complexity(NamedTuple):
    """A machine's; `stopped` is a length with a word that did not halt in `max_steps`, or None."""

    name: str
    lengths: tuple[Measured, ...]
    time: Growth
    space: Growth
    stopped: int | None
    max_steps: int


def growth(lengths: Sequence[int], values: Sequence[int]) -> Growth:
    """How values grow with lengths from 1 on. O(lengths) for each class."""
    told = [(n, y) for n, y in zip(lengths, values, strict=True) if n > 0 and y > 0]
    if len(told) < LENGTHS_MIN:
        return Growth((), f"{len(told)} lengths are too few for a fit: {LENGTHS_MIN} are needed")
    n, y = np.array(told, np.float64).T
    if n.max() < FACTOR_MIN * n.min():
        return Growth((), f"the longest input must be {FACTOR_MIN} times the shortest")
    fits = (_fit(name, f(n), y) for name, f in CLASSES.items() if n.max() < 1000 or name != "2ⁿ")
    return Growth(tuple(sorted(filter(None, fits), key=lambda fit: fit.aicc)))


def _fit(name: str, f: Float64, y: Float64) -> Fit | None:
    """By Gauss and Newton; None where the class would have to fall, or to be negative."""
    one = not f.any()
    scale = 1.0 if one else float(f.max())
    columns = np.ones((1, y.size)) if one else np.stack([f / scale, np.ones(y.size)])
    weights = np.linalg.lstsq((columns / y).T, np.ones(y.size), rcond=None)[0]
    if (weights @ columns <= 0).any():
        weights = np.full(len(columns), y.min() / len(columns))
    error = _error(weights, columns, y)
    for _ in range(_ROUNDS):
        model = weights @ columns
        step: Any = np.linalg.lstsq((columns / model).T, np.log(y / model), rcond=None)[0]
        while np.abs(step).max() > 1e-15 * np.abs(weights).max():
            tried = weights + step
            found = _error(tried, columns, y)
            if found < error:
                weights, error = tried, found
                break
            step = step / 2
        else:
            break
    weights[np.abs(weights) < y.min() / 10**_DIGITS] = 0  # else rounding would decide its sign
    if not one and weights[0] <= 0:
        return None
    c, d = (0.0, weights[0]) if one else (weights[0] / scale, weights[1])
    k, p = y.size, len(columns) + 1
    aicc = k * math.log(max(error, _EXACT) ** 2) + 2 * p + 2 * p * (p + 1) / (k - p - 1)
    numbers = c, d, error if error > _EXACT else 0, aicc
    return Fit(name, *(float(f"{number:.{_DIGITS}g}") for number in numbers))


def _error(weights: Float64, columns: Float64, y: Float64) -> float:
    model = weights @ columns
    if (model <= 0).any():
        return math.inf
    return float(np.sqrt(np.mean(np.log(y / model) ** 2)))
