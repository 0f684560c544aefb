"""The process operators of CSPm, binary and replicated, compiled to code that builds terms."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial, reduce
from typing import Final

from spanproof.topics.processes.csp import terms
from spanproof.topics.processes.csp.events import Outside
from spanproof.topics.processes.csp.terms import Alphabets, Links, Parallel, Shared, Term
from spanproof.topics.processes.cspm import sets
from spanproof.topics.processes.cspm.closures import Closure, Site
from spanproof.topics.processes.cspm.definitions import is_process
from spanproof.topics.processes.cspm.laziness import Code, Sequence, Values, settled
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.operators import branch
from spanproof.topics.processes.cspm.patterns import constant, generator
from spanproof.topics.processes.cspm.scopes import Scope, together, unsupported
from spanproof.topics.processes.cspm.syntax import Name, Node, Operation, Prefix, Replicated, chain
from spanproof.topics.processes.cspm.values import expect, mismatch

_UNSUPPORTED: Final = {
    "[+": "synchronising external choice [+ +]",
    "/+": "synchronising interrupt /+ +\\",
}


def process(node: Node, scope: Scope) -> Code:
    """Gives the term of an expression that must be a process."""
    if (value := constant(node, scope)) is not None:
        raise mismatch("a process", value).at(node.at)
    if isinstance(node, Name) and scope.binding(node).arities:
        raise node.at.error(f"{node.name} is used without its arguments", f"write {node.name}(…)")
    if _gives_term(node, scope):
        return scope.code(node)
    code, at = scope.code(node), node.at

    def run(environment: Values) -> Term:
        try:
            term = code(environment)
            return term if isinstance(term, Term) else expect(Term, term)
        except EvaluationError as error:
            raise error.at(at) from None

    return run


def _gives_term(node: Node, scope: Scope) -> bool:
    """Whether the expression's code needs no check, and gives its errors a place."""
    match node:
        case Operation(_, "call", (Name() as callee, *_)):
            definition = scope.binding(callee).definition
            return definition is not None and all(
                _is_guarded(clause.body) and len(clause.parameters) == 1
                for clause in definition[0].clauses
            )
    return _is_guarded(node)


def _is_guarded(node: Node) -> bool:
    return isinstance(node, Prefix) or (
        isinstance(node, Operation) and node.operator in {"&", "[]"}
    )


def is_named(node: Node, scope: Scope) -> bool:
    """Whether the expression is the name of a process, which waits to be evaluated by itself."""
    return isinstance(node, Name) and is_process(node, scope)


def later(node: Node, scope: Scope) -> Code:
    """Gives a term that is evaluated when it is reached, identified by its free variables."""
    if is_named(node, scope):
        return process(node, scope)
    closure = scope.closure()
    site, capture = Site(node.at, process(node, closure), closure), closure.capture()

    def call(environment: Values) -> Term:
        free = settled(capture(environment))
        return Closure(site, free, free)

    if closure.is_closed:
        only = call(())
        return lambda _: only
    return call


def events(node: Node, scope: Scope) -> Code:
    return scope.converted(node, scope.program.alphabet.event_set)


def _renaming(node: Node, scope: Scope) -> Code:
    return scope.converted(node, scope.program.alphabet.renaming)


def _links(node: Node, scope: Scope) -> Code:
    return scope.converted(node, scope.program.alphabet.links)


# operator: how each operand is compiled, and the term that is made of them
_OPERATORS: Final[
    dict[str, tuple[tuple[Callable[[Node, Scope], Code], ...], Callable[..., Term]]]
] = {
    "\\": ((process, events), terms.Hide),
    "|\\": ((process, events), lambda p, kept: terms.Hide(p, Outside(kept))),
    "[[": ((process, _renaming), terms.Rename),
    "|~|": ((later, later), lambda p, q: terms.Internal((p, q))),
    ";": ((process, later), terms.Sequential),
    "[>": ((process, later), terms.Timeout),
    "/\\": ((process, process), terms.Interrupt),
    "|>": ((process, events, later), terms.Throw),
    "|||": ((process, process), lambda p, q: Parallel((p, q))),
    "[|": ((process, events, process), lambda p, a, q: Parallel((p, q), Shared(a))),
    "||": (
        (process, events, events, process),
        lambda p, a, b, q: Parallel((p, q), Alphabets((a, b))),
    ),
    "<->": ((process, _links, process), lambda p, links, q: Parallel((p, q), Links(links))),
}


def operation(node: Operation, scope: Scope) -> Code:
    at, operator, operands = node
    if operator in _UNSUPPORTED:
        raise unsupported(at, _UNSUPPORTED[operator])
    if operator == "&":
        condition = scope.code(operands[0])
        return branch(operands[0].at, condition, process(operands[1], scope), lambda _: terms.STOP)
    if operator == "[]":
        options = together(process(each, scope) for each in chain(node, "[]"))
        return lambda environment: terms.External(options(environment))
    compilers, build = _OPERATORS[operator]
    parts = together([how(each, scope) for how, each in zip(compilers, operands, strict=True)])
    return lambda environment: build(*parts(environment))


def _in_sequence(parts: Values, _events: Values) -> Term:
    return reduce(
        lambda rest, first: terms.Sequential(first, rest), reversed(parts or (terms.SKIP,))
    )


def _linked(parts: Values, links: Values) -> Term:
    """Each part is linked to all that follow it, by its own links."""
    rest: Term = parts[-1]
    for part, relation in zip(parts[-2::-1], links[-2::-1], strict=True):
        rest = Parallel((part, rest), Links(relation))
    return rest


_REPLICATED: Final[dict[str, Callable[[Values, Values], Term]]] = {  # of the parts and their events
    "[]": lambda parts, _: terms.External(parts),
    "|~|": lambda parts, _: terms.Internal(parts),
    "|||": lambda parts, _: Parallel(parts),
    "[|": lambda parts, shared: Parallel(parts, Shared(shared[0])),
    "||": lambda parts, alphabets: Parallel(parts, Alphabets(alphabets)),
    ";": _in_sequence,
    "<->": _linked,
}


def replicated(node: Replicated, scope: Scope) -> Code:
    at, operator = node.at, node.operator
    if operator in _UNSUPPORTED:
        raise unsupported(at, _UNSUPPORTED[operator])
    is_ordered, is_shared = operator in {";", "<->"}, operator == "[|"
    inner, environments = generator(
        node.statements, scope, partial(expect, Sequence) if is_ordered else sets.members
    )
    body = (later if operator in {";", "|~|"} else process)(node.body, inner)
    sync = (
        (_links if is_ordered else events)(node.events, scope if is_shared else inner)
        if node.events
        else None
    )

    def run(environment: Values) -> Term:
        instances = list(environments(environment))
        if not instances and operator in {"|~|", "<->"}:
            what = "linked parallel" if is_ordered else "internal choice"
            raise at.error(
                f"replicated {what} needs at least one process", "test for the empty case first"
            )
        synced = tuple(map(sync, [environment] if is_shared else instances)) if sync else ()
        return _REPLICATED[operator](tuple([body(each) for each in instances]), synced)

    return run
