"""Fate sets: the multisets of events that one unit can end with.

n exporters give some 5ⁿ fates, so the sets are decision diagrams: counted and compared exactly,
and listed only as far as wanted.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from contextlib import contextmanager
from functools import reduce
from itertools import islice
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.families import EMPTY, UNIT, Families, Member
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.process import Script
from spanproof.topics.processes.collector.terms import Thread
from spanproof.topics.processes.collector.ways import (
    Both,
    Either,
    Later,
    Possible,
    Single,
    Way,
    Ways,
    any_fault,
    parts_of,
    scheduled,
)
from spanproof.topics.processes.lts.bounds import BoundError, Bounds

LISTED_MAX: Final = 10_000
Fate = tuple[str, ...]  # sorted


class Listing(NamedTuple):
    """How many fates there are, and the shortest of them."""

    total: int
    fates: list[Fate]


class Fates:
    """The fate sets of some inlets, of one configuration or two. Methods raise BoundError."""

    def __init__(
        self, inlets: Iterable[Thread], bounds: Bounds, possible: Possible = any_fault
    ) -> None:
        self._ways, self._families = Ways(possible), Families(bounds)
        self._known: dict[Way, int] = {}
        self._shapes: dict[Way, int] = {}
        self._shape_numbers: dict[Hashable, int] = {(): 0}
        for inlet in inlets:
            fold(self._ways.of(inlet), parts_of, self._shape, self._shapes)
        # Diagrams stay small if the events of a component, and of a pipeline, are neighbours.
        events: dict[str, list[str]] = {}
        for way in self._shapes:
            if isinstance(way, Single) and (event := way.action.event):
                events.setdefault(str(event.component), []).append(str(event))
        self._labels = list(dict.fromkeys(a for own in reversed(events.values()) for a in own))
        self._items = {label: i for i, label in enumerate(self._labels)}

    def of(self, inlet: Thread, but: Thread | None = None, limit: int = LISTED_MAX) -> Listing:
        """The fates of a unit that enters at `inlet`, except those that it can have at `but`."""
        if but and self._shapes[self._ways.of(inlet)] == self._shapes[self._ways.of(but)]:
            return Listing(0, [])
        with _shallow():
            family = self._families.difference(self._set(inlet), self._set(but) if but else EMPTY)
        members = islice(self._families.members(family), limit)
        fates = [tuple(sorted(self._labels[item] for item in member)) for member in members]
        return Listing(self._families.size[family], sorted(fates, key=lambda f: (len(f), f)))

    def script(self, inlet: Thread, fate: Fate) -> Script:
        """A complete run with a fate that `of` has listed."""
        member = tuple(sorted(self._items[label] for label in fate))
        with _shallow():
            return scheduled(inlet, self._chosen(self._ways.of(inlet), member))

    def _set(self, inlet: Thread) -> int:
        return fold(self._ways.of(inlet), parts_of, self._family, self._known)

    def _family(self, way: Way) -> int:
        if isinstance(way, Single) and way.action.event:
            return self._families.single(self._items[way.action.step.label])
        parts = (self._known[part] for part in way.parts)
        if isinstance(way, Either):
            return reduce(self._families.union, parts)
        return reduce(self._families.product, parts, UNIT)

    def _shape(self, way: Way) -> int:
        """Equal for expressions that differ only in hidden steps, which then need no diagram."""
        parts = [self._shapes[part] for part in way.parts]
        shape = frozenset(parts) if isinstance(way, Either) else tuple(sorted(filter(None, parts)))
        if len(shape) == 1:
            return min(shape)
        key = way.action.step.label if isinstance(way, Single) and way.action.event else shape
        return self._shape_numbers.setdefault(key, len(self._shape_numbers))

    def _chosen(self, way: Way, member: Member) -> Way:
        match way:
            case Either():
                fit = (part for part in way.parts if self._families.has(self._known[part], member))
                return self._chosen(next(fit), member)
            case Both():
                shares = self._families.split(*(self._known[part] for part in way.parts), member)
                assert shares
                return Both(tuple(map(self._chosen, way.parts, shares)))
            case Later():
                return Later((self._chosen(way.parts[0], member),), way.thread)
        return way


@contextmanager
def _shallow() -> Iterator[None]:
    try:
        yield
    except RecursionError:
        raise BoundError(
            "a unit of data passes too many components to compute its fate set"
        ) from None
