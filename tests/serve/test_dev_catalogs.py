"""How `dev` reads catalogs: from real databases, without harm, and with Django's names."""

import json
import re
import sqlite3
import subprocess
import sys
import uuid
from contextlib import closing
from pathlib import Path

import psycopg
import pymysql
import pytest
from msgspec.structs import replace
from tests.support.dev_runs import DEV
from tests.support.server import PATIENCE_S, clean_environment

from spanproof.calls.catalog import BY_HASH, BY_LIST, BY_RANGE, Index, Key
from spanproof.calls.query_blocks import Column, Condition
from spanproof.serve.dev.catalogs import reading
from spanproof.serve.dev.catalogs.logins import Login
from spanproof.topics.requests.missing_index.advice import advise_index

pytestmark = pytest.mark.integration

TABLE = """CREATE TABLE "Order" (id integer PRIMARY KEY, up integer, mail varchar(9), "Body" text,
paid boolean, made timestamp, UNIQUE (up, mail), FOREIGN KEY (up) REFERENCES "Order" (id))"""
FOLDED = (
    """CREATE INDEX f ON "Order" (upper(mail) DESC, "Body") WHERE paid AND id <> length('up')"""
)
UNIQUE = Index(("id",), is_unique=True), Index(("up", "mail"), is_unique=True)
PARTIAL = Index(
    ("upper(mail)", "body"), predicate=("id", "paid"), details=(Key(order="DESC"), Key())
)
FOLDED_BODY = Condition(Column("", "Body", "lower"), "=")


def compare(catalog, *indexes):
    [table] = catalog.tables
    kinds = {"id": "", "up": "", "mail": "", "Body": "long", "paid": "few", "made": "time"}
    assert (table.name, table.columns, table.foreign_keys) == ("Order", kinds, ("up",))
    assert {*table.indexes} == {*indexes}
    return table


def run_dev(folder, *words):
    options = {"cwd": folder, "env": clean_environment(), "timeout": PATIENCE_S, "text": True}
    return subprocess.check_output([*DEV, *words], **options)


@pytest.fixture
def postgres(postgres_folder):
    """A connection to a new database. Its owner has the same name, and needs a password."""
    name, where = f"c{uuid.uuid4().hex}", {"host": postgres_folder, "user": "test"}
    rules = Path(postgres_folder, "data/pg_hba.conf")
    rules.write_text(f"local all {name} scram-sha-256\n{rules.read_text()}")
    with psycopg.connect(**where, dbname="postgres", autocommit=True) as server:
        server.execute(f"SELECT pg_reload_conf(); CREATE USER {name} PASSWORD 'hush-hush'")
        server.execute(f"CREATE DATABASE {name} OWNER {name}")
    with psycopg.connect(**where, dbname=name, autocommit=True) as connection:
        yield connection


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_sqlite_is_read_without_a_lock_or_a_new_file(tmp_path, journal):
    with closing(sqlite3.connect(tmp_path / "a #%.db")) as database:
        database.executescript(
            f"PRAGMA locking_mode = exclusive; PRAGMA journal_mode = {journal}; {TABLE}; {FOLDED};"
            "CREATE VIEW broken AS SELECT * FROM nothing_at_all; BEGIN EXCLUSIVE"
        )
        before = {path: path.read_bytes() for path in tmp_path.iterdir()}
        catalog = reading.read_sqlite(("a #%.db", "", ""), Login(folder=str(tmp_path)))
        compare(catalog, Index(("id",), is_unique=True, method="rowid"), UNIQUE[1], PARTIAL)
        assert {path: path.read_bytes() for path in tmp_path.iterdir()} == before


def test_postgresql_is_read_and_a_migration_is_not_waited_for(postgres):
    postgres.execute(f"CREATE SCHEMA shop; SET search_path = shop; {TABLE}; {FOLDED}")
    where = (postgres.info.dbname, postgres.info.host, ""), Login("test")
    table = compare(reading.read_postgresql(*where), *UNIQUE, PARTIAL)
    postgres.execute(advise_index("postgresql", table, FOLDED_BODY).split(": ")[1])
    hashed = Index(("lower(body)",), method="hash", details=(Key(lacks=("range", "order")),))
    compare(reading.read_postgresql(*where), *UNIQUE, PARTIAL, hashed)
    postgres.execute('BEGIN; LOCK "Order"')
    with pytest.raises(psycopg.errors.LockNotAvailable):
        reading.read_postgresql(*where)


