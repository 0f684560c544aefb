"""Splits SQL of any dialect, or a document such as MongoDB's, into nested operands. Linear time.

It is no parser: it takes statements that were cut, or that have other text after them.
Sources: the chapters on lexical structure in the manuals of PostgreSQL, MySQL and SQLite.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from functools import cache
from typing import Final, NamedTuple, TypeAlias


class Kind(Enum):
    COMMENT = auto()
    STRING = auto()
    DOLLARS = auto()  # PostgreSQL's $tag$…$tag$
    QUOTED = auto()  # in double quotes: a name, or a string of MySQL, SQLite or JSON
    NAME = auto()  # in backticks or brackets
    PLACEHOLDER = auto()
    NUMBER = auto()
    WORD = auto()
    KEYWORD = auto()  # also a comparison, a comma, and any other sign that ends an operand
    JOINER = auto()
    GROUP = auto()


class Token(NamedTuple):
    """`text` is without quotes, and begins at `start`. That of a keyword is in upper case.

    A group has its opening sign as `text`, and its contents as `operands`.
    """

    kind: Kind
    text: str
    start: int
    operands: Sequence[Operand] = ()

    @property
    def end(self) -> int:
        return self.start + len(self.text)


Operand: TypeAlias = list[Token]
"""Tokens that belong together, such as `lower(u.name)::text`; or one keyword."""

COMPARISONS: Final = frozenset(
    {"=", "==", "<>", "!=", "<=>", ":=", "=>", "~", "IN", "IS", "LIKE", "ILIKE", "GLOB", "REGEXP"}
)
_KEYWORDS: Final = COMPARISONS | {
    *("SELECT", "INSERT", "REPLACE", "UPSERT", "INTO", "WITH", "VALUES", "UNNEST", "SET", "FROM"),
    *("WHERE", "HAVING", "AND", "OR", "ON", "AS", "BY", "USING", "UNION", "WHEN", "THEN", "ELSE"),
}
_SKIPPED: Final = frozenset({"NOT", "DISTINCT", "VARYING", "ROW"})  # they change no role
_INTRODUCER: Final = r"(?i)_\w++|binary|text|varchar|bytea|uuid"  # before a string
_DEPTH_MAX: Final = 24  # deeper brackets are ignored, so that work on each level stays linear
_PREFIX: Final = r"(?:[EeNnXxBbRr]|[Uu]&)?"


@cache
def _compile(*, has_escapes: bool) -> re.Pattern[str]:
    def quoted(kind: str, q: str) -> str:
        inner = rf"[^{q}\\]++|\\.?|{q}{q}" if has_escapes else f"[^{q}]++|{q}{q}"
        return f"{q}(?P<{kind}>(?>(?:{inner})*)){q}?"

    alternatives = (
        _PREFIX + quoted("STRING", "'"),
        r"(?P<NUMBER>0[xX][\da-fA-F]++|\d++(?!\w))",
        r"(?P<WORD>\w[\w$]*+(?:'(?:t|s|re|ve|ll)(?=\s))?)",  # "can't" opens no string
        quoted("QUOTED", '"'),
        r"(?:`|\[(?=[A-Za-z_][\w ]{0,128}+\]))(?P<NAME>[^`\]\n]{0,128}+)[`\]]?",
        r"(?:--|#(?= )|/\*(?P<block>))(?P<COMMENT>(?(block).*?(?=\*/|\Z)|[^\n]*+))(?:\*/)?",
        r"(?P<tag>\$(?:[A-Za-z_]\w{0,63}+)?\$)(?P<DOLLARS>.*?)(?:(?P=tag)|\Z)",
        r"(?P<PLACEHOLDER>\?\d*+|%s|%\(\w++\)s|[$@]\w++|(?<![\w'\":]):\w++|\x1a)",
        r"(?P<JOINER>\.(?=\S)|::|\|\||->>?|[+-])",
        r"(?P<KEYWORD><=>|[<>!:=]=|<>|=>|\S)",
    )
    return re.compile("|".join(alternatives), re.DOTALL)


def split_statement(text: str, start: int, *, has_escapes: bool) -> Sequence[Operand]:
    """The operands from `start` on. With `has_escapes`, a backslash escapes a quote.

    Each comment is an operand at the end, so that it separates nothing.
    """
    levels: list[list[Operand]] = [[]]
    comments: list[Operand] = []
    kinds, has_distinct = Kind.__members__, False
    for found in _compile(has_escapes=has_escapes).finditer(text, start):
        group = found.lastgroup or ""
        kind, own, at = kinds[group], found[group], found.start(group)
        sign = own.upper() if kind is Kind.WORD or kind is Kind.KEYWORD else ""
        is_skipped = sign in _SKIPPED or (has_distinct and sign == "FROM")  # IS DISTINCT FROM
        has_distinct = sign == "DISTINCT"
        if is_skipped:
            continue
        if kind is Kind.COMMENT:
            comments.append([Token(kind, own, at)])
        elif sign in ("(", "[", "{", "CASE") and len(levels) < _DEPTH_MAX:
            inner: list[Operand] = []
            _add(levels[-1], Token(Kind.GROUP, sign, at, inner))
            levels.append(inner)
        elif sign in (")", "]", "}", "END") and len(levels) > 1:
            levels.pop()
        elif sign in _KEYWORDS and not (sign == "REPLACE" and text.startswith("(", found.end())):
            levels[-1].append([Token(Kind.KEYWORD, sign, at)])
        else:
            _add(levels[-1], Token(Kind.JOINER if sign == "COLLATE" else kind, own, at))
    return levels[0] + comments


def _add(operands: list[Operand], token: Token) -> None:
    if operands and _continues(operands[-1][-1], token):
        operands[-1].append(token)
    else:
        operands.append([token])


def _continues(last: Token, token: Token) -> bool:
    if last.kind is Kind.KEYWORD or token.kind is Kind.KEYWORD:
        return False
    if last.kind is Kind.JOINER or token.kind is Kind.JOINER:
        return True
    if token.kind is Kind.GROUP:  # a call, or a subscript
        return (last.kind is Kind.WORD and token.text == "(") or token.text == "["
    if last.kind is Kind.WORD:
        is_string = token.kind in (Kind.STRING, Kind.QUOTED)
        return is_string and bool(re.fullmatch(_INTRODUCER, last.text))
    return last.kind is Kind.STRING and token.kind is Kind.STRING  # SQL joins them


def read_keyword(operand: Operand) -> str:
    return operand[0].text if operand[0].kind is Kind.KEYWORD else ""


def split_list(operands: Sequence[Operand]) -> list[list[Operand]]:
    """The items between commas."""
    items: list[list[Operand]] = [[]]
    for operand in operands:
        if read_keyword(operand) == ",":
            items.append([])
        else:
            items[-1].append(operand)
    return items


def walk(operands: Sequence[Operand]) -> Iterator[Token]:
    """All tokens but groups, at any depth."""
    for operand in operands:
        for token in operand:
            if token.kind is Kind.GROUP:
                yield from walk(token.operands)
            else:
                yield token
