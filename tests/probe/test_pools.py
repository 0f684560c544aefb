"""What the probe records of pools, and of the rows that SQLite returns."""

import json
import sqlite3
from functools import partial

import pytest
from sqlalchemy import pool as pools
from sqlalchemy.util import queue
from tests.support.spools import CLIENT, PROGRAMS, WATCHED, list_pythons

import spanproof
from spanproof.probe.checkouts import CHECKOUTS
from spanproof.probe.hooks.pools import follow_sqlalchemy
from spanproof.probe.spans import SERVER, Span, Work

pytestmark = pytest.mark.integration

RULES = ("held_connection", "second_connection", "pool_per_request", "pool_timeout")
each_python = pytest.mark.parametrize("python", list_pythons("oldest"))


@pytest.fixture
def _hooked_sqlalchemy(monkeypatch):
    """Put the hooks into this process, and have `monkeypatch` take them out again."""
    for owner, name in (
        (queue.Queue, "__init__"),
        (queue.AsyncAdaptedQueue, "__init__"),
        (pools.Pool, "connect"),
        (pools.QueuePool, "_do_return_conn"),
        (pools.NullPool, "_do_return_conn"),
    ):
        monkeypatch.setattr(owner, name, vars(owner)[name])
    follow_sqlalchemy(pools)


@pytest.mark.usefixtures("_hooked_sqlalchemy")
@pytest.mark.parametrize(
    ("size", "overflow", "capacity"), [(2, 0, 2), (5, 10, 15), (5, -1, None), (0, 10, None)]
)
def test_the_capacity_of_a_pool_includes_its_overflow(size, overflow, capacity):
    """A size of 0 or an overflow of -1 sets no limit."""
    pool = pools.QueuePool(partial(sqlite3.connect, ":memory:"), size, overflow)
    with Span("GET /", SERVER, {}) as request:
        Work(request)
        pool.connect().close()
    pool.dispose()
    [checkout] = json.loads(request.attributes[CHECKOUTS])
    assert (checkout["library"], checkout.get("capacity")) == ("sqlalchemy", capacity)


@pytest.mark.extended
@each_python
def test_each_misuse_of_each_pool_is_found_and_nothing_else(
    probe, python, postgres_folder, tmp_path
):
    status, _out, errors = probe.run(
        PROGRAMS / "with_pools.py", postgres_folder, python=python, **WATCHED
    )
    assert (status, probe.read_unseen()) == (0, []), errors
    assert "the probe called" not in errors
    assert "secret" not in json.dumps(probe.read_lines())
    spans = [{key: one[key] for key in one if "." not in key} for one in probe.read_spans()]
    (path := tmp_path / "spans.json").write_text(
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})
    )
    findings = spanproof.check(path, only=[f"pattern.{name}" for name in RULES]).findings
    found = {one.evidence["operation"]: one for f in findings for one in f.series or [f]}
    assert {route: one.code for route, one in found.items()} == {
        f"GET /{library}/{view}": f"pattern.{name}"
        for library in ("sqlalchemy", "psycopg", "asyncpg")
        for view, name in zip(("stream", "nested", "fresh", "victim"), RULES, strict=True)
    } | {"GET /threads/nested": "pattern.second_connection"}
    assert all(one.source.path.endswith("with_pools.py") for one in found.values())
    assert "leak has ended without returning 2 connections" in found["GET /asyncpg/victim"].message
    # Three routes take their two connections in the same functions.
    assert sum(one.code == "pattern.second_connection" for one in findings) == 2


ROWS = """
import asyncio, sqlite3, aiosqlite, django.conf, django.db, flask, sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine

DATABASE = {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}
django.conf.settings.configure(DATABASES={"default": DATABASE})
QUERY = "WITH RECURSIVE t(n) AS (SELECT 1 UNION SELECT n + 1 FROM t WHERE n < 300) SELECT n FROM t"

async def read_async():
    async with aiosqlite.connect("db") as database:
        [row async for row in await database.execute(QUERY)]
        await database.execute_fetchall(QUERY)
    engine = create_async_engine("sqlite+aiosqlite:///db", poolclass=sqlalchemy.pool.NullPool)
    async with engine.connect() as connection:
        await connection.exec_driver_sql(QUERY)

def read():
    cursor = sqlite3.connect("db").execute(QUERY)
    cursor.fetchmany(100), cursor.fetchone(), cursor.fetchall()
    list(cursor.execute(QUERY))
    django.db.connection.cursor().execute(QUERY).fetchall()
    sqlalchemy.create_engine("sqlite:///db").connect().exec_driver_sql(QUERY).all()
    asyncio.run(read_async())
    django.db.connection.chunked_cursor().execute(QUERY).fetchall()
    return ""

app = flask.Flask("rows")
app.route("/")(read)
"""


@pytest.mark.extended
@each_python
@pytest.mark.parametrize("call", ["app.test_client().get('/').close()", "read()"])
def test_the_rows_of_sqlite_are_counted(probe, python, tmp_path, call):
    (tmp_path / "main.py").write_text(ROWS + call)
    status, _out, errors = probe.run("main.py", python=python)
    assert (status, probe.read_unseen()) == (0, []), errors
    queries = [span for span in probe.read_spans(CLIENT) if span["name"] == "WITH"]
    assert [span.get("db.response.returned_rows") for span in queries] == ["300"] * 7 + [None]
