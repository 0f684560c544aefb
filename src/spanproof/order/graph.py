"""The graph of points and edges, condensed and numbered so that questions are cheap.

A knot (a strongly connected component of two points or more) becomes one node: its points
are unordered among themselves, and everything before or after one of them is before or
after all. Nodes are numbered topologically, each weakly connected component a range.
Refuses to know kinds of edges, but for which of them keep to one task.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.table.components import find_strong, find_weak


@dataclass(frozen=True, eq=False, repr=False)
class Graph:
    """N nodes of p points, m edges between different nodes; made by `graph_of`.

    node       int32[p]    node of each point
    knots      bool        whether a node has several points
    bounds     int32[c+1]  where each component begins among the nodes
    in_ptr     int32[N+1]  causes of each node are cause[in_ptr[v]:in_ptr[v+1]], ascending
    cause      int32[m]
    """

    node: Int32
    knots: bool
    bounds: Int32
    in_ptr: Int32
    cause: Int32

    def __len__(self) -> int:
        """How many nodes."""
        return int(self.in_ptr.size) - 1

    @cached_property
    def _out(self) -> tuple[Int32, Int32, Int32]:
        from spanproof.kernels.event_graph import outgoing

        out_ptr = np.zeros(len(self) + 2, np.int32)
        effect, at = np.empty(self.cause.size, np.int32), np.empty(self.cause.size, np.int32)
        outgoing(self.in_ptr, self.cause, out_ptr, effect, at)
        return out_ptr[:-1], effect, at

    @property
    def out_ptr(self) -> Int32:
        """int32[N+1]: effects of node v are effect[out_ptr[v]:out_ptr[v+1]], ascending."""
        return self._out[0]

    @property
    def effect(self) -> Int32:
        """int32[m]"""
        return self._out[1]

    @property
    def at(self) -> Int32:
        """int32[m]: where each edge of `effect` stands in `cause`."""
        return self._out[2]

    @cached_property
    def second(self) -> Int32:
        """int32[N]: place of each node in another topological order."""
        return _inverse(topological(self.out_ptr, self.effect, forward=False))

    @cached_property
    def weight(self) -> Int32:
        """int32[N]: points of each node."""
        if not self.knots:
            return np.ones(len(self), np.int32)
        return np.bincount(self.node, minlength=len(self)).astype(np.int32)

    @cached_property
    def component(self) -> Int32:
        """int32[N]: number of each node's component."""
        return np.repeat(np.arange(self.bounds.size - 1, dtype=np.int32), np.diff(self.bounds))

    @cached_property
    def level(self) -> Int32:
        """int32[N]: nodes on a longest path to each node, itself not counted."""
        return self.levels()

    def levels(self) -> Int32:
        """The same, found anew. O(nodes + edges)."""
        from spanproof.kernels.event_graph import levels

        level = np.zeros(len(self), np.int32)
        levels(self.in_ptr, self.cause, level)
        return level

    @cached_property
    def points(self) -> tuple[Int32, Int32]:
        """(int32[N+1], int32[p]): the points of each node, ascending."""
        offsets = np.zeros(len(self) + 1, np.int32)
        np.cumsum(self.weight, out=offsets[1:])
        return offsets, np.argsort(self.node, kind="stable").astype(np.int32)

    def before(self, nodes: Int32) -> Mask:
        """bool[N]: nodes from which a path leads to any of these. O(nodes + edges)."""
        return _reached(nodes, self.in_ptr, self.cause)

    def after(self, nodes: Int32) -> Mask:
        """bool[N]: nodes to which a path leads from any of these. O(nodes + edges)."""
        return _reached(nodes, self.out_ptr, self.effect)

    def point(self, nodes: Int32) -> Int32:
        """int32: the first point of each node."""
        if not self.knots:
            return self.points[1][nodes]
        return self.points[1][self.points[0][nodes]]


def _reached(nodes: Int32, indptr: Int32, target: Int32) -> Mask:
    from spanproof.kernels.cones import spread

    reached = np.zeros(indptr.size - 1, np.uint8)
    spread(nodes, indptr, target, reached, np.zeros(reached.size + nodes.size, np.int32))
    return reached.view(np.bool_)


def sorted_edges(n: int, cause: Int32, effect: Int32) -> tuple[Int32, Int32]:
    """(indptr int32[n+1], effects by cause int32[m]). O(n + m)."""
    from spanproof.kernels.event_graph import by_cause

    indptr, target = np.zeros(n + 2, np.int32), np.empty(cause.size, np.int32)
    by_cause(cause, effect, indptr, target)
    return indptr[:-1], target


def graph_of(n: int, cause: Int32, effect: Int32) -> Graph:
    """Number the points 0 to n−1 with these edges. O(n + m)."""
    from spanproof.kernels.event_graph import incoming

    indptr, target = sorted_edges(n, cause, effect)
    sequence = topological(indptr, target, forward=True)
    member, knots = None, sequence.size < n
    if knots:
        member = find_strong(indptr, target)
        n = int(member.max()) + 1
        cause, effect = member[cause], member[effect]
        apart = cause != effect
        cause, effect = cause[apart], effect[apart]
        indptr, target = sorted_edges(n, cause, effect)
        sequence = topological(indptr, target, forward=True)
    sequence, bounds = _by_component(sequence, cause, effect)
    place = _inverse(sequence)
    in_ptr, causes = np.zeros(n + 2, np.int32), np.empty(target.size, np.int32)
    incoming(indptr, target, sequence, place, in_ptr, causes)
    return Graph(place if member is None else place[member], knots, bounds, in_ptr[:-1], causes)


def topological(indptr: Int32, target: Int32, *, forward: bool) -> Int32:
    """Nodes so that every edge goes forward, one order or another; those behind a circle, and on
    it, are left out. O(n + m)."""
    from spanproof.kernels.event_graph import depth_first_order

    sequence, degree, stack = (np.zeros(indptr.size - 1, np.int32) for _ in range(3))
    done = depth_first_order(indptr, target, forward, sequence, degree, stack)
    return sequence[:done]


def _by_component(sequence: Int32, cause: Int32, effect: Int32) -> tuple[Int32, Int32]:
    """(nodes by weakly connected component, in each as before; where each begins)."""
    root = find_weak(sequence.size, cause, effect)
    size = np.bincount(root, minlength=sequence.size)
    bounds = np.concatenate([[0], np.cumsum(size[size > 0])]).astype(np.int32)
    if bounds.size <= 2:
        return sequence, bounds
    _indptr, ordered = sorted_edges(sequence.size, root[sequence], sequence)
    return ordered, bounds


def _inverse(sequence: Int32) -> Int32:
    place = np.empty(sequence.size, np.int32)
    place[sequence] = np.arange(sequence.size, dtype=np.int32)
    return place
