"""Advice that can be pasted must not forbid or lose more than the race."""

import pytest

from spanproof.diagnosis.races.callers import place_transaction
from spanproof.diagnosis.races.constraints import find_constants
from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.diagnosis.races.locks import Lock, choose_lock
from spanproof.probe.races.model import (
    DJANGO,
    NEUTRAL,
    POSTGRESQL,
    READ,
    SQLALCHEMY,
    SQLITE,
    WRITE,
    Change,
    Outcome,
    Race,
    Run,
    Schedule,
    Setup,
    Step,
)

ROW = {"a": "x", "b": "active"}
SOURCE = """
def archive(note, user):
    user.title = "reader"
    note.is_archived = True
    note.owner = user
    note.cached = None
    note.save()
    note.title = ""
"""


def make_step(action, text, path="", line=0):
    return Step("A", SQLITE, DJANGO, action, text.split()[0], ("tag",), text, path, line, "", False)


def make_race(cause, before=(), raced=(ROW, ROW), serial=(ROW,)):
    def make_run(rows):
        changes = tuple(Change("tag", (), {}, row) for row in rows)
        steps = tuple(filter(None, (cause.read, cause.write)))
        return Run(Schedule("A"), steps, Outcome({}, (), changes), None, False, 0)

    orders = dict.fromkeys("AB", make_run(serial))
    return Race(make_run(raced), orders, {}, Setup((5, 1), {"tag": [*before]}))


def advise_on_insert(read, changed=frozenset(), **rows):
    cause = Cause(Kind.CHECK_THEN_INSERT, make_step(WRITE, "INSERT"), read, "tag")
    return advise(cause, make_race(cause, **rows), changed)[0]


@pytest.mark.parametrize(
    ("condition", "constraint"),
    [
        ('("tag"."a" = %s AND "tag"."b" = %s) ORDER BY "tag"."id" LIMIT 1', "tag (a, b)"),
        ("tag.a = %(a_1)s::VARCHAR AND $2::INTEGER = tag.b) AS anon_1", "tag (a, b)"),
        ('("tag"."a" = %s AND ("tag"."b" = %s OR ("tag"."b" = %s AND "tag"."c" = %s)))', None),
        ("tag.a = ? AND tag.b = :b_1", "tag (a, b)"),
        ('("tag"."a" LIKE %s ESCAPE ? AND "tag"."b" = %s)', 'tag (Lower("a"), b)'),
        ('(UPPER("tag"."a"::text) = UPPER(%s) AND "tag"."b" = %s)', 'tag (Lower("a"), b)'),
        ('UPPER("tag"."a"::text) LIKE UPPER(%s)', None),
        ('("tag"."a" = %s AND "tag"."deleted" IS NULL)', None),
        ('("tag"."a" = %s AND "user"."name" = %s)', None),
        ('("tag"."a" = %s AND NOT ("tag"."id" = %s))', None),
        ('("tag"."a" = %s OR "tag"."b" = %s)', None),
    ],
)
def test_a_constraint_is_spelled_out_only_for_a_check_of_equal_values(condition, constraint):
    read = make_step(READ, "SELECT 1 FROM tag WHERE " + condition)
    expected = f"unique constraint on {constraint}" if constraint else "IMMEDIATE"
    assert expected in advise_on_insert(read)


def test_a_check_without_a_condition_gets_a_lock():
    read = make_step(READ, 'SELECT "tag"."a" FROM "tag" ORDER BY "tag"."id" LIMIT 1')
    assert "IMMEDIATE" in advise_on_insert(read)


def make_check(folder, query):
    (path := folder / "tags.py").write_text(f"def add(a, b):\n    {query}\n    get(a='x')\n")
    return make_step(READ, "SELECT 1 FROM tag WHERE tag.a = ? AND tag.b = ?", str(path), 2)


WHOLE, PARTIAL, LOCK = "constraint on tag (a, b)", 'tag (a), with condition=Q(b="active")', "IMMED"
ENDED = {"a": "x", "b": "ended"}


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("value", "facts", "expected"),
    [
        ("b", {"before": [ENDED]}, WHOLE),
        ("b", {"before": [ENDED, ENDED]}, LOCK),
        ("b", {"before": [ENDED, {"a": "X", "b": "ended"}]}, LOCK),
        ("b", {"before": [{"a": None, "b": "ended"}] * 2}, WHOLE),
        ("b", {"serial": [ROW, ROW]}, LOCK),
        ("b", {"raced": [ROW, ENDED]}, LOCK),
        ("b", {"changed": {"tag.b"}}, LOCK),
        ("b", {"changed": {"tag.c", "user.b"}}, WHOLE),
        ("'active'", {}, PARTIAL),
        ("'active'", {"before": [ENDED, ENDED], "changed": {"tag.b"}}, PARTIAL),
        ("'active'", {"before": [ROW | {"a": "y"}] * 2}, LOCK),
        ("'active'", {"changed": {"tag.a"}}, LOCK),
        ("QUOTE", {"raced": [ROW | {"b": "it's"}] * 2}, LOCK),
    ],
)
def test_a_constraint_must_fit_the_rows_and_the_requests(tmp_path, value, facts, expected):
    advice = advise_on_insert(make_check(tmp_path, f"filter(a=a, b={value})"), **facts)
    assert expected in advice
    assert "remove" not in advice


