"""Remembering what an expression gave for the values of its free variables."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeVar

from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.cspm.laziness import Sequence, Thunk, Value, Values, forced
from spanproof.topics.processes.cspm.limits import Meter
from spanproof.topics.processes.cspm.values import Described, Map, Symbol, Tuple

T = TypeVar("T")

_WEIGHT_MAX: Final = 1 << 18  # of the results that one expression keeps
_ENTRY_WEIGHT: Final = 8
_FAILURES_MAX: Final = 8  # attempts to evaluate the variables, for one expression
_SIMPLE: Final = frozenset([int, str, Symbol, frozenset])


def memoised(
    compute: Callable[[Values], T], weight: Callable[[T], int], meter: Meter | None = None
) -> Callable[[Values], T]:
    """Computes once for equal variables, as far as their values are known.

    Looking up evaluates nothing, so it can raise no error. With a `meter`, it also attempts to
    evaluate the variables.
    """
    known: dict[Values, T] = {}
    total = n_failures = 0

    def run(free: Values) -> T:
        nonlocal total, n_failures
        key = free if _SIMPLE.issuperset(map(type, free)) else _known(free)
        if key is None and meter and n_failures < _FAILURES_MAX:
            key = meter.attempt(_evaluated, free)
            n_failures += key is None
        if key is None:
            return compute(free)
        if (found := known.get(key)) is None:
            found = compute(free)
            if total > _WEIGHT_MAX:
                known.clear()
                total = 0
            known[key] = found
            total += _ENTRY_WEIGHT + weight(found)
        return found

    return run


def _known(free: Values) -> Values | None:
    values = tuple([each.value if type(each) is Thunk else each for each in free])
    return values if all(map(_is_hashed, values)) else None


def _evaluated(free: Values) -> Values | None:
    values = tuple(map(forced, free))
    if any(isinstance(each, Described) and not each.is_listed for each in values):
        return None
    hash(values)
    return None if any(type(each) is Sequence and each.rest for each in values) else values


def _is_hashed(value: Value) -> bool:
    """Whether hashing and comparing the value would evaluate nothing."""
    kind = type(value)
    if kind is tuple:
        return all(map(_is_hashed, value))
    if kind is Tuple or kind is Map:
        return bool(value.hashed)
    if kind is Sequence:
        return bool(value.is_hashed)
    return kind in _SIMPLE or isinstance(value, Term)
