"""`Order`: happens-before over the spans of a table, asked by row number."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.order.clocks import Clocks, clocks_of
from spanproof.order.edges import Edges, Precedence, early_link_edges, parent_edges, precedence
from spanproof.order.relations import Relation
from spanproof.order.tracing import traced
from spanproof.order.vouched import NOTHING, Vouched
from spanproof.table import Table
from spanproof.table.components import find_strong
from spanproof.table.facts import has_start, parent_cycles
from spanproof.table.grouping import Groups
from spanproof.table.identity import Identity, identify
from spanproof.table.indexing import take
from spanproof.walks import find_path

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

Successors = tuple[Int32, Int32, Bytes]
"""(indptr int32[n+1], effect int32[m], relation uint8[m])"""

CAUSAL: Final = frozenset({Relation.PARENT, Relation.LINK})
EVERY: Final = frozenset({Relation.PARENT, Relation.LINK, Relation.TEMPORAL})
_HELD: Final = 64  # answers to "what follows from a" that are kept


class Step(NamedTuple):
    """One edge of a path, from cause to effect, by row."""

    cause: int
    effect: int
    relation: Relation


@dataclass(frozen=True)
class Order:
    """The happens-before order of the spans in one table.

    Create it with `build`. It is immutable. Spans are identified by their row in `table`, and n is
    the number of rows. Causality (parents and links) and real-time order within a resource are
    separate relations, and the `relations` argument of a query selects which of them apply.
    """

    table: Table
    identity: Identity
    edges: tuple[Edges, ...]  # of the causal kinds
    precedence: Precedence | None
    vouched: Vouched = NOTHING

    def happens_before(self, a: int, b: int, relations: frozenset[Relation] = EVERY) -> bool:
        """Return whether a path of these relations leads from row `a` to row `b`.

        The first query from `a` costs O(spans + edges). Further queries cost O(1), because the
        results for the last few values of `a` are cached. On a cycle, each row happens before every
        other row, but not before itself.
        """
        return a != b and bool(self._reached(a, relations)[0][b] >= 0)

    def concurrent(self, a: int, b: int, relations: frozenset[Relation] = EVERY) -> bool:
        """Return whether two different rows are unordered. The cost is as for `happens_before`."""
        return (
            a != b
            and not self.happens_before(a, b, relations)
            and not self.happens_before(b, a, relations)
        )

    def after(self, a: int, relations: frozenset[Relation] = EVERY) -> Mask:
        """Return a bool[n] mask of the rows that row `a` happens before.

        If `a` is on a cycle, the mask includes `a`. O(n + edges).
        """
        return self._reached(a, relations)[0] >= 0

    def path(
        self, a: int, b: int, relations: frozenset[Relation] = EVERY
    ) -> tuple[Step, ...] | None:
        """Return a shortest path from row `a` to row `b`, or None. For `a == b`, it is a cycle."""
        via, how = self._reached(a, relations)
        if via[b] < 0:
            return None
        steps = [Step(int(via[b]), b, Relation(how[b]))]
        while steps[-1].cause != a:
            row = steps[-1].cause
            steps.append(Step(int(via[row]), row, Relation(how[row])))
        return tuple(reversed(steps))

    def counts(self) -> dict[str, int]:
        """Return the number of edges of each kind.

        Temporal edges are counted in the transitive reduction of the interval order, because the
        number of ordered pairs is quadratic.
        """
        counts = {edges.relation.name.lower(): len(edges) for edges in self.edges}
        if self.precedence is not None:
            counts["temporal"] = len(self.precedence)
        return counts

    @cached_property
    def cycles(self) -> tuple[tuple[Step, ...], ...]:
        """One minimal cycle from each strongly connected component of the causal edges.

        Only components of two or more spans count, and they are ordered by their first row. The
        result is empty if and only if there is no cycle. Minimal means that no proper subset of the
        cycle's spans forms a cycle. O(spans + edges) for any number of components.
        """
        after = self.successors(CAUSAL)
        return tuple(
            _without_chords(_shortest(row, after, self.components), after)
            for row in self.knots.tolist()
        )

    @cached_property
    def knots(self) -> Int64:
        """Internal: the first row of each component of `cycles`."""
        component = self.components
        knotted = np.flatnonzero(take(np.bincount(component, minlength=1) > 1, component))
        return np.sort(knotted[np.unique(component[knotted], return_index=True)[1]])

    @cached_property
    def components(self) -> Int32:
        """int32[n]: the strongly connected component of each row, using only causal edges."""
        if not any(len(e) for e in self.edges if e.relation is not Relation.PARENT):
            return self._parent_components
        indptr, target, _kind = self.successors(CAUSAL)
        return find_strong(indptr, target)

    @property
    def _parent_components(self) -> Int32:
        """The same where all edges are parents: a component is a cycle, or one row."""
        cycle, _count = parent_cycles(self.identity.parent)
        component = np.arange(cycle.size, dtype=np.int32)
        on = np.flatnonzero(cycle >= 0)
        _numbers, first, number = np.unique(cycle[on], return_index=True, return_inverse=True)
        component[on] = on[first][number]
        return component

    def successors(self, relations: frozenset[Relation]) -> Successors:
        """Return the explicit edges of these relations in compressed sparse row form.

        The result is `(indptr, effect, relation)`, of types int32[n+1], int32[m] and uint8[m].
        """
        chosen = [edges for edges in self.edges if edges.relation in relations]
        return adjacency(len(self.table), chosen)

    def _reached(self, a: int, relations: frozenset[Relation]) -> tuple[Int32, Bytes]:
        held = self._held
        if (a, relations) in held:
            held.move_to_end((a, relations))
            return held[a, relations]
        from spanproof.kernels.reachability import reach

        n = len(self.table)
        timely = Relation.TEMPORAL in relations and self.precedence is not None
        none = np.zeros(0, np.int32)
        group, after, by_start, ends = none, none, none, none
        if timely and (order := self.precedence) is not None:
            group, after, by_start, ends = order.group, order.after, order.by_start, order.ends
        via, how = np.full(n, -1, np.int32), np.zeros(n, np.uint8)
        if relations not in self._adjacent:
            self._adjacent[relations] = self.successors(relations)
        indptr, target, kind = self._adjacent[relations]
        queue = np.zeros(n + 1, np.int32)
        reach(a, indptr, target, kind, timely, group, after, by_start, ends.copy(), queue, via, how)
        held[a, relations] = via, how
        if len(held) > _HELD:
            held.popitem(last=False)
        return via, how

    @cached_property
    def _held(
        self,
    ) -> OrderedDict[tuple[int, frozenset[Relation]], tuple[Int32, Bytes]]:
        return OrderedDict()

    @cached_property
    def _adjacent(
        self,
    ) -> dict[frozenset[Relation], Successors]:
        return {}

    @cached_property
    def clocks(self) -> Clocks:
        """The clock that timed each row.

        Raises UsageError if `vouched` names a clock that does not occur.
        """
        return clocks_of(self.identity, self.vouched.same_clock)

    @cached_property
    def start(self) -> Int64:
        """int64[n]: the start time of each row, in Unix nanoseconds."""
        return self.table.numbers("spans", "start_time_unix_nano")

    @cached_property
    def timed(self) -> Mask:
        """bool[n]: whether each row has a start time that can be compared with others.

        If all start and end times in the table are 0, no row counts as timed.
        """
        return has_start(self.table)


def _shortest(row: int, after: Successors, component: Int32) -> tuple[Step, ...]:
    """A shortest cycle through a row, breadth first within its component."""
    indptr, target, kind = after

    def list_steps(cause: int) -> Iterator[tuple[Step, int]]:
        for e in range(int(indptr[cause]), int(indptr[cause + 1])):
            if component[effect := int(target[e])] == component[row]:
                yield Step(cause, effect, Relation(kind[e])), effect

    return tuple(find_path(row, list_steps, lambda effect: effect == row))


def _without_chords(cycle: tuple[Step, ...], after: Successors) -> tuple[Step, ...]:
    """The least cycle among the rows of a shortest one through its first row.

    No edge skips ahead, or there were a shorter one; of the edges that lead back, the one
    that spans the fewest rows closes a cycle across which no other edge leads.
    """
    indptr, target, kind = after
    place = {step.cause: i for i, step in enumerate(cycle)}
    begin, last, relation = 0, len(cycle) - 1, cycle[-1].relation
    for row, i in place.items():
        for e in range(int(indptr[row]), int(indptr[row + 1])):
            back = place.get(int(target[e]), i + 1)
            if back <= i and i - back < last - begin:
                begin, last, relation = back, i, Relation(kind[e])
    return (*cycle[begin:last], Step(cycle[last].cause, cycle[begin].cause, relation))


def adjacency(n: int, edges: Sequence[Edges]) -> Successors:
    """(indptr int32[n+1], effect int32[m], relation uint8[m]), effects in the given order."""
    cause = np.concatenate([np.zeros(0, np.int32), *(e.cause for e in edges)])
    effect = np.concatenate([np.zeros(0, np.int32), *(e.effect for e in edges)])
    kind = np.repeat([np.uint8(e.relation) for e in edges], [len(e) for e in edges])
    by_cause = Groups.numbered(np.arange(cause.size, dtype=np.int32), cause, n)
    return by_cause.bounds, take(effect, by_cause.rows), take(kind.astype(np.uint8), by_cause.rows)


def build(
    source: Table | Identity,
    *,
    temporal: bool = True,
    vouched: Vouched = NOTHING,
    tracer: Tracer | None = None,
) -> Order:
    """Build the happens-before order of a table's spans from their parents and links.

    - `source`: a table, or its `Identity` if the ids are already resolved.
    - `temporal`: also order the spans of each resource by real time.
    - `vouched`: the assumptions to pass on to the checks that use this order.
    - `tracer`: an OpenTelemetry tracer that records this call as a `build_hb_graph` span.

    O(spans · log spans + links).
    """
    identity = source if isinstance(source, Identity) else identify(source)

    def built() -> Order:
        return Order(
            table=identity.table,
            identity=identity,
            edges=(parent_edges(identity), early_link_edges(identity)),
            precedence=precedence(identity) if temporal else None,
            vouched=vouched,
        )

    return traced(built, len(identity.table), tracer)
