"""Edge builders between points: each yields edges of one kind; an order is their union.

Decides which starts, events and ends of spans are ordered by parenthood, calls, links and
program order. Refuses to know what follows from them. What each kind is worth stands in
relations.py. Source: Lamport 1978; docs/order.md.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order import recorded
from spanproof.order.edges import Edges, early_link_edges, link_edges, parent_edges
from spanproof.order.points import Points
from spanproof.order.relations import Relation
from spanproof.table.facts import started
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import PROC, SEQ, THREAD_ID
from spanproof.vocabulary.otlp import SpanKind

Builder = Callable[[Identity, Points], Edges]


def within(_identity: Identity, points: Points) -> Edges:
    """Each point → the next one of its span; an instant has none. O(points)."""
    inner = np.ones(len(points), np.bool_)
    inner[points.end] = False
    cause = np.flatnonzero(inner).astype(np.int32)
    return _sure(Relation.WITHIN, cause, cause + np.int32(1))


def parent_start(identity: Identity, points: Points) -> Edges:
    """Start of the parent → start of the child. O(spans)."""
    edges = parent_edges(identity)
    return Edges(
        Relation.PARENT_START, points.start[edges.cause], points.start[edges.effect], edges.doubtful
    )


def sync_end(identity: Identity, points: Points) -> Edges:
    """End of a SERVER child → end of its CLIENT parent, where that reports no error. O(spans).

    None from a span that has not ended to one that has.
    """
    kind = identity.table.numbers("spans", "kind")
    answers = recorded.find_waiting_clients(identity.table)
    return _ends(identity, points, Relation.SYNC_END, answers, kind == SpanKind.SERVER)


def internal_end(identity: Identity, points: Points) -> Edges:
    """End of an INTERNAL child → end of its parent. O(spans). As above for open spans."""
    kind = identity.table.numbers("spans", "kind")
    anything = np.ones(kind.size, np.bool_)
    return _ends(identity, points, Relation.INTERNAL_END, anything, kind == SpanKind.INTERNAL)


def link_start(identity: Identity, points: Points) -> Edges:
    """Start of a link's target → start of the linking span. O(links)."""
    edges = early_link_edges(identity)
    return Edges(
        Relation.LINK_START, points.start[edges.cause], points.start[edges.effect], edges.doubtful
    )


def link_end(identity: Identity, points: Points) -> Edges:
    """Start of a link's target → end of the linking span. O(links)."""
    edges = link_edges(identity)
    return Edges(
        Relation.LINK_END, points.start[edges.cause], points.end[edges.effect], edges.doubtful
    )


def sequence(identity: Identity, points: Points) -> Edges:
    """End of an operation → start of the next one of its task, by number. O(n log n).

    A task is a `spanproof.proc` of one resource. Gaps in the numbers do no harm. Of
    operations that share a number none is ordered: those edges are doubtful. An operation
    and its own child are ordered by their start alone.
    """
    task, number, there = _numbered_tasks(identity)
    rows = np.flatnonzero(there)
    rows = rows[np.lexsort((rows, number[rows], task[rows]))]
    same_task = task[rows][1:] == task[rows][:-1]
    tie = same_task & (number[rows][1:] == number[rows][:-1])
    tied = np.zeros(rows.size, np.bool_)
    tied[1:] |= tie
    tied[:-1] |= tie
    clear = rows[~tied]
    cause, effect = _consecutive(clear, task)
    doubt_cause, doubt_effect = rows[:-1][tie], rows[1:][tie]
    doubtful = np.zeros(cause.size + doubt_cause.size, np.bool_)
    doubtful[cause.size :] = True
    return _not_to_children(
        identity,
        points,
        Relation.SEQUENCE,
        np.concatenate([cause, doubt_cause]),
        np.concatenate([effect, doubt_effect]),
        doubtful,
    )


