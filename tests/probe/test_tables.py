"""The tables of a statement, as each of those who ask for them gets them."""

import zlib

import pytest

from spanproof.calls import effects, unread
from spanproof.calls.catalog import name_inserted_table
from spanproof.calls.tables import read_query
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.serving.visits import list_tables
from spanproof.probe.races.steps import read_sql
from spanproof.probe.rows import RowCounts
from spanproof.probe.statements import read_statement
from spanproof.probe.tables import find_tables
from spanproof.serve.dev.races.partners import _name_updated

# With their tables, that of the outermost statement first.
READS = {
    "SELECT * FROM jobs FOR UPDATE SKIP LOCKED": "jobs",
    "SELECT * FROM jobs t, b FOR UPDATE OF t, born NOWAIT": "jobs b",
    "SELECT * FROM jobs FOR NO KEY UPDATE NOWAIT": "jobs",
    "SELECT EXTRACT(year FROM born) FROM a": "a",
    "SELECT EXTRACT(epoch FROM max(x) - born), TRIM(lower(x) FROM born) FROM a": "a",
    "SELECT SUBSTRING(x FROM 1), SUBSTRING(x FROM born FOR 2) FROM a": "a",
    "SELECT x IS DISTINCT FROM born FROM a WHERE x IS NOT DISTINCT FROM born": "a",
    "SELECT 'it''s FROM born', $q$ JOIN born $q$ FROM a WHERE x = ', born'": "a",
    r"SELECT x LIKE y ESCAPE '\' FROM a JOIN b ON x = ' FROM born'": "a b",
    "SELECT /* FROM born */ x -- FROM born\nFROM /* ( */ a -- , born\n, b": "a b",
    'SELECT "from", t.from born, "x FROM born" FROM a': "a",
    'SELECT "a"."x", "a"."y" AS "z", b.y FROM "Shop"."a" INNER JOIN `b` USING (id)': "Shop.a b",
    "select *\n\tfrom\n\t[dbo].[Stock] with (nolock), db.s.b": "dbo.Stock db.s.b",
    "WITH n AS (SELECT x FROM a), m (x) AS MATERIALIZED (SELECT x FROM b) SELECT FROM n, m": "a b",
    "WITH RECURSIVE n AS (SELECT x FROM b UNION SELECT x FROM n) SELECT x FROM a, n": "a b",
    "SELECT (SELECT max(x) FROM b), x FROM a WHERE x IN (SELECT x FROM c)": "a b c",
    "SELECT x FROM (SELECT x, born FROM b) s, a": "a b",
    "SELECT x FROM (a JOIN b ON x = y)": "a b",
    "SELECT x FROM a AS s, b t JOIN c ON f(x, born), jobs ORDER BY x, born": "a b c jobs",
    "SELECT x FROM ONLY a, unnest(x) u, LATERAL (SELECT x FROM b) s GROUP BY x, born": "a b",
    "SELECT x FROM a WHERE x = 'cut FROM born": "a",
    "SELECT x FROM a WHERE x IN (SELECT x FROM b /* FROM born": "a b",
    'SELECT x FROM a JOIN "bo': "a",
    'SELECT "a"."x", EXTRACT(year FROM born': "",
    "SELECT x FROM": "",
}
WRITES = {
    "INSERT INTO a (x) VALUES (1) ON CONFLICT (x) DO UPDATE SET x = 1, born = 2": "a",
    "INSERT IGNORE INTO `a`(x) SELECT x FROM b ON DUPLICATE KEY UPDATE born = 1, x = 2": "a b",
    "UPDATE jobs SET x = 1, born = (SELECT x FROM b FOR UPDATE SKIP LOCKED)": "jobs b",
    "UPDATE OR REPLACE s.a SET x = 1 FROM b RETURNING x, born": "s.a b",
    "UPDATE a, b SET x = 1": "a b",
    "DELETE FROM a USING b, c WHERE x = 1; SELECT x, born": "a b c",
    "MERGE INTO a USING b ON x = y WHEN MATCHED THEN UPDATE SET x = 1": "a b",
}
ALL = [(statement, paths.split()) for statement, paths in (READS | WRITES).items()]


