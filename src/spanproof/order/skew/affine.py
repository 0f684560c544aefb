"""The affine clock model, as numbers: constraints that offsets and drifts must satisfy.

    t_true = t − o − δ·(t − t₀),   |δ| ≤ DRIFT_MAX

For x on clock a before y on clock b:  o_b − o_a + δ_b·(y − t₀) − δ_a·(x − t₀) ≤ y − x.
Every clock may drift, the reference's too. A clock that gains 500 ppm on true time, or loses
them, has δ = 1/2001 or −1/1999 here: DRIFT_MAX is 1/1999, so that neither is called unsteady.

Before anything else, a rough offset is taken off each clock's times. That changes which o
stands for what, not what can be satisfied; and after it, y − x is small, and floats are good
enough to search with. What is found is checked in integers: nothing rests on a float.
Source: Duda et al. 1987, Estimating global time in distributed systems; docs/clocks.md.
"""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Floats, Int32, Int64, Integers
from spanproof.order.skew.constraints import Constraints

DRIFT_MAX: Final = Fraction(1, 1999)
_BITS: Final = 48  # drifts are held as whole multiples of 2⁻⁴⁸
_LARGEST: Final = 2**61


class TooWideError(ArithmeticError):
    """Times so far apart that their differences do not fit int64."""


class Point(NamedTuple):
    """Offsets and drifts, exact: o in whole ns at the origin, δ in multiples of 2⁻⁴⁸."""

    offset: Int64
    drift: Int64


@dataclass(frozen=True, eq=False, repr=False)
class Affine:
    """m constraints between d domains (dense numbers here), rough offsets taken off.

    domains         int32[d]  their numbers outside
    source, target  int32[m]
    before, after   int64[m]  ns since the origin: of the cause, and of the effect with its
                              resolution; after − before is the slack
    rough           int64[d]  what was taken off
    """

    domains: Int32
    source: Int32
    target: Int32
    before: Int64
    after: Int64
    rough: Int64

    @property
    def d(self) -> int:
        return int(self.domains.size)

    @cached_property
    def slack(self) -> Int64:
        return self.after - self.before

    def taken(self, rows: Integers) -> Affine:
        return Affine(
            self.domains,
            self.source[rows],
            self.target[rows],
            self.before[rows],
            self.after[rows],
            self.rough,
        )

    @cached_property
    def hulls(self) -> Int64:
        """Rows that imply all others, for every offset and drift.

        With m the middle of a constraint's two times and w their difference, it says
        (o_b − o_a) + (δ_b − δ_a)·m ≤ w·(1 − (δ_a + δ_b)/2), and the last factor is the same
        for the whole pair: the points (m, w) above their lower hull follow from it.
        """
        from spanproof.kernels.hulls import lower_hulls

        key = self.source.astype(np.int64) * self.d + self.target
        middle = self.before.astype(np.float64) / 2 + self.after.astype(np.float64) / 2
        order = np.lexsort((self.slack, middle, key))
        # Of points at one place the lowest comes first, and alone can matter.
        new = np.ones(order.size, np.bool_)
        new[1:] = (np.diff(key[order]) != 0) | (np.diff(middle[order]) != 0)
        order = order[new]
        bounds = np.append(np.flatnonzero(np.diff(key[order], prepend=-1)), order.size)
        kept, stack = np.zeros(order.size, np.int32), np.zeros(order.size, np.int32)
        n = lower_hulls(
            bounds.astype(np.int32),
            middle[order],
            self.slack[order].astype(np.float64),
            kept,
            stack,
        )
        return order[kept[:n]].astype(np.int64)

    def residual_us(self, offset_us: Floats, drift_ppm: Floats) -> Floats:
        """float64[m]: slack that each constraint has left, in µs, as floats tell it."""
        move = offset_us[self.target] - offset_us[self.source]
        move += drift_ppm[self.target] * (self.after * 1e-9)
        move -= drift_ppm[self.source] * (self.before * 1e-9)
        return self.slack * 1e-3 - move

    def rounded(self, offset_us: Floats, drift_ppm: Floats) -> Point:
        """The nearest point that can be written exactly, drifts within their limit."""
        most = int(DRIFT_MAX * 2**_BITS)
        drift = np.rint(np.ldexp(drift_ppm * 1e-6, _BITS)).astype(np.int64)
        offset = np.rint(offset_us * 1e3).astype(np.int64)
        return Point(offset, np.clip(drift, -most, most))

    def satisfied(self, point: Point) -> bool:
        """Whether a point meets every constraint: floats where they are sure beyond their
        rounding, integers where not. O(constraints)."""
        left = self.slack - (point.offset[self.target] - point.offset[self.source])
        rate = np.ldexp(point.drift.astype(np.float64), -_BITS)
        gain, loss = rate[self.target] * self.after, rate[self.source] * self.before
        doubt = 2.0**-49 * (np.abs(gain) + np.abs(loss) + np.abs(left))
        sure = left - (gain - loss) > doubt
        for i in np.flatnonzero(~sure).tolist():
            a, b = int(self.source[i]), int(self.target[i])
            moved = int(point.drift[b]) * int(self.after[i])
            moved -= int(point.drift[a]) * int(self.before[i])
            if moved > int(left[i]) << _BITS:
                return False
        return True

    def refuted(self, rows: list[int], weight: list[int]) -> tuple[int, Fraction] | None:
        """(sum of the slacks, what drifts make up for at most) where these constraints, so
        weighted, add up to a contradiction; None where they do not. Exact.

        Offsets must cancel: as much weight leads into each domain as out of it.
        """
        balance, reach = [0] * self.d, [0] * self.d
        total = 0
        for i, times in zip(rows, weight, strict=True):
            a, b = int(self.source[i]), int(self.target[i])
            balance[a] -= times
            balance[b] += times
            reach[a] -= times * int(self.before[i])
            reach[b] += times * int(self.after[i])
            total += times * (int(self.after[i]) - int(self.before[i]))
        if any(balance) or any(times < 0 for times in weight):
            return None
        most = DRIFT_MAX * sum(map(abs, reach))
        return (total, most) if total + most < 0 else None


