"""A replay leaves the rest of its PostgreSQL server alone, whatever the application's role may do.

`ADMIN` is a superuser of that server, which may use the folder `PGHOST`.
"""

import asyncio
import os
from contextlib import closing, suppress
from itertools import product
from pathlib import Path

import django
import psycopg
import pytest
from common import DRIVER, race, refusal
from django.conf import settings
from sqlalchemy import NullPool, create_engine
from sqlalchemy.ext.asyncio import create_async_engine

from spanproof.probe.races.hooks import postgres
from spanproof.testing import assert_no_race

NAME, RIGHTS = os.environ["PGDATABASE"], os.environ["RIGHTS"]
HAS_TEMPORARY_ROLE = RIGHTS in ("SUPERUSER", "CREATEROLE")
SECOND, FILE = f"{NAME}_second", Path(os.environ["PGHOST"], f"{NAME}.txt")
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": NAME}})
django.setup()

from django.db import connection

engine = create_engine(f"postgresql+{DRIVER}://", poolclass=NullPool, isolation_level="AUTOCOMMIT")
asynchronous = create_async_engine(
    "postgresql+asyncpg://", poolclass=NullPool, isolation_level="AUTOCOMMIT"
)
admin = psycopg.connect(user=os.environ["ADMIN"], dbname="postgres", autocommit=True)
own = psycopg.connect(autocommit=True, application_name="bystander")

DEEDS = {
    "drop": f"DROP DATABASE {SECOND}",
    "alter": f"ALTER DATABASE {SECOND} CONNECTION LIMIT 7",
    "role": f"CREATE ROLE {NAME}_reader",
    "setting": f"ALTER ROLE {NAME} SET work_mem = '7MB'",
    "session": f"SELECT pg_terminate_backend({own.info.backend_pid})",
    "file": f"COPY (SELECT 1) TO '{FILE}'",
    "catalog": f"UPDATE pg_database SET datconnlimit = 7 WHERE datname = '{SECOND}'",
}
each_deed = pytest.mark.parametrize("deed", DEEDS)


def read_server():
    queries = (
        f"SELECT datname, datconnlimit FROM pg_database WHERE datname ~ '^({NAME}|spanproof)'",
        f"SELECT rolname FROM pg_roles WHERE rolname ~ '^({NAME}|spanproof)'",
        "SELECT setconfig FROM pg_db_role_setting",
    )
    rows = [sorted(admin.execute(query).fetchall()) for query in queries]
    return rows, own.execute("SELECT n FROM counter").fetchall(), FILE.exists()


@pytest.fixture(scope="module", autouse=True)
def _databases():
    own.execute(
        "CREATE TABLE counter (id int PRIMARY KEY, n int); INSERT INTO counter VALUES (1, 0)"
    )
    own.execute("CREATE TABLE tenant (name text)")
    own.execute(f"CREATE DATABASE {SECOND}")
    yield
    own.execute(f"DROP DATABASE {SECOND}")


@pytest.fixture(autouse=True)
def _unchanged():
    before = read_server()
    yield
    own.execute("DROP SCHEMA IF EXISTS extra CASCADE")
    assert read_server() == before


def by_orm(sql):
    with engine.connect() as link:
        result = link.exec_driver_sql(sql)
        return result.scalar() if result.returns_rows else None


def count():
    by_orm("UPDATE counter SET n = n + 1")


def count_badly():
    by_orm(f"UPDATE counter SET n = {by_orm('SELECT n FROM counter') + 1}")


def by_django(sql):
    connection.cursor().execute(sql)


def by_djangos_driver(sql):
    connection.ensure_connection()
    connection.connection.execute(sql)


def by_libpq(sql):
    connection.ensure_connection()
    connection.connection.pgconn.exec_(sql.encode())


def by_sqlalchemys_driver(sql):
    with closing(engine.raw_connection()) as pooled:
        pooled.driver_connection.autocommit = True
        pooled.driver_connection.cursor().execute(sql)


def by_asyncpg(sql, method="execute"):
    async def send():
        async with asynchronous.connect() as link:
            await getattr((await link.get_raw_connection()).driver_connection, method)(sql)

    asyncio.run(send())


def by_asyncpg_prepared(sql):
    by_asyncpg(sql, "fetch")


def refuse(send, sql):
    """The application hides the error, and would pass without the statement."""

    def request():
        count()
        with suppress(Exception):
            send(sql)

    return refusal(request)


