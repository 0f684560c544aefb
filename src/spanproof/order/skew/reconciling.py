"""Drops the assumptions that the data contradicts, and checks the remaining constraints.

Constraints are set aside cause by cause until offsets fit the rest. That only weakens what can be
proved, and keeps one fault from hiding the next. The causes, in order:

1. Servers that start less than 1 ms before their callers on one clock, in at least three of four
   calls. The two read the clock in different ways.
2. Servers that last longer than their call, which no offset can change, together with the servers
   on that clock that end up to 10 ms late.
3. Calls to and from a bare service name that no single clock fits, by definite edges or by more
   than 10 ms. Its local parents and children stay. OTLP's flags decide what is local, and without
   flags every child is that is not a SERVER or CONSUMER span.
4. The remaining contradictions. Each is proved by a cycle with the fewest constraints, and among
   those by the one with the most negative sum. After six rounds, the rest of a group of clocks is
   reported with its last cycle.

Each violated edge belongs to exactly one finding. The table of `spanproof skew`, and `feasible` in
its JSON, describe all constraints together except those of step 3.
The assumptions: docs/clocks.md, "When no offsets fit".
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum, auto
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers, Mask, distinct
from spanproof.order.clocks import of_one_process
from spanproof.order.relations import DEFINITE, Relation
from spanproof.order.resolution import MILLISECOND_NS
from spanproof.order.skew import habits
from spanproof.order.skew.answer import Cycle, Skew, Step
from spanproof.order.skew.constraints import DRIFTS_APART, LATE_NS, Constraints
from spanproof.order.skew.decision import Judged
from spanproof.order.skew.grades import Grade
from spanproof.order.skew.offsets import graph_of
from spanproof.order.skew.summary import UnsearchedError
from spanproof.order.skew.system import System
from spanproof.vocabulary.windows import OUTSIDE

UNSEARCHED: Final = "a step of one clock may explain the conflicts"
_ROUNDS: Final = 6  # of contradictions that are told apart in one group of clocks


class Why(Enum):
    """Why constraints were set aside."""

    LATE = auto()  # servers outlast the calls that they answer
    READ_APART = auto()  # callers and servers read one clock in different ways
    SLIGHT = auto()  # a tracer starts children just before their parents
    SHARED = auto()  # several machines stand behind a name
    ONE_CLOCK = auto()  # one clock timed both spans, in the wrong order
    CYCLE = auto()  # no offsets fit


class Conflict(NamedTuple):
    """`rows` are constraints; `proof` those of them that add up below zero, unless `cycle` does."""

    why: Why
    rows: Integers
    proof: tuple[int, ...] = ()
    cycle: Cycle | None = None
    step: Step | None = None
    domains: tuple[int, ...] = ()  # the names that may be shared


class Reconciled:
    """A system's conflicts, and the offsets that fit without them.

    conflicts  in the order in which they were found; no row is in two
    visiting   bool[m]: constraints between a visitor's device and another clock
    shared     bool[domains]: names that are not one clock
    fitting    what is left, decided
    lacking    what could not be decided; `why_unsearched` if no step could be searched for
    """

    def __init__(
        self, system: System, *, is_window: bool = False, why_unsearched: str = UNSEARCHED
    ) -> None:
        self.system, self.conflicts = system, list[Conflict]()
        found, clocks = system.constraints, system.clocks
        self._between = found.source != found.target
        self.visiting = self._between & (clocks.device[found.source] | clocks.device[found.target])
        self.shared = np.zeros(len(clocks.names), np.bool_)
        self.lacking = ""
        self._left = ~self.visiting
        self._doubted = clocks.assumed & (not system.vouched.service_clock)
        self._is_window, self._why_unsearched = is_window, why_unsearched
        self.fitting = self._peeled()

    @property
    def left(self) -> Mask:
        """bool[m]: constraints that offsets meet."""
        return self._left

    def _aside(self, conflict: Conflict) -> None:
        rows = conflict.rows[self._left[conflict.rows]]
        if rows.size:
            self._left[rows] = False
            self.conflicts.append(conflict._replace(rows=rows))

    def _judged(self) -> Judged:
        return Judged(self.system.setting, self.system.constraints.keep(self._left))

    def _peeled(self) -> Grade:
        found, model = self.system.constraints, self.system.setting.model
        if self.system.vouched.service_clock is False:
            for domain in distinct(self._wrong_and_doubted()).tolist():
                self._share((domain,), ())
        judged = self._judged()
        if judged.all.constant:
            return judged.all
        self._aside(Conflict(Why.READ_APART, habits.read_apart(found)))
        self._aside(Conflict(Why.SLIGHT, habits.find_slightly_early(found)))
        if self._is_window:
            self._excuse_slight()
        self._aside(Conflict(Why.LATE, habits.late_servers(found, self._doubted)))
        self._plainly_shared()
        for turn in range(1, 2 * _ROUNDS + 1):
            judged = self._judged()
            if judged.all.constant or judged.all.holds(model):
                return judged.all
            if self._shared_by_cycles(judged, every=turn >= _ROUNDS):
                continue
            self.lacking = self.lacking or judged.lacking()
            self._contradictions(judged, last=turn >= _ROUNDS)
            if not judged.all.infeasible.size:
                return judged.all
        return self._judged().all

    def _excuse_slight(self) -> None:
        """The spans outside a window may show a habit of servers, or times in milliseconds."""
        found = self.system.constraints
        slight = ~self._between & (found.slack_ns < 0) & (found.face_ns == -MILLISECOND_NS)
        slight[habits.find_early_servers(found)] = True
        if self._left[slight].any():
            self._left[slight] = False
            self.lacking = f"one clock's times are out of order by at most 1 ms, but {OUTSIDE}"

    # -- several machines behind a name

    def _wrong_and_doubted(self) -> Int32:
        found = self.system.constraints
        wrong = np.flatnonzero(self._left & (found.slack_ns < 0))
        wrong = wrong[~self._local(wrong)]
        ends = np.concatenate([found.source[wrong], found.target[wrong]])
        return ends[self._doubted[ends]]

    def _local(self, rows: Integers) -> Mask:
        """bool[rows]: a parent and a child that one process made."""
        found = self.system.constraints
        starts = found.kind[rows] == Relation.PARENT_START
        ends = found.kind[rows] == Relation.SYNC_END
        child = np.where(starts, found.effect[rows], found.cause[rows])
        return (starts | ends) & ~self._between[rows] & of_one_process(found.identity, child)

    def _share(
        self, domains: tuple[int, ...], proof: tuple[int, ...], cycle: Cycle | None = None
    ) -> None:
        found = self.system.constraints
        named = np.zeros_like(self.shared)
        named[list(domains)] = True
        self.shared |= named
        rows = np.flatnonzero(named[found.source] | named[found.target])
        self._aside(Conflict(Why.SHARED, rows[~self._local(rows)], proof, cycle, domains=domains))

    def _plainly_shared(self) -> None:
        """Names that contradict themselves, or one other clock, whatever drift does."""
        found, doubted = self.system.constraints, self._doubted
        if not doubted.any():
            return
        firm = self._left & (found.definite | (found.kind == Relation.SYNC_END))
        for proof in short_cycles(found, firm, doubted):
            ends = dict.fromkeys(found.source[list(proof)].tolist())
            suspects = tuple(domain for domain in ends if doubted[domain])
            alone = len(proof) == 1 and self._local(np.array(proof))[0]
            if not alone and not self.shared[list(ends)].any():
                self._share(suspects, proof)
        wrong = np.flatnonzero(self._left & ~self._between & found.definite & (found.slack_ns < 0))
        wrong = wrong[doubted[found.source[wrong]] & ~self._local(wrong)]
        names, first = np.unique(found.source[wrong], return_index=True)
        for domain, row in zip(names.tolist(), wrong[first].tolist(), strict=True):
            self._share((domain,), (row,))

    def _shared_by_cycles(self, judged: Judged, *, every: bool) -> bool:
        """Whether a longer proof rests on a name; `every`: doubt all names of its clocks' group."""
        clock, n = self.system.clocks.of, len(self.conflicts)
        for cycle in judged.cycles():
            small = cycle.grade != DEFINITE and cycle.weight_ns >= -LATE_NS
            later = any(c.kind is Relation.LINK_START for c in cycle.constraints)
            if len(cycle.domains) < 2 or cycle.gone_with_drift or small:
                continue
            if later and cycle.grade != DEFINITE:
                continue
            terms = [term for term, _weight in cycle.refutation.terms] if cycle.refutation else []
            ends = distinct(clock[[c.cause for c in (*cycle.constraints, *terms)]])
            if every and self._doubted[ends].any():
                component = judged.all.graph.component
                ends = np.flatnonzero(component == component[ends[0]])
            if suspects := tuple(ends[self._doubted[ends]].tolist()):
                self._share(suspects, (), cycle)
        return len(self.conflicts) > n

    # -- what named clocks contradict

    def _contradictions(self, judged: Judged, *, last: bool) -> None:
        found, clock = self.system.constraints, self.system.clocks.of
        cycles = [cycle for cycle in judged.cycles() if len(cycle.domains) > 1]
        cycles.sort(key=lambda cycle: cycle.grade != DEFINITE)
        inner = np.flatnonzero(self._left & ~self._between & (found.slack_ns < 0))
        step = self._find_step(judged) if cycles or found.definite[inner].any() else None
        if step is not None and cycles and step.grade in {"all", cycles[0].grade}:
            stepped = self.system.clocks.names.index(step.domain)
            rows = np.flatnonzero((found.source == stepped) | (found.target == stepped))
            sure = inner[found.definite[inner] & (found.source[inner] == stepped)]
            proof = (int(sure[found.slack_ns[sure].argmin()]),) if sure.size else ()
            self._aside(Conflict(Why.CYCLE, rows, proof, cycles[0], step))
            cycles = cycles if last else []
        self._aside(Conflict(Why.ONE_CLOCK, inner, step=step))
        component, n = judged.all.graph.component, len(self.shared)
        pair = found.source.astype(np.int64) * n + found.target if cycles else np.zeros(0, np.int64)
        seen = set()
        for cycle in cycles:
            ends = [(int(clock[c.cause]), int(clock[c.effect])) for c in cycle.constraints]
            if (part := int(component[ends[0][0]])) in seen:
                continue
            seen.add(part)
            if last:
                mine = component[found.source] == part
            elif cycle.grade == DEFINITE:
                mine = np.isin(pair, [a * n + b for one in ends for a, b in (one, one[::-1])])
            else:
                mine = np.isin(pair, [a * n + b for a, b in ends]) & ~found.definite
            self._aside(Conflict(Why.CYCLE, np.flatnonzero(mine), cycle=cycle))

    def _find_step(self, judged: Judged) -> Step | None:
        try:
            return judged.step()
        except UnsearchedError:
            self.lacking = self.lacking or self._why_unsearched
            return None

    # -- the offsets of every clock

    @cached_property
    def skew(self) -> Skew:
        """All constraints decided together, without those of names that are not one clock."""
        return self._without(self.shared)

    @property
    def correction(self) -> Skew:
        """The same without the clocks that were stepped, or that no offset comes near to fit."""
        clocks, unfit = self.system.clocks, self.shared.copy()
        for conflict in self.conflicts:
            cycle = conflict.cycle
            if cycle is None or conflict.why is not Why.CYCLE:
                continue
            later = any(c.kind is Relation.LINK_START for c in cycle.constraints)
            if conflict.step is not None:
                unfit[clocks.names.index(conflict.step.domain)] = True
            elif cycle.grade == DEFINITE or (cycle.weight_ns < -LATE_NS and not later):
                unfit[clocks.of[[c.cause for c in cycle.constraints]]] = True
        return self._without(unfit)

    def _without(self, clocks: Mask) -> Skew:
        found, setting = self.system.constraints, self.system.setting
        shared = clocks | self._unsteady_devices()
        if not shared.any():
            return Judged(setting, found).skew()
        rows = np.flatnonzero(shared[found.source] | shared[found.target])
        kept = np.ones(len(found), np.bool_)
        kept[rows[~self._local(rows)]] = False
        weight = np.where(shared, 0, setting.weight)
        reference = setting.reference if self.system.reference_named else int(weight.argmax())
        skew = Judged(setting._replace(weight=weight, reference=reference), found.keep(kept)).skew()
        domains = (
            replace(domain, offset_ns=None, definite_offset_ns=None, corrected_ns=None)
            if several
            else domain
            for domain, several in zip(skew.domains, shared.tolist(), strict=True)
        )
        return replace(skew, domains=tuple(domains), raw_violations=found.n_violated)

    def _unsteady_devices(self) -> Mask:
        """bool[domains]: devices that no one offset fits: they sleep, and their users set them."""
        found, device = self.system.constraints, self.system.clocks.device
        unsteady = np.zeros_like(device)
        if not self.visiting.any():
            return unsteady
        firm = self.visiting & (found.definite | (found.kind == Relation.SYNC_END))
        firm &= ~(self.shared[found.source] | self.shared[found.target])
        for proof in short_cycles(found, firm, device):
            unsteady[found.source[list(proof)]] = True
        unsteady &= device
        firm &= ~(unsteady[found.source] | unsteady[found.target])
        joined = Grade(DEFINITE, self.system.setting, found, (self._left | firm) & found.definite)
        graph = joined.graph
        pairs = distinct(np.sort(np.stack([graph.source, graph.target], axis=1)), axis=0)
        several = np.bincount(pairs.reshape(-1), minlength=device.size) > 1
        return unsteady | (device & several & ~joined.offsets.feasible[graph.component])


