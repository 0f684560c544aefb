"""The expressions of CSPm, parsed by precedence climbing (Pratt 1973).

Two things depend on the innermost open bracket: whether `>` closes a sequence, and whether a
line that starts with `(`, `<` or `-` begins the next declaration.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from spanproof.topics.processes.cspm.limits import INTEGER_MAX
from spanproof.topics.processes.cspm.syntax import (
    Clause,
    Collection,
    Declaration,
    Definition,
    Field,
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
from spanproof.topics.processes.cspm.tokens import Cursor, Token
from spanproof.topics.processes.lts.sources import ModelError, Source

_LOOSEST_FIRST: Final = (
    "@@", "\\ |\\", "|||", "[| [ |[ ‖_", "|~|", "[] [+", "/\\ /+", "[>", ";", "& -> ? ! $",
    ".", "or", "and", "not", "== != < <= > >=", "+ -", "* / %", "#", "^", "( [[",
)  # fmt: skip
_LEVEL: Final = {op: n for n, row in enumerate(_LOOSEST_FIRST, 1) for op in row.split()}
_CLOSING: Final = {
    "(": ")", "{": "}", "<": ">", "[": "]", "{|": "|}", "(|": "|)", "[|": "|]", "[[": "]",
    "|[": "]", "[+": "+]", "/+": "+\\", "if": "then", "then": "else", "let": "within",
}  # fmt: skip
_STARTS_OPERAND: Final = {"name", "number", "string", "character", "(", "{", "{|", "#", "if", "let"}
_MISPLACED: Final = {
    "||": "write P [| A |] Q or P [A || B] Q to synchronise, or P ||| Q to interleave",
    "|": "write a choice as P [] Q, a parallel composition as P [| A |] Q",
    "∈": "write member(x, S), or x <- S in a comprehension",
}
_ESCAPES: Final = {"n": "\n", "r": "\r", "t": "\t"}


def _unquoted(token: Token) -> str:
    return re.sub(r"\\(.)", lambda escape: _ESCAPES.get(escape[1], escape[1]), token.text[1:-1])


def _productions(events: Node) -> Node:
    """In a textbook's interface, {c} is all events of the channel c."""
    if isinstance(events, Collection) and events.bracket == "{" and events.items:
        return events._replace(bracket="{|")
    return events


