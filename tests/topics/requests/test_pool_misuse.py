"""Connections that are held, taken twice or pooled anew, and who is named if a pool times out."""

import json

import pytest
from tests.support.field_worlds import host
from tests.support.rule_scenes import WEB, Scene, at_line

TIMEOUT = "QueuePool limit of size 5 overflow 10 reached, connection timed out, timeout 30.00"
CHECKOUT = {
    "library": "sqlalchemy",
    "capacity": 5,
    "place": "db.py:7",
    "function": "load",
    "ms": 50,
}


def check_out(rule, *checkouts):
    """Each checkout has a request and a route of its own."""
    scene = Scene(f"pattern.{rule}")
    for letter, facts in zip("abcd", checkouts, strict=False):
        request = scene.serve(0, 900, f"/{letter}")
        request.attributes["spanproof.db.checkouts"] = json.dumps([CHECKOUT | facts])
    return scene


@pytest.mark.parametrize(
    ("facts", "is_found"),
    [
        ({}, True),
        ({"chunks": 1}, False),
        ({"has_cursor": True}, False),
        ({"library": "django"}, False),
        ({"library": "django", "sends_events": True}, True),
        ({"after_ms": 150}, True),
        ({"after_ms": 151}, False),
    ],
)
def test_a_connection_is_held_if_a_stream_keeps_it_without_need(facts, is_found):
    assert check_out("held_connection", {"chunks": 2} | facts).is_found() == is_found


def test_a_held_connection_says_how_many_requests_empty_the_pool():
    finding = check_out("held_connection", {"chunks": 2}).find()
    assert finding.message.endswith("; 5 such requests can empty the pool")
    assert "session.close()" in finding.advice


@pytest.mark.parametrize(
    ("checkouts", "is_found"),
    [
        ([{"makers": 2}], True),
        ([{"makers": 1}], False),
        ([{"makers": 2, "is_shared": True}], False),
        ([{"makers": 2}, {"is_shared": True}], False),
        ([{"makers": 2}, {"is_shared": False}], True),
        ([{"makers": 2}, {"is_shared": True, "made_in": "other"}], True),
    ],
)
def test_a_second_pool_of_one_function_counts_unless_one_is_shared(checkouts, is_found):
    made = {"made_at": "db.py:1", "made_in": "connect"}
    scene = check_out("pool_per_request", *(made | facts for facts in checkouts))
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("library", "pool", "first"),
    [("sqlalchemy", "engine", "session"), ("psycopg", "pool", "connection")],
)
def test_the_advice_has_the_words_of_the_library(library, pool, first):
    facts = {"library": library, "makers": 2, "made_at": "db.py:1", "within": "db.py:3"}
    assert check_out("pool_per_request", facts).find().advice.startswith(f"make the {pool} ")
    assert check_out("second_connection", facts).find().advice.startswith(f"pass the first {first}")


@pytest.mark.parametrize(
    ("within", "capacity", "is_found"),
    [("db.py:3", 5, True), ("db.py:3", 0, False), ("", 5, False)],
)
def test_a_second_connection_counts_only_in_a_pool_with_a_limit(within, capacity, is_found):
    scene = check_out("second_connection", {"within": within, "capacity": capacity})
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("pairs", "n_findings", "also"),
    [
        (["ax", "ay"], 1, {"second"}),
        (["ax", "bx"], 1, {"first"}),
        (["ax", "by"], 2, set()),
        (["ax", "by", "ay"], 1, {"first", "second"}),
        (["ax", "by", "ay", "bz"], 1, {"first", "second"}),
    ],
)
def test_pairs_of_connections_that_share_a_function_are_one_finding(pairs, n_findings, also):
    checkouts = ({"within": f"{first}.py:3", "place": f"{second}.py:7"} for first, second in pairs)
    findings = check_out("second_connection", *checkouts).find_all()
    assert len(findings) == n_findings
    assert sum(len(finding.series) for finding in findings) == len(pairs)
    assert {line.split()[1] for line in findings[0].details if "also taken" in line} == also


@pytest.mark.parametrize(
    ("holder", "words", "has_advice"),
    [
        ({}, "GET /live holds 4 connections", False),
        ({"request": ""}, "code outside requests holds 4 connections", False),
        ({"has_ended": True}, "GET /live has ended without returning 4 connections", True),
    ],
)
def test_a_timeout_names_the_holders_that_the_probe_saw(holder, words, has_advice):
    first = {"request": "GET /live", "place": "live.py:3", "n": 4, "ms": 900} | holder
    second = {"request": "GET /feed", "place": "feed.py:5", "n": 1, "ms": 20}
    finding = check_out("pool_timeout", {"holders": [first, second]}).find()
    assert finding.message == f"web · {words}, so GET /a gets none (1 request)"
    assert finding.details[1:] == ("Also, GET /feed holds 1 connection, taken at feed.py:5",)
    assert bool(finding.advice) == has_advice


def test_a_checkout_without_holders_is_no_timeout():
    assert not check_out("pool_timeout", {"holders": []}).is_found()


@pytest.mark.parametrize(
    ("steps", "options", "is_holder"),
    [
        ({10: "BEGIN", 800: "COMMIT"}, {}, True),
        ({10: "BEGIN", 20: "SAVEPOINT s", 30: "RELEASE s"}, {}, True),
        ({10: "BEGIN", 20: "COMMIT"}, {}, False),
        ({10: "BEGIN", 20: "ROLLBACK"}, {}, False),
        ({700: "BEGIN"}, {}, False),
        ({10: "BEGIN"}, {"length": 50}, False),
        ({10: "BEGIN"}, {"on": host("web", "second")}, False),
    ],
)
def test_without_the_probe_the_holders_are_the_open_transactions(steps, options, is_holder):
    scene = Scene("pattern.pool_timeout")
    scene.serve(100, 400, error=TIMEOUT)
    request = scene.serve(0, **{"length": 900, "path": "/live", "on": WEB} | options)
    for start, statement in steps.items():
        scene.query(request, start, 1, statement, at_line(start))
    assert scene.is_found() == is_holder
    if is_holder:
        finding = scene.find()
        assert (finding.evidence["holder"], str(finding.source)) == ("GET /live", "views.py:10")
        assert finding.details[-1].startswith("These are the open transactions")
