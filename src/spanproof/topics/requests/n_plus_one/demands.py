"""What requests load lazily from the objects of one origin. It adds up over parts of the input."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:  # most inputs have no origins
    from spanproof.calls.origins import Origin, Step
    from spanproof.topics.requests.n_plus_one.places import Place

Names = tuple[str, ...]
BARE: Final = (("count",), ("exists",))  # these have no arguments, so all lines ask for the same


def name_path(path: Iterable[Step]) -> Names:
    return tuple(step.name for step in path)


class Demand(NamedTuple):
    """A line reads the end of this path, after calling these methods on it.

    An eager load cures the `kind` "plain". `rewrites.py` has the advice for the others.
    """

    path: tuple[Step, ...]
    kind: str
    methods: Names
    line: str


class Case(NamedTuple):
    """One request, at this `position` in the input. `n_loads` of its `n_queries` can be saved.

    The origin ran `n_runs` times, and had up to `n_rows`, or 0 if that is unknown. `loads` counts
    the queries of each demand. A plain one asks `n_tables`: several for a generic key, or if its
    objects have eager loads of their own.
    """

    n_loads: int
    position: int
    route: str
    n_queries: int
    n_runs: int
    n_rows: int
    loads: dict[Demand, int]
    n_tables: dict[Names, int]
    origin: Origin
    place: Place


class Use(NamedTuple):
    """A route runs a query with these traits, which was built at the site with this key.

    Beside those of an origin, there are "model:NAME", "prefetch:LOOKUP" for a `Prefetch` with a
    queryset, and "stale:RELATION" if the route loads that after a write.
    """

    site: str
    route: str
    traits: frozenset[str]


class Usage(NamedTuple):
    """The worst request, the demands and traits of all, and the position of the `latest`."""

    worst: Case
    demands: frozenset[Demand]
    traits: frozenset[str]
    latest: int

    def plus(self, other: Usage) -> Usage:
        return Usage(
            max(self.worst, other.worst, key=lambda case: (case.n_loads, case.position)),
            self.demands | other.demands,
            self.traits | other.traits,
            max(self.latest, other.latest),
        )
