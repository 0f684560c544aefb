"""Which index serves, and the advice for one that is missing, compared with real planners."""

import itertools
import json
import random
import re
import sqlite3
import string
import subprocess
import uuid
from contextlib import closing

import msgspec
import psycopg
import pymysql
import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.growth_worlds import record_catalog
from tests.support.request_worlds import Script
from tests.support.spools import list_pythons

import spanproof
from spanproof.calls.catalog import VERSION, Model, decode_catalog, encode_catalog
from spanproof.report.text import list_caveats
from spanproof.serve.dev.catalogs import reading
from spanproof.serve.dev.catalogs.logins import Login

LONG = "".join(random.Random(0).choices(string.ascii_letters + string.digits, k=3000))


def check(statement, catalog):
    world, web = Script(), host("web")
    entry = world.add(web, "GET /", SERVER, 0, 50)
    attributes = {"db.query.text": statement, "spanproof.db.catalog": catalog}
    world.add(web, "query", CLIENT, 1, 1, entry, attributes)
    return spanproof.check(world.table, only="pattern.missing_index")


def find(statement, catalog):
    report = check(statement, catalog)
    assert list_caveats(report) == []
    return report.findings


def as_version_1(catalog):
    """As 34c29b81 wrote it."""
    new = {"version", "method", "details", "is_invisible", "collations", "long_types"}
    new |= {"is_primary", "lacks_primary", "missing_in", "partitionings"}
    return json.dumps(
        json.loads(catalog, object_hook=lambda one: {k: one[k] for k in one.keys() - new})
    )


def compare(statement, read_catalog, scans, execute):
    """There is a finding exactly if the plan scans or sorts, and its index ends both."""
    found = find(statement, read_catalog())
    assert bool(found) == scans(statement)
    for finding in found:
        execute(finding.evidence["sql"])
    assert not scans(statement)
    assert not find(statement, read_catalog())
    return found


IN_SQLITE = (
    "WHERE a = 'x'", "WHERE a = 'x' COLLATE NOCASE", "WHERE 'x' COLLATE nocase = a",
    "WHERE (a COLLATE \"RTRIM\") IN ('x', 'y')", "WHERE a COLLATE BINARY BETWEEN 'x' AND 'y'",
    "WHERE lower(a) = 'x'", "ORDER BY a DESC LIMIT 5", "ORDER BY a NULLS LAST LIMIT 5",
    "ORDER BY a COLLATE NOCASE DESC LIMIT 5", "ORDER BY id COLLATE NOCASE LIMIT 5",
    "WHERE a = 'x' OR id = 1",
)  # fmt: skip


def test_no_index_is_advised_for_an_or_with_a_collation_in_sqlite():
    """Its later releases would not use it."""
    catalog = record_catalog("CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT, made DATETIME)")
    assert find("SELECT * FROM t WHERE a = 'x' OR id = 1", catalog)
    assert not find("SELECT * FROM t WHERE a = 'x' COLLATE NOCASE OR id = 1", catalog)


