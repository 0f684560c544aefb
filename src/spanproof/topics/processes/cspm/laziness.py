"""Call by need: values that are computed when first asked for, and sequences made of them.

A computation that an exception ends leaves nothing behind and can be begun again.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from itertools import islice, zip_longest
from typing import Any, Final, TypeAlias

from spanproof.topics.processes.cspm.limits import CycleError, EvaluationError, check_size
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.sources import ModelError

Value: TypeAlias = Any  # one of the kinds in `values`, never None; checked where it is used
Values: TypeAlias = tuple[Value, ...]
Code: TypeAlias = Callable[[Any], Value]  # of an expression: from its environment to its value

FAILURES: Final = (ModelError, EvaluationError, CycleError)  # of a value, not of a limit
_PIECE: Final = 256  # elements that are counted, or hashed, at once
_JOINED_MAX: Final = 1024  # elements that `^` copies


class Thunk:
    """`code(environment)`, computed at most once. It hashes and compares as its value does."""

    __slots__ = ("_running", "code", "environment", "name", "value")

    def __init__(self, code: Code, environment: Any = (), name: Token | None = None) -> None:
        self.code, self.environment, self.name = code, environment, name
        self.value: Value = None
        self._running = False

    def force(self) -> Value:
        if self.value is None:
            if self._running:
                raise CycleError(self)
            self._running = True
            try:
                self.value = self.code(self.environment)
            except CycleError as cycle:
                cycle.passes(self, self.name)
                raise
            finally:
                self._running = False
            self.environment = None
        return self.value

    def __hash__(self) -> int:
        return hash(self.force())

    def __eq__(self, other: object) -> bool:
        return bool(self.force() == forced(other))


class Unsettled(Thunk):
    """A thunk that has no value now, compared by the reason. It fails only if it is used."""

    __slots__ = ("_reason", "_thunk")

    def __init__(self, thunk: Thunk, error: Exception) -> None:
        super().__init__(Thunk.force, thunk)
        self._thunk = thunk  # no other thunk can take its id
        self._reason: Hashable = id(thunk) if isinstance(error, CycleError) else error.args

    def __hash__(self) -> int:
        return hash(self._reason)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Unsettled) and self._reason == other._reason


_LAZY: Final = frozenset([Thunk, Unsettled])


def forced(value: Value) -> Value:
    return value.force() if isinstance(value, Thunk) else value


def settled(values: Values) -> Values:
    """The values as part of a state: evaluated, so that equal states are recognised."""
    for value in values:
        if type(value) is Thunk:
            return tuple([settle(each) if type(each) is Thunk else each for each in values])
    return values


def settle(thunk: Thunk) -> Value:
    try:
        return thunk.force()
    except FAILURES as error:
        return Unsettled(thunk, error)


class Sequence:
    """`items[start:]`, then the sequence `rest`. Items may be thunks; only `<>` has none."""

    __slots__ = ("_hash", "items", "rest", "start")

    def __init__(self, items: Values, rest: Thunk | None = None, start: int = 0) -> None:
        self.items, self.rest, self.start = items, rest, start
        self._hash: int | None = None

    def tail(self) -> Sequence:
        if self.start + 1 < len(self.items):
            return Sequence(self.items, self.rest, self.start + 1)
        return self.rest.force() if self.rest else EMPTY

    def then(self, other: Thunk) -> Value:
        """`self ^ other`, which does not look at `other` before it is reached."""
        if not self.items:
            return other.force()
        if not self.rest:
            return Sequence(self.items, other, self.start)
        return Sequence(self.items, Thunk(_appended, (self.rest, other)), self.start)

    def joined(self, other: Sequence) -> Value:
        """`self ^ other`. Short sequences stay in one piece, which is faster to use."""
        if not self.items:
            return other
        if self.rest or other.rest or len(self.items) + len(other.items) > _JOINED_MAX:
            return self.then(Thunk(forced, other))
        return Sequence(self.items[self.start :] + other.items[other.start :])

    @property
    def is_hashed(self) -> bool:
        """Whether it is short, and all its items have been evaluated and hashed."""
        return self._hash is not None and not self.rest and len(self.items) < _PIECE

    def whole(self) -> Values:
        """All items, from now on in one piece. Raises UnlistableError."""
        if self.rest or self.start:
            items: list[Value] = []
            for piece in self._pieces():
                items += piece
                check_size(len(items), "the sequence")
            self.items, self.rest, self.start = tuple(items), None, 0
        return self.items

    def _pieces(self) -> Iterator[Values]:
        piece = self
        while rest := piece.rest:
            yield piece.items[piece.start :]
            piece = rest.force()
        yield piece.items[piece.start :]

    def __iter__(self) -> Iterator[Value]:
        n_items = 0
        for piece in self._pieces():
            check_size(n_items := n_items + len(piece), "the sequence")
            yield from map(forced, piece)

    def __hash__(self) -> int:
        if self._hash is None:
            first = self.items[self.start : self.start + _PIECE]
            if self.rest or not _LAZY.isdisjoint(map(type, first)):
                first = tuple(islice(self, _PIECE))
            self._hash = hash(first)
            if len(first) < _PIECE:
                self.items, self.rest, self.start = first, None, 0
        return self._hash

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Sequence):
            return NotImplemented
        if self.rest is not other.rest:
            return all(mine == theirs for mine, theirs in zip_longest(self, other))
        mine, theirs = self.items[self.start :], other.items[other.start :]
        return (self._hash is None or len(mine) == len(theirs)) and mine == theirs


EMPTY: Final = Sequence(())


def _appended(parts: tuple[Thunk, Thunk]) -> Value:
    """Regroups `(a ^ b) ^ c` as `a ^ (b ^ c)`, so that appending n times costs O(n)."""
    first, second = parts
    while first.value is None and first.code is _appended:
        first, middle = first.environment
        second = Thunk(_appended, (middle, second))
    return first.force().then(second)


def counted(numbers: range) -> Sequence:
    rest = numbers[_PIECE:]
    return Sequence(tuple(numbers[:_PIECE]), Thunk(counted, rest) if rest else None)


def streamed(source: Callable[[], Iterable[Value]]) -> Sequence:
    """The items of an iterator, each drawn when it is needed."""
    idle: list[Iterator[Value]] = []  # an iterator that raises is lost, and another is started

    def after(n_drawn: int) -> Sequence:
        items = idle.pop() if idle else islice(source(), n_drawn, None)
        if (item := next(items, None)) is None:
            return EMPTY
        found = Sequence((item,), Thunk(after, n_drawn + 1))
        idle.append(items)
        return found

    return after(0)
