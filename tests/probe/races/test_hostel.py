"""`dev --races` on a real server: keys of a cache, the last item, rivals, and an idle route."""

import json
import shutil
import sys

import pytest
from tests.support.ports import reserve_port

pytestmark = pytest.mark.integration

WITH_REDIS = """redis-server --bind 127.0.0.1 --port $REDIS --save '' >/dev/null &
    until redis-cli -p $REDIS ping; do :; done >/dev/null 2>&1
    exec "$@" """


def use_cache(session):
    return [
        session.send("/pin"),
        session.send("/lockers"),
        session.send("/code"),
        session.send("/code/use"),
        session.send("/room", "GET"),
        session.send("/beds"),
        session.send("/room", "GET"),
    ]


def use_rows(session):
    return [
        session.send("/towels"),
        session.send("/parties/1/stays", beds=3),
        session.send("/parties/2/stays", beds=1),
        session.send("/webhook"),
        session.send("/return", "GET"),
        *map(session.send, ("/name", "/approval", "/publication")),
    ]


def test_each_race_is_proven_from_one_use(dev):
    with dev(sys.executable, "served_hostel.py", driver="psycopg") as session:
        assert use_cache(session) == [403, *[200] * 6]
        assert use_rows(session) == [200, 201, 201, *[200] * 5]
        found = session.end()
    routes = (
        "POST /code/use",
        "POST /towels",
        "POST /lockers",
        "POST /parties/<int:pk>/stays",
        "GET /return",
    )
    assert {*found} == {
        ("wrong_rows", "POST /pin"),
        ("overwritten_column", "POST /name"),
        *(("guard_passed_twice", r) for r in routes),
    }
    assert found["wrong_rows", "POST /pin"]["message"].endswith("key tries:? is 1 instead of 2")
    assert "on a copy of the cache:" in session.out
    assert found["guard_passed_twice", "GET /return"]["evidence"]["partner"] == "POST /webhook"
    assert "A was first sent 7 times" in session.out
    assert "secret code" not in json.dumps([*found.values()]) + session.out + session.err


@pytest.mark.extended
def test_the_advice_ends_each_race(dev):
    with dev(sys.executable, "served_hostel.py", driver="psycopg", FIXED="1") as session:
        use_cache(session), use_rows(session)
        assert session.end() == {}
    assert session.check["verdict"] == "holds"


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("redis-server"), reason="it needs redis-server")
def test_the_same_in_redis(dev):
    command = "sh", "-c", WITH_REDIS, "sh", sys.executable, "served_hostel.py"
    with dev(*command, driver="psycopg", REDIS=str(reserve_port())) as session:
        assert use_cache(session) == [403, *[200] * 6]
        found = session.end()
    guards = {("guard_passed_twice", route) for route in ("POST /code/use", "POST /lockers")}
    assert {*found} == {("wrong_rows", "POST /pin"), *guards}
    assert "check the value that this command returns" in session.out
    assert "not raced" not in session.out
