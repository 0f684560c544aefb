"""What a statement and a result are reduced to, and what the assertion accepts."""

import re
from types import SimpleNamespace

import pytest
from tests.support.paths import ROOT

from spanproof.probe.races.answers import read_result
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.hooks.effects import ACTING_WORDS
from spanproof.probe.races.steps import read_sql
from spanproof.testing import ReplayError, assert_no_race

ROUTE = Route("PostgreSQL", "", None, frozenset({"a", "s.B", "c d"}), frozenset({"view"}))


@pytest.mark.parametrize(
    ("statement", "action", "tables"),
    [
        ('SELECT a.x FROM s."B" JOIN a', "read", ("s.B", "a")),
        ("/* UPDATE */ SELECT 'SET' FROM \"c d\"", "read", ("c d",)),
        ("SELECT * FROM a, view", "read", ()),
        ("SELECT * FROM a FOR NO KEY UPDATE", "lock", ("a",)),
        ("SELECT pg_try_advisory_xact_lock(1)", "lock", ()),
        ("BEGIN IMMEDIATE", "lock", ()),
        ("WITH n AS (UPDATE a SET x = 1 RETURNING x) SELECT * FROM n", "write", ("a",)),
        ("CALL anything()", "write", ()),
        ("SAVEPOINT s1", "neutral", ()),
    ],
)
def test_statements(statement, action, tables):
    assert read_sql(statement, ROUTE)[::2] == (action, tables)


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
