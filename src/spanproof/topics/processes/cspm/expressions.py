"""Expressions, compiled to closures from an environment to a value (Feeley and Lapalme 1987).

Compiling is also the static check: it raises ModelError for an undefined name, a call with the
wrong number of arguments, and a process where a value is needed, even in unused code.
"""

from __future__ import annotations

import itertools
import operator
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

from spanproof.findings.durations import plural
from spanproof.topics.processes.cspm import definitions, dots, processes, sets
from spanproof.topics.processes.cspm.laziness import (
    Code,
    Sequence,
    Thunk,
    Value,
    Values,
    counted,
    streamed,
)
from spanproof.topics.processes.cspm.library import at_most, equal, length
from spanproof.topics.processes.cspm.limits import (
    INTEGER_MAX,
    EvaluationError,
)
from spanproof.topics.processes.cspm.patterns import generator, truth
from spanproof.topics.processes.cspm.prefixes import prefix
from spanproof.topics.processes.cspm.scopes import Scope, placed, together
from spanproof.topics.processes.cspm.syntax import (
    Collection,
    Definition,
    Let,
    Literal,
    Name,
    Node,
    Operation,
    Prefix,
    Replicated,
    chain,
)
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import (
    FALSE,
    TRUE,
    Function,
    Map,
    Symbol,
    Tuple,
    expect,
    mismatch,
    pair,
)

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
_UNARY: Final[dict[str, Code]] = {
    "not": lambda value: FALSE if truth(value) else TRUE,
    "negate": lambda value: -expect(int, value),
    "#": length,
}
_as_sequence: Final = partial(expect, Sequence)


def compiled(node: Node, scope: Scope) -> Code:
    match node:
        case Name():
            return _variable(node, scope)
        case Literal(_, value):
            return lambda _: value
        case Operation() if node.operator in definitions.PROCESS_OPERATORS:
            return processes.operation(node, scope)
        case Operation():
            return _operation(node, scope)
        case Collection():
            return _shared(node, scope)
        case Let():
            return definitions.let(node, scope)
        case Definition():
            return definitions.anonymous(node, scope)
        case Prefix():
            return prefix(node, scope)
        case Replicated():
            return processes.replicated(node, scope)


def _variable(node: Name, scope: Scope) -> Code:
    binding = scope.binding(node)
    if not binding.height:
        if (known := binding.value) is not None and not isinstance(known, Thunk):
            return lambda _: known
        return lambda _: binding.value.force()
    index = scope.index(node.name, binding)

    def local(environment: Values) -> Value:
        value = environment[index]
        return value.force() if isinstance(value, Thunk) else value

    return local


def _operation(node: Operation, scope: Scope) -> Code:
    at, name, operands = node
    match name:
        case "call":
            return _call(node, scope)
        case "if":
            condition, (one, other) = (
                scope.converted(operands[0], truth),
                map(scope.code, operands[1:]),
            )
            return lambda environment: (
                one(environment) if condition(environment) else other(environment)
            )
        case "tuple":
            items = together(map(scope.lazy, operands))
            return lambda environment: Tuple(items(environment))
        case "map":
            entries = together(scope.converted(each, pair) for each in operands)
            return lambda environment: Map(entries(environment))
        case ".":
            parts = chain(node, ".")
            return placed(parts[0].at, dots.join, together(map(scope.code, parts)))
    if any(definitions.is_process(each, scope) for each in operands):
        raise at.error(
            f"{at} needs a value, not a process",
            "choose between processes with [] or |~|; compare them with assert P [FD= Q",
        )
    match name:
        case "and":
            one, other = (scope.converted(each, truth) for each in operands)
            return lambda environment: TRUE if one(environment) and other(environment) else FALSE
        case "or":
            one, other = (scope.converted(each, truth) for each in operands)
            return lambda environment: TRUE if one(environment) or other(environment) else FALSE
        case "^":
            one, other = (scope.converted(each, _as_sequence) for each in operands)
            return lambda environment: one(environment).then(Thunk(other, environment))
        case "..":
            return placed(at, _range, together(map(scope.code, operands)))
    if name in _UNARY:
        return scope.converted(operands[0], _UNARY[name])
    binary = _arithmetic if name in _ARITHMETIC else _comparison
    return binary(at, scope.code(operands[0]), scope.code(operands[1]))


def _range(ends: Values) -> range:
    return range(expect(int, ends[0]), (expect(int, ends[1]) if ends[1:] else INTEGER_MAX) + 1)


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


def _wrong_arity(name: str, arity: int, n_given: int) -> EvaluationError:
    return EvaluationError(
        f"{name} takes {plural(arity, 'argument')}, not {n_given}",
        "check the call against the definition",
    )


def _call(node: Operation, scope: Scope) -> Code:
    callee, *given = node.operands
    at, n_given, is_strict = node.at, len(given), False
    if isinstance(callee, Name):
        binding = scope.binding(callee)
        if binding.arities and binding.arities[0] != n_given:
            raise _wrong_arity(callee.name, binding.arities[0], n_given).at(at)
        if isinstance(binding.value, Symbol):
            raise at.error(
                f"{callee.name} is not a function", f"write its fields with dots: {callee.name}.x"
            )
        if definitions.is_process(callee, scope):
            raise at.error(f"the process {callee.name} takes no arguments", "remove them")
        is_strict = binding.at is None
    code, arguments = (
        scope.code(callee),
        together(map(scope.code if is_strict else scope.lazy, given)),
    )

    def run(environment: Values) -> Value:
        function = code(environment)
        if type(function) is not Function:
            raise mismatch("a function", function).at(at)
        if function.arity != n_given:
            raise _wrong_arity(function.name, function.arity, n_given).at(at)
        try:
            return function.apply(arguments(environment))
        except EvaluationError as error:
            raise error.at(at) from None

    return run


def _shared(node: Collection, scope: Scope) -> Code:
    """A collection that mentions no local variable is evaluated once."""
    closure = scope.closure()
    code, capture = _collection(node, closure), closure.capture()
    if closure.is_closed:
        once = Thunk(code)
        return lambda _: once.force()
    return lambda environment: code(capture(environment))


def _collection(node: Collection, scope: Scope) -> Code:
    at, bracket, items, statements = node
    is_range = any(isinstance(item, Operation) and item.operator == ".." for item in items)
    if bracket == "<" and not statements:
        return (
            scope.converted(items[0], counted)
            if is_range
            else placed(at, Sequence, together(map(scope.lazy, items)))
        )
    inner, environments = generator(
        statements, scope, _as_sequence if bracket == "<" else sets.members
    )
    row = inner.code(items[0]) if is_range and bracket == "<" else together(map(inner.code, items))

    def elements(environment: Values) -> Iterator[Value]:
        # No generator: an error passes n nested ones in time n², and items may recurse.
        return itertools.chain.from_iterable(map(row, environments(environment)))

    if bracket == "<":
        return lambda environment: streamed(partial(elements, environment))
    if is_range or bracket == "{|":
        as_set: Code = sets.of_range if is_range else dots.productions
        return placed(at, lambda found: sets.union_of(map(as_set, found)), elements)
    return placed(at, frozenset, elements)