def thread(identity: Identity, points: Points) -> Edges:
    """End of a span → start of the next one of its thread, at that time or later. O(n log n).

    A thread is a `thread.id` of one resource. Of spans that start at one time the first row
    counts as first, and a span of no length comes before what follows it in that sense.
    """
    codes, _texts = recorded.codes(identity.table, THREAD_ID)
    if not (codes >= 0).any():
        return _none(Relation.THREAD)
    table = identity.table
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    rows = np.flatnonzero((codes >= 0) & started(table) & (start < TIME_MAX))
    group = _within_resource(identity, codes)[rows]
    times, rank = np.unique(np.concatenate([start[rows], end[rows]]), return_inverse=True)
    rank = rank.reshape(-1)
    base = group.astype(np.int64) * times.size
    order = np.argsort(base + rank[: rows.size], kind="stable")
    starts = (base + rank[: rows.size])[order]
    ended = (end[rows] >= start[rows]) & (end[rows] > 0) & (end[rows] < TIME_MAX)
    after = np.searchsorted(starts, (base + rank[rows.size :])[order])
    after = np.maximum(after, np.arange(rows.size) + 1)  # a span of no length is not its own next
    there = ended[order] & (after < rows.size)
    there[there] = group[order][after[there]] == group[order][there]
    cause, effect = rows[order][there], rows[order][after[there]]
    return _not_to_children(
        identity, points, Relation.THREAD, cause, effect, np.zeros(cause.size, np.bool_)
    )


BUILDERS: Final[dict[Relation, Builder]] = {
    Relation.WITHIN: within,
    Relation.PARENT_START: parent_start,
    Relation.SYNC_END: sync_end,
    Relation.INTERNAL_END: internal_end,
    Relation.LINK_START: link_start,
    Relation.LINK_END: link_end,
    Relation.SEQUENCE: sequence,
    Relation.THREAD: thread,
}


def _sure(relation: Relation, cause: Int32, effect: Int32) -> Edges:
    return Edges(relation, cause, effect, np.zeros(cause.size, np.bool_))


def _none(relation: Relation) -> Edges:
    return _sure(relation, np.zeros(0, np.int32), np.zeros(0, np.int32))


def _ends(
    identity: Identity, points: Points, relation: Relation, above: Mask, below: Mask
) -> Edges:
    edges = parent_edges(identity)
    below = below & ~recorded.followers(identity.table)
    there = below[edges.effect] & above[edges.cause]
    cause, effect = points.end[edges.effect[there]], points.end[edges.cause[there]]
    ended = points.timed[cause] | ~points.timed[effect]
    return Edges(relation, cause[ended], effect[ended], edges.doubtful[there][ended])


def _numbered_tasks(identity: Identity) -> tuple[Int64, Int64, Mask]:
    codes, _texts = recorded.codes(identity.table, PROC)
    if not (codes >= 0).any():
        nothing = np.zeros(codes.size, np.int64)
        return nothing, nothing, nothing.astype(np.bool_)
    from spanproof.execution.numbering import dense
    from spanproof.execution.records import Records

    number, there = recorded.numbers(identity.table, SEQ)
    task, there = _within_resource(identity, codes), there & (codes >= 0)
    key = dense(task[there], number[there])
    if key.max(initial=-1) + 1 < key.size:  # a number comes twice: the process may be a new one
        task = dense(Records(identity).process_of(np.arange(task.size)), task)
    return task, number, there


def _within_resource(identity: Identity, codes: Int32) -> Int64:
    """int64[n]: a number for each (resource, code)."""
    resource = same_resource(identity.table)[identity.resource].astype(np.int64)
    return resource * (int(codes.max(initial=0)) + 1) + codes


def _consecutive(rows: Int64, group: Int64) -> tuple[Int64, Int64]:
    """Neighbours of one group, of rows sorted by group."""
    same = group[rows][1:] == group[rows][:-1]
    return rows[:-1][same], rows[1:][same]


def _not_to_children(
    identity: Identity,
    points: Points,
    relation: Relation,
    cause: Int64,
    effect: Int64,
    doubtful: Mask,
) -> Edges:
    """Edges from ends to starts, but not to a span's own child, which it may well enclose."""
    apart = identity.parent[effect] != cause
    return Edges(relation, points.end[cause[apart]], points.start[effect[apart]], doubtful[apart])
