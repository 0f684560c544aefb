"""Processes that wait to be evaluated: a place in the script, and the values of its variables."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import chain, islice, repeat
from typing import Final, TypeAlias

from spanproof.errors import TraceError
from spanproof.topics.processes.csp.growth import Holder, Parameter
from spanproof.topics.processes.csp.terms import Call, Place, Term
from spanproof.topics.processes.cspm.laziness import Code, Sequence, Values
from spanproof.topics.processes.cspm.limits import CycleError
from spanproof.topics.processes.cspm.scopes import Scope
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import Function, Map, Tuple, mismatch

_SIZED: Final = frozenset([int, frozenset, Map])
_ITEMS_MAX: Final = 4096  # a longer sequence may be infinite, and is not measured


class Site(Holder):
    """A definition or a continuation in a `closure`. `title` names a call by its environment."""

    def __init__(
        self, at: Token, code: Code, closure: Scope, title: Callable[[Values], str] | None = None
    ) -> None:
        self.at, self.code, self.closure, self.title = at, code, closure, title
        self.run = closure.program.meter.run

    def contents(self, key: Values) -> Iterator[tuple[Parameter | None, object]]:
        """The key of a closure ends with its captured values; any arguments come before them."""
        parameters, held = self.closure.parameters(), key[1]
        return self._parts(chain(repeat(None, len(held) - len(parameters)), parameters), held)

    def _parts(
        self, parameters: Iterable[Parameter | None], values: Values
    ) -> Iterator[tuple[Parameter | None, object]]:
        for parameter, value in zip(chain(parameters, repeat(None)), values, strict=False):
            if type(value) is Tuple:
                yield None, len(value.items)
                yield from self._parts(repeat(parameter), value.items)
            elif type(value) is Function and type(origin := value.identity()[0]) is tuple:
                yield None, id(origin[1])
                yield from self._parts(origin[1].closure.parameters(), value.identity()[1])
            elif type(value) is Sequence:
                items = self.run(self.at, _first_items, value)
                yield (None, id(value)) if items[_ITEMS_MAX:] else (parameter, Sequence(items))
            else:
                yield (parameter if type(value) in _SIZED else None), value


def _first_items(sequence: Sequence) -> Values:
    return tuple(islice(sequence, _ITEMS_MAX + 1))


class Continuation(Site):
    """What follows a prefix. The key of the prefix is this, its `Inputs`, and the other variables.

    If it is a call with `is_quick` arguments, making the call is less work than remembering it.
    """

    def __init__(
        self, at: Token, code: Code, closure: Scope, around: Scope, *, is_quick: bool
    ) -> None:
        super().__init__(at, code, closure)
        self._is_quick, self.capture = is_quick, closure.capture()
        self._around = around  # the closure that captures the other variables

    def contents(self, key: Values) -> Iterator[tuple[Parameter | None, object]]:
        if len(key) == 2:
            return super().contents(key)
        return chain([(None, key[1])], self._parts(self._around.parameters(), key[2]))

    def written(self, key: PrefixKey, index: int) -> Term:
        _, inputs, free = key
        held = self.capture(inputs.bound[index] + free) if inputs else free
        return Closure(self, held, held)

    def after(self, key: PrefixKey, index: int) -> Term:
        if self._is_quick:
            _, inputs, free = key
            try:
                term: Term = self.code(self.capture(inputs.bound[index] + free) if inputs else free)
            except (TraceError, CycleError, RecursionError):
                pass  # the error waits until the process is started
            else:
                return term
        return self.written(key, index)


class Inputs(Tuple):
    """For each event of a prefix, the values that are `bound`. Only those `used` later count."""

    __slots__ = ("bound",)

    def __init__(self, bound: list[Values], used: list[int]) -> None:
        super().__init__(tuple([values[index] for values in bound for index in used]))
        self.bound = bound


PrefixKey: TypeAlias = tuple[Continuation, Inputs | None, Values]


class Closure(Call):
    """Equal to another of the same site that holds equal values.

    A search makes millions of these, so the fields of a `Call` are worked out on demand.
    """

    __slots__ = ("environment",)
    key: tuple[Site, Values]

    def __init__(self, site: Site, held: Values, environment: Values) -> None:
        self.key = key = (site, held)
        self.environment, self.hashed, self.depth = environment, hash(key), 0

    def __hash__(self) -> int:
        return self.hashed

    def __eq__(self, other: object) -> bool:
        return type(other) is Closure and self.key == other.key

    def body(self) -> Term:
        site = self.key[0]
        term = site.run(site.at, site.code, self.environment)
        if not isinstance(term, Term):
            raise site.run(site.at, mismatch, "a process", term).at(site.at)
        return term

    @property
    def name(self) -> Callable[[], str] | None:  # type: ignore[override] # a field of a Call
        title = self.key[0].title
        return title and partial(title, self.environment)

    @property
    def place(self) -> Place:  # type: ignore[override] # as above
        at = self.key[0].at
        return Place(at.source, at.offset)
