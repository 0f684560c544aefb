"""Which moves of the parts of a parallel operator happen together."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import groupby, product
from math import prod
from operator import itemgetter
from typing import Final, Protocol, TypeAlias, TypeVar

from spanproof.topics.processes.csp.events import Relation
from spanproof.topics.processes.csp.states import check_width
from spanproof.topics.processes.csp.terms import Alphabets, Links, Shared
from spanproof.topics.processes.lts.labels import TAU, TICK


class _Labelled(Protocol):
    @property
    def label(self) -> str: ...


_Move = TypeVar("_Move", bound=_Labelled)
_Way: TypeAlias = tuple[tuple[int, _Move], ...]
_PART: Final = itemgetter(0)


def together(
    sync: Shared | Alphabets | Links, moves: Sequence[Sequence[_Move]]
) -> Iterator[tuple[str, _Way[_Move]]]:
    """Each label of the whole, with the (part, move) pairs that make it. A part's ✓ is τ."""
    offers: dict[str, list[tuple[int, _Move]]] = {}
    for part, own in enumerate(moves):
        for move in own:
            if (label := move.label) in offers:
                offers[label].append((part, move))
            elif label in (TAU, TICK):
                yield TAU, ((part, move),)
            else:
                offers[label] = [(part, move)]
    if isinstance(sync, Shared):
        shared, n_parts = sync.events, len(moves)
        for event, offered in offers.items():
            if event not in shared:
                for offer in offered:
                    yield event, (offer,)
            elif len(offered) >= n_parts:
                for way in _ways(offered, n_parts):
                    yield event, way
    elif isinstance(sync, Alphabets):
        teams = _teams(sync)
        for event, offered in offers.items():
            if (team := teams.get(event)) is None:
                team = teams[event] = {i for i, own in enumerate(sync.sets) if event in own}
            if 0 < len(team) <= len(offered):
                for way in _ways([offer for offer in offered if offer[0] in team], len(team)):
                    yield event, way
    else:
        yield from _linked(sync.relation, offers, len(moves))


@lru_cache(maxsize=256)
def _teams(_sync: Alphabets) -> dict[str, set[int]]:
    """The parts that each event needs, for the events that have been offered so far."""
    return {}


def _ways(offered: list[tuple[int, _Move]], n_parts: int) -> Iterable[_Way[_Move]]:
    """Each way to take one offer of every part, if so many parts make one."""
    if len(dict(offered)) < n_parts:
        return ()
    if len(offered) == n_parts:
        return (tuple(offered),)
    return _product([list(own) for _, own in groupby(offered, _PART)])


def _product(ways: list[list[tuple[int, _Move]]]) -> Iterable[_Way[_Move]]:
    check_width(prod(map(len, ways)), "ways to synchronise")
    return product(*ways)


def _linked(
    links: Relation, offers: dict[str, list[tuple[int, _Move]]], n_parts: int
) -> Iterator[tuple[str, _Way[_Move]]]:
    for event, offered in offers.items():
        for part, group in groupby(offered, _PART):
            own, partners = list(group), links.images.get(event, []) if part + 1 < n_parts else []
            for other in partners:
                theirs = [offer for offer in offers.get(other, ()) if offer[0] == part + 1]
                yield from ((TAU, way) for way in _product([own, theirs]))
            if not partners and not (part and event in links.range):
                yield from ((event, (offer,)) for offer in own)
