"""Least squares with weights that are never negative, for many sets of data at once.

Decides the weights of a law that come nearest to what was measured. The sum of squares is
minimised by Gauss–Newton steps, which are taken only where they help; where a weight would be
negative, the best of all fits without some of the terms is taken.
O(sets · data · terms²) a step. Oracle: scipy's `least_squares`.
"""

from __future__ import annotations

from itertools import combinations
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Mask
from spanproof.topics.speed.scaling.laws import Law

_STEPS_MAX: Final = 60
_NEAR: Final = 1e-12  # who gains less than that part of the sum of squares is done
_NOTHING: Final = 1e-20  # of the data's own squares: a law that explains it all
_STRIDE_MIN: Final = 1e-3  # so is who gains nothing by that part of a step


def fitted(law: Law, n: Float64, x: Float64, precision: Float64) -> tuple[Float64, Float64]:
    """(weights float64[sets, terms], weighted sum of squares float64[sets]).

    n          float64[data]        workers
    x          float64[sets, data]  measured, greater than 0
    precision  float64[data]        1 / variance, up to a factor
    """
    terms = law.terms(n)
    every = tuple(range(len(terms)))
    weights, squares = _free(law, n, terms, x, precision, every)
    bad = np.flatnonzero(~_allowed(weights, squares))
    if bad.size:
        squares[bad] = np.inf
        for size in range(1, len(every)):
            for some in combinations(every, size):
                tried, its = _free(law, n, terms, x[bad], precision, some)
                its[~_allowed(tried, its)] = np.inf
                better = its < squares[bad]
                weights[bad[better]], squares[bad[better]] = tried[better], its[better]
    return weights, squares


def _allowed(weights: Float64, squares: Float64) -> Mask:
    allowed: Mask = np.isfinite(squares) & (weights >= 0).all(axis=1)
    return allowed


def _free(
    law: Law, n: Float64, terms: Float64, x: Float64, precision: Float64, some: tuple[int, ...]
) -> tuple[Float64, Float64]:
    """The best weights of some of the terms, whatever their sign; the others are 0."""
    used = terms[list(some)]
    # Where the law is a reciprocal, the best fit of N / X is near the best of X.
    slope = x**2 / n if law.reciprocal else np.ones_like(x)
    best = _solved(used, precision * slope**2, n / x if law.reciprocal else x)
    least = _squares(law, best @ used, n, x, precision)
    if law.reciprocal:
        _improve(law, used, n, x, precision, best, least)
    weights = np.zeros((len(x), len(terms)))
    weights[:, list(some)] = best
    return weights, least


def _squares(law: Law, told: Float64, n: Float64, x: Float64, precision: Float64) -> Float64:
    if law.reciprocal:
        told = np.divide(n, told, out=np.full(told.shape, np.inf), where=told > 0)
    return (precision * (x - told) ** 2).sum(axis=1)


def _improve(
    law: Law,
    terms: Float64,
    n: Float64,
    x: Float64,
    precision: Float64,
    best: Float64,
    least: Float64,
) -> None:
    """Gauss–Newton in place, each set until it gains no more."""
    going, stride = np.flatnonzero(np.isfinite(least)), np.ones(len(x))
    nothing = _NOTHING * (precision * x**2).sum(axis=1)
    for _ in range(_STEPS_MAX):
        if not going.size:
            return
        now = n / (best[going] @ terms)
        slope = -(now**2) / n
        step = _solved(terms, precision * slope**2, (x[going] - now) / slope)
        tried = best[going] + stride[going, None] * step
        reached = _squares(law, tried @ terms, n, x[going], precision)
        gain = least[going] - reached
        better = gain > 0
        best[going[better]], least[going[better]] = tried[better], reached[better]
        stride[going] = np.where(better, np.minimum(2 * stride[going], 1.0), stride[going] / 8)
        going = going[
            np.where(better, gain > _NEAR * reached + nothing[going], stride[going] > _STRIDE_MIN)
        ]


def _solved(terms: Float64, precision: Float64, told: Float64) -> Float64:
    """Weights by which the terms come nearest to what is told: linear least squares."""
    size = np.abs(terms).max(axis=1)
    scaled, k = terms / size[:, None], len(terms)
    products = (scaled[:, None] * scaled).reshape(k * k, -1)
    square = (precision @ products.T).reshape(-1, k, k)
    side = (precision * told) @ scaled.T
    weights: Float64 = np.einsum("sij,sj->si", np.linalg.pinv(square, hermitian=True), side)
    return weights / size