class Expressions(Cursor, ABC):
    """Reads expressions and patterns. Every method raises ModelError."""

    def __init__(self, source: Source) -> None:
        super().__init__(source)
        self._open = ["let"]  # the top level is laid out as a `let` is
        self._unclaimed: dict[int, Token] = {}  # each `_` and `@@` not yet found in a pattern

    @abstractmethod
    def local_declarations(self) -> tuple[Declaration, ...]:
        """What stands between `let` and `within`."""

    def expression(self, level: int = 1) -> Node:
        """The longest expression whose operators are of this level or tighter."""
        start, left = self.next, self._operand()
        while _LEVEL.get(self.next.kind, 0) >= level and self._goes_on():
            is_prefix = self.next.kind in {"->", "?", "!", "$"}
            left = self._prefix(start, left) if is_prefix else self._infix(left, self.take())
        return left

    def pattern(self, node: Node) -> Node:
        """The expression, if it has the form of a pattern."""
        self._unclaimed.pop(node.at.offset, None)
        match node:
            case Name() | Literal() | Collection(_, "{", (), ()):
                pass
            case Collection(_, "{", (only,), ()):
                self.pattern(only)
            case Operation(_, "tuple" | "." | "^" | "@@", parts) | Collection(_, "<", parts, ()):
                for part in parts:
                    self.pattern(part)
            case _:
                hint = "a pattern is a name, a literal, _, (p, q), <p>^s, {}, {p}, p.q or p@@q"
                raise node.at.error(f"{node.at} is not allowed in a pattern here", hint)
        return node

    def finish(self) -> None:
        """Check that the whole text was read."""
        if self.next.kind != "end":
            hint = _MISPLACED.get(self.next.kind, "check the brackets and operators")
            raise self.next.error(f"unexpected {self.next}", hint)
        for at in self._unclaimed.values():
            raise at.error(f"{at} is allowed only in a pattern", "write a value here")

    def unexpected(self, wanted: str, hint: str) -> ModelError:
        return super().unexpected(wanted, _MISPLACED.get(self.next.kind, hint))

    def qualified(self, first: Token) -> Name:
        parts = [first.text]
        while self.accept("::"):
            parts.append(self.expect("name", "write Module::name").text)
        return Name(first, "::".join(parts))

    def arguments(self, opening: Token) -> tuple[Node, ...]:
        with self.inside(opening):
            return () if self.next.kind == ")" else self.separated(self.expression)

    @contextmanager
    def inside(self, opening: Token, *other_closings: str) -> Iterator[None]:
        """Read the inside of a bracket, then its closing."""
        self._open.append(opening.kind)
        yield
        closing = _CLOSING[self._open.pop()]
        if not self.accept(closing, *other_closings):
            hint = f"add the `{closing}` for the {opening} on line {opening.line}"
            raise self.unexpected(
                f"`{closing}`",
                "compare with ==" if self.next.kind == "=" and opening.kind == "if" else hint,
            )

    def _goes_on(self) -> bool:
        """Is the next token an operator of the expression before it?"""
        token, innermost = self.next, self._open[-1]
        if token.kind == ">" and token.text != ">":  # ⟩ never compares
            return False
        if token.kind == ">" and innermost == "<":
            after = self.peek(1)
            if after.kind in {"-", "<"}:  # `x > -1` compares, `#<x> - 1` and `<x> < s` close
                return (
                    not self.peek(-1).touches(token)
                    and after.touches(self.peek(2))
                    and not after.starts_line
                )
            return after.kind in _STARTS_OPERAND and not after.starts_line
        if token.kind in {"(", "<", "-"}:
            return not (token.starts_line and innermost == "let")
        return token.kind not in {"not", "#"}

    def _infix(self, left: Node, at: Token) -> Node:
        operator, level = at.kind, _LEVEL[at.kind] + 1
        middle: tuple[Node, ...] = ()
        match operator:
            case "(":
                return Operation(left.at, "call", (left, *self.arguments(at)))
            case "[[":
                return self._renaming(left, at)
            case "[|" | "[+" | "/+":
                with self.inside(at, *(["|>"] if operator == "[|" else [])):
                    middle = (self.expression(),)
                    operator = "|>" if self.next.kind == "|>" else operator
            case "|[":
                middle = self._gates(at)
                operator = "[|" if len(middle) == 1 else "||"
            case "‖_":
                operator, middle = "[|", (_productions(self._operand()),)
            case "[":
                with self.inside(at):
                    first = self.expression()
                    if self.accept("||"):
                        operator, middle = "||", (first, self.expression())
                    else:
                        operator, middle = "<->", (self._pairs(at, first, "<->"),)
            case "\\" | "|\\":
                level = _LEVEL["."]  # a set, which ends before any process operator
            case "&" | "^":
                level -= 1
            case "@@":
                self._unclaimed[at.offset] = at
        return Operation(at, operator, (left, *middle, self.expression(level)))

    def _gates(self, at: Token) -> tuple[Node, ...]:
        """The interface of `|[A]|` or `|[a, b]|`, or the two alphabets of `|[A | B]|`."""
        with self.inside(at):
            sets = [self._gate_set(at)]
            if self.accept("|", "||"):
                sets.append(self._gate_set(at))
        self.expect("|", "write P |[A]| Q, or P [| A |] Q")
        return tuple(sets)

    def _gate_set(self, at: Token) -> Node:
        items = () if self.next.kind == "]" else self.separated(self.expression)
        return _productions(items[0] if len(items) == 1 else Collection(at, "{", items))

    def _renaming(self, process: Node, at: Token) -> Node:
        with self.inside(at):
            if self.next.kind != "]":
                process = Operation(at, "[[", (process, self._pairs(at, self.expression(), "<-")))
            self.expect("]", "write P[[old <- new]]")
        return process

    def _pairs(self, at: Token, first: Node, arrow: str) -> Node:
        """`a <- b, c <- d | statements` as a set of pairs."""
        hint = (
            "write P[[old <- new]]"
            if arrow == "<-"
            else "write P [A || B] Q, P [a <-> b] Q or P [T= Q"
        )
        pairs = []
        while True:
            pairs.append(Operation(self.expect(arrow, hint), "tuple", (first, self.expression())))
            if not self.accept(","):
                return Collection(at, "{", tuple(pairs), self._comprehension())
            first = self.expression()

    def _prefix(self, start: Token, head: Node) -> Node:
        fields = []
        while mark := self.accept("?", "$", "!", "."):
            content = self.expression(_LEVEL["."])
            if mark.kind in {"!", "."}:
                fields += [Field(mark, part) for part in chain(content, ".")]
            else:
                among = self.expression(_LEVEL["or"]) if self.accept(":") else None
                fields.append(Field(mark, self.pattern(content), among))
        self.expect("->", "use ?, ! and $ only in a prefix (c!x -> P); elsewhere write c.x")
        return Prefix(start, head, tuple(fields), self.expression(_LEVEL["->"]))

    def _operand(self) -> Node:
        at = self.take()
        match at.kind:
            case "name":
                return self.qualified(at)
            case "_":
                self._unclaimed[at.offset] = at
                return Name(at, "_")
            case "number":
                if len(at.text) > 40 or int(at.text) > INTEGER_MAX:
                    raise at.error("this integer needs more than 64 bits", "use a smaller integer")
                return Literal(at, int(at.text))
            case "character":
                return Literal(at, _unquoted(at))
            case "string":
                return Collection(at, "<", tuple(Literal(at, c) for c in _unquoted(at)))
            case "not" | "#":
                return Operation(at, at.kind, (self.expression(_LEVEL[at.kind]),))
            case "-":
                operand = self.expression(_LEVEL["*"])
                if isinstance(operand, Literal) and isinstance(operand.value, int):
                    return Literal(at, -operand.value)
                return Operation(at, "negate", (operand,))
            case "(":
                with self.inside(at):
                    items = self.separated(self.expression)
                return items[0] if len(items) == 1 else Operation(at, "tuple", items)
            case "{" | "<" | "{|":
                with self.inside(at):
                    return self._collection(at)
            case "(|":
                with self.inside(at):
                    return Operation(
                        at, "map", () if self.next.kind == "|)" else self.separated(self._maplet)
                    )
            case "if":
                condition = self._enclosed(at)
                return Operation(
                    at, "if", (condition, self._enclosed(self.peek(-1)), self.expression())
                )
            case "let":
                with self.inside(at):
                    declarations = self.local_declarations()
                return Let(at, declarations, self.expression())
            case "\\":
                parameters = tuple(map(self.pattern, self.separated(self.expression)))
                self.expect("@", "write a lambda as \\x, y @ x + y")
                return Definition(at, "lambda", (Clause((parameters,), self.expression()),))
            case "μ":
                name = self.expect("name", "write μ X • a → X")
                if not self.accept("."):
                    self.expect("@", "write μ X • a → X")
                body = Definition(name, name.text, (Clause((), self.expression()),))
                return Let(at, (body,), Name(name, name.text))
            case "[]" | "|~|" | "|||" | ";" | "||" | "[|" | "|[" | "[+" | "[":
                return self._replicated(at)
        hint = "write < -1> with a space" if at.kind == "<-" else "add the missing operand"
        raise at.error(f"expected an expression, found {at}", hint)

    def _enclosed(self, opening: Token) -> Node:
        with self.inside(opening):
            return self.expression()

    def _maplet(self) -> Node:
        key = self.expression()
        return Operation(
            self.expect("=>", "write (| key => value |)"), "tuple", (key, self.expression())
        )

    def _collection(self, at: Token) -> Node:
        closing = _CLOSING[at.kind]
        items = () if self.next.kind == closing else self.separated(self.expression)
        if len(items) == 1 and at.kind != "{|" and (dots := self.accept("..")):
            last = () if self.next.kind in {closing, "|"} else (self.expression(),)
            items = (Operation(dots, "..", (*items, *last)),)
        return Collection(at, at.kind, items, self._comprehension())

    def _comprehension(self) -> tuple[Statement, ...]:
        return self.separated(self._statement) if self.accept("|") else ()

    def _statement(self, *more_arrows: str) -> Statement:
        first = self.expression()
        if self.accept("<-", ":", *more_arrows):
            return Statement(self.pattern(first), self.expression())
        return Statement(None, first)

    def _replicated(self, at: Token) -> Node:
        operator = at.kind
        events = self._enclosed(at) if operator in {"[|", "[+"} else None
        if operator == "|[":
            operator, (events, *alphabets) = "[|", self._gates(at)
            if alphabets:
                raise at.error(
                    "replicated parallel takes one alphabet, not two",
                    "write || x : S @ [A(x)] P(x)",
                )
        if operator == "[":
            with self.inside(at):
                operator, events = "<->", self._pairs(at, self.expression(), "<->")
        statements = self.separated(lambda: self._statement("∈"))
        self.expect("@", f"put a process before {at}, or replicate it, as in [] x : S @ P(x)")
        if operator == "||":
            events = self._enclosed(self.expect("[", "write || x : S @ [A(x)] P(x)"))
        return Replicated(at, operator, statements, events, self.expression())
