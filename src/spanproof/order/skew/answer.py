"""What is known of a table's clocks, as data: their offsets, and what contradicts them.

Refuses to know how any of it is found, and how it is worded.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from spanproof.arrays import Int32
from spanproof.order.relations import Relation

Interval = tuple[int | None, int | None]
"""An inclusive range `(lowest, highest)`. None means that the side is unbounded."""


class Model(Enum):
    """The clock model: a constant offset (`CONSTANT`), or an offset and a steady `DRIFT`."""

    CONSTANT = "constant"
    DRIFT = "drift"


class Constraint(NamedTuple):
    """The requirement that a point of span `cause` comes before a point of span `effect`.

    If o is the offset of a span's clock, the requirement is o(effect) − o(cause) ≤ `slack_ns`.

    - `kind`: PARENT_START, SYNC_END, LINK_START or LINK_END, which determines the two points.
    - `cause`, `effect`: the rows of the two spans.
    - `slack_ns`: the effect's timestamp plus its resolution, minus the cause's timestamp.
    """

    kind: Relation
    cause: int
    effect: int
    slack_ns: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Refutation:
    """A proof that no offsets and drifts of up to 500 ppm fit the constraints.

    `terms` gives each constraint a weight. In the weighted sum of the constraints, the offsets
    cancel and the drifts can contribute at most `reach_ns`. The contradiction is that `sum_ns` +
    `reach_ns` < 0. The proof is verified in exact arithmetic.

    Source: Farkas 1902, Theorie der einfachen Ungleichungen.
    """

    grade: str
    terms: tuple[tuple[Constraint, int], ...]
    sum_ns: int
    reach_ns: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Cycle:
    """A proof that no constant offsets fit: a cycle of constraints with a negative total slack.

    Each constraint's effect is on the same clock as the next constraint's cause. In their sum every
    offset cancels, which leaves the contradiction 0 ≤ `weight_ns` < 0. Among such cycles of the
    same component and grade, this one has the fewest constraints, and then the lowest weight.

    - `grade`: "definite" if the cycle has no assumed edge, and otherwise "assumed".
    - `weight_ns`: the sum of the slacks, which is negative.
    - `domains`: for each constraint, the name of the clock that timed its cause.
    - `gone_with_drift`: whether some offsets and drifts satisfy all edges of this grade in the
      component, or None if that was not decided.
    - `refutation`: the proof that no offsets and drifts do. It is None if some do or if that was
      not decided. It is also None for a cycle on a single clock, where drift cannot reverse an
      order.
    """

    grade: str
    weight_ns: int
    constraints: tuple[Constraint, ...]
    domains: tuple[str, ...]
    gone_with_drift: bool | None
    refutation: Refutation | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Domain:
    """One clock, or *clock domain*. Its offset is its reading minus the reference's, in ns.

    - `offset_ns`: the range of offsets that satisfy all edges or, if there are none, the definite
      edges. It is None if no offset fits. Under `Model.CONSTANT` the range is exact. Under
      `Model.DRIFT` it is rounded outwards, and applies when the reference clock reads
      `Skew.origin_ns`.
    - `definite_offset_ns`: the range for the definite edges alone, or None if no offset fits.
    - `drift_ppm`: the range of the drift relative to the reference, under `Model.DRIFT` only.
    - `resolution_ns`: the coarsest timestamp resolution among the clock's spans.
    - `corrected_ns`: the offset to subtract from the clock's timestamps. The values for all clocks
      of a component together satisfy the edges used for `offset_ns`. Each is 0 if its range and the
      other clocks allow that, and otherwise near the middle of its range. It is None if no constant
      offset fits, even if drift explains the timestamps.
    - `anchored`: whether edges connect the clock to the reference, directly or indirectly. If not,
      its range is unbounded, and `corrected_ns` is relative to the largest domain that it is
      connected to.
    """

    name: str
    n_spans: int
    offset_ns: Interval | None
    definite_offset_ns: Interval | None
    drift_ppm: tuple[float, float] | None
    resolution_ns: int
    corrected_ns: int | None
    anchored: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """A single jump of one clock that makes otherwise steady clocks fit the edges.

    - `domain`: the clock that was set.
    - `also`: jumps of other clocks that explain the data equally well. Their own `also` is empty.
      If two clocks communicate only with each other, the data cannot show which of them was set. A
      jump of the reference clock is listed last.
    - `grade`: whether "all" edges fit with this jump, or only the "definite" ones.
    - `least_ns`, `most_ns`: the jump happened between these two times on the clock `beside`.
    - `beside`: a clock that communicates with `domain`, or `domain` itself. In the latter case, the
      clock read at least `least_ns` before the jump and at most `most_ns` after it.
    - `size_ns`: the range of the amount added to the clock, which is negative if it was set back.
    - `rows`: the spans that were timed just before and just after the jump.
    """

    domain: str
    also: tuple[Step, ...]
    grade: str
    least_ns: int
    most_ns: int
    beside: str
    size_ns: Interval
    rows: tuple[int, ...]


@dataclass(frozen=True, kw_only=True)
class Skew:
    """The clock offsets that fit under a clock model, or why none fit.

    - `reference`: the name of the clock whose offset is 0.
    - `origin_ns`: the reference clock's first timestamp. Under `Model.DRIFT`, offsets apply at this
      time.
    - `resolution`: whether the resolution of the timestamps was taken into account.
    - `feasible_definite`, `feasible_all`: whether the definite edges, and all edges, can be
      satisfied under `model`. None means undecided, which happens only under `Model.DRIFT`.
    - `domains`: the clocks, in order of first appearance.
    - `domain_of`: int32[n], the index of the clock that timed each span.
    - `n_constraints`: the number of constraints of each kind, including those within one clock.
    - `raw_violations`: the number of constraints that the uncorrected timestamps violate, under the
      keys "parent_start", "sync_end", "link_start" and "link_end".
    - `cycles`: the contradictory cycles by component, with the definite ones first.
    - `step`: a single clock jump that explains why no offsets fit, if one was found.
    - `left_out`: counts of unused edges ("doubtful_parents", "doubtful_links", "circular",
      "untimed") and of edges missing from the data ("missing_parents", "absent_targets",
      "dropped_links").
    - `between`: gives the range of the second clock's offset minus the first's, or None.
    """

    reference: str
    origin_ns: int
    model: Model
    resolution: bool
    feasible_definite: bool | None
    feasible_all: bool | None
    domains: tuple[Domain, ...]
    domain_of: Int32
    n_constraints: dict[str, int]
    raw_violations: dict[str, int]
    cycles: tuple[Cycle, ...]
    step: Step | None
    left_out: dict[str, int]
    between: Callable[[int, int], Interval | None] = field(repr=False)
