"""From syntax to a term: calls are checked, and names are resolved by static scope.

A name that a definition does not bind is global. Each call passes the global names of its
definition as further arguments, so a substitution reaches them, and no binder captures them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import count
from typing import Final, NamedTuple

from spanproof.errors import suggestion
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.pi.parser import Equation, Syntax, parse_file, parse_term
from spanproof.topics.processes.pi.recursion import Recursive, each, result
from spanproof.topics.processes.pi.terms import Definition, Operator, Term, compose

NAMES_MAX: Final = 1_000  # bound at one place; and global names of one definition
_MAIN: Final = ""  # the term that was asked for, as one more equation


class Program(NamedTuple):
    """A term with the definitions that it calls."""

    term: Term
    constants: tuple[str, ...]  # the spelling of its free names, sorted
    finite_control: bool  # no replication, and no recursion through `|`
    mismatch: bool


class _Place(NamedTuple):
    """A subterm, and what stands above it in its equation."""

    syntax: Syntax
    bound: frozenset[str]
    guarded: bool = False
    parallel: bool = False


def read_program(source: Source | None, text: str) -> Program:
    """A term over a file's definitions; `A` alone means A(its parameters). Raises ModelError."""
    equations = parse_file(source) if source else {}
    given = Source(f"{source.path}:{printable(text, 40)}" if source else "<term>", text)
    main = parse_term(given)
    if main.callee in equations and not main.head:
        main.head = equations[main.callee].parameters
    return _Resolver({**equations, _MAIN: Equation(given, 0, [], main)}).program()


def _places(equation: Equation) -> Iterator[_Place]:
    stack = [_Place(equation.body, frozenset(equation.parameters))]
    while stack:
        syntax, bound, guarded, parallel = place = stack.pop()
        if len(bound) > NAMES_MAX:
            found = f"more than {NAMES_MAX:,} names are bound here"
            raise equation.source.error(syntax.offset, found, "split the definition")
        yield place
        bound = bound.union(syntax.binds) if not bound.issuperset(syntax.binds) else bound
        guarded |= syntax.kind in ("tau", "in", "out")
        parallel |= syntax.kind == "par" and len(syntax.parts) > 1
        stack += [_Place(part, bound, guarded, parallel) for part in reversed(syntax.parts)]


class _Resolver:
    def __init__(self, equations: dict[str, Equation]) -> None:
        self._equations = equations
        self._places = {name: list(_places(equation)) for name, equation in equations.items()}
        self._calls = [
            (name, place)
            for name, places in self._places.items()
            for place in places
            if place.syntax.callee
        ]
        for caller, place in self._calls:
            self._check_call(equations[caller].source, place.syntax)
        self._check_guards()
        self._globals = self._global_names()
        self._definitions = {
            name: Definition(equation.source, name, len(equation.parameters), self._globals[name])
            for name, equation in equations.items()
        }

    def program(self) -> Program:
        for name, definition in self._definitions.items():
            definition.body = self._body(name)
        number = {name: i for i, name in enumerate(self._equations)}
        edges = [(number[caller], TAU, number[p.syntax.callee]) for caller, p in self._calls]
        graph = Lts.listed(edges, len(number))
        used, cycle = set(graph.breadth_first([number[_MAIN]]).tolist()), graph.tau_components
        grows = any(
            place.parallel and caller in used and cycle[caller] == cycle[callee]
            for (caller, _, callee), (_, place) in zip(edges, self._calls, strict=True)
        )
        forms = [p.syntax for name, i in number.items() if i in used for p in self._places[name]]
        return Program(
            self._definitions[_MAIN].body,
            tuple(self._globals[_MAIN]),
            finite_control=not grows and all(form.kind != "bang" for form in forms),
            mismatch=any(False in form.equal for form in forms),
        )

    def _check_call(self, source: Source, call: Syntax) -> None:
        name = call.callee
        if name not in self._equations:
            known = printable(", ".join(filter(None, self._equations)))
            advice = f"the file defines {known}" if known else "define it in a .pi file"
            hint = suggestion(name, self._equations, advice)
            raise source.error(call.offset, f"{name} is not defined", hint)
        parameters = self._equations[name].parameters
        if len(call.head) != len(parameters):
            found = f"{name} takes {plural(len(parameters), 'name')}, not {len(call.head)}"
            raise source.error(call.offset, found, f"call it as {name}({', '.join(parameters)})")

    def _check_guards(self) -> None:
        unguarded = TopologicalSorter[str]()
        for caller, place in self._calls:
            if not place.guarded:
                unguarded.add(place.syntax.callee, caller)
        try:
            unguarded.prepare()
        except CycleError as error:
            cycle = error.args[1]
            first, found = self._equations[cycle[0]], printable(" → ".join(cycle))
            hint = "put a prefix before one of these calls, or use replication (!P)"
            raise first.source.error(first.offset, f"unguarded recursion: {found}", hint) from None

    def _global_names(self) -> dict[str, list[str]]:
        """Of each definition: those that it uses itself, or through a call."""
        callers = defaultdict(list)
        for caller, place in self._calls:
            callers[place.syntax.callee].append(caller)
        found: dict[str, set[str]] = {name: set() for name in self._equations}
        uses = [
            (name, {x for place in places for x in place.syntax.head if x not in place.bound})
            for name, places in self._places.items()
        ]
        while uses:
            name, used = uses.pop()
            if new := used - found[name]:
                found[name] |= new
                uses += [(caller, new) for caller in callers[name]]
            if len(found[name]) > NAMES_MAX:
                source, offset, *_ = self._equations[name]
                raise source.error(offset, f"more than {NAMES_MAX:,} free names", "use fewer names")
        return {name: sorted(used) for name, used in found.items()}

    def _body(self, name: str) -> Term:
        source, _, parameters, body = self._equations[name]
        fresh = count()
        local = {x: next(fresh) for x in parameters}
        outer = {x: next(fresh) for x in self._globals[name]}

        def term(syntax: Syntax, scope: dict[str, int]) -> Recursive[Term]:
            head = [scope[x] for x in syntax.head]
            definition = self._definitions[syntax.callee] if syntax.callee else None
            if definition:
                head += [outer[x] for x in self._globals[syntax.callee]]
            bound = {next(fresh): x for x in syntax.binds}
            inner = scope | {x: i for i, x in bound.items()} if bound else scope
            parts = yield from each(term(part, inner) for part in syntax.parts)
            for i, x in bound.items() if syntax.kind == "par" else ():
                if i not in parts[0].names and outer.get(x) in parts[0].names:
                    found = f"new {x} restricts nothing: the called definitions use the global {x}"
                    raise source.error(syntax.offset, found, f"pass {x} to them as a parameter")
            operator = Operator(syntax.kind, tuple(syntax.equal), definition)
            return compose(operator, head, bound, parts)

        return result(term(body, outer | local))
