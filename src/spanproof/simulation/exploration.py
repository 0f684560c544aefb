"""All interleavings of a small configuration, by a search that remembers states.

Sound and complete within its bounds. *Always* must hold in every state, *sometimes* in one.
*Eventually* fails on a path that never gets there and either ends, or goes round a cycle that is
fair: it takes every move that stays possible all the way (Vardi & Wolper 1986). No partial-order
reduction is made, since remembered states would need sleep sets of their own.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from spanproof.errors import UsageError
from spanproof.kernels.components import strong_components
from spanproof.simulation.schedules import Step
from spanproof.simulation.setup import Setup
from spanproof.simulation.states import CRASH, State, System
from spanproof.simulation.symmetry import Symmetry

STATES_MAX: Final = 2_000_000


class Bounds(NamedTuple):
    """0 is no bound; of crashes (with a restart) and stops (without), none."""

    epochs: int = 0
    messages: int = 0
    depth: int = 0
    crashes: int = 0
    stops: int = 0
    states: int = STATES_MAX
    network: str = "unordered"
    symmetry: str = ""

    @property
    def are_fair(self) -> bool:
        """Whether *eventually* can be asked: no message is lost for room, and no node renamed."""
        return not (self.messages or self.symmetry)


class Counterexample(NamedTuple):
    """`cycle`: how many of the last steps repeat for ever; 0 where the path ends."""

    name: str
    kind: str
    steps: list[Step]
    cycle: int = 0


@dataclass
class Exploration:
    """`n_cut`: moves that a bound kept out. `finished`: neither `states` nor a failure ended it."""

    setup: Setup
    bounds: Bounds
    n_states: int = 0
    n_transitions: int = 0
    n_cut: int = 0
    depth: int = 0
    finished: bool = False
    reached: set[str] = field(default_factory=set)
    counterexample: Counterexample | None = None


def explored(setup: Setup, bounds: Bounds, progress: Callable[[int], None]) -> Exploration:
    """Breadth first, so that a counterexample is a shortest one; with sorted symmetry depth first,
    as Stateright does. O(transitions). Raises UsageError."""
    return _Search(setup, bounds).run(progress)


class _Search:
    def __init__(self, setup: Setup, bounds: Bounds) -> None:
        self._space, self._bounds = setup.protocol.space, bounds
        duplicating = bounds.network == "duplicating"
        self._system = system = System(
            setup,
            crashes=bounds.crashes,
            stops=bounds.stops,
            duplicating=duplicating,
            room=bounds.messages,
        )
        self._key: Callable[[State], Hashable] | None = None
        if bounds.symmetry:
            if not (exchangeable := self._space.symmetric(system.ids)):
                raise UsageError(
                    f"the nodes of {setup.protocol.name} are not interchangeable",
                    "remove --symmetry",
                )
            if bounds.symmetry == "sorted" and bounds.depth:
                raise UsageError(
                    "--symmetry sorted cannot be combined with a depth bound",
                    "use --symmetry exact",
                )
            self._key = Symmetry(system, exchangeable, bounds.symmetry).key
        self._found = Exploration(setup, bounds)
        self._states = [system.initial]
        self._parents = [(-1, -1, 0)]  # state, move, depth
        self._edges: list[list[tuple[int, int]]] | None = (
            [] if self._space.eventually and bounds.are_fair else None
        )
        self._checked: set[Hashable] = set()
        self._too_far: dict[tuple[int, ...], bool] = {}

    def run(self, progress: Callable[[int], None]) -> Exploration:
        found, bounds, states, key = self._found, self._bounds, self._states, self._key
        numbers = {key(states[0]) if key else states[0]: 0}
        queue = deque([0])
        self._check(0)
        while queue and found.counterexample is None and len(states) <= bounds.states:
            at = queue.pop() if bounds.symmetry == "sorted" else queue.popleft()
            if not at & 0xFFF:
                progress(len(states))
            depth, edges = self._parents[at][2] + 1, []
            successors: Iterable[tuple[int, State]] = self._system.successors(states[at])
            for move, state in (
                sorted(successors, key=self._turn) if bounds.symmetry == "sorted" else successors
            ):
                number = numbers.get(name := key(state) if key else state)
                if number is None:
                    if self._is_cut(state, depth):
                        found.n_cut += 1
                        edges.append((move, -1))
                        continue
                    number = numbers[name] = len(states)
                    states.append(state)
                    self._parents.append((at, move, depth))
                    queue.append(number)
                    found.depth = max(found.depth, depth)
                    self._check(number)
                found.n_transitions += 1
                edges.append((move, number))
            if self._edges is not None:
                self._edges.append(edges)
        found.n_states, found.finished = len(states), not queue and found.counterexample is None
        for name, goal in self._space.eventually.items() if found.finished and self._edges else ():
            found.counterexample = found.counterexample or self._lasso(name, goal)
        return found

    def _turn(self, successor: tuple[int, State]) -> tuple[int, ...]:
        """Node by node: what it sent to earlier ones, its timers, what they sent to it."""
        node, source, _what = self._system.moves[successor[0]]
        return max(node, source), node, source, successor[0]

    def _is_cut(self, state: State, depth: int) -> bool:
        bounds, epoch = self._bounds, self._space.epoch
        if 0 < bounds.depth < depth:
            return True
        if not (epoch and bounds.epochs):
            return False
        if state[0] not in self._too_far:
            self._too_far[state[0]] = any(
                epoch(node) > bounds.epochs for node in self._system.nodes(state[0])
            )
        return self._too_far[state[0]]

    def _holds(self, test: Callable[..., bool], number: int) -> bool:
        state = self._states[number]
        nodes = self._system.nodes(state[0])
        return test(nodes, state[4]) if self._space.remember else test(nodes)

    def _check(self, number: int) -> None:
        state, found = self._states[number], self._found
        if (state[0], state[4]) in self._checked:
            return
        self._checked.add((state[0], state[4]))
        for name, test in self._space.sometimes.items():
            if name not in found.reached and self._holds(test, number):
                found.reached.add(name)
        for name, test in self._space.always.items():
            if found.counterexample is None and not self._holds(test, number):
                moves = []
                while number:
                    number, move, _depth = self._parents[number]
                    moves.append(move)
                found.counterexample = Counterexample(name, "always", self._steps(moves[::-1]))

    def _steps(self, moves: list[int]) -> list[Step]:
        again = self._bounds.network == "duplicating"
        return [
            step
            for nth, move in enumerate(moves)
            for step in self._system.moves[move].steps(again=again and move in moves[:nth])
        ]

    # -- eventually

    def _lasso(self, name: str, goal: Callable[..., bool]) -> Counterexample | None:
        assert self._edges is not None
        open_ = [not self._holds(goal, number) for number in range(len(self._states))]
        edges = [
            [(m, to) for m, to in each if self._system.moves[m].source > CRASH]
            for each in self._edges
        ]
        reached = _paths(self._edges, 0, open_.__getitem__) if open_[0] else {}
        for component in _components(edges, reached):
            inside = set(component)
            taken = {move: (at, to) for at in component for move, to in edges[at] if to in inside}
            persistent = set.intersection(*({move for move, _to in edges[at]} for at in component))
            if persistent <= taken.keys() and (taken or not edges[component[0]]):
                cycle = _tour(edges, component, {move: taken[move] for move in sorted(persistent)})
                steps = self._steps(_path(reached, component[0]) + cycle)
                return Counterexample(name, "eventually", steps, len(cycle))
        return None


Edges = list[list[tuple[int, int]]]
Tree = dict[int, tuple[int, int]]


def _paths(edges: Edges, start: int, allowed: Callable[[int], bool]) -> Tree:
    """Each state that can be reached through allowed ones → (the state before it, the move)."""
    tree, queue = {start: (-1, -1)}, deque([start])
    while queue:
        at = queue.popleft()
        for move, to in edges[at]:
            if to >= 0 and to not in tree and allowed(to):
                tree[to] = (at, move)
                queue.append(to)
    return tree


def _path(tree: Tree, to: int) -> list[int]:
    moves = []
    while tree[to][0] >= 0:
        to, move = tree[to]
        moves.append(move)
    return moves[::-1]


def _tour(edges: Edges, component: list[int], owed: Tree) -> list[int]:
    """A cycle from the first state through all others, with each of these moves: (from, to)."""
    inside, at, moves = set(component), component[0], list[int]()
    visits = [(state, list[int](), state) for state in component]
    for state, move, after in [*visits, *((a, [m], b) for m, (a, b) in owed.items()), visits[0]]:
        moves += _path(_paths(edges, at, inside.__contains__), state) + move
        at = after
    return moves


def _components(edges: Edges, states: Tree) -> list[list[int]]:
    """The strongly connected components among these states, the nearest first."""
    targets = [
        [to for _move, to in edges[at] if to in states] if at in states else []
        for at in range(len(edges))
    ]
    n, offsets = len(targets), np.cumsum([0, *map(len, targets)], dtype=np.int32)
    labels, scratch = np.full(n, -1, np.int32), (np.zeros(size, np.int32) for size in (n, n, 3 * n))
    strong_components(
        offsets, np.fromiter(chain.from_iterable(targets), np.int32), labels, *scratch
    )
    components: dict[int, list[int]] = {}
    for state in states:
        components.setdefault(int(labels[state]), []).append(state)
    return list(components.values())
