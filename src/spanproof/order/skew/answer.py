"""What is known of a table's clocks, as data: domains, cycles, violations told apart.

Refuses to know how any of it is found, and how it is worded.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple, Protocol

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Integers
from spanproof.findings import Verdict
from spanproof.order.relations import Relation

Interval = tuple[int | None, int | None]
"""An inclusive range `(lowest, highest)`. None means that the side is unbounded."""

"""What a steady clock may gain or lose: parts in a million."""


class Model(Enum):
    """The clock model: a constant offset (`CONSTANT`), or an offset and a steady `DRIFT`."""

    CONSTANT = "constant"
    DRIFT = "drift"


class How(Enum):
    """The classification of a raw violation: an effect with an earlier timestamp than its cause.

    - `RESOLUTION`: the timestamps are too coarse to show that the order was violated.
    - `EXPLAINED`: some clock offsets (and drifts, under `Model.DRIFT`) remove the violation.
    - `CONTRADICTION`: no constant offsets fit, but a wrong assumption or drift can explain it.
    - `IMPOSSIBLE`: no steady clocks fit, even if only definite edges are used.
    """

    RESOLUTION = "resolution"  # the times are too coarse to say that anything was violated
    EXPLAINED = "explained"  # offsets (under Model.DRIFT: and drifts) exist with which it is none
    CONTRADICTION = "contradiction"  # no constant offset; but an assumed edge, or drift, may do
    IMPOSSIBLE = "impossible"  # no steady clocks, by definite edges alone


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


class Violation(NamedTuple):
    """A raw violation: an effect whose uncorrected timestamp is earlier than that of its cause.

    - `cause`, `effect`: the rows of the two spans.
    - `early_ns`: how much earlier the effect's timestamp is.
    - `slack_ns`: the resolution of the effect's timestamp, minus `early_ns`.
    - `domains`: the names of the cause's clock and the effect's clock.
    - `interval`: if `how` is EXPLAINED, the range of the effect's offset minus the cause's offset
      that satisfies all usable edges. Otherwise it is None.
    """

    kind: Relation
    cause: int
    effect: int
    early_ns: int
    slack_ns: int
    how: How
    domains: tuple[str, str]
    interval: Interval | None


class Explains(Protocol):
    """Interval of the second domain's offset minus the first's; None: there is none."""

    def __call__(self, cause: int, effect: int) -> Interval | None: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Raw:
    """Constraints violated at face value, each an entry."""

    kind: Bytes
    cause: Int32
    effect: Int32
    early_ns: Int64
    slack_ns: Int64
    how: Bytes  # place in How

    def __len__(self) -> int:
        return int(self.cause.size)

    def worst(self, how: How | None, limit: int | None) -> Integers:
        """Places of those of one kind, or of all: the earliest effects first, then by rows."""
        rows = np.arange(len(self))
        if how is not None:
            rows = np.flatnonzero(self.how == list(How).index(how))
        early = self.early_ns[rows]
        if limit is not None and 0 < limit < rows.size:
            least = np.partition(early, rows.size - limit)[rows.size - limit]
            rows, early = rows[early >= least], early[early >= least]
        order = np.lexsort((self.kind[rows], self.cause[rows], self.effect[rows], -early))
        return rows[order[:limit]]


@dataclass(frozen=True, kw_only=True)
class Skew:
    """The clock offsets that fit under a clock model, or why none fit.

    - `reference`: the name of the clock whose offset is 0.
    - `origin_ns`: the reference clock's first timestamp. Under `Model.DRIFT`, offsets apply at this
      time.
    - `resolution`: whether the resolution of the timestamps was taken into account.
    - `verdict`: *holds* if some offsets (and drifts, under `Model.DRIFT`) fit all edges. It is
      *violated* if no steady clocks fit the definite edges. Otherwise, or if the question could not
      be decided, it is *unknown*.
    - `feasible_definite`, `feasible_all`: whether the definite edges, and all edges, can be
      satisfied under `model`. None means undecided, which happens only under `Model.DRIFT`.
    - `domains`: the clocks, in order of first appearance.
    - `domain_of`: int32[n], the index of the clock that timed each span.
    - `n_constraints`: the number of constraints of each kind, including those within one clock.
    - `raw_violations`: the number of constraints that the uncorrected timestamps violate, under the
      keys "parent_start", "sync_end", "link_start" and "link_end".
    - `how`: the number of raw violations for each `How.value`. A link that is violated at its end
      is also violated at its start, and is counted once.
    - `cycles`: the contradictory cycles by component, with the definite ones first.
    - `refutations`: proofs for the contradictions that drift does not explain either.
    - `step`: a single clock jump that explains why no offsets fit, if one was found.
    - `left_out`: counts of unused edges ("doubtful_parents", "doubtful_links", "circular",
      "untimed") and of edges missing from the data ("missing_parents", "absent_targets",
      "dropped_links").
    - `lacking`: the reason, if the question could not be decided.
    """

    reference: str
    origin_ns: int
    model: Model
    resolution: bool
    verdict: Verdict
    feasible_definite: bool | None
    feasible_all: bool | None
    domains: tuple[Domain, ...]
    domain_of: Int32
    n_constraints: dict[str, int]
    raw_violations: dict[str, int]
    how: dict[str, int]
    cycles: tuple[Cycle, ...]
    refutations: tuple[Refutation, ...]
    step: Step | None
    left_out: dict[str, int]
    lacking: str
    raw: Raw = field(repr=False)
    between: Explains = field(repr=False)

    @property
    def explained(self) -> int:
        """The number of raw violations that clock offsets explain."""
        return self.how[How.EXPLAINED.value]

    @property
    def within_resolution(self) -> int:
        """The number of raw violations that timestamp resolution alone explains."""
        return self.how[How.RESOLUTION.value]

    def violations(self, limit: int | None = None, how: How | None = None) -> Iterator[Violation]:
        """Yield at most `limit` raw violations, worst first, optionally of one class `how`."""
        return map(self.violation, self.raw.worst(how, limit).tolist())

    def violation(self, place: int) -> Violation:
        """Return the raw violation at index `place` of `raw`."""
        raw, told = self.raw, list(How)[self.raw.how[place]]
        cause, effect = int(raw.cause[place]), int(raw.effect[place])
        a, b = int(self.domain_of[cause]), int(self.domain_of[effect])
        return Violation(
            kind=Relation(int(raw.kind[place])),
            cause=cause,
            effect=effect,
            early_ns=int(raw.early_ns[place]),
            slack_ns=int(raw.slack_ns[place]),
            how=told,
            domains=(self.domains[a].name, self.domains[b].name),
            interval=self.between(a, b) if told is How.EXPLAINED else None,
        )
