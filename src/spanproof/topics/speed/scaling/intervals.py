"""How far measured values and fitted laws may be believed: intervals of 95 %.

Decides where the spread comes from: from runs that were repeated, where there are enough of them,
else from what a law leaves unexplained. Timings err in proportion, so the spread is taken as a part
of the value. Deterministic: drawn by `random.Random`, whose stream Python promises to keep.

Source: Efron & Tibshirani 1993, ch. 9 (bootstrapping residuals); deviations are widened as
Student's t asks for so few degrees of freedom.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import sqrt
from random import Random
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Numbers
from spanproof.topics.speed.scaling.fitting import fitted
from spanproof.topics.speed.scaling.laws import LAWS, Law

DRAWS: Final = 1000
_NORMAL: Final = 1.96
_OWN_MIN: Final = 3  # repeats from which on a count's own spread says something
_UNEXPLAINED: Final = 4.0  # times the variance of repeats: then the law itself is off
_STUDENT: Final = (
    12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.20, 2.18, 2.16, 2.14, 2.13, 2.12,
    2.11, 2.10, 2.09, 2.09,
)  # fmt: skip


class Estimate(NamedTuple):
    """A value, and the interval that it lies in; no interval where nothing was repeated."""

    value: float
    low: float | None = None
    high: float | None = None


def student(freedom: int) -> float:
    """The quantile of Student's t that leaves out 2.5 % on each side."""
    return _STUDENT[freedom - 1] if freedom <= len(_STUDENT) else _NORMAL + 2.5 / freedom


def mean_of(values: Sequence[float]) -> Estimate:
    """The mean of repeated measurements."""
    n = len(values)
    mean = sum(values) / n
    if n == 1:
        return Estimate(mean)
    spread = sqrt(sum((value - mean) ** 2 for value in values) / (n - 1) / n)
    return Estimate(mean, mean - student(n - 1) * spread, mean + student(n - 1) * spread)


@dataclass(frozen=True, slots=True, kw_only=True)
class Fit:
    """A law with its parameters. `drawn` has a row of weights for each bootstrap sample."""

    name: str
    weights: Float64
    drawn: Float64
    parameters: dict[str, Estimate]
    misfit: float  # the largest part by which a mean value is off the curve
    aicc: float | None  # None where there are too few runs for it

    @property
    def law(self) -> Law:
        return LAWS[self.name]

    def at(self, n: Float64) -> list[Estimate]:
        """What the law says for so many workers."""
        said = self.law.value(self.weights[None], n)[0]
        if not len(self.drawn):
            return [Estimate(value) for value in said.tolist()]
        low, high = _interval(self.law.value(self.drawn, n))
        rows = zip(said.tolist(), low.tolist(), high.tolist(), strict=True)
        return [Estimate(*row) for row in rows]


def fit(name: str, workers: Sequence[int], values: Sequence[float]) -> Fit:
    """Fit a law to measured values, each greater than 0, of at least `counts_min` worker counts.

    O(draws · runs). Sound as far as runs are independent and err in proportion.
    """
    law, n, x = LAWS[name], np.array(workers, np.float64), np.array(values, np.float64)
    counts, place, repeats = np.unique(n, return_inverse=True, return_counts=True)
    means = np.bincount(place, x) / repeats
    mean = means[place]
    precision = 1 / mean**2
    weights, squares = fitted(law, n, x[None], precision)
    said = law.value(weights, counts)[0]
    deviation = _deviations(law, x, mean, law.value(weights, n)[0], place, repeats)
    drawn = weights[:0]
    if deviation is not None:
        samples = law.value(weights, n) * (1 + _drawn(deviation, place, repeats))
        drawn = fitted(law, n, np.maximum(samples, mean * 1e-3), precision)[0]
    return Fit(
        name=name,
        weights=weights[0],
        drawn=drawn,
        parameters=_parameters(law, weights, drawn),
        misfit=float(np.abs(means / said - 1).max()),
        aicc=_aicc(float(squares[0]), x.size, len(law.names) + 2),
    )


def _parameters(law: Law, weights: Float64, drawn: Float64) -> dict[str, Estimate]:
    values = law.parameters(weights)[0].tolist()
    if not len(drawn):
        return {name: Estimate(value) for name, value in zip(law.names, values, strict=True)}
    low, high = _interval(law.parameters(drawn))
    rows = zip(law.names, values, low.tolist(), high.tolist(), strict=True)
    return {name: Estimate(*row) for name, *row in rows}


def _interval(drawn: Float64) -> Float64:
    interval: Float64 = np.quantile(drawn, [0.025, 0.975], axis=0, method="closest_observation")
    return interval


def _deviations(
    law: Law, x: Float64, mean: Float64, said: Float64, place: Numbers, repeats: Numbers
) -> Float64 | None:
    """How far each run is off, as a part of its value; None where nothing tells."""
    n_weights, n_counts = len(law.names) + 1, repeats.size
    unexplained = x.size - n_weights
    repeated = x.size - n_counts
    off = x / said - 1
    if unexplained < 1:
        return None
    if repeated < _OWN_MIN:
        return off * sqrt(x.size / unexplained) * student(unexplained) / _NORMAL
    times = repeats[place]
    apart = (x / mean - 1) * np.sqrt(times / np.maximum(times - 1, 1))
    apart *= student(repeated) / _NORMAL
    if n_counts > n_weights:  # what repeats do not explain is the law's own error
        within = float(((x / mean - 1) ** 2).sum()) / repeated
        between = float(((mean / said - 1) ** 2).sum()) / (n_counts - n_weights)
        if between > _UNEXPLAINED * within > 0:
            apart *= sqrt(between / within)
    return apart


def _drawn(deviation: Float64, place: Numbers, repeats: Numbers) -> Float64:
    """float64[draws, runs]: deviations drawn again, those of the run's own worker count where it
    was repeated often enough."""
    random = Random(0).random  # noqa: S311 - to be repeated
    times = repeats[place]
    pooled = np.flatnonzero((times > 1) | (repeats.max() < 2))
    drawn = np.array([random() for _ in range(DRAWS * place.size)]).reshape(DRAWS, place.size)
    chosen = np.empty((DRAWS, place.size), np.int64)
    for count in range(repeats.size):
        mine = np.flatnonzero(place == count)
        pool = mine if mine.size >= _OWN_MIN else pooled
        chosen[:, mine] = pool[(drawn[:, mine] * pool.size).astype(np.int64)]
    return deviation[chosen]


def _aicc(squares: float, n: int, k: int) -> float | None:
    """Akaike's criterion for small samples; `k` counts the variance as a parameter."""
    if n - k - 1 < 1:
        return None
    least = n * 1e-18  # no clock is more exact than that
    return float(n * np.log(max(squares, least) / n) + 2 * k + 2 * k * (k + 1) / (n - k - 1))
