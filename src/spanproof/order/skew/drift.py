"""Drifting clocks: whether offsets with drifts fit a component, by linear programming.

HiGHS (Huangfu and Hall 2018) searches, with the constraints of a few at first and those it
broke added; integers decide. *Feasible* is only said of a point that meets every constraint
exactly, *infeasible* only with weights that add constraints up to a contradiction (Farkas
1902). Where neither comes out, the answer is that it is not known. Refuses to know spans.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Floats, Integers
from spanproof.order.skew.affine import DRIFT_MAX, Affine, Point

_TOLERANCE: Final = 1e-9  # of HiGHS, in its units
_ROUNDS: Final = 1000
_HELD: Final = 8  # constraints a domain that are kept between programmes
_ENTER: Final = 1  # constraints a domain that enter at a time
_SLACK_MAX_US: Final = 1e9
_PPM_MAX: Final = float(DRIFT_MAX) * 1e6 * (1 - 1e-12)
_ENTER_US: Final = 1e-7  # a constraint enters when it is broken by more
_OFF_US: Final = 1e-3  # a constraint broken by less is left to the exact check
_WEIGHT: Final = 2**40  # what the weights of a refutation are rounded to


class Fit(NamedTuple):
    """What came out: a point that fits, a refutation, or neither (not known).

    rows, weight  constraints and whole-number weights that refute
    sum_ns        the weighted sum of their slacks, reach_ns what drifts can make up for
    """

    point: Point | None = None
    rows: tuple[int, ...] = ()
    weight: tuple[int, ...] = ()
    sum_ns: int = 0
    reach_ns: float = 0.0

    @property
    def feasible(self) -> bool | None:
        return True if self.point is not None else False if self.rows else None


def fit(system: Affine) -> Fit:
    """Decide a system."""
    return Programme(system).decided()


def refuted(system: Affine, weight: list[int]) -> Fit:
    """What the system's constraints refute, so weighted; nothing where they do not."""
    return _refutation(system, list(range(len(weight))), weight) or Fit()


def _refutation(system: Affine, rows: list[int], weight: list[int]) -> Fit | None:
    found = system.refuted(rows, weight)
    if found is None:
        return None
    return Fit(rows=tuple(rows), weight=tuple(weight), sum_ns=found[0], reach_ns=float(found[1]))