def test_partitions_with_the_same_indexes_are_one_group(postgres):
    def read():
        address = postgres.info.dbname, postgres.info.host, ""
        [table] = reading.read_postgresql(address, Login("test")).tables
        return table

    postgres.execute("""CREATE TABLE t (a int, b text, c int) PARTITION BY RANGE (a, lower(b));
        CREATE INDEX ON t (a)""")
    assert read().indexes == (Index(("a",)),)
    assert [(one.method, one.keys) for one in read().partitionings] == [
        (BY_RANGE, ("a", "lower(b)"))
    ]
    # Its columns have other numbers than those of the table.
    postgres.execute("""CREATE TABLE t1 (c int, b text, a int); CREATE INDEX ON t1 (c);
        ALTER TABLE t ATTACH PARTITION t1 FOR VALUES FROM (1, '') TO (2, '')""")
    before = read()
    assert before.indexes == (Index(("a",)), Index(("c",)))
    postgres.execute("""CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (2, '') TO (3, '');
        CREATE INDEX ON ONLY t (b)""")
    assert {one.keys: bool(one.missing_in) for one in read().indexes} == {
        ("a",): False,
        ("c",): True,
    }
    postgres.execute("""CREATE INDEX ON t2 (c); DROP INDEX t_b_idx;
        CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
        CREATE FOREIGN TABLE t3 PARTITION OF t DEFAULT SERVER files OPTIONS (filename 'none')""")
    assert read() == before


@pytest.mark.extended
@pytest.mark.parametrize(
    ("partitioning", "levels"),
    [
        ("RANGE COLUMNS (a, d) (PARTITION p VALUES LESS THAN (1, MAXVALUE))", [(BY_RANGE, "a d")]),
        ("RANGE (to_seconds(d)) (PARTITION p VALUES LESS THAN (1))", [(BY_RANGE, "d")]),
        ("RANGE (a DIV 10) (PARTITION p VALUES LESS THAN (1))", [(BY_HASH, "a")]),
        ("LINEAR KEY (a, d)", [(BY_HASH, "a d")]),
        ("KEY ()", []),
        (
            "LIST (year(d)) SUBPARTITION BY HASH (a) (PARTITION p VALUES IN (1))",
            [(BY_HASH, "a"), (BY_LIST, "d")],
        ),
    ],
)
def test_the_partitions_of_mariadb_are_read_by_their_columns(mysql_socket, partitioning, levels):
    name = f"c{uuid.uuid4().hex}"
    with pymysql.connect(unix_socket=mysql_socket) as connection:
        connection.query(f"CREATE DATABASE {name}")
        columns = "a int, d date, PRIMARY KEY (a, d)"
        connection.query(f"CREATE TABLE {name}.t ({columns}) PARTITION BY {partitioning}")
    [table] = reading.read_mysql((name, mysql_socket, ""), Login("test")).tables
    assert [(one.method, " ".join(one.keys)) for one in table.partitionings] == levels


def test_mariadb_is_read_and_takes_the_index_for_a_text(mysql_socket):
    with pymysql.connect(unix_socket=mysql_socket, sql_mode="ANSI_QUOTES") as connection:
        for statement in (
            "CREATE DATABASE listed",
            "USE listed",
            TABLE,
            "CREATE VIEW v AS SELECT 1",
        ):
            connection.query(statement)
        where = ("listed", mysql_socket, ""), Login("test")
        unique = replace(UNIQUE[0], is_primary=True), replace(UNIQUE[1], lacks_primary=True)
        table = compare(reading.read_mysql(*where), *unique)
        words, statement = advise_index("mariadb", table, FOLDED_BODY).split(": ")
        assert "without lower()" in words
        connection.query(statement)
        compare(
            reading.read_mysql(*where), *unique, Index(("body",), details=(Key(lacks=("order",)),))
        )


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_the_password_is_used_and_not_kept(postgres, tmp_path, driver):
    postgres.execute(f'{TABLE}; GRANT ALL ON "Order" TO PUBLIC')
    name, query = postgres.info.dbname, 'SELECT 1 FROM "Order" WHERE made > now()'
    connect = f"{driver}.connect('postgresql://{name}:hush-hush@/{name}?host={postgres.info.host}')"
    run = f"await (await {connect}).fetch" if driver == "asyncpg" else f"{connect}.cursor().execute"
    program = (
        f"import asyncio, {driver}\nasync def main():\n    {run}({query!r})\nasyncio.run(main())"
    )
    (tmp_path / "main.py").write_text(program)
    report = run_dev(tmp_path, "--json", "--data", "data", "--", sys.executable, "main.py")
    assert "reads all of Order to find rows by made" in report
    kept = (path.read_bytes() for path in tmp_path.glob("data/**/*") if path.is_file())
    assert b"hush-hush" not in b"".join([report.encode(), *kept])


@pytest.mark.extended
def test_an_unread_catalog_is_named_unless_its_rules_are_ignored(tmp_path):
    program = "import sqlite3; sqlite3.connect('').execute('CREATE TABLE t (a)')"
    program += ".execute('SELECT a FROM t')"
    command, rules = (
        ("--", sys.executable, "-c", program),
        ("missing_index", "multiplied_rows", "unbounded_result"),
    )
    assert "indexes were not checked for 1 query: SQLite's database is in memory" in run_dev(
        tmp_path, *command
    )
    assert "indexes" not in run_dev(
        tmp_path, *(f"--ignore=pattern.{one}" for one in rules), *command
    )


