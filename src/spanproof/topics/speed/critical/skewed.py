"""How many effects are timed before their causes because two clocks differ.

They count if constant offsets explain them. Whether offsets exist depends only on the tightest
constraint between each pair of clocks, so that and a count are all that a part has to give.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import LimitError
from spanproof.order.clocks import clocks_of
from spanproof.order.relations import Relation
from spanproof.order.resolution import resolution_ns
from spanproof.order.skew.condensing import key_clocks
from spanproof.order.skew.constraints import clocked, constraints
from spanproof.order.skew.offsets import graph_among, offsets_of, tightest
from spanproof.order.skew.system import read_as_rounded
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table.hashes import hash_columns
from spanproof.table.interning import Numbering

PAIRS_MAX: Final = 500_000  # of clocks, that are collected from parts


class _Pairs(NamedTuple):
    """Constraints between different clocks, which are given by their keys."""

    source: Int64
    target: Int64
    definite: Mask
    slack_ns: Int64
    n_violated: Int64

    def condense(self) -> _Pairs:
        """One row for each pair of clocks and grade."""
        keys = hash_columns(self.source, self.target, self.definite.view(np.uint8))
        numbering = Numbering(8)
        number = numbering.numbers(~keys, np.ones(keys.size, np.bool_))  # 0 would be no key
        rows = tightest(number, self.slack_ns, len(numbering))
        n_violated = np.bincount(number, self.n_violated).astype(np.int64)[number[rows]]
        return _Pairs._make((*(column[rows] for column in self[:-1]), n_violated))

    def find_fitting(self, chosen: Mask) -> Mask:
        """By row: whether offsets fit the chosen constraints in the component of its source."""
        keys, number = np.unique(np.append(self.source, self.target), return_inverse=True)
        (source, target), rows = number.reshape(2, -1), np.flatnonzero(chosen)
        graph = graph_among(source[rows], target[rows], self.slack_ns[rows], rows, keys.size)
        return offsets_of(graph, np.ones(keys.size, np.int64), 0).feasible[graph.component[source]]


def count_skewed() -> Steps[int | None]:
    """None where there are too many clocks to tell."""
    pairs = yield from collect(_find_pairs, _merge)
    if pairs is None:
        return None
    if not pairs.n_violated.any():
        return 0
    try:
        explained = pairs.find_fitting(np.ones_like(pairs.definite))
        if not explained.all():
            explained |= pairs.definite & pairs.find_fitting(pairs.definite)
    except LimitError:
        return None
    return int(pairs.n_violated[explained].sum())


def _find_pairs(part: Recording) -> _Pairs | None:
    linked = part.linked
    identity, clocks = linked.identity, clocks_of(linked.identity, ())
    times = clocked(identity.table, clocks.of, resolution_ns(identity))
    found = constraints(identity, times, (), (), part.circles.number(linked.positions))
    if part.is_part or (found.slack_ns < 0).any():  # another part may have a violation
        found = read_as_rounded(found)
    rows, keys = np.flatnonzero(found.source != found.target), key_clocks(clocks)
    # A link whose end is too early counts once, for its start.
    violated = (found.slack_ns < 0) & (found.kind != Relation.LINK_END)
    return _Pairs(
        keys[found.source[rows]], keys[found.target[rows]], found.definite[rows],
        found.slack_ns[rows], violated[rows].astype(np.int64),
    ).condense()  # fmt: skip


def _merge(one: _Pairs | None, other: _Pairs | None) -> _Pairs | None:
    if one is None or other is None:
        return None
    pairs = _Pairs._make(map(np.concatenate, zip(one, other, strict=True))).condense()
    return pairs if pairs.source.size <= PAIRS_MAX else None
