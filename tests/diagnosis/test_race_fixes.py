"""Advice that can be pasted must not forbid or lose more than the race."""

import pytest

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
WHOLE = "tag that matches the whole condition of the stale read"


def make_step(action, text, path="", line=0):
    return Step("A", SQLITE, DJANGO, action, text.split()[0], ("tag",), text, path, line, "", False)


@pytest.mark.parametrize(
    ("condition", "constraint"),
    [
        ('("tag"."a" = %s AND "tag"."b" = %s) ORDER BY "tag"."id" LIMIT 1', "tag (a, b)"),
        ("tag.a = ? AND tag.b = :b_1", "tag (a, b)"),
        ('("tag"."a" LIKE %s ESCAPE ? AND "tag"."b" = %s)', f"{WHOLE} (a, b)"),
        ('(UPPER("tag"."a"::text) = UPPER(%s) AND "tag"."b" = %s)', f"{WHOLE} (a, b)"),
        ('("tag"."a" = %s AND "tag"."deleted" IS NULL)', f"{WHOLE} (a, deleted)"),
        ('("tag"."a" = %s AND "user"."name" = %s)', f"{WHOLE} (a)"),
        ('("tag"."a" = %s AND NOT ("tag"."id" = %s))', f"{WHOLE} (a, id)"),
        ('("tag"."a" = %s OR "tag"."b" = %s)', f"{WHOLE} (a, b)"),
    ],
)
def test_a_constraint_is_spelled_out_only_for_a_check_of_equal_values(condition, constraint):
    read = make_step(READ, "SELECT 1 FROM tag WHERE " + condition)
    cause = Cause(Kind.CHECK_THEN_INSERT, make_step(WRITE, "INSERT"), read, "tag")
    assert advise(cause, {})[0].startswith(f"help: add a unique constraint on {constraint}, and ")


@pytest.mark.parametrize(
    ("source", "fields"), [(SOURCE, '"updated", "is_archived", "owner"'), ("def (", '"updated"')]
)
def test_the_fields_to_save_include_those_that_had_their_value_already(tmp_path, source, fields):
    (path := tmp_path / "notes.py").write_text(source)
    text = 'UPDATE "tag" SET "title" = %s, "is_archived" = %s, "owner_id" = %s, "updated" = %s'
    cause = Cause(
        Kind.FULL_ROW_SAVE, make_step(WRITE, text, str(path), 7), None, "tag", ("updated",)
    )
    assert advise(cause, {})[0].endswith(f"save(update_fields=[{fields}])")
