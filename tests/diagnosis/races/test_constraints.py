"""A check before an insert gets a unique constraint only if that forbids nothing else."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import make_change, make_new_row, make_outcome, make_race

from spanproof.diagnosis.races.constraints import find_constants
from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import (
    DJANGO,
    POSTGRESQL,
    READ,
    SQLALCHEMY,
    SQLITE,
    WRITE,
    Setup,
)

ROW, ENDED = {"a": "x", "b": "active"}, {"a": "x", "b": "ended"}
WHOLE = "a unique constraint on tag (a, b)"
PARTIAL = 'a partial unique constraint on tag (a), with condition=Q(b="active")'


def make_check(condition="tag.a = ? AND tag.b = ?", **fields):
    return make_step(READ, "tag", text=f"SELECT 1 FROM tag WHERE {condition}", **fields)


def advise_constraint(read, *, raced=(ROW, ROW), serial=(ROW,), before=(), also=(), elsewhere=()):
    """Return the constraint, or None for a lock. The race `also` makes those other changes."""
    write = make_step(WRITE, "tag", verb="INSERT", orm=read.orm, system=read.system)
    race = make_race(
        make_outcome(*(make_new_row("tag", **row) for row in raced), *also),
        make_outcome(*(make_new_row("tag", **row) for row in serial)),
        steps=[read, write],
    )._replace(setup=Setup((5, 1), {"tag": [*before]}))
    fix = advise(Cause(Kind.CHECK_THEN_INSERT, write, read, "tag"), race, {*elsewhere}).helps[0]
    if fix.startswith("migrate to "):
        return fix.removeprefix("migrate to ")
    assert "lock a row" in fix or "IMMEDIATE" in fix
    return None


@pytest.fixture
def check_in(tmp_path):
    def write_check(query, condition="tag.a = ? AND tag.b = ?", **fields):
        later = "get(a='x'), Tag.a == 'x'"
        (path := tmp_path / "tags.py").write_text(f"def add(a, b):\n    {query}\n    {later}\n")
        return make_check(condition, path=str(path), line=2, **fields)

    return write_check


@pytest.mark.parametrize(
    ("condition", "constraint"),
    [
        ('("tag"."a" = %s AND "tag"."b" = %s) ORDER BY "tag"."id" LIMIT 1', WHOLE),
        ("tag.a = %(a_1)s::VARCHAR AND $2::INTEGER = tag.b) AS anon_1", WHOLE),
        ("tag.a = ? AND tag.b = :b_1", WHOLE),
        ('("tag"."a" = %s AND ("tag"."b" = %s OR ("tag"."b" = %s AND "tag"."c" = %s)))', None),
        ('("tag"."a" = %s AND "tag"."deleted" IS NULL)', None),
        ('("tag"."a" = %s AND "user"."name" = %s)', None),
        ('("tag"."a" = %s AND NOT ("tag"."id" = %s))', None),
        ('("tag"."a" = %s OR "tag"."b" = %s)', None),
        ("", None),
    ],
)
def test_a_constraint_needs_a_check_of_equal_values(condition, constraint):
    assert advise_constraint(make_check(condition)) == constraint


@pytest.mark.parametrize(
    ("condition", "orm", "system", "key"),
    [
        ('"tag"."a" LIKE %s ESCAPE ?', DJANGO, SQLITE, 'Lower("a")'),
        ('"tag"."a" LIKE %s', DJANGO, POSTGRESQL, None),
        ('UPPER("tag"."a"::text) = UPPER(%s)', DJANGO, POSTGRESQL, 'Lower("a")'),
        ('UPPER("tag"."a"::text) LIKE UPPER(%s)', DJANGO, POSTGRESQL, None),
        ("lower(tag.a) LIKE lower(?)", SQLALCHEMY, SQLITE, "func.lower(a)"),
        ("tag.a ILIKE %(a_1)s", SQLALCHEMY, POSTGRESQL, "func.lower(a)"),
    ],
)
def test_a_check_that_ignores_case_gets_a_constraint_in_lower_case(condition, orm, system, key):
    constraint = advise_constraint(make_check(condition, orm=orm, system=system))
    assert constraint == (f"a unique constraint on tag ({key})" if key else None)


@pytest.mark.parametrize(
    ("value", "facts", "constraint"),
    [
        ("b", {"before": [ENDED]}, WHOLE),
        ("b", {"before": [ENDED, ENDED]}, None),
        ("b", {"before": [ENDED, {"a": "X", "b": "ended"}]}, None),
        ("b", {"before": [{"a": None, "b": "ended"}] * 2}, WHOLE),
        ("b", {"serial": [ROW, ROW]}, None),
        ("b", {"raced": [ROW, ENDED]}, None),
        ("'active'", {"raced": []}, None),
        ("b", {"also": [make_change("tag", ENDED, {"b": "new"})]}, None),
        ("b", {"also": [make_change("user", ENDED, {"b": "new"})]}, WHOLE),
        ("b", {"elsewhere": ["tag.b"]}, None),
        ("b", {"elsewhere": ["tag.c", "user.b"]}, WHOLE),
        ("'active'", {}, PARTIAL),
        ("'active'", {"before": [ENDED, ENDED], "elsewhere": ["tag.b"]}, PARTIAL),
        ("'active'", {"before": [ROW | {"a": "y"}] * 2}, None),
        ("'active'", {"elsewhere": ["tag.a"]}, None),
        ("QUOTE", {"raced": [ROW | {"b": "it's"}] * 2}, None),
    ],
)
def test_a_constraint_must_fit_the_rows_and_the_requests(check_in, value, facts, constraint):
    assert advise_constraint(check_in(f"filter(a=a, b={value})"), **facts) == constraint


@pytest.mark.parametrize(
    ("column", "is_state"), [("state", True), ("is_open", True), ("estate", 0)]
)
def test_a_state_whose_value_is_not_in_sight_gets_a_lock(column, is_state):
    constraint = advise_constraint(make_check(f"tag.{column} = ?"), raced=[{column: "x"}] * 2)
    assert constraint == (None if is_state else "a unique constraint on tag (estate)")


@pytest.mark.parametrize(
    ("column", "constraint"),
    [
        ("state", 'a partial unique constraint on tag (state), with condition=Q(state="x")'),
        ("token", None),
    ],
)
def test_a_constant_is_shown_unless_it_is_secret(check_in, column, constraint):
    read = check_in(f"filter({column}='x')", f"tag.{column} = ?")
    assert advise_constraint(read, raced=[{column: "x"}] * 2) == constraint


@pytest.mark.parametrize(("system", "prefix"), [(SQLITE, "sqlite"), (POSTGRESQL, "postgresql")])
def test_sqlalchemy_gets_a_partial_index(check_in, system, prefix):
    read = check_in("filter_by(a=a, b='active')", orm=SQLALCHEMY, system=system)
    index = f"a partial unique index on tag (a), with {prefix}_where=text(\"b = 'active'\")"
    assert advise_constraint(read) == index


@pytest.mark.parametrize(
    ("query", "constants"),
    [
        ("Tag.objects.filter(a=a, b='active')", {"b"}),
        ("Tag.objects.filter(\n a=a,\n).filter(\n Q(b__exact=Tag.ACTIVE))", {"b"}),
        ("select(Tag).where(Tag.a == a.name, Tag.b == State.active)", {"b"}),
        ("query.filter_by(a=self.KIND, c=True)", {"a", "c"}),
        ("get_or_create(a=a, b='another', d_id=1)", set()),
        ("filter(unknown=LIMIT, **more)", set()),
        ("log(b='active')", set()),
    ],
)
def test_constants_are_read_from_the_source_up_to_the_check(check_in, query, constants):
    row = ROW | {"c": "1", "d_id": "1"}
    assert find_constants(check_in(query), {column: column for column in row}, row) == constants
