"""Replays against the hosts of `tests/support/two_hosts.py`. It runs only in that namespace."""

import os
import socket
from importlib import import_module

import pytest
import redis
from common import DRIVER, race, refusal
from sqlalchemy import NullPool, create_engine, make_url
from sqlalchemy.ext.asyncio import create_async_engine

from spanproof.testing import assert_no_race

URL = make_url(os.environ["DATABASE_URL"]).set(drivername=f"postgresql+{DRIVER}")
HOSTS = "SPANPROOF_RACE_HOSTS"
IS_ASYNC = DRIVER == "asyncpg"
with_libpq = pytest.mark.skipif(IS_ASYNC, reason="it needs libpq")
admin = create_engine(URL.set(drivername="postgresql+psycopg"), poolclass=NullPool)


def run(sql):
    with admin.begin() as connection:
        result = connection.exec_driver_sql(sql)
        return result.all() if result.returns_rows else None


@pytest.fixture(autouse=True)
def counter(monkeypatch):
    monkeypatch.setenv(HOSTS, "db")
    run("CREATE TABLE counter (id int PRIMARY KEY, n int); INSERT INTO counter VALUES (1, 0)")
    yield
    assert run("SELECT n FROM counter") == [(0,)]
    run("DROP TABLE counter")


def increment(connection):
    n = connection.exec_driver_sql("SELECT n FROM counter WHERE id = 1").scalar()
    connection.exec_driver_sql(f"UPDATE counter SET n = {n + 1} WHERE id = 1")


def make_request(url=URL, then=bool, **parameters):
    make = create_async_engine if IS_ASYNC else create_engine
    engine = make(url, poolclass=NullPool, connect_args=parameters)

    async def request_later():
        async with engine.begin() as connection:
            await connection.run_sync(increment)
        then()

    def request():
        with engine.begin() as connection:
            increment(connection)
        then()

    return request_later if IS_ASYNC else request


@pytest.mark.parametrize(("host", "allowed"), [("db", "cache, DB"), ("db6", "db6")])
def test_an_allowed_host(host, allowed, monkeypatch):
    monkeypatch.setenv(HOSTS, allowed)
    race(make_request(URL.set(host=host)), kind="lost update")


@pytest.mark.parametrize(
    ("host", "allowed", "remedy"),
    [("db", "", "db"), ("other", "db", "db,other"), ("192.0.2.3", "db", "db,192.0.2.3")],
)
def test_any_other_host(host, allowed, remedy, monkeypatch):
    monkeypatch.setenv(HOSTS, allowed)
    message = refusal(make_request(URL.set(host=host)))
    assert f"PostgreSQL at {host} is on another machine" in message
    assert message.endswith(f"set {HOSTS}={remedy}")
    assert URL.password not in message


@with_libpq
def test_an_allowed_name_with_the_address_of_another_host(monkeypatch, tmp_path):
    assert "at 192.0.2.3 is on another" in refusal(make_request(hostaddr="192.0.2.3"))
    (tmp_path / "services").write_text("[shop]\nhost=other\n")
    monkeypatch.setenv("PGSERVICEFILE", str(tmp_path / "services"))
    request = make_request(URL._replace(host=None), service="shop")
    assert "at 192.0.2.3 is on another" in refusal(request)


@pytest.mark.parametrize("address", [("192.0.2.2", 6379), ("192.0.2.2", 5432), ("db", 5432)])
def test_nothing_else_of_that_host_is_reached(address):
    request = make_request(then=lambda: socket.create_connection(address).close())
    assert "connects to {}:{}".format(*address) in refusal(request)


@with_libpq
def test_the_original_is_not_reached_without_the_orm():
    text = URL.set(drivername="postgresql").render_as_string(hide_password=False)
    request = make_request(then=lambda: import_module(DRIVER).connect(text))
    assert "looks up a host" in (message := refusal(request)) or "connects to db:5432" in message


@with_libpq
def test_a_password_that_is_filed_under_the_name(monkeypatch, tmp_path):
    """This role cannot make a temporary one, and its domain needs `pg_dump`."""
    run("CREATE ROLE clerk LOGIN CREATEDB PASSWORD 'filed'; GRANT ALL ON counter TO clerk")
    run("CREATE DOMAIN small AS int")
    (tmp_path / "passwords").write_text("db:*:*:clerk:filed\n")
    (tmp_path / "passwords").chmod(0o600)
    monkeypatch.setenv("PGPASSFILE", str(tmp_path / "passwords"))
    race(make_request(URL._replace(username="clerk", password=None)), kind="lost update")
    run("DROP DOMAIN small; DROP OWNED BY clerk; DROP ROLE clerk")


def test_redis(monkeypatch):
    with redis.Redis("db") as cache, redis.Redis("other") as other:
        cache.set("seen", 1)
        request = make_request(then=lambda: cache.incr("seen"))
        race(request, kind="lost update")
        assert cache.get("seen") == b"1"
        request = make_request(then=lambda: (cache.get("seen"), other.get("seen")))
        assert "Redis at other is on another machine" in refusal(request)
        monkeypatch.setenv(HOSTS, "db,other")

        def use_both():  # each has a copy of its own
            cache.set("only here", 1)
            assert not other.get("only here")
            run("UPDATE counter SET n = n + 1")

        assert_no_race(use_both)
