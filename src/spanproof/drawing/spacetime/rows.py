"""Which spans a space-time diagram has room for.

Those of the trace: what findings and the critical path name first, each with the spans above
it, then the first ones. And of other traces what findings name beside them or what they link
to, since a proof may lead through several traces. Refuses to know where they lie.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.drawing.spacetime.places import Columns
from spanproof.findings import Finding


class Chosen(NamedTuple):
    rows: list[int]  # of the trace, in reading order
    others: list[int]  # of other traces, in row order


def chosen(
    columns: Columns,
    whole: Int32,
    findings: Sequence[Finding],
    path: Iterable[int],
    spans_max: int,
) -> Chosen:
    """At most so many spans of the trace `whole`, and half as many of others.

    O(k + spans drawn · their depth + their links).
    """
    named = [row for finding in findings for row in finding.rows]
    rows = _of_trace(columns, whole, chain(named, path), spans_max)
    linked = (int(columns.identity.target[link]) for row in rows for link in columns.links(row))
    others = dict.fromkeys(_elsewhere(columns, whole, chain(named, linked)))
    return Chosen(rows, sorted(islice(others, max(spans_max // 2, 1))))


def _of_trace(columns: Columns, whole: Int32, named: Iterable[int], spans_max: int) -> list[int]:
    if whole.size <= spans_max:
        return [int(row) for row in whole.tolist()]
    parent, trace = columns.identity.parent, columns.identity.trace
    keep: set[int] = set()
    for name in named:
        row = name
        while row >= 0 and row not in keep and len(keep) < spans_max:
            if trace[row] != trace[whole[0]]:
                break
            keep.add(row)
            row = int(parent[row])
    # The first ones fill the rest: of those no more than `spans_max` need be looked at.
    for row in whole[:spans_max].tolist():
        if len(keep) >= spans_max:
            break
        keep.add(row)
    wanted = np.isin(whole, np.fromiter(keep, np.int32, len(keep)))
    return [int(row) for row in whole[wanted].tolist()]


def _elsewhere(columns: Columns, whole: Int32, named: Iterable[int]) -> Iterator[int]:
    trace = columns.identity.trace
    here = trace[whole[0]] if whole.size else -1
    return (row for row in named if row >= 0 and trace[row] != here)
