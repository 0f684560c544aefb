"""Expressions, compiled to closures from an environment to a value (Feeley and Lapalme 1987).

Compiling is also the static check: it raises ModelError for an undefined name, a call with the
wrong number of arguments, and a process where a value is needed, even in unused code.
"""

from __future__ import annotations

import itertools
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
from spanproof.topics.processes.cspm.library import length
from spanproof.topics.processes.cspm.limits import (
    INTEGER_MAX,
    EvaluationError,
)
from spanproof.topics.processes.cspm.memo import memoised
from spanproof.topics.processes.cspm.operators import binary, branch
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
        return lambda _: binding.value.value or binding.value.force()
    index = scope.index(node.name, binding)

    def local(environment: Values) -> Value:
        value = environment[index]
        return (value.value or value.force()) if isinstance(value, Thunk) else value

    return local


def _operation(node: Operation, scope: Scope) -> Code:
    at, name, operands = node
    match name:
        case "call":
            return _call(node, scope)
        case "if":
            return branch(operands[0].at, *map(scope.code, operands))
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
            return _concatenation(operands[0], operands[1], scope)
        case "..":
            return placed(at, _range, together(map(scope.code, operands)))
    if name in _UNARY:
        return scope.converted(operands[0], _UNARY[name])
    return binary(node, scope)


def _concatenation(left: Node, right: Node, scope: Scope) -> Code:
    """The right side is evaluated when it is reached, unless that is no work."""
    one, code = scope.converted(left, _as_sequence), scope.code(right)
    ready, other = scope.lazy(right, code), placed(right.at, _as_sequence, code)

    def run(environment: Values) -> Value:
        first, second = one(environment), ready(environment)
        if type(second) is Sequence:
            return first.joined(second)
        return first.then(Thunk(other, environment))

    return run


def _range(ends: Values) -> range:
    return range(expect(int, ends[0]), (expect(int, ends[1]) if ends[1:] else INTEGER_MAX) + 1)


def _wrong_arity(name: str, arity: int, n_given: int) -> EvaluationError:
    return EvaluationError(
        f"{name} takes {plural(arity, 'argument')}, not {n_given}",
        "check the call against the definition",
    )


def _call(node: Operation, scope: Scope) -> Code:
    callee, *given = node.operands
    at, n_given = node.at, len(given)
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
        if binding.strict:
            return _built_in(at, binding.strict, together(map(scope.code, given)))
    code, codes = scope.code(callee), [scope.code(each) for each in given]
    lazy, settled = (together(map(how, given, codes)) for how in (scope.lazy, scope.settled))

    is_global = isinstance(callee, Name) and scope.local(callee) is None
    known: Function | None = None

    def find(environment: Values) -> Function:
        nonlocal known
        function = code(environment)
        if type(function) is not Function:
            raise mismatch("a function", function).at(at)
        if function.arity != n_given:
            raise _wrong_arity(function.name, function.arity, n_given).at(at)
        known = function if is_global else None
        return function

    def run(environment: Values) -> Value:
        function = known or find(environment)
        try:
            return function.apply(settled(environment) if function.settles else lazy(environment))
        except EvaluationError as error:
            raise error.at(at) from None

    return run


def _built_in(at: Token, function: Callable[..., Value], arguments: Code) -> Code:
    def run(environment: Values) -> Value:
        try:
            result = function(*arguments(environment))
        except EvaluationError as error:
            raise error.at(at) from None
        return (TRUE if result else FALSE) if type(result) is bool else result

    return run


def _shared(node: Collection, scope: Scope) -> Code:
    """A collection is evaluated once if it mentions no local variable.

    A set that takes more than listing its items is evaluated once for equal variables.
    """
    closure = scope.closure()
    code, capture = _collection(node, closure), closure.capture()
    if closure.is_closed:
        once = Thunk(code)
        return lambda _: once.value or once.force()
    if node.bracket == "{|" or (node.bracket == "{" and (node.statements or node.has_range)):
        code = memoised(code, lambda found: len(found) if type(found) is frozenset else 0)
    return lambda environment: code(capture(environment))


def _collection(node: Collection, scope: Scope) -> Code:
    at, bracket, items, statements = node
    is_range = node.has_range
    if bracket == "{" and not statements and not is_range:
        return placed(at, frozenset, together(map(scope.code, items)))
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
