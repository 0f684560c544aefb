"""What each component did along a path, also inside compressions.

The path is replayed through the operational semantics, whose derivations name the leaves that
moved. A leaf that is a machine stands for another process. That process is searched for a path
with the same events and the same kind of end, which is replayed in turn and spliced in.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.topics.processes.csp.components import Act, Position, Share, act, leaves
from spanproof.topics.processes.csp.machines import At, Machine, Walk
from spanproof.topics.processes.csp.offers import Offers
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.refinement.counterexamples import Path

_SIZE_MAX: Final = 200  # a machine that is built from more stays one component
_SEARCHED_MAX: Final = 200_000  # and so do all, once so many states have been searched
_REPLAYED_MAX: Final = 20_000  # or so many steps replayed


class Behaviour(NamedTuple):
    """`acts`, then one round of a divergence. `ends` are the leaves of the state between them."""

    acts: list[Act]
    loop: list[Act]
    ends: list[tuple[Position, Term]]


@dataclass(eq=False)
class _Episode:
    """A machine from its start to its last move, and then what it stands for."""

    position: Position
    machine: Machine
    trace: list[str] = field(default_factory=list)
    looped: set[str] = field(default_factory=set)  # its labels in the loop
    end: int | None = None  # its state, if it is still running
    inner: Behaviour | None = None
    pending: deque[Act] = field(default_factory=deque)  # of `inner`, not spliced in yet

    @property
    def diverges(self) -> bool:
        """Whether it goes round the loop by itself, and not by being started again."""
        alone = self.looped == {TAU}
        return alone and self.end is not None and bool(self.machine.lts.on_tau_cycle[self.end])


class Replay:
    """Explains one counterexample, within a budget for looking into machines."""

    def __init__(self, offers: Offers) -> None:
        self._semantics, self._offers = offers.semantics, offers
        self._n_searched = self._n_replayed = 0

    def behaviour(self, walk: Walk, at: Position = ()) -> Behaviour:
        """Raises AssertionError if the semantics does not allow the walk."""
        acts, n = self._replayed(walk, at), len(walk.path)
        splice = _Splice(Behaviour(acts[:n], acts[n:], list(leaves(walk.last, at))))
        for episode in splice.episodes:
            episode.inner = self._opened(episode)
        return splice.spliced()

    def _replayed(self, walk: Walk, at: Position) -> list[Act]:
        acts: list[Act] = []
        state = walk.initial
        for label, key in (*walk.path, *walk.cycle):
            moves = walk.moves(state, label) if walk.moves else self._semantics.transitions(state)
            target = walk.term(key)  # only now: the first of equal states names the components
            ways = [move for move in moves if move.label == label and move.target == target]
            assert ways, f"the semantics does not allow step {len(acts) + 1}, {label}"
            acts.append(act(self._offers, state, ways[0], at))
            state = target
        assert state == walk.last, "the cycle does not close"
        self._n_replayed += len(acts)
        return acts

    def _opened(self, episode: _Episode) -> Behaviour | None:
        if episode.machine.size > _SIZE_MAX or self._n_replayed > _REPLAYED_MAX:
            return None
        try:
            space = episode.machine.origin()
            lts = space.whole()
            path = self._path(lts, 0, episode.trace, _ending(episode, lts))
            last = path[-1][1] if path else 0
            cycle = self._cycle(lts, last) if episode.diverges else ()
            return self.behaviour(space.walk(path, cycle), episode.position)
        except BoundError:
            return None

    def _cycle(self, lts: Lts, state: int) -> Path:
        closing = (TAU, state)
        return (*self._path(lts, state, [], lambda last: closing in lts.moves(last)), closing)

    def _path(self, lts: Lts, start: int, trace: list[str], ends: Callable[[int], bool]) -> Path:
        """A shortest path with these events that ends as asked."""
        queue = [(start, 0)]
        came = {queue[0]: (TAU, queue[0])}
        for node in queue:
            state, n_done = node
            if n_done == len(trace) and ends(state):
                path, back = [], node
                while back != queue[0]:
                    path.append((came[back][0], back[0]))
                    back = came[back][1]
                return tuple(reversed(path))
            self._n_searched += 1
            if self._n_searched > _SEARCHED_MAX:
                raise BoundError(
                    "the search for a path inside a compressed component reached its limit"
                )
            for label, target in lts.moves(state):
                after = (target, n_done + (label != TAU))
                if label in (TAU, *trace[n_done : n_done + 1]) and after not in came:
                    came[after] = label, node
                    queue.append(after)
        raise AssertionError(f"a compression added a behaviour with the trace {trace}")


def _ending(episode: _Episode, origin: Lts) -> Callable[[int], bool]:
    """The states of a machine's origin that diverge, terminate or refuse as the machine does."""
    if episode.diverges:
        return lambda state: bool(origin.on_tau_cycle[state])
    if episode.end is None or episode.looped:
        return lambda _: True
    offered = dict(episode.machine.lts.moves(episode.end)).keys()
    if TICK in offered:
        return lambda state: TICK in dict(origin.moves(state))
    return lambda state: TAU in offered or dict(origin.moves(state)).keys() <= offered


