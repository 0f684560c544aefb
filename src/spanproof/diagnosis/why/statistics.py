"""Quantiles by group, and one-sided tests. A *surprise* is −log₁₀ of a p-value."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from spanproof.arrays import Float64, Int64, Integers, Mask

_LN_10: Final = math.log(10)
_TERMS_MAX: Final = 20_000  # of a tail; beyond them it is too small to matter


def find_quantiles(
    group: Integers, values: Int64, n_groups: int, shares: Sequence[float]
) -> tuple[Int64, Int64]:
    """(each group's size; int64[shares, groups]: its nearest-rank quantiles, 0 if it is empty).

    One sort of keys that hold group and value. With a million groups, values end at 2 hours.
    """
    bits = 63 - n_groups.bit_length()
    keys = group.astype(np.int64) << bits
    keys |= values.clip(0, (1 << bits) - 1)
    keys.sort()
    bounds = np.searchsorted(keys, np.arange(n_groups + 1, dtype=np.int64) << bits)
    sizes = np.diff(bounds)
    quantiles = np.zeros((len(shares), n_groups), np.int64)
    filled = np.flatnonzero(sizes)
    for nth, share in enumerate(shares):
        rank = np.ceil(share * sizes[filled] - 1e-9).astype(np.int64).clip(1)
        quantiles[nth, filled] = keys[bounds[filled] + rank - 1] & ((1 << bits) - 1)
    return sizes, quantiles


def likelihood_ratio(k: Any, n: Any, expected: Any) -> Float64:
    """The log of how much better their own rate explains k of n; 0 if k is not above `expected`."""
    with np.errstate(divide="ignore", invalid="ignore"):
        hits = k * np.log(k / expected)
        misses = np.where(n > k, (n - k) * np.log((n - k) / (n - expected)), 0)
    return np.where(k > expected, hits + misses, 0.0)


def beta_binomial_surprise(k: int, n: int, rate: float, strength: float) -> float:
    """Return the surprise of k or more in n, at a rate estimated from `strength` trials."""
    a, b = rate * strength, (1 - rate) * strength
    if k <= rate * n:
        return 0.0
    first = _log_choose(n, k) + _log_beta(k + a, n - k + b) - _log_beta(a, b)
    i = np.arange(k, min(n, k + _TERMS_MAX), dtype=np.float64)
    return _sum_tail(first, (n - i) * (i + a) / ((i + 1) * (n - i - 1 + b)))


def binomial_surprise(k: int, n: int, rate: float) -> float:
    """Return the surprise of k or more in n, at a known rate."""
    if k <= rate * n:
        return 0.0
    first = _log_choose(n, k) + k * math.log(rate) + (n - k) * math.log1p(-rate)
    i = np.arange(k, min(n, k + _TERMS_MAX), dtype=np.float64)
    return _sum_tail(first, (n - i) / (i + 1) * rate / (1 - rate))


def rank_surprises(group: Integers, is_second: Mask, values: Int64) -> tuple[float, float]:
    """Van Elteren's test that the second sample is greater within groups: (its surprise; the best).

    The best is what the same sizes would give if the samples did not overlap in any group.
    """
    order = np.lexsort((values, group))
    group, is_second, values = group[order], is_second[order], values[order]
    n, n1 = np.bincount(group).astype(np.float64), np.bincount(group, is_second)
    tie = np.cumsum(np.append(True, (np.diff(group) != 0) | (np.diff(values) != 0))) - 1
    position = np.arange(1, group.size + 1) - (np.cumsum(n) - n)[group]
    rank = (np.bincount(tie, position) / np.bincount(tie))[tie]
    shift = float(((rank / (n[group] + 1) - 0.5) * is_second).sum())
    weight = float((n1 * (n - n1) / (n + 1)).sum())
    if not weight:
        return 0.0, 0.0
    return _normal_surprise(shift / math.sqrt(weight / 12)), _normal_surprise(math.sqrt(3 * weight))


def _normal_surprise(z: float) -> float:
    return -math.log10(max(math.erfc(z / math.sqrt(2)) / 2, 1e-300))


def fisher_surprise(k0: int, n0: int, k1: int, n1: int) -> float:
    """Fisher's exact test that k1 of n1 is a higher rate than k0 of n0."""
    if k1 * n0 <= k0 * n1:
        return 0.0
    first = _log_choose(n1, k1) + _log_choose(n0, k0) - _log_choose(n0 + n1, k0 + k1)
    i = np.arange(min(n1 - k1, k0, _TERMS_MAX), dtype=np.float64)
    return _sum_tail(first, (n1 - k1 - i) * (k0 - i) / ((k1 + i + 1) * (n0 - k0 + i + 1)))


def _sum_tail(log_first: float, ratios: Float64) -> float:
    """The surprise of a sum of terms, from the first and the ratio of each to the one before."""
    logs = np.append(0.0, np.cumsum(np.log(ratios)))
    return max(0.0, -(log_first + float(np.logaddexp.reduce(logs))) / _LN_10)


def _log_choose(n: int, k: int) -> float:
    return math.lgamma(n + 1) - math.lgamma(k + 1) - math.lgamma(n - k + 1)


def _log_beta(a: float, b: float) -> float:
    return math.lgamma(a) + math.lgamma(b) - math.lgamma(a + b)
