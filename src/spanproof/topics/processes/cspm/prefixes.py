"""`c.x!y?z:S -> P`: the events that a prefix offers, built field by field."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import TypeAlias

from spanproof.topics.processes.csp import terms
from spanproof.topics.processes.cspm import dots, patterns, sets
from spanproof.topics.processes.cspm.alphabet import channel_of
from spanproof.topics.processes.cspm.definitions import is_process
from spanproof.topics.processes.cspm.laziness import Code, Value, Values
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.processes import later
from spanproof.topics.processes.cspm.scopes import Scope, placed
from spanproof.topics.processes.cspm.syntax import Field, Prefix, chain
from spanproof.topics.processes.cspm.values import Described, Symbol, atoms, dotted

# The atoms of an event so far, the environment, and the values that `$` fields have chosen.
_Instance: TypeAlias = tuple[Values, Values, Values]
_Step: TypeAlias = Callable[[list[_Instance]], list[_Instance]]


def prefix(node: Prefix, scope: Scope) -> Code:
    if is_process(node.head, scope):
        raise node.at.error(
            "expected an event before `->`, found a process",
            "run one process after another with P ; Q",
        )
    head, label = scope.code(node.head), scope.program.alphabet.label
    if not node.fields:
        if isinstance(symbol := patterns.constant(node.head, scope), Symbol) and symbol.fields:
            raise node.at.error(
                f"{symbol} is not a complete event", f"add its fields: {symbol}!x or {symbol}?x"
            )
        event, then = placed(node.at, label, head), later(node.then, scope)
        return lambda environment: terms.Prefix(((event(environment), then(environment)),))
    steps, inner = _steps(node.fields, scope)
    then, chooses = later(node.then, inner), any(field.at.kind == "$" for field in node.fields)

    def instances(environment: Values) -> list[_Instance]:
        channel_of(begun := head(environment))
        found: list[_Instance] = [(atoms(begun), environment, ())]
        for step in steps:
            found = step(found)
        return found

    def offer(found: list[_Instance]) -> terms.Term:
        return terms.Prefix(
            tuple([(label(dotted(event)), then(bound)) for event, bound, _ in found])
        )

    def choose(found: list[_Instance]) -> terms.Term:
        choices: dict[Values, list[_Instance]] = {}
        for each in found:
            choices.setdefault(each[2], []).append(each)
        if not choices:
            raise EvaluationError(
                "`$` cannot choose from the empty set", "test for the empty set first"
            )
        return terms.Internal(tuple(map(offer, choices.values())))

    return placed(node.at, choose if chooses else offer, instances)


def _steps(fields: tuple[Field, ...], scope: Scope) -> tuple[list[_Step], Scope]:
    """A step for each field, where `?x.y` is `?x?y`; and the scope with all their variables."""
    single = [
        field._replace(content=part)
        for field in fields
        for part in ([field.content] if field.among else chain(field.content, "."))
    ]
    steps = []
    for index, field in enumerate(single, 1):
        if field.at.kind in {"!", "."}:
            steps.append(_output(scope.code(field.content)))
        else:
            steps.append(_input(field, len(single) - index, scope))
            scope = scope.with_locals(patterns.variables([field.content], scope))
    return steps, scope


def _output(value: Code) -> _Step:
    return lambda found: [
        (event + atoms(value(bound)), bound, chosen) for event, bound, chosen in found
    ]


def _input(field: Field, n_later: int, scope: Scope) -> _Step:
    matches, fixed = patterns.matcher(field.content, scope), patterns.constant(field.content, scope)
    among = scope.converted(field.among, sets.checked) if field.among else None
    chooses, step = field.at.kind == "$", scope.program.meter.step

    def candidates(event: Values, environment: Values) -> Iterable[Value]:
        if not dots.checked(event):
            raise dots.surplus(event)
        if not among and fixed is None:
            return _next_values(event, n_later)
        allowed = among(environment) if among else frozenset([fixed])
        if sets.finite(allowed) is None:
            return [value for value in _next_values(event, n_later) if value in allowed]
        return [
            value
            for value in sets.members(allowed)
            if dots.missing(event + atoms(value)) is not None
        ]

    def extended(found: list[_Instance]) -> Iterator[_Instance]:
        for event, environment, chosen in found:
            for value in candidates(event, environment):
                step()
                bound: list[Value] = []
                if matches(value, bound):
                    yield (
                        event + atoms(value),
                        (*bound, *environment),
                        (*chosen, value) if chooses else chosen,
                    )

    return placed(field.at, list, extended)


@lru_cache(maxsize=1024)
def _next_values(event: Values, n_later: int) -> Values:
    """What an input takes: all that is left if it is the last, or else one declared field.

    If too few declared fields remain for the prefix's later ones, it takes one complete value.
    """
    rest = dots.checked(event)
    if not n_later:
        return tuple(dots.completions((), rest))
    first = rest[0]
    if len(rest) > n_later:
        return sets.members(first)
    while isinstance(first, Described) and first.operator == ".":
        first = first.parts[0]
    return tuple(
        dict.fromkeys(dotted(next(dots.split(atoms(each)))) for each in sets.members(first))
    )
