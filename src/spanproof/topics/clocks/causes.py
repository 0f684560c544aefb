"""Every violated constraint is given to one cause, and every cause becomes one finding.

Within one clock a violated definite edge is a proof of its own, and so a finding each. Decides
what belongs together; the words are in conflicts.py and offsets.py.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, is_among
from spanproof.findings import Finding, Harm
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.findings.verdicts import CauseKey
from spanproof.order.relations import Relation
from spanproof.order.skew.constraints import find_worst_reversed
from spanproof.order.skew.reconciling import Conflict, Reconciled, Why
from spanproof.table.schema import TIME_MAX
from spanproof.topics.clocks import conflicts, offsets
from spanproof.topics.clocks.adjusted import Moved
from spanproof.topics.clocks.blame import beyond_replicas, off_first
from spanproof.topics.clocks.codes import CODES, HOW
from spanproof.topics.clocks.late_ends import are_late_ends
from spanproof.topics.clocks.scene import Scene

REVERSED: Final = "causality.reversed_edge"


class Cause(NamedTuple):
    """`n` findings about these constraints; `tell` words the first. Only one stands for several."""

    code: str
    rows: Integers
    tell: Callable[[], Finding]
    n: int = 1
    is_habit: bool = False  # of an instrumentation, and no fault of a clock


class Causes:
    """The findings of a reconciled system; at most `limit` of a code are worded.

    `start`: the spans' starts as they stand, where they were `moved`. Unless the input is known to
    be `one_run`, a cycle through several clocks proves no error: they may be set between runs.
    """

    def __init__(
        self,
        reconciled: Reconciled,
        moved: list[Moved],
        start: Int64,
        limit: int | None,
        *,
        one_run: bool = True,
    ) -> None:
        self._reconciled, self._limit, self._one_run = reconciled, limit, one_run
        self._start, self._positions = start, reconciled.system.constraints.identity.table.positions
        self._scene = Scene(reconciled.system)
        found = self._found = reconciled.system.constraints
        self._wrong: Mask = found.face_ns < 0
        self._open = self._wrong.copy()
        starts = (found.kind == Relation.PARENT_START) | (found.kind == Relation.LINK_START)
        self._reversed = starts & (
            start[found.effect] < start[found.cause] if moved else self._wrong
        )
        causes = sorted([*self._off(), *self._conflicts()], key=self._rank)
        causes = [*self._adjusted(moved), *causes, *self._visitors(), *self._rounded()]
        is_cut = limit is not None and sum(cause.n for cause in causes) > limit
        self._causes = sorted(causes, key=lambda cause: is_cut and cause.is_habit)

    def _rank(self, cause: Cause) -> tuple[bool, int, str]:
        """Of warnings the largest first; shared names last, since they prove the least.

        Devices are numbered differently in each part of an input, so their names break a tie.
        """
        if cause.code == conflicts.IMPOSSIBLE:
            return False, -TIME_MAX, ""
        worst_ns = int(self._found.slack_ns[cause.rows].min(initial=0))
        clocks, first = self._reconciled.system.clocks, self._found.source[cause.rows[:1]]
        shared = cause.code == "skew.shared_name"
        device = shared and clocks.device[first].any()
        return shared, worst_ns, clocks.names[first[0]] if device else ""

    # -- what there is to tell

    @cached_property
    def findings(self) -> dict[int, Finding]:
        """By the number of their cause."""
        told: Counter[str] = Counter()
        found = {}
        for nth, cause in enumerate(self._causes):
            told[cause.code] += 1
            if self._limit is None or told[cause.code] <= self._limit:
                finding, n = cause.tell(), self._count(cause, self._reversed)
                rows = tuple(self._positions[list(finding.rows)].tolist())
                explains, cases = {REVERSED: n} if n else {}, self._list_cases(cause, finding)
                impact = finding.impact._replace(harm=Harm.MINOR if cause.is_habit else None)
                found[nth] = replace(
                    finding, rows=rows, explains=explains, cases=cases, impact=impact
                )
        return found

    def _list_cases(self, cause: Cause, finding: Finding) -> Cases | None:
        """The reversed edges that it explains, or without any, its other violated constraints.

        The child is at fault, unless the finding blames only the other span's service. The time is
        that of the span that is not at fault, whose clock is the better one.
        """
        found, rows = self._found, cause.rows
        if found.count(rows) <= (0 if finding.subject else 1):
            return None
        identity, is_end = found.identity, found.kind[rows] == Relation.SYNC_END
        before, after = found.cause[rows], found.effect[rows]
        child, parent = np.where(is_end, (before, after), (after, before))
        blamed = tuple(self._service_numbers.get(s, -1) for s in finding.services)
        of_child, of_parent = (is_among(identity.service[s], blamed) for s in (child, parent))
        span, other = np.where(of_parent & ~of_child, (parent, child), (child, parent))
        columns = CaseColumns(self._start[other], self._positions[span], self._positions[other])
        counted = self._reversed[rows] | ~self._reversed[rows].any()
        n = found.count(rows[counted])
        counted &= found.summary_of(rows[counted]) is None  # the times of a few would mislead
        return Cases(n, (columns.take(counted), columns.take(~counted)._replace(is_counted=False)))

    @cached_property
    def _service_numbers(self) -> dict[str, int]:
        return {str(name): k for k, name in enumerate(self._found.identity.service_names)}

    @property
    def counts(self) -> dict[str, int]:
        """How many findings there are of each code, listed or not."""
        return self._by_code(lambda cause: cause.n)

    @property
    def explains(self) -> dict[str, dict[str, int]]:
        """How many reversed edges each code accounts for."""
        n = self._by_code(lambda cause: self._count(cause, self._reversed))
        return {REVERSED: n} if n else {}

    @property
    def how(self) -> dict[str, int]:
        """Violated edges by what became of them; a link counts once."""
        once = self._wrong & (self._found.kind != Relation.LINK_END)
        found = dict.fromkeys(HOW.values(), 0)
        for code, n in self._by_code(lambda c: self._count(c, once) or c.n).items():
            if code in HOW:
                found[HOW[code]] += n
        found["resolution"] += self._found.count(np.flatnonzero(once & self._open))
        return found

    def _count(self, cause: Cause, among: Mask) -> int:
        return self._found.count(cause.rows[among[cause.rows]])

    def _by_code(self, number: Callable[[Cause], int]) -> dict[str, int]:
        n = dict.fromkeys(CODES, 0)
        for cause in self._causes:
            n[cause.code] += number(cause)
        return {code: many for code, many in n.items() if many}

    @property
    def by_edge(self) -> dict[CauseKey, CauseKey]:
        """The finding that accounts for each of the `limit` worst reversed edges, if one does."""
        found, owner = self._found, np.full(len(self._found), -1, np.int32)
        for nth, cause in enumerate(self._causes):
            owner[cause.rows] = nth
        rows = np.flatnonzero(self._reversed)
        effect, before = found.effect[rows], found.cause[rows]
        early_ns = self._start[before] - self._start[effect]
        rows = rows[find_worst_reversed(early_ns, effect, before, self._limit)]
        rows = rows[owner[rows] >= 0]
        ends = (self._positions[of[rows]].tolist() for of in (found.effect, found.cause))
        edges = np.where(found.kind[rows] == Relation.LINK_START, "link", "parent").tolist()
        listed = {nth: finding.rows for nth, finding in self.findings.items()}
        return {
            (REVERSED, spans, edge): (self._causes[nth].code, listed.get(nth, ()), "")
            for spans, edge, nth in zip(
                zip(*ends, strict=True), edges, owner[rows].tolist(), strict=True
            )
        }

    # -- each violation to its cause

    def _taken(self, rows: Integers) -> Integers:
        """Those of them that are violated, and have no cause yet."""
        rows = rows[self._open[rows]]
        self._open[rows] = False
        return rows

    def _conflicts(self) -> Iterator[Cause]:
        scene, found, assumed = self._scene, self._found, []
        for conflict in self._reconciled.conflicts:
            rows = conflict.rows
            match conflict.why:
                case Why.READ_APART:
                    for part in self._by_services(self._taken(rows)):
                        tell = partial(offsets.read_apart, scene, part)
                        yield Cause("skew.explained", part, tell, is_habit=True)
                case Why.SLIGHT:
                    rows = self._taken(rows)
                    for part in self._parts(rows, found.identity.service[found.effect[rows]]):
                        tell = partial(offsets.slightly_early, scene, part)
                        yield Cause("skew.explained", part, tell, is_habit=True)
                case Why.SHARED:
                    rows = self._taken(rows)
                    tell = partial(conflicts.shared, scene, conflict, rows)
                    if rows.size or conflict.proof or conflict.cycle:
                        is_habit = self._rests_on_late_ends(conflict, rows)
                        yield Cause("skew.shared_name", rows, tell, is_habit=is_habit)
                case Why.CYCLE:
                    rows = self._taken(rows if conflict.step else rows[found.slack_ns[rows] < 0])
                    code = conflicts.code_of(conflict)
                    if self._one_run or conflict.proof or code != conflicts.IMPOSSIBLE:
                        tell = partial(conflicts.cycle, scene, conflict, rows)
                        is_habit = code != conflicts.IMPOSSIBLE and self._rests_on_late_ends(
                            conflict, rows
                        )
                        yield Cause(code, rows, tell, is_habit=is_habit)
                case Why.ONE_CLOCK:
                    yield from self._one_clock(conflict)
                    assumed.append(self._taken(rows))
                case Why.LATE:
                    self._open[rows] = False
                    assumed.append(rows)
        rows = np.concatenate([np.zeros(0, np.int64), *assumed])
        ends = found.kind[rows] == Relation.SYNC_END
        whose = found.identity.service[np.where(ends, found.cause[rows], found.effect[rows])]
        for part in self._parts(rows, 2 * whose + ends):
            code = conflicts.IMPOSSIBLE if found.definite[part[0]] else conflicts.CONTRADICTION
            is_habit = found.kind[part[0]] == Relation.SYNC_END and are_late_ends(found, part)
            yield Cause(code, part, partial(conflicts.assumed, scene, part), is_habit=is_habit)

    def _rests_on_late_ends(self, conflict: Conflict, rows: Integers) -> bool:
        found, edges = self._found, conflict.cycle.constraints if conflict.cycle else ()
        proof = [*(self._scene.edge(row) for row in conflict.proof), *edges]
        clocks = [int(found.domain[edge.cause]) for edge in proof]
        return any(edge.kind is Relation.SYNC_END for edge in proof) and are_late_ends(
            found, rows, clocks, has_step=conflict.step is not None
        )

    def _one_clock(self, conflict: Conflict) -> Iterator[Cause]:
        """A link whose end is violated is violated at its start too, and is told once."""
        found, rows = self._found, conflict.rows
        kind = found.kind[rows]
        pair = _edge(found.effect[rows].astype(np.int64), found.cause[rows])
        again = (kind == Relation.LINK_START) & np.isin(pair, pair[kind == Relation.LINK_END])
        sure = np.flatnonzero(found.definite[rows] & ~again)
        if summary := found.summary_of(rows[sure]):
            summary.require_worst(rows[sure])
        sure = sure[np.argsort(found.face_ns[rows[sure]], kind="stable")]
        start_of = dict(zip(pair[again].tolist(), rows[again].tolist(), strict=True))
        listed, n = sure[: self._limit], found.count(rows[sure])
        for nth, at in enumerate(listed.tolist()):
            also = (
                [start_of[pair[at]]]
                if kind[at] == Relation.LINK_END and pair[at] in start_of
                else []
            )
            step = None if nth else conflict.step
            tell = partial(conflicts.one_clock, self._scene, int(rows[at]), step, n)
            yield Cause(conflicts.IMPOSSIBLE, self._taken(np.array([rows[at], *also])), tell)
        if rest := n - listed.size:
            unlisted = self._taken(rows[found.definite[rows] | again])
            tell = partial(conflicts.one_clock, self._scene, int(rows[sure[-1]]), None, rest)
            yield Cause(conflicts.IMPOSSIBLE, unlisted, tell, rest)

    def _off(self) -> Iterator[Cause]:
        """A cause for each clock that is off; it explains its slight violations too."""
        found, reconciled = self._found, self._reconciled
        suspect, theirs = beyond_replicas(reconciled)
        rows = np.flatnonzero(
            self._open & (reconciled.left | theirs) & (found.source != found.target)
        )
        if not (found.slack_ns[rows] < 0).any():
            return
        turn = off_first(reconciled, suspect)
        first = np.minimum(turn[found.source[rows]], turn[found.target[rows]])
        clock = np.argsort(turn, kind="stable")
        for part in self._parts(
            self._taken(rows[first < turn.size]), first[first < turn.size], ordered=True
        ):
            blamed = int(clock[min(turn[found.source[part[0]]], turn[found.target[part[0]]])])
            tell = partial(offsets.off, self._scene, reconciled, blamed, part)
            # Synchronised clocks still differ a little, so those early starts count no more.
            is_habit = are_late_ends(found, part)
            yield Cause("skew.explained", part, tell, is_habit=is_habit)

    def _visitors(self) -> Iterator[Cause]:
        """A cause for each service whose visitors' clocks are off."""
        found, device = self._found, self._reconciled.system.clocks.device
        rows = np.flatnonzero(self._open & self._reconciled.visiting)
        span = np.where(device[found.source[rows]], found.cause[rows], found.effect[rows])
        off = np.zeros_like(device) if found.summary is None else found.summary.off.copy()
        off[found.domain[span[found.slack_ns[rows] < 0]]] = True
        mine = off[found.domain[span]]
        for part in self._parts(self._taken(rows[mine]), found.identity.service[span[mine]]):
            yield Cause("skew.explained", part, partial(offsets.visitors, self._scene, part))

    def _rounded(self) -> Iterator[Cause]:
        found = self._found
        rows = self._taken(np.flatnonzero(self._reversed & (found.slack_ns >= 0)))
        for part in self._parts(rows, found.identity.service[found.effect[rows]]):
            yield Cause("skew.rounded", part, partial(offsets.rounded, self._scene, part))

    def _adjusted(self, moved: list[Moved]) -> Iterator[Cause]:
        """Each tool accounts for the edges that only its moving reversed."""
        found, left = self._found, self._reversed & ~self._wrong
        for one in moved:
            mine = left & (np.isin(found.cause, one.rows) | np.isin(found.effect, one.rows))
            left = left & ~mine
            tell = partial(offsets.adjusted, self._scene, one)
            yield Cause("skew.adjusted", np.flatnonzero(mine), tell)

    def _by_services(self, rows: Integers) -> list[Integers]:
        """By the services at both ends."""
        found, service = self._found, self._found.identity.service.astype(np.int64) + 1
        return self._parts(rows, _edge(service[found.effect[rows]], service[found.cause[rows]]))

    def _parts(self, rows: Integers, key: Integers, *, ordered: bool = False) -> list[Integers]:
        """The rows of each key, the part with the worst violation first.

        A tie goes to the lower key if keys are `ordered`, and otherwise to the earlier row.
        """
        if not rows.size:
            return []
        order = np.argsort(key.astype(np.int16) if key.max() < 2**15 else key, kind="stable")
        heads = np.flatnonzero(np.diff(key[order], prepend=key[order[0]] - 1))
        worst = np.minimum.reduceat(self._found.slack_ns[rows[order]], heads)
        parts = np.split(rows[order], heads[1:])
        ties = heads if ordered else order[heads]
        return [parts[nth] for nth in np.lexsort((ties, worst)).tolist()]


def _edge(effect: Int64, cause: Integers) -> Int64:
    """One number for each pair."""
    return (effect << 32) + cause