@pytest.mark.parametrize(("column", "expected"), [("state", LOCK), ("estate", "unique constraint")])
def test_a_state_whose_value_is_not_in_sight_gets_a_lock(column, expected):
    read = make_step(READ, f"SELECT 1 FROM tag WHERE tag.{column} = ?")
    assert expected in advise_on_insert(read, raced=[{column: "x"}] * 2)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("query", "constants"),
    [
        ("Tag.objects.filter(a=a, b='active')", {"b"}),
        ("Tag.objects.filter(\n a=a,\n).filter(\n Q(b__exact=Tag.ACTIVE))", {"b"}),
        ("select(Tag).where(Tag.a == a.name, Tag.b == State.active)", {"b"}),
        ("query.filter_by(a=self.KIND, c=True)", {"a", "c"}),
        ("get_or_create(a=a, b='another', d_id=1)", set()),
        ("log(b='active')", set()),
    ],
)
def test_constants_are_read_from_the_source(tmp_path, query, constants):
    row = ROW | {"c": "1", "d_id": "1"}
    assert find_constants(make_check(tmp_path, query), {c: c for c in row}, row) == constants


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("system", "orm", "version", "read", "lock"),
    [
        (SQLITE, DJANGO, (5, 1), {}, Lock.TRANSACTION_MODE),
        (SQLITE, DJANGO, (5, 0), {}, Lock.EMPTY_UPDATE),
        (SQLITE, SQLALCHEMY, (), {}, Lock.BEGIN_IMMEDIATE),
        (SQLITE, SQLALCHEMY, (), {"has_begun": True}, Lock.EMPTY_UPDATE),
        (SQLITE, SQLALCHEMY, (), {"verb": "BEGIN", "action": NEUTRAL}, Lock.IN_THE_LISTENER),
        (POSTGRESQL, DJANGO, (4, 2), {"tables": ("tag", "user")}, Lock.AT_THE_READ),
        (POSTGRESQL, DJANGO, (4, 2), {"tables": ("user", "tag")}, Lock.OWN_QUERY),
        (POSTGRESQL, DJANGO, (4, 2), {"text": "SELECT DISTINCT a FROM tag"}, Lock.OWN_QUERY),
        (POSTGRESQL, SQLALCHEMY, (), {"text": "SELECT a FROM tag GROUP BY a"}, Lock.OWN_QUERY),
    ],
)
def test_the_lock_fits_the_setup(system, orm, version, read, lock):
    write = make_step(WRITE, "UPDATE")._replace(system=system, orm=orm)
    read = make_step(READ, "SELECT a FROM tag")._replace(**read)
    cause = Cause(Kind.LOST_UPDATE, write, read, "tag", first_read=read)
    assert choose_lock(cause, [read, write], version) is lock


VIEW, MIXIN = "/app/views.py", "/env/site-packages/rest_framework/mixins.py"


@pytest.mark.parametrize(
    ("read", "write", "place"),
    [
        ([(VIEW, 1, "edit"), (VIEW, 8, "get")], [(VIEW, 1, "edit"), (VIEW, 9, "get")], "get() in"),
        ([(VIEW, 1, "edit"), (VIEW, 8, "get")], [(VIEW, 2, "edit"), (VIEW, 9, "get")], "edit() in"),
        ([(MIXIN, 1, "update")], [(MIXIN, 2, "update"), (VIEW, 9, "save")], "inherited update()"),
        ([("/app/middleware.py", 1, "__call__")], [(VIEW, 2, "edit")], "outside the view"),
    ],
)
def test_a_transaction_goes_around_the_caller_of_both(read, write, place):
    steps = (make_step(READ, "SELECT")._replace(callers=own) for own in (read, write))
    assert place in place_transaction(*steps)


def advise_on_save(folder, source=SOURCE, **facts):
    (path := folder / "notes.py").write_text(source)
    text = 'UPDATE "tag" SET "title" = %s, "is_archived" = %s, "owner_id" = %s, "updated" = %s'
    write = make_step(WRITE, text, str(path), 7)
    cause = Cause(Kind.FULL_ROW_SAVE, write, None, "tag", ("updated",), undone="title")
    return advise(cause._replace(**facts), make_race(cause))[0]


def test_the_fields_to_save_include_those_that_had_their_value_already(tmp_path):
    assert advise_on_save(tmp_path).endswith('update_fields=["updated", "is_archived", "owner"])')


@pytest.mark.every_case
@pytest.mark.parametrize(
    "facts",
    [
        {"source": "def ("},
        {"source": SOURCE.replace("note.save()", "form.save()")},
        {"source": SOURCE.replace("note.cached = None", "Form(data, instance=note).is_valid()")},
        {"source": SOURCE.replace("note.cached = None", "setattr(note, name, value)")},
        {"source": SOURCE.replace('user.title = "reader"', "note = form.save(commit=False)")},
        {"columns": ("updated", "title"), "undone": "body"},  # a caller has set the title
        {"undone": "owner_id"},  # the list would still have it
        {"is_shared": True},
    ],
)
def test_a_list_of_fields_that_may_be_wrong_gives_way_to_a_lock(tmp_path, facts):
    assert "IMMEDIATE" in advise_on_save(tmp_path, **facts)
