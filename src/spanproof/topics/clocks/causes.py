"""Every violated constraint is given to one cause, and every cause becomes one finding.

Within one clock a violated definite edge is a proof of its own, and so a finding each. Decides
what belongs together; the words are in conflicts.py and offsets.py.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, Final, NamedTuple, SupportsInt

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.findings import Finding
from spanproof.order.relations import Relation
from spanproof.order.skew.reconciling import Conflict, Reconciled, Why
from spanproof.table.schema import TIME_MAX
from spanproof.topics.clocks import conflicts, offsets
from spanproof.topics.clocks.adjusted import Moved
from spanproof.topics.clocks.blame import beyond_replicas, off_first
from spanproof.topics.clocks.codes import CODES
from spanproof.topics.clocks.scene import Scene

REVERSED: Final = "causality.reversed_edge"
_HOW: Final = {  # code: what became of its constraints, as the figures count them
    "skew.rounded": "resolution",
    "skew.explained": "explained",
    "skew.contradiction": "contradiction",
    "skew.shared_name": "contradiction",
    "skew.impossible": "impossible",
}


class Cause(NamedTuple):
    """`n` findings about these constraints; `tell` words the first. Only one stands for several."""

    code: str
    rows: Integers
    tell: Callable[[], Finding]
    n: int = 1


class Causes:
    """The findings of a reconciled system; at most `limit` of a code are worded.

    `start`: the spans' starts as they stand, where they were `moved`.
    """

    def __init__(
        self, reconciled: Reconciled, moved: list[Moved], start: Int64, limit: int | None
    ) -> None:
        self._reconciled, self._limit = reconciled, limit
        self._scene = Scene(reconciled.system)
        found = self._found = reconciled.system.constraints
        self._wrong: Mask = found.face_ns < 0
        self._open = self._wrong.copy()
        starts = (found.kind == Relation.PARENT_START) | (found.kind == Relation.LINK_START)
        self._reversed = starts & (
            start[found.effect] < start[found.cause] if moved else self._wrong
        )
        causes = sorted([*self._off(), *self._conflicts()], key=self._rank)
        self._causes = [*self._adjusted(moved), *causes, *self._visitors(), *self._rounded()]

    def _rank(self, cause: Cause) -> tuple[bool, int]:
        """Of warnings the largest first; shared names last, since they prove the least."""
        if cause.code == conflicts.IMPOSSIBLE:
            return False, -TIME_MAX
        worst_ns = int(self._found.slack_ns[cause.rows].min(initial=0))
        return cause.code == "skew.shared_name", worst_ns

    # -- what there is to tell

    @property
    def findings(self) -> list[Finding]:
        told: Counter[str] = Counter()
        found = []
        for cause in self._causes:
            told[cause.code] += 1
            if self._limit is None or told[cause.code] <= self._limit:
                n = int(np.count_nonzero(self._reversed[cause.rows]))
                found.append(replace(cause.tell(), explains={REVERSED: n} if n else {}))
        return found

    @property
    def counts(self) -> dict[str, int]:
        """How many findings there are of each code, listed or not."""
        return self._by_code(lambda cause: cause.n)

    @property
    def explains(self) -> dict[str, dict[str, int]]:
        """How many reversed edges each code accounts for."""
        n = self._by_code(lambda cause: np.count_nonzero(self._reversed[cause.rows]))
        return {REVERSED: n} if n else {}

    @property
    def how(self) -> dict[str, int]:
        """Violated edges by what became of them; a link counts once."""
        once = self._wrong & (self._found.kind != Relation.LINK_END)
        found = dict.fromkeys(_HOW.values(), 0)
        for code, n in self._by_code(lambda c: np.count_nonzero(once[c.rows]) or c.n).items():
            if code in _HOW:
                found[_HOW[code]] += n
        found["resolution"] += int(np.count_nonzero(once & self._open))
        return found

    def _by_code(self, number: Callable[[Cause], SupportsInt]) -> dict[str, int]:
        n = dict.fromkeys(CODES, 0)
        for cause in self._causes:
            n[cause.code] += int(number(cause))
        return {code: many for code, many in n.items() if many}

    def cause_of(self, finding: Finding) -> str:
        """The code that accounts for a reversed edge, or ""."""
        if finding.code != REVERSED:
            return ""
        keys, cause = self._by_edge
        effect, before = finding.rows
        key = _edge(effect, before, finding.evidence["edge"] == "link")
        at = int(np.searchsorted(keys, key))
        return self._causes[cause[at]].code if at < keys.size and keys[at] == key else ""

    @cached_property
    def _by_edge(self) -> tuple[Int64, Integers]:
        found, owner = self._found, np.full(len(self._found), -1, np.int32)
        for nth, cause in enumerate(self._causes):
            owner[cause.rows] = nth
        rows = np.flatnonzero(self._reversed & (owner >= 0))
        links = found.kind[rows] == Relation.LINK_START
        keys = _edge(found.effect[rows].astype(np.int64), found.cause[rows].astype(np.int64), links)
        order = np.argsort(keys)
        return keys[order], owner[rows[order]]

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
                        yield Cause(
                            "skew.explained", part, partial(offsets.read_apart, scene, part)
                        )
                case Why.SHARED:
                    rows = self._taken(rows)
                    tell = partial(conflicts.shared, scene, conflict, rows)
                    if rows.size or conflict.proof or conflict.cycle:
                        yield Cause("skew.shared_name", rows, tell)
                case Why.CYCLE:
                    rows = self._taken(rows if conflict.step else rows[found.slack_ns[rows] < 0])
                    code = conflicts.code_of(conflict)
                    yield Cause(code, rows, partial(conflicts.cycle, scene, conflict, rows))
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
            yield Cause(code, part, partial(conflicts.assumed, scene, part))

    def _one_clock(self, conflict: Conflict) -> Iterator[Cause]:
        """A link whose end is violated is violated at its start too, and is told once."""
        found, rows = self._found, conflict.rows
        kind = found.kind[rows]
        pair = _edge(found.effect[rows].astype(np.int64), found.cause[rows], link=False)
        again = (kind == Relation.LINK_START) & np.isin(pair, pair[kind == Relation.LINK_END])
        sure = np.flatnonzero(found.definite[rows] & ~again)
        sure = sure[np.argsort(found.face_ns[rows[sure]], kind="stable")]
        start_of = dict(zip(pair[again].tolist(), rows[again].tolist(), strict=True))
        listed = sure[: self._limit]
        for nth, at in enumerate(listed.tolist()):
            also = (
                [start_of[pair[at]]]
                if kind[at] == Relation.LINK_END and pair[at] in start_of
                else []
            )
            step = None if nth else conflict.step
            tell = partial(conflicts.one_clock, self._scene, int(rows[at]), step, sure.size)
            yield Cause(conflicts.IMPOSSIBLE, self._taken(np.array([rows[at], *also])), tell)
        if rest := sure.size - listed.size:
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
        for part in self._parts(self._taken(rows[first < turn.size]), first[first < turn.size]):
            blamed = int(clock[min(turn[found.source[part[0]]], turn[found.target[part[0]]])])
            tell = partial(offsets.off, self._scene, reconciled, blamed, part)
            yield Cause("skew.explained", part, tell)

    def _visitors(self) -> Iterator[Cause]:
        """A cause for each service whose visitors' clocks are off."""
        found, device = self._found, self._reconciled.system.clocks.device
        rows = np.flatnonzero(self._open & self._reconciled.visiting)
        span = np.where(device[found.source[rows]], found.cause[rows], found.effect[rows])
        off = np.zeros_like(device)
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
        return self._parts(
            rows, _edge(service[found.effect[rows]], service[found.cause[rows]], link=False)
        )

    def _parts(self, rows: Integers, key: Integers) -> list[Integers]:
        """The rows of each key, the part with the worst violation first."""
        if not rows.size:
            return []
        order = np.argsort(key.astype(np.int16) if key.max() < 2**15 else key, kind="stable")
        heads = np.flatnonzero(np.diff(key[order], prepend=key[order[0]] - 1))
        worst = np.minimum.reduceat(self._found.slack_ns[rows[order]], heads)
        parts = np.split(rows[order], heads[1:])
        return [parts[nth] for nth in np.argsort(worst, kind="stable").tolist()]


def _edge(effect: Any, cause: Any, link: Any) -> Any:
    """One number for two rows and whether a link joins them; of integers, or of arrays."""
    return (effect << 32) + 2 * np.int64(1) * cause + link
