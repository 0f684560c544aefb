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
"""(least, most), both included; None: nothing bounds that side."""

"""What a steady clock may gain or lose: parts in a million."""


class Model(Enum):
    """What a clock may do: stand off by a constant, or gain and lose steadily as well."""

    CONSTANT = "constant"
    DRIFT = "drift"


class How(Enum):
    """What becomes of one raw violation."""

    RESOLUTION = "resolution"  # the times are too coarse to say that anything was violated
    EXPLAINED = "explained"  # offsets (under Model.DRIFT: and drifts) exist with which it is none
    CONTRADICTION = "contradiction"  # no constant offset; but an assumed edge, or drift, may do
    IMPOSSIBLE = "impossible"  # no steady clocks, by definite edges alone


class Constraint(NamedTuple):
    """A point of `cause` comes before a point of `effect`.

    With o the offset of a domain: o(effect) − o(cause) ≤ slack_ns.

    kind      PARENT_START, SYNC_END, LINK_START or LINK_END, which says the two points
    cause     span row; effect: span row
    slack_ns  recorded time of the effect, its resolution added, minus that of the cause
    """

    kind: Relation
    cause: int
    effect: int
    slack_ns: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Refutation:
    """Why no offsets and drifts up to 500 ppm fit: weights with which constraints add up.

    Each constraint, times its weight, summed: the offsets cancel, the drifts can make up
    for `reach_ns` at most, and `sum_ns` + `reach_ns` < 0. Checked in exact arithmetic.
    (Farkas 1902, Theorie der einfachen Ungleichungen.)
    """

    grade: str
    terms: tuple[tuple[Constraint, int], ...]
    sum_ns: int
    reach_ns: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Cycle:
    """Constraints that lead round the domains back to the first one and add up below zero.

    The effect's domain of each is the cause's domain of the next: summed, every offset
    cancels, and 0 ≤ weight_ns < 0 is left. Fewest constraints of all such cycles of its
    component and grade, and of those the least weight.

    grade            "definite": no assumed edge takes part; else "assumed"
    weight_ns        sum of the slacks, negative
    domains          name of the cause's domain of each constraint
    gone_with_drift  whether offsets and drifts exist that satisfy all edges of this grade of
                     the component; None: not decided
    refutation       why none do; None where some do, where it is not decided, and within one
                     domain, where no drift reverses an order
    """

    grade: str
    weight_ns: int
    constraints: tuple[Constraint, ...]
    domains: tuple[str, ...]
    gone_with_drift: bool | None
    refutation: Refutation | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Domain:
    """One clock. Offsets are its reading minus the reference's, in ns.

    offset_ns           interval of all edges where they are feasible together, else of the
                        definite ones; None: no offset exists. Exact under Model.CONSTANT;
                        under Model.DRIFT the offset when the reference's clock shows
                        `Skew.origin_ns`, rounded outwards
    definite_offset_ns  interval of the definite edges alone; None: no offset exists
    drift_ppm           drift relative to the reference, under Model.DRIFT only
    resolution_ns       of the coarsest of its spans
    corrected_ns        the offset to subtract from its times; None: nothing fits. All of a
                        component's satisfy the edges of `offset_ns` together: 0 where the
                        interval and the others allow it, else about its middle. Constant, so
                        None too where only drift explains the times
    anchored            whether its edges lead to the reference, however far; where not, the
                        interval is unbounded and `corrected_ns` is relative to the largest
                        domain that they do lead to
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
    """One step of one clock, with which steady clocks agree with the edges of `grade` after all.

    domain    whose clock is set
    also      steps of other clocks that explain it as well, without any of their own: of two
              clocks that only talk to each other, nothing tells which was set; that of the
              reference comes last
    grade     "all" edges agree with it, or the "definite" ones alone
    least_ns, most_ns  the instants between which it is set, as `beside` shows them
    beside    the domain whose clock tells those instants: it talks to `domain`. Where it is
              `domain` itself, that showed at least `least_ns` before and at most `most_ns` after
    size_ns   interval of what is added to the clock (negative: set back)
    rows      spans that were timed just before and just after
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
    """An effect timed before its cause, at face value.

    early_ns  by how much; cause, effect: span rows
    slack_ns  minus that, with the resolution of the effect's time added
    domains   names of the cause's and the effect's domain
    interval  where `how` is EXPLAINED: offsets of the effect's clock minus the cause's with
              which all edges that could be used agree; else None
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
    """The whole answer, relative to a clock model; made by `solve`.

    reference          name of the domain whose offset is 0
    origin_ns          first time of the reference: under Model.DRIFT offsets are about it
    resolution         whether the times' resolution was used
    verdict            violated: no steady clocks agree with the definite edges; unknown: no
                       offsets (Model.DRIFT: and drifts) agree with all edges, or it could not
                       be decided; holds: they do
    feasible_definite, feasible_all  under `model`; None: not decided (Model.DRIFT only)
    domains            by first appearance; domain_of int32[n]: which one timed each span
    n_constraints      by kind, those within a domain included
    raw_violations     violated at face value, by "parent_start", "sync_end", "link_start"
                       (and "link_end")
    how                raw violations by what became of them, `How.value`; a link whose end is
                       violated is violated at its start too, and counts once
    cycles             definite ones first, by component
    refutations        for what drift does not explain either
    step               one step of one clock that explains the infeasibility, if one was found
    left_out           what took no part, by reason: "doubtful_parents", "doubtful_links",
                       "circular", "untimed" (edges); "missing_parents", "absent_targets",
                       "dropped_links" (what was never there)
    lacking            why the model's question is not decided, if so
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
        """Raw violations that offsets explain."""
        return self.how[How.EXPLAINED.value]

    @property
    def within_resolution(self) -> int:
        """Raw violations that the resolution of the times explains alone."""
        return self.how[How.RESOLUTION.value]

    def violations(self, limit: int | None = None, how: How | None = None) -> Iterator[Violation]:
        """Raw violations (of one `how`), the worst first; at most `limit`."""
        return map(self.violation, self.raw.worst(how, limit).tolist())

    def violation(self, place: int) -> Violation:
        """The raw violation at a place of `raw`."""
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
