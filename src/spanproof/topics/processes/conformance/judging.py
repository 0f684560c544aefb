"""Conformance of one trace after the other: EXISTS, FORALL and PROJECTION.

Sound and complete within the bounds, and unknown beyond them. The question that was asked is
searched up to the bounds; the other answers get an `Allowance`. Every run is replayed.
"""

from __future__ import annotations

from functools import lru_cache, partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.findings.verdicts import Verdict
from spanproof.kernels.conform_search import END, FREE, OTHER
from spanproof.topics.processes.conformance.efforts import Allowance, one_pass
from spanproof.topics.processes.conformance.outcomes import Gaps, Outcome, Question, Repair
from spanproof.topics.processes.conformance.posets import Case, Poset
from spanproof.topics.processes.conformance.product import Product, Result
from spanproof.topics.processes.conformance.refutation import clash, doomed
from spanproof.topics.processes.conformance.repairs import edits_of, repair
from spanproof.topics.processes.conformance.results import Judged
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.labels import TICK

HOLDS, VIOLATED, UNKNOWN = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNKNOWN
_PASSES: Final = {"exists": 2, "forall": 6, "projection": 1, "longest": 1, "repair": 2}
_REMEMBERED: Final = 1024  # traces, of at most as many events
_EVENTS_CACHED: Final = 1 << 16


