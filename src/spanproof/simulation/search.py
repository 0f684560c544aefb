"""`Search`: one pass over a protocol's states, a batch of them at a time.

The counts are those of a search that expands one state at a time, and stops after the state whose
successor fails a property or exceeds the bound on states.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import Final

import numpy as np

from spanproof.kernels.protocol_rows import ABSENT, KNOWN_ONLY
from spanproof.simulation.bounds import Bounds, Counterexample, Exploration
from spanproof.simulation.fairness import Graph, lasso
from spanproof.simulation.reduction import Reduction
from spanproof.simulation.rows import Column, Numbers, Rows, first_occurrences, packed
from spanproof.simulation.schedules import Step
from spanproof.simulation.successors import Batch, Model, Successors
from spanproof.simulation.symmetry import Symmetry
from spanproof.simulation.timetables import needs_untimely_timer
from spanproof.simulation.views import Goal, Views

BATCH_STATES: Final = 4096
NO_PARENT: Final = -1


class Search:
    """A state has a parent, and a via: the outcome that led to it, or which root it is."""

    def __init__(
        self,
        model: Model,
        bounds: Bounds,
        views: Views,
        reduction: Reduction | None,
        progress: Callable[[int], None],
    ) -> None:
        self._model, self._machines, self._bounds = model, model.machines, bounds
        self._views, self._progress = views, progress
        self._successors = Successors(
            model,
            reduction,
            duplicating=bounds.is_duplicating,
            room=bounds.messages,
            epochs=bounds.epochs,
        )
        self._symmetry = Symmetry(model.machines, bounds) if bounds.symmetry else None
        self._found = Exploration(model.machines.setup, bounds)
        self._states, self._orbits = Rows(), Rows()
        self._parents, self._vias, self._depths = Column(), Column(), Column()
        self._eventually = model.machines.setup.protocol.space.eventually if bounds.are_fair else {}
        self._sources, self._moves, self._targets = Column(), Column(), Column()
        self._n_head = 1 + len(model.machines.ids)  # the words that properties depend on
        self._is_stopped = False

    def run(self) -> Exploration:
        """Check *always* and *sometimes*."""
        found, roots = self._found, [self._successors.pack(root) for root in self._model.roots]
        indexes = np.arange(len(roots), dtype=np.int32)
        self._visit(Batch(0, *packed(roots), 0 * indexes + NO_PARENT, indexes, 0 * indexes))
        found.n_transitions = 0
        batches = self._batches()
        while not self._is_stopped and (batch := next(batches, None)):
            self._visit(batch)
            self._progress(found.n_states)
        found.finished = not self._is_stopped
        return found

    def check_eventually(self) -> None:
        """Add a counterexample to what `run` returned, if it finished and there is one."""
        found, n_faults = self._found, 2 * len(self._machines.ids)
        graph = Graph(self._sources.items, self._moves.items, self._targets.items, n_faults)
        for name, test in self._eventually.items() if found.finished else ():
            views = Views(self._model, [Goal("eventually", name, test, sought=True)])
            is_open = np.empty(found.n_states, np.bool_)
            for first in range(0, found.n_states, BATCH_STATES):
                last = min(first + BATCH_STATES, found.n_states)
                heads = self._states.heads(first, last, self._n_head)
                is_open[first:last] = views.are_hit(heads) == 0
            if run := lasso(graph, is_open):
                steps = self._steps(run[0] + run[1])
                found.counterexample = Counterexample(name, "eventually", steps, len(run[1]))
                return

    def _batches(self) -> Iterator[Batch]:
        if self._bounds.symmetry != "sorted":
            yield from self._breadth_first(0)
            return
        stack = [0]
        while stack:
            at, n_known = stack.pop(), self._states.size
            yield self._in_turn(self._successors.batch(self._states, at, at + 1))
            stack += range(n_known, self._states.size)

    def _breadth_first(self, at: int) -> Iterator[Batch]:
        while at < self._states.size:
            last = min(self._states.size, at + BATCH_STATES)
            batch = self._successors.batch(self._states, at, last)
            if 0 < self._bounds.depth <= self._found.depth:
                batch.flags[self._depths.array[batch.sources] >= self._bounds.depth] = KNOWN_ONLY
            yield batch
            at = batch.end

    def _in_turn(self, batch: Batch) -> Batch:
        """Node by node: what it sent to earlier ones, its timers, what they sent to it."""
        moves, rows = self._successors.moves_of(batch.vias).tolist(), _rows(batch)

        def turn(nth: int) -> tuple[int, ...]:
            node, source, _what = self._machines.moves[moves[nth]]
            return max(node, source), node, source, moves[nth]

        order = sorted(range(len(moves)), key=turn)
        others = (batch.sources, batch.vias[order], batch.flags[order])
        return Batch(batch.end, *packed([rows[nth] for nth in order]), *others)

    def _enter(self, batch: Batch) -> Numbers:
        """The number of each successor. With symmetry, an orbit's first state stands for it."""
        if not self._symmetry:
            return self._states.enter(batch.words, batch.starts, batch.sources, batch.flags)
        rows, n_known = _rows(batch), self._orbits.size
        keys = packed([self._symmetry.key(row) for row in rows])
        targets = self._orbits.enter(*keys, batch.sources, batch.flags)
        self._states.enter(*packed([rows[nth] for nth in first_occurrences(targets, n_known)]))
        return targets

    def _visit(self, batch: Batch) -> None:
        found, n_known = self._found, self._states.size
        targets = self._enter(batch)
        new = first_occurrences(targets, n_known)
        parents, vias = batch.sources[new], batch.vias[new]
        self._parents.extend(parents)
        self._vias.extend(vias)
        self._depths.extend(self._depths.array[parents] + (vias >= 0) if n_known else 0 * vias)
        end = self._states.size
        if end > self._bounds.states:
            end = self._stop_after(max(self._bounds.states, n_known), n_known)
        end = self._check(n_known, end)
        if self._is_stopped:
            targets = targets[batch.sources <= self._parents.array[end - 1]]
        found.n_states = end
        found.n_transitions += int(np.count_nonzero(targets >= 0))
        found.n_cut += int(np.count_nonzero(targets == ABSENT))
        found.depth = int(self._depths.array[n_known:end].max(initial=found.depth))
        if self._eventually and n_known and not self._is_stopped:
            self._sources.extend(batch.sources)
            self._moves.extend(self._successors.moves_of(batch.vias))
            self._targets.extend(targets)

    def _stop_after(self, state: int, n_known: int) -> int:
        """Returns the number of states up to the last sibling of this one, which is new."""
        self._is_stopped, parents = True, self._parents.items
        return n_known + int(np.searchsorted(parents[n_known:], parents[state], "right"))

    def _check(self, first: int, end: int) -> int:
        """Look for the goals in these new states. Returns where the search ends, or `end`."""
        if first == end or not self._views.goals:
            return end
        heads = self._states.heads(first, end, self._n_head)
        for nth, hits in self._views.hits(heads):
            if first + nth >= end:
                break
            for goal, error in hits:
                is_decided = goal.kind == "always" and self._found.counterexample
                if is_decided or goal not in self._views.goals:
                    continue
                if error:
                    raise error
                if self._meet(goal, first + nth):
                    end = self._stop_after(first + nth, first)
        return end

    def _meet(self, goal: Goal, state: int) -> bool:
        """Record that a state meets the goal. Returns whether that ends the search."""
        if goal.kind == "sometimes":
            self._found.reached.add(goal.name)
            self._views.drop(goal)
            return False
        moves = [self._successors.outcomes[via][0] for via in self._path(state)[1:]]
        is_untimely = needs_untimely_timer(
            self._machines.setup,
            [self._machines.moves[move] for move in moves],
            duplicating=self._bounds.is_duplicating,
        )
        self._found.counterexample = Counterexample(
            goal.name, "always", self._steps(moves), is_untimely=is_untimely
        )
        return True

    def _path(self, state: int) -> list[int]:
        """The vias from a root to the state."""
        vias = []
        while state != NO_PARENT:
            vias.append(int(self._vias.array[state]))
            state = int(self._parents.array[state])
        return vias[::-1]

    def _steps(self, moves: list[int]) -> list[Step]:
        steps, taken = [], set()
        for move in moves:
            again = self._bounds.is_duplicating and move in taken
            steps += self._machines.moves[move].steps(again=again)
            taken.add(move)
        return steps


def _rows(batch: Batch) -> list[list[int]]:
    words = batch.words[: batch.starts[-1]].tolist()
    return [words[start:end] for start, end in pairwise(batch.starts.tolist())]
