"""The system of the edges of one grade, decided: constant offsets, cycles, drift.

A constraint within one domain says nothing about offsets: it holds or is a cycle of one, and
offsets are decided without it. Refuses to know tables, and what follows for a verdict.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.order.skew.affine import Affine, TooWideError, affine
from spanproof.order.skew.answer import Model
from spanproof.order.skew.constraints import Constraints
from spanproof.order.skew.cycles import least_cycle
from spanproof.order.skew.drift import Fit, fit, refuted
from spanproof.order.skew.offsets import Graph, Offsets, graph_of, offsets_of

_SHOWN: Final = 1000  # infeasible components of a grade whose cycle is looked for
_DRIFT_TRIED: Final = 200  # and of those, how many are tried with drift


class Setting(NamedTuple):
    """What is asked, and of whom. `reference` is a domain's number; of clocks that do not talk to
    it, the one with the most `weight` stays as it is."""

    names: tuple[str, ...]
    domain_of: Int32
    n_spans: Integers
    weight: Integers
    resolution_ns: Int64
    reference: int
    origin_ns: int
    model: Model
    resolution: bool


class Circle:
    """A negative cycle, and what drift makes of its component."""

    def __init__(self, rows: Int64, component: int, fit: Fit | None) -> None:
        self.rows, self.component = rows, component
        self.fit = fit  # None: within one domain, where no drift reverses an order

    @property
    def gone_with_drift(self) -> bool | None:
        return False if self.fit is None else self.fit.feasible


@dataclass(frozen=True, eq=False, repr=False)
class Grade:
    """The system of the edges of one grade: "definite", or "all" of them.

    wider  the grade that has these edges and others, if any: what fits it fits here too
    """

    name: str
    setting: Setting
    constraints: Constraints
    chosen: Mask
    wider: Grade | None = None

    @cached_property
    def offsets(self) -> Offsets:
        graph = graph_of(self.constraints, self.chosen, len(self.setting.names))
        return offsets_of(graph, self.setting.weight, self.setting.reference)

    @property
    def graph(self) -> Graph:
        return self.offsets.graph

    @cached_property
    def inner(self) -> Integers:
        """Constraints within one domain that do not hold."""
        found = self.constraints
        return np.flatnonzero(self.chosen & (found.source == found.target) & (found.slack_ns < 0))

    @cached_property
    def infeasible(self) -> Integers:
        """Components that no constant offsets fit."""
        return np.flatnonzero(~self.offsets.feasible)

    @property
    def constant(self) -> bool:
        """Whether constant offsets satisfy everything."""
        return not self.inner.size and not self.infeasible.size

    @cached_property
    def drifting(self) -> bool | None:
        """Whether offsets and drifts satisfy everything; None: not decided."""
        if self.inner.size:
            return False
        answers = [fit.feasible for fit in self.fits.values()]
        if False in answers:
            return False
        if None in answers or len(answers) < self.infeasible.size:
            return None
        return True

    def holds(self, model: Model) -> bool | None:
        return self.constant if model is Model.CONSTANT else self.drifting

    @cached_property
    def cycles(self) -> dict[int, Int64]:
        """By component: constraints of the least negative cycle among its domains."""
        return {
            component: self.graph.row[least_cycle(self.offsets, component)]
            for component in self.infeasible[:_SHOWN].tolist()
        }

    @cached_property
    def fits(self) -> dict[int, Fit]:
        """By component that constant offsets do not fit: what drift does."""
        return {component: self._fit(component) for component in list(self.cycles)[:_DRIFT_TRIED]}

    def rows_of(self, component: int) -> Integers:
        """Constraints between the domains of a component."""
        return self._by_component.get(component, np.zeros(0, np.int64))

    @cached_property
    def _by_component(self) -> dict[int, Integers]:
        found = self.constraints
        rows = np.flatnonzero(self.chosen & (found.source != found.target))
        number = self.graph.component[found.source[rows]]
        order = np.argsort(number, kind="stable")
        heads = np.flatnonzero(np.diff(number[order], prepend=-1))
        parts = np.split(rows[order], heads[1:]) if heads.size else []
        return dict(zip(number[order][heads].tolist(), parts, strict=True))

    def _fit(self, component: int) -> Fit:
        """The cycle is tried alone first: most stay negative whatever drift does."""
        cycle = self.cycles[component]
        alone = self._decided(cycle, lambda system: refuted(system, [1] * system.slack.size))
        if alone.rows:
            return alone
        if self.wider is not None:
            around = int(self.wider.graph.component[self.constraints.source[cycle[0]]])
            found = self.wider.fits.get(around, Fit())
            if found.feasible:
                return found
        if (summary := self.constraints.summary) is not None:
            summary.require_clocks(np.flatnonzero(~self.offsets.feasible[self.graph.component]))
        return self._decided(self.rows_of(component), fit)

    def _decided(self, rows: Integers, by: Callable[[Affine], Fit]) -> Fit:
        try:
            system = affine(self.constraints, rows, self.setting.origin_ns, self.setting.reference)
        except TooWideError:
            return Fit()
        found = by(system)
        return found._replace(rows=tuple(rows[list(found.rows)].tolist()))

    @cached_property
    def circles(self) -> tuple[Circle, ...]:
        """By component: its least cycle, of one constraint where there is such a one, and its
        least cycle between domains."""
        found = []
        component = self.graph.component[self.constraints.source[self.inner]]
        order = np.lexsort((self.inner, self.constraints.slack_ns[self.inner], component))
        heads = order[np.flatnonzero(np.diff(component[order], prepend=-1))][:_SHOWN]
        for row, number in zip(self.inner[heads].tolist(), component[heads].tolist(), strict=True):
            found.append(Circle(np.array([row]), number, None))
        for number, rows in self.cycles.items():
            found.append(Circle(rows, number, self.fits.get(number, Fit())))
        found.sort(key=lambda circle: (circle.component, circle.rows.size))
        return tuple(found)

    @cached_property
    def fitting(self) -> Mask:
        """bool[components]: those that clocks of the model fit, within a domain aside."""
        fits = self.offsets.feasible.copy()
        if self.setting.model is Model.DRIFT:
            for component, found in self.fits.items():
                fits[component] = bool(found.feasible)
        return fits
