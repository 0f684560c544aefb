"""Which races only a lock prevents that is made at its first use. None means that there is none."""

import json
import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import sqlalchemy
from tests.support.paths import ROOT
from tests.support.race_sessions import PROGRAMS

pytestmark = pytest.mark.extended

LOCKED = ["defaultdict", "setdefault", "weak values", "cache", "attribute", "condition", "asyncio"]
LOCKED += ["forgotten afterwards", "not waiting", "read again", "two functions"]
LOCKED += ["another race outside", "semaphore"]
OPEN = ["no lock", "local", "local in asyncio", "new client", "of the thread", "two keys"]
OPEN += ["only one", "only the write", "only the write of one", "each statement"]
OPEN += ["before the commit", "RLock on a loop"]
FLAGS = dict.fromkeys(LOCKED, True) | dict.fromkeys(OPEN, False) | {"at import": None}


def replay(python, cases, folder, **variables):
    command = python, "-B", PROGRAMS / "lazily_locked.py", *cases
    variables = os.environ | variables | {"PACKAGE": str(ROOT / "src/spanproof")}
    return json.loads(subprocess.check_output(command, cwd=folder, env=variables))


def test_only_a_common_lock_around_the_whole_race_counts(tmp_path):
    assert replay(sys.executable, FLAGS, tmp_path, DRIVER="sqlite") == FLAGS


@pytest.mark.parametrize("age", ["OLDEST", "NEWEST"])
def test_other_pythons(age, tmp_path, request):
    if not (python := os.environ.get(f"SPANPROOF_{age}_LIBRARIES")):
        pytest.skip("`.ci/run` installs the oldest and the newest libraries")
    flags = {name: FLAGS[name] for name in ("defaultdict", "weak values", "asyncio", "local")}
    if age == "OLDEST":  # it cannot copy SQLite
        variables = request.getfixturevalue("postgres") | {"DRIVER": "psycopg2"}
    else:  # it borrows our SQLAlchemy
        variables = {"DRIVER": "sqlite", "PYTHONPATH": str(Path(sqlalchemy.__file__).parents[1])}
    assert replay(python, flags, tmp_path, **variables) == flags


def test_a_server_with_locks_and_metrics(dev):
    with socket.socket(type=socket.SOCK_DGRAM) as statsd:
        statsd.bind(("127.0.0.1", 0))
        command = sys.executable, "-m", "uvicorn", "served_locks:api", "--port"
        with dev(*command, STATSD=str(statsd.getsockname()[1])) as session:
            assert [session.send(path) for path in ("/late", "/threads/2", "/tasks/1")] == [200] * 3
            session.end()
        assert [statsd.recv(99, socket.MSG_DONTWAIT) for _ in range(2)] == [b"threads", b"tasks"]
        with pytest.raises(BlockingIOError):
            statsd.recv(99, socket.MSG_DONTWAIT)
    flags = set(Path("flags").read_text().splitlines())
    assert {flag for flag in flags if flag.endswith("True")} == {
        "/threads/2 /threads/2 True",
        "/tasks/1 /tasks/1 True",
    }
    assert "/late /late False" in flags
