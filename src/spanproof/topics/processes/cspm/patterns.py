"""Patterns, compiled to matchers, and the generators of comprehensions that use them.

A matcher evaluates no more of a value than it must, and appends what the pattern's variables
stand for to a list, in the order of `variables`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TypeAlias

from spanproof.topics.processes.cspm import dots, sets
from spanproof.topics.processes.cspm.laziness import Code, Sequence, Thunk, Value, Values, forced
from spanproof.topics.processes.cspm.scopes import Scope
from spanproof.topics.processes.cspm.syntax import (
    Collection,
    Literal,
    Name,
    Node,
    Operation,
    Statement,
    chain,
)
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import (
    FALSE,
    SET,
    TRUE,
    Symbol,
    Tuple,
    atoms,
    dotted,
    mismatch,
)

Matcher: TypeAlias = Callable[[Value, list[Value]], bool]
Generator: TypeAlias = Callable[[Values], Iterable[Values]]


def constant(node: Node, scope: Scope) -> Value:
    """The value of a literal, a constructor or a channel; None for anything else."""
    if isinstance(node, Name):
        binding = scope.binding(node) if "::" in node.name else scope.find(node.name)
        return binding.value if binding and isinstance(binding.value, Symbol) else None
    return node.value if isinstance(node, Literal) else None


def is_variable(node: Node, scope: Scope) -> bool:
    return isinstance(node, Name) and node.name != "_" and constant(node, scope) is None


def variables(patterns: Iterable[Node], scope: Scope) -> list[Token]:
    found, left = [], [*patterns][::-1]
    while left:  # a list for each level would make a.b.c.… quadratic
        match node := left.pop():
            case Operation(operands=parts) | Collection(items=parts):
                left += reversed(parts)
            case _ if is_variable(node, scope):
                found.append(node.at)
    return found


def matcher(node: Node, scope: Scope) -> Matcher:
    match node:
        case Name(_, "_"):
            return lambda _value, _bound: True
        case Operation(_, "tuple", parts):
            items, size = each_of(parts, scope), len(parts)
            return lambda value, bound: (
                isinstance(found := value if type(value) is Tuple else forced(value), Tuple)
                and len(found.items) == size
                and items(found.items, bound)
            )
        case Operation(_, "@@", parts):
            both = each_of(parts, scope)
            return lambda value, bound: both((value, value), bound)
        case Operation(_, "."):
            return _dotted(chain(node, "."), scope)
        case Collection(_, "{", parts):
            return _set(each_of(parts, scope), len(parts))
        case Operation() | Collection():
            return _sequence(node, scope)
    if (wanted := constant(node, scope)) is not None:
        return lambda value, _: value is wanted or forced(value) == wanted
    return _bind


def _bind(value: Value, bound: list[Value]) -> bool:
    bound.append(value)
    return True


def each_of(patterns: Iterable[Node], scope: Scope) -> Matcher:
    """Matches as many values as there are patterns."""
    matchers = list(enumerate(matcher(node, scope) for node in patterns))

    def match(values: Values, bound: list[Value]) -> bool:
        for index, matches in matchers:
            if matches is _bind:
                bound.append(values[index])
            elif not matches(values[index], bound):
                return False
        return True

    return match


def _set(items: Matcher, size: int) -> Matcher:
    def match(value: Value, bound: list[Value]) -> bool:
        members = sets.finite(found) if isinstance(found := forced(value), SET) else None
        return members is not None and len(members) == size and items(tuple(members), bound)

    return match


def n_values(node: Node, scope: Scope) -> int:
    """How many complete values a part of a dotted pattern takes, if it is not the last."""
    match node:
        case Operation(_, "@@", parts):
            return max(n_values(part, scope) for part in parts)
        case Operation(_, ".", parts):
            return sum(n_values(part, scope) for part in parts)
    return 1 - dots.arity(constant(node, scope))


def _dotted(parts: tuple[Node, ...], scope: Scope) -> Matcher:
    """A constant takes one atom, the last part all that is left, any other a complete value."""
    last = matcher(parts[-1], scope)
    leading = [
        (
            matcher(part, scope),
            Thunk(lambda part: n_values(part, scope), part)
            if constant(part, scope) is None
            else None,
        )
        for part in parts[:-1]
    ]

    is_plain = all(isinstance(part, Name | Literal) for part in parts)
    n_tags = int(constant(parts[0], scope) is not None)
    atom_by_atom = each_of(parts, scope) if is_plain else None

    def match(value: Value, bound: list[Value]) -> bool:
        given, start = atoms(forced(value)), 0
        if atom_by_atom and len(given) == len(parts) and dots.are_complete(given[n_tags:-1]):
            return atom_by_atom(given, bound)
        for matches, size in leading:
            end = dots.end_of(given, start, size.force()) if size else start + 1
            if end >= len(given) or not matches(dotted(given[start:end]), bound):
                return False
            start = end
        return last(dotted(given[start:]), bound)

    return match


def _sequence(node: Node, scope: Scope) -> Matcher:
    before: list[Node] = []
    after: list[Node] = []
    middle = None
    for part in chain(node, "^"):
        if isinstance(part, Collection) and part.bracket == "<":
            (after if middle else before).extend(part.items)
        elif middle:
            raise part.at.error(
                "this pattern has two parts of unknown length", "write <x>^s or s^<x>"
            )
        else:
            middle = matcher(part, scope)
    heads, ends = [matcher(item, scope) for item in before], each_of(after, scope)

    def match(value: Value, bound: list[Value]) -> bool:
        for head in heads:
            value = forced(value)
            if not (
                isinstance(value, Sequence)
                and value.items
                and head(value.items[value.start], bound)
            ):
                return False
            value = Thunk(Sequence.tail, value) if value.rest else value.tail()
        if middle and not after:
            return middle(value, bound)
        if not isinstance(rest := forced(value), Sequence):
            return False
        if not middle:
            return not rest.items
        cut = len(items := rest.whole()) - len(after)
        return cut >= 0 and middle(Sequence(items[:cut]), bound) and ends(items[cut:], bound)

    def match_head(value: Value, bound: list[Value]) -> bool:
        """`<x>^s`, for a sequence in one piece."""
        if type(value) is not Sequence or value.rest or not value.items:
            return match(value, bound)
        bound += value.items[value.start], value.tail()
        return True

    if not (heads or after or middle):
        return _is_empty
    return match_head if heads == [_bind] and middle is _bind and not after else match


def _is_empty(value: Value, _bound: list[Value]) -> bool:
    found = value if type(value) is Sequence else forced(value)
    return type(found) is Sequence and not found.items


def truth(value: Value) -> bool:
    if value is not TRUE and value is not FALSE:
        raise mismatch("a boolean", value)
    return value is TRUE


def generator(
    statements: Iterable[Statement], scope: Scope, drawn: Callable[[Value], Iterable[Value]]
) -> tuple[Scope, Generator]:
    """The scope after the statements, and what gives its environments, left to right."""
    step = scope.program.meter.step

    def kept(earlier: Generator, condition: Code) -> Generator:
        return lambda environment: (each for each in earlier(environment) if condition(each))

    def extended(earlier: Generator, source: Code, matches: Matcher) -> Generator:
        def run(environment: Values) -> Iterator[Values]:
            for outer in earlier(environment):
                for value in source(outer):
                    step()
                    bound: list[Value] = []
                    if matches is _bind:
                        yield (value, *outer)
                    elif matches(value, bound):
                        yield (*bound, *outer)

        return run

    environments: Generator = _only
    for pattern, source in statements:
        if pattern is None:
            environments = kept(environments, scope.converted(source, truth))
        else:
            environments = extended(
                environments, scope.converted(source, drawn), matcher(pattern, scope)
            )
            scope = scope.with_locals(variables([pattern], scope))
    return scope, environments


def _only(environment: Values) -> Iterable[Values]:
    return (environment,)
