"""What names mean, decided once, when an expression is compiled to a closure.

At run time an environment is one flat tuple: local variables, the latest first, and after them
the variables captured from outside. A closure captures only what occurs free in it, so that
`c?x -> P` is followed by one state and not by one for each x. Globals are in no environment.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from operator import itemgetter
from typing import Final, NamedTuple

from spanproof.errors import suggestion
from spanproof.topics.processes.csp.growth import Parameter
from spanproof.topics.processes.cspm.alphabet import Alphabet
from spanproof.topics.processes.cspm.laziness import (
    FAILURES,
    Code,
    Thunk,
    Unsettled,
    Value,
    Values,
    settle,
)
from spanproof.topics.processes.cspm.limits import EvaluationError, Meter
from spanproof.topics.processes.cspm.syntax import (
    Collection,
    Declaration,
    Definition,
    Literal,
    Name,
    Node,
    Operation,
)
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.sources import ModelError

_SMALL: Final = 1 << 60
UNSUPPORTED: Final = frozenset(
    [
        "prioritise",
        "prioritise_nocache",
        "prioritisepo",
        "timed_priority",
        "WAIT",
        "TSTOP",
        "TSKIP",
        "SIGNAL_BUFFER",
    ]
)


class UndefinedError(ModelError):
    """`name` has no declaration."""

    name: str


class Program(NamedTuple):
    """What all scopes of a script share."""

    compile: Callable[[Node, Scope], Code]
    alphabet: Alphabet
    meter: Meter
    roots: list[tuple[Node | Declaration, Scope]]  # all that is compiled and is inside no other
    parameter: Callable[[Token], Parameter]  # by its declaration


@dataclass(eq=False, slots=True)
class Binding:
    """One declaration of a name."""

    at: Token | None = None  # None for a built-in
    value: Value = None  # of a global: itself or its thunk
    height: int = 0  # of a local: how many locals there are up to and including it
    arities: tuple[int, ...] = ()
    definition: tuple[Definition, Scope] | None = None
    strict: Callable[..., Value] | None = None  # of a built-in function: it takes values
    is_process: dict[int, bool] = field(default_factory=dict)  # after so many calls


class Scope:
    """Names, inside the scope `outer`."""

    def __init__(self, program: Program, outer: Scope | None = None) -> None:
        self.program, self.outer = program, outer
        self.names: dict[str, Binding] = {}
        self.n_locals = 0
        self.named_outer: Scope | None = (
            outer.named_outer if outer and outer.captured is not None else outer
        )
        self.captured: dict[Binding, int] | None = None  # of a closure: the outer index of each

    def declare(self, name: str, at: Token, binding: Binding) -> None:
        if (old := self.names.setdefault(name, binding)) is not binding:
            first, second = sorted([old.at or at, at], key=lambda token: token.offset)
            where = "on line " if first.source is second.source else f"at {first.source.path}:"
            raise second.error(
                f"{name} is defined twice", f"rename it, or the definition {where}{first.line}"
            )

    def with_locals(self, names: list[Token]) -> Scope:
        """The scope of the environment `(*their values, *environment)`."""
        inner = Scope(self.program, self)
        inner.n_locals = self.n_locals + len(names)
        for index, at in enumerate(names):
            inner.declare(at.text, at, Binding(at, height=inner.n_locals - index))
        return inner

    def closure(self) -> Scope:
        """A scope with an environment of its own, which `capture` makes."""
        inner = Scope(self.program, self)
        inner.captured = {}
        return inner

    def capture(self) -> Callable[[Values], Values]:
        """From the outer environment to this closure's, once all inside it is compiled."""
        indices = list((self.captured or {}).values())[::-1]
        if len(indices) > 1:
            return itemgetter(*indices)
        return itemgetter(slice(indices[0], indices[0] + 1 or None) if indices else slice(0))

    def parameters(self) -> list[Parameter | None]:
        """Those of the environment that `capture` makes."""
        captured = reversed(self.captured or {})
        return [binding.at and self.program.parameter(binding.at) for binding in captured]

    @property
    def is_closed(self) -> bool:
        return not self.captured

    def chain(self) -> Iterator[Scope]:
        """This scope and those around it, without closures: they declare nothing."""
        scope: Scope | None = self
        while scope:
            yield scope
            scope = scope.named_outer

    def find(self, name: str) -> Binding | None:
        return next((scope.names[name] for scope in self.chain() if name in scope.names), None)

    def binding(self, name: Name) -> Binding:
        if found := self.find(name.name):
            return found
        if name.name in UNSUPPORTED:
            raise unsupported(name.at, name.name)
        known = [each for scope in self.chain() for each in scope.names]
        alike = [
            each
            for each in known
            if each.rpartition("::")[2].lower() == name.name.lower() and len(each) > 1
        ]
        if name.name[0].islower():  # more likely an undeclared channel than a misspelt process
            known = [each for each in known if not each[0].isupper()]
        hint = (
            f"did you mean {alike[0]}?"
            if alike
            else suggestion(
                name.name, known, f"define it ({name.name} = …) or declare it (channel {name.name})"
            )
        )
        error = UndefinedError(*name.at.error(f"{name.name} is not defined", hint).args)
        error.name = name.name
        raise error

    def index(self, name: str, binding: Binding) -> int:
        """Where a local variable is in the environment; every closure on the way captures it."""
        scope = self
        while name not in scope.names and scope.outer:
            if (captured := scope.captured) is not None:
                if binding not in captured:
                    captured[binding] = scope.outer.index(name, binding)
                return -1 - list(captured).index(binding)
            scope = scope.outer
        return self.n_locals - binding.height

    def code(self, node: Node) -> Code:
        """Gives the value of an expression, never a thunk."""
        return self.program.compile(node, self)

    def local(self, node: Node) -> int | None:
        """The index in the environment, if the expression is a local variable."""
        if isinstance(node, Name) and (binding := self.binding(node)).height:
            return self.index(node.name, binding)
        return None

    def lazy(self, node: Node, code: Code | None = None) -> Code:
        """Gives the value, or a thunk if finding it is any work. `code` is the node's, if known."""
        if (index := self.local(node)) is not None:
            return itemgetter(index)
        if isinstance(node, Name):
            binding = self.binding(node)
            return lambda _: binding.value
        code = code or self.code(node)
        match node:
            case Literal() | Operation(operator="tuple"):
                return code
            case Collection(bracket="<", statements=()) if not node.has_range:
                return code
            case Operation(_, "+" | "-" | "%", (left, Literal(_, int(right)))) if (
                0 < right < _SMALL
            ):
                if (index := self.local(left)) is not None:
                    return partial(_offset, code, index)
        return partial(Thunk, code)

    def settled(self, node: Node, code: Code) -> Code:
        """Gives the value as part of a state: an error in it counts only if it is used."""
        if isinstance(node, Name):
            lazy = self.lazy(node)
            return lambda environment: (
                settle(value) if type(value := lazy(environment)) is Thunk else value
            )

        def run(environment: Values) -> Value:
            try:
                return code(environment)
            except FAILURES as error:
                return Unsettled(Thunk(code, environment), error)

        return run

    def converted(self, node: Node, convert: Callable[[Value], Value]) -> Code:
        """Gives `convert(value)`, whose errors are placed at the expression."""
        return placed(node.at, convert, self.code(node))


def _offset(code: Code, index: int, environment: Values) -> Value:
    """`n + 1` cannot fail for a small integer, and is less work than a thunk for it."""
    if type(n := environment[index]) is int and -_SMALL < n < _SMALL:
        return code(environment)
    return Thunk(code, environment)


def placed(at: Token, convert: Callable[[Value], Value], code: Code) -> Code:
    """Gives `convert` of what the code gives, with a place for their errors."""

    def run(environment: Values) -> Value:
        try:
            return convert(code(environment))
        except EvaluationError as error:
            raise error.at(at) from None

    return run


def unsupported(at: Token, what: str) -> ModelError:
    return at.error(f"{what} is not supported", "see spanproof cspm --help for the list")


def together(codes: Iterable[Code]) -> Callable[[Values], Values]:
    """Gives the results of all the codes."""
    match every := list(codes):
        case []:
            return lambda _: ()
        case [only]:
            return lambda environment: (only(environment),)
        case [first, second]:
            return lambda environment: (first(environment), second(environment))
        case [first, second, third]:
            return lambda environment: (first(environment), second(environment), third(environment))
    return lambda environment: tuple([code(environment) for code in every])