def short_cycles(found: Constraints, chosen: Mask, among: Mask) -> list[tuple[int, ...]]:
    """Rows that contradict each other within one clock or between two, one of which is `among`.

    Beyond what drift, and servers that end a little late, can make up for. The worst first.
    """
    n, slack = among.size, found.slack_ns + np.where(found.definite, 0, LATE_NS)
    chosen = chosen & (among[found.source] | among[found.target])
    graph = graph_of(replace(found, slack_ns=slack), chosen, n)
    there = graph.source.astype(np.int64) * n + graph.target
    back = graph.target.astype(np.int64) * n + graph.source
    _keys, one, other = np.intersect1d(there, back, assume_unique=True, return_indices=True)
    once = graph.source[one] < graph.target[one]
    a, b = graph.row[one[once]], graph.row[other[once]]
    apart = np.abs(found.cause_ns[a] - found.effect_ns[b].astype(np.float64))
    weight = slack[a].astype(np.float64) + slack[b] + apart / DRIFTS_APART
    wrong = np.flatnonzero(weight < 0)
    wrong = wrong[np.argsort(weight[wrong], kind="stable")]
    inner = np.flatnonzero(chosen & (found.source == found.target) & ~found.definite & (slack < 0))
    _clocks, first = np.unique(found.source[inner], return_index=True)
    return [
        *zip(a[wrong].tolist(), b[wrong].tolist(), strict=True),
        *((row,) for row in inner[first].tolist()),
    ]