MODELS = """
from django.db import models

class ReaderOfTheWeeklyJournal(models.Model):
    mail = models.CharField(max_length=9, db_column="address")
    plan = models.IntegerField(choices=[(1, "free"), (2, "paid")], default=1)
    joined = models.DateTimeField(auto_now_add=True)

    class Meta:
        indexes = []

class Like(models.Model):
    note = models.ForeignKey("Note", models.CASCADE, null=True)
    reader = models.ForeignKey(ReaderOfTheWeeklyJournal, models.CASCADE)

class Note(models.Model):
    reader = models.ForeignKey(ReaderOfTheWeeklyJournal, models.CASCADE)
"""
SITE = """
import json, sys, django.conf, django.core.management, django.test, pymysql
from django.db.models import *
from django.db.models.functions import Coalesce
from django.http import HttpResponse, StreamingHttpResponse
from django.urls import path
from django.utils.functional import SimpleLazyObject

pymysql.install_as_MySQLdb()
django.conf.settings.configure(
    DATABASES={"default": json.loads(sys.argv[1])}, ROOT_URLCONF="__main__", ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["journal", "django.contrib.auth", "django.contrib.contenttypes"],
)
django.setup()
from django.contrib import admin
from django.contrib.auth.models import AnonymousUser
from journal.models import Like, Note, ReaderOfTheWeeklyJournal as Reader

def read(request):
    Like.objects.create(reader=Reader.objects.create(mail="a"))
    Reader.objects.filter(mail__iexact="a").count(), Reader.objects.filter(plan=2).count()
    list(Reader.objects.order_by("-joined", "id").values_list("mail", "joined")[:5])
    one = Reader.objects.annotate(a=Count("like"), b=Count("note")).get(id=1)
    assert (one.a, one.b) == (1, 0)
    # A joined row may come with a lazy object, such as `request.user`.
    lazy = SimpleLazyObject(lambda: one)
    list(type(one.like_set)(lazy).select_related("note"))
    request.user = AnonymousUser()
    list(admin.ModelAdmin(Reader, admin.AdminSite()).get_changelist_instance(request).result_list)
    return HttpResponse()

def stream(request, kind):
    Reader.objects.count()
    return StreamingHttpResponse("abc", content_type=f"text/{kind}")

urlpatterns = [path("", read), path("csv", stream, {"kind": "csv"})]
urlpatterns += [path("events", stream, {"kind": "event-stream"})]
for command in ("makemigrations", "migrate"):
    django.core.management.call_command(command, "journal", skip_checks=False, verbosity=0)
for url in ("/", "/", "/csv", "/events"):
    django.db.connection.close()  # as after a real request
    django.test.Client().get(url).getvalue()
"""


@pytest.mark.extended
@pytest.mark.parametrize("engine", ["sqlite3", "postgresql", "mysql"])
def test_the_advice_for_django_can_be_pasted(request, tmp_path, engine):
    settings = {"ENGINE": f"django.db.backends.{engine}", "NAME": "journal_site", "USER": "test"}
    expected = ["missing_index", "multiplied_rows"]
    if engine == "postgresql":
        info = request.getfixturevalue("postgres").info
        settings |= {"NAME": info.dbname, "HOST": info.host, "OPTIONS": {"pool": True}}
        expected = ["held_connection", "missing_index", *expected]
    elif engine == "mysql":
        settings["HOST"] = request.getfixturevalue("mysql_socket")
        with pymysql.connect(unix_socket=settings["HOST"]) as server:
            server.query("CREATE DATABASE journal_site")
    (tmp_path / "journal").mkdir()

    def find(models, site):
        (tmp_path / "journal/models.py").write_text(models)
        (tmp_path / "main.py").write_text(site)
        options = "--json", "--ignore", "pattern.gap,pattern.slow_query"
        report = run_dev(tmp_path, *options, "--", sys.executable, "main.py", json.dumps(settings))
        assert "indexes_not_checked" not in report
        assert "GET /csv" not in str(json.loads(report)["findings"])
        return sorted(json.loads(report)["findings"], key=lambda one: one["code"])

    found = find(MODELS, SITE)
    assert [one["code"].removeprefix("pattern.") for one in found] == expected
    indexes = {*re.findall(r"add (models\.Index.*?) to \w+\.Meta\.indexes", str(found))}
    site = SITE.replace("return Streaming", "django.db.connection.close()\n    return Streaming")
    for model in ("Like", "Note"):
        advised = found[-1]["evidence"]["subquery"].replace("Like", model)
        site = site.replace(f'Count("{model.lower()}")', advised)
    assert find(MODELS.replace("= []", f"= [{', '.join(indexes)}]"), site) == []