@pytest.mark.extended
@pytest.mark.parametrize(
    "key", ["made", "a DESC", "a COLLATE NOCASE", "a COLLATE BINARY", "lower([a])"]
)
@pytest.mark.parametrize(
    "column",
    [
        "a TEXT CHECK (a COLLATE NOCASE <> ',') /* COLLATE RTRIM, */",
        "[a] DEFAULT ')' COLLATE -- it's (\n 'NoCase'",
    ],
    ids=["binary", "nocase"],
)
def test_collations_count_as_in_sqlite(column, key):
    def scans(statement):
        with closing(sqlite3.connect(":memory:")) as database:
            database.executescript(";".join(script))
            plan = str(database.execute(f"EXPLAIN QUERY PLAN {statement}").fetchall())
        return ("TEMP B-TREE" if "ORDER" in statement else "SCAN") in plan

    for clause in IN_SQLITE:
        script = [
            f"CREATE TABLE t (id INTEGER PRIMARY KEY, {column}, made DATETIME)",
            f"CREATE INDEX ix_t_{key.partition('(')[0].split()[0]} ON t ({key})",
        ]
        read = lambda: record_catalog(";".join(script))  # noqa: B023, E731 - used at once
        compare(f"SELECT * FROM t {clause}", read, scans, script.append)


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT * FROM u JOIN t ON u.a = t.a WHERE u.id = ?",
        "SELECT * FROM u WHERE id = ? AND EXISTS (SELECT * FROM t WHERE u.a = t.a)",
        "SELECT * FROM t WHERE a IN (SELECT a COLLATE NOCASE FROM u WHERE id = ?)",
        "SELECT * FROM t WHERE a LIKE ? AND made > ?",
    ],
)
def test_an_index_may_serve_if_the_collation_comes_from_elsewhere(statement):
    schema = """CREATE TABLE u (id INTEGER PRIMARY KEY, a COLLATE NOCASE);
        CREATE TABLE t (a, made DATETIME); CREATE INDEX i ON t (a COLLATE NOCASE)"""
    assert not find(statement, record_catalog(schema))


def test_an_expression_may_serve_a_function_of_a_column_whose_name_needs_quotes():
    catalog = record_catalog("""CREATE TABLE t ([e-mail], mail, a, made DATETIME);
        CREATE INDEX i ON t (trim([e-mail]))""")
    assert not find('SELECT * FROM t WHERE trim("e-mail") = ? AND a = ?', catalog)
    assert find("SELECT * FROM t WHERE trim(mail) = ? AND a = ?", catalog)


@pytest.mark.parametrize("kind", ["", "WITHOUT ROWID"])
def test_a_primary_key_has_a_collation_too(kind):
    catalog = record_catalog(
        f"CREATE TABLE t (a, made DATETIME, PRIMARY KEY (a COLLATE NOCASE)) {kind}"
    )
    assert not find("SELECT * FROM t WHERE a = ? COLLATE NOCASE", catalog)
    [finding] = find("SELECT * FROM t WHERE a = ?", catalog)
    assert "The index on a has another collation than this query." in finding.details


def test_a_catalog_without_a_version_gives_the_findings_of_its_release():
    old = as_version_1(
        record_catalog("CREATE TABLE t (a, made DATETIME); CREATE INDEX i ON t (made)")
    )
    for catalog in (old, old.replace("sqlite", "postgresql")):
        assert decode_catalog(catalog).version == 1
        assert find("SELECT * FROM t WHERE a = ?", catalog)
        assert not find("SELECT * FROM t WHERE a = ? COLLATE NOCASE", catalog)
        assert not find("SELECT * FROM t ORDER BY a COLLATE NOCASE LIMIT 1", catalog)
        assert not find("SELECT * FROM t ORDER BY made DESC NULLS LAST LIMIT 1", catalog)
    assert not find("SELECT * FROM t ORDER BY made, a LIMIT 1", old.replace("sqlite", "mysql"))


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"version": VERSION + 1}, f"has version {VERSION + 1}, which needs a newer spanproof"),
        ({"version": 99, "tables": {"t": 1}, "system": "other"}, "has version 99"),
        ({"version": 0}, "is damaged"),
        ({"version": "2"}, "is damaged"),
    ],
)
def test_a_catalog_of_an_unknown_version_is_named_as_not_read(fields, reason):
    catalog = json.loads(record_catalog("CREATE TABLE t (a, made DATETIME)"))
    assert catalog["version"] == VERSION
    report = check("SELECT * FROM t WHERE a = ?", json.dumps(catalog | fields))
    [caveat] = list_caveats(report)
    assert "indexes were not checked for 1 query" in caveat
    assert reason in caveat
    assert not report.findings


