"""The declarations of a CSPm script, with its includes read and each function's clauses joined.

Knows the grammar and where a declaration may stand; nothing about what names mean.
FDR takes every include from the folder of the script that was loaded (libcspm, Parser/Monad.hs:
rootDir); here that folder is tried after the folder of the including file.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import count
from pathlib import Path
from typing import Final

from spanproof.errors import TraceError, suggestion
from spanproof.topics.processes.cspm import syntax
from spanproof.topics.processes.cspm.grammar import Expressions
from spanproof.topics.processes.cspm.syntax import Declaration, Definition, Node, Option, Tag
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.sources import ModelError, Source, read_source

_INCLUDES_MAX: Final = 1000
_FORBIDDEN: Final = {
    "let": {"channel", "datatype", "subtype", "nametype", "assert", "print", "module", "instance"},
    "module": {"assert", "print"},
    "Timed": {"print"},
}
_ENDS: Final = {"end", "within", "exports", "endmodule", "}"}
_PROPERTIES: Final = {  # with their models, the default first
    "deadlock free": ("F", "FD"),
    "divergence free": ("FD",),
    "deterministic": ("FD", "F"),
    "has trace": ("FD", "T", "F"),
}
_OPTIONS: Final = {
    "tau priority": ("",),
    "partial order reduce": ("precise", "hybrid", "fast"),
    "symmetry reduce": ("",),
}
_SYNONYMS: Final = {"livelock free": "divergence free", "tau priority over": "tau priority"}
_CONSTRAINTS: Final = ("Eq", "Ord", "Set", "Complete", "Inputable", "Yieldable")


class Parser(Expressions):
    """Reads one file or one piece of text. Every method raises ModelError.

    With `keep_going`, a mistake in an assertion makes it a `BrokenAssert`.
    """

    def __init__(
        self, source: Source, includer: Parser | None = None, *, keep_going: bool = False
    ) -> None:
        super().__init__(source)
        self.keep_going = keep_going
        self.notes: list[str] = includer.notes if includer else []
        self.files: tuple[str, ...] = (*(includer.files if includer else ()), source.path)
        self.sections: list[str] = includer.sections if includer else []
        self.includes: Iterator[int] = includer.includes if includer else count(1)

    def script(self) -> tuple[Declaration, ...]:
        return _joined(self.file())

    def file(self) -> list[Declaration]:
        found = self._declarations()
        self.finish()
        return found

    def local_declarations(self) -> tuple[Declaration, ...]:
        return self._section("let")

    def quoted(self) -> syntax.Quoted:
        at, start, body = self.next, self.position, self.expression()
        return syntax.Quoted(at, self.text_since(start), body)

    def assertion(self, at: Token) -> syntax.Assert:
        """What follows the keyword `assert`."""
        start, negated = self.position, bool(self.accept("not"))
        subject = self.quoted()
        if sign := self.accept("refines"):
            question = Option(sign, "refines", sign.model, self.quoted())
        elif self.next.kind == ":[":
            question = self._option(_PROPERTIES)
        else:
            hint = "write Spec [T= Impl, or P :[deadlock free]"
            if self.next.starts_line:
                raise subject.at.error("this assertion has no refinement and no property", hint)
            raise self.unexpected("a refinement or a property", hint)
        options: dict[str, Option] = {}
        while self.next.kind == ":[":
            option = self._option(_OPTIONS)
            if options.setdefault(option.words, option) is not option:
                raise option.at.error(f"the option {option.words} is given twice", "remove one")
        text = self.text_since(start)
        return syntax.Assert(at, text, negated, subject, question, tuple(options.values()))

    def _assertion_or_mistake(self, at: Token) -> Declaration:
        if not self.keep_going or self.sections:
            return self.assertion(at)
        start, n_open, unclaimed = self.position, len(self._open), dict(self._unclaimed)
        try:
            found = self.assertion(at)
            self.end_of_line()
        except ModelError as error:
            self._open[n_open:], self.sections[:], self._unclaimed = [], [], unclaimed
            self.skip_declaration(start)
            if self.position == start:
                raise
            return syntax.BrokenAssert(at, self.text_since(start), error)
        return found

    def end_of_line(self) -> None:
        if not self.next.starts_line:
            raise self.unexpected(
                "an operator or a new line", "check for a missing -> or an extra bracket"
            )

    def _option(self, known: dict[str, tuple[str, ...]]) -> Option:
        at, parts = self.take(), []
        while word := self.accept("name"):
            parts.append(word.text)
            self.accept("-")
        words = _SYNONYMS.get(" ".join(parts), " ".join(parts))
        if words not in known:
            hint = suggestion(words, known, "write one of: " + ", ".join(known))
            raise at.error(f"expected a known property or option, found :[{words}]", hint)
        model = known[words][0]
        if opening := self.accept("["):
            with self.inside(opening):
                model = self.expect("name", "write :[deadlock free [F]]").text
            if model not in known[words]:
                raise opening.error(
                    f"{words} does not accept [{model}]",
                    "leave it out, or write " + " or ".join(known[words]),
                )
        self.expect("]", "close the `:[`")
        if words == "symmetry reduce" and self.accept(":"):
            while not self.next.starts_line and self.accept("name"):  # its datatypes
                self.accept(",")
        if words not in {"has trace", "tau priority"}:
            return Option(at, words, model, None)
        self.accept(":")
        return Option(at, words, model, self.quoted())

    def _section(self, keyword: str) -> tuple[Declaration, ...]:
        self.sections.append(keyword)
        found = self._declarations()
        self.sections.pop()
        return _joined(found)

    def _declarations(self) -> list[Declaration]:
        found: list[Declaration] = []
        while (at := self.next).kind not in _ENDS:
            if found and not self.sections:
                self.end_of_line()
            for section, forbidden in _FORBIDDEN.items():
                if at.kind in forbidden and section in self.sections:
                    raise at.error(
                        f"{at} is not allowed inside `{section}`",
                        "move it to the top level",
                    )
            found += self._declaration()
        return found

    def _declaration(self) -> Iterable[Declaration]:
        if self.next.kind == "name" and self.peek(1).kind in {",", "::"}:
            return self._annotations()
        if not (
            at := self.accept(*_FORBIDDEN["let"], "include", "transparent", "external", "Timed")
        ):
            return [self._definition()]
        match at.kind:
            case "include":
                return self._included(self.expect("string", 'write include "file.csp"'))
            case "channel":
                names = self.separated(self._name)
                fields = self._fields(":")
                return [Tag(name, fields) for name in names]
            case "datatype" | "subtype":
                name = self._defined()
                tags = self.separated(lambda: Tag(self._name(), self._fields(".")), "|")
                return [syntax.Datatype(name, at.kind, tags)]
            case "nametype":
                return [syntax.Nametype(self._defined(), self.expression())]
            case "transparent" | "external":
                return map(syntax.External, self.separated(self._name))
            case "assert":
                return [self._assertion_or_mistake(at)]
            case "print":
                return [self.quoted()]
            case "module":
                return [self._module()]
            case "instance":
                return [
                    syntax.Instance(
                        self._defined(), self.qualified(self._name()), self._parameters()
                    )
                ]
        self._parameters()
        self.expect("{", "write Timed(f) { … }")
        self._section("Timed")
        self.expect("}", "close the Timed section")
        return [syntax.Timed(at)]

    def _name(self) -> Token:
        return self.expect("name", "a name starts with a letter and is not a keyword")

    def _defined(self) -> Token:
        name = self._name()
        self.expect("=", f"write {name.text} = …")
        return name

    def _fields(self, mark: str) -> tuple[Node, ...]:
        return syntax.chain(self.expression(), ".") if self.accept(mark) else ()

    def _parameters(self) -> tuple[Node, ...]:
        if self.next.starts_line or not (opening := self.accept("(")):
            return ()
        if not (found := self.arguments(opening)):
            raise opening.error("the argument list is empty", "leave out the parentheses")
        return found

    def _module(self) -> Declaration:
        name, parameters = self._name(), tuple(map(self.pattern, self._parameters()))
        private = self._section("module")
        exported = self._section("module") if self.accept("exports") else ()
        self.expect("endmodule", f"close the module {name.text}")
        return syntax.Module(name, parameters, private, exported)

    def _definition(self) -> Declaration:
        at, left = self.next, self.expression()
        if not self.accept("="):
            hint = suggestion(
                at.text,
                sorted(_FORBIDDEN["let"]),
                "write NAME = …; to continue a line, end it with its operator",
            )
            raise at.error(f"{at} starts a definition that has no `=`", hint)
        head, parameters = left, list[tuple[Node, ...]]()
        while isinstance(head, syntax.Operation) and head.operator == "call":
            parameters.insert(0, tuple(map(self.pattern, head.operands[1:])))
            head = head.operands[0]
        if isinstance(head, syntax.Name) and head.name != "_":
            return Definition(at, head.name, (syntax.Clause(tuple(parameters), self.expression()),))
        return syntax.Destructuring(at, self.pattern(left), self.expression())

    def _included(self, name: Token) -> list[Declaration]:
        hint = "give a path relative to the including file or to the main script"
        if next(self.includes) > _INCLUDES_MAX:
            raise name.error(f"more than {_INCLUDES_MAX} includes", "include each file once")
        try:
            source = read_source(str(self._path(name)))
        except OSError as error:
            raise name.error(f"cannot include {name}: {error.strerror}", hint) from None
        except TraceError as error:
            raise name.error(f"cannot include {name}: {error.found}", error.hint or hint) from None
        return Parser(source, self, keep_going=self.keep_going).file()

    def _path(self, name: Token) -> Path:
        tried = [Path(file).parent / name.text[1:-1] for file in (self.files[-1], self.files[0])]
        if not (found := {path.resolve(): path for path in tried if path.is_file()}):
            raise name.error("no such file")
        reading = {Path(file).resolve() for file in self.files}
        if not (paths := [path for real, path in found.items() if real not in reading]):
            raise name.error("it includes itself", "remove this include")
        if len(paths) > 1:
            place = f"{name.source.path}:{name.line}"
            self.notes.append(f"{place}: included {paths[0]}; FDR would include {paths[1]}")
        return paths[0]

    def _annotations(self) -> Iterable[Declaration]:
        names = self.separated(self._name)
        self.expect("::", "write f, g :: (Int) -> Bool")
        self._type()
        return map(syntax.Annotation, names)

    def _type(self) -> None:
        """Read a type; nothing is kept, because values are checked as they are evaluated."""
        if opening := self.accept("(", "{", "<", "(|"):
            with self.inside(opening):
                if self.next.kind != ")":
                    self.separated(self._type)
        else:
            name = self.qualified(self.expect("name", "write a type, such as (Int) -> Proc"))
            if name.name in _CONSTRAINTS and not self.next.starts_line:
                self._name()
        if self.next.kind == "->" and not (opening and opening.kind == "("):
            raise self.next.error("the arguments in a type need parentheses", "write (a) -> b")
        if self.accept("->", "=>", "=>*", "."):
            self._type()


def _joined(declarations: list[Declaration]) -> tuple[Declaration, ...]:
    """Adjacent clauses as one definition, and the annotations checked and dropped."""
    _check_annotations(declarations)
    joined: list[Declaration] = []
    functions: dict[str, Definition] = {}
    for new in declarations:
        if isinstance(new, Definition) and new.arities:
            if old := functions.get(new.name):
                if old is not joined.pop():
                    hint = f"move this clause next to the clause on line {old.at.line}"
                    raise new.at.error(f"the clauses of {new.name} are not adjacent", hint)
                if old.arities != new.arities:
                    hint = f"give it as many parameters as the clause on line {old.at.line}"
                    raise new.at.error(
                        f"this clause of {new.name} has a different number of parameters", hint
                    )
            functions[new.name] = old._replace(clauses=old.clauses + new.clauses) if old else new
            joined.append(functions[new.name])
        elif not isinstance(new, syntax.Annotation):
            joined.append(new)
    return tuple(joined)


def _check_annotations(declarations: list[Declaration]) -> None:
    """Each annotation has a definition to itself; channels declared together share a type."""
    types: dict[str, object] = {}
    for each in declarations:
        if isinstance(each, syntax.Datatype):
            types |= {tag.at.text: tag.at.text for tag in each.alternatives}
        if isinstance(each, Tag) and each.fields:
            types[each.at.text] = each.fields[0].at
        elif not isinstance(each, syntax.Annotation | syntax.Quoted):
            types[each.at.text] = each.at.text
    annotated: dict[object, Token] = {}
    for at in (each.at for each in declarations if isinstance(each, syntax.Annotation)):
        if at.text not in types:
            hint = suggestion(at.text, types, "define it, or remove the annotation")
            raise at.error(f"{at.text} has a type annotation but no definition", hint)
        if annotated.setdefault(types[at.text], at).line != at.line:
            raise at.error(f"the declaration of {at.text} has two type annotations", "remove one")
