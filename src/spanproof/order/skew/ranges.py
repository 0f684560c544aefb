"""Between what each domain's offset and drift lie, by the edges of one grade.

Exact for constant offsets. With drift, by linear programming over the reference's component,
rounded outwards. A drifting clock's offset is that of one instant, the first in a constraint
that the reference timed, and its drift is relative to the reference.
Refuses to know which edges were chosen, and why.
"""

from __future__ import annotations

from math import ceil, floor, isclose
from typing import Final, NamedTuple

import numpy as np

from spanproof.order.skew.affine import Affine, TooWideError, affine
from spanproof.order.skew.answer import Interval, Model
from spanproof.order.skew.drift import Programme
from spanproof.order.skew.grades import Grade

_OUTWARDS_NS: Final = 1  # what HiGHS's tolerance of 1e-7 µs, and floats, may make up
_OUTWARDS_PPM: Final = 1e-6
_PPM: Final = 1e-6  # drifts are in millionths
_NEAR: Final = 1e-5  # µs or ppm: two rounds that differ by less are within 1e-8 of the end
_ROUNDS: Final = 20


class Ranges(NamedTuple):
    """By domain's number; None where nothing fits, (None, None) where nothing bounds it."""

    offsets: list[Interval | None]
    drifts: list[tuple[float, float] | None]
    point: list[int | None]

    def offset(self, domain: int) -> Interval | None:
        return self.offsets[domain]

    def drift(self, domain: int) -> tuple[float, float] | None:
        return self.drifts[domain]

    def corrected(self, domain: int) -> int | None:
        return self.point[domain]


def ranges(grade: Grade) -> Ranges:
    """Of every domain. O(domains · edges); with drift, two programmes a domain and bound."""
    offsets, zero = grade.offsets, grade.setting.reference
    n = len(grade.setting.names)
    found = Ranges(
        [offsets.interval(domain, zero) for domain in range(n)], [None] * n, list(offsets.point)
    )
    if grade.setting.model is Model.DRIFT:
        _drifting(grade, found)
    return found


def _drifting(grade: Grade, found: Ranges) -> None:
    """The same with drift, written over what constant offsets gave."""
    component, zero = grade.graph.component, grade.setting.reference
    for number in grade.infeasible.tolist():
        fit = grade.fits.get(number)
        if fit is None or fit.point is None:
            continue
        for domain in np.flatnonzero(component == number).tolist():
            found.offsets[domain] = (None, None)
    if not component.size or not grade.fitting[component[zero]]:
        return
    found.offsets[zero], found.drifts[zero] = (0, 0), (0.0, 0.0)
    members = np.flatnonzero(component == component[zero])
    if members.size < 2:
        return
    rows = grade.rows_of(int(component[zero]))
    try:
        system = affine(grade.constraints, rows, grade.setting.origin_ns, zero)
    except TooWideError:
        for domain in members.tolist():
            found.offsets[domain] = (0, 0) if domain == zero else (None, None)
        return
    _measured(system, zero, found)


def _measured(system: Affine, zero: int, found: Ranges) -> None:
    """Offsets when the reference's clock shows the origin, and drifts against its clock.

    At that instant, with r a clock's rough offset, it shows r + (o − o_ref) / (1 − δ) more
    than the reference, and it runs (δ − δ_ref) / (1 − δ) faster.
    """
    programme = Programme(system)
    place = {domain: i for i, domain in enumerate(system.domains.tolist())}
    ref, d = place[zero], system.d
    for domain, i in place.items():
        if domain == zero:
            continue
        rough = int(system.rough[i])
        most = _quotient(programme, {i: 1.0, ref: -1.0}, d + i)
        least = _quotient(programme, {i: -1.0, ref: 1.0}, d + i)
        found.offsets[domain] = (
            None if least is None else rough + floor(-least * 1e3) - _OUTWARDS_NS,
            None if most is None else rough + ceil(most * 1e3) + _OUTWARDS_NS,
        )
        fast = _quotient(programme, {d + i: 1.0, d + ref: -1.0}, d + i)
        slow = _quotient(programme, {d + i: -1.0, d + ref: 1.0}, d + i)
        if fast is not None and slow is not None:
            found.drifts[domain] = (-slow - _OUTWARDS_PPM, fast + _OUTWARDS_PPM)


def _quotient(programme: Programme, cost: dict[int, float], drift: int) -> float | None:
    """The most that a sum of columns divided by 1 − δ can be, δ a drift's column; None where
    nothing bounds it.

    It is the one number v with v = max(sum + v·δ) (Dinkelbach 1967, On nonlinear fractional
    programming), and |δ| is so small that each round gives three digits more.
    """
    most = 0.0
    for _ in range(_ROUNDS):
        before = most
        share = cost.get(drift, 0.0) + before * _PPM
        found = programme.extremes({**cost, drift: share})
        if found is None:
            return None
        most = found
        if isclose(most, before, rel_tol=1e-12, abs_tol=_NEAR):
            return most
    return None
