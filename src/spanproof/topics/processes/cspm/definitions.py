"""Constants, functions, lambdas and `let`, compiled.

A definition that is known to give a process evaluates at once to a `Call` and leaves its body
for later. That is what makes recursive processes finite values and gives components their names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import compress, islice
from typing import Final, TypeAlias

from spanproof.errors import suggestion
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.cspm import patterns
from spanproof.topics.processes.cspm.closures import Closure, Site
from spanproof.topics.processes.cspm.laziness import Code, Thunk, Value, Values, forced, settled
from spanproof.topics.processes.cspm.library import EXTERNAL
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.scopes import UNSUPPORTED, Scope, unsupported
from spanproof.topics.processes.cspm.syntax import (
    Clause,
    Declaration,
    Definition,
    Destructuring,
    External,
    Let,
    Name,
    Node,
    Operation,
    Prefix,
    Replicated,
    Timed,
)
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import Function, Tuple, brief

# Gives a value or a thunk for each name that a declaration defines, from the variables captured
# around it. It appends to the list the thunks that still need their environment.
Maker: TypeAlias = Callable[[list[Thunk], Values], Iterable[Value]]

PROCESS_OPERATORS: Final = frozenset(
    ["\\", "|\\", "|||", "[|", "|>", "||", "<->", "|~|", "[]", "[+",
     "/\\", "/+", "[>", ";", "&", "[["]
)  # fmt: skip


def is_process(node: Node, scope: Scope, n_calls: int = 0) -> bool:
    """Does the text show that the expression, called so many times, is a process?"""
    match node:
        case Operation(_, "call", (function, *_)):
            return is_process(function, scope, n_calls + 1)
        case Operation(_, "if", (_, one, other)):
            return is_process(one, scope, n_calls) or is_process(other, scope, n_calls)
        case Operation(_, operator):
            return operator in PROCESS_OPERATORS and not n_calls
        case Let(_, declarations, body):
            return is_process(body, local_scope(declarations, scope), n_calls)
        case Definition(_, _, clauses) if n_calls >= len(node.arities):
            left = n_calls - len(node.arities)
            return any(is_process(each.body, clause_scope(each, scope), left) for each in clauses)
        case Name(_, name) if binding := scope.find(name):
            if n_calls not in binding.is_process and (definition := binding.definition):
                binding.definition = None  # a recursive mention shows nothing
                try:
                    binding.is_process[n_calls] = is_process(*definition, n_calls)
                finally:
                    binding.definition = definition
            return binding.is_process.get(n_calls, False)
    return isinstance(node, Prefix | Replicated) and not n_calls


def clause_scope(clause: Clause, scope: Scope) -> Scope:
    return scope.with_locals(patterns.variables(sum(clause.parameters, ()), scope))


def defined_names(declaration: Declaration, scope: Scope) -> list[Token]:
    """What a declaration that `let` allows brings into scope."""
    if isinstance(declaration, Timed):
        raise unsupported(declaration.at, "a Timed section")
    if isinstance(declaration, Destructuring):
        return patterns.variables([declaration.pattern], scope)
    return [declaration.at] if isinstance(declaration, Definition) else []


def describe(declarations: Iterable[Declaration], scope: Scope) -> None:
    """Add to the scope of these declarations what is known of them before they are compiled."""
    for each in declarations:
        if isinstance(each, Definition):
            binding = scope.names[each.name]
            binding.arities, binding.definition = each.arities, (each, scope)
        elif isinstance(each, External) and (name := each.at.text) not in UNSUPPORTED:
            if name not in EXTERNAL:
                hint = suggestion(name, EXTERNAL, "choose from " + ", ".join(EXTERNAL))
                raise each.at.error(f"{name} is not a transparent or external function", hint)
            *_, built_in = scope.chain()
            scope.declare(name, each.at, built_in.names[name])


def local_scope(declarations: tuple[Declaration, ...], scope: Scope) -> Scope:
    inner = scope.with_locals([at for each in declarations for at in defined_names(each, scope)])
    describe(declarations, inner)
    return inner


def thunks(declaration: Declaration, scope: Scope, qualifier: str = "") -> Maker:
    """Compile a declaration to what makes a thunk for each of its `defined_names`."""
    if isinstance(declaration, Destructuring):
        return _unpacking(declaration, scope)
    if not isinstance(declaration, Definition):
        return lambda _waiting, _captured: []
    code = _defined(declaration, scope, qualifier + declaration.name)

    def make(waiting: list[Thunk], _captured: Values) -> list[Thunk]:
        waiting.append(Thunk(code, (), declaration.at))
        return waiting[-1:]

    return make


def _unpacking(node: Destructuring, scope: Scope) -> Maker:
    """`(x, y) = t` needs no thunks if the variable `t` already has its value."""
    _, pattern, body = node
    lazily, index = destructuring(pattern, scope.code(body), scope), scope.local(body)
    parts = (
        pattern.operands if isinstance(pattern, Operation) and pattern.operator == "tuple" else ()
    )
    if index is None or index >= 0 or not parts:
        return lazily
    if not all(isinstance(part, Name) and not patterns.constant(part, scope) for part in parts):
        return lazily
    is_kept = [patterns.is_variable(part, scope) for part in parts]

    def make(waiting: list[Thunk], captured: Values) -> Iterable[Value]:
        value = captured[index].value if type(captured[index]) is Thunk else captured[index]
        if type(value) is Tuple and len(value.items) == len(parts):
            return compress(value.items, is_kept)
        return lazily(waiting, captured)

    return make


def destructuring(pattern: Node, body: Code, scope: Scope) -> Maker:
    """The variables of a pattern share one match, made when the first of them is needed."""
    matches, names = patterns.matcher(pattern, scope), patterns.variables([pattern], scope)

    def match(environment: Values) -> list[Value]:
        value, bound = Thunk(body, environment), list[Value]()
        if not matches(value, bound):
            raise pattern.at.error(
                f"{brief(value)} does not match this pattern",
                "use a function with a clause for each case",
            )
        return bound

    def make(waiting: list[Thunk], _captured: Values) -> list[Thunk]:
        waiting.append(bound := Thunk(match))
        return [Thunk(lambda n: forced(bound.force()[n]), n, at) for n, at in enumerate(names)]

    return make


def let(node: Let, scope: Scope) -> Code:
    closure = scope.closure()
    inner = local_scope(node.declarations, closure)
    makers = [thunks(each, inner) for each in node.declarations]
    capture, body = closure.capture(), local_scope(node.declarations, scope).code(node.body)

    def run(environment: Values) -> Value:
        waiting: list[Thunk] = []
        captured = capture(environment)
        values: list[Value] = []
        for make in makers:
            values += make(waiting, captured)
        shared = (declared := tuple(values)) + captured
        for thunk in waiting:
            thunk.environment = shared
        return body(declared + environment)

    return run


def anonymous(node: Definition, scope: Scope) -> Code:
    closure = scope.closure()
    code, capture = _defined(node, closure, node.name), closure.capture()
    return lambda environment: code(capture(environment))


def _defined(node: Definition, scope: Scope, name: str) -> Code:
    """The scope's locals are the definitions beside this one; the rest identifies its value."""
    arities, n_siblings = node.arities, scope.n_locals

    def title(arguments: Values) -> str:
        shown = map(brief, arguments)
        return name + "".join(f"({', '.join(islice(shown, arity))})" for arity in arities)

    code, step = _clauses(node, scope, title), scope.program.meter.step
    site = Site(node.at, code, scope.outer if n_siblings and scope.outer else scope, title)
    is_postponed = is_process(node, scope, len(arities))

    def entry(environment: Values, given: Values) -> Callable[[Values], Value]:
        """What takes the last arguments."""

        def evaluate(arguments: Values) -> Value:
            step()
            return code(given + arguments + environment)

        if not is_postponed:
            return evaluate
        if not environment and not given:
            return lambda arguments: Closure(site, arguments, arguments)

        def postpone(arguments: Values) -> Term:
            arguments = settled(given) + arguments
            held = arguments + settled(environment[n_siblings:])
            return Closure(site, held, arguments + environment)

        return postpone

    def curried(environment: Values, given: Values = (), n_calls: int = 0) -> Value:
        is_last = n_calls + 1 == len(arities)
        function = Function(
            name,
            arities[n_calls],
            entry(environment, given)
            if is_last
            else lambda arguments: curried(environment, given + arguments, n_calls + 1),
            (node.at.offset, site, n_calls),
            environment[n_siblings:] + given,
        )
        function.settles = is_last and is_postponed
        return function

    return curried if arities else lambda environment: entry(environment, ())(())


def _clauses(node: Definition, scope: Scope, title: Callable[[Values], str]) -> Code:
    """Its environment starts with all the arguments."""
    clauses, n_arguments = [], sum(node.arities)
    for clause in node.clauses:
        parameters = sum(clause.parameters, ())
        is_plain = all(patterns.is_variable(each, scope) for each in parameters)
        clauses.append(
            (
                None if is_plain else patterns.each_of(parameters, scope),
                clause_scope(clause, scope).code(clause.body),
            )
        )

    def enter(environment: Values) -> Value:
        for matches, body in clauses:
            if matches is None:
                return body(environment)
            bound: list[Value] = []
            if matches(environment, bound):
                return body(tuple(bound) + environment[n_arguments:])
        raise EvaluationError(
            f"no clause matches {title(environment)}",
            f"add a clause to the definition on line {node.at.line}",
        )

    return enter if clauses[0][0] else clauses[0][1]
