"""`dev --races` proves the same races with kept workers and copies, and after a long wait."""

import time
from pathlib import Path

import psycopg
import pytest
from tests.support.dev_runs import read_until
from tests.support.race_sessions import CLUB

pytestmark = pytest.mark.extended

COPIES = "SELECT datname::bytea FROM pg_database WHERE datname ~ '^spanproof'"


@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
def test_what_an_application_remembers_hides_no_race(dev, driver):
    with dev(*CLUB, "--noreload", driver=driver) as session:
        assert [session.send(path) for path in ("/members/1/often", "/vouchers/1/once")] == [
            200
        ] * 2
        found = session.end()
    assert [*found] == [
        ("guard_passed_twice", "POST /vouchers/<int:pk>/once"),
        ("wrong_rows", "POST /members/<int:pk>/often"),
    ]
    assert session.check["verdict"] != "unknown"


def test_a_busy_machine_proves_the_same_races(dev):
    with dev(*CLUB, "--noreload", driver="psycopg", is_busy=True) as session:
        assert session.send("/vouchers/1/redeem") == 200
        assert [session.send("/guests", guest=name) for name in "abcdef"] == [200] * 5 + [409]
        found = session.end()
    routes = "POST /vouchers/<int:pk>/redeem", "POST /guests"
    assert {*found} == {("guard_passed_twice", route) for route in routes}
    assert session.check["verdict"] == "holds"


def test_a_link_has_not_expired_when_its_turn_comes(dev):
    with dev(*CLUB, "--noreload", SLOW_FORKS="1") as session:
        assert session.send("/vouchers/1/soon", sent=time.time()) == 200
        assert [*session.end()] == [("guard_passed_twice", "POST /vouchers/<int:pk>/soon")]


def test_a_copy_serves_the_next_request_until_the_schema_changes(dev, postgres):
    def list_copies():
        return {name for (name,) in admin.execute(COPIES)}

    def race(path, code):
        session.send(path)
        read_until(session.process, code)
        while not [*Path("../temporary").rglob("*.offer")]:
            assert session.process.poll() is None
        return list_copies()

    login = {"host": postgres["PGHOST"], "user": "test", "dbname": postgres["PGDATABASE"]}
    admin = psycopg.connect(**login, autocommit=True)
    with admin, dev(*CLUB, "--noreload", driver="psycopg") as session:
        first = race("/vouchers/1/redeem", "guard_passed_twice")
        assert (len(first), race("/members/1/visits", "wrong_rows")) == (1, first)
        admin.execute("ALTER TABLE club_locker ADD UNIQUE (name)")
        session.send("/lockers", name="blue")  # which races without that constraint
        found = session.end()
    assert [code for code, _route in found] == ["guard_passed_twice", "wrong_rows"]
    assert "Member.visits (id 1) is 4 instead of 5" in session.out
