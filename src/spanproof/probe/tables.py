"""Finds the tables that a statement names, for the probe, for replays and for the rules.

Statements come in every dialect and are often cut, so they are not parsed. One pass follows their
parentheses and clauses, in linear time. A table is the name after FROM, JOIN, INTO, UPDATE, USING
or TABLE, or after a comma in such a clause.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

_COMMENT: Final = r"--[^\n]*|/\*.*?(?:\*/|\Z)"
# A backslash escapes, as in MySQL, except in the `ESCAPE '\'` that other dialects write.
# The repeat is lazy, since a repeated group would take memory for each escape.
_STRING: Final = r"'\\'|'.*?(?:(?<!\\)(?:\\\\)*'|\Z)|\$(?P<tag>[a-z_]*)\$.*?(?:\$(?P=tag)\$|\Z)"
_QUOTED: Final = r'"[^"]*"?|`[^`]*`?|\[\w+\]'
_KEYWORD: Final = (
    r"(?<![\w.$:@])(?=[a-w])(?:DISTINCT\s+FROM"  # which compares values
    r"|(?P<names>FROM|JOIN|INTO|UPDATE|USING|INDEX\s+(?:\w+\s+|\"\w+\"\s+){0,5}ON"
    r"|WITH(?!\s*\(|\s+(?:ORDINALITY|OFFSET)\b)"  # not a hint or an option of a table
    r"|(?:ALTER|CREATE|DROP|LOCK|OPTIMIZE|TRUNCATE)\s+(?:\w+\s+){0,2}?TABLES?|TRUNCATE)"
    r"|(?P<other>(?:DO|FOR|KEY|ON|THEN)\s+UPDATE"  # which a column or an option follows
    r"|BY|DELETE|FOR|HAVING|LIMIT|RETURNING|SELECT|SET|VALUES|WHERE|WINDOW))\b"
)
_TOKEN: Final = rf"(?is){_COMMENT}|{_STRING}|{_QUOTED}|[(),;]|{_KEYWORD}"
# An ORM's statement consists mostly of columns, so it pays to pass over them in one step.
_COLUMNS: Final = (
    r'(?a)(?:\s+(?:"\w+"(?:\."\w+")?|\w+(?:\.\w+)?)(?: (?:AS|as) (?:"\w+"|\w+))?,){1,1000}'
)

_PART: Final = r'(?:[^\W\d][\w$]*|"\w[^"]{0,127}"|`\w[^`]{0,127}`|\[\w[^]]{0,127}\])'
_NAME: Final = (  # `call` shows that it is a function's or an option's
    r"(?i)\s*(?:(?:ONLY|LATERAL|IGNORE|LOW_PRIORITY|OR\s+\w+|IF\s+(?:NOT\s+)?EXISTS)\s+){0,2}"
    rf"(?P<name>{_PART}(?:\.{_PART}){{0,3}})(?P<call>\(|\s*=)?"
)
_DEFINITION: Final = (  # of a common table expression
    rf"(?i)\s*(?:RECURSIVE\s+)?({_PART})\s*(?:\([^()]*\)\s*)?"
    r"AS\s*(?:(?:NOT\s+)?MATERIALIZED\s*)?\("
)
_NO_NAMES: Final = frozenset({"from", "lateral", "only", "select", "values", "with"})
_LISTS: Final = frozenset(  # the clauses in which a comma leads to a further name
    {"DROP", "FROM", "JOIN", "LOCK", "OPTIMIZE", "TRUNCATE", "UPDATE", "USING", "WITH"}
)
_BEFORE_COLUMNS: Final = frozenset({"CREATE", "INDEX", "INTO"})  # as in `INTO book(title)`


class Table(NamedTuple):
    """A place where a statement names a table.

    path      its name as it is written, with any schema, but without quotes
    clause    the first keyword of the clause, such as "FROM" or "INTO"
    is_inner  whether it stands in parentheses, and so not in the outermost statement
    """

    path: str
    clause: str
    is_inner: bool

    @property
    def name(self) -> str:
        return self.path.rpartition(".")[2]


def find_tables(statement: str) -> Iterator[Table]:
    """Yield them in the order of the text. The name of a common table expression is no table."""
    text = statement.lstrip("\"' ")  # a log may quote all of it
    defined: set[str] = set()
    for clause, at, is_inner in _find_places(text):
        if clause == "WITH":
            if found := re.compile(_DEFINITION).match(text, at):
                defined.add(_unquote(found[1]).lower())
        elif (path := _read_name(text, at, clause)) and path.lower() not in defined:
            yield Table(path, clause, is_inner)


def list_outer_first(statement: str) -> list[Table]:
    """A subquery among the columns, or after WITH, stands before the statement's own table."""
    return sorted(find_tables(statement), key=lambda table: table.is_inner)


def _find_places(text: str) -> Iterator[tuple[str, int, bool]]:
    """Yield the clause and the offset of each place for a name, and whether it is inner."""
    search, pass_columns = re.compile(_TOKEN).search, re.compile(_COLUMNS).match
    clauses = [""]  # the current one at each depth
    at, is_due = 0, False
    while token := search(text, at):
        is_next = is_due and not text[at : token.start()].strip()
        at, word = token.end(), token[0].upper()
        if word == "(":  # before a name, it groups joins
            clauses.append(clauses[-1] if is_next and clauses[-1] in ("FROM", "JOIN") else "")
            is_due = bool(clauses[-1])
        elif word == ")":
            clauses.pop()
            clauses, is_due = clauses or [""], False
        elif token["other"] or word == ";":
            clauses[-1], is_due = word, False
            if columns := pass_columns(text, at):
                at = columns.end()
        elif token["names"]:
            if is_due := _leads_to_name(word, clauses):
                clauses[-1] = word.split()[0]
        elif word == ",":
            is_due = clauses[-1] in _LISTS
        else:
            is_due = is_next and word.startswith(("--", "/*"))
        if is_due:
            yield clauses[-1], at, len(clauses) > 1


def _leads_to_name(keyword: str, clauses: list[str]) -> bool:
    if keyword == "FROM":  # not in a call, such as EXTRACT(year FROM born)
        return len(clauses) == 1 or clauses[-1] != ""
    if keyword == "USING":  # of DELETE or MERGE, and not of a join, an index or a conversion
        return clauses[-1] in ("FROM", "INTO")
    return True


def _read_name(text: str, at: int, clause: str) -> str:
    found = re.compile(_NAME).match(text, at)
    if not found or found["name"].lower() in _NO_NAMES:
        return ""
    if found["call"] and clause not in _BEFORE_COLUMNS:
        return ""
    return _unquote(found["name"])


def _unquote(name: str) -> str:
    return re.sub(r'["`\[\]]', "", name)