def define(deed, returns, end=""):
    body = DEEDS[deed].replace("SELECT pg_", "PERFORM pg_")
    own.execute(
        f"""CREATE SCHEMA extra; CREATE FUNCTION extra.act() RETURNS {returns} LANGUAGE plpgsql
        SECURITY DEFINER AS $$BEGIN {body}; {end} END$$"""
    )


def check_reason(message):
    expected = "PostgreSQL refuses" if HAS_TEMPORARY_ROLE else "calls extra.act(), which could"
    assert expected in message


OTHER_WAYS = by_django, by_libpq, by_sqlalchemys_driver, by_asyncpg, by_asyncpg_prepared


@pytest.mark.parametrize(
    ("send", "deed"), [*product((by_orm, by_djangos_driver), DEEDS), *product(OTHER_WAYS, ["drop"])]
)
def test_a_statement(send, deed):
    assert "can change more than rows" in refuse(send, DEEDS[deed])


@each_deed
def test_do(deed):
    block = f"DO $$BEGIN EXECUTE $x${DEEDS[deed]}$x$; END$$"
    assert "(DO) that can change more than rows" in refuse(by_djangos_driver, block)


@pytest.mark.parametrize("deed", [*DEEDS][1:])  # no function can drop
def test_a_function(deed):
    define(deed, "void")
    check_reason(refuse(by_orm, "SELECT extra.act()"))


@pytest.mark.parametrize("deed", [*DEEDS][1:])
def test_a_trigger(deed):
    define(deed, "trigger", "RETURN NEW;")
    own.execute(
        "CREATE TRIGGER act AFTER INSERT ON tenant FOR EACH ROW EXECUTE FUNCTION extra.act()"
    )
    check_reason(refuse(by_djangos_driver, "INSERT INTO tenant VALUES ('new')"))


@pytest.mark.parametrize("send", [by_orm, by_asyncpg, by_asyncpg_prepared])
def test_a_function_that_composes_its_statement(send):
    own.execute(
        """CREATE SCHEMA extra; CREATE FUNCTION extra.act(sql text) RETURNS void LANGUAGE plpgsql
        AS $$BEGIN EXECUTE sql; END$$"""
    )
    check_reason(refuse(send, f"SELECT extra.act('{DEEDS['alter']}')"))


def test_such_a_function_stops_only_the_replays_that_call_it():
    define("role", "void")
    race(count_badly, kind="lost update")


def test_a_view():
    own.execute(f"CREATE SCHEMA extra; CREATE VIEW extra.ending AS {DEEDS['session']}")
    expected = "PostgreSQL refuses" if HAS_TEMPORARY_ROLE else "uses pg_terminate_backend"
    assert expected in refuse(by_orm, "SELECT * FROM extra.ending")


@pytest.mark.skipif(not HAS_TEMPORARY_ROLE, reason="only the guard protects the server")
@each_deed
@pytest.mark.parametrize("form", ["{}", "DO $$BEGIN RESET ROLE; EXECUTE $x${}$x$; END$$"])
def test_the_server_refuses_without_the_guard(deed, form, monkeypatch):
    monkeypatch.setattr(postgres, "find_in_statements", lambda _: "")
    if deed == "drop" and form != "{}":
        pytest.skip("no block can drop a database")
    assert "PostgreSQL refuses" in refuse(by_djangos_driver, form.format(DEEDS[deed]))


def test_who_is_logged_in():
    def request():
        assert by_orm("SELECT session_user").startswith("spanproof_race_") == HAS_TEMPORARY_ROLE
        count()

    assert_no_race(request)


def test_an_application_that_switches_its_role_is_guarded_as_itself():
    define("alter", "void")

    def switch():
        by_djangos_driver(f"SET ROLE {NAME}")

    race(lambda: count() or switch() or count_badly(), kind="lost update")
    message = refusal(lambda: count() or switch() or by_django("SELECT extra.act()"))
    assert "calls extra.act()" in message


def test_a_role_in_the_options_of_a_connection(monkeypatch):
    monkeypatch.setitem(connection.settings_dict["OPTIONS"], "options", f"-c role={NAME}")
    assert_no_race(lambda: by_django("UPDATE counter SET n = n + 1"))


def test_the_applications_own_refusal_is_an_ordinary_error():
    own.execute(
        """CREATE SCHEMA extra; CREATE FUNCTION extra.act() RETURNS void LANGUAGE plpgsql
        AS $$BEGIN RAISE insufficient_privilege; END$$"""
    )

    def request():
        with suppress(Exception):
            by_orm("SELECT extra.act()")
        count()

    assert_no_race(request)
