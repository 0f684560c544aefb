"""Where the value of each variable goes in a script, and what is done with it there.

The graph ignores who calls a function, and any use that it does not know is `OPAQUE`. So it may
show a test that cannot happen, but it misses none.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable
from dataclasses import dataclass, field
from enum import Flag, auto
from typing import Final

from spanproof.topics.processes.cspm import definitions, patterns
from spanproof.topics.processes.cspm.scopes import Scope
from spanproof.topics.processes.cspm.syntax import (
    Collection,
    Declaration,
    Definition,
    Destructuring,
    Let,
    Literal,
    Name,
    Node,
    Operation,
    Prefix,
    Replicated,
    Statement,
    chain,
)
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import Symbol


class Effect(Flag):
    """What a use does with a value, given an operand."""

    NONE = 0
    OPAQUE = auto()
    TESTS = auto()  # compares its size with the operand
    DIVIDES = auto()  # takes the remainder by the operand
    SHIFTS = auto()  # changes its size by the operand
    EXTENDS = auto()  # makes a larger collection of it
    WRAPS = auto()  # puts it into a collection
    READS = auto()  # looks at its items
    WAITS = auto()  # passes it on after an event


@dataclass(eq=False, slots=True)
class Use:
    """A node of the graph. `output` is a channel, and the index of a field among so many."""

    effect: Effect = Effect.NONE
    onward: list[Use] = field(default_factory=list)
    operand: int | tuple[Node, Scope] | None = None
    output: tuple[Symbol, int, int] | None = None


_OPAQUE: Final = Use(Effect.OPAQUE)
_COMPARISONS: Final = frozenset(["==", "!=", "<", "<=", ">", ">="])
# For each argument: the effect, whether the value goes on into the result, and the operand.
_BUILT_INS: Final[dict[str, list[tuple[Effect, bool, int | None]]]] = {
    "card": [(Effect.NONE, True, None)],
    "length": [(Effect.NONE, True, None)],
    "null": [(Effect.TESTS, False, 0)],
    "empty": [(Effect.TESTS, False, 0)],
    "head": [(Effect.TESTS | Effect.READS, False, 0)],
    "tail": [(Effect.SHIFTS, True, 1)],
    "union": [(Effect.EXTENDS, True, None)] * 2,
    "diff": [(Effect.SHIFTS, True, None), (Effect.OPAQUE, False, None)],
    "member": [(Effect.OPAQUE, False, None), (Effect.READS, False, None)],
    "mapUpdate": [(Effect.EXTENDS, True, None), *[(Effect.WRAPS, True, None)] * 2],
    "mapLookup": [(Effect.READS, False, None), (Effect.OPAQUE, False, None)],
    "mapMember": [(Effect.READS, False, None), (Effect.OPAQUE, False, None)],
}


class Flows:
    """`uses` has a node for each variable and each function's result, by its declaration.

    The node of an argument is under the function's declaration and the argument's index.
    """

    def __init__(self) -> None:
        self.uses: dict[Hashable, Use] = defaultdict(Use)
        self.names: dict[Token, str] = {}  # as in "C's parameter n"
        self.mentions: Counter[Symbol] = Counter()  # except as {| channel |}
        self._owner, self._is_guarded = "the process", False

    def add(self, root: Node | Declaration, scope: Scope) -> None:
        """Add a declaration, or an expression that is in none."""
        if not scope.n_locals:
            self._owner, self._is_guarded = "the process", False
        if isinstance(root, Destructuring):
            self._walk(root.body, scope, self._pattern(root.pattern, scope, "variable"))
        elif isinstance(root, Definition):
            self._define(root, scope, self.uses[root.at])
        elif isinstance(root, Node):
            self._walk(root, scope)

    def _define(self, node: Definition, scope: Scope, result: Use) -> None:
        outer = self._owner, self._is_guarded
        self.names[node.at] = f"{self._owner}'s variable {node.name}"
        if node.arities or not scope.n_locals:
            self._owner = node.name
        self._is_guarded = False
        for clause in node.clauses:
            for index, parameter in enumerate(sum(clause.parameters, ())):
                use = self._pattern(parameter, scope, "parameter")
                self.uses[node.at, index].onward.append(use)
                for place in range(len(_tuple_items(parameter))):
                    self.uses[node.at, index, place].onward.append(use.onward[place])
            self._walk(clause.body, definitions.clause_scope(clause, scope), result)
        self._owner, self._is_guarded = outer

    def _pattern(self, node: Node, scope: Scope, kind: str) -> Use:
        """The use that matching the pattern is."""
        match node:
            case Name() if patterns.is_variable(node, scope):
                self.names[node.at] = f"{self._owner}'s {kind} {node.name}"
                return self.uses[node.at]
            case Name():
                return Use()
            case Literal():
                return Use(Effect.TESTS, operand=(node, scope))
            case Operation(_, "tuple" | "@@", parts):
                return Use(onward=[self._pattern(part, scope, kind) for part in parts])
            case Operation(_, ".", parts):
                for part in parts:
                    self._pattern(part, scope, kind)
                return _OPAQUE
        items, rest = list[Node](), []
        for part in chain(node, "^"):
            if isinstance(part, Collection):
                items += part.items
            else:
                rest.append(self._pattern(part, scope, kind))
        for item in items:
            self._pattern(item, scope, kind)
        effect = Effect.TESTS | Effect.READS if items else Effect.TESTS
        return Use(effect, [Use(Effect.SHIFTS, rest, len(items))] if rest else [], len(items))

    def _walk(self, node: Node, scope: Scope, into: Use = _OPAQUE) -> None:
        """Add an expression whose value has the use `into`."""
        match node:
            case Name():
                if isinstance((binding := scope.binding(node)).value, Symbol):
                    self.mentions[binding.value] += 1
                elif binding.at:
                    self.uses[binding.at].onward.append(into)
            case Operation(_, "call", (Name() as callee, *arguments)):
                self._call(callee, arguments, scope, into)
            case Operation():
                for operand, use in zip(
                    node.operands, _operand_uses(node, scope, into), strict=True
                ):
                    self._walk(operand, scope, use)
            case Collection():
                self._collection(node, scope, into)
            case Let(_, declarations, body):
                inner = definitions.local_scope(declarations, scope)
                for declaration in declarations:
                    self.add(declaration, inner)
                self._walk(body, inner, into)
            case Definition():
                self._define(node, scope, _OPAQUE)
            case Prefix():
                self._prefix(node, scope)
            case Replicated(_, operator, statements, events, body):
                inner = self._generators(statements, scope)
                self._walk(body, inner)
                if events:
                    self._walk(events, scope if operator == "[|" else inner)

    def _call(self, callee: Name, arguments: list[Node], scope: Scope, into: Use) -> None:
        binding, uses = scope.binding(callee), [_OPAQUE] * len(arguments)
        self._walk(callee, scope, into if len(binding.arities) == 1 else _OPAQUE)
        if binding.definition and len(binding.arities) == 1:
            for index, argument in enumerate(arguments):
                self._pass(argument, scope, binding.definition[0], index)
            return
        if binding.strict and callee.name in _BUILT_INS:
            uses = [Use(e, [into] * goes_on, n) for e, goes_on, n in _BUILT_INS[callee.name]]
        for argument, use in zip(arguments, uses, strict=True):
            self._walk(argument, scope, use)

    def _pass(self, argument: Node, scope: Scope, function: Definition, index: int) -> None:
        """The items of a tuple stay apart if every clause takes it apart."""
        effect, items = Effect.WAITS if self._is_guarded else Effect.NONE, _tuple_items(argument)
        sizes = {len(_tuple_items(clause.parameters[0][index])) for clause in function.clauses}
        if items and sizes == {len(items)}:
            for place, item in enumerate(items):
                self._walk(item, scope, Use(effect, [self.uses[function.at, index, place]]))
        else:
            self._walk(argument, scope, Use(effect, [self.uses[function.at, index]]))

    def _collection(self, node: Collection, scope: Scope, into: Use) -> None:
        inner = self._generators(node.statements, scope)
        for item in node.items:
            if node.bracket != "{|":
                self._walk(item, inner, Use(Effect.WRAPS, [into]))
            elif patterns.constant(item, inner) is None:
                self._walk(item, inner)

    def _generators(self, statements: tuple[Statement, ...], scope: Scope) -> Scope:
        for pattern, source in statements:
            self._walk(source, scope)
            if pattern:
                scope = self._bind(pattern, scope)
        return scope

    def _bind(self, pattern: Node, scope: Scope) -> Scope:
        self._pattern(pattern, scope, "variable")
        return scope.with_locals(patterns.variables([pattern], scope))

    def _prefix(self, node: Prefix, scope: Scope) -> None:
        head, *given = chain(node.head, ".")
        parts = [(True, part, None) for part in given] + [
            (each.at.kind in "!.", part, each.among)
            for each in node.fields
            for part in ([each.content] if each.among else chain(each.content, "."))
        ]
        channel = patterns.constant(head, scope)
        self._walk(head, scope)
        for index, (is_output, part, among) in enumerate(parts):
            if among:
                self._walk(among, scope)
            if not is_output:
                scope = self._bind(part, scope)
            elif isinstance(channel, Symbol):
                self._walk(part, scope, Use(output=(channel, index, len(parts))))
            else:
                self._walk(part, scope)
        outer, self._is_guarded = self._is_guarded, True
        self._walk(node.then, scope)
        self._is_guarded = outer


def _tuple_items(node: Node) -> tuple[Node, ...]:
    return node.operands if isinstance(node, Operation) and node.operator == "tuple" else ()


def _operand_uses(node: Operation, scope: Scope, into: Use) -> list[Use]:
    others = [(other, scope) for other in reversed(node.operands)]
    match node.operator:
        case "if":
            return [_OPAQUE, into, into]
        case "tuple" | "#":
            return [into] * len(others)
        case "^":
            return [Use(Effect.EXTENDS, [into])] * 2
        case "+":
            return [Use(Effect.SHIFTS, [into], other) for other in others]
        case "-":
            return [Use(Effect.SHIFTS, [into], others[0]), _OPAQUE]
        case "%":
            return [Use(Effect.DIVIDES, [], others[0]), _OPAQUE]
        case operator if operator in _COMPARISONS:
            return [Use(Effect.TESTS, [], other) for other in others]
    return [_OPAQUE] * len(others)
