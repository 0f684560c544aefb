"""Advice that can be pasted must not forbid or lose more than the race."""

import pytest

from spanproof.diagnosis.races.callers import place_transaction
from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import DJANGO, READ, SQLITE, WRITE, Step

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
    cause = Cause(Kind.CHECK_THEN_INSERT, make_step(WRITE, "INSERT"), read, "tag")
    assert (f"unique constraint on {constraint}" if constraint else "IMMEDIATE") in advise(
        cause, {}
    )[0]


def test_a_check_without_a_condition_gets_a_lock():
    read = make_step(READ, 'SELECT "tag"."a" FROM "tag" ORDER BY "tag"."id" LIMIT 1')
    [advice] = advise(Cause(Kind.CHECK_THEN_INSERT, make_step(WRITE, "INSERT"), read, "tag"), {})
    assert "IMMEDIATE" in advice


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
    return advise(cause._replace(**facts), {})[0]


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
