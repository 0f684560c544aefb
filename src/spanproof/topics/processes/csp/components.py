"""The components of a state, which of them take part in a transition, and their names."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from spanproof.topics.processes.csp.offers import Offers
from spanproof.topics.processes.csp.semantics import Transition
from spanproof.topics.processes.csp.structure import operands
from spanproof.topics.processes.csp.terms import Call, Compressed, Parallel, Term
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Party, Step

Position = tuple[tuple[int, Call | None], ...]  # down the parallel operators: part, and its name


class Share(NamedTuple):
    """The move of one leaf in a transition, out of the `n_options` that it had."""

    position: Position
    state: Term
    move: Transition
    n_options: int


class Act(NamedTuple):
    """A `Step` whose components have no names yet."""

    label: str
    shares: tuple[Share, ...]
    hidden: str = ""


def act(offers: Offers, state: Term, move: Transition, position: Position = ()) -> Act:
    """Read a derivation down to its axioms."""
    label, hidden, shares = move.label, "", []
    stack = [(position, state, move)]
    while stack:
        position, state, move = stack.pop()
        if label == TAU and not hidden and move.label != TAU:
            hidden = move.label
        if not move.premises:
            shares.append(Share(position, state, move, _n_options(offers, state, move.label)))
        for place, premise in reversed(move.premises):
            stack.append((_inside(position, state, place), operands(state)[place], premise))
    return Act(label, tuple(shares), hidden)


def _n_options(offers: Offers, state: Term, label: str) -> int:
    """How many events of the label's channel a leaf offers: a sender has one, a receiver more."""
    channel = label.partition(".")[0]
    return sum([other.partition(".")[0] == channel for other in offers.labels(state)])


def leaves(state: Term, position: Position = ()) -> Iterator[tuple[Position, Term]]:
    """The running subterms that `act` stops at, from left to right."""
    stack = [(position, state)]
    while stack:
        position, state = stack.pop()
        below = () if isinstance(state, Compressed) else operands(state)
        if not below:
            yield position, state
        stack += reversed([(_inside(position, state, i), part) for i, part in enumerate(below)])


def _inside(position: Position, state: Term, place: int) -> Position:
    return (*position, (place, state.names[place])) if isinstance(state, Parallel) else position


class Names:
    """Names positions after their calls: `System/2` without one, `FORK#2` if `FORK` is taken."""

    def __init__(self, root: str, positions: Iterable[Position]) -> None:
        self._root = root
        self.given: dict[Position, str] = {}
        self._uses: Counter[str] = Counter()
        for position in positions:
            self.of(position)

    def of(self, position: Position) -> str:
        if position not in self.given:
            name = self._root
            for place, call in position:
                name = call.name() if call and call.name else f"{name}/{place + 1}"
            self._uses[name] += 1
            self.given[position] = f"{name}#{n}" if (n := self._uses[name]) > 1 else name
        return self.given[position]

    def step(self, act: Act) -> Step:
        """The components that had least to choose from come first, as senders."""
        shares = sorted(act.shares, key=lambda share: share.n_options)
        parties = tuple(Party(self.of(share.position), share.move.label) for share in shares)
        return Step(act.label, parties, act.hidden)
