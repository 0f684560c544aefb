"""Constants, functions, lambdas and `let`, compiled.

A definition that is known to give a process evaluates at once to a `Call` and leaves its body
for later. That is what makes recursive processes finite values and gives components their names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from itertools import islice
from typing import Final, TypeAlias

from spanproof.errors import suggestion
from spanproof.topics.processes.csp.terms import Call, Place, Term
from spanproof.topics.processes.cspm import patterns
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
from spanproof.topics.processes.cspm.values import Function, brief, expect

Maker: TypeAlias = Callable[[list[Thunk]], list[Thunk]]  # appends those that need the environment
_Entry: TypeAlias = Callable[[Values, Values], Value]  # from the environment and all arguments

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
            return is_process(body, _local_scope(declarations, scope), n_calls)
        case Definition(_, _, clauses) if n_calls >= len(node.arities):
            left = n_calls - len(node.arities)
            return any(is_process(each.body, _clause_scope(each, scope), left) for each in clauses)
        case Name(_, name) if binding := scope.find(name):
            if n_calls not in binding.is_process and (definition := binding.definition):
                binding.definition = None  # a recursive mention shows nothing
                try:
                    binding.is_process[n_calls] = is_process(*definition, n_calls)
                finally:
                    binding.definition = definition
            return binding.is_process.get(n_calls, False)
    return isinstance(node, Prefix | Replicated) and not n_calls


def _clause_scope(clause: Clause, scope: Scope) -> Scope:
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


def _local_scope(declarations: tuple[Declaration, ...], scope: Scope) -> Scope:
    inner = scope.with_locals([at for each in declarations for at in defined_names(each, scope)])
    describe(declarations, inner)
    return inner


def thunks(declaration: Declaration, scope: Scope, qualifier: str = "") -> Maker:
    """Compile a declaration to what makes a thunk for each of its `defined_names`."""
    if isinstance(declaration, Destructuring):
        return destructuring(declaration.pattern, scope.code(declaration.body), scope)
    if not isinstance(declaration, Definition):
        return lambda _: []
    code = _defined(declaration, scope, qualifier + declaration.name)

    def make(waiting: list[Thunk]) -> list[Thunk]:
        waiting.append(Thunk(code, (), declaration.at))
        return waiting[-1:]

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

    def make(waiting: list[Thunk]) -> list[Thunk]:
        waiting.append(bound := Thunk(match))
        return [Thunk(lambda n: forced(bound.force()[n]), n, at) for n, at in enumerate(names)]

    return make


def let(node: Let, scope: Scope) -> Code:
    closure = scope.closure()
    inner = _local_scope(node.declarations, closure)
    makers = [thunks(each, inner) for each in node.declarations]
    capture, body = closure.capture(), _local_scope(node.declarations, scope).code(node.body)

    def run(environment: Values) -> Value:
        waiting: list[Thunk] = []
        declared = tuple([thunk for make in makers for thunk in make(waiting)])
        shared = declared + capture(environment)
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

    enter = _clauses(node, scope, title)
    if is_process(node, scope, len(arities)):
        enter = _postponed(enter, node.at, scope, title)

    def curried(environment: Values, n_calls: int, given: Values) -> Value:
        def apply(arguments: Values) -> Value:
            if n_calls + 1 == len(arities):
                return enter(environment, given + arguments)
            return curried(environment, n_calls + 1, given + arguments)

        return Function(
            name,
            arities[n_calls],
            apply,
            (node.at.offset, enter, n_calls),
            environment[n_siblings:] + given,
        )

    return (
        (lambda environment: curried(environment, 0, ()))
        if arities
        else lambda environment: enter(environment, ())
    )


def _clauses(node: Definition, scope: Scope, title: Callable[[Values], str]) -> _Entry:
    step, clauses = scope.program.meter.step, []
    for clause in node.clauses:
        parameters = sum(clause.parameters, ())
        is_plain = all(patterns.is_variable(each, scope) for each in parameters)
        clauses.append(
            (
                None if is_plain else patterns.each_of(parameters, scope),
                _clause_scope(clause, scope).code(clause.body),
            )
        )

    def enter(environment: Values, arguments: Values) -> Value:
        step()
        for matches, body in clauses:
            if matches is None:
                return body(arguments + environment)
            bound: list[Value] = []
            if matches(arguments, bound):
                return body((*bound, *environment))
        raise EvaluationError(
            f"no clause matches {title(arguments)}",
            f"add a clause to the definition on line {node.at.line}",
        )

    return enter


def _postponed(enter: _Entry, at: Token, scope: Scope, title: Callable[[Values], str]) -> _Entry:
    run, place, n_siblings = scope.program.meter.run, Place(at.source, at.offset), scope.n_locals

    def body(environment: Values, arguments: Values) -> Term:
        return expect(Term, enter(environment, arguments))

    def call(environment: Values, arguments: Values) -> Term:
        arguments = settled(arguments)
        key = (body, arguments, settled(environment[n_siblings:]))
        return Call(
            key, partial(run, at, body, environment, arguments), partial(title, arguments), place
        )

    return call
