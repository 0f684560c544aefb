"""The unique constraint that ends a race of a check and an insert, if one forbids nothing else.

A check for `state="active"` allows a member many ended plans. A constraint on (member, state) would
refuse those, and whoever removes such "duplicates" deletes history. So a constraint is tried on the
rows first, and a check with a constant gets a partial one. In any doubt there is none.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from spanproof.diagnosis.races.facts import SENSITIVE_NAME
from spanproof.diagnosis.races.scopes import read_function
from spanproof.probe.races.model import DJANGO, SQLITE, Frame, Race, Row, Step

_OF_A_STATE: Final = (
    r"(?i)(?:^|_)(?:state|status|stage|phase|active|archived|current|default|deleted|enabled"
    r"|primary)(?:_|$)|^(?:is|has)_"
)
_PLAIN_VALUE: Final = r"[\w .-]{1,40}"  # it needs no escaping in Python or in SQL
_QUERIES: Final = r"a?(?:filter(?:_by)?|get\w*|update_or_create)|Q"
_TRUTHS: Final = {"true": "1", "false": "0"}


class Key(NamedTuple):
    """A column that the check compares with a value."""

    column: str
    ignores_case: bool = False


class Constraint(NamedTuple):
    """With a `condition`, it holds only for the rows that have these values."""

    keys: list[Key]
    condition: dict[str, str]


class Evidence(NamedTuple):
    """What the runs have shown of one table.

    right    the rows from before, with those that a serial order adds
    raced    the rows that the race adds
    changed  the columns that any request has changed in a row
    """

    right: list[Row]
    raced: list[Row]
    changed: AbstractSet[str]


def collect_evidence(race: Race, table: str, changed_elsewhere: AbstractSet[str]) -> Evidence:
    """Return what the runs show of the table.

    `changed_elsewhere` has what other requests change, each as "table.column".
    """
    serial, _, raced = (
        [change for change in run.outcome.changes if change.table == table]
        for run in (*race.serial.values(), race.run)
    )
    changed = {column for change in (*serial, *raced) if change.old for column in change.new}
    changed |= {name.removeprefix(f"{table}.") for name in changed_elsewhere}
    right = [*race.setup.rows.get(table, ()), *(change.new for change in serial if not change.old)]
    return Evidence(right, [change.new for change in raced if not change.old], changed)


def choose_constraint(
    keys: list[Key], constants: AbstractSet[str], seen: Evidence
) -> Constraint | None:
    """Return the constraint that forbids just what the check does, or None in any doubt.

    `keys` are those of the check, which compares the columns in `constants` with constants.
    """
    if not keys or not _has_duplicates(seen.raced, keys):
        return None  # it would not stop this race
    condition = {column: seen.raced[0].get(column) or "" for column in sorted(constants)}
    if not all(map(_can_show, condition, condition.values())):
        return None
    variable = [key for key in keys if key.column not in condition]
    if any(key.column in seen.changed for key in variable):
        return None  # an update could collide with an older row
    if any(re.search(_OF_A_STATE, key.column) for key in variable):
        return None  # its constant may stand where we do not look, as in a manager
    concerned = [row for row in seen.right if condition.items() <= row.items()]
    if _has_duplicates(concerned, keys):
        return None  # the migration would fail, or a request would
    return Constraint(variable or keys, condition)


def _can_show(column: str, value: str) -> bool:
    return bool(re.fullmatch(_PLAIN_VALUE, value)) and not re.search(SENSITIVE_NAME, column)


def _has_duplicates(rows: Iterable[Row], keys: list[Key]) -> bool:
    """Return whether two rows agree in all keys.

    NULL equals nothing. Case never counts, since the column's collation may ignore it.
    """
    values = ([row.get(key.column) for key in keys] for row in rows)
    folded = [tuple(str(part).casefold() for part in row) for row in values if None not in row]
    return len(set(folded)) < len(folded)


def list_keys(read: Step, table: str) -> list[Key]:
    """Return none unless each part of its condition compares a column of the table with a value.

    If that ignores case, as Django's `iexact` does by LIKE on SQLite, the constraint must too.
    """
    condition = read.text.partition(" WHERE ")[2].replace('"', "").replace("::text", "")
    condition = re.split(r" (?:GROUP BY|ORDER BY|LIMIT) |\) AS ", condition)[0]
    column, value = rf"{re.escape(table)}\.(\w+)", r"(?:[%?$:]\S*|\d+)"
    like = "LIKE" if read.system == SQLITE else "ILIKE"
    # Between two UPPERs, Django's LIKE is `icontains` or its kin. SQLAlchemy's is `ilike`.
    equals = "=" if read.orm == DJANGO else "(?:=|LIKE)"
    folded = rf"(?:upper|lower)\({column}\) {equals} \w*\(?{value}"
    folded += rf"|{column} {like} {value}(?: ESCAPE \S+)?"
    keys = []
    for part in (term.strip("() ") for term in condition.split(" AND ")):
        if exact := re.fullmatch(rf"{column} = {value}|{value} = {column}", part):
            keys.append(Key(exact[1] or exact[2]))
        elif loose := re.fullmatch(folded, part, re.IGNORECASE):
            keys.append(Key(loose[1] or loose[2], ignores_case=True))
        else:
            return []
    return [*dict.fromkeys(keys)]


def find_constants(
    read: Step, fields: dict[str, str], added: Row, caller: Frame | None = None
) -> set[str]:
    """Return the columns that the source of the read compares with a constant.

    SQL has only placeholders for them. `fields` has the columns by their names in the code. A
    literal counts only if the `added` row has it, and one for a foreign key is a test's.
    If a helper sends the read, its `caller` may pass the constant.
    """
    constants = set()
    for name, value in (*_list_comparisons(read), *_list_arguments(caller)):
        column = fields.get(name, "")
        if not column or column.endswith("_id"):
            continue
        if isinstance(value, ast.Constant):
            texts = (str(side).lower() for side in (value.value, added.get(column)))
            if len({_TRUTHS.get(text, text) for text in texts}) == 1:
                constants.add(column)
        elif re.fullmatch(r"[A-Z][\w.]*|[\w.]+\.[A-Z][A-Z\d_]*(?:\.\w+)?", ast.unparse(value)):
            constants.add(column)  # as ACTIVE, State.active or self.ACTIVE
    return constants


def _list_comparisons(read: Step) -> Iterator[tuple[str, ast.expr]]:
    """Yield each field that its function names in a query, with the value."""
    nodes = read_function(read.path, read.line)
    calls = (node for node in nodes if isinstance(node, ast.Call))
    ends = (call.end_lineno or 0 for call in calls if _spans(call, read.line))
    last_line = max(ends, default=read.line)
    for node in nodes:
        match node:
            case ast.Call(func=ast.Attribute(attr=name) | ast.Name(id=name)):
                is_query = node.lineno <= last_line and re.fullmatch(_QUERIES, name)
                for keyword in node.keywords if is_query else ():
                    yield re.sub("__i?exact$", "", keyword.arg or ""), keyword.value
            case ast.Compare(left=ast.Attribute(attr=name), ops=[ast.Eq()], comparators=[value]):
                if node.lineno <= last_line:
                    yield name, value


def _list_arguments(caller: Frame | None) -> Iterator[tuple[str, ast.expr]]:
    path, line, _function = caller or ("", 0, "")
    for node in read_function(path, line):
        if isinstance(node, ast.Call) and _spans(node, line):
            yield from ((keyword.arg or "", keyword.value) for keyword in node.keywords)


def _spans(node: ast.expr, line: int) -> bool:
    return node.lineno <= line <= (node.end_lineno or 0)
