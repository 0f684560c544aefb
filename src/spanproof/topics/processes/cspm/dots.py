"""Dotted values against the fields that their channels and constructors declare.

Everything rests on `missing`: the sets whose product completes a list of atoms. It lists no
type that it need not, so events of a channel over `Int` or a recursive datatype are cheap.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from functools import lru_cache
from typing import Final

from spanproof.topics.processes.cspm import sets
from spanproof.topics.processes.cspm.laziness import Thunk, Value, Values, forced
from spanproof.topics.processes.cspm.limits import CycleError, EvaluationError, check_size
from spanproof.topics.processes.cspm.values import (
    SET,
    Described,
    Set,
    Symbol,
    Tuple,
    atoms,
    brief,
    dotted,
    in_order,
    mismatch,
)

_REMEMBERED: Final = 1 << 16
_SHORT: Final = 1000  # atoms


def fields(atom: Value) -> tuple[Set, ...]:
    return atom.fields.force() if type(atom) is Symbol and atom.fields else ()


def end_of(parts: Values, start: int = 0, n_values: int = 1) -> int:
    """The index after so many complete values; beyond the length if there are fewer."""
    while n_values and start < len(parts):
        atom = parts[start]
        n_values += arity(atom) - 1 if type(atom) is Symbol and atom.fields else -1
        start += 1
    return start + n_values


def are_complete(parts: Values) -> bool:
    """Whether each atom is a complete value by itself."""
    for atom in parts:  # noqa: SIM110  a generator would double the cost
        if type(atom) is Symbol and atom.fields:
            return False
    return True


@lru_cache(maxsize=1024)
def arity(symbol: Value) -> int:
    """How many complete values follow an atom."""
    return sum(map(width, fields(symbol)))


def split(parts: Values) -> Iterator[Values]:
    """The complete values of a list; the last may be incomplete."""
    start = 0
    while start < len(parts):
        yield parts[start : (start := end_of(parts, start))]


def width(field: Set) -> int:
    """How many complete values each member of a field's set consists of."""
    if isinstance(field, frozenset):
        return _listed_width(field) if field else 1
    if field.operator in {"union", "inter", "diff"}:
        return max(map(width, field.parts))
    return sum(map(width, field.parts)) if field.operator == "." else 1


@lru_cache(maxsize=1024)
def _listed_width(field: frozenset[Value]) -> int:
    return len(list(split(min(map(atoms, in_order(field)), key=len))))


@lru_cache(maxsize=_REMEMBERED)
def missing(parts: Values) -> tuple[Set, ...] | None:
    """The fields still to come after a symbol and some atoms; None if those are not allowed."""
    return _after(fields(parts[0]), parts[1:])


def _after(wanted: tuple[Set, ...], given: Values) -> tuple[Set, ...] | None:
    for index, field in enumerate(wanted):
        if not given:
            return wanted[index:]
        if (end := end_of(given, 0, width(field))) > len(given):
            rest = _rest_of(field, given)
            return None if rest is None else rest + wanted[index + 1 :]
        if (given[0] if end == 1 else given[:end]) not in field:
            return None
        given = given[end:]
    return None if given else ()


def _rest_of(field: Set, begun: Values) -> tuple[Set, ...] | None:
    if isinstance(field, Described) and field.operator == ".":
        return _after(field.parts, begun)
    if isinstance(field, Datatype):
        return missing(begun) if begun[0] in field.symbols else None
    if isinstance(field, Subtype) and (restricted := field.fields(begun[0])):
        return _after(restricted, begun[1:])
    if (members := sets.finite(field)) is None:
        rests = missing(begun) or None
        return rests and (sets.intersection(product(rests), _suffixes(field, begun)),)
    n = len(begun)
    found = frozenset(
        dotted(each[n:]) for each in map(atoms, members) if each[:n] == begun and each[n:]
    )
    return (found,) if found else None


def _suffixes(field: Set, begun: Values) -> Set:
    return Described(
        "extensions", (dotted(begun), field), lambda rest: begun + atoms(rest) in field
    )


def checked(parts: Values) -> tuple[Set, ...]:
    """As `missing`, but raises EvaluationError."""
    if (rest := missing(parts)) is not None:
        return rest
    if (end := end_of(parts)) < len(parts) and missing(parts[:end]) is not None:
        raise surplus(parts[:end])
    raise EvaluationError(
        f"{brief(parts)} is outside the type of {parts[0]}", declaration(parts[0])
    )


def surplus(parts: Values) -> EvaluationError:
    return EvaluationError(
        f"{brief(parts)} is complete, but another field follows it", declaration(parts[0])
    )


def declaration(symbol: Symbol) -> str:
    """A hint that says what may follow the symbol."""
    takes = ".".join(
        field.operator if isinstance(field, Datatype) else brief(field) for field in fields(symbol)
    )
    return f"check the declaration: {symbol} takes {takes or 'no fields'}"