def affine(constraints: Constraints, rows: Integers, origin_ns: int, reference: int) -> Affine:
    """The constraints of these rows, of one component, about an origin on a clock near it.

    The reference is a domain, which need not be among them. Raises TooWideError.
    O(constraints log constraints).
    """
    domains, numbers = np.unique(
        np.concatenate([constraints.source[rows], constraints.target[rows]]), return_inverse=True
    )
    source = numbers[: rows.size].astype(np.int32)
    target = numbers[rows.size :].astype(np.int32)
    slack = constraints.slack_ns[rows]
    rough = _rough(int(domains.size), source, target, slack)
    zero = rough[int(np.searchsorted(domains, reference))] if reference in domains else 0
    rough = [x - zero for x in rough]
    if not rows.size or _too_wide(constraints.cause_ns[rows], slack, origin_ns, rough):
        raise TooWideError
    taken = np.array(rough, np.int64)
    before = constraints.cause_ns[rows] - origin_ns - taken[source]
    after = constraints.cause_ns[rows] + slack - origin_ns - taken[target]
    return Affine(domains.astype(np.int32), source, target, before, after, taken)


def _too_wide(cause_ns: Int64, slack: Int64, origin_ns: int, rough: list[int]) -> bool:
    """Whether differences of these may leave int64."""
    ends = [int(end) for array in (cause_ns, slack) for end in (array.min(), array.max())]
    widest = max(abs(ends[0] - origin_ns), abs(ends[1] - origin_ns))
    widest += max(abs(ends[2]), abs(ends[3])) + 2 * max(map(abs, rough))
    return widest >= _LARGEST


def _rough(d: int, source: Int32, target: Int32, slack: Int64) -> list[int]:
    """Offsets by which no clock is far off: along a tree of constraints, breadth first, by
    the middle of what each pair of domains allows."""
    least: dict[tuple[int, int], int] = {}
    key = source.astype(np.int64) * d + target
    keys, number = np.unique(key, return_inverse=True)
    best = np.full(keys.size, np.iinfo(np.int64).max)
    np.minimum.at(best, number, slack)
    for pair, tight in zip(keys.tolist(), best.tolist(), strict=True):
        least[divmod(pair, d)] = tight
    beside: list[list[int]] = [[] for _ in range(d)]
    for a, b in least:
        beside[a].append(b)
        beside[b].append(a)
    rough: list[int | None] = [None] * d
    for root in range(d):
        if rough[root] is not None:
            continue
        rough[root] = 0
        queue = [root]
        for a in queue:  # which grows meanwhile
            for b in beside[a]:
                if rough[b] is None:
                    most, low = least.get((a, b)), least.get((b, a))
                    ends = [x for x in (most, None if low is None else -low) if x is not None]
                    rough[b] = (rough[a] or 0) + sum(ends) // len(ends)
                    queue.append(b)
    return [x or 0 for x in rough]
