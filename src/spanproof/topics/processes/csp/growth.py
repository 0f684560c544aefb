"""Why a search does not end: a parameter that keeps growing, or operators that keep nesting.

The evidence is three states at equal distances on one path. They are equal except for parameters
that have grown past every test of them, or for one more layer of the same operators each time. The
steps between them can then be repeated for ever, whatever runs beside the process (compare Karp
and Miller, Parallel program schemata, 1969).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Final, NamedTuple, Protocol, TypeAlias

from spanproof.errors import SpanproofError
from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.structure import operands, rebuilt
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.refinement.ancestry import Ancestry
from spanproof.topics.processes.refinement.prefixes import Growing, Unfolding

# An infinite process is searched for a violation until one of these counts is reached.
_TERMS_MIN: Final = 10_000  # states that were evaluated
_STATES_MIN: Final = 1_000_000  # packed states
_ITEMS_MIN: Final = 250  # of a growing collection
_NESTED_MIN: Final = 2_000  # states whose operators nest, which cost more

_PATH_MAX: Final = 512  # states
_PARTS_MAX: Final = 20_000  # of the states of one path
_SHORT_ROUND: Final = 4  # steps; a longer round is found only at the end of a path
_RISES_MIN: Final = 3  # of a parameter that is named at a limit

# Whether an infinite process has been searched far enough, given the number of its states.
Stops: TypeAlias = Callable[[int], bool]


class Parameter(Protocol):
    """A variable that states hold. Its values are integers or collections."""

    @property
    def name(self) -> str:
        """As in "C's parameter n"."""

    def size(self, value: Any, /) -> int:
        """The integer, or the number of items."""

    def is_unchecked(self, values: tuple[Any, ...], /) -> bool:
        """Whether these three successive values grow, and no test of them has a change ahead."""

    def is_endless(self, value: Any, /) -> bool:
        """Whether it is computed from itself, by an operation that never runs out of values."""


class Holder(ABC):
    """The first item of a key of a `Call` or a `Prefix`, if the key holds values of variables."""

    @abstractmethod
    def contents(self, key: tuple[Any, ...]) -> Iterable[tuple[Parameter | None, object]]:
        """What the key holds, each part with its parameter if it has a size."""


class _Split(NamedTuple):
    """A state: the values of its parameters, and all the rest."""

    state: Term
    shape: tuple[object, ...]
    values: list[tuple[Parameter, object]]


class WatchedUnfolding(Unfolding[Term]):
    """An interpreted search with a `Growth`."""

    def __init__(self, process: Process[Term], bounds: Bounds, *, stops: Stops | None) -> None:
        super().__init__(process, bounds)
        self._stops = stops

    def grow(self, n_events: int | None = None) -> None:
        growth = Growth(self, self.states.__getitem__, self._process.name)
        with growth.instalment(self.n_states, stops=self._stops if n_events is None else None):
            super().grow(n_events)


class Growth:
    """Looks at a search between its instalments; `term` gives the state of a number."""

    def __init__(self, system: Growing, term: Callable[[int], Term], name: str) -> None:
        self._system, self._term, self._name = system, term, name

    @contextmanager
    def instalment(self, n_terms: int, *, stops: Stops | None) -> Iterator[None]:
        """Surrounds `grow`. `n_terms` counts the states of the process, or of its lazy components.

        If it `stops`, it raises BoundError for a search without an end. In any case, it adds the
        parameter that grew most to the BoundError of a limit.
        """
        reason = _attempt(partial(self._find_endless, n_terms)) if stops and n_terms else ""
        if stops and reason and stops(self._system.n_states):
            raise BoundError(f"{reason}; bound it, or raise --max-states")
        try:
            yield
        except BoundError as error:
            if n_terms and type(error) is BoundError and (largest := _attempt(self._find_largest)):
                raise BoundError(f"{error}; {largest}") from None
            raise

    def is_outrun(self, n_states: int) -> bool:
        """Whether so many states are over twice the depth of this search, or it has no end."""
        system = self._system
        path = Ancestry(system.logged(), system.n_expanded).ancestors(system.n_states - 1)
        if 2 * sum(1 for _ in path) < n_states:
            return True
        is_open = system.n_expanded < system.n_states
        return is_open and bool(_attempt(partial(self._find_endless, _TERMS_MIN)))

    def _find_endless(self, n_terms: int) -> str:
        n_states = self._system.n_states
        is_due = n_terms >= _TERMS_MIN or n_states >= _STATES_MIN
        if n_terms < _ITEMS_MIN and n_states < _NESTED_MIN:
            return ""
        newest = self._term(n_states - 1)
        may_nest = n_states >= _NESTED_MIN and newest.depth > self._term(0).depth + 1
        if not (is_due or may_nest or any(_has_many_items(*v) for v in _split(newest).values)):
            return ""
        for path in self._paths():
            for rounds in _rounds(path):
                if may_nest and _is_nesting(*[each.state for each in rounds]):
                    depths = f"{self._term(0).depth} … {path[-1].state.depth}"
                    return f"the depth of {self._name}'s operators keeps growing ({depths})"
                grown = _find_grown(rounds)
                if grown and (is_due or any(_has_many_items(*each) for each in grown)):
                    first, *others = dict.fromkeys([parameter for parameter, _ in grown])
                    also = "".join([f", as does {other.name}" for other in others[:2]])
                    return f"{first.name} keeps growing ({self._extent(first, path)}){also}"
        return ""

    def _find_largest(self) -> str:
        """The parameter that reached a new size most often on the way to the newest state."""
        path, rises = next(self._paths()), Counter[Parameter]()
        largest: dict[Parameter, int] = {}
        for split in path:
            for parameter, value in split.values:
                if (size := abs(parameter.size(value))) > largest.setdefault(parameter, size):
                    largest[parameter] = size
                    rises[parameter] += 1
        for parameter, n_rises in rises.most_common(1):
            if n_rises >= _RISES_MIN:
                return f"{parameter.name} grew most ({self._extent(parameter, path)})"
        return ""

    def _extent(self, parameter: Parameter, path: list[_Split]) -> str:
        first = [_split(self._term(state)) for state in range(min(self._system.n_states, 8))]
        values = [value for each in first + path for own, value in each.values if own == parameter]
        sizes = sorted(map(parameter.size, values), key=abs)
        return f"{sizes[0]:,} … {sizes[-1]:,}" + " items" * (type(values[0]) is not int)

    def _paths(self) -> Iterator[list[_Split]]:
        """The last states on the way to some of the farthest states."""
        ancestry = Ancestry(self._system.logged(), self._system.n_expanded)
        newest, first = self._system.n_states - 1, ancestry.find_last_level(_PATH_MAX)
        for end in dict.fromkeys(
            [newest, first or newest, (newest + first) // 2 if first else newest]
        ):
            path, n_parts = [], 0
            for state in ancestry.ancestors(end):
                path.append(_split(self._term(state)))
                if (n_parts := n_parts + len(path[-1].shape)) > _PARTS_MAX or path[_PATH_MAX:]:
                    break
            yield path[::-1]
            if n_parts > _PARTS_MAX:  # other paths would cost as much
                return


def _attempt(explain: Callable[[], str]) -> str:
    """Comparing values may evaluate more of them than the search has needed, and so may fail."""
    try:
        return explain()
    except (SpanproofError, RecursionError):
        return ""


def _split(state: Term) -> _Split:
    shape: list[object] = []
    values: list[tuple[Parameter, object]] = []
    pending: list[object] = [state]
    while pending and len(shape) <= _PARTS_MAX:
        part = pending.pop()
        if isinstance(part, t.Prefix):  # its events follow from the values that it was made of
            shape.append(len(part.events))
            pending.append(part.key)
        elif isinstance(part, Term):
            pending.append(part.identity(part))
        elif type(part) is not tuple:
            shape.append(part)
        elif part and isinstance(part[0], Holder):
            shape.append(part[0])
            for parameter, value in part[0].contents(part):
                shape.append(parameter)
                if parameter:
                    values.append((parameter, value))
                else:
                    pending.append(value)
        else:
            shape.append(len(part))
            pending += part
    return _Split(state, (*shape, *pending), values)


def _rounds(path: list[_Split]) -> Iterator[tuple[_Split, _Split, _Split]]:
    """Three states at equal distances, the latest first."""
    last = len(path) - 1
    for end in range(last, max(last - 64, 0), -1):
        for n in range(1, min(end // 2, _PATH_MAX if end == last else _SHORT_ROUND) + 1):
            yield path[end - 2 * n], path[end - n], path[end]


def _has_many_items(parameter: Parameter, value: object) -> bool:
    return type(value) is not int and parameter.size(value) >= _ITEMS_MIN


def _find_grown(rounds: tuple[_Split, _Split, _Split]) -> list[tuple[Parameter, object]]:
    """The parameters that differ, an endless one first, if nothing can stop their growth."""
    if not rounds[0].shape == rounds[1].shape == rounds[2].shape:
        return []
    grown = []
    for (parameter, first), (_, second), (_, third) in zip(
        *[s.values for s in rounds], strict=True
    ):
        if not first == second == third:
            if not parameter.is_unchecked((first, second, third)):
                return []
            grown.append((parameter, third))
    endless = [each for each in grown if each[0].is_endless(each[1])]
    return endless and endless + grown


def _is_nesting(first: Term, second: Term, third: Term) -> bool:
    """Whether a part X became D(X), and then the X in that became D(X) again."""
    if not first.depth <= second.depth < third.depth:
        return False
    (outer, before), (inner, after) = _find_change(first, second), _find_change(second, third)
    return before == after and len(outer) < len(inner) and outer == inner[: len(outer)]


def _find_change(old: Term, new: Term) -> tuple[list[int], tuple[Term, Term]]:
    """The smallest operand that holds all differences: the way to it, and its two versions."""
    places: list[int] = []
    while type(old) is type(new) and len(mine := operands(old)) == len(theirs := operands(new)):
        differing = [
            i for i, (a, b) in enumerate(zip(mine, theirs, strict=True)) if a is not b and a != b
        ]
        if len(differing) != 1 or rebuilt(old, theirs) != new:
            break
        places += differing
        old, new = mine[differing[0]], theirs[differing[0]]
    return places, (old, new)
