"""What is known of the clocks → findings: which effects before their causes mean what.

Within one clock every violation is a proof of its own: a definite edge gives a finding each,
assumed ones are told by kind, since one decision settles them all. Between clocks a finding is
a circle of constraints that no offsets meet, or a pair of clocks whose offset explains all.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Integers
from spanproof.findings import Finding
from spanproof.findings.durations import compared
from spanproof.order.names import Names
from spanproof.order.relations import ASSUMED, DEFINITE, EDGE_KINDS, Relation
from spanproof.order.skew import Constraint, Cycle, How, Skew, Violation
from spanproof.topics.clocks import sentences
from spanproof.topics.clocks.codes import CODES
from spanproof.topics.clocks.evidence import (
    constraint_data,
    cycle_data,
    interval_data,
    missing,
    step_data,
)

IMPOSSIBLE: Final = "skew.impossible"
CONTRADICTION: Final = "skew.contradiction"
EXPLAINED: Final = "skew.explained"
_KINDS: Final = 256  # a relation is a byte


class Group(NamedTuple):
    """Violations that are told together: the worst of them, and how many of each kind."""

    worst: int  # place in Skew.raw
    n: dict[Relation, int]


@dataclass(frozen=True)
class SkewFindings:
    """Findings about one answer. `trust`: kinds of edges that the caller vouches for."""

    skew: Skew
    names: Names
    trust: Sequence[Relation] = ()

    def findings(self, limit: int | None) -> list[Finding]:
        """At most `limit` of each code, the worst first."""
        return [f for told in (self._impossible, self._contradictions, self._explained)
                for f in told(limit)]  # fmt: skip

    @property
    def counts(self) -> dict[str, int]:
        """How many findings there are of each code, listed or not."""
        n = {
            IMPOSSIBLE: self._alone(How.IMPOSSIBLE).size + len(self._circles[0]),
            CONTRADICTION: len(self._assumed) + len(self._circles[1]),
            EXPLAINED: len(self._pairs),
        }
        return {code: int(many) for code, many in n.items() if many}

    @property
    def lacking(self) -> str:
        """What would have to be known to decide about the contradictions; empty without any."""
        told = [self.skew.lacking, sentences.impossible_if(self.assumptions)]
        return "; ".join(filter(None, told))

    # -- what there is to tell

    def _alone(self, how: How) -> Integers:
        """Places of the violations of one kind that one clock timed, the worst first."""
        raw, clock = self.skew.raw, self.skew.domain_of
        places = raw.worst(how, None)
        return places[clock[raw.cause[places]] == clock[raw.effect[places]]]

    @cached_property
    def _circles(self) -> tuple[list[Cycle], list[Cycle]]:
        """(impossible, contradictory) circles between clocks.

        One that rests on what is impossible already says nothing more.
        """
        between = [cycle for cycle in self.skew.cycles if len(cycle.domains) > 1]
        never = [c for c in between if c.grade == DEFINITE and c.gone_with_drift is False]
        broken = {constraint for cycle in never for constraint in cycle.constraints}
        rest = [c for c in between if c not in never and not broken & set(c.constraints)]
        return never, rest

    @cached_property
    def _assumed(self) -> list[Group]:
        """Violations of assumed edges on one clock: by clock and kind."""
        places = self._alone(How.CONTRADICTION)
        raw = self.skew.raw
        clock = self.skew.domain_of[raw.cause[places]].astype(np.int64)
        return self._grouped(places, clock * _KINDS + raw.kind[places])

    @cached_property
    def _pairs(self) -> list[Group]:
        """Explained violations: by the cause's clock and the effect's."""
        raw, clock = self.skew.raw, self.skew.domain_of
        places = raw.worst(How.EXPLAINED, None)
        cause, effect = clock[raw.cause[places]], clock[raw.effect[places]]
        return self._grouped(places, cause.astype(np.int64) * len(self.skew.domains) + effect)

    def _grouped(self, places: Integers, key: Integers) -> list[Group]:
        """Groups of one key, the one with the worst violation first; `places` stand worst first."""
        _keys, first, group = np.unique(key, return_index=True, return_inverse=True)
        found = [Group(int(places[place]), {}) for place in first.tolist()]
        kinds, n = np.unique(group * _KINDS + self.skew.raw.kind[places], return_counts=True)
        for kind, many in zip(kinds.tolist(), n.tolist(), strict=True):
            found[kind // _KINDS].n[Relation(kind % _KINDS)] = many
        return [found[i] for i in np.argsort(first, kind="stable").tolist()]

    @cached_property
    def assumptions(self) -> list[tuple[str, ...]]:
        """What contradictions need, each group enough for one: kinds of edges, "no-drift"."""
        circles = [self._assumes(cycle) for cycle in self._circles[1]]
        alone = [(kind.label,) for group in self._assumed for kind in group.n]
        found = dict.fromkeys(sorted([*circles, *alone], key=len))
        return [group for group in found if not any(set(other) < set(group) for other in found)]

    def _is_assumed(self, kind: Relation) -> bool:
        return EDGE_KINDS[kind].grade == ASSUMED and kind not in self.trust

    def _assumes(self, cycle: Cycle) -> tuple[str, ...]:
        kinds = [kind.label for kind in sentences.assumed_kinds(cycle.constraints, self.trust)]
        return tuple(kinds if cycle.gone_with_drift is False else [*kinds, sentences.NO_DRIFT])

    # -- findings

    def _impossible(self, limit: int | None) -> Iterator[Finding]:
        circles = self._circles[0][:limit]
        for cycle in circles:
            yield self._circle(IMPOSSIBLE, cycle, f"{self._no_offsets(cycle)}; nor does drift")
        rest = None if limit is None else limit - len(circles)
        places = self._alone(How.IMPOSSIBLE)
        for i, place in enumerate(places[:rest].tolist()):
            violation = self.skew.violation(place)
            message = f"{self._early(violation)}; {_one_clock(violation)}"
            told, step = ("", {}) if i else self._set(violation, places.size)
            yield self._single(IMPOSSIBLE, violation, message + told, step)

    def _contradictions(self, limit: int | None) -> Iterator[Finding]:
        circles = self._circles[1][:limit]
        for cycle in circles:
            yield self._circle(CONTRADICTION, cycle, self._no_offsets(cycle))
        rest = None if limit is None else limit - len(circles)
        for group in self._assumed[:rest]:
            violation = self.skew.violation(group.worst)
            n = sum(group.n.values())
            more = f", the worst of {n:,} on that clock" if n > 1 else ""
            told, step = self._set(violation, n)
            yield self._single(
                CONTRADICTION,
                violation,
                f"{self._early(violation)}; {_one_clock(violation)}{more}{told}",
                {"violations": _by_name(group.n), "assumes": [violation.kind.label], **step},
            )

    def _explained(self, limit: int | None) -> Iterator[Finding]:
        clock, cause = self.skew.domain_of, self.skew.raw.cause
        groups = self._pairs[:limit]
        # Intervals are found for all clocks from one at a time: those of one together.
        by_cause = sorted((group.worst for group in groups), key=lambda place: clock[cause[place]])
        worst = {place: self.skew.violation(place) for place in by_cause}
        for group in groups:
            violation = worst[group.worst]
            message = self._standing(violation)
            if (n := sum(group.n.values())) == 1:
                message += f", which explains why {self._early(violation)}"
            else:
                message += f", which explains {n:,} effects timed before their causes, the worst: "
                message += self._early(violation)
            told: dict[str, Any] = {
                "violations": _by_name(group.n),
                "offset_ns": interval_data(violation.interval),
            }
            assumed = [kind.label for kind in group.n if self._is_assumed(kind)]
            if len(assumed) == len(group.n):
                message += f"; unless {sentences.listed([sentences.UNLESS[k] for k in assumed])}"
                told["assumes"] = assumed
            yield self._single(EXPLAINED, violation, message, told)

    @staticmethod
    def _standing(violation: Violation) -> str:
        """How the effect's clock stands to the cause's."""
        cause, effect = violation.domains
        if violation.interval is None:
            return f"the clocks of {effect} and {cause} drift apart"
        return f"the clock of {effect} is {compared(violation.interval)} that of {cause}"

    def _early(self, violation: Violation) -> str:
        return sentences.early(violation, violation.early_ns, self.names)

    def _set(self, violation: Violation, n: int) -> tuple[str, dict[str, Any]]:
        """(words, evidence) where a step of the one clock that timed both would explain it,
        and the n − 1 others that are told after it."""
        step = self.skew.step
        if step is None or violation.domains != (step.domain, step.domain):
            return "", {}
        if step.grade != "all" and self._is_assumed(violation.kind):
            return "", {}
        what = "it" if n == 1 else f"all {n:,} like it"
        return f"; {sentences.stepped(step, what)}", {"step": step_data(step)}

    def _no_offsets(self, cycle: Cycle) -> str:
        return sentences.no_offsets(cycle, self.names, self.trust)

    def _single(
        self, code: str, violation: Violation, message: str, more: dict[str, Any]
    ) -> Finding:
        """A finding that rests on one violated edge."""
        edge = Constraint(violation.kind, violation.cause, violation.effect, violation.slack_ns)
        return Finding.of(
            CODES,
            code,
            message,
            (violation.effect, violation.cause),
            {
                "constraints": [constraint_data(edge, self.names)],
                "early_ns": violation.early_ns,
                "clocks": list(dict.fromkeys(violation.domains)),
                **more,
                **self._missing,
            },
        )

    def _circle(self, code: str, cycle: Cycle, message: str) -> Finding:
        """A finding that rests on a circle: the spans of its tightest constraint first."""
        step = self.skew.step
        told: dict[str, Any] = cycle_data(cycle, self.names)
        if code == CONTRADICTION:
            told["assumes"] = list(self._assumes(cycle))
        if step is not None and step.grade in {"all", cycle.grade}:
            message += f"; {sentences.stepped(step)}"
            told["step"] = step_data(step)
        tightest = sorted(cycle.constraints, key=lambda c: c.slack_ns)
        return Finding.of(
            CODES,
            code,
            message,
            tuple(dict.fromkeys(row for c in tightest for row in (c.effect, c.cause))),
            {**told, **self._missing},
        )

    @cached_property
    def _missing(self) -> dict[str, Any]:
        found = missing(self.skew)
        return {"missing": found} if found else {}


def _one_clock(violation: Violation) -> str:
    return f"one clock timed both ({violation.domains[0]})"


def _by_name(n: dict[Relation, int]) -> dict[str, int]:
    return {kind.name.lower(): many for kind, many in n.items()}
