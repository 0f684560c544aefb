"""Text → CCS definitions. CAAL's grammar, with several postfix operators and `rec X.P`.

program = {["agent"] NAME "=" sum ";" | "set" NAME "=" labels ";"}
sum = par {"+" par}     par = prefix {"|" prefix}     prefix = {action "." | "rec" NAME "."} post
post = ("0" | NAME | "(" sum ")") {"\\" (labels | NAME) | "[" new "/" old {"," new "/" old} "]"}

Textbook notation is read too: ā for 'a, μX.P for rec X.P, and (νa)P for P \\ {a}.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from itertools import count
from typing import Final

from spanproof.errors import suggestion
from spanproof.guards.repeats import repeat_possessively
from spanproof.topics.processes.ccs.terms import Operator, Term, Terms
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.lts.tokens import NEW, OPEN_NEW, RESTRICTION, Tokens
from spanproof.topics.processes.lts.typeset import BEYOND_ASCII

_REST_OF_NAME: Final = repeat_possessively(rf"[A-Za-z0-9?!_'#^-]++|{BEYOND_ASCII}")
_TOKEN: Final = re.compile(
    rf"\*.*|({RESTRICTION}|[μµ𝜇](?=\s*[A-Z])|’"
    rf"|(?:[A-Za-z]|{BEYOND_ASCII}){_REST_OF_NAME}|\S)"
)
_CASES: Final = "start processes in upper case and actions in lower case: P = a.'b.P;"


@dataclass(slots=True)
class Program:
    """Definitions by name, and where each stands."""

    terms: Terms = field(default_factory=Terms)
    bodies: dict[str, Term] = field(default_factory=dict)
    places: dict[str, tuple[Source, int]] = field(default_factory=dict)
    sets: dict[str, tuple[str, ...]] = field(default_factory=dict)


def parse_program(source: Source) -> Program:
    """Raises ModelError."""
    program = Program()
    _Parser(source, program).read_sets()  # a set may be used before it is declared
    parser = _Parser(source, program)
    while parser.tokens.next:
        parser.statement()
    parser.check_names()
    return program


def parse_term(source: Source, program: Program) -> Term:
    """A term over the program's definitions. Raises ModelError."""
    parser = _Parser(source, program)
    term = parser.choice()
    parser.tokens.skip(";")
    if parser.tokens.next:
        raise parser.tokens.unexpected("`+`, `|` or the end of the term")
    parser.check_names()
    return term


