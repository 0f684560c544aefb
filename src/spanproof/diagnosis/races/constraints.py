"""The unique constraints that may end a race of a check and an insert, and forbid nothing else.

A check for `state="active"` allows a member many ended plans. A constraint on (member, state) would
refuse those, and whoever removes such "duplicates" deletes history. So a check with a constant gets
a partial one. So does a check for NULL, since no NULL equals another in a plain one. In any doubt
there is none. These are only candidates: `probe/races/curing.py` tries them on the copy.
Sources: PostgreSQL 15, "Unique Constraints"; SQLite, "CREATE INDEX" and "Partial Indexes"; Django
5.0, `UniqueConstraint.nulls_distinct`; SQLAlchemy 2.0.16, `postgresql_nulls_not_distinct`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from spanproof.diagnosis.races.facts import SENSITIVE_NAME
from spanproof.diagnosis.races.kinds import Cause
from spanproof.diagnosis.races.lines import find_helper_call
from spanproof.diagnosis.races.scopes import read_function
from spanproof.probe.races.indexes import Cure, Index, Key, Trial
from spanproof.probe.races.model import (
    DJANGO,
    POSTGRESQL,
    SQLALCHEMY,
    SQLITE,
    Frame,
    Race,
    Row,
    Step,
)

_OF_A_STATE: Final = (
    r"(?i)(?:^|_)(?:state|status|stage|phase|active|archived|current|default|deleted|enabled"
    r"|primary)(?:_|$)|^(?:is|has)_"
)
_PLAIN_VALUE: Final = r"[\w .-]{1,40}"  # it needs no escaping in Python or in SQL
_QUERIES: Final = r"a?(?:filter(?:_by)?|get\w*|update_or_create)|Q"
_TRUTHS: Final = {"true": "1", "false": "0"}
_HAS_EQUAL_NULLS: Final = {DJANGO: (5, 0), SQLALCHEMY: (2, 0, 16)}  # since this release


class Check(NamedTuple):
    """A condition. It compares `keys` with values, except those in `nulls`, which must be NULL."""

    keys: tuple[Key, ...] = ()
    nulls: frozenset[str] = frozenset()


def list_candidates(
    cause: Cause, race: Race, fields: dict[str, str], changed_elsewhere: AbstractSet[str]
) -> Trial | None:
    """Return what is worth a try, the best first.

    `fields` has the code's names by column. `changed_elsewhere` has what other requests change,
    each as "table.column".
    """
    read, write, table = cause.read, cause.write, cause.table
    if not read:
        return None
    check = read_check(read, table)
    raced = [change for change in race.run.outcome.changes if change.table == table]
    row = _find_doubled([change.new for change in raced if not change.old], check)
    if row is None:
        return None  # no constraint would stop this race
    columns = {fields.get(key.column, key.column): key.column for key in check.keys}
    constants = find_constants(read, columns, row, find_helper_call(read, write)) - check.nulls
    condition = {column: row.get(column) or "" for column in sorted(constants)}
    if not all(map(_can_show, condition, condition.values())):
        return None
    # One line may look for a page, and then for the total, whose page is None.
    checks = {check: read.text}
    for step in race.serial[write.worker].list_steps(write.worker):
        if step.verb == read.verb and {*(other := read_check(step, table)).keys} == {*check.keys}:
            checks.setdefault(other, step.text)
    indexes = [*dict.fromkeys(_make_index(one, condition) for one in checks)]
    cures: list[Cure] = [(indexes[0],)]
    if len(indexes) > 1:
        if write.system == POSTGRESQL and _can_equate_nulls(write.orm, race):
            whole = _make_index(Check(check.keys), condition)
            cures.insert(0, (whole._replace(has_equal_nulls=True),))
        cures.append(tuple(sorted(indexes, key=lambda index: len(index.condition))))
    changed = _list_changed(race, table, changed_elsewhere)
    safe = tuple(cure for cure in cures if all(_is_safe(index, changed) for index in cure))
    return Trial(table, write.worker, tuple(checks.values()), safe) if safe else None


def _can_equate_nulls(orm: str, race: Race) -> bool:
    setup = race.setup
    version = setup.django_version if orm == DJANGO else setup.sqlalchemy_version
    return version >= _HAS_EQUAL_NULLS[orm]


def _make_index(check: Check, constants: dict[str, str]) -> Index:
    condition: Row = {**constants, **dict.fromkeys(sorted(check.nulls))}
    compared = tuple(key for key in check.keys if key.column not in check.nulls)
    variable = tuple(key for key in compared if key.column not in constants)
    return Index(variable or compared, tuple(condition.items()))


def _is_safe(index: Index, changed: AbstractSet[str]) -> bool:
    if not index.keys:
        return False  # the check only looks for NULL
    variable = [key.column for key in index.keys if key.column not in dict(index.condition)]
    if not changed.isdisjoint(variable):
        return False  # an update could collide with an older row
    # The constant of a state may stand where we do not look, as in a manager.
    return not any(re.search(_OF_A_STATE, column) for column in variable)


def _list_changed(race: Race, table: str, changed_elsewhere: AbstractSet[str]) -> set[str]:
    """Return the columns that any request has changed in a row of the table."""
    changes = (one for run in (*race.serial.values(), race.run) for one in run.outcome.changes)
    changed = {column for one in changes if one.table == table and one.old for column in one.new}
    return changed | {name.removeprefix(f"{table}.") for name in changed_elsewhere}


def _can_show(column: str, value: str) -> bool:
    return bool(re.fullmatch(_PLAIN_VALUE, value)) and not re.search(SENSITIVE_NAME, column)


def _find_doubled(rows: list[Row], check: Check) -> Row | None:
    """Return one that the check would find, and that agrees with another in all its keys.

    Case never counts, since the column's collation may ignore it.
    """
    seen = set()
    for row in rows if check.keys else ():
        if {key.column for key in check.keys if row.get(key.column) is None} == check.nulls:
            values = tuple(str(row.get(key.column)).casefold() for key in check.keys)
            if values in seen:
                return row
            seen.add(values)
    return None


def read_check(read: Step, table: str) -> Check:
    """It is empty unless each part of the condition compares a column with a value or with NULL.

    If that ignores case, as Django's `iexact` does by LIKE on SQLite, the constraint must too.
    """
    condition = read.text.partition(" WHERE ")[2].replace('"', "").replace("::text", "")
    condition = re.split(r" (?:GROUP BY|ORDER BY|LIMIT|FOR) |\) AS ", condition)[0]
    column, value = rf"{re.escape(table)}\.(\w+)", r"(?:[%?$:]\S*|\d+)"
    like = "LIKE" if read.system == SQLITE else "ILIKE"
    # Between two UPPERs, Django's LIKE is `icontains` or its kin. SQLAlchemy's is `ilike`.
    equals = "=" if read.orm == DJANGO else "(?:=|LIKE)"
    folded = rf"(?:upper|lower)\({column}\) {equals} \w*\(?{value}"
    folded += rf"|{column} {like} {value}(?: ESCAPE \S+)?"
    keys, nulls = [], set()
    for part in (term.strip("() ") for term in condition.split(" AND ")):
        if exact := re.fullmatch(rf"{column} = {value}|{value} = {column}", part):
            keys.append(Key(exact[1] or exact[2]))
        elif loose := re.fullmatch(folded, part, re.IGNORECASE):
            keys.append(Key(loose[1] or loose[2], ignores_case=True))
        elif null := re.fullmatch(rf"{column} IS NULL", part):
            keys.append(Key(null[1]))
            nulls.add(null[1])
        else:
            return Check()
    return Check(tuple(dict.fromkeys(keys)), frozenset(nulls))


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
