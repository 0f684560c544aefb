"""A check before an insert gets a unique constraint only if that forbids nothing else."""

from functools import partial

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import (
    cure,
    make_change,
    make_new_row,
    make_outcome,
    make_race,
    stage,
)

from spanproof.diagnosis.races.blaming import blame
from spanproof.diagnosis.races.constraints import find_constants
from spanproof.diagnosis.races.fixes import advise, plan_trial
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
UNDELETED = "a partial unique constraint on tag (a), with condition=Q(deleted__isnull=True)"


def make_check(condition="tag.a = ? AND tag.b = ?", **fields):
    return make_step(READ, "tag", text=f"SELECT 1 FROM tag WHERE {condition}", **fields)


def advise_constraint(read, *, raced=(ROW, ROW), also=(), elsewhere=()):
    """Return the constraint, or None for a lock. The race `also` makes those other changes."""
    write = make_step(WRITE, "tag", verb="INSERT", orm=read.orm, system=read.system)
    race = make_race(
        make_outcome(*(make_new_row("tag", **row) for row in raced), *also),
        make_outcome(make_new_row("tag", **ROW)),
        steps=[read, write],
    )
    cause = Cause(Kind.CHECK_THEN_INSERT, write, read, "tag")
    fix = advise(cause, cure(race, cause), {*elsewhere}).helps[0]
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
        ('("tag"."a" = %s AND "tag"."b" = %s) FOR UPDATE', WHOLE),
        ('("tag"."a" = %s AND "tag"."deleted" IS NULL)', UNDELETED),
        ('("tag"."a" = %s AND "tag"."b" IS NULL)', None),
        ('("tag"."a" = %s AND "tag"."b" IS NOT NULL)', None),
        ('"tag"."deleted" IS NULL', None),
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
        ("b", {}, WHOLE),
        ("b", {"raced": [ROW | {"a": None}] * 2}, None),
        ("b", {"raced": [ROW, ENDED]}, None),
        ("'active'", {"raced": []}, None),
        ("b", {"also": [make_change("tag", ENDED, {"b": "new"})]}, None),
        ("b", {"also": [make_change("user", ENDED, {"b": "new"})]}, WHOLE),
        ("b", {"elsewhere": ["tag.b"]}, None),
        ("b", {"elsewhere": ["tag.c", "user.b"]}, WHOLE),
        ("'active'", {}, PARTIAL),
        ("'active'", {"elsewhere": ["tag.b"]}, PARTIAL),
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


def count_visit(db, pages):
    for page in pages:
        test = "IS NULL" if page is None else "= %s"
        db.run(
            READ, "visit", text=f"SELECT 1 FROM visit WHERE visit.day = %s AND visit.page {test}"
        )
        if not db._find("visit", {"page": page}):
            db.insert("visit", day=1, page=page)
        db.run(WRITE, "visit", verb="UPDATE")


BY_DAY = "a partial unique constraint on visit (day), with condition=Q(page__isnull=True)"
BY_PAGE = "a unique constraint on visit (day, page)"


def stage_visit(pause, setup=Setup((5, 0), (2, 0, 16)), pages=(7, None), **fields):  # noqa: B008 - a tuple
    """The pause comes before the insert of the page at 1, and before that of the total at 4."""
    view = partial(count_visit, pages=pages)
    return stage({}, view, pause=pause, **fields)._replace(setup=setup)


def list_advice(race):
    """Return the constraint that is advised for each candidate, had that cured the race."""
    cause = blame(race)
    cured = (cure(race, cause, n) for n in range(len(plan_trial(cause, race).candidates)))
    return [advise(cause, one).helps[0].removeprefix("migrate to ") for one in cured]


@pytest.mark.parametrize(("pause", "own"), [(1, BY_PAGE), (4, BY_DAY)])
def test_a_key_that_is_also_checked_for_null_needs_both_kinds_of_rows_covered(pause, own):
    both = f"{BY_PAGE}, and {BY_DAY}"
    assert list_advice(stage_visit(pause, system=SQLITE)) == [own, both]
    equal = f"{BY_PAGE}, with nulls_distinct=False (NULLS NOT DISTINCT)"
    assert list_advice(race := stage_visit(pause)) == [equal, own, both]
    assert len(plan_trial(blame(race), race).checks) == 2


@pytest.mark.parametrize(
    ("orm", "setup", "words"),
    [
        (DJANGO, Setup((4, 2), (2, 1)), "condition=Q(page__isnull=True)"),
        (SQLALCHEMY, Setup((), (2, 0, 16)), "postgresql_nulls_not_distinct=True"),
        (SQLALCHEMY, Setup((5, 2), (2, 0, 15)), 'postgresql_where=text("page IS NULL")'),
    ],
)
def test_equal_nulls_need_a_release_that_has_them(orm, setup, words):
    assert words in list_advice(stage_visit(4, setup, orm=orm))[0]


def test_a_constraint_that_has_not_cured_the_race_is_not_advised():
    race = stage_visit(4)
    assert advise(blame(race), race).helps[0].startswith("first lock a row that both share")


@pytest.mark.parametrize(("nullable", "n_notes"), [(("visit", "page"), 1), (("other", "page"), 0)])
def test_a_key_that_may_be_null_gets_a_note(nullable, n_notes):
    race = cure(stage_visit(1, Setup(nullable=(nullable,)), pages=[7]))
    advice = advise(blame(race), race)
    assert advice.helps[0] == f"migrate to {BY_PAGE}"
    assert ["whose page is NULL" in note for note in advice.notes] == [True] * n_notes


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
