"""The π-calculus as plain text, read into syntax trees.

    file    = { NAME ["(" names ")"] "=" process [";"] }
    process = par { "+" par }
    par     = form { "|" form }
    form    = prefix ["." form] | "[" name ("=" | "#") name "]" form | "new" names "." form
            | "!" form | "0" | NAME ["(" names ")"] | "(" process ")"
    prefix  = "tau" | name "(" names ")" | name "<" names ">"

A NAME starts with a capital letter, a name does not. `--` starts a comment.
Textbook notation is read too: x̄⟨y⟩ and x̄y, x̄.P and x.P without names, (νx)P, [x≠y]P, A⟨x⟩.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.guards.repeats import repeat_possessively
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.lts.tokens import NEW, OPEN_NEW, RESTRICTION, Tokens
from spanproof.topics.processes.lts.typeset import BEYOND_ASCII, SYMBOLS
from spanproof.topics.processes.pi.terms import Kind

_REST_OF_NAME: Final = repeat_possessively(rf"[\w']++|{BEYOND_ASCII}")
_TOKEN: Final = re.compile(rf"--.*|({RESTRICTION}|(?:\w|{BEYOND_ASCII}){_REST_OF_NAME}|\S)")
_SYMBOLS: Final = SYMBOLS | {"≠": "#"}
_LETTER: Final = re.compile(r"[^\W\d]\d*'*")  # as textbooks name channels: y, y₁, y′
_WORD: Final = re.compile(r"\w")
_KEYWORDS: Final = ("tau", "new", NEW)
_PREFIXES: Final = "write x(y).P to receive or x<y>.P to send; process names start with a capital"
_HINTS: Final = {
    "'": "write an output as x<y>.P",
    "\\": "write a restriction as new x.P",
    "^": "write a restriction as new x.P",
    "|": "write a parallel composition as P | Q",
    ".": "only tau, x(y), x<y> and new x are followed by a dot",
    "<": "start a channel name with a lower-case letter",
    ")": "check the parentheses",
}


@dataclass(slots=True)
class Syntax:
    """A term as it is written; the fields are those of `terms.Operator` and `terms.Shape`."""

    kind: Kind
    offset: int
    head: list[str] = field(default_factory=list)
    binds: list[str] = field(default_factory=list)
    parts: list[Syntax] = field(default_factory=list)
    equal: list[bool] = field(default_factory=list)
    callee: str = ""


class Equation(NamedTuple):
    source: Source
    offset: int
    parameters: list[str]
    body: Syntax


def parse_file(source: Source) -> dict[str, Equation]:
    """The definitions by name. Raises ModelError."""
    parser, equations = _Parser(source, _TOKEN, _SYMBOLS), dict[str, Equation]()
    while name := parser.next:
        if not name[0].isupper() or parser.barred:
            hint = _HINTS.get(name, "write Name(x, y) = …; join processes with `.`, `+` or `|`")
            raise parser.unexpected("a definition", hint)
        if name in equations:
            hint = f"rename it, or the definition on line {source.line(equations[name].offset)}"
            raise source.error(parser.offset, f"{name} is defined twice", hint)
        equations[name] = parser.equation()
    return equations


def parse_term(source: Source) -> Syntax:
    """One process. Raises ModelError."""
    parser = _Parser(source, _TOKEN, _SYMBOLS)
    term = parser.process()
    if parser.next:
        hint = _HINTS.get(parser.next, "join processes with `.`, `+` or `|`")
        raise parser.unexpected("the end of the process", hint)
    return term


class _Parser(Tokens):
    def equation(self) -> Equation:
        offset, name = self.offset, self.take()
        parameters = self._binders(")") if self.skip("(") else []
        self.expect("=", f"define {name}, or join it to the previous process with `.`, `+` or `|`")
        body = self.process()
        self.skip(";")
        return Equation(self.source, offset, parameters, body)

    def process(self) -> Syntax:
        return _joined("sum", self.separated("+", self._par))

    def _par(self) -> Syntax:
        return _joined("par", self.separated("|", self._form))

    def _form(self) -> Syntax:
        """A row of prefix-like forms, read in a loop: it may be long."""
        first = last = self._start()
        while _lacks_a_part(last):
            ends = last.kind in ("tau", "in", "out") and not self.skip(".")
            last.parts.append(Syntax("par", self.offset) if ends else self._start())
            last = last.parts[0]
        return first

    def _start(self) -> Syntax:
        offset = self.offset
        if self.next == "(":
            with self.parenthesised():
                return self.process()
        if self.next == "[":
            return self._tests()
        if self.skip("0"):
            return Syntax("par", offset)
        if self.skip("!"):
            return Syntax("bang", offset)
        if self.skip("tau"):
            return Syntax("tau", offset)
        if self.next in (NEW, OPEN_NEW):
            return Syntax("par", offset, binds=self._distinct(offset, self.restricted(self._name)))
        if self.barred:
            return Syntax("out", offset, self._barred_output())
        if self.skip("new"):
            if self.next in ("(", "."):
                raise self.unexpected("a name", "write new x, y.P")
            return Syntax("par", offset, binds=self._binders("."))
        if self.next[:1].isupper():
            callee = self.take()
            end = ")" if self.skip("(") else ">" if self.skip("<") else ""
            return Syntax("call", offset, self._names(end) if end else [], callee=callee)
        if not _WORD.match(self.next):
            raise self.unexpected(
                "a process", _HINTS.get(self.next, "write 0 for the inactive process")
            )
        channel = self.take()
        if self.skip("("):
            return Syntax("in", offset, [channel], self._binders(")"))
        if self.skip("<"):
            return Syntax("out", offset, [channel, *self._names(">")])
        if self.next == ".":
            return Syntax("in", offset, [channel])
        hint = "write a restriction as (νx)P or new x.P" if channel[0] == "v" else _PREFIXES
        raise self.unexpected(f"`(` or `<` after the channel {channel}", hint)

    def _barred_output(self) -> list[str]:
        """The channel and the names of x̄⟨y⟩, x̄ y, x̄y or x̄."""
        if not self._is_name():
            raise self.unexpected("a channel under the bar", _PREFIXES)
        offset, written, barred, word = self.offset, self.written, self.barred, self.take()
        channel, rest = word[:barred], word[barred:]
        if self.skip("<"):
            return [word, *self._names(">")]
        if self.next == "(":
            hint = f"write {word}<y> to send y, or new y.{word}<y> to send a new name"
            raise self.source.error(
                offset, f"{written}(…) is ambiguous: textbooks use it in two ways", hint
            )
        if self._is_name() and not self.barred:
            return [word, self.take()]
        if sent := re.fullmatch(rf"(\d*'*)({_LETTER.pattern})?", rest):
            return [channel + sent[1], *filter(None, [sent[2]])]
        hint = f"write {word}<> or {channel}<{rest}>"
        raise self.source.error(
            offset, f"{written} is ambiguous: the channel name is unclear", hint
        )

    def _tests(self) -> Syntax:
        tests, hint = Syntax("test", self.offset), "write [x=y]P for a match, [x#y]P for a mismatch"
        while self.skip("["):
            first = self._name()
            if self.next not in ("=", "#"):
                raise self.unexpected("`=` or `#`", hint)
            tests.equal.append(self.take() == "=")
            tests.head += first, self._name()
            self.expect("]", hint)
        return tests

    def _binders(self, end: str) -> list[str]:
        return self._distinct(self.offset, self._names(end))

    def _distinct(self, offset: int, names: list[str]) -> list[str]:
        seen = set()
        for name in names:
            if name in seen:
                raise self.source.error(offset, f"{name} is bound twice", "rename one of them")
            seen.add(name)
        return names

    def _names(self, end: str) -> list[str]:
        names = [] if self.next == end else self.separated(",", self._name)
        self.expect(end, f"separate names by commas, and end them with `{end}`")
        return names

    def _is_name(self) -> bool:
        word = self.next
        return bool(_WORD.match(word)) and not word[0].isupper() and word not in _KEYWORDS

    def _name(self) -> str:
        if self.barred:
            raise self.unexpected("a name", "only the channel of an output has a bar: x̄⟨y⟩")
        if not self._is_name():
            hint = "a name starts with a lower-case letter or a digit, and is neither tau nor new"
            raise self.unexpected("a name", hint)
        return self.take()


def _joined(kind: Kind, parts: list[Syntax]) -> Syntax:
    return parts[0] if len(parts) == 1 else Syntax(kind, parts[0].offset, parts=parts)


def _lacks_a_part(form: Syntax) -> bool:
    return not form.parts and (bool(form.binds) or form.kind not in ("par", "call"))
