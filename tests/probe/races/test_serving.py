"""`dev --races` on real servers and suites, used one request at a time."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psycopg
import pytest
from tests.support.dev_runs import read_until
from tests.support.paths import ROOT
from tests.support.planted_keys import Keys
from tests.support.ports import reserve_port
from tests.support.race_sessions import CLUB, PROGRAMS, apply_fixes

pytestmark = pytest.mark.integration


def find_line(text):
    lines = (PROGRAMS / "served_club.py").read_text().splitlines()
    return next(n for n, line in enumerate(lines, 1) if line.strip().startswith(text))


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
def test_one_use_proves_a_race_of_each_rank(dev, driver):
    with dev(*CLUB, driver=driver, options=["--fail-on", "bug"]) as session:
        statuses = [
            session.send("/lockers", name="blue"),
            session.send("/vouchers/1/redeem"),
            session.send("/members/1/name", name="second"),
            session.send("/members/1/password", password="a new secret"),
            session.send("/members/1/visits"),
            session.send("/members/1", "GET"),
            session.send("/tags"),
            session.send("/vouchers/2", "DELETE"),
            session.send("/charges", member=[1, 2]),
            session.send("/charges", member=[2, 1]),
        ]
        found = session.end()
    assert statuses == [200] * 6 + [201, 204, 200, 200]
    rename = "overwritten_column", "POST /members/<int:pk>/name"
    assert [*found] == [
        ("lasting_damage", "POST /lockers"),
        ("guard_passed_twice", "POST /vouchers/<int:pk>/redeem"),
        rename,
        *[("deadlock", "POST /charges")] * (driver != "sqlite"),
        ("wrong_rows", "POST /members/<int:pk>/visits"),
        ("server_error", "POST /tags"),
        ("harmless", "DELETE /vouchers/<int:pk>"),
    ]
    assert found[rename]["location"]["line"] == find_line("member.save()")  # not in the model
    assert 'save(update_fields=["name"])' in found[rename]["help"]
    assert found[rename]["evidence"]["database"] == {"sqlite": "SQLite"}.get(driver, "PostgreSQL")
    assert "Member.visits (id 1) is 4 instead of 5" in session.out
    assert "raced: 9 different requests" in session.out
    assert "secret" not in json.dumps([*found.values()]) + session.out + session.err
    assert session.check["verdict"] == "violated"


@pytest.mark.extended
def test_the_last_place_is_found_by_repeating_and_by_a_refused_request(dev):
    with dev(*CLUB) as session:
        assert session.send("/seats") == 201
        assert [session.send("/guests", guest=name) for name in "abcdef"] == [200] * 5 + [409]
        found = session.end()
    assert {*found} == {("guard_passed_twice", route) for route in ("POST /seats", "POST /guests")}
    test = found["guard_passed_twice", "POST /seats"]["evidence"]["regression_test"]
    assert "for _ in range(3):" in test


@pytest.mark.extended
def test_a_baseline_and_a_comment_accept_a_race(dev):
    def visit(*options):
        with dev(*CLUB, options=["--fail-on", "bug", *options]) as session:
            session.send("/members/1/visits")
            return [*session.end()], session.report

    assert visit("--data", "run")[1]["verdict"] == "violated"
    check = sys.executable, "-m", "spanproof", "check", "run", "--write-baseline", "known.json"
    subprocess.run(check, check=True, capture_output=True)
    file = Path("served_club.py")
    file.write_text(f"\n\n{file.read_text()}")
    found, report = visit("--baseline", "known.json")
    assert (found, report["known"]) == ([], {"replay.wrong_rows": 1})
    line = 'member.save(update_fields=["visits"])'
    file.write_text(file.read_text().replace(line, f"{line}  # spanproof: ignore[replay]"))
    found, report = visit()
    assert (found, report["ignored"]) == ([], {"replay.wrong_rows": 1})


@pytest.mark.extended
def test_what_was_not_raced_is_named_and_no_pass(dev):
    with dev(*CLUB) as session:
        assert [session.send(path) for path in ("/announcements", "/directly")] == [200, 200]
        assert (session.send("/children"), session.text) == (200, "no child")
        assert session.end() == {}
    assert session.report["verdict"] == "unknown"
    line = find_line("socket.create_connection")
    reason = f"it connects to 127.0.0.1:{session.port} at served_club.py:{line}"
    assert f"POST /announcements was not raced: {reason}" in session.out
    assert "POST /directly could not be raced: it writes without Django's ORM or" in session.out
    assert "raced: 1 different request," in session.out


@pytest.mark.extended
def test_a_run_without_writes_is_no_pass(dev):
    with dev(*CLUB) as session:
        session.end()
    assert session.check["reason"].startswith("nothing was raced")


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("redis-server"), reason="it needs redis-server")
def test_replays_outlive_the_application_and_its_redis(dev):
    script = f"""redis-server --bind 127.0.0.1 --port $REDIS --save '' >/dev/null &
        until redis-cli -p $REDIS ping; do :; done >/dev/null 2>&1
        exec {" ".join(CLUB)} --noreload $0"""
    with dev("sh", "-c", script, REDIS=str(reserve_port())) as session:
        assert [session.send(path) for path in ("/discounts/open", "/discounts")] == [200, 200]
        found = session.end()
    assert [*found] == [("wrong_rows", "POST /discounts")]


@pytest.mark.extended
def test_ctrl_c_skips_the_rest_and_leaves_no_copy(dev):
    """The fixture `postgres` checks the databases."""
    with dev(*CLUB, "--noreload", driver="psycopg") as session:
        for path in ("/vouchers/1/redeem", "/seats", "/members/1/visits", "/tags", "/children"):
            session.send(path)
        session.process.send_signal(signal.SIGTERM)
        read_until(session.process, "Ctrl-C skips the rest")
        session.process.send_signal(signal.SIGINT)
        session.read_report()
    assert "not raced: you skipped it" in session.check["reason"]


@pytest.mark.extended
def test_sigkill_leaves_no_copy_even_if_dropping_it_takes_long(dev, postgres):
    """The fixtures check the folders, the databases and the roles."""
    copies = "SELECT datname::bytea FROM pg_database WHERE datname ~ '^spanproof' AND datallowconn"
    login = {"host": postgres["PGHOST"], "user": "test", "dbname": "postgres"}
    with psycopg.connect(**login, autocommit=True) as admin:
        admin.execute(f"ALTER ROLE {postgres['PGUSER']} CREATEROLE")
        with dev(*CLUB, "--noreload", driver="psycopg") as session:
            for path in ("/seats", "/vouchers/1/redeem", "/members/1/visits", "/tags"):
                session.send(path)
            while not (found := admin.execute(copies).fetchone()):
                assert session.process.poll() is None
            with admin.transaction():  # its lock holds the DROP up for longer than any other child
                admin.execute(f"COMMENT ON DATABASE {found[0].decode()} IS ''")
                session.process.kill()
                with suppress(subprocess.TimeoutExpired):
                    session.process.communicate(timeout=6)
            assert "Traceback" not in session.process.communicate()[1]


@pytest.mark.extended
@pytest.mark.parametrize("can_log_in", [True, False])
def test_a_copy_that_cannot_be_dropped_is_named(dev, postgres, can_log_in):
    login = {"host": postgres["PGHOST"], "user": "test", "dbname": "postgres"}
    with psycopg.connect(**login, autocommit=True) as admin:
        admin.execute(f"ALTER ROLE {postgres['PGUSER']} CREATEROLE")
        with dev(*CLUB, "--noreload", driver="psycopg") as session:
            session.send("/vouchers/1/redeem")
            read_until(session.process, "guard_passed_twice")
            admin.execute(f"ALTER ROLE {postgres['PGUSER']} {'LOGIN' if can_log_in else 'NOLOGIN'}")
            admin.execute(
                "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity "
                "WHERE application_name ~ '^spanproof'"
            )
            session.end()
        remedies = re.findall(r"still on its PostgreSQL server .* or run (DROP .*)\)", session.err)
        assert bool(remedies) != can_log_in, session.err
        for statement in (one for remedy in remedies for one in remedy.split(";")):
            admin.execute(statement)  # the fixture `postgres` checks that nothing is left


@pytest.mark.extended
def test_no_key_of_a_request_is_in_its_proof_or_its_test(dev):
    keys = Keys(0)
    options = ["--data", "kept", "--also", "html=report.html"]
    with dev(*CLUB, options=options) as session:
        session.send(f"/lockers?state={keys['query']}", name=keys["field"], code=keys["code"])
        session.send("/members/1/name", name=keys["name"])
        session.send("/members/1/password", password=keys["password"])
        found = session.end()
    test = found["lasting_damage", "POST /lockers"]["evidence"]["regression_test"]
    assert 'client.post("/lockers?state=REDACTED", data={"name": "FILL IN"' in test
    convert = sys.executable, "-m", "spanproof", "convert", "kept", "-", "--format", "otlp-jsonl"
    ours = re.sub(r"(?m)^\[.*", "", session.err)  # without the log of Django's server
    texts = session.out, ours, subprocess.check_output(convert, text=True)
    files = (Path(f"report.{ending}").read_text() for ending in ("json", "html"))
    assert keys.find_leaks("".join((*texts, *files))) == {}


@pytest.mark.extended
def test_a_later_request_that_changes_a_column_replaces_the_constraint_by_a_lock(dev):
    with dev(*CLUB) as session:
        session.send("/lockers", name="blue")
        assert "unique constraint on club_locker (name)" in read_until(session.process, "help: ")
        session.send("/lockers/1/name", name="green")
        found = session.end()
    assert "IMMEDIATE" in found["lasting_damage", "POST /lockers"]["help"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("driver", "command"),
    [
        ("sqlite", "flask --app served_cards run --debug --port"),
        ("psycopg2", "gunicorn served_cards:app --threads 2 --workers 2 --bind 127.0.0.1:$0 #"),
        ("sqlite", "uvicorn served_cards:api --reload --port"),
        ("asyncpg", "uvicorn served_cards:api --port"),
    ],
)
def test_servers_of_sqlalchemy(dev, driver, command):
    script = f"{sys.executable} -E served_cards.py; exec {sys.executable} -m {command} $0"
    with dev("sh", "-c", script, driver=driver) as session:
        assert (session.send("/cards/1", json_body={"euros": 7}), session.text) == (200, "done")
        [finding] = session.end().values()
    assert finding["message"].endswith("Card.euros (id 1) is 57 instead of 64")
    assert 'client.post("/cards/1", json={"euros": 7})' in finding["evidence"]["regression_test"]


@pytest.mark.extended
@pytest.mark.parametrize("age", ["OLDEST", "NEWEST"])
def test_other_pythons(dev, age):
    """Python 3.9 cannot copy SQLite. The newest has Django behind an ASGI server."""
    if not (python := os.environ.get(f"SPANPROOF_{age}_LIBRARIES")):
        pytest.skip("`.ci/run` installs the oldest and the newest libraries")
    command, driver = [python, *CLUB[1:]], "psycopg"
    if age == "NEWEST":
        serve = "-m uvicorn served_club:get_asgi_application --factory --port $0"
        command, driver = (
            ["sh", "-c", f"{python} served_club.py check; exec {python} {serve}"],
            "sqlite",
        )
    with dev(*command, driver=driver) as session:
        assert session.send("/vouchers/1/redeem") == 200
        assert [*session.end()] == [("guard_passed_twice", "POST /vouchers/<int:pk>/redeem")]


@pytest.mark.extended
@pytest.mark.parametrize("test", ["test_flask", "test_fastapi"])
def test_suites_of_sqlalchemy(dev, test):
    command = sys.executable, "-m", "pytest", f"served_cards.py::{test}"
    with dev(*command, is_server=False) as session:
        [finding] = session.read_report().values()
    assert (session.process.returncode, finding["code"]) == (0, "replay.wrong_rows")
    assert f"the set-up of served_cards.py::{test}" in finding["evidence"]["regression_test"]


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
def test_a_suite_that_never_commits_and_drops_its_database(dev, driver):
    with dev(sys.executable, "club_suite.py", driver=driver, is_server=False) as session:
        found = session.read_report()
    assert session.process.returncode == 0, session.err
    assert [code for code, _route in found] == ["overwritten_column", "wrong_rows"]


def test_the_regression_test_fails_until_the_fix(dev):
    with dev(*CLUB) as session:
        session.send("/members/1/name", name='a "name"\n<b>')
        session.send("/members/1/password", password="new")
        [finding] = session.end().values()
    fixture = """
import pytest, served_club
from django.test import Client

@pytest.fixture
def client():
    served_club.Member(pk=1).save()
    return Client()
"""
    Path("test_copied.py").write_text(fixture + finding["evidence"]["regression_test"])
    variables = {"DRIVER": "sqlite", "PYTHONPATH": str(ROOT / "src")}

    def run():
        command = sys.executable, "-B", "-m", "pytest", "test_copied.py"
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)

    assert "race (full-row save)" in run().stdout
    file = Path("served_club.py")
    file.write_text(apply_fixes(file.read_text()))
    assert run().returncode == 0
