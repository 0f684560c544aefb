"""Constraints between clock domains, from the edges of a table.

    point x on clock a before point y on clock b:  o_b − o_a ≤ t_y + ε_y − t_x

where t is a recorded time, which stands for [t, t + ε], and o the offset of a clock. All in
int64: times lie in [0, 2⁶³), so that no difference of two overflows.
Refuses to know whether the constraints can be met. Source: docs/clocks.md.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Integers, Mask, Nanoseconds
from spanproof.order.edges import dated_back, link_edges, linked_early
from spanproof.order.recorded import find_waiting_clients, followers
from spanproof.order.relations import DEFINITE, EDGE_KINDS, Relation
from spanproof.table import Table
from spanproof.table.components import find_strong
from spanproof.table.facts import latest_ns, parent_cycles, started
from spanproof.table.identity import MISSING, Identity
from spanproof.table.indexing import mask_of, rows_where, take
from spanproof.table.schema import TIME_MAX
from spanproof.table.table import offsets
from spanproof.table.texts import Texts
from spanproof.vocabulary.habits import SCHEDULES
from spanproof.vocabulary.otlp import SpanKind

if TYPE_CHECKING:
    from spanproof.order.skew.summary import Summary

KINDS: Final = (
    Relation.PARENT_START,
    Relation.SYNC_END,
    Relation.LINK_START,
    Relation.LINK_END,
)
# The points that a kind joins: is the cause's its end, is the effect's?
ENDS: Final = {
    Relation.PARENT_START: (False, False),
    Relation.SYNC_END: (True, True),
    Relation.LINK_START: (False, False),
    Relation.LINK_END: (False, True),
}
LATE_NS: Final = 10**7  # servers that close their spans so much later are no reason to set a clock
DRIFTS_APART: Final = 1000  # two clocks, 500 ppm each: one part in so many
_COLUMNS: Final = (
    "kind", "cause", "effect", "source", "target", "cause_ns", "effect_ns", "slack_ns", "definite",
)  # fmt: skip
_TIME_LIMIT: Final = TIME_MAX - 2 * 10**9  # a resolution can still be added


class Clocked(NamedTuple):
    """What constraints are made of, by row.

    start, end          int64[n]  ns; `begun`, `ended`: where they can be compared
    domain              int32[n]
    resolution          int64[n]  ns that are added to an effect's time; 0: exact
    """

    start: Nanoseconds
    end: Nanoseconds
    begun: Mask
    ended: Mask
    domain: Int32
    resolution: Nanoseconds


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class Constraints:
    """m constraints: all between two domains, and those within one that do not hold.

    kind           uint8[m]   Relation
    cause, effect  int32[m]   span rows
    source, target int32[m]   domain of the cause and of the effect
    cause_ns       int64[m]   recorded time of the cause's point
    effect_ns      int64[m]   of the effect's, resolution not added
    slack_ns       int64[m]   effect_ns + resolution − cause_ns
    definite       bool[m]
    n              constraints by kind, those within a domain included
    left_out       what took no part, by reason
    identity       whose spans they are of; `domain`, `resolution`: by span, as in `Clocked`
    weight         int64[m]   how many constraints each stands for, if they were condensed
    summary        what else is known of those, if they were condensed
    """

    kind: Bytes
    cause: Int32
    effect: Int32
    source: Int32
    target: Int32
    cause_ns: Nanoseconds
    effect_ns: Nanoseconds
    slack_ns: Nanoseconds
    definite: Mask
    n: dict[Relation, int]
    left_out: dict[str, int]
    identity: Identity
    domain: Int32
    resolution: Nanoseconds
    weight: Int64 | None = None
    summary: Summary | None = None

    def __len__(self) -> int:
        return int(self.cause.size)

    def count(self, rows: Integers) -> int:
        """How many constraints these rows stand for."""
        return rows.size if self.weight is None else int(self.weight[rows].sum())

    def summary_of(self, rows: Integers) -> Summary | None:
        """The summary, if these rows stand for more than themselves."""
        return self.summary if self.count(rows) > rows.size else None

    @property
    def face_ns(self) -> Nanoseconds:
        """int64[m]: the slack without any resolution."""
        return self.effect_ns - self.cause_ns

    @property
    def n_violated(self) -> dict[str, int]:
        """Those that are violated at face value, by kind."""
        kind = self.kind[self.face_ns < 0]
        return {told.name.lower(): int(np.count_nonzero(kind == told)) for told in KINDS}

    def read_to(self, resolution: Nanoseconds) -> Constraints:
        """The same, with another resolution of each span's times."""
        return replace(self, resolution=resolution, slack_ns=self.face_ns + resolution[self.effect])

    def keep(self, kept: Mask) -> Constraints:
        """Some of them; the counts stay those of all."""
        if kept.all():
            return self
        weight = None if self.weight is None else self.weight[kept]
        return replace(self, weight=weight, **{n: getattr(self, n)[kept] for n in _COLUMNS})


