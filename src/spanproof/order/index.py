"""What answers "does a happen before b" at once: vector clocks, or intervals.

Vector clocks over a cover by chains answer by one comparison, and take a number for each chain
at each node that hears of another chain. Beyond 2²⁶ numbers, intervals of spanning forests
decide most questions, and a pruned search the rest. Refuses to know points' times and kinds.
Source: kernels/chains.py, kernels/intervals.py.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final, Protocol

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.graph import Graph

VECTORS_MAX: Final = 2**26  # numbers in all vectors: 256 MiB


class Index(Protocol):
    """Answers questions about a graph's points."""

    @property
    def name(self) -> str: ...

    def ask(self, a: Int32, b: Int32, *, either: bool) -> tuple[Mask, int]:
        """(bool[q]: whether a happens before b, or with `either`, whether they are different
        and unordered; −1, or the first pair with a point that does not exist)."""
        ...


@dataclass(frozen=True)
class Chains:
    """A cover by chains: every node goes on from one of its causes, or begins a chain.

    via       int32[N]   place in `graph.cause` of that edge, or −1
    record    int32[4N]  as kernels/chains.py has it
    n_chains  int32[c]   chains of each component
    sizes     int64[c]   numbers that the vectors of each component take
    """

    graph: Graph
    via: Int32
    record: Int32
    n_chains: Int32
    sizes: Int64

    @cached_property
    def vectors(self) -> Vectors:
        from spanproof.kernels.chains import fill_vectors

        graph = self.graph
        first = np.cumsum(self.sizes) - self.sizes
        vector, record = np.zeros(int(self.sizes.sum()), np.int32), self.record.copy()
        fill_vectors(
            graph.in_ptr, graph.cause, self.via, graph.bounds, self.n_chains, first, record, vector
        )
        return Vectors(self, record, vector)


@dataclass(frozen=True)
class Vectors:
    """Vector clocks: O(1) a question."""

    chains: Chains
    record: Int32
    vector: Int32

    @property
    def name(self) -> str:
        return "vector clocks"

    def ask(self, a: Int32, b: Int32, *, either: bool) -> tuple[Mask, int]:
        from spanproof.kernels.chains import ask_vectors

        answer = np.zeros(a.size, np.uint8)
        node = self.chains.graph.node
        wrong = ask_vectors(a, b, either, node, self.record, self.vector, answer)
        return answer.view(np.bool_), int(wrong)

    def chain(self, node: int) -> int:
        """Number of a node's chain within its component."""
        return int(self.record[4 * node])

    def clock(self, node: int) -> tuple[int, dict[int, int]]:
        """(the node's chain, chain → how many of its nodes are known, itself included)."""
        chain, place, offset, component = self.record[4 * node : 4 * node + 4].tolist()
        counts = {}
        if offset >= 0:
            known = self.vector[offset : offset + int(self.chains.n_chains[component])]
            counts = {int(k): int(known[k]) for k in np.flatnonzero(known)}
        return chain, {**counts, chain: place}


@dataclass(frozen=True)
class Intervals:
    """Forest intervals and two topological orders: O(1) where they decide, else a search."""

    graph: Graph
    label: Int32

    @property
    def name(self) -> str:
        return "intervals"

    def ask(self, a: Int32, b: Int32, *, either: bool) -> tuple[Mask, int]:
        from spanproof.kernels.intervals import ask_intervals

        graph, answer = self.graph, np.zeros(a.size, np.uint8)
        seen, stack = np.zeros(len(graph), np.int32), np.zeros(len(graph), np.int32)
        searched = np.zeros(1, np.int64)
        wrong = ask_intervals(
            a, b, either, graph.node, self.label, graph.out_ptr, graph.effect,
            seen, stack, searched, answer,
        )  # fmt: skip
        return answer.view(np.bool_), int(wrong)


def chains_of(graph: Graph, steady: Mask) -> Chains:
    """Cover a graph by chains, along steady edges (bool[m], by `graph.cause`) where it can."""
    from spanproof.kernels.chains import decompose

    n, components = len(graph), graph.bounds.size - 1
    via, record = np.full(n, -1, np.int32), np.zeros(4 * n, np.int32)
    n_chains, sizes = np.zeros(components, np.int32), np.zeros(components, np.int64)
    decompose(
        graph.in_ptr, graph.cause, steady.view(np.uint8), graph.bounds,
        via, np.zeros(n, np.uint8), record, n_chains, sizes,
    )  # fmt: skip
    return Chains(graph, via, record, n_chains, sizes)


def index_of(chains: Chains, *, vectors_max: int = VECTORS_MAX) -> Index:
    """Vector clocks where they take at most so many numbers, else intervals. O(points + edges)
    beside the vectors."""
    if int(chains.sizes.sum()) <= vectors_max:
        return chains.vectors
    graph = chains.graph
    from spanproof.kernels.intervals import WIDTH, labels

    label = np.zeros(WIDTH * len(graph), np.int32)
    labels(
        graph.in_ptr, graph.cause, graph.out_ptr, graph.effect, graph.second, graph.level,
        label, np.zeros(len(graph) + 1, np.int32),
    )  # fmt: skip
    return Intervals(graph, label)