class _Splice:
    """Sorts the moves of machines into `episodes`, and later replaces them by what is inside."""

    def __init__(self, outer: Behaviour) -> None:
        self.episodes: list[_Episode] = []
        self._waiting: dict[tuple[Position, Term], list[_Episode]] = {}
        self._acts = [(one, [self._moved(share) for share in one.shares]) for one in outer.acts]
        self._ends = [(leaf, self._resumed(*leaf)) for leaf in outer.ends]
        self._waiting = {}
        for (position, state), episode in self._ends:
            if episode and isinstance(state, At):
                episode.end = state.state
                self._waiting.setdefault((position, state), []).append(episode)
        self._loop = [(one, [self._moved(s, loop=True) for s in one.shares]) for one in outer.loop]

    def _resumed(self, position: Position, state: Term) -> _Episode | None:
        if waiting := self._waiting.get((position, state)):
            return waiting.pop()
        if not isinstance(state, At) or state != state.machine.initial:
            return None
        self.episodes.append(_Episode(position, state.machine))
        return self.episodes[-1]

    def _moved(self, share: Share, *, loop: bool = False) -> _Episode | None:
        if episode := self._resumed(share.position, share.state):
            self._waiting.setdefault((share.position, share.move.target), []).append(episode)
            if share.move.label != TAU:
                episode.trace.append(share.move.label)
            if loop:
                episode.looped.add(share.move.label)
        return episode

    def spliced(self) -> Behaviour:
        opened = {episode: episode.inner for episode in self.episodes if episode.inner}
        for episode, inner in opened.items():
            episode.pending.extend(inner.acts)
        acts = [inner for one, owners in self._acts for inner in _expanded(one, owners)]
        loop = [inner for one, owners in self._loop for inner in _expanded(one, owners)]
        for episode, inner in opened.items():
            acts += episode.pending if episode.end is not None else ()  # else it is gone by then
            loop += inner.loop
        ends = [x for leaf, e in self._ends for x in (e.inner.ends if e and e.inner else [leaf])]
        return Behaviour(acts, loop, ends)


def _expanded(outer: Act, owners: list[_Episode | None]) -> list[Act]:
    """The τs that opened machines need first, then the act with their components in it."""
    acts, shares = [], []
    for share, episode in zip(outer.shares, owners, strict=True):
        if not (episode and episode.inner):
            shares.append(share)
        elif share.move.label != TAU:
            while (inner := episode.pending.popleft()).label == TAU:
                acts.append(inner)
            shares += inner.shares
    return [*acts, outer._replace(shares=tuple(shares))] if shares else acts
