"""The top level of a script and of its modules: first every name, then every body.

Declarations may therefore come in any order. An instance of a module declares the module's
contents afresh, so it has channels and datatypes of its own.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from spanproof.errors import suggestion
from spanproof.findings.durations import plural
from spanproof.topics.processes.cspm import definitions, dots, patterns, syntax
from spanproof.topics.processes.cspm.alphabet import Alphabet
from spanproof.topics.processes.cspm.expressions import compiled
from spanproof.topics.processes.cspm.laziness import Code, Thunk
from spanproof.topics.processes.cspm.library import built_ins
from spanproof.topics.processes.cspm.limits import Meter
from spanproof.topics.processes.cspm.parameters import Parameters
from spanproof.topics.processes.cspm.scopes import Binding, Program, Scope, placed, together
from spanproof.topics.processes.cspm.syntax import Declaration, Instance, Module, Tag
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import Symbol

_INSTANCES_MAX: Final = 1000


def top_level(declarations: tuple[Declaration, ...], meter: Meter) -> Scope:
    """The scope of a script, all of it compiled and nothing evaluated. Raises ModelError."""
    parameters = Parameters(meter)
    program = Program(compiled, Alphabet(), meter, parameters.roots, parameters.find)
    outermost = Scope(program)
    outermost.names = built_ins(program.alphabet)
    scope, linker = Scope(program, outermost), _Linker()
    linker.declare(declarations, scope, "")
    for compile_body in linker.bodies:
        compile_body()
    return scope


class _Linker:
    """A module M is kept among the names as `M::`, its value being its syntax and its scope."""

    def __init__(self) -> None:
        self.bodies: list[Callable[[], None]] = []
        self._n_instances = 0

    def declare(self, declarations: tuple[Declaration, ...], scope: Scope, qualifier: str) -> None:
        for (
            each
        ) in declarations:  # symbols first: they decide which names in patterns are variables
            match each:
                case Tag():
                    scope.program.alphabet.channels[
                        self._symbol(each, scope, qualifier, is_channel=True)
                    ] = None
                case syntax.Datatype(at, "datatype", tags):
                    symbols = dict.fromkeys(
                        self._symbol(tag, scope, qualifier, is_channel=False) for tag in tags
                    )
                    scope.declare(
                        at.text, at, Binding(at, dots.Datatype(qualifier + at.text, symbols))
                    )
                case syntax.Datatype(at) | syntax.Nametype(at):
                    scope.declare(
                        at.text, at, Binding(at, self._thunk(at, partial(_type, each, scope)))
                    )
                case Module(at):
                    scope.declare(f"{at.text}::", at, Binding(at, (each, scope)))
        for each in declarations:
            scope.program.roots.append((each, scope))
            self._define(
                definitions.defined_names(each, scope),
                scope,
                partial(definitions.thunks, each, scope, qualifier),
            )
        definitions.describe(declarations, scope)
        plain = [
            Instance(each.at, syntax.Name(each.at, each.at.text), ())
            for each in declarations
            if isinstance(each, Module) and not each.parameters
        ]
        for instance in plain + [each for each in declarations if isinstance(each, Instance)]:
            self._instantiate(instance, scope, qualifier)

    def _thunk(self, at: Token, compile_code: Callable[[], Code]) -> Thunk:
        codes: list[Code] = []
        self.bodies.append(lambda: codes.append(compile_code()))
        return Thunk(lambda _: codes[0](()), (), at)

    def _symbol(self, tag: Tag, scope: Scope, qualifier: str, *, is_channel: bool) -> Symbol:
        symbol = Symbol(qualifier + tag.at.text, is_channel=is_channel)
        scope.declare(tag.at.text, tag.at, Binding(tag.at, symbol))
        if tag.fields:
            as_field = dots.as_type if is_channel else dots.rectangular
            symbol.fields = self._thunk(
                tag.at, lambda: together(scope.converted(each, as_field) for each in tag.fields)
            )
        return symbol

    def _define(
        self, names: list[Token], scope: Scope, compile_maker: Callable[[], definitions.Maker]
    ) -> None:
        for at in names:
            scope.declare(at.text, at, Binding(at))

        def compile_body() -> None:
            for at, thunk in zip(names, compile_maker()([], ()), strict=True):
                scope.names[at.text].value = thunk

        self.bodies.append(compile_body)

    def _instantiate(self, instance: Instance, scope: Scope, qualifier: str) -> None:
        at, (module, home) = instance.at, _module(instance, scope)
        self._n_instances += 1
        if self._n_instances > _INSTANCES_MAX:
            raise at.error(
                f"more than {_INSTANCES_MAX} instances of modules",
                "check for a module that instantiates itself",
            )
        given = Scope(scope.program, home)
        pattern, arguments = (
            syntax.Operation(at, "tuple", each) for each in (module.parameters, instance.arguments)
        )
        self._define(
            patterns.variables([pattern], home),
            given,
            lambda: definitions.destructuring(pattern, scope.code(arguments), home),
        )
        inner = Scope(scope.program, given)
        self.declare(module.private + module.exported, inner, f"{qualifier}{at.text}::")
        exported = {name.text for each in module.exported for name in _names(each, inner)}
        for name, binding in inner.names.items():
            if name.partition("::")[0] in exported:
                scope.declare(f"{at.text}::{name}", at, binding)


def _module(instance: Instance, scope: Scope) -> tuple[Module, Scope]:
    at, name = instance.module
    if not (binding := scope.find(f"{name}::")):
        known = [key[:-2] for each in scope.chain() for key in each.names if key.endswith("::")]
        raise at.error(
            f"the module {name} is not defined", suggestion(name, known, "declare it first")
        )
    module, home = binding.value
    if len(module.parameters) != len(instance.arguments):
        raise at.error(
            f"{name} takes {plural(len(module.parameters), 'argument')}",
            f"see its declaration on line {module.at.line}",
        )
    return module, home


def _names(declaration: Declaration, scope: Scope) -> list[Token]:
    if isinstance(declaration, syntax.Datatype) and declaration.keyword == "datatype":
        return [declaration.at, *(tag.at for tag in declaration.alternatives)]
    return definitions.defined_names(declaration, scope) or [declaration.at]


def _type(node: syntax.Datatype | syntax.Nametype, scope: Scope) -> Code:
    if isinstance(node, syntax.Nametype):
        return scope.converted(node.body, dots.as_type)
    alternatives = Thunk(together(_alternative(tag, scope) for tag in node.alternatives))
    return lambda _: dots.Subtype(node.at.text, alternatives)


def _alternative(tag: Tag, scope: Scope) -> Code:
    symbol = scope.binding(syntax.Name(tag.at, tag.at.text)).value
    if not isinstance(symbol, Symbol):
        raise tag.at.error(f"{tag.at.text} is not a constructor", "declare it in a datatype")
    return placed(
        tag.at,
        partial(dots.alternative, symbol),
        together(scope.converted(each, dots.as_type) for each in tag.fields),
    )
