"""Which operations are one transaction, and how that ended.

Decides by an id, or by what stands between BEGIN and COMMIT under one parent. A transaction whose
COMMIT was not seen may have committed.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int64, Mask
from spanproof.history.operations import NEVER, Outcome
from spanproof.history.recorded.mapping import Grouping, Mapping
from spanproof.history.recorded.outcomes import ends
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.requests import Asked
from spanproof.history.recorded.selection import asking
from spanproof.table.identity import MISSING
from spanproof.table.resources import same_resource
from spanproof.vocabulary.windows import Edges

OPERATION, BEGIN, COMMIT, ABORT = range(4)


class Groups(NamedTuple):
    """t transactions.

    of       int64[m]  which one each operation belongs to
    row      int64[t]  the span that tells its end, else that of its first operation
    begin    int64[t]  earliest start …
    end      int64[t]  … and latest end of its spans
    outcome  uint8[t]  `Outcome`
    marks    uint8[t]  which of BEGIN, COMMIT and ABORT it has, as bits
    """

    of: Int64
    row: Int64
    begin: Int64
    end: Int64
    outcome: Bytes
    marks: Bytes


def groups(places: Places, mapping: Mapping, asked: Asked) -> Groups:
    """The transactions of these operations. O(n log n) for n spans."""
    rule = mapping.transaction or Grouping()
    rows, _left_out = asking(places, mapping)
    mark = np.zeros(len(places), np.uint8)
    for kind, predicate in ((BEGIN, rule.begin), (COMMIT, rule.commit), (ABORT, rule.abort)):
        if predicate:
            mark[rows & places.holds(predicate)] = kind
    marks = np.flatnonzero(mark)
    start, end = places.start, places.end
    row = np.concatenate([asked.row, marks])
    what = np.concatenate([np.zeros(asked.row.size, np.uint8), mark[marks]])
    begin = np.concatenate([asked.begin, start[marks]])
    last = np.concatenate([asked.end, np.maximum(start, end)[marks]])
    if rule.id:
        named = places.names(rule.id)[0][row].astype(np.int64)
        bounded = named >= 0
    else:
        named, bounded = _between(places, row, begin, what)
    group = np.where(bounded, named, named.max(initial=0) + 1 + np.arange(row.size))
    known, of = np.unique(group, return_inverse=True)
    found = Groups(
        of=of[: asked.row.size],
        row=np.full(known.size, row.max(initial=0)),
        begin=np.full(known.size, np.iinfo(np.int64).max),
        end=np.full(known.size, np.iinfo(np.int64).min),
        outcome=np.zeros(known.size, np.uint8),
        marks=np.zeros(known.size, np.uint8),
    )
    np.bitwise_or.at(found.marks, of[asked.row.size :], 1 << mark[marks])
    np.minimum.at(found.row, of, row)
    np.minimum.at(found.begin, of, begin)
    np.maximum.at(found.end, of, last)
    found.outcome[found.of[asked.outcome == Outcome.INFO]] = Outcome.INFO
    if rule.commit:
        found.outcome[of[bounded]] = Outcome.INFO  # until its end is seen
    done = ends(places, mapping, rows).outcome
    for kind in (COMMIT, ABORT):
        told = np.flatnonzero(what == kind)
        found.row[of[told]] = row[told]
        found.outcome[of[told]] = done[row[told]] if kind == COMMIT else Outcome.FAIL
    return _with_operations(found)


def find_cut(places: Places, mapping: Mapping, asked: Asked, found: Groups, edges: Edges) -> Mask:
    """bool[t]: transactions of a window that may have operations outside it.

    An operation without a BEGIN is a transaction of its own only if none of its earlier siblings
    is missing. None is if its parent began after another operation of its process had ended.
    """
    rule, row = mapping.transaction or Grouping(), asked.row
    begun = (found.marks & (1 << BEGIN) != 0)[found.of]
    cut = np.zeros(found.row.size, np.bool_)
    if rule.id:
        ended = (found.marks >= (1 << COMMIT))[found.of] | bool(rule.commit)
        is_open = (edges.has_past & ~begun) | (edges.has_future & ~ended)
        cut[found.of[is_open & (places.names(rule.id)[0][row] >= 0)]] = True
    elif rule.begin:
        parent, resource = places.identity.parent[row], places.identity.resource[row]
        process = same_resource(places.table)[resource]
        first_end = np.full(int(process.max(initial=0)) + 1, NEVER)
        np.minimum.at(first_end, process, np.where(places.end[row] > 0, places.end[row], NEVER))
        early = (parent >= 0) & (places.start[np.maximum(parent, 0)] <= first_end[process])
        cut[found.of[~begun & ((parent == MISSING) | (edges.has_past & early))]] = True
    return cut


def _between(places: Places, row: Int64, begin: Int64, kind: Bytes) -> tuple[Int64, Mask]:
    """(the place of the BEGIN before each, whether it is still open): siblings, by start."""
    parent = places.identity.parent[row]
    order = np.lexsort((row, kind != BEGIN, begin, parent))
    position = np.arange(row.size)
    fresh = np.r_[True, np.diff(parent[order]) != 0][: row.size]
    family = np.maximum.accumulate(np.where(fresh, position, 0))
    opened = np.maximum.accumulate(np.where(kind[order] == BEGIN, position, -1))
    # An end still belongs to what it ends; only what comes after it does not.
    ended = np.r_[-1, np.maximum.accumulate(np.where(kind[order] > BEGIN, position, -1))][:-1]
    inside = (opened >= family) & (opened > ended) & (parent[order] >= 0)
    named, bounded = np.empty(row.size, np.int64), np.empty(row.size, np.bool_)
    named[order], bounded[order] = opened, inside
    return named, bounded


def _with_operations(found: Groups) -> Groups:
    """Without the groups that are nothing but a BEGIN and a COMMIT."""
    used, of = np.unique(found.of, return_inverse=True)
    times = found.begin[used], found.end[used]
    return Groups(of, found.row[used], *times, found.outcome[used], found.marks[used])