class Postgres:
    """A database whose planner scans or sorts only if it must."""

    def __init__(self, connection):
        self.execute, self.info = connection.execute, connection.info
        self.execute("SET enable_seqscan = off; SET enable_sort = off; SET jit = off")

    def create(self, column, index=""):
        self.execute(f"DROP TABLE IF EXISTS t; CREATE TABLE t (id int, a {column}, made timestamp)")
        if index:  # with the name that the advice would give it
            self.execute(f"CREATE INDEX {'ix_t_a' if '(a' in index else 'ix_t_id'} ON t {index}")

    def read_catalog(self, model=None):
        catalog = reading.read_postgresql((self.info.dbname, self.info.host, ""), Login("test"))
        tables = tuple(msgspec.structs.replace(table, model=model) for table in catalog.tables)
        return encode_catalog(msgspec.structs.replace(catalog, tables=tables))

    def scans(self, statement):
        plan = "\n".join(line for [line] in self.execute(f"EXPLAIN {statement}"))
        is_whole = "WHERE" in statement and "Index Cond" not in plan
        return is_whole or bool(re.search(r"Seq Scan|(?<!Incremental )Sort  ", plan))

    def insert_long_value(self, column):
        value = f'["{LONG}"]' if column == "jsonb" else f"{{{LONG}}}" if "[" in column else LONG
        self.execute(f"INSERT INTO t (a) VALUES ('{value}')")


@pytest.fixture(scope="module")
def postgres(postgres_folder):
    name, where = f"i{uuid.uuid4().hex}", {"host": postgres_folder, "user": "test"}
    with psycopg.connect(**where, dbname="postgres", autocommit=True) as server:
        server.execute(f"CREATE DATABASE {name}")
    with psycopg.connect(**where, dbname=name, autocommit=True, prepare_threshold=None) as own:
        own.execute("CREATE DOMAIN prose AS text; CREATE DOMAIN word AS varchar(9)")
        yield Postgres(own)


IN_POSTGRESQL = (
    "WHERE a = 'x'", "WHERE a > 'x'", "WHERE a COLLATE \"C\" IN ('x', 'y')",
    "WHERE a < 'x' COLLATE pg_catalog.\"default\"", "ORDER BY a DESC LIMIT 5",
    "ORDER BY a DESC NULLS LAST LIMIT 5", "ORDER BY a NULLS FIRST LIMIT 5",
    'ORDER BY a COLLATE "C" NULLS LAST LIMIT 5',
)  # fmt: skip


@pytest.mark.extended
@pytest.mark.parametrize(
    ("collation", "index"),
    [
        *itertools.product(["", 'COLLATE "C"'], ["", "(a)", '(a COLLATE "C")']),
        *(("", one) for one in ("(a DESC NULLS LAST)", "(a DESC)", "(a varchar_pattern_ops)")),
        *(("", f"USING {one}") for one in ("hash (a)", "brin (id, a)", "spgist (a)")),
    ],
)
def test_methods_collations_and_orders_count_as_in_postgresql(postgres, collation, index):
    for clause in IN_POSTGRESQL:
        postgres.create(f"varchar(99) {collation}", index)
        compare(
            f"SELECT * FROM t {clause}", postgres.read_catalog, postgres.scans, postgres.execute
        )