def drop_schemas(paths):
    return [path.rpartition(".")[2] for path in paths]


@pytest.mark.parametrize(("statement", "paths"), ALL)
def test_the_rules_find_them(statement, paths):
    assert read_query(statement).tables == tuple(path.lower() for path in paths)
    masked = read_statement(statement, "")[1]
    assert effects._read_step(masked, "", "", "", "").data == {*drop_schemas(paths)}
    hashes = [zlib.crc32(name.lower().encode()) >> 1 for name in drop_schemas(paths)]
    assert unread._hash_table(f'"{statement}') in (hashes or [0])


@pytest.mark.parametrize(("statement", "paths"), ALL)
def test_races_find_them(statement, paths):
    names = drop_schemas(paths)
    assert list_tables([statement]).keys() == {*names}
    # A step also has every other word that is a table's name, but only after these.
    route = Route("PostgreSQL", "", None, frozenset({*names, "born", "skip", "set"}))
    assert read_sql(statement, route).tables[: len(names)] == tuple(names)


@pytest.mark.parametrize(("statement", "paths"), READS.items())
def test_a_list_is_named_by_the_table_that_its_rows_come_from(statement, paths):
    counts = RowCounts()
    counts.last_statement = statement
    counts.add(7)
    assert counts.describe() == (f"{paths.split()[0]}=7" if paths else "")


def test_the_table_that_is_inserted_into_or_updated():
    assert [*map(name_inserted_table, WRITES)] == ["a", "a", "", "", "", "", ""]
    assert [*map(_name_updated, WRITES)] == ["", "", "jobs", "a", "a", "a", ""]
    assert name_inserted_table('REPLACE INTO s."Order Item" VALUES (1)') == "order item"
    assert not name_inserted_table("SELECT 'INSERT INTO a' FROM b")


@pytest.mark.parametrize(
    ("statement", "paths"),
    [
        ("CREATE TEMP TABLE IF NOT EXISTS a(x int REFERENCES b ON UPDATE CASCADE, y int)", ["a"]),
        ("ALTER TABLE a ADD x int, ADD y int", ["a"]),
        ("CREATE UNIQUE INDEX i ON a USING btree (x)", ["a"]),
        ("TRUNCATE a, b", ["a", "b"]),
        ("LOCK TABLES a WRITE, b READ", ["a", "b"]),
        ("SELECT x FROM tables t SETTINGS x = 1, y = 2", ["tables"]),
        (r"SELECT 'it\'s FROM born' FROM a", ["a"]),
        (")) SELECT x FROM a", ["a"]),
    ],
)
def test_other_statements_and_dialects(statement, paths):
    assert [table.path for table in find_tables(statement)] == paths


def test_the_key_of_a_race_keeps_the_first_table_in_the_text_of_a_write():
    route = Route("PostgreSQL", "", None, frozenset({"a", "b"}))
    statement = "WITH moved AS (DELETE FROM a RETURNING x) INSERT INTO b SELECT x FROM moved"
    assert read_sql(statement, route).tables == ("a", "b")


@pytest.mark.parametrize(
    "piece",
    [" ", "x", "x.", "(", "/*", "'\\", "$x", "[x", ",[x", "WITH x (", "INDEX x ", "FROM (", "/**/"],
)
@pytest.mark.integration
def test_a_long_text_is_read_once(piece):
    """In quadratic time, each of these would take minutes."""
    statement = f"WITH x {piece * 20_000}; SELECT {piece * 20_000} FROM {piece * 20_000}"
    first, *_ = find_tables(f"DELETE FROM a; {statement}")
    assert first.path == "a"
