"""A value as people and programs write it → JSON.

Decides what is forgiven: trailing commas, comments, NaN and Infinity, and the notations of Node's
`util.inspect` and Python's `repr`. Tokens are rewritten, nothing is evaluated; a number keeps its
digits. Refuses to know what the value means, and to guess the end of one that breaks off.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from enum import Enum, auto
from typing import Final, NamedTuple

from spanproof.formats.unicode import repair_json
from spanproof.guards.repeats import repeat_possessively

_TEXT: Final = "|".join(
    quote + repeat_possessively(rf"[^{quote}\\]++|\\.") + quote for quote in "\"'`"
)
_TOKEN: Final = re.compile(
    rb"""\s*+(?:
    (?P<text>%b)
    |(?P<skipped>//.*+|/\*.{0,400}?\*/
      |(?:[A-Z][\w$]*+(?:\(\d++\))?|\[\w++:\ null\ prototype\]|<ref\ \*\d++>)\ (?=[{\[]))
    |(?P<more>\.\.\.\ \d++\ more\ \w++)
    |(?P<hidden>\[(?!NaN|Infinity|True|False|None)[A-Z][\w$]*+(?:[:\ ][^][]{0,100}+)?\]
      |<\d++\ empty\ items?>|<Buffer[^<>]{0,400}+>)
    |(?P<mark>[][{},:+]|=>)
    |(?P<date>\d{4}-\d\d-\d\dT[\d:.]++Z)
    |(?P<number>-?\d++(?:\.\d++)?(?:[eE][-+]?\d++)?)
    |(?P<word>-?[A-Za-z_$][\w$]*+)
    |(?P<end>$))"""
    % _TEXT.encode(),
    re.VERBOSE,
)
_WORDS: Final = {
    **dict.fromkeys((b"null", b"undefined", b"None"), b"null"),
    **dict.fromkeys((b"true", b"True"), b"true"),
    **dict.fromkeys((b"false", b"False"), b"false"),
    **dict.fromkeys((b"NaN", b"nan"), b'"NaN"'),
    **dict.fromkeys((b"Infinity", b"inf"), b'"Infinity"'),
    **dict.fromkeys((b"-Infinity", b"-inf"), b'"-Infinity"'),
}
_ESCAPE: Final = re.compile(rb'\\.|"')
_ESCAPES: Final = {b'"': b'\\"', b"\\'": b"'", b"\\`": b"`", b"\\x": b"\\u00", b"\\v": b"\\u000b"}
_STRICT: Final = (b'"', b"null", b"true", b"false")
_CLOSING: Final = {b"{": b"}", b"[": b"]"}


class Parsed(NamedTuple):
    """`json` is None where the value breaks: at `column` of its `line`-th line, from 0."""

    json: bytes | None
    line: int
    column: int
    shortened: int = 0  # places where the writer left something out
    relaxed: bool = False  # it was no JSON
    n_repaired: int = 0  # texts with half of a surrogate pair


class _Due(Enum):
    KEY = auto()
    COLON = auto()
    VALUE = auto()
    COMMA = auto()
    MORE_TEXT = auto()


def parse(lines: Iterable[bytes], column: int) -> Parsed:
    """The list or object that opens at a column of the first line. Linear in what it reads."""
    writer, n = _Writer(), -1
    for n, line in enumerate(lines):
        while (token := _TOKEN.match(line, column)) is None or token.lastgroup != "end":
            kind = token and token.lastgroup
            if not (token and kind and writer.take(kind, token[kind])):
                return Parsed(None, n, column)
            column = token.end()
            if not writer.open:
                json = b"".join(writer.written)
                return Parsed(json, n, column, writer.shortened, writer.relaxed, writer.n_repaired)
        column = 0
    return Parsed(None, n + 1, 0)


class _Writer:
    """Takes tokens for as long as they can be one value."""

    def __init__(self) -> None:
        self.written: list[bytes] = []
        self.open: list[bytes] = []  # the brackets that will close
        self.shortened, self.relaxed, self.n_repaired = 0, False, 0
        self._due = _Due.VALUE

    def take(self, kind: str, token: bytes) -> bool:
        self.shortened += kind in {"more", "hidden"}
        self.relaxed |= kind not in {"mark", "number"} and not token.startswith(_STRICT)
        if kind == "text" and b"\\u" in token:
            repaired = repair_json(token, only_escapes=True)
            token, self.n_repaired = repaired.text, self.n_repaired + bool(repaired.n_changed)
        match kind, self._due:
            case "skipped" | "more", _:
                return True
            case "mark", _:
                return self._mark(token)
            case "text", _Due.MORE_TEXT:
                self.written[-1] = self.written[-1][:-1]
                return self._write(_text(token)[1:], _Due.COMMA)
            case "text" | "word" | "number", _Due.KEY:
                return self._write(_text(token) if kind == "text" else b'"%b"' % token, _Due.COLON)
            case _, _Due.VALUE:
                value = _value(kind, token)
                return value is not None and self._write(value, _Due.COMMA)
        return False

    def _mark(self, mark: bytes) -> bool:
        due, last = self._due, self.written[-1] if self.written else b""
        if mark in _CLOSING and due is _Due.VALUE:
            self.open.append(_CLOSING[mark])
            return self._write(mark, self._item())
        if mark in {b":", b"=>"} and due is _Due.COLON:
            return self._write(b":", _Due.VALUE)
        if mark == b"," and due is _Due.COMMA:
            return self._write(mark, self._item())
        if mark == b"+" and due is _Due.COMMA and last.endswith(b'"'):
            self._due = _Due.MORE_TEXT
            return True
        if [mark] == self.open[-1:] and (due is _Due.COMMA or last in {b",", b"{", b"["}):
            if last == b",":
                self.written.pop()
                self.relaxed = True
            return self._write(self.open.pop(), _Due.COMMA)
        return False

    def _item(self) -> _Due:
        return _Due.KEY if self.open[-1] == b"}" else _Due.VALUE

    def _write(self, token: bytes, due: _Due) -> bool:
        self.written.append(token)
        self._due = due
        return True


def _value(kind: str, token: bytes) -> bytes | None:
    match kind:
        case "text":
            return _text(token)
        case "word":
            return _WORDS.get(token)
        case "date":
            return b'"%b"' % token
    return b"null" if kind == "hidden" else token


def _text(token: bytes) -> bytes:
    """In double quotes, with JSON's escapes."""
    return b'"%b"' % _ESCAPE.sub(lambda found: _ESCAPES.get(found[0], found[0]), token[1:-1])
