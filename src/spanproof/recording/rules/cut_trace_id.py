"""Trace ids that somebody cut to 64 bits: joined with the trace that has the whole id.

A cut id is one half of the whole, padded with zeros. That alone could be chance where ids are
made by hand, so a span of the one must name its parent in the other.
Source: docs/reference/normalisation.md; W3C Trace Context, "Interoperating with existing
systems".
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Mask, distinct
from spanproof.recording.rules.change import Change
from spanproof.recording.rules.rewriting import with_ids
from spanproof.table.identity import MISSING, Identity
from spanproof.table.views import id_bytes, valid


def join(identity: Identity) -> Change | None:
    """Give cut spans, and links to them, the whole id. O(spans log spans) where ids are cut."""
    if not (identity.parent == MISSING).any():
        return None
    table, trace = identity.table, identity.trace
    column = table.spans.column("trace_id")
    ids = id_bytes(column)
    halves = ids.view(np.uint64)
    there = valid(column) & (trace >= 0)
    cut = there & (halves[:, 0] == 0)
    if not cut.any() or not (identity.elsewhere & there).any():
        return None
    short, whole = _across(identity, there, cut)
    meant = (halves[whole] == halves[short, 1:]).any(axis=1)
    if not meant.any():
        return None
    row_of = np.full(int(max(trace.max(), identity.link_trace.max(initial=0))) + 2, -1, np.int32)
    row_of[trace[short[meant]]] = whole[meant]
    changed = table
    for batch, numbers in (("links", identity.link_trace), ("spans", trace)):
        rows = np.flatnonzero(row_of[numbers] >= 0).astype(np.int32)
        if rows.size:
            new = [one.tobytes() for one in ids[row_of[numbers[rows]]]]
            changed = with_ids(changed, batch, "trace_id", rows, new)
    detail = {"traces": int(distinct(trace[rows]).size)}
    return Change(rows=rows, count=int(rows.size), detail=detail, table=changed)


def _across(identity: Identity, there: Mask, cut: Mask) -> tuple[Int32, Int32]:
    """(cut rows, whole rows): orphans, each with a span of the other sort that has its parent's
    id."""
    pairs = []
    for orphans, others in ((cut, there & ~cut), (there & ~cut, cut)):
        row_of = np.full(int(max(identity.span.max(), identity.named.max())) + 2, -1, np.int32)
        named = np.flatnonzero(others & (identity.span >= 0))
        row_of[identity.span[named]] = named
        child = np.flatnonzero(orphans & identity.elsewhere).astype(np.int32)
        parent = row_of[identity.named[child]]
        pairs.append((child[parent >= 0], parent[parent >= 0]))
    (a, b), (d, c) = pairs
    return np.concatenate([a, c]), np.concatenate([b, d])