class _Parser:
    def __init__(self, source: Source, program: Program) -> None:
        self.tokens, self.error = Tokens(source, _TOKEN), source.error
        self.program, self.terms = program, program.terms
        self.used: dict[str, int] = {}
        self.bound: dict[str, str] = {}  # by `rec`: the definition that a variable stands for

    def read_sets(self) -> None:
        tokens = self.tokens
        while tokens.next:
            if tokens.take() == "set" and tokens.next[:1].isupper():
                if tokens.next in self.program.sets:
                    raise self.error(tokens.offset, f"the set {tokens.next} is declared twice")
                name = self.head()
                self.program.sets[name] = self.labels()

    def statement(self) -> None:
        tokens = self.tokens
        if tokens.skip("set"):
            self.head()
            self.labels()
        else:
            tokens.skip("agent")
            self.declare(tokens.next)
            name = self.head()
            self.program.bodies[name] = self.choice()
        if tokens.next:
            tokens.expect(";", "end each definition with `;`")

    def head(self) -> str:
        if not self.tokens.next[:1].isupper() or self.tokens.barred:
            raise self.tokens.unexpected("a name to define", _CASES)
        name = self.tokens.take()
        self.tokens.expect("=", "CCS has no parameters: define one process for each value")
        return name

    def declare(self, name: str) -> None:
        if first := self.program.places.get(name):
            hint = f"rename it, or the definition on line {first[0].line(first[1])}"
            raise self.error(self.tokens.offset, f"{name} is defined twice", hint)
        self.program.places[name] = (self.tokens.source, self.tokens.offset)

    def check_names(self) -> None:
        for name, offset in self.used.items():
            if name not in self.program.bodies:
                hint = suggestion(name, self.program.bodies, f"define it: {name} = …;")
                raise self.error(offset, f"{name} is not defined", hint)

    def choice(self) -> Term:
        return self.joined("+", self.tokens.separated("+", self.parallel))

    def parallel(self) -> Term:
        return self.joined("|", self.tokens.separated("|", self.prefix))

    def joined(self, operator: Operator, parts: list[Term]) -> Term:
        return parts[0] if len(parts) == 1 else self.terms[operator, (), tuple(parts)]

    def prefix(self) -> Term:
        outer, layers = self.bound, list(iter(self.layer, None))
        term = self.postfix()
        for operator, words in reversed(layers):
            if operator == "name":
                self.program.bodies[words[0]] = term
            term = self.terms[operator, words, () if operator == "name" else (term,)]
        self.bound = outer
        return term

    def layer(self) -> tuple[Operator, tuple[str, ...]] | None:
        """The action, `rec X` or restriction that is next, if one is."""
        tokens = self.tokens
        if tokens.next in (NEW, OPEN_NEW):
            return "\\", tuple(sorted(set(tokens.restricted(self.label))))
        if tokens.skip("'"):
            word = "'" + self.label()
        elif not tokens.next[:1].islower():
            return None
        elif tokens.barred and tokens.next in (TAU, "τ"):
            raise tokens.unexpected("an action", "tau has no co-action")
        else:
            word = "'" * bool(tokens.barred) + tokens.take()
        recurs = word in ("rec", "μ") and tokens.next[:1].isupper()
        layer: tuple[Operator, tuple[str, ...]] = (
            ("name", (self.recursion(),)) if recurs else (".", (word,))
        )
        tokens.expect(".", f"follow an action with a process: {word}.0")
        return layer

    def recursion(self) -> str:
        """`rec X` defines X@1: no text can spell that name."""
        names = (f"{self.tokens.next}@{n}" for n in count(1))
        name = next(name for name in names if name not in self.program.places)
        self.declare(name)
        self.bound = self.bound | {self.tokens.take(): name}
        return name

    def postfix(self) -> Term:
        term = self.atom()
        while True:
            if self.tokens.skip("\\"):
                term = self.terms["\\", self.restricted(), (term,)]
            elif self.tokens.skip("["):
                term = self.terms["[]", self.relabelling(), (term,)]
            else:
                return term

    def atom(self) -> Term:
        tokens = self.tokens
        if tokens.next == "(":
            with tokens.parenthesised():
                return self.choice()
        if tokens.skip("0"):
            return self.terms["+", (), ()]
        if not tokens.next[:1].isupper() or tokens.barred:
            raise tokens.unexpected("a process", _CASES)
        name = self.bound.get(tokens.next, tokens.next)
        self.used.setdefault(name, tokens.offset)
        tokens.take()
        return self.terms["name", (name,), ()]

    def restricted(self) -> tuple[str, ...]:
        name, sets = self.tokens.next, self.program.sets
        if not name[:1].isupper():
            return self.labels()
        if name not in sets:
            hint = suggestion(name, sets, f"declare it: set {name} = {{a, b}};")
            raise self.error(self.tokens.offset, f"the set {name} is not declared", hint)
        return sets[self.tokens.take()]

    def labels(self) -> tuple[str, ...]:
        self.tokens.expect("{", "write a set of labels as {a, b}")
        labels = [] if self.tokens.next == "}" else self.tokens.separated(",", self.label)
        self.tokens.expect("}")
        return tuple(sorted(set(labels)))

    def relabelling(self) -> tuple[str, ...]:
        tokens = self.tokens
        renamed: dict[str, str] = {}
        while not renamed or tokens.skip(","):
            new = TAU if tokens.skip(TAU) else self.label()
            tokens.expect("/", "write [new/old]")
            if tokens.next in renamed:
                raise self.error(tokens.offset, f"{tokens.next} is relabelled twice")
            renamed[self.label()] = new
        tokens.expect("]")
        return tuple(word for old in sorted(renamed) for word in (renamed[old], old))

    def label(self) -> str:
        if self.tokens.barred:
            raise self.tokens.unexpected("a label", f"leave out the bar: {self.tokens.next}")
        if not self.tokens.next[:1].islower() or self.tokens.next in (TAU, "τ", NEW):
            raise self.tokens.unexpected(
                "a label", "a label starts with a lower-case letter and is not tau"
            )
        return self.tokens.take()
