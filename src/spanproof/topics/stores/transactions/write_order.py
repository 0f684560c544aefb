"""Which of two writers of a key came first, where nothing that is known says so: a search.

Decides every level that `inference` leaves open, by kernels.isolation_search. Refuses to know why
an order is forced.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.guards.budget import check_deadline
from spanproof.kernels.isolation_search import FOUND, HEAD, MOST, NONE, STEPS, USED, search
from spanproof.order.graph import sorted_edges
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.transactions.events import Events, Maze
from spanproof.topics.stores.transactions.inference import (
    SATURATION,
    Following,
    begin,
    distinct,
    follow,
    why,
)
from spanproof.topics.stores.transactions.levels import Clash, Decision, Ordered, Rule, Spent
from spanproof.topics.stores.transactions.questions import Questions, questions_of
from spanproof.topics.stores.transactions.reads_from import Observed

SEARCH: Final = "search"
LESSONS: Final = 2_000  # mistakes that one set of answers is told of
SLICE: Final = 50_000_000  # steps between two looks at the clock


def decide(observed: Observed, budget: Budget, rule: Rule) -> Decision:
    """An order of events that keeps the rule; or nodes that leave none.

    What follows is found in polynomial time and settles nearly everything; the rest is a search.
    """
    until = time.thread_time() + (budget.seconds or np.inf)
    state = begin(observed, rule, budget)
    if not isinstance(state, Following):
        return state
    clash = follow(state, until)
    if clash is not None:
        return clash
    questions = questions_of(state)
    if not len(questions):
        return Ordered(state.order, rule.width, SATURATION)
    return Search(state, questions, budget).run(until)


class Search:
    """Answers questions, and keeps what was learned between one set of answers and the next."""

    def __init__(self, state: Following, questions: Questions, budget: Budget) -> None:
        self._state, self._questions, self._budget = state, questions, budget
        self._known = state.events.edges()
        self._arena = np.empty((budget.bytes or 2**32) // 8, np.int32)
        self._tally = np.zeros(5, np.int64)
        # Edges that were part of a circle, known ones first, as `Maze` and the kernel sort them.
        self._blamed = np.zeros(self._known.earlier.size + questions.literal.size, np.uint8)
        self._taught: set[int] = set()  # the same of lessons: nodes …
        self._taught_by: set[int] = set()  # … and known edges, by their places in `_known`

    def run(self, until: float) -> Decision:
        """Where causes alone are seen, an order is right only once there is nothing to learn."""
        q, width, size = self._questions, self._state.rule.width, self._state.events.size
        n, m, known = len(q), q.literal.size, self._known
        graph = (
            *sorted_edges(size, known.earlier, known.later),
            *sorted_edges(size, known.later, known.earlier),
            *(q.first, q.earlier, q.later, q.literal),
            *((q.one + 1) * width - 1, (q.other + 1) * width - 1),
        )
        order, event_at = np.empty(size, np.int32), self._state.order.copy()
        order[event_at] = np.arange(size, dtype=np.int32)
        scratch = (
            np.empty(5 * size + 2 * m, np.int32),
            np.empty(12 * n + 8, np.int32),
            np.empty(2 * size + 2, np.int64),
        )
        most = self._budget.steps or 2**62
        while time.thread_time() < until and self._tally[STEPS] < most:
            check_deadline()
            value = np.full(n, -1, np.int32)
            self._tally[MOST] = min(most, self._tally[STEPS] + SLICE)
            found = search(
                *graph, order, event_at, self._arena, value, self._tally, *scratch, self._blamed
            )
            if found == NONE:
                return Clash(self._clash(), SEARCH)
            if found == FOUND and self._state.rule.hidden:
                return Ordered(event_at, width, SEARCH)
            if found == FOUND and (right := self._learn(value)) is not None:
                return Ordered(right, width, SEARCH)
            if self._tally[USED] + 4 * size > self._arena.size:
                return Spent(
                    f"the order of {n:,} pairs of writers is still undecided; help: raise "
                    "consistency --budget bytes=N"
                )
        return Spent(
            f"the order of {n:,} pairs of writers is still undecided; help: raise consistency "
            "--budget steps=N"
        )

    def _learn(self, value: Int32) -> Int32 | None:
        """Whoever is seen came before whom is read: tell where these answers are wrong.

        If they are not, the order of events that they give.
        """
        q, known, n = self._questions, self._known, len(self._state.observed)
        taken = value[q.literal >> 1] == (q.literal & 1)
        events = Events(self._state.events.size)
        numbered = -1 - np.arange(known.earlier.size, dtype=np.int32)
        events.add(known.earlier, known.later, numbered)
        events.add(q.earlier[taken], q.later[taken], q.literal[taken])
        state = replace(self._state, events=events)
        state.look()
        wrong = state.forced()
        if not wrong.earlier.size:
            return state.order
        maze, pairs = Maze(events), q.one * np.int64(n) + q.other
        _distinct, which = np.unique(wrong.earlier * np.int64(n) + wrong.later, return_index=True)
        for v, w, read in zip(*(column[which[:LESSONS]].tolist() for column in wrong), strict=True):
            reader = int(state.readers[read])
            way = maze.path(v, reader)
            clause = {literal ^ 1 for literal in maze.why[way].tolist() if literal >= 0}
            pair = min(v, w) * n + max(v, w)
            at = int(np.searchsorted(pairs, pair))
            if at < pairs.size and pairs[at] == pair:
                clause.add(2 * at + int(v > w))
            else:  # the other order is known
                way += maze.path(w, v, before=1)
            because = maze.why[way].tolist()
            self._taught |= {v, w, reader, *maze.earlier[way].tolist()}
            self._taught_by |= {-1 - edge for edge in because if edge < 0}
            used = int(self._tally[USED])
            end = used + HEAD + len(clause)
            if end > self._arena.size:
                break
            self._arena[used] = len(clause)
            self._arena[used + HEAD : end] = sorted(clause)
            self._tally[USED] = end
        return None

    def _clash(self) -> Int64:
        """Nodes that leave no answers: those of every circle and lesson, and of what led to it."""
        q, n_known, maze = self._questions, self._known.earlier.size, Maze(self._state.events)
        blamed = np.flatnonzero(self._blamed)
        asked = blamed[blamed >= n_known] - n_known
        taught = np.flatnonzero(np.isin(maze.number, list(self._taught_by)))
        edges = np.union1d(blamed[blamed < n_known], taught).tolist()
        pair = q.literal[asked] >> 1
        events = q.earlier[asked] // self._state.rule.width
        found = [events, q.one[pair], q.other[pair], np.array(list(self._taught), np.int32)]
        return np.union1d(why(self._state, maze, edges), distinct(np.concatenate(found)))