@pytest.mark.integration
def test_the_index_for_a_range_gives_its_order_too(postgres):
    postgres.create("int")
    statement = "SELECT * FROM t WHERE a < 9 ORDER BY a DESC NULLS LAST LIMIT 5"
    assert compare(statement, postgres.read_catalog, postgres.scans, postgres.execute)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("column", "test"),
    [
        *itertools.product(["text", "varchar", "varchar(3000)", "bytea", "prose"], ["a = 'x'"]),
        ("text", "lower(a) IN ('x', 'y')"),
        ("text", "a = 'x' COLLATE \"C\" AND made > now()"),
        ("jsonb", "a = '[]'"),
        ("varchar(3000)[]", "a = '{}'"),
    ],
)
def test_an_equality_on_long_values_gets_a_hash_index(postgres, column, test):
    postgres.create(column, "USING gin (a)" * (column == "jsonb"))
    statement = f"SELECT * FROM t WHERE {test}"
    [finding] = compare(statement, postgres.read_catalog, postgres.scans, postgres.execute)
    assert "use a hash index" in finding.advice
    postgres.insert_long_value(column)
    with pytest.raises(psycopg.errors.ProgramLimitExceeded):
        postgres.execute("CREATE INDEX ON t (a)")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("column", "index", "is_hash"),
    [("varchar(673)", "", False), ("varchar(674)", "", True), ("word", "", False),
     ("text", "(id, a)", False), ("text", "(id, a) WHERE id > 0", True)],
)  # fmt: skip
def test_the_advice_is_plain_if_no_row_could_be_refused(postgres, column, index, is_hash):
    postgres.create(column, index)
    [finding] = find("SELECT * FROM t WHERE a = ?", postgres.read_catalog())
    assert ("hash" in finding.advice) == is_hash
    postgres.execute(finding.evidence["sql"])
    if length := re.search(r"\d+", column):
        widest = map(chr, random.Random(0).choices(range(0x10000, 0x10FFFF), k=int(length[0])))
        postgres.execute("INSERT INTO t (a) VALUES (%s)", ["".join(widest)])


@pytest.mark.integration
@pytest.mark.parametrize("column", ["text", "bytea"])
@pytest.mark.parametrize(
    ("clause", "changed"),
    [
        ("WHERE a > 'x'", "WHERE a > 'x' AND {} >= 'x'"),
        ("ORDER BY a DESC NULLS LAST LIMIT 5", "ORDER BY {} DESC NULLS LAST, a DESC LIMIT 5"),
    ],
)
def test_long_values_are_sorted_by_their_start(postgres, column, clause, changed):
    postgres.create(column)
    [finding] = find(f"SELECT * FROM t {clause}", postgres.read_catalog())
    usual, safe = re.findall(r"in a migration: ([^;]+)", finding.advice)
    assert finding.advice.startswith("only if a always has under 2,700 bytes")
    assert safe == finding.evidence["sql"]
    postgres.execute(safe)
    start = re.search(r"otherwise (?:sort by|compare) (.*?\)) \w", finding.advice)[1]
    statement = f"SELECT * FROM t {changed.format(start)}"
    assert not compare(statement, postgres.read_catalog, postgres.scans, postgres.execute)
    postgres.insert_long_value(column)
    postgres.execute(f"TRUNCATE t; {usual}")
    assert not compare(f"SELECT * FROM t {clause}", postgres.read_catalog, postgres.scans, None)


ADDING_INDEXES = {
    "django": """
import sys, django.conf
from django.db import connection, models
host, name, *lines = sys.argv[1:]
django.conf.settings.configure(
    DATABASES={"default": {
        "ENGINE": "django.db.backends.postgresql", "HOST": host, "NAME": name, "USER": "test"}},
    INSTALLED_APPS=["django.contrib.postgres"], USE_TZ=False,
)
django.setup()
from django.contrib.postgres.indexes import HashIndex

class T(models.Model):
    id, a, made = models.AutoField(primary_key=True), models.TextField(), models.DateTimeField()
    class Meta:
        app_label, db_table, indexes = "app", "t", [*map(eval, lines)]

assert not T.check(databases=["default"])
with connection.schema_editor() as editor:
    for index in T._meta.indexes:
        editor.add_index(T, index)
""",
    "sqlalchemy": """
import sys
from sqlalchemy import Column, DateTime, Index, Integer, Text, create_engine, func
from sqlalchemy.orm import declarative_base
host, name, *lines = sys.argv[1:]

class T(declarative_base()):
    __tablename__ = "t"
    id, a, made = Column(Integer, primary_key=True), Column(Text), Column(DateTime)

for line in lines:
    eval(line).create(create_engine(f"postgresql+psycopg2://test@/{name}?host={host}"))
""",
}


