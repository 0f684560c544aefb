"""Pairs the values of a statement with the secret columns that they are stored in or compared with.

    "api_token" = lower('…')      (name, pin) VALUES ('ann', 1234)      {"password": {"$eq": "…"}}

Where the pairing is in doubt, a value counts as secret. Linear time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.findings.secret_words import Secrecy, is_secret_table, judge_column
from spanproof.findings.statement_syntax import (
    COMPARISONS,
    Kind,
    Operand,
    Token,
    read_keyword,
    split_list,
)

_VALUES: Final = (Kind.STRING, Kind.DOLLARS, Kind.QUOTED, Kind.NUMBER, Kind.PLACEHOLDER)
_NAMES: Final = (Kind.WORD, Kind.NAME, Kind.QUOTED)
_BEFORE_TABLE: Final = frozenset({"FROM", "INTO", "UPDATE", "JOIN"})
_BEFORE_COLUMNS: Final = frozenset({"INSERT", "REPLACE", "UPSERT", "INTO", "WITH"})
_AFTER_SELECTED: Final = frozenset({"FROM", "WHERE", "UNION", "ON", ";", "SELECT"})
_COLUMNS_MAX: Final = 4096  # of a table, in MySQL; others allow fewer
# Functions of pgcrypto and MySQL whose arguments are passwords or keys.
_CIPHERS: Final = frozenset(
    {"crypt", "password", "pgp_sym_encrypt", "pgp_sym_decrypt", "aes_encrypt", "aes_decrypt"}
)


class Column(NamedTuple):
    name: str
    secrecy: Secrecy
    is_quoted: bool = False  # in double quotes, in a dialect that has them for names


class Pair(NamedTuple):
    column: Column
    value: Token


_Columns = Sequence[Column | None]  # None for one that is no secret
_PASSWORD: Final = Column("password", Secrecy.PASSWORD)


class Pairing:
    """Reads statements in order, and remembers whether the last table is one of secrets."""

    def __init__(self) -> None:
        self._is_in_secret_table = False

    def pair(
        self, operands: Sequence[Operand], columns: _Columns = (), *, is_map: bool = False
    ) -> Iterator[Pair]:
        """`columns` are those that the rows of a VALUES or SELECT among the operands go into."""
        wants_columns = has_identified = False
        previous = ""
        for at, operand in enumerate(operands):
            keyword, last = read_keyword(operand), operand[-1]
            word = last.text.upper() if last.kind is Kind.WORD else keyword
            if previous in _BEFORE_TABLE and (names := [t for t in operand if t.kind in _NAMES]):
                self._is_in_secret_table = is_secret_table(names[-1].text)
            is_named_query, previous = previous == "AS" and _is_query(last), word
            following = operands[at + 1 : at + 2]
            has_identified = has_identified or word == "IDENTIFIED"
            if keyword in _BEFORE_COLUMNS or keyword == ";":
                wants_columns, columns = keyword != ";", ()
            elif keyword in ("ON", "WHERE"):
                wants_columns, columns = False, ()
            elif keyword in ("VALUES", "UNNEST") or word == "VALUE":
                wants_columns = False
                yield from _pair_rows(columns, _list_rows(operands, at + 1))
            elif keyword == "SELECT":
                wants_columns = False
                yield from _pair_rows(columns, [_list_selected(operands, at + 1)])
            elif at and following and (keyword in COMPARISONS or (is_map and keyword == ":")):
                yield from self._compare(operands, at, is_key=keyword == ":")
            elif following and following[0][0].kind in (Kind.STRING, Kind.DOLLARS, Kind.QUOTED):
                is_login = word == "PASSWORD" or (has_identified and keyword in ("BY", "AS"))
                if is_login and (has_identified or following[0][0].kind is not Kind.QUOTED):
                    yield from _pair_all(_PASSWORD, following)
            if keyword == "AS" and at and following and len(following[0]) == 1:  # '…' AS password
                alias = self._find_column(following)
                yield from _pair_all(
                    alias and alias._replace(is_quoted=True), [operands[at - 1]], Kind.QUOTED
                )
            if wants_columns and last.kind is Kind.GROUP and not _is_query(last):
                wants_columns, columns = False, self._list_columns(last)
            elif not keyword:
                yield from self._pair_inside(operands, at, columns, is_map=is_map)
                columns = () if is_named_query else columns  # those of WITH have been filled

    def _pair_inside(
        self, operands: Sequence[Operand], at: int, columns: _Columns, *, is_map: bool
    ) -> Iterator[Pair]:
        operand = operands[at]
        for nth, token in enumerate(operand):
            if token.kind is not Kind.GROUP:
                continue
            function = operand[nth - 1].text.lower() if nth else ""
            if function in _CIPHERS:
                yield from _pair_all(_PASSWORD, token.operands, Kind.QUOTED)
            if function == "value":  # MySQL's other spelling
                yield from _pair_rows(columns, [token.operands, *_list_rows(operands, at + 1)])
            inner = columns if _is_query(token) else ()
            if _is_query(token):  # (VALUES …) AS name (columns)
                for after in operands[at + 1 : at + 4]:
                    if read_keyword(after) not in ("", "AS"):
                        break
                    if after[-1].kind is Kind.GROUP:
                        inner = self._list_columns(after[-1])
            yield from self.pair(token.operands, inner, is_map=is_map or token.text == "{")

    def _compare(self, operands: Sequence[Operand], at: int, *, is_key: bool) -> Iterator[Pair]:
        left, right = operands[at - 1], operands[at + 1]
        if right[0].text.upper() == "BINARY" and len(right) == 1:
            right = operands[min(at + 2, len(operands) - 1)]
        if is_key:
            secrecy = judge_column(name := left[-1].text)
            yield from _pair_all(Column(name, secrecy) if secrecy else None, [right])
        elif _is_row(left) and right[0].kind is Kind.GROUP:  # (a, b) = (…), or IN ((…), (…))
            is_list = read_keyword(operands[at]) == "IN"
            rows = _list_rows(right[0].operands, 0) if is_list else [right[0].operands]
            yield from _pair_rows(self._list_columns(left[0]), rows)
        else:
            yield from _pair_all(self._find_column([left]), [right])
            yield from _pair_all(self._find_column([right]), [left], Kind.QUOTED)

    def _list_columns(self, group: Token) -> _Columns:
        columns = [*map(self._find_column, split_list(group.operands)[:_COLUMNS_MAX])]
        return columns if any(columns) else ()

    def _find_column(self, operands: Sequence[Operand]) -> Column | None:
        """The first secret column in an expression."""
        for operand in operands:
            for nth, token in enumerate(operand):
                before = operand[nth - 1].text if nth else ""
                after = operand[nth + 1] if nth + 1 < len(operand) else None
                if token.kind is Kind.GROUP:
                    is_value = token.text != "CASE" and not _is_query(token)
                    if is_value and (column := self._find_column(token.operands)):
                        return column
                    continue
                is_path = token.kind is Kind.STRING and (
                    before[:2] == "->" or token.text[:2] == "$."
                )
                is_variable = token.kind is Kind.PLACEHOLDER and token.text[0] == "@"
                is_qualifier_or_call = after and after.text in (".", "(")
                if (token.kind in _NAMES or is_path or is_variable) and not is_qualifier_or_call:
                    secrecy = judge_column(token.text, is_in_secret_table=self._is_in_secret_table)
                    if secrecy:
                        return Column(token.text, secrecy, token.kind is Kind.QUOTED)
        return None


def _is_query(group: Token) -> bool:
    return bool(group.operands) and read_keyword(group.operands[0]) in ("SELECT", "VALUES")


def _is_row(operand: Operand) -> bool:
    return (
        len(operand) == 1 and not _is_query(operand[0]) and len(split_list(operand[0].operands)) > 1
    )


def _list_rows(operands: Sequence[Operand], start: int) -> Iterator[Sequence[Operand]]:
    """The contents of the groups that follow each other from `start` on."""
    for at in range(start, len(operands)):
        if operands[at][0].kind is Kind.GROUP:
            yield operands[at][0].operands
        elif read_keyword(operands[at]) != ",":
            return


def _list_selected(operands: Sequence[Operand], start: int) -> Sequence[Operand]:
    ends = (
        at for at in range(start, len(operands)) if read_keyword(operands[at]) in _AFTER_SELECTED
    )
    return operands[start : next(ends, len(operands))]


def _pair_rows(
    columns: _Columns, rows: Iterator[Sequence[Operand]] | list[Sequence[Operand]]
) -> Iterator[Pair]:
    if (first := next(filter(None, columns), None)) is None:
        return
    for row in rows:
        items = split_list(row)
        for column, item in zip(columns, items, strict=False):
            yield from _pair_all(column, item)
        # A label has one `?` for several values in a row, so the others have lost their places.
        if len(items) < len(columns) and any(item and item[0][0].text == "?" for item in items):
            yield from _pair_all(first._replace(secrecy=Secrecy.POSSIBLE), row)


def _pair_all(
    column: Column | None, operands: Sequence[Operand], excepted: Kind | None = None
) -> Iterator[Pair]:
    """With each value that the expression can yield: not with keys, nor those of conditions."""
    is_condition = False
    for at, operand in enumerate(operands if column else ()):
        assert column
        if (keyword := read_keyword(operand)) in ("WHEN", "FROM", "THEN", "ELSE"):
            is_condition = keyword in ("WHEN", "FROM")
        is_key = at + 1 < len(operands) and read_keyword(operands[at + 1]) == ":"
        for nth, token in enumerate(() if is_condition or is_key else operand):
            signs = {
                one.text for one in operand[max(nth - 1, 0) : nth + 2] if one.kind is Kind.JOINER
            }
            if token.kind is Kind.GROUP:
                yield from _pair_all(column, token.operands, excepted)
            elif token.kind is Kind.QUOTED and (
                "." in signs or (column.is_quoted and judge_column(token.text))
            ):
                continue  # another column
            elif token.kind in _VALUES and token.kind is not excepted:
                yield Pair(column, token)
