"""Functions that each build the edges of one kind. An order is a union of such edges.

Source: Lamport 1978 for happens-before; docs/order.md for what each kind
is worth.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask, Nanoseconds
from spanproof.order import recorded
from spanproof.order.devices import page_loads
from spanproof.order.relations import Relation
from spanproof.table import Table
from spanproof.table.facts import started
from spanproof.table.identity import Identity
from spanproof.table.indexing import rows_where, search_near, take
from spanproof.table.resources import same_resource
from spanproof.table.schema import TIME_MAX
from spanproof.table.texts import Texts
from spanproof.table.views import code_of
from spanproof.vocabulary.concurrency import (
    MESSAGING_OPERATION,
    MESSAGING_OPERATION_NAME,
    MESSAGING_OPERATION_OLD,
    WAITING_FOR_LINKS,
)
from spanproof.vocabulary.habits import BACKDATED
from spanproof.vocabulary.otlp import SpanKind

_ASKING: Final = ("receive", "poll")


@dataclass(frozen=True, slots=True)
class Edges:
    """A set of edges of one kind, each leading from `cause[i]` to `effect[i]`.

    Both arrays are int32[m], and no edge leads from a row to itself. `doubtful` marks the edges for
    which another span is equally likely to be the cause.
    """

    relation: Relation
    cause: Int32
    effect: Int32
    doubtful: Mask  # another span is as likely the cause

    def __len__(self) -> int:
        return int(self.cause.size)

    @classmethod
    def sure(cls, relation: Relation, cause: npt.ArrayLike, effect: npt.ArrayLike) -> Edges:
        """Create edges from lists or arrays of row numbers. None of them is marked doubtful."""
        causes, effects = (np.array(ends, np.int32).reshape(-1) for ends in (cause, effect))
        return cls(relation, causes, effects, np.zeros(causes.size, np.bool_))


def parent_edges(identity: Identity) -> Edges:
    """Parent → child, where the parent is in the data and not the span itself. O(spans)."""
    parent = identity.parent
    child = rows_where((parent >= 0) & (parent != np.arange(parent.size, dtype=np.int32)))
    return Edges(Relation.PARENT, take(parent, child), child, take(identity.doubtful, child))


def link_edges(identity: Identity) -> Edges:
    """Link target → linking span, where the target is in the data. O(links)."""
    target, owner = identity.target, identity.table.numbers("links", "parent_id")
    there = (target >= 0) & (target != owner)
    cause, effect = target[there], owner[there]
    shared = np.zeros(cause.size, np.bool_)
    if cause.size and identity.duplicate.any():
        shared = np.isin(identity.key[cause], identity.key[identity.duplicate])
    return Edges(Relation.LINK, cause, effect, shared)


def early_link_edges(identity: Identity) -> Edges:
    """Those of them that bound the linking span's start as well. O(links)."""
    edges = link_edges(identity)
    early = linked_early(identity.table, edges.effect)
    if early.all():
        return edges
    return Edges(edges.relation, edges.cause[early], edges.effect[early], edges.doubtful[early])


def linked_early(table: Table, rows: Int32) -> Mask:
    """bool[m]: whether what these rows link to was there when they began.

    A receive begins when a message is asked for, and links to a send that may come later.
    That holds for our channels and for OpenTelemetry's messaging spans, such as a long poll.
    """
    early = np.ones(rows.size, np.bool_)
    if not rows.size:
        return early
    codes, names = table.codes("spans", "name")
    for name in WAITING_FOR_LINKS:
        if (code := code_of(names, name)) >= 0:
            early &= codes[rows] != code
    return early & ~_receiving(table, rows)


def _receiving(table: Table, rows: Int32) -> Mask:
    found = np.zeros(rows.size, np.bool_)
    for key in (MESSAGING_OPERATION, MESSAGING_OPERATION_OLD, MESSAGING_OPERATION_NAME):
        codes, texts = recorded.texts(table, key)
        if asks := [code for code, text in enumerate(texts) if text.lower() in _ASKING]:
            found |= np.isin(codes[rows], asks)
    return found