class Programme:
    """One linear programme over a system: offsets (µs), drifts (ppm), and the slack that all
    constraints have left (µs). Constraints enter as they are needed."""

    def __init__(self, system: Affine) -> None:
        import highspy

        class Quiet(highspy.Highs):
            """HiGHS 1.16 greets on standard output while it is made, unless told first."""

            def enableCallbacks(self) -> None:  # noqa: N802 # HiGHS's name
                self.silent()
                super().enableCallbacks()  # type: ignore[no-untyped-call] # theirs is untyped

        self._system = system
        self._hull = system.taken(system.hulls)
        self._rows: list[int] = []  # of the hull, as they entered
        self._inside = np.zeros(self._hull.slack.size, np.bool_)
        self._infinity = highspy.kHighsInf
        self._optimal = highspy.HighsModelStatus.kOptimal
        self._certain = (self._optimal, highspy.HighsModelStatus.kUnbounded)
        self._lp: Any = Quiet()  # type: ignore[no-untyped-call] # theirs is untyped
        self._lp.silent()
        self._lp.setOptionValue("threads", 1)
        self._lp.setOptionValue("presolve", "off")
        self._lp.setOptionValue("primal_feasibility_tolerance", _TOLERANCE)
        self._lp.setOptionValue("dual_feasibility_tolerance", _TOLERANCE)
        d, far = system.d, self._infinity
        for domain in range(d):
            end = far if domain else 0.0  # offsets are relative: the first one's is 0
            self._lp.addVar(-end, end)
        for _ in range(d):
            self._lp.addVar(-_PPM_MAX, _PPM_MAX)
        self._lp.addVar(-_SLACK_MAX_US, _SLACK_MAX_US)
        self._lp.changeObjectiveSense(highspy.ObjSense.kMaximize)
        self._cost: dict[int, float] = {}
        self._enter(self._tree())
        self._n_tree = len(self._rows)

    def decided(self) -> Fit:
        """Maximise the least slack until its sign is certain."""
        self._maximise({2 * self._system.d: 1.0})
        for _ in range(_ROUNDS):
            x = self._solved()
            if x is None:
                break
            offset, drift, slack = self._parts(x)
            if slack < 0:
                refutation = self._farkas()
                if refutation is not None:
                    return refutation
            left = self._hull.residual_us(offset, drift)
            if left.min() >= -_OFF_US:
                point = self._system.rounded(offset, drift)
                if self._system.satisfied(point):
                    return Fit(point=point)
            if not self._enter(self._most(left, below=slack - _ENTER_US)):
                break
        return Fit()

    def extremes(self, cost: dict[int, float]) -> float | None:
        """The most that a sum of columns can be where every constraint holds; None where it
        does not come out. What is returned is at least the true maximum, but for rounding."""
        slack = 2 * self._system.d
        self._lighten()
        self._lp.changeColBounds(slack, 0.0, 0.0)
        self._maximise(cost)
        found = None
        for _ in range(_ROUNDS):
            x = self._solved()
            if x is None:
                break
            offset, drift, _slack = self._parts(x)
            left = self._hull.residual_us(offset, drift)
            if not self._enter(self._most(left, below=-_ENTER_US)):
                found = float(self._lp.getInfo().objective_function_value)
                break
        self._lp.changeColBounds(slack, -_SLACK_MAX_US, _SLACK_MAX_US)
        return found

    def _lighten(self) -> None:
        """Let go of constraints that the last solution leaves slack, once there are many; those
        of the tree stay, or the programme were unbounded."""
        if len(self._rows) <= _HELD * self._system.d:
            return
        dual = np.array(self._lp.getSolution().row_dual)
        if dual.size != len(self._rows):
            return
        loose = np.flatnonzero(dual == 0)
        loose = loose[loose >= self._n_tree]
        self._lp.deleteRows(loose.size, loose.astype(np.int32))
        rows = np.array(self._rows)
        self._inside[rows[loose]] = False
        self._rows = np.delete(rows, loose).tolist()

    def _maximise(self, cost: dict[int, float]) -> None:
        for column in self._cost:
            self._lp.changeColCost(column, 0.0)
        for column, value in cost.items():
            self._lp.changeColCost(column, value)
        self._cost = cost

    def _solved(self) -> Floats | None:
        """Where the maximum is; None where there is none, or HiGHS finds none.

        It begins where the last programme ended, and may lose its way from there (its status
        is "unknown" then): so it is asked once more, from the beginning.
        """
        self._lp.run()
        if self._lp.getModelStatus() not in self._certain:
            self._lp.clearSolver()
            self._lp.run()
        if self._lp.getModelStatus() != self._optimal:
            return None
        return np.array(self._lp.getSolution().col_value)

    def _parts(self, x: Floats) -> tuple[Floats, Floats, float]:
        d = self._system.d
        return x[:d], x[d : 2 * d], float(x[2 * d])

    @cached_property
    def _heads(self) -> Integers:
        """Where each pair's constraints begin on the hull, which stands by pair."""
        key = self._hull.source.astype(np.int64) * self._system.d + self._hull.target
        return np.flatnonzero(np.diff(key, prepend=-1))

    def _worst(self, left: Floats, below: float = np.inf) -> Integers:
        """Of each pair the constraint with the least left, where that is below a bound."""
        least = np.minimum.reduceat(left, self._heads)
        sizes = np.diff(np.append(self._heads, left.size))
        hit = np.flatnonzero((left == np.repeat(least, sizes)) & (left < below))
        pair = np.searchsorted(self._heads, hit, side="right")
        return hit[np.diff(pair, prepend=0) != 0]

    def _most(self, left: Floats, below: float) -> Integers:
        """The few of those with the least left of all."""
        rows = self._worst(left, below)
        return rows[np.argsort(left[rows], kind="stable")][: _ENTER * self._system.d]

    def _tree(self) -> Integers:
        """Of each domain one constraint on the way from the first one to it, and one on the
        way back, breadth first by the tightest of pairs: what bounds it, if anything does."""
        tight = self._worst(self._hull.slack * 1e-3)
        ends = (self._hull.source[tight].tolist(), self._hull.target[tight].tolist())
        chosen = []
        for begin, end in (ends, ends[::-1]):
            out: list[list[tuple[int, int]]] = [[] for _ in range(self._system.d)]
            for row, a, b in zip(tight.tolist(), begin, end, strict=True):
                out[a].append((b, row))
            seen, queue = {0}, [0]
            for a in queue:  # which grows meanwhile
                for b, row in out[a]:
                    if b not in seen:
                        seen.add(b)
                        queue.append(b)
                        chosen.append(row)
        return np.array(list(dict.fromkeys(chosen)), np.int64)

    def _enter(self, rows: Integers) -> bool:
        """Add constraints that are not there yet; whether there were any."""
        new = [row for row in rows.tolist() if not self._inside[row]]
        hull, d = self._hull, self._system.d
        for row in new:
            a, b = int(hull.source[row]), int(hull.target[row])
            columns = np.array([a, b, d + a, d + b, 2 * d], np.int32)
            values = np.array(
                [-1.0, 1.0, -hull.before[row] * 1e-9, hull.after[row] * 1e-9, 1.0], np.float64
            )
            self._lp.addRow(-self._infinity, hull.slack[row] * 1e-3, 5, columns, values)
        self._inside[new] = True
        self._rows += new
        return bool(new)

    def _farkas(self) -> Fit | None:
        """The dual solution as whole-number weights that balance, if they refute."""
        from spanproof.order.skew.circulation import circulation

        dual = np.array(self._lp.getSolution().row_dual)
        share = np.maximum(dual, 0)
        if not share.size or share.max() <= 0:
            return None
        weight = np.rint(share / share.sum() * _WEIGHT).astype(np.int64)
        rows = np.array(self._rows)
        balanced = circulation(
            self._hull.source[rows], self._hull.target[rows], weight, self._system.d
        )
        if balanced is None:
            return None
        used = np.flatnonzero(balanced)
        return _refutation(
            self._system,
            self._system.hulls[rows[used]].tolist(),
            [int(x) for x in balanced[used] // np.gcd.reduce(balanced[used])],
        )
