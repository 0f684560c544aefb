"""The labels of a state's transitions, each target evaluated only when it is asked for."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from itertools import accumulate, chain
from typing import Final, NamedTuple

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.semantics import Semantics, Transition
from spanproof.topics.processes.csp.states import check_width
from spanproof.topics.processes.csp.structure import bottom_up, operands
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.labels import TAU, TICK

_REMEMBERED: Final = 1 << 20  # labels of the states whose offers are kept


class _Offer(NamedTuple):
    """`ends` counts the operands' labels up to the end of each; `origins` is for a renaming."""

    labels: tuple[str, ...]
    below: Sequence[_Offer] = ()
    ends: Sequence[int] = ()
    origins: Sequence[int] = ()


class Offers:
    """The transitions of `semantics`, in the same order. Raises ModelError and BoundError."""

    def __init__(self, semantics: Semantics) -> None:
        self.semantics = semantics
        self._known: dict[Term, _Offer] = {}
        self._size = 0

    def labels(self, state: Term) -> tuple[str, ...]:
        """The label of each transition."""
        return self._offer(state).labels

    def transition(self, state: Term, index: int) -> Transition:
        """One of them, whole."""
        semantics, offer, above = self.semantics, self._offer(state), []
        while offer.below and (offer.origins or index < offer.ends[-1]):
            label, index = offer.labels[index], offer.origins[index] if offer.origins else index
            place = bisect_right(offer.ends, index)
            above.append((state, place, label))
            index -= offer.ends[place - 1] if place else 0
            state, offer = operands(state)[place], offer.below[place]
        if isinstance(state, t.Prefix):
            move = Transition(state.events[index], semantics.reach(state.after(index)))
        elif isinstance(state, t.Timeout):
            move = Transition(TAU, semantics.reach(state.then))
        else:
            move = semantics.transitions(state)[index]
        for operator, place, label in reversed(above):
            target = semantics.lift(operator, place, move)[0][1]
            move = Transition(label, target, ((place, move),))
        return move

    def _offer(self, state: Term) -> _Offer:
        if (known := self._known.get(state)) is not None:
            return known
        self.semantics.states.check_depth(state)
        if self._size > _REMEMBERED:
            self._known, self._size = {}, 0
        return bottom_up(state, _delaying, self._combine, self._known)

    def _combine(self, state: Term, below: list[_Offer]) -> _Offer:
        if isinstance(state, t.Prefix):
            offer = _Offer(state.events)
        elif below:
            offer = _lift(state, below)
        else:
            offer = _Offer(tuple([move.label for move in self.semantics.transitions(state)]))
        check_width(len(offer.labels), "transitions")
        self._size += 16 + len(offer.labels)
        return offer


def _delaying(state: Term) -> Sequence[Term]:
    """The operands of an operator whose labels follow from theirs, one by one."""
    return () if isinstance(state, t.Parallel | t.Compressed | t.Urgent) else operands(state)


def _lift(state: Term, below: list[_Offer]) -> _Offer:
    labels = tuple(chain.from_iterable([offer.labels for offer in below]))
    ends, origins = list(accumulate([len(offer.labels) for offer in below])), []
    match state:
        case t.Sequential() if TICK in labels:
            labels = tuple([TAU if label == TICK else label for label in labels])
        case t.Timeout():
            labels += (TAU,)
        case t.Hide(_, events):
            labels = tuple([a if a in (TAU, TICK) or a not in events else TAU for a in labels])
        case t.Rename(_, relation):
            origins = [i for i, label in enumerate(labels) for _ in relation.renamed(label)]
            labels = tuple([new for label in labels for new in relation.renamed(label)])
    return _Offer(labels, below, ends, origins)