def dated_back(identity: Identity, parent: Int32, child: Int32) -> Mask:
    """bool[m]: children that learn of their parent while they run, and may start before it.

    A page load below the span that served the page, a receive below the send, and a span that its
    instrumentation is known to backdate.
    """
    table = identity.table
    found = page_loads(identity, parent, child)
    found |= Texts(*table.codes("spans", "name")).take(child).matches(BACKDATED.match)
    sends = table.numbers("spans", "kind") == SpanKind.PRODUCER
    if sends.any():
        sent = np.flatnonzero(sends[parent])
        found[sent] |= _receiving(table, child[sent])
    return found


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class Precedence:
    """Real-time precedence within each resource: a ends before b starts. An interval order.

    Kept implicitly, O(spans) space however many pairs it orders.
    group     int32[n]  resource of each row, dense
    after     int32[n]  position in `by_start` of the first row of the group that starts after
                        the row ends (the group's end if none does); −1: the row has no end
    by_start  int32[k]  rows with a start, by (group, start)
    ends      int32[g]  where each group ends in `by_start`
    by_end    int32[l]  rows with a start and an end, by (group, end)
    low,high  int32[n]  the row's immediate predecessors are by_end[low:high]
    pairs               ordered pairs in all
    """

    group: Int32
    after: Int32
    by_start: Int32
    ends: Int32
    by_end: Int32
    low: Int32
    high: Int32
    pairs: int

    def __len__(self) -> int:
        """Edges of the relation's transitive reduction."""
        return int((self.high - self.low).sum(dtype=np.int64))


def precedence(identity: Identity) -> Precedence:
    """Same-resource temporal edges. O(n log n), whatever the number of pairs.

    b's immediate predecessors are the spans that end before it starts and not before the
    latest start among those that do: no other fits between.
    """
    table = identity.table
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    has_start = started(table) & (start < TIME_MAX)
    has_end = has_start & (end >= start) & (end > 0) & (end < TIME_MAX)
    group = take(same_resource(table), identity.resource)
    n_groups = int(group.max(initial=-1)) + 1
    start_key, end_key, bounds_key = _keyed(group, n_groups, start, end, has_start, has_end)

    by_start, by_end = _ordered(has_start, start_key), _ordered(has_end, end_key)
    starts, ends = take(start_key, by_start), take(end_key, by_end)
    after = np.full(start.size, -1, np.int32)
    after[by_end] = search_near(starts, ends + 1)

    # All searches are for keys that ascend: neighbours end up beside each other.
    first = take(search_near(ends, bounds_key[:-1]), group)  # where the row's group begins
    until = search_near(ends, starts)
    latest = np.maximum.accumulate(take(start_key, by_end)) if ends.size else np.zeros(1, np.int64)
    since = search_near(ends, take(latest, np.maximum(until - 1, 0)))
    low, high = first.copy(), first.copy()
    high[by_start] = until
    low[by_start] = np.where(until > take(first, by_start), since, until)
    return Precedence(
        group=group,
        after=after,
        by_start=by_start,
        ends=np.searchsorted(starts, bounds_key[1:]).astype(np.int32),
        by_end=by_end,
        low=low,
        high=high,
        pairs=int((high - first).sum(dtype=np.int64)),
    )


def _keyed(
    group: Int32,
    n_groups: int,
    start: Nanoseconds,
    end: Nanoseconds,
    has_start: Mask,
    has_end: Mask,
) -> tuple[Nanoseconds, Nanoseconds, Nanoseconds]:
    """One number for (group, time), of starts and ends alike, and where each group begins.

    By the time itself where both fit into one number, else by its rank.
    """
    first = int(start.min(where=has_start, initial=TIME_MAX))
    last = int(end.max(where=has_end, initial=0))
    last = max(last, int(start.max(where=has_start, initial=0)))
    width = max(last - first, 0) + 1
    if n_groups * width < TIME_MAX:
        start = np.where(has_start, start - first, 0)
        end = np.where(has_end, end - first, 0)
    else:
        times, rank = np.unique(np.concatenate([start, end]), return_inverse=True)
        start, end, width = rank[: start.size], rank[start.size :], int(times.size)
    base = group.astype(np.int64) * width
    return base + start, base + end, np.arange(n_groups + 1) * width


def _ordered(mask: Mask, key: Int64) -> Int32:
    rows = rows_where(mask)
    return rows[np.argsort(take(key, rows), kind="stable")]
