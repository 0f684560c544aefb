"""What follows for the order of events from who read from whom, until nothing more does.

Decides a level where that leaves no order, or no question. Refuses to guess.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, mark_changes
from spanproof.guards.budget import check_deadline
from spanproof.kernels import isolation_order
from spanproof.order.graph import sorted_edges
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.transactions.events import KNOWN, Edges, Events, Maze
from spanproof.topics.stores.transactions.levels import (
    CAUSAL,
    Clash,
    Decision,
    ExhaustedError,
    Ordered,
    Rule,
    grown,
    known_events,
)
from spanproof.topics.stores.transactions.reads_from import Observed

SATURATION: Final = "saturation"
FEW: Final = 32  # chains that are not worth being parted anew


@dataclass(slots=True, eq=False)
class Following:
    """An order of events, and what a round found out.

    chain, place   int32[n]      each node's chain and its place there
    groups, start, member        writers of each key by chain (kernels.isolation_order)
    """

    observed: Observed
    rule: Rule
    budget: Budget
    events: Events
    readers: Int32
    order: Int32 = field(init=False)
    n_chains: int = field(init=False, default=0)
    chain: Int32 = field(init=False)
    place: Int32 = field(init=False)
    groups: Int32 = field(init=False)
    start: Int32 = field(init=False)
    member: Int32 = field(init=False)
    clock: Int32 = field(init=False)

    def look(self) -> bool:
        """Set the clocks anew; whether there is an order at all. Raises ExhaustedError."""
        edges = self.events.edges()
        indptr, target = self.events.successors(edges)
        self.order = self.events.order(indptr, target)
        if self.order.size < self.events.size:
            return False
        if not self.n_chains or self.n_chains > FEW:
            self._part(edges)
        self.clock = np.zeros(self.events.size * self.n_chains, np.int32)
        isolation_order.clocks(
            self.rule.width, self.n_chains, self.order, indptr, target, self.chain, self.place,
            self.clock,
        )  # fmt: skip
        return True

    def _part(self, edges: Edges) -> None:
        """Part nodes into chains: the more is known, the fewer there are."""
        observed, n = self.observed, len(self.observed)
        self.chain, self.place = np.empty(n, np.int32), np.empty(n, np.int32)
        self.n_chains = isolation_order.chains(
            self.rule.width, self.order, observed.before(),
            *sorted_edges(self.events.size, edges.later, edges.earlier),
            self.chain, self.place, np.ones(n, np.int32),
        )  # fmt: skip
        needed = 4 * self.events.size * self.n_chains
        if 0 < self.budget.bytes < needed:
            raise ExhaustedError(
                f"comparing {self.n_chains:,} sessions needs {needed:,} bytes; help: raise "
                "consistency --budget bytes=N"
            )
        writers, chain = observed.writers(), self.chain
        by_key = np.lexsort((self.place[writers], chain[writers], observed.write_key))
        member, key = writers[by_key], observed.write_key[by_key]
        new = mark_changes(key) | mark_changes(chain[member])
        start = np.flatnonzero(new)
        self.groups = np.searchsorted(key[start], np.arange(observed.n_keys + 1)).astype(np.int32)
        self.start = np.append(start, member.size).astype(np.int32)
        self.member = member

    def forced(self) -> Edges:
        """Edges that every order must have, and that are not known yet."""
        width, apart, hidden, _timed = self.rule
        return Edges(
            *grown(
                lambda *out: isolation_order.forced(
                    width, apart, hidden, self.n_chains, self.chain, self.place, self.clock,
                    self.readers, self.observed.read_key, self.observed.read_from, self.groups,
                    self.start, self.member, *out,
                ),
                self.budget,
                self.readers.size + 16,
            )
        )  # fmt: skip

    def clash(self) -> Int64:
        """Nodes that leave no order: those of a circle, and of all that it follows from."""
        maze = Maze(self.events)
        return min((why(self, maze, circle) for circle in maze.circles()), key=len)


def begin(observed: Observed, rule: Rule, budget: Budget) -> Following | Clash:
    """What the history itself says, with its clocks. Raises ExhaustedError."""
    events = known_events(observed, rule, budget)
    state = Following(observed, rule, budget, events, observed.readers())
    if state.look():
        return state
    maze = Maze(events)
    return Clash(distinct(maze.earlier[maze.circles()[0]] // rule.width), "order of reads")


def causal(observed: Observed, budget: Budget) -> Decision:
    """Who sees a writer and reads another one saw the latter commit later.

    Møldrup & Pavlogiannis, PLDI 2025. O(operations · sessions · log operations).
    """
    state = begin(observed, CAUSAL, budget)
    if not isinstance(state, Following):
        return state
    state.events.add(*state.forced())
    order = state.events.order(*state.events.successors(state.events.edges()))
    if order.size == state.events.size:
        return Ordered(order, 1, SATURATION)
    return Clash(state.clash(), SATURATION)


def follow(state: Following, until: float) -> Clash | None:
    """Add what follows, round by round; None once nothing does. Raises ExhaustedError.

    O(rounds · (operations · log + edges) · sessions).
    """
    steps = 0
    while (found := state.forced()).earlier.size:
        check_deadline()
        state.events.add(*found)
        edges = sum(one.earlier.size for one in state.events.rounds)
        steps += edges * (1 + state.n_chains // 128)  # a step: some 128 comparisons
        if 0 < state.budget.steps < steps or time.thread_time() > until:
            raise ExhaustedError(
                "the steps ran out while inferring dependencies from the reads; help: raise "
                "consistency --budget steps=N"
            )
        if not state.look():
            return Clash(state.clash(), SATURATION)
    return None


def why(state: Following, maze: Maze, edges: list[int]) -> Int64:
    """Nodes of these edges and, for each that followed from others, of those."""
    width, read_from = state.rule.width, state.observed.read_from
    nodes: set[int] = set()
    waiting, met = list(edges), set(edges)
    while waiting:
        edge = waiting.pop()
        a, b, read = int(maze.earlier[edge]), int(maze.later[edge]), int(maze.why[edge])
        nodes |= {a // width, b // width}
        if read == KNOWN:
            continue
        if read < 0:  # two writers: one had begun before the other committed
            ends = (a - 1, b + 1)
        else:
            r, w = int(state.readers[read]), int(read_from[read])
            nodes |= {r, w}
            # Not seen: a writer that came after the one that was read; or seen, and before it.
            ends = (w * width + width - 1, b) if a == r * width else (a, r * width)
        for one in maze.path(*ends, before=int(maze.since[edge])):
            if one not in met:
                met.add(one)
                waiting.append(one)
    return distinct(np.array(sorted(nodes)))


def distinct(nodes: npt.NDArray[Any]) -> Int64:
    """Ascending, each once, without node 0."""
    return np.unique(nodes[nodes > 0]).astype(np.int64)