@pytest.mark.integration
@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
@pytest.mark.parametrize("orm", ADDING_INDEXES)
@pytest.mark.parametrize(
    ("column", "clauses"),
    [
        ("text", ["WHERE a = 'x'", "WHERE upper(a) = 'X'", "ORDER BY made NULLS FIRST LIMIT 5"]),
        ("word", ["WHERE a COLLATE \"C\" > 'x'", "ORDER BY made DESC NULLS LAST LIMIT 5",
                  'ORDER BY lower(a) COLLATE "POSIX" DESC NULLS LAST LIMIT 5']),
    ],
    ids=["long", "short"],
)  # fmt: skip
def test_the_line_for_a_model_ends_the_scan(postgres, python, orm, column, clauses):
    if subprocess.run([python, "-c", f"import {orm}, psycopg2"], check=False).returncode:
        pytest.skip(f"this Python lacks {orm} or psycopg2")
    postgres.create(column)
    catalog = postgres.read_catalog(Model(orm, "T", "models.py"))
    statements = [f"SELECT * FROM t {clause}" for clause in clauses]
    advice = [finding.advice for one in statements for finding in find(one, catalog)]
    lines = [re.search(r"add (\S*Index\(.*\)) (?:to|from|below) ", one)[1] for one in advice]
    where = postgres.info.host, postgres.info.dbname
    subprocess.run([python, "-c", ADDING_INDEXES[orm], *where, *lines], check=True)
    for statement in statements:
        assert not compare(statement, postgres.read_catalog, postgres.scans, None)
    if column == "text":
        postgres.insert_long_value(column)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("column", "index", "clause", "is_missing"),
    [
        ("varchar(99)", "KEY (a DESC)", "ORDER BY a LIMIT 5", False),
        ("varchar(99)", "KEY (a(9))", "WHERE a = '7'", False),
        ("varchar(99)", "KEY (a(9))", "ORDER BY a LIMIT 5", True),
        ("varchar(99)", "KEY ix_t_a (a) IGNORED", "WHERE a = '7'", True),
        ("varchar(99)", "FULLTEXT (a)", "WHERE a = '7'", True),
        ("text", "FULLTEXT (a)", "WHERE MATCH (a) AGAINST ('word') AND made > now()", False),
        ("text", "UNIQUE (a)", "WHERE a = '7'", True),
        ("text", "KEY (a(9))", "ORDER BY a LIMIT 5", True),
    ],
)
def test_kinds_of_index_count_as_in_mariadb(mysql_socket, column, index, clause, is_missing):
    name = f"i{uuid.uuid4().hex}"
    with pymysql.connect(unix_socket=mysql_socket, autocommit=True) as server:
        cursor = server.cursor(pymysql.cursors.DictCursor)

        def scans(statement):
            cursor.execute(f"EXPLAIN {statement}")
            return cursor.fetchone()["type"] == "ALL"

        def execute(sql):
            if column == "text" and "ORDER" in clause:
                assert "make a a VARCHAR(191)" in find(statement, catalog)[0].advice
                cursor.execute("ALTER TABLE t MODIFY a VARCHAR(191)")
            cursor.execute(sql)

        def read_catalog():
            return encode_catalog(reading.read_mysql((name, mysql_socket, ""), Login("test")))

        cursor.execute(f"CREATE DATABASE {name}")
        server.select_db(name)
        cursor.execute(f"CREATE TABLE t (a {column}, made datetime, {index})")
        cursor.execute("INSERT INTO t SELECT seq, now() FROM seq_1_to_2000")
        cursor.execute("ANALYZE TABLE t")
        statement, catalog = f"SELECT * FROM t {clause}", read_catalog()
        assert bool(compare(statement, read_catalog, scans, execute)) == is_missing
