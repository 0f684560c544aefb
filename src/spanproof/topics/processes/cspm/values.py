"""The values of CSPm, their order, and how they are written.

An integer is an `int`, a character a `str`, a process a `Term`, a set a `frozenset` or
`Described`. A dotted value is a plain `tuple` of two atoms or more, never nested.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from itertools import count, islice
from typing import Final, TypeAlias, TypeVar

from spanproof.findings.printable import printable
from spanproof.topics.processes.csp.events import Relation
from spanproof.topics.processes.csp.terms import Call, Constant, Term
from spanproof.topics.processes.cspm.laziness import (
    FAILURES,
    Sequence,
    Thunk,
    Value,
    Values,
    forced,
    settled,
)
from spanproof.topics.processes.cspm.limits import (
    ELEMENTS_MAX,
    EvaluationError,
    UnlistableError,
    check_size,
)

T = TypeVar("T")
_RANKS: Final = count()


class Symbol:
    """A constructor, a channel or a truth value. `fields` gives the set of each declared field."""

    __slots__ = ("fields", "is_channel", "name", "rank")

    def __init__(self, name: str, *, is_channel: bool = False) -> None:
        self.name, self.is_channel, self.rank = name, is_channel, next(_RANKS)
        self.fields: Thunk | None = None

    def __repr__(self) -> str:
        return self.name


FALSE: Final = Symbol("false")  # not Python's, which equal 0 and 1
TRUE: Final = Symbol("true")


class Tuple:
    """Its items may be thunks. Hashed once: shared parts would cost exponential time."""

    __slots__ = ("hashed", "items")

    def __init__(self, items: Values) -> None:
        self.items, self.hashed = items, 0

    def __hash__(self) -> int:
        if not self.hashed:
            self.items = tuple([x.force() if type(x) is Thunk else x for x in self.items])
            self.hashed = hash(self.items)
        return self.hashed

    def __eq__(self, other: object) -> bool:
        return self.items == other.items if isinstance(other, Tuple) else NotImplemented


class Map(dict[Value, Value]):
    """Never changed once it is made."""

    hashed = 0

    def __hash__(self) -> int:  # type: ignore[override] # dict declares itself unhashable
        self.hashed = self.hashed or hash(frozenset(self.items()))
        return self.hashed


class Function:
    """`apply(arguments)`. In a state, it is identified by its `origin` and what it `holds`.

    If it `settles` its arguments, the caller does that: they are about to be part of a state.
    """

    __slots__ = ("_holds", "_identity", "_origin", "apply", "arity", "name", "settles")

    def __init__(
        self,
        name: str,
        arity: int,
        apply: Callable[[Values], Value],
        origin: object,
        holds: Values = (),
    ) -> None:
        self.name, self.arity, self.apply, self.settles = name, arity, apply, False
        self._origin, self._holds = origin, holds
        self._identity: Values | None = None  # empty while it is being found

    def identity(self) -> Values:
        """A function that holds itself equals no other."""
        if self._identity is None:
            self._identity = ()
            try:
                hash(found := (self._origin, settled(self._holds)))
                self._identity = self._identity or found
            finally:
                self._identity = self._identity or None
        self._identity = self._identity or (next(_RANKS),)
        return self._identity

    def __hash__(self) -> int:
        return hash(self.identity())

    def __eq__(self, other: object) -> bool:
        return (
            self.identity() == other.identity() if isinstance(other, Function) else NotImplemented
        )


class Described:
    """The set `operator(parts)`, known by a test for its members and listed only if needed.

    `members` raises UnlistableError, or is None, for an infinite set. Two of those are equal
    if they are described alike.
    """

    def __init__(
        self,
        operator: str,
        parts: Values,
        contains: Callable[[Value], bool],
        members: Callable[[], Iterable[Value]] | None = None,
    ) -> None:
        self.operator, self.parts = operator, parts
        self._contains, self._members = contains, members
        self._listed: frozenset[Value] | None = None

    def listed(self) -> frozenset[Value] | None:
        """None if the set is infinite or too large; one that is made from itself is infinite."""
        if members := self._members:
            self._members = None
            try:
                found = list(islice(members(), ELEMENTS_MAX + 1))
                check_size(len(found), "the set")
                self._listed = frozenset(found)
            except UnlistableError:
                pass
            except BaseException:
                self._members = members
                raise
        return self._listed

    @property
    def is_listed(self) -> bool:
        """Whether `listed` has nothing more to do."""
        return self._members is None

    def __contains__(self, value: Value) -> bool:
        return self._contains(value)

    def _identity(self) -> object:
        return (self.operator, self.parts) if self.listed() is None else self._listed

    def __hash__(self) -> int:
        return hash(self._identity())

    def __eq__(self, other: object) -> bool:
        return self._identity() == (other._identity() if isinstance(other, Described) else other)


Set: TypeAlias = frozenset[Value] | Described
SET: Final = (frozenset, Described)
_KINDS: Final[dict[type, str]] = {
    int: "an integer", str: "a character", Tuple: "a tuple", Sequence: "a sequence", Map: "a map",
    frozenset: "a set", Described: "a set", Function: "a function", Term: "a process",
}  # fmt: skip
DOTTED: Final = "an event or a dotted value"


def kind(value: Value) -> str:
    if value is TRUE or value is FALSE:
        return "a boolean"
    return next((name for each, name in _KINDS.items() if isinstance(value, each)), DOTTED)


def mismatch(wanted: str, value: Value) -> EvaluationError:
    hint = f"that is {kind(value)}; check the operands and their parentheses"
    if type(value) is tuple and wanted == "a boolean":
        hint = "the dot binds less tightly than a comparison: write x == (c.1)"
    elif kind(value) == DOTTED and wanted == "a process":
        hint = f"write {brief(value)} -> STOP, or name the process that follows"
    elif kind(value) == DOTTED and wanted == "a set":
        hint = f"write {{| {brief(value)} |}} for all values that start with it"
    return EvaluationError(f"expected {wanted}, found {brief(value)}", hint)


def expect(wanted: type[T], value: Value) -> T:
    if not isinstance(value, wanted):
        raise mismatch(_KINDS[wanted], value)
    return value


def pair(value: Value) -> tuple[Value, Value]:
    if not isinstance(value, Tuple) or len(value.items) != 2:
        raise mismatch("a pair", value)
    return forced(value.items[0]), forced(value.items[1])


def atoms(value: Value) -> Values:
    return value if type(value) is tuple else (value,)


def dotted(parts: Values) -> Value:
    return parts[0] if len(parts) == 1 else parts


@lru_cache(maxsize=1024)
def in_order(members: frozenset[Value]) -> Values:
    """Numbers by size, symbols as declared, all else lexicographically: never by hash."""
    return tuple(sorted(members, key=None if set(map(type, members)) == {int} else rank))


def rank(value: Value) -> Values:
    if type(value) is Thunk:
        value = value.force()
    return tuple(map(_rank_of_atom, value)) if type(value) is tuple else (_rank_of_atom(value),)


def _rank_of_atom(atom: Value) -> Values:
    if type(atom) is Symbol:
        return "Symbol", atom.rank
    if type(atom) is int:
        return "int", atom
    parts: Iterable[Value]
    match atom:
        case Tuple():
            parts = atom.items
        case int() | str():
            return type(atom).__name__, atom
        case Described() if (members := atom.listed()) is not None:
            return _rank_of_atom(members)
        case Described():
            parts = atom.operator, *atom.parts
        case frozenset():
            parts = in_order(atom)
        case Map():
            parts = in_order(frozenset(atom.items()))
        case tuple() | Sequence():
            parts = atom
        case Function():
            parts = atom.name, *atom.identity()
        case Call():
            return "Call", rank(atom.place and atom.place.offset), rank(atom.key)
        case Term():
            parts = [getattr(atom, name) for name in getattr(atom, "__match_args__", ())]
        case _:
            parts = in_order(atom.pairs) if isinstance(atom, Relation) else ()
    return type(atom).__name__, *map(rank, parts)


def show(value: Value) -> str:
    """The value as CSPm writes it. Raises UnlistableError."""
    if type(value) is int:
        return str(value)
    words = list(islice(_words(value), 2 * ELEMENTS_MAX + 2))
    check_size(len(words) // 2, "the value")
    return "".join(words)


def brief(value: Value) -> str:
    """The start of `show` for a message, as far as it can be evaluated."""
    words: list[str] = []
    try:
        words.extend(islice(_words(value), 100))
    except FAILURES:
        words.append("…")
    return printable("".join(words), 80)


class _Word(str):
    """Text, as opposed to a character that is still to be written."""

    __slots__ = ()


def _words(value: Value) -> Iterator[str]:
    pending = [iter([value])]
    while pending:
        part = forced(next(pending[-1], None))
        if part is None:
            pending.pop()
        elif isinstance(part, _Word | int | Symbol):
            yield str(part)
        else:
            pending.append(iter(_layout(part)))


def _layout(value: Value) -> Iterable[Value]:
    match value:
        case str():
            return _listing("'", [_escaped(value, "'")], "'")
        case Sequence() if isinstance(next(iter(value), None), str):
            return _listing('"', (_escaped(expect(str, c), '"') for c in value), '"', "")
        case Sequence():
            return _listing("<", value, ">")
        case Tuple(items=items):
            return _listing("(", items, ")")
        case tuple():
            return _listing("", value, "", ".")
        case frozenset():
            return _listing("{", in_order(value), "}")
        case Map():
            entries = (
                _listing("", (key, value[key]), "", " => ") for key in sorted(value, key=rank)
            )
            return _listing("(| ", entries, " |)" if value else "|)")
        case Described() if value.listed() is not None:
            return [value.listed()]
        case Described(operator=".", parts=parts):
            return [parts]
        case Described(operator=operator, parts=parts):
            return _listing(f"{operator}(", parts, ")") if parts else [_Word(operator)]
        case Function(name=name) | Constant(name=name):
            return [_Word(name)]
        case Call() if value.name:
            return [_Word(value.name())]
    return [_Word("(a process)")] if isinstance(value, Term) else value


def _listing(
    opening: str, items: Iterable[Value], closing: str, gap: str = ", "
) -> Iterator[Value]:
    yield _Word(opening)
    for index, item in enumerate(items):
        if index:
            yield _Word(gap)
        yield item
    yield _Word(closing)


def _escaped(character: str, quote: str) -> _Word:
    escapes = {"\n": "\\n", "\r": "\\r", "\t": "\\t", "\\": "\\\\", quote: "\\" + quote}
    return _Word(escapes.get(character, character))