class Judge:
    """Judges traces by one specification, in which it marks what their runs cover."""

    def __init__(
        self,
        spec: Specification,
        question: Question = "exists",
        gaps: Gaps = "unknown",
        bounds: Bounds = DEFAULT,
    ) -> None:
        self.spec, self.question, self._gaps, self._bounds = spec, question, gaps, bounds
        local = question == "projection" and len(spec.components) > 1
        asked = {question} if local else {question, "exists"}
        self._allowance = {
            what: Allowance(n, unlimited=what in asked or bounds.states is not None)
            for what, n in _PASSES.items()
        }
        self._number = lru_cache(_EVENTS_CACHED)(spec.number)
        self._known: dict[object, Outcome] = {}

    def judged(self, case: Case) -> Judged:
        return Judged(case, self.outcome(case), self.spec)

    def outcome(self, case: Case) -> Outcome:
        """If the trace must be complete, its end is the event after its last one."""
        poset = case.poset
        if poset is None:
            return Outcome(reason=case.gap)
        if len(poset) > _REMEMBERED:
            return self._decided(poset, case.gap)
        key = poset.names, case.gap, *(a.tobytes() for a in (poset.label, poset.chain, poset.past))
        if key not in self._known:
            if len(self._known) == _REMEMBERED:
                self._known.clear()
            self._known[key] = self._decided(poset, case.gap)
        return self._known[key]

    def _decided(self, poset: Poset, gap: str) -> Outcome:
        whole = poset.followed_by(TICK) if self.spec.observation.complete else poset
        word = np.fromiter(map(self._number, whole.names), np.int32)[whole.label]
        if whole is not poset:
            word[:-1][word[:-1] == END] = FREE  # a simulated run records its own ✓
        product = Product(self.spec, whole, word, self.spec.initial, self._bounds)
        try:
            outcome = self._exists(product)
            if gap and self._gaps != "fail":
                outcome = self._despite(gap, product, outcome)
        except BoundError as error:
            return Outcome(reason=str(error))
        return outcome._replace(run=outcome.run[: len(poset)])

    def _exists(self, product: Product) -> Outcome:
        """Search a little, then try what refutes a trace without search, then search on."""
        result = product.longest(2 * one_pass(product))
        if result.found:
            return self._accepted(product, result.moves)
        projection, refusing = self._projection(product)
        if result.bound:
            lost = doomed(product)
            if lost.events.any() or projection is VIOLATED or clash(product, result.moves):
                goal = len(product.word) - max(int(lost.events.sum()), 1)
                search = partial(product.longest, goal=goal, late=lost.chains)
                other = self._allowance["longest"].spend(product, search)
                result = max(other, result, key=lambda each: len(each.moves))
            else:
                result = self._allowance["exists"].spend(product, product.longest)
                if result.found:
                    return self._accepted(product, result.moves)
                if result.bound:
                    return Outcome(projection=projection or UNKNOWN, reason=result.bound)
        rejected = self._rejected(product, result)
        return rejected._replace(projection=projection or VIOLATED, refusing=refusing)

    def _projection(self, product: Product) -> tuple[Verdict | None, tuple[str, ...]]:
        """The verdict, and who refuses; None for a single component, where it is EXISTS."""
        if len(self.spec.components) < 2:
            return None, ()
        verdicts, refusing = [VIOLATED] * (OTHER in product.word), []
        for k, component in enumerate(self.spec.components):
            verdicts.append(self._locally(product.projected(k)))
            refusing += [component.name] * (verdicts[-1] is VIOLATED)
        return Verdict.of(verdicts), tuple(refusing)

    def _locally(self, product: Product) -> Verdict:
        result = product.longest(2 * one_pass(product))
        if result.bound and not (doomed(product).events.any() or clash(product, result.moves)):
            result = self._allowance["projection"].spend(product, product.longest)
            if result.bound:
                return UNKNOWN
        return HOLDS if result.found else VIOLATED

    def _accepted(self, product: Product, run: Int32) -> Outcome:
        self._replay(product, run, covering=True)
        outcome = Outcome(HOLDS, HOLDS, HOLDS, run.tolist())
        spend = partial(self._allowance["forall"].spend, product)
        exact = spend(product.forbidden)
        result = spend(partial(product.forbidden, exact=False)) if exact.bound else exact
        if not result.found:
            return outcome._replace(forall=UNKNOWN, reason=exact.bound) if exact.bound else outcome
        product.poset.cut(result.moves)
        n_allowed, nodes = self.spec.follow(product.word[result.moves], product.start)
        assert n_allowed == len(result.moves) - 1, "the schedule is not forbidden at its end"
        return outcome._replace(
            forall=VIOLATED,
            forbidden=result.moves.tolist(),
            offered=self.spec.offered(nodes),
            optimal=not exact.bound,
        )

    def _rejected(self, product: Product, result: Result) -> Outcome:
        run = product.extended(result.moves) if result.bound else result.moves
        blocked = product.poset.enabled(product.poset.cut(run))
        offered = self.spec.offered(self._replay(product, run))
        assert not {*offered} & {*map(product.poset.name, blocked)}, "the run could go on"
        return Outcome(
            VIOLATED,
            VIOLATED,
            run=run.tolist(),
            blocked=blocked,
            offered=offered,
            optimal=not result.bound,
            repair=repair(product, self._allowance["repair"]),
        )

    def _replay(self, product: Product, run: Int32, *, covering: bool = False) -> Int32:
        """The nodes after a run."""
        product.poset.cut(run)
        n_allowed, nodes = self.spec.follow(product.word[run], product.start, covering=covering)
        assert n_allowed == len(run), "the run is not allowed"
        return nodes

    def _despite(self, gap: str, product: Product, outcome: Outcome) -> Outcome:
        """A violation stands only if no missing events, and no missing order, can explain it."""
        if outcome.forall is not VIOLATED or OTHER in product.word:
            return outcome
        doubted = outcome._replace(forall=UNKNOWN, reason=f"{gap}, which can explain the failure")
        if outcome.exists is HOLDS:
            return doubted
        found = outcome.repair
        if found is None or any(edit.action == "skip" for edit in found.edits):
            filled = self._allowance["repair"].spend(product, partial(product.edited, n_edits=None))
            if filled.bound:
                reason = f"{gap}, and {filled.bound}"
                return doubted._replace(exists=UNKNOWN, projection=UNKNOWN, reason=reason)
            if not filled.found:
                return outcome
            found = Repair(edits_of(product, filled.moves), minimal=False)
        verdict = HOLDS if self._gaps == "pass" else UNKNOWN
        projection = HOLDS if outcome.projection is HOLDS else verdict
        return doubted._replace(exists=verdict, projection=projection, repair=found)
