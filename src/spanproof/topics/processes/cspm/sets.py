"""Operations on sets, finite or not. Each raises EvaluationError for a value that is no set."""

from __future__ import annotations

import itertools
import math
import operator
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from functools import reduce
from typing import Final

from spanproof.topics.processes.cspm.laziness import EMPTY, Sequence, Value, Values, forced
from spanproof.topics.processes.cspm.limits import (
    ELEMENTS_MAX,
    INTEGER_MAX,
    EvaluationError,
    UnlistableError,
    check_size,
)
from spanproof.topics.processes.cspm.values import (
    SET,
    Described,
    Map,
    Set,
    Tuple,
    brief,
    in_order,
    mismatch,
)

_LISTED_AT_ONCE: Final = 4096


class Integers(Described):
    """A union of ranges: membership begins at the first edge and changes at each further one."""

    def __init__(self, edges: list[int]) -> None:
        self.edges = edges
        self.ranges = list(map(range, edges[::2], edges[1::2]))
        self.size = sum(each.stop - each.start for each in self.ranges)
        names = list(map(_range_text, self.ranges))
        super().__init__(
            names[0] if len(names) == 1 else f"Union({{{', '.join(names)}}})",
            (),
            self.__contains__,
            (lambda: itertools.chain(*self.ranges)) if self.size <= ELEMENTS_MAX else None,
        )

    def __contains__(self, value: Value) -> bool:
        return type(value) is int and bisect_right(self.edges, value) % 2 == 1


def _range_text(numbers: range) -> str:
    if numbers.stop <= INTEGER_MAX:
        return f"{{{numbers.start}..{numbers.stop - 1}}}"
    return "Int" if numbers.start == -INTEGER_MAX else f"{{{numbers.start}..}}"


INT: Final = Integers([-INTEGER_MAX, INTEGER_MAX + 1])


def of_range(numbers: range) -> Set:
    return (
        Integers([numbers.start, numbers.stop]) if numbers[_LISTED_AT_ONCE:] else frozenset(numbers)
    )


def checked(value: Value) -> Set:
    if not isinstance(value, SET):
        raise mismatch("a set", value)
    return value


def finite(value: Value) -> frozenset[Value] | None:
    """The members, if they can be listed."""
    if type(value) is frozenset:
        return value
    found = checked(value)
    return found.listed() if isinstance(found, Described) else found


def listed(value: Value) -> frozenset[Value]:
    if (found := finite(value)) is None:
        raise UnlistableError(
            f"{brief(value)} is infinite, or has more than {ELEMENTS_MAX:,} members",
            "use a finite set such as {0..9}; restrict an input with c?x:{0..9}",
        )
    return found


def members(value: Value) -> Values:
    return in_order(value if type(value) is frozenset else listed(value))


def cardinality(value: Value) -> int:
    if isinstance(value, Integers) and value.size < INTEGER_MAX // 2:
        return value.size
    return len(listed(value))


def is_empty(value: Value) -> bool:
    """Raises UnlistableError where the description does not say."""
    if isinstance(value, Described) and value.operator == "union":
        return all(map(is_empty, value.parts))
    if isinstance(value, Described) and value.operator in {"inter", "diff"}:
        return not listed(value)
    return finite(value) == frozenset()


def is_subset(small: Value, large: Value) -> bool:
    return small == large or is_empty(difference(small, large))


def union(one: Value, other: Value) -> Set:
    left, right = finite(one), finite(other)
    if left is None or right is None:
        return _combined("union", operator.or_, one, other)
    check_size(len(both := left | right), "the set")
    return both


def union_of(parts: Iterable[Value]) -> Set:
    found: set[Value] = set()
    infinite: list[Set] = []
    for part in parts:
        if (some := finite(part)) is None:
            infinite.append(part)
        else:
            found |= some
            check_size(len(found), "the set")
    return reduce(union, infinite if infinite and not found else [*infinite, frozenset(found)])


def intersection(one: Value, other: Value) -> Set:
    left, right = checked(one), checked(other)
    if isinstance(right, frozenset) or finite(left) is None:
        left, right = right, left
    if (few := finite(left)) is None:
        return _combined("inter", operator.and_, one, other)
    return frozenset(filter(right.__contains__, few))


def intersection_of(parts: Value) -> Value:
    if not listed(parts):
        raise EvaluationError("Inter needs at least one set", "test for the empty set first")
    return reduce(intersection, map(checked, members(parts)))


def difference(one: Value, other: Value) -> Set:
    if type(one) is frozenset is type(other):
        return one - other
    if (few := finite(one)) is None:
        return _combined("diff", operator.gt, one, checked(other))
    return frozenset(itertools.filterfalse(checked(other).__contains__, few))


def _combined(name: str, keeps: Callable[[bool, bool], bool], one: Set, other: Set) -> Set:
    """A Boolean combination with an infinite set; of integers, it has a canonical form."""

    def contains(value: Value) -> bool:
        return keeps(value in one, value in other)

    left, right = _edges(one), _edges(other)
    if left is None or right is None:
        return Described(name, (one, other), contains)
    return Integers([n for n in sorted({*left, *right}) if contains(n) != contains(n - 1)])


def _edges(numbers: Set) -> list[int] | None:
    if isinstance(numbers, Integers):
        return numbers.edges
    if (found := finite(numbers)) is None or any(type(n) is not int for n in found):
        return None
    return [*found, *(n + 1 for n in found)]


def combinations(factors: Iterable[Value]) -> Iterator[Values]:
    """Each way to take one member of every set, in order. Raises UnlistableError."""
    factors = list(factors)
    if any(finite(factor) == frozenset() for factor in factors):
        return iter(())
    check_size(math.prod(len(listed(factor)) for factor in factors), "the product")
    return itertools.product(*map(members, factors))


def tuples(factors: Values) -> Set:
    """What `(A, B)` means as a type."""

    def contains(value: Value) -> bool:
        return (
            isinstance(value, Tuple)
            and len(value.items) == len(factors)
            and all(map(operator.contains, factors, map(forced, value.items)))
        )

    return Described("", factors, contains, lambda: map(Tuple, combinations(factors)))


def subsets(base: Value) -> Set:
    def each() -> Iterator[Value]:
        check_size(1 << len(pool := listed(base)), "the power set")
        for size in range(len(pool) + 1):
            yield from map(frozenset, itertools.combinations(pool, size))

    return Described(
        "Set",
        (checked(base),),
        lambda value: isinstance(value, SET) and is_empty(difference(value, base)),
        each,
    )


def sequences(base: Value) -> Set:
    if isinstance(base, frozenset) and not base:
        return frozenset([EMPTY])
    return Described(
        "Seq",
        (checked(base),),
        lambda value: isinstance(value, Sequence) and all(item in base for item in value),
    )


def maps(keys: Value, images: Value) -> Set:
    """All partial functions."""

    def contains(value: Value) -> bool:
        return isinstance(value, Map) and all(k in keys and v in images for k, v in value.items())

    def each() -> Iterator[Value]:
        check_size((len(listed(images)) + 1) ** min(len(listed(keys)), 64), "the set of maps")
        for row in itertools.product([None, *listed(images)], repeat=len(listed(keys))):
            yield Map({k: v for k, v in zip(listed(keys), row, strict=True) if v is not None})

    return Described("Map", (checked(keys), checked(images)), contains, each)
