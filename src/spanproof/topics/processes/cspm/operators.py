"""Arithmetic, comparisons and conditions, compiled with a short path for integers."""

from __future__ import annotations

import operator
from collections.abc import Callable
from typing import Final

from spanproof.topics.processes.cspm.laziness import Code, Value, Values
from spanproof.topics.processes.cspm.library import at_most, equal
from spanproof.topics.processes.cspm.limits import INTEGER_MAX, EvaluationError
from spanproof.topics.processes.cspm.scopes import Scope
from spanproof.topics.processes.cspm.syntax import Literal, Operation
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import FALSE, TRUE, mismatch

_ARITHMETIC: Final[dict[str, Callable[[int, int], int]]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": operator.floordiv,
    "%": operator.mod,
}
_COMPARISONS: Final[
    dict[str, tuple[Callable[[Value, Value], bool], ...]]
] = {  # integers, any values
    "==": (operator.eq, equal),
    "!=": (operator.ne, lambda a, b: not equal(a, b)),
    "<=": (operator.le, at_most),
    ">=": (operator.ge, lambda a, b: at_most(b, a)),
    "<": (operator.lt, lambda a, b: at_most(a, b) and a != b),
    ">": (operator.gt, lambda a, b: at_most(b, a) and a != b),
}


def branch(at: Token, condition: Code, one: Code, other: Code) -> Code:
    """`if condition then one else other`, where the condition is written at `at`."""

    def run(environment: Values) -> Value:
        try:
            if (value := condition(environment)) is not TRUE and value is not FALSE:
                raise mismatch("a boolean", value)
        except EvaluationError as error:
            raise error.at(at) from None
        return one(environment) if value is TRUE else other(environment)

    return run


def binary(node: Operation, scope: Scope) -> Code:
    """Arithmetic or a comparison. A variable and a literal, as in `n + 1`, take one call."""
    at, _, (left, right) = node
    is_arithmetic = at.kind in _ARITHMETIC
    general = (_arithmetic if is_arithmetic else _comparison)(
        at, scope.code(left), scope.code(right)
    )
    index, other = scope.local(left), right.value if isinstance(right, Literal) else None
    if index is None or type(other) is not int or (is_arithmetic and not other):
        return general
    calculate = _ARITHMETIC[at.kind] if is_arithmetic else _COMPARISONS[at.kind][0]

    def calculated(environment: Values) -> Value:
        if type(one := environment[index]) is int and abs(n := calculate(one, other)) < INTEGER_MAX:
            return n
        return general(environment)

    def compared(environment: Values) -> Value:
        if type(one := environment[index]) is int:
            return TRUE if calculate(one, other) else FALSE
        return general(environment)

    return calculated if is_arithmetic else compared


def _arithmetic(at: Token, left: Code, right: Code) -> Code:
    calculate = _ARITHMETIC[at.kind]

    def run(environment: Values) -> int:
        one, other = left(environment), right(environment)
        if type(one) is not int or type(other) is not int:
            raise mismatch("an integer", other if type(one) is int else one).at(at)
        try:
            result = calculate(one, other)
        except ZeroDivisionError:
            raise at.error("division by zero", "check that the divisor is not 0") from None
        if abs(result) > INTEGER_MAX:
            raise at.error(
                "integer overflow: the result needs more than 64 bits", "keep numbers small with %"
            )
        return result

    return run


def _comparison(at: Token, left: Code, right: Code) -> Code:
    of_integers, of_values = _COMPARISONS[at.kind]

    def run(environment: Values) -> Value:
        one, other = left(environment), right(environment)
        compare = of_integers if type(one) is type(other) is int else of_values
        try:
            return TRUE if compare(one, other) else FALSE
        except EvaluationError as error:
            raise error.at(at) from None

    return run
