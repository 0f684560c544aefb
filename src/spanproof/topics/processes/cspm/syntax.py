"""The syntax tree of CSPm. A pattern is an expression of a restricted form."""

from __future__ import annotations

from typing import NamedTuple, TypeAlias

from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.sources import ModelError


class Literal(NamedTuple):
    """An integer or a character."""

    at: Token
    value: int | str


class Name(NamedTuple):
    """`x`, `M::x`, or the wildcard `_`."""

    at: Token
    name: str


class Operation(NamedTuple):
    """Every form that binds no name, its operands in the order of the text.

    `operator` is its first symbol, or one of: call, tuple, map, negate, `|>`, `<->`.
    """

    at: Token
    operator: str
    operands: tuple[Node, ...]


class Statement(NamedTuple):
    """A generator `pattern <- source`; without a pattern, a condition."""

    pattern: Node | None
    source: Node


class Collection(NamedTuple):
    """`{ }`, `< >` or `{| |}` by its opening bracket; an item may be a range `..`."""

    at: Token
    bracket: str
    items: tuple[Node, ...]
    statements: tuple[Statement, ...] = ()

    @property
    def has_range(self) -> bool:
        return any(isinstance(item, Operation) and item.operator == ".." for item in self.items)


class Let(NamedTuple):
    at: Token
    declarations: tuple[Declaration, ...]
    body: Node


class Field(NamedTuple):
    """`!e`, `.e`, `?p:S` or `$p:S`; `at` is the mark."""

    at: Token
    content: Node
    among: Node | None = None


class Prefix(NamedTuple):
    at: Token
    head: Node
    fields: tuple[Field, ...]
    then: Node


class Replicated(NamedTuple):
    """`operator statements @ body`; `events` is the interface, the alphabet or the links."""

    at: Token
    operator: str
    statements: tuple[Statement, ...]
    events: Node | None
    body: Node


class Clause(NamedTuple):
    """`(p, q)(r) = body`; a constant has no parameters."""

    parameters: tuple[tuple[Node, ...], ...]
    body: Node


class Definition(NamedTuple):
    """A constant or a function. As an expression, a lambda."""

    at: Token
    name: str
    clauses: tuple[Clause, ...]

    @property
    def arities(self) -> tuple[int, ...]:
        return tuple(map(len, self.clauses[0].parameters))


class Destructuring(NamedTuple):
    """`(x, y) = body`."""

    at: Token
    pattern: Node
    body: Node


class Tag(NamedTuple):
    """A channel, or one alternative of a type; `at` is its name."""

    at: Token
    fields: tuple[Node, ...]


class Datatype(NamedTuple):
    """`keyword` is datatype or subtype."""

    at: Token
    keyword: str
    alternatives: tuple[Tag, ...]


class Nametype(NamedTuple):
    at: Token
    body: Node


class External(NamedTuple):
    """One name after `transparent` or `external`."""

    at: Token


class Annotation(NamedTuple):
    """One name before `::`."""

    at: Token


class Option(NamedTuple):
    """`:[words [model]]: argument`."""

    at: Token
    words: str
    model: str
    argument: Quoted | None


class Assert(NamedTuple):
    """A refinement's question has the words "refines" and the implementation as argument."""

    at: Token
    text: str
    negated: bool
    subject: Quoted
    question: Option
    options: tuple[Option, ...]


class BrokenAssert(NamedTuple):
    """An assertion that could not be read, in a script that is read past it."""

    at: Token
    text: str
    error: ModelError


class Quoted(NamedTuple):
    """An expression with its text. As a declaration, a `print`."""

    at: Token
    text: str
    body: Node


class Module(NamedTuple):
    at: Token
    parameters: tuple[Node, ...]
    private: tuple[Declaration, ...]
    exported: tuple[Declaration, ...]


class Instance(NamedTuple):
    at: Token
    module: Name
    arguments: tuple[Node, ...]


class Timed(NamedTuple):
    at: Token


Node: TypeAlias = Literal | Name | Operation | Collection | Let | Prefix | Replicated | Definition
Declaration: TypeAlias = (
    Definition
    | Destructuring
    | Tag
    | Datatype
    | Nametype
    | External
    | Annotation
    | Assert
    | BrokenAssert
    | Quoted
    | Module
    | Instance
    | Timed
)


def chain(node: Node, operator: str) -> tuple[Node, ...]:
    """The operands of an associative operator, however they are bracketed."""
    found, pending = [], [node]
    while pending:
        node = pending.pop()
        if isinstance(node, Operation) and node.operator == operator:
            pending += reversed(node.operands)
        else:
            found.append(node)
    return tuple(found)
