"""How a few spans of an order stand to all the others, as bits: before, after, kin, direct.

Up to thirty spans and their parents at a time: a word for each span has a bit for each of
them. Refuses to know what is compared with it.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64
from spanproof.order.edges import Precedence
from spanproof.order.graph import Graph, graph_of
from spanproof.order.order import Order
from spanproof.order.relations import Relation

Words = Int64

CHUNK: Final = 30  # spans at a time, in the low bits of a word; their parents in the next


class Standing(NamedTuple):
    """By span, which of the chosen ones are before it, and so on.

    kin     an ancestor, a descendant, or the span itself
    direct  ended before it began on the same resource, or the other way round, or linked to it
    """

    before: Words
    after: Words
    kin: Words
    direct: Words


class Relations:
    """One order, asked about k of its spans by their number in `rows`."""

    def __init__(self, order: Order, rows: Int32, relations: frozenset[Relation]) -> None:
        n = len(order.table)
        cause, effect, nodes = _edges(order, relations)
        self._order = graph_of(nodes, cause, effect)
        tree = next(edges for edges in order.edges if edges.relation is Relation.PARENT)
        self._tree = graph_of(n, tree.cause, tree.effect)
        self._node_of = self._order.node[rows], self._tree.node[rows]
        self._rows, self._n = rows, n
        self._time = order.precedence if Relation.TEMPORAL in relations else None
        self._links = [
            edges
            for edges in order.edges
            if edges.relation is Relation.LINK and edges.relation in relations and len(edges)
        ]

    def of(self, chunk: Int32, above: Int32) -> Standing:
        """The chunk's spans are the low bits, their parents (−1: none) the high ones."""
        sources = np.concatenate([chunk, above[above >= 0]])
        places = np.concatenate([chunk - chunk[0], CHUNK + np.flatnonzero(above >= 0)])
        bits = np.int64(1) << places
        ordered, kin = (
            [_swept(graph, node, node[sources], bits, forward=f) for f in (True, False)]
            for graph, node in zip((self._order, self._tree), self._node_of, strict=True)
        )
        own = np.zeros(self._n, np.int64)
        np.bitwise_or.at(own, self._rows[sources], bits)
        direct = np.zeros(self._n, np.int64)
        for links in self._links:
            np.bitwise_or.at(direct, links.effect, own[links.cause])
            np.bitwise_or.at(direct, links.cause, own[links.effect])
        if self._time is not None:
            _add_neighbours(self._time, self._rows[sources], bits, direct)
        return Standing(ordered[0], ordered[1], kin[0] | kin[1], direct[self._rows])


def _add_neighbours(time: Precedence, rows: Int32, bits: Words, word: Words) -> None:
    """Give each span the bits of the rows that ended before it began, or began after its end."""
    group = np.zeros(time.ends.size, np.int64)
    np.bitwise_or.at(group, time.group[rows], bits)
    ended = (time.after[rows] >= 0) & (time.after[rows] < time.by_start.size)
    begun = np.zeros(time.by_start.size, np.int64)
    np.bitwise_or.at(begun, time.after[rows[ended]], bits[ended])
    # Who follows a span in time follows it on every resource: its own group alone counts.
    word[time.by_start] |= np.bitwise_or.accumulate(begun) & group[time.group[time.by_start]]
    later = time.high[rows] > 0
    over = np.zeros(time.by_end.size, np.int64)
    np.bitwise_or.at(over, time.high[rows[later]] - 1, bits[later])
    before = np.bitwise_or.accumulate(over[::-1])[::-1]
    word[time.by_end] |= before & group[time.group[time.by_end]]


def _swept(graph: Graph, node: Int32, sources: Int32, bits: Words, *, forward: bool) -> Words:
    """By span, the bits of the sources that paths lead from (or to), its own included."""
    from spanproof.kernels.sweeps import sweep

    word = np.zeros(len(graph), np.int64)
    np.bitwise_or.at(word, sources, bits)
    if forward:
        sweep(graph.in_ptr, graph.cause, int(sources.min()), True, word)
    else:
        sweep(graph.out_ptr, graph.effect, int(sources.max()), False, word)
    return word[node]


def _edges(order: Order, relations: frozenset[Relation]) -> tuple[Int32, Int32, int]:
    """(causes, effects, nodes): the spans, and a node for each start in time on a resource.

    A span that ends leads to the next start there, each start to the span and to the next.
    """
    n = len(order.table)
    chosen = [edges for edges in order.edges if edges.relation in relations]
    cause: list[npt.NDArray[Any]] = [np.zeros(0, np.int32), *(e.cause for e in chosen)]
    effect: list[npt.NDArray[Any]] = [np.zeros(0, np.int32), *(e.effect for e in chosen)]
    nodes = n
    if Relation.TEMPORAL in relations and (time := order.precedence) is not None:
        instant = n + np.arange(time.by_start.size)
        group = time.group[time.by_start]
        goes_on = np.flatnonzero(group[1:] == group[:-1])
        ended = np.flatnonzero(time.after >= 0)
        ended = ended[time.after[ended] < time.ends[time.group[ended]]]
        cause += [instant, instant[goes_on], ended]
        effect += [time.by_start, instant[goes_on + 1], n + time.after[ended]]
        nodes += time.by_start.size
    return np.concatenate(cause).astype(np.int32), np.concatenate(effect).astype(np.int32), nodes
