"""`c.x!y?z:S -> P`: the events that a prefix offers, built field by field."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import Final, NamedTuple, TypeAlias

from spanproof.topics.processes.csp import terms
from spanproof.topics.processes.cspm import dots, patterns, sets
from spanproof.topics.processes.cspm.alphabet import channel_of
from spanproof.topics.processes.cspm.closures import Continuation, Inputs
from spanproof.topics.processes.cspm.definitions import is_process
from spanproof.topics.processes.cspm.laziness import Code, Value, Values, settled
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.memo import memoised
from spanproof.topics.processes.cspm.processes import is_named, process
from spanproof.topics.processes.cspm.scopes import Scope, placed
from spanproof.topics.processes.cspm.syntax import (
    Field,
    Literal,
    Name,
    Node,
    Operation,
    Prefix,
    chain,
)
from spanproof.topics.processes.cspm.values import Described, Symbol, atoms, dotted

# The atoms of an event so far, the environment, and the values that `$` fields have chosen.
_Instance: TypeAlias = tuple[Values, Values, Values]
_Step: TypeAlias = Callable[[list[_Instance]], list[_Instance]]

_OUTPUTS: Final = frozenset("!.")


def prefix(node: Prefix, scope: Scope) -> Code:
    if is_process(node.head, scope):
        raise node.at.error(
            "expected an event before `->`, found a process",
            "run one process after another with P ; Q",
        )
    symbol = patterns.constant(node.head, scope)
    if not node.fields and isinstance(symbol, Symbol) and symbol.fields:
        raise node.at.error(
            f"{symbol} is not a complete event", f"add its fields: {symbol}!x or {symbol}?x"
        )
    fields = [
        field._replace(content=part)
        for field in node.fields
        for part in ([field.content] if field.among else chain(field.content, "."))
    ]
    if any(field.at.kind not in _OUTPUTS for field in fields):
        return _with_inputs(node, fields, scope)
    event, single = _event(node, fields, scope), scope.program.alphabet.single
    at, build = node.at, terms.Prefix.of
    closure = scope.closure()
    source = None if is_named(node.then, scope) else _continuation(node.then, closure, closure)
    then = source.capture if source else process(node.then, scope)

    fixed = None if fields else symbol

    def run(environment: Values) -> terms.Term:
        try:
            events, following = single[fixed or event(environment)], then(environment)
            return build(
                events, (source, None, settled(following)) if source else following, source
            )
        except EvaluationError as error:
            raise error.at(at) from None

    return run


def _continuation(node: Node, closure: Scope, around: Scope) -> Continuation:
    code = process(node, closure)
    match node:
        case Operation(_, "call", (Name() as callee, *arguments)) if is_process(node, closure):
            is_quick = bool(closure.binding(callee).at) and all(map(_is_arithmetic, arguments))
        case _:
            is_quick = False
    return Continuation(node.at, code, closure, around, is_quick=is_quick)


def _is_arithmetic(node: Node) -> bool:
    if isinstance(node, Operation) and node.operator in {"+", "-", "*", "/", "%"}:
        return all(map(_is_arithmetic, node.operands))
    return isinstance(node, Name | Literal)


def _event(node: Prefix, outputs: list[Field], scope: Scope) -> Code:
    head, codes = scope.code(node.head), [scope.code(field.content) for field in outputs]

    def run(environment: Values) -> Value:
        channel_of(begun := head(environment))
        event = atoms(begun)
        for code in codes:
            event += value if type(value := code(environment)) is tuple else (value,)
        return event

    channel = patterns.constant(node.head, scope)
    if len(codes) != 1 or type(channel) is not Symbol or not channel.is_channel:
        return run if outputs else head
    [only] = codes
    return lambda environment: (
        (channel, *value) if type(value := only(environment)) is tuple else (channel, value)
    )


class _Offer(NamedTuple):
    """The events of a prefix, and for each the values of the variables that its inputs bind."""

    events: tuple[str, ...]
    inputs: Inputs


def _with_inputs(node: Prefix, fields: list[Field], scope: Scope) -> Code:
    """The events depend on some variables and the continuation on others: each has a closure."""
    before, behind = scope.closure(), scope.closure()
    head, label = before.code(node.head), scope.program.alphabet.label
    steps, inner = _steps(fields, before)
    n_bound, chooses = inner.n_locals, any(field.at.kind == "$" for field in fields)
    inner = behind
    for field in fields:
        if field.at.kind not in _OUTPUTS:
            inner = inner.with_locals(patterns.variables([field.content], inner))
    closure = inner.closure()
    named = process(node.then, inner) if is_named(node.then, inner) else None
    source = None if named else _continuation(node.then, closure, behind)
    used = [index for index in (closure.captured or {}).values() if 0 <= index < n_bound]
    capture_before, capture = before.capture(), behind.capture()

    def offer(found: list[_Instance]) -> _Offer:
        bound = [settled(environment[:n_bound]) for _, environment, _ in found]
        return _Offer(tuple([label(dotted(event)) for event, _, _ in found]), Inputs(bound, used))

    def offers(environment: Values) -> list[_Offer]:
        channel_of(begun := head(environment))
        found: list[_Instance] = [(atoms(begun), environment, ())]
        for step in steps:
            found = step(found)
        return list(map(offer, _choices(found))) if chooses else [offer(found)]

    offered = memoised(offers, _n_events, scope.program.meter)

    def term(offer: _Offer, free: Values) -> terms.Term:
        events, inputs = offer
        if not events:
            return terms.Prefix(())
        if named:
            return terms.Prefix.of(events, named(inputs.bound[0] + free))
        return terms.Prefix.of(events, (source, inputs, settled(free)), source)

    def run(environment: Values) -> terms.Term:
        try:
            found, free = offered(capture_before(environment)), capture(environment)
            if chooses:
                return terms.Internal(tuple([term(each, free) for each in found]))
            return term(found[0], free)
        except EvaluationError as error:
            raise error.at(node.at) from None

    return run


def _n_events(offers: list[_Offer]) -> int:
    return sum([len(offer.events) for offer in offers])


def _choices(found: list[_Instance]) -> Iterable[list[_Instance]]:
    """The instances, grouped by what their `$` fields chose."""
    choices: dict[Values, list[_Instance]] = {}
    for each in found:
        choices.setdefault(each[2], []).append(each)
    if not choices:
        raise EvaluationError(
            "`$` cannot choose from the empty set", "test for the empty set first"
        )
    return choices.values()


def _steps(fields: list[Field], scope: Scope) -> tuple[list[_Step], Scope]:
    """A step for each field, and the scope with all their variables."""
    steps = []
    for index, field in enumerate(fields, 1):
        if field.at.kind in _OUTPUTS:
            steps.append(_output(scope.code(field.content)))
        else:
            steps.append(_input(field, len(fields) - index, scope))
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
