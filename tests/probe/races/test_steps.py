"""What a statement and a result are reduced to, and what the assertion accepts."""

import re
from types import SimpleNamespace
from unittest import mock

import pytest
from tests.support.paths import ROOT

from spanproof.probe.races import steps, worker
from spanproof.probe.races.answers import read_result
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.hooks import queues
from spanproof.probe.races.hooks.effects import ACTING_WORDS
from spanproof.probe.races.model import BUSY, DEADLOCK, DUPLICATE
from spanproof.testing import ReplayError, assert_no_race

ROUTE = Route("PostgreSQL", "", None, frozenset({"a", "s.B", "c d"}), frozenset({"view"}))


@pytest.mark.parametrize(
    ("statement", "action", "tables"),
    [
        ('SELECT a.x FROM s."B" JOIN a', "read", ("s.B", "a")),
        ("/* UPDATE */ SELECT 'SET' FROM \"c d\"", "read", ("c d",)),
        ('SELECT (SELECT count(*) FROM a) FROM s."B"', "read", ("s.B", "a")),
        ("SELECT * FROM a, view", "read", ()),
        ("SELECT * FROM a FOR NO KEY UPDATE", "lock", ("a",)),
        ("SELECT pg_try_advisory_xact_lock(1)", "lock", ()),
        ("BEGIN IMMEDIATE", "lock", ()),
        ("WITH n AS (UPDATE a SET x = 1 RETURNING x) SELECT * FROM n", "write", ("a",)),
        ("CALL anything()", "write", ()),
        ("UPDATE a SET x = (SELECT x FROM view)", "write", ("a",)),
        ("DO $$ BEGIN END $$", "write", ()),
        ("SELECT nextval('numbers')", "write", ()),
        ("SET x = nextval", "neutral", ()),
        ("LOCK TABLE a", "lock", ("a",)),
        ("END", "commit", ()),
        ("SAVEPOINT s1", "neutral", ()),
    ],
)
def test_statements(statement, action, tables):
    step = steps.read_sql(statement, ROUTE)
    assert (step.action, step.tables) == (action, tables)


@pytest.mark.parametrize(
    ("end", "action"),
    [("UPDATE a SET x = 1", "write"), ("SELECT x FROM a FOR UPDATE", "lock"), ("SELECT 1", "read")],
)
def test_the_end_of_a_long_statement_decides_its_action(end, action):
    statement = f"WITH n AS (VALUES {'(1), ' * 4000}(1)) {end}"
    assert steps.read_sql(statement, ROUTE).action == action


def test_errors_are_named_alike_for_every_driver():
    deadlock, wrapped = Exception(), Exception()
    deadlock.sqlstate, wrapped.__cause__ = "40P01", deadlock
    assert steps.name_error(deadlock) == steps.name_error(wrapped) == DEADLOCK
    assert steps.name_error(Exception("database is locked")) == BUSY
    assert steps.name_error(Exception("UNIQUE constraint failed: a.x")) == DUPLICATE
    assert steps.name_error(KeyError("x")) == "KeyError"


def frame(path):
    return re.sub("^lib/", "/env/site-packages/", path), 1, "function"


ORM, GENERIC = frame("lib/django/db/models/query.py"), frame("lib/django/views/generic/edit.py")
HANDLER, PYTHON = frame("lib/django/core/handlers/base.py"), frame(re.__file__)
INSTALLED, MOCK = frame("lib/allauth/utils.py"), frame(mock.__file__)
VIEW, SERVICE, MIDDLEWARE = (frame(f"/app/{name}.py") for name in ("views", "pay", "middleware"))
TEST = frame("/app/test_pay.py")


@pytest.mark.parametrize(
    ("stack", "place"),
    [
        ((ORM, SERVICE, VIEW, HANDLER, TEST), SERVICE),
        ((ORM, INSTALLED, VIEW, HANDLER, TEST), VIEW),
        ((ORM, GENERIC, INSTALLED, TEST), INSTALLED),
        ((ORM, GENERIC, TEST), TEST),
        ((ORM, GENERIC, INSTALLED), INSTALLED),
        ((ORM, INSTALLED, frame("lib/allauth/views.py")), INSTALLED),
        ((ORM, PYTHON, GENERIC, HANDLER, MIDDLEWARE, TEST), GENERIC),
        ((ORM, HANDLER, MIDDLEWARE, TEST), MIDDLEWARE),
        ((ORM, PYTHON), ("", 0, "")),
    ],
)
def test_the_place_of_a_step_is_the_line_that_the_user_can_best_change(stack, place):
    assert steps.choose_place(stack) == place


