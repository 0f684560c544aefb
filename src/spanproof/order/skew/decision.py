"""From both grades' systems to the answer: what contradicts what, and how surely.

Definite edges are decided alone, and all of them together. Refuses to know tables.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.order.relations import ASSUMED, DEFINITE, Relation
from spanproof.order.skew.answer import (
    Constraint,
    Cycle,
    Domain,
    Interval,
    Model,
    Refutation,
    Skew,
    Step,
)
from spanproof.order.skew.constraints import Constraints
from spanproof.order.skew.drift import Fit
from spanproof.order.skew.grades import Grade, Setting
from spanproof.order.skew.ranges import ranges

_STEP_TIMES: Final = 10  # a step that is larger than so many times the violations is far-fetched


class Judged:
    """Both grades' systems, and the answer that they make."""

    def __init__(self, setting: Setting, constraints: Constraints) -> None:
        self.setting, self.constraints = setting, constraints
        every = np.ones(len(constraints), np.bool_)
        self.all = Grade("all", setting, constraints, every)
        self.definite = (
            self.all
            if constraints.definite.all()
            else Grade(DEFINITE, setting, constraints, constraints.definite, wider=self.all)
        )

    def skew(self) -> Skew:
        setting, model = self.setting, self.setting.model
        definite, every = self.definite.holds(model), self.all.holds(model)
        return Skew(
            reference=setting.names[setting.reference] if setting.names else "",
            origin_ns=setting.origin_ns,
            model=model,
            resolution=setting.resolution,
            feasible_definite=definite,
            feasible_all=every,
            domains=tuple(self._domains()),
            domain_of=setting.domain_of,
            n_constraints={kind.name.lower(): n for kind, n in self.constraints.n.items()},
            raw_violations=self.constraints.n_violated,
            cycles=tuple(self.cycles()),
            step=self.step(),
            left_out=self.constraints.left_out,
            between=self._between,
        )

    # -- contradictions

    def step(self) -> Step | None:
        """One step of one clock that explains what contradicts itself, and is of its size."""
        if self.all.constant:
            return None
        from spanproof.order.skew.steps import step_of

        step = step_of(self.all, self.definite)
        if step is None:
            return None
        low, high = step.size_ns
        worst = max((-cycle.weight_ns for cycle in self.cycles()), default=0)
        return step if max(low or 0, -(high or 0)) <= _STEP_TIMES * worst else None

    def lacking(self) -> str:
        """What is not decided and would matter."""
        for grade in (self.definite, self.all):
            asked = self.setting.model is Model.DRIFT or grade is self.definite
            if asked and not grade.constant and grade.drifting is None:
                return (
                    f"no constant offsets satisfy {grade.name} constraints; whether drifting "
                    "clocks do could not be decided"
                )
        return ""

    def cycles(self) -> Iterator[Cycle]:
        """The least contradiction of each group of clocks and grade, the definite ones first."""
        seen = set()
        for grade in (self.definite, self.all):
            for circle in grade.circles:
                rows = tuple(circle.rows.tolist())
                weight_ns = sum(self.constraints.slack_ns[circle.rows].tolist())
                # Of equals between clocks the definite one is told, whichever was found.
                part = self.all.graph.component[self.constraints.source[circle.rows[0]]]
                rank = rows if len(rows) == 1 else (int(part), len(rows), weight_ns)
                gone = self.setting.model is Model.DRIFT and circle.gone_with_drift
                if gone or (grade is self.all and rank in seen):
                    continue
                seen.add(rank)
                assumed = not self.constraints.definite[circle.rows].all()
                yield Cycle(
                    grade=ASSUMED if assumed else DEFINITE,
                    weight_ns=weight_ns,
                    constraints=tuple(map(self._constraint, rows)),
                    domains=tuple(
                        self.setting.names[d] for d in self.constraints.source[circle.rows].tolist()
                    ),
                    gone_with_drift=circle.gone_with_drift,
                    refutation=self._refutation(circle.fit),
                )

    def _constraint(self, row: int) -> Constraint:
        found = self.constraints
        return Constraint(
            Relation(int(found.kind[row])),
            int(found.cause[row]),
            int(found.effect[row]),
            int(found.slack_ns[row]),
        )

    def _refutation(self, fit: Fit | None) -> Refutation | None:
        if fit is None or not fit.rows:
            return None
        assumed = not self.constraints.definite[list(fit.rows)].all()
        return Refutation(
            grade=ASSUMED if assumed else DEFINITE,
            terms=tuple(
                (self._constraint(row), weight)
                for row, weight in zip(fit.rows, fit.weight, strict=True)
            ),
            sum_ns=fit.sum_ns,
            reach_ns=fit.reach_ns,
        )

    # -- domains

    def _grade_of(self, domain: int) -> Grade | None:
        """The edges that a domain's offset comes from: all, the definite ones, or none."""
        for grade in (self.all, self.definite):
            if grade.fitting[grade.graph.component[domain]]:
                return grade
        return None

    def _domains(self) -> Iterator[Domain]:
        setting, drifting = self.setting, self.setting.model is Model.DRIFT
        spread = {self.all.name: ranges(self.all)}
        if self.definite is not self.all:
            spread[self.definite.name] = ranges(self.definite)
        for number, name in enumerate(setting.names):
            used = self._grade_of(number)
            chosen = None if used is None else spread[used.name]
            yield Domain(
                name=name,
                n_spans=int(setting.n_spans[number]),
                offset_ns=None if chosen is None else chosen.offset(number),
                definite_offset_ns=spread[self.definite.name].offset(number),
                drift_ppm=chosen.drift(number) if drifting and chosen is not None else None,
                resolution_ns=int(setting.resolution_ns[number]),
                corrected_ns=None if chosen is None else chosen.corrected(number),
                anchored=used is not None
                and bool(used.graph.component[number] == used.graph.component[setting.reference]),
            )

    def _between(self, cause: int, effect: int) -> Interval | None:
        """By constant offsets, from the edges that the cause's offset comes from."""
        used = self._grade_of(cause)
        return None if used is None else used.offsets.between(cause, effect)