def find_worst_reversed(
    early_ns: Nanoseconds, effect: Integers, cause: Integers, limit: int | None
) -> Int64:
    """The `limit` rows that are most early, in the order in which `causality` lists edges."""
    rows = np.flatnonzero(early_ns > 0)
    if limit and limit < rows.size:
        rows = rows[early_ns[rows] >= np.partition(early_ns[rows], -limit)[-limit]]
    return rows[np.lexsort((cause[rows], effect[rows], -early_ns[rows]))[:limit]]


def find_definite(kind: Bytes, trust: Collection[Relation]) -> Mask:
    """bool[m]: constraints of a kind that is definite or trusted."""
    definite = np.zeros(256, np.bool_)
    definite[[one for one in KINDS if EDGE_KINDS[one].grade == DEFINITE or one in trust]] = True
    return definite[kind]


def clocked(table: Table, domain: Int32, resolution: Nanoseconds | None) -> Clocked:
    """Times and what they are worth; without a resolution they are read as exact.

    Where no span has a time other than 0, none has one at all. An end before its start is no
    time, nor is an end of 0 (as `Points.timed` has it). A resolution of 1 ns adds nothing.
    """
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    some = latest_ns(table) > 0
    begun = started(table) & (start >= 0) & (start < _TIME_LIMIT) & some
    ended = begun & (end > 0) & (end >= start) & (end < _TIME_LIMIT)
    if resolution is None:
        added = np.zeros(start.size, np.int64)
    else:
        added = np.where(resolution > 1, resolution, 0)
    return Clocked(start, end, begun, ended, domain, added)


def constraints(
    identity: Identity,
    by: Clocked,
    trust: Collection[Relation],
    distrust: Collection[Relation] = (),
    wider_circles: Int64 | None = None,
) -> Constraints:
    """Every constraint of the four kinds, but for those that are distrusted. O(spans + links).

    Parents that could be another span, links to a shared id, edges of a span to itself or on
    a circle of causes, and points without a time take no part. `wider_circles` numbers, by span,
    the circles that lead through other parts of the input; −1 is none.
    """
    links = link_edges(identity)
    link_cause, link_effect, link_doubt = _single(links.cause, links.effect, links.doubtful)
    parent = identity.parent
    child = rows_where((parent >= 0) & (parent != np.arange(parent.size, dtype=np.int32)))
    circle: Integers | None = _circles(identity)
    if wider_circles is not None and (wider_circles >= 0).any():
        own = -1 if circle is None else circle
        circle = np.where(wider_circles >= 0, wider_circles + parent.size, own)
    left_out = {
        "doubtful_parents": int(np.count_nonzero(is_doubtful := take(identity.doubtful, child))),
        "doubtful_links": int(link_doubt.sum()),
        "circular": 0,
        "untimed": 0,
        "missing_parents": int((parent == MISSING).sum()),
        "absent_targets": int((identity.target == MISSING).sum()),
        "dropped_links": int(
            identity.table.numbers("spans", "dropped_links_count").sum(dtype=np.int64)
        ),
    }
    child = child[~is_doubtful]
    above = take(parent, child)
    link_cause, link_effect = link_cause[~link_doubt], link_effect[~link_doubt]
    if circle is not None:
        on = (circle[above] >= 0) & (circle[above] == circle[child])
        linked = (circle[link_cause] >= 0) & (circle[link_cause] == circle[link_effect])
        left_out["circular"] = int(on.sum() + linked.sum())
        above, child = above[~on], child[~on]
        link_cause, link_effect = link_cause[~linked], link_effect[~linked]
    early = linked_early(identity.table, link_effect)
    called = _synchronous(identity.table, above, child)
    back = dated_back(identity, above, child)
    pairs = {
        Relation.PARENT_START: (above[~back], child[~back]) if back.any() else (above, child),
        Relation.SYNC_END: (child[called], above[called]),
        Relation.LINK_START: (link_cause[early], link_effect[early]),
        Relation.LINK_END: (link_cause, link_effect),
    }
    pairs |= dict.fromkeys(distrust, (above[:0], child[:0]))
    parts, counted = [], {}
    for kind, (cause, effect) in pairs.items():
        part, counted[kind] = _of_kind(kind, cause, effect, by)
        left_out["untimed"] += int(cause.size) - counted[kind]
        parts.append(part)
    columns: list[npt.NDArray[Any]] = [
        np.concatenate([part[k] for part in parts]) for k in range(4)
    ]
    cause, effect, cause_ns, effect_ns = columns
    kinds = np.repeat(np.array(KINDS, np.uint8), [part[0].size for part in parts])
    return Constraints(
        kind=kinds,
        cause=cause.astype(np.int32),
        effect=effect.astype(np.int32),
        source=by.domain[cause],
        target=by.domain[effect],
        cause_ns=cause_ns,
        effect_ns=effect_ns,
        slack_ns=effect_ns - cause_ns + by.resolution[effect],
        definite=find_definite(kinds, trust),
        n=counted,
        left_out=left_out,
        identity=identity,
        domain=by.domain,
        resolution=by.resolution,
    )