def join(operands: Values) -> Value:
    """`a.b.c`: the product of sets, or else all atoms, checked against their types."""
    if isinstance(operands[0], SET) and all(isinstance(each, SET) for each in operands):
        return product(operands)
    parts: Values = ()
    for each in operands:
        parts += each if type(each) is tuple else (each,)
    if len(parts) < _SHORT and are_complete(parts):
        return parts
    try:
        if type(parts[0]) is not Symbol or missing(parts) is None:
            check_size(len(parts), "the dotted value")
            for value in split(parts):
                if len(value) > 1:
                    checked(value)
    except CycleError:
        pass  # the value helps to define the type that it would be checked against
    return parts


def product(factors: tuple[Set, ...]) -> Set:
    if len(factors) == 1:
        return factors[0]
    return Described(
        ".",
        factors,
        lambda value: _after(factors, atoms(value)) == (),
        lambda: completions((), factors),
    )


def completions(begun: Values, rest: tuple[Set, ...]) -> Iterator[Value]:
    return (dotted(sum(map(atoms, row), begun)) for row in sets.combinations(rest))


def _begun(value: Value) -> Values:
    if type(atoms(value)[0]) is not Symbol:
        raise mismatch("a channel or a constructor", value)
    return atoms(value)


@lru_cache(maxsize=_REMEMBERED)
def productions(value: Value) -> Set:
    """`{| value |}`."""
    begun = _begun(value)
    rest = checked(begun)
    return Described(
        "productions",
        (value,),
        lambda other: atoms(other)[: len(begun)] == begun and missing(atoms(other)) == (),
        lambda: completions(begun, rest),
    )


def extensions(value: Value) -> Set:
    """What completes the value. After a constructor, that must be a product of fields."""
    begun = _begun(value)
    rest = checked(begun)
    for field in () if begun[0].is_channel else rest:
        if isinstance(field, frozenset) and width(field) == 1:
            tags = {each[0] for each in field if type(each) is tuple}
            if sum(not sets.is_subset(productions(tag), field) for tag in tags) > 1:
                raise _not_rectangular(field)
    return product(rest) if rest else frozenset()


class Datatype(Described):
    """All complete values that start with one of the symbols."""

    def __init__(self, name: str, symbols: dict[Symbol, None]) -> None:
        self.symbols = symbols
        super().__init__(
            name,
            (),
            lambda value: atoms(value)[0] in symbols and missing(atoms(value)) == (),
            lambda: (each for symbol in symbols for each in completions((symbol,), fields(symbol))),
        )


def alternative(symbol: Symbol, restricted: tuple[Set, ...]) -> Set:
    """`C.S` in a subtype; the fields that it leaves out are whole."""
    n_values = sum(map(width, restricted))

    def contains(value: Value) -> bool:
        parts = atoms(value)
        return (
            value in productions(symbol)
            and _after(restricted, parts[1 : end_of(parts, 1, n_values)]) == ()
        )

    def members() -> frozenset[Value]:
        return sets.listed(sets.union_of(map(productions, completions((symbol,), restricted))))

    return Described("productions", ((symbol, *restricted),), contains, members)


class Subtype(Described):
    """The union of some `alternative`s, which may mention the subtype itself."""

    def __init__(self, name: str, alternatives: Thunk) -> None:
        self._alternatives = alternatives
        super().__init__(
            name,
            (),
            lambda value: any(value in each for each in alternatives.force()),
            lambda: (value for each in alternatives.force() for value in sets.listed(each)),
        )

    def fields(self, symbol: Value) -> tuple[Set, ...] | None:
        """Those of a constructor, if one alternative alone names it and gives them all."""
        written = [each.parts[0] for each in self._alternatives.force()]
        found = [each[1:] for each in written if each[0] is symbol]
        return found[0] if len(found) == 1 and sum(map(width, found[0])) == arity(symbol) else None


def as_type(value: Value) -> Set:
    """The set that a value stands for in a declaration: tuples and dots of sets are products."""
    if isinstance(value, Tuple):
        return sets.tuples(tuple(as_type(forced(item)) for item in value.items))
    return product(tuple(map(as_type, value))) if type(value) is tuple else sets.checked(value)


def rectangular(value: Value) -> Set:
    """As `as_type`, for the field of a constructor: several values in it must vary freely."""
    field = as_type(value)
    if isinstance(field, frozenset) and width(field) > 1:
        columns = zip(*(split(atoms(member)) for member in field), strict=False)
        if math.prod(len(set(column)) for column in columns) != len(field):
            raise _not_rectangular(field)
    return field


def _not_rectangular(field: Set) -> EvaluationError:
    return EvaluationError(
        f"the field {brief(field)} is not rectangular (not a full product of sets)",
        "declare a product of whole fields, such as {0..1}.Bool",
    )