@pytest.mark.parametrize(
    ("function", "line", "is_skipped"),
    [
        ("save", "super().save()", True),
        ("delete", "super().delete(using)", True),
        ("create", "super().create(**kwargs)", True),
        ("create", "super().create(paid=True)", False),
        ("save", "self.order.save()", False),
    ],
)
def test_a_line_that_only_hands_a_call_on_is_no_place(tmp_path, function, line, is_skipped):
    (tmp_path / "models.py").write_text(line)
    model = str(tmp_path / "models.py"), 1, function
    assert steps.choose_place((ORM, model, VIEW, TEST)) == (VIEW if is_skipped else model)


def test_the_callers_end_at_the_view():
    stack = (
        ORM,
        frame("lib/requests/api.py"),
        PYTHON,
        INSTALLED,
        SERVICE,
        GENERIC,
        VIEW,
        HANDLER,
        MIDDLEWARE,
    )
    assert steps.list_callers(stack) == (VIEW, GENERIC, SERVICE, INSTALLED)


def test_a_stack_ends_at_the_function_that_is_raced():
    assert steps.cut_stack([ORM, VIEW, frame(worker.__file__), TEST]) == (ORM, VIEW)


@pytest.mark.parametrize(
    ("stack", "is_mocked"),
    [
        ((ORM, TEST, MOCK, VIEW, TEST), True),
        ((ORM, SERVICE, VIEW, HANDLER, TEST), False),
        ((ORM, VIEW, TEST, GENERIC, TEST), False),
        ((ORM, VIEW), False),
    ],
)
def test_a_step_is_mocked_if_the_application_reaches_it_through_a_test(stack, is_mocked):
    assert steps.is_mocked(stack) is is_mocked


@pytest.mark.parametrize(
    ("result", "text"),
    [
        (17, "returns a value"),
        (0, "returns 0"),
        (409, "answers 409"),
        ((object(), False), "returns False"),
        (SimpleNamespace(status=201), "returns a value"),
        (SimpleNamespace(status=302, headers={"Location": "/a/17?t=x"}), "answers 302 to /a/…"),
    ],
)
def test_answers(result, text):
    assert read_result(result, has_request=True).describe() == text


def test_a_result_instead_of_a_function():
    from flask import Response

    async def send(): ...

    for wrong in (None, "/pay", Response(), send()):
        with pytest.raises(TypeError, match="needs functions"):
            assert_no_race(wrong)


def test_another_system(monkeypatch):
    monkeypatch.setattr("sys.platform", "darwin")
    with pytest.raises(ReplayError, match="only Linux"):
        assert_no_race(print)


def test_the_manual_lists_the_mocks_that_count():
    listed = re.search(r"these words: (.*?)\.", (ROOT / "docs/reference/replay.md").read_text())[1]
    assert set(re.split(", | and ", listed)) == ACTING_WORDS


def test_the_callers_of_a_job_begin_at_its_task():
    """An eager task is a part of its view."""
    helper, task = ("/app/tasks.py", 3, "mark"), ("/app/tasks.py", 9, "ship")
    tracer = "/env/site-packages/celery/app/trace.py", 1, "trace_task"
    view, runner = ("/app/views.py", 5, "order"), (queues.celery.__file__, 1, "run")
    assert steps.list_callers((helper, task, tracer, runner)) == (task, helper)
    assert steps.list_callers((helper, task, tracer, view)) == (view, tracer, task, helper)
    assert steps.list_callers((tracer, runner)) == ()
    own_run, other = ("/app/tasks.py", 7, "run"), (queues.celery.__file__, 1, "patch")
    assert steps.list_callers((helper, own_run, other, view)) == (view, own_run, helper)
