"""The tokens of CSPm, and a cursor over them. A token is also the place of an error.

The symbols of Roscoe's, Hoare's and Schneider's books are read as the tokens that they stand for.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import Final, NamedTuple, TypeVar

from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.sources import ModelError, Source
from spanproof.topics.processes.lts.typeset import described

T = TypeVar("T")

_TOKEN: Final = re.compile(
    r"""
      (?P<blank> \s+ | --[^\n]* )
    | (?P<comment> \{- )
    | (?P<keyword> (?: if|then|else|let|within|and|or|not|channel|datatype|subtype|nametype|assert
        |include|transparent|external|print|module|exports|endmodule|instance|Timed ) (?![\w']) )
    | (?P<name> [A-Za-z][A-Za-z0-9_₀-₉]*['′]* )
    | (?P<number> [0-9]+ )
    | (?P<string> "(?>(?>(?: [^"\\\n]++ | \\. ){1,1000})*)" )  # as in guards/repeats.py
    | (?P<character> '(?: [^'\\\n] | \\. )' )
    | (?P<refines> \[ (?: T | [FVR]D? ) =
        | ⊑ (?: _? (?: \{[A-Z]+\} | \[[A-Z]+\] ) | _[A-Z]+\b
            | (?: T | FD? )(?=\s) | [ ]+ (?: T | FD? )(?=[ ]+[A-Za-z]) | [ₜᵀ] | ᶠ[ᵈᴰ]? )? )
    | (?P<symbol> \|~\| | \|\|\| | <-> | =>\*? | \(\| (?: (?![~|]) | (?=\|\)) ) | >=(?!=)
        | \|[|\[\]})>\\] | \[[|\[\]>+] | \{\| | /[\\+] | \+[\]\\] | -> | <- | [=!<]= | \.\. | @@
        | [‖∥]_ | :[:\[] | [-+*/%\#^=<>(){}\[\]|\\;&?!$.:,@_] )
    | (?P<typeset> [^\x00-\x7f] )
    """,
    re.VERBOSE,
)
_COMMENT_MARK: Final = re.compile(r"\{-|-\}")
_TYPESET: Final = {  # a symbol: the kinds of its tokens
    written: kinds.split()
    for kinds, spellings in {
        "->": "→⟶", "[]": "□◻☐▢", "|~|": "⊓", "|||": "⫴⦀", "||": "‖∥", "/\\": "△∆", "[>": "▷⊳",
        "\\": "∖⧵", ";": "⨟⨾", "[[": "⟦", "] ]": "⟧", "{|": "⦃", "|}": "⦄", "{ }": "∅", "<-": "←",
        "<->": "↔", "<": "⟨\u2329\u3008", ">": "⟩\u232a\u3009", "^": "⌢⁀", "@": "•∙", "=": "≝≜≙",
        "<=": "≤⊆", ">=": "≥⊇", "!=": "≠", "and": "∧", "or": "∨", "not": "¬", "-": "−", "|": "∣",
        "∈": "∈", "μ": "μµ",
    }.items()
    for written in spellings
}  # fmt: skip
_INSTEAD: Final = {
    "“": '"', "”": '"', "’": "'", "‘": "'", "∪": "union(A, B)", "∩": "inter(A, B)", "Σ": "Events",
    "∉": "not member(x, S)", "⊒": "the specification first: Spec ⊑_T Impl", "✓": "SKIP", "⊥": "DIV",
    "τ": "a hidden event: (a -> P) \\ {a}",
}  # fmt: skip
_IN_ASCII: Final = str.maketrans("₀₁₂₃₄₅₆₇₈₉′ₜᵀᶠᵈᴰ", "0123456789'TTFDD")


class Token(NamedTuple):
    """`kind` is name, number, string, character, refines or end; otherwise the text itself."""

    kind: str
    text: str
    source: Source
    offset: int
    starts_line: bool

    def error(self, found: str, hint: str = "") -> ModelError:
        return self.source.error(self.offset, found, hint)

    def touches(self, following: Token) -> bool:
        return self.offset + len(self.text) == following.offset

    @property
    def model(self) -> str:
        """Of a refinement. A bare ⊑ is that of failures and divergences, as in the books."""
        return re.sub("[^A-Z]", "", self.text.translate(_IN_ASCII)) or "FD"

    @property
    def column(self) -> int:
        return self.offset - self.source.text.rfind("\n", 0, self.offset)

    @property
    def line(self) -> int:
        return self.source.line(self.offset)

    def __str__(self) -> str:
        return "the end of the input" if self.kind == "end" else f"`{printable(self.text, 40)}`"


def tokens(source: Source) -> Iterator[Token]:
    """The tokens of a text without blanks and comments, then `end`. Raises ModelError."""
    text, offset, end, starts_line = source.text, 0, 0, True
    while offset < len(text):
        if not (found := _TOKEN.match(text, offset)):
            raise _stray(source, offset)
        kind = found.lastgroup or ""
        after = _comment_end(source, offset) if kind == "comment" else found.end()
        if kind in {"blank", "comment"}:
            starts_line |= text.find("\n", offset, after) >= 0
        else:
            spelt = found[0].translate(_IN_ASCII) if kind == "name" else found[0]
            if kind == "typeset" and spelt not in _TYPESET:
                raise _stray(source, offset)
            kind = spelt.replace("∥", "‖") if kind in {"keyword", "symbol"} else kind
            kind, *more = _TYPESET[spelt] if kind == "typeset" else [kind]
            yield Token(kind, spelt, source, offset, starts_line)
            yield from (Token(each, "", source, after, starts_line=False) for each in more)
            end, starts_line = after, False
        offset = after
    yield Token("end", "", source, end, starts_line=True)


def _comment_end(source: Source, start: int) -> int:
    depth = 0
    for mark in _COMMENT_MARK.finditer(source.text, start):
        depth += 1 if mark[0] == "{-" else -1
        if not depth:
            return mark.end()
    raise source.error(
        start,
        "this comment is never closed",
        "close it with -}; if a set starts with a negative number, add a space: { -1..1}",
    )


def _stray(source: Source, offset: int) -> ModelError:
    character = source.text[offset]
    if character in "\"'":
        return source.error(offset, "this quote is never closed", "write \"text\" or 'c'")
    hint = "remove it, or check that this is a CSPm script"
    if character in _INSTEAD:
        hint = f"write {_INSTEAD[character]}"
    elif character.isalpha() or "\u0300" <= character <= "\u036f":
        hint = "use Latin letters without accents or bars; CSP has no co-actions"
    code = "" if character.isascii() else f", {described(character)},"
    return source.error(offset, f"`{printable(character)}`{code} is not part of CSPm", hint)


class Cursor:
    """Reads tokens from left to right; `next` is the first that has not been taken."""

    def __init__(self, source: Source) -> None:
        self._tokens = list(tokens(source))
        self.position = 0
        self.next = self._tokens[0]

    def peek(self, ahead: int) -> Token:
        return self._tokens[min(self.position + ahead, len(self._tokens) - 1)]

    def take(self) -> Token:
        taken, self.next = self.next, self.peek(1)
        self.position += 1
        return taken

    def skip_declaration(self, start: int) -> None:
        """From `start`, go to the first line that is indented no more than the token before."""
        self.position, column = start, self._tokens[start - 1].column
        self.next = self.peek(0)
        while self.next.kind not in {"end", "assert"} and not (
            self.next.starts_line and self.next.column <= column
        ):
            self.take()

    def accept(self, *kinds: str) -> Token | None:
        return self.take() if self.next.kind in kinds else None

    def expect(self, kind: str, hint: str) -> Token:
        if self.next.kind != kind:
            raise self.unexpected(f"a {kind}" if kind in {"name", "string"} else f"`{kind}`", hint)
        return self.take()

    def unexpected(self, wanted: str, hint: str) -> ModelError:
        return self.next.error(f"expected {wanted}, found {self.next}", hint)

    def separated(self, read: Callable[[], T], separator: str = ",") -> tuple[T, ...]:
        """One item or more."""
        items = [read()]
        while self.accept(separator):
            items.append(read())
        return tuple(items)

    def text_since(self, position: int) -> str:
        """The tokens taken since then, on one line and without comments."""
        taken = self._tokens[position : self.position]
        gaps = ["", *("" if a.touches(b) else " " for a, b in pairwise(taken))]
        texts = ["⊑_FD" if token.text == "⊑" else token.text for token in taken]
        return "".join(gap + text for gap, text in zip(gaps, texts, strict=True))
