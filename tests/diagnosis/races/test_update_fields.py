"""A full-row save gets a list for `update_fields` only if that list cannot lose a write."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import make_race

from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import WRITE

UPDATE = (
    'UPDATE "note" SET "title" = %s, "is_archived" = %s, "owner_id" = %s, "updated" = %s, '
    '"body" = %s WHERE "id" = %s'
)
SOURCE = """
def outer(note):
    note.body = ""

    def archive(note, user):
        user.title = "reader"
        note.is_archived = not note.body
        note.owner = user
        note.cached = note.id = None
        user.save()
        pass
        note.save(using=user.database)
        note.title = ""

    def later(note):
        note.save()
"""
LINE_OF_SAVE = 12
LOCK = "lock the row of note"


@pytest.fixture
def advise_on_save(tmp_path):
    def advise_on_save(statement="pass", *, source=SOURCE, model_save=("save", "pass"), **facts):
        """`statement` stands before the save. `model_save` is a function that it goes through."""
        function, line = model_save
        (views := tmp_path / "views.py").write_text(source.replace("pass", statement))
        (models := tmp_path / "models.py").write_text(line)
        place = {"path": str(views), "line": LINE_OF_SAVE, "callers": ((str(models), 1, function),)}
        write = make_step(WRITE, "note", text=UPDATE, **place)
        cause = Cause(Kind.FULL_ROW_SAVE, write, None, "note", ("updated",), undone="title")
        return advise(cause._replace(**facts), make_race(steps=[write])).helps

    return advise_on_save


@pytest.mark.parametrize(
    ("changed", "fields"),
    [
        (("is_archived",), '"is_archived", "owner"'),
        (("updated",), '"updated", "is_archived", "owner"'),
        (("owner_id",), '"owner_id", "is_archived"'),
    ],
)
def test_the_list_has_what_changes_and_what_had_its_value_already(advise_on_save, changed, fields):
    assert advise_on_save(columns=changed)[0].endswith(f"save(update_fields=[{fields}])")


@pytest.mark.parametrize(
    "statement",
    [
        "Form(data, instance={}).is_valid()",
        "setattr({}, name, value)",
        "{} = form.save(commit=False)",
        "{}.title = title",
    ],
)
@pytest.mark.parametrize(("target", "words"), [("note", LOCK), ("user", "update_fields=")])
def test_a_lock_replaces_the_list_if_the_saved_object_can_get_other_fields(
    advise_on_save, statement, target, words
):
    assert words in advise_on_save(statement.format(target))[0]


@pytest.mark.parametrize(
    "facts",
    [
        {"source": "def ("},
        {"source": SOURCE.replace("note.save(using", "form.save(using")},
        {"columns": ("updated", "body")},
        {"undone": "owner_id"},
        {"is_shared": True},
    ],
    ids=["no Python", "a form saves", "a caller sets a field", "a foreign key", "a shared line"],
)
def test_a_list_that_may_be_wrong_gives_way_to_a_lock(advise_on_save, facts):
    lock, *_, reason = advise_on_save(**facts)
    assert LOCK in lock
    assert "could lose changes" in reason


@pytest.mark.parametrize(
    ("function", "line", "is_dropped"),
    [
        ("save", "super().save()", True),
        ("save", "super().save(**options)", False),
        ("save", "super().save(update_fields=fields)", False),
        ("save", "note.store()", False),
        ("form_valid", "super().form_valid(form)", False),
    ],
)
def test_a_model_that_drops_the_list_gets_a_lock(advise_on_save, function, line, is_dropped):
    fix, remark = advise_on_save(model_save=(function, line))
    assert (LOCK in fix) is is_dropped
    assert ("does not pass it on" in remark) is is_dropped
