"""`dev --races` on the jobs that requests send to Celery, RQ and Dramatiq."""

import json
import os
import re
import sys
from pathlib import Path

import pytest
from tests.support.race_sessions import PROGRAMS

pytestmark = pytest.mark.integration

STATUSES = {"ship": 202, "ship_new": 201, "ship_locked": 202, "count": 202, "announce": 200}


def count_messages(broker, queue):
    if queue == "celery":
        return broker.llen("celery")
    if queue == "rq":
        return len(broker.keys("rq:job:*"))
    return sum(map(broker.hlen, broker.keys("dramatiq:*.msgs")))


def read_marks(program):
    """Return the places that its comments name, by route."""
    lines = enumerate((PROGRAMS / program).read_text().splitlines(), 1)
    parts = ((n, line.partition("  # stale: ")[2]) for n, line in lines)
    return {route: (program, n) for n, route in parts if route}


def list_places(found):
    """Return the file and the line of each finding that matters, by its route."""
    return {
        route: (Path(one["location"]["path"]).name, one["location"]["line"])
        for (code, route), one in found.items()
        if code != "harmless"
    }


@pytest.mark.parametrize(
    ("age", "driver", "queues"),
    [
        ("", "sqlite", "celery"),
        pytest.param("OLDEST", "psycopg", "celery rq dramatiq", marks=pytest.mark.extended),
        pytest.param("NEWEST", "sqlite", "rq dramatiq", marks=pytest.mark.extended),
    ],
)
def test_a_job_is_raced_against_itself(dev, broker, age, driver, queues):
    if not (python := os.environ.get(f"SPANPROOF_{age}_LIBRARIES") if age else sys.executable):
        pytest.skip("`.ci/run` installs the oldest and the newest libraries")
    port = str(broker.get_connection_kwargs()["port"])
    command = python, "served_jobs.py", "runserver", "--noreload"
    with dev(*command, driver=driver, QUEUES=queues, REDIS=port) as session:
        for queue in queues.split():
            assert {view: session.send(f"/{queue}/{view}") for view in STATUSES} == STATUSES
            assert (session.send(f"/{queue}/eager"), session.text) == (200, "1")
        session.send("/labels", "GET")
        assert session.text == str(len(queues.split()))  # those of the eager jobs
        found = session.end()
    marks = read_marks("served_jobs.py").items()
    expected = {route: own for route, own in marks if any(one in route for one in queues.split())}
    assert list_places(found) == expected, session.out
    assert session.check["verdict"] != "unknown", session.out
    assert {count_messages(broker, queue) for queue in queues.split()} == {len(STATUSES)}
    assert "an-argument" not in json.dumps(session.report) + session.out + session.err


@pytest.mark.extended
def test_tasks_that_only_the_worker_imports_on_flask_and_sqlalchemy(dev):
    command = sys.executable, "-m", "flask", "--app", "served_gifts", "run", "--debugger", "--port"
    with dev(*command) as session:
        for task in ("send", "claim", "crash", "elsewhere"):
            assert session.send(f"/gifts/{task}") == 201
        assert session.send("/waiting") == 200
        found = session.end()
    assert list_places(found) == read_marks("gift_tasks.py"), session.out
    assert "job claim" not in session.out
    assert re.search("job crash .* raises KeyError", session.out)
    assert re.search("job elsewhere .* no code that the application can import", session.out)
    assert re.search("POST /waiting .* waits for the result of a job", session.out)


@pytest.mark.extended
def test_both_requests_know_the_ids_of_rq(dev, broker):
    if not (python := os.environ.get("SPANPROOF_NEWEST_LIBRARIES")):
        pytest.skip("`.ci/run` installs the newest libraries")
    port = str(broker.get_connection_kwargs()["port"])
    command = python, "served_exports.py", "runserver", "--noreload"
    with dev(*command, QUEUES="rq", REDIS=port) as session:
        for view in ("unique", "anew", "fetch", "exists", "remembered"):
            assert session.send(f"/{view}") == 200
        found = session.end()
    assert {route for _code, route in found} == {"POST /fetch", "POST /exists", "POST /remembered"}
    assert "unique=True" in session.out
    assert "not raced" not in session.check["reason"]