def _of_kind(
    kind: Relation, cause: Int32, effect: Int32, by: Clocked
) -> tuple[tuple[Int32, Int32, Nanoseconds, Nanoseconds], int]:
    """((cause, effect and their times), how many constraints there are): those within one
    domain that hold are counted only."""
    cause_ends, effect_ends = ENDS[kind]
    known = take(by.ended if cause_ends else by.begun, cause)
    known &= take(by.ended if effect_ends else by.begun, effect)
    n = int(np.count_nonzero(known))
    if n < known.size:
        cause, effect = cause[known], effect[known]
    before = take(by.end if cause_ends else by.start, cause)
    after = take(by.end if effect_ends else by.start, effect)
    kept = rows_where((take(by.domain, cause) != take(by.domain, effect)) | (after < before))
    return (cause[kept], effect[kept], before[kept], after[kept]), n


def _synchronous(table: Table, above: Int32, child: Int32) -> Mask:
    """bool: pairs of a CLIENT that reports no error and the SERVER that it waited for."""
    kind = table.numbers("spans", "kind")
    client = find_waiting_clients(table)
    called = take(client, above) & take((kind == SpanKind.SERVER) & ~followers(table), child)
    called[called] = ~Texts(*table.codes("spans", "name")).take(above[called]).matches(
        SCHEDULES.match
    )
    return called


def _single(cause: Int32, effect: Int32, doubt: Mask) -> tuple[Int32, Int32, Mask]:
    """Links given twice count once."""
    if cause.size < 2 or (np.diff(effect) != 0).all():  # owners ascend: each has one link
        return cause, effect, doubt
    key = (effect.astype(np.int64) << 32) | cause
    _keys, first = np.unique(key, return_index=True)
    return cause[first], effect[first], doubt[first]


def _circles(identity: Identity) -> Int32 | None:
    """int32[n]: the circle of causes that a row is on, or −1; None where there are none."""
    target = identity.target
    there = np.flatnonzero(target >= 0)
    cycle, count = parent_cycles(identity.parent)
    owner = identity.table.numbers("links", "parent_id")[there]
    if not there.size or not (count or _may_circle(identity, owner, target[there])):
        return cycle if count else None
    # A row's successors here are its causes: its parent, then its links' targets, which
    # stand by owner already.
    n, child = len(identity.table), np.flatnonzero(identity.parent >= 0)
    above = np.zeros(n + 1, np.int64)
    np.cumsum(identity.parent >= 0, out=above[1:])
    indptr = offsets(owner, n) + above
    causes = np.empty(int(indptr[-1]), np.int32)
    causes[indptr[child]] = identity.parent[child]
    causes[np.arange(owner.size) + above[owner + 1]] = target[there]
    component = find_strong(indptr.astype(np.int32), causes)
    size = np.bincount(component)
    if size.size == n:
        return None
    return np.where(size[component] > 1, component, -1).astype(np.int32)


def _may_circle(identity: Identity, owner: Int32, target: Int32) -> bool:
    """Whether links may close a circle, where parents alone close none.

    They do not if each span starts no earlier than its parent, and later than its links' targets.
    """
    start, parent = identity.table.numbers("spans", "start_time_unix_nano"), identity.parent
    is_early = (parent >= 0) & (start < take(start, parent.clip(0)))
    is_linked = take(mask_of(identity.trace[owner], int(identity.trace.max()) + 2), identity.trace)
    return bool((start[target] >= start[owner]).any() or (is_early & is_linked).any())
