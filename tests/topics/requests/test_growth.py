"""The rules that read a statement with its catalog, and large results."""

import random
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.growth_worlds import record_catalog
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.request_worlds import Script

import spanproof
from spanproof.report.text import list_caveats

SCHEMA = """
CREATE TABLE person (id INTEGER PRIMARY KEY, email UNIQUE, nick, token, active BOOL,
    joined DATETIME);
CREATE INDEX folded ON person (LOWER("nick") DESC, id);
CREATE TABLE post (id INTEGER PRIMARY KEY, title, person_id REFERENCES person, made DATETIME);
CREATE TABLE job (id INTEGER PRIMARY KEY, status, due DATETIME, queue, batch, uid, data);
CREATE INDEX waiting ON job (status, due); CREATE INDEX urgent ON job (batch) WHERE queue = 'uid';
CREATE TABLE vote (post_id, person_id, PRIMARY KEY (post_id, person_id));
CREATE TABLE note (id INTEGER PRIMARY KEY, post_id); CREATE INDEX noted ON note (post_id);
CREATE TABLE cover (id INTEGER PRIMARY KEY, post_id UNIQUE);
CREATE TABLE country (id INTEGER PRIMARY KEY, code);
"""
WEB = host("web")


def record(*statements, catalog=None, inserts=("person", "post", "job"), path="/new", **more):
    """The inserts come last."""
    world = Script()
    known = {"spanproof.db.catalog": catalog or record_catalog(SCHEMA), **more}
    entry = world.add(WEB, "GET /", SERVER, 0, 50)
    for nth, text in enumerate(statements):
        world.add(WEB, "query", CLIENT, 2 * nth, 1, entry, {"db.query.text": text, **known})
    for table in inserts:
        entry = world.add(WEB, "POST", SERVER, 60, 5, None, {"url.path": path})
        insert = {"db.query.text": f'INSERT OR IGNORE INTO main."{table}" VALUES (?)'}
        world.add(WEB, "query", CLIENT, 61, 1, entry, insert)
    return world


def find(name, *statements, **options):
    report = spanproof.check(record(*statements, **options).table, only=f"pattern.{name}")
    assert list_caveats(report) == []
    return report.findings


NEEDS = {
    "* FROM person WHERE token = %s": "person.token",
    "* FROM person WHERE %(t)s = token AND joined > :since": "person.token",
    "* FROM person WHERE token IN %(tokens)s": "person.token",
    "* FROM person WHERE token = ANY($1::TEXT[])": "person.token",
    "* FROM person WHERE token = $1::VARCHAR(?) FOR UPDATE OF person": "person.token",
    "* FROM person WHERE joined BETWEEN now() - INTERVAL ? AND ?": "person.joined",
    'id FROM "person" WHERE UPPER("person"."email"::text) = UPPER(%s)': "person.upper(email)",
    "* FROM person WHERE lower(nick) = ?": "",
    "* FROM person WHERE nick = ?": "person.nick",
    "* FROM person WHERE email = ? AND token = ?": "",
    "* FROM person WHERE email <> ? AND id NOT IN (?) AND token = ?": "person.token",
    "* FROM person WHERE email = ? OR id = ?": "",
    "* FROM person WHERE email = ? OR token = ? OR nick = ?": "person.nick person.token",
    "* FROM person WHERE token = ? OR nick IS NULL": "",
    "* FROM person WHERE active = ? AND token IS NULL AND joined <> ?": "",
    "* FROM post WHERE title LIKE ? ESCAPE ?": "",
    "* FROM post WHERE date(made) = ?": "",
    "* FROM post WHERE title = made": "",
    "* FROM post WHERE rowid = ? AND title = ?": "",
    "* FROM post WHERE title = ? AND person_id = ?": "post.person_id",
    "* FROM post ORDER BY made DESC LIMIT 5": "post.made",
    "id, made AS m FROM post ORDER BY 2 DESC LIMIT %s": "post.made",
    "lower(id || title) AS made FROM post ORDER BY made LIMIT 5": "",
    "* FROM post ORDER BY made": "",
    "* FROM post WHERE made < ? ORDER BY id LIMIT 5": "",
    "title, count(*) FROM post GROUP BY title ORDER BY title LIMIT 5": "",
    "* FROM job WHERE status = ? AND due < ?": "",
    "* FROM job WHERE status = ? ORDER BY due LIMIT 1": "",
    "* FROM job WHERE due < ?": "job.due",
    "* FROM job WHERE status = ? AND uid = ?": "job.uid",
    "* FROM job WHERE queue = ?": "",
    "* FROM job WHERE data ->> ? = ?": "",
    "* FROM job WHERE data ? %s AND data ?| %s AND uid = %s": "job.uid",
    "* FROM job WHERE batch = $batch": "job.batch",
    "* FROM job WHERE batch = ? AND queue = ?": "",
    "* FROM person WHERE UPPER(email::text) LIKE ? AND token = ?": "person.token",
    "* FROM person WHERE length(email) = ? AND token = ?": "person.token",
    "* FROM person WHERE email::text LIKE ? AND token = ?": "",
    "* FROM post WHERE (made, id) < (?, ?) ORDER BY made LIMIT 5": "post.made",
    "* FROM post WHERE (title, id) IN ((?, ?))": "",
    "* FROM post JOIN (SELECT 1 AS n) s ON s.n = post.id WHERE title = ?": "",
    "* FROM vote JOIN post USING (person_id) WHERE post_id = ?": "post.person_id",
    "* FROM country WHERE code = ?": "",
    "* FROM person a JOIN post b ON a.id = b.person_id WHERE a.id = ?": "post.person_id",
    "* FROM person a, post b WHERE a.id = person_id AND email = ?": "post.person_id",
    "* FROM person a JOIN post b ON a.id = b.person_id WHERE b.id = ?": "",
    "* FROM person a JOIN post b ON a.id = b.person_id": "",
    "* FROM (SELECT * FROM person LIMIT 5) a LEFT JOIN post ON a.id = person_id": "post.person_id",
    "* FROM person WHERE EXISTS (SELECT ? FROM post WHERE person_id = person.id)": "post.person_id",
    "* FROM person WHERE id IN (SELECT person_id FROM post WHERE title = ?)": "post.title",
    "id FROM post WHERE id = ? UNION SELECT id FROM job WHERE uid = ?": "job.uid",
    "1; UPDATE post SET made = ? WHERE title = ?": "post.title",
    "1; DELETE FROM post WHERE made < ?": "post.made",
    "1; WITH post AS (SELECT 1 AS title) SELECT * FROM post WHERE title = ?": "",
}


@pytest.mark.integration
@pytest.mark.parametrize("text", NEEDS)
def test_the_index_that_a_statement_needs(text):
    catalog = record_catalog(SCHEMA).replace("sqlite", "postgresql")
    found = [one.evidence for one in find("missing_index", f"SELECT {text}", catalog=catalog)]
    assert sorted(f"{one['table']}.{one['column']}" for one in found) == NEEDS[text].split()


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(150))
def test_an_index_is_missing_exactly_if_sqlite_scans_and_the_advice_ends_that(seed):
    draw, keys = random.Random(seed), ("a", "b", "c", "d", "lower(a)")
    schema = "CREATE TABLE post (a, b, c, d, made DATETIME);" + "".join(
        f"CREATE INDEX i{nth} ON post ({', '.join(draw.sample(keys, draw.randint(1, 2)))});"
        for nth in range(draw.randint(0, 3))
    )
    tests = ("= 1", "= 2", "IN (3, 4)", "BETWEEN 5 AND 6")
    statement = "SELECT * FROM post WHERE " + " OR ".join(
        " AND ".join(f"{key} {draw.choice(tests)}" for key in draw.sample(keys, draw.randint(1, 2)))
        for _ in range(draw.randint(1, 2))
    )

    def scans(script):
        with closing(sqlite3.connect(":memory:")) as database:
            database.executescript(script)
            return "SCAN" in str(database.execute(f"EXPLAIN QUERY PLAN {statement}").fetchall())

    found = find("missing_index", statement, catalog=record_catalog(schema))
    assert bool(found) == scans(schema)
    schema += ";".join(one.evidence["sql"] for one in found)
    assert not scans(schema)
    assert not find("missing_index", statement, catalog=record_catalog(schema))


@pytest.mark.parametrize(
    ("text", "options", "harms"),
    [
        ("post WHERE title", {}, ["time_lost"]),
        ("post WHERE title", {"inserts": ()}, ["minor"]),
        ("post WHERE title", {"path": "/admin/post/add/"}, ["minor"]),
        ("post WHERE title", {"db.namespace": "another"}, ["minor"]),
        ("country WHERE code", {"inserts": ["country"]}, ["minor"]),
    ],
)
def test_one_sign_of_growth_makes_a_minor_finding(text, options, harms):
    found = find("missing_index", f"SELECT * FROM {text} = ?", **options)
    assert [one.harm.label for one in found] == harms


NOTES = "FROM post p LEFT JOIN note n ON n.post_id = p.id LEFT JOIN"
VOTES = "FROM vote v JOIN post p ON p.id = v.post_id JOIN note n ON n.post_id = p.id"
PRODUCTS = {
    f"count(v.person_id), count(n.id) {VOTES}": ["time_lost"],
    f"v.person_id, count(n.id) {VOTES} GROUP BY v.person_id": [],
    f"count(n.id), count(v.post_id) {NOTES} vote v ON p.id = v.post_id": ["time_lost"],
    f"n.id, v.person_id {NOTES} vote v ON p.id = v.post_id": ["minor"],
    f"sum(n.id) {NOTES} vote v ON p.id = v.post_id": ["time_lost"],
    f"sum(n.id) {NOTES} vote v ON p.id = v.post_id WHERE v.person_id IN (?)": [],
    f"* {NOTES} vote v ON p.id = v.post_id": ["minor"],
    f"n.id, a.id {NOTES} (vote v JOIN person a ON a.id = v.person_id) ON p.id = v.post_id": [
        "minor"
    ],
    f"count(n.id), max(v.post_id) {NOTES} vote v ON p.id = v.post_id AND v.person_id = ?": [],
    f"count(n.id), count(c.id) {NOTES} cover c ON p.id = c.post_id": [],
    f"count(n.id), max(a.id) {NOTES} person a ON a.id = p.person_id": [],
    f"count(n.id), count(v.post_id) {NOTES} vote v ON v.person_id = n.id": [],
    f"DISTINCT p.id {NOTES} vote v ON p.id = v.post_id WHERE n.id = ? OR v.person_id = ?": [],
}


@pytest.mark.integration
@pytest.mark.parametrize("text", PRODUCTS)
def test_which_joins_multiply(text):
    assert [one.harm.label for one in find("multiplied_rows", f"SELECT {text}")] == PRODUCTS[text]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "n_findings"),
    [
        ("* FROM post ORDER BY id", 1),
        ("* FROM post JOIN person a ON a.id = person_id WHERE active", 1),
        ("* FROM post WHERE person_id = ? OR id IN (?)", 0),
        ("* FROM person WHERE upper(email) = ?", 0),
        ("* FROM post FETCH FIRST 5 ROWS ONLY", 0),
        ("DISTINCT title FROM post", 0),
        ("count(*) FROM post", 0),
        ("* FROM post WHERE title IN (SELECT code FROM country)", 0),
        ("* FROM country", 0),
    ],
)
def test_which_statements_load_a_whole_table(text, n_findings):
    assert len(find("unbounded_result", f"SELECT {text}")) == n_findings


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "catalog", "reason"),
    [
        ("SELECT * FROM post WHERE (", None, "cannot be parsed"),
        (f"SELECT * FROM post WHERE {'(' * 3000}1{')' * 3000}", None, "cannot be parsed"),
        ("SELECT * FROM post" + " " * 16_000, None, "too long"),
        ("SELECT 1 FROM post JOIN recent USING (id) LIMIT 1", None, "recent is no ordinary table"),
        ("SELECT * FROM post", '{"tables": 1}', "is damaged"),
        ("SELECT * FROM post", '{"problem": "no login"}', "no login"),
    ],
    ids=range(6),
)
def test_the_report_says_what_was_not_checked(statement, catalog, reason):
    report = spanproof.check(record(statement, catalog=catalog).table, only="pattern")
    [caveat] = list_caveats(report)
    assert "indexes were not checked for 1 query" in caveat
    assert reason in caveat
    assert not report.findings


def test_batches_are_no_large_result():
    first, later = "SELECT * FROM post LIMIT 9000", "SELECT * FROM post WHERE id > ? LIMIT 9000"
    rows = {"db.response.returned_rows": 9000}
    assert [one.evidence["rows"] for one in find("large_result", first, **rows)] == [9000]
    assert not find("large_result", first, later, **rows)


@pytest.mark.parametrize(("large", "cause"), [(0, "pattern.large_result"), (900, "")])
def test_a_large_result_explains_only_the_gap_after_it(large, cause):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 1000)
    for at, table in ((0, "a"), (900, "b")):
        rows = {"db.response.returned_rows": 80_000 if at == large else 1}
        world.add(
            WEB, "q", CLIENT, at, 50, entry, {"db.statement": f"SELECT * FROM {table}"} | rows
        )
    causes = {one.code: one.explained_by for one in world.findings("pattern")}
    assert causes == {"pattern.large_result": "", "pattern.gap": cause}


@pytest.mark.parametrize(("commit_ms", "n_loops"), [(1, 0), (400, 1)])
def test_a_stream_that_polls_in_short_transactions_has_no_loop(commit_ms, n_loops):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 6000)
    for at in range(0, 6000, 500):
        for nth, text in enumerate(("BEGIN", "SELECT max(id) FROM t", "COMMIT")):
            length = commit_ms if nth == 2 else 1
            world.add(WEB, "q", CLIENT, at + 2 * nth, length, entry, {"db.statement": text})
    assert len(world.findings("pattern.n_plus_one")) == n_loops


@pytest.mark.integration
def test_traces_without_a_catalog_load_no_parser():
    code = (
        "import spanproof, sys; spanproof.check(sys.argv[1]); assert 'sqlglot' not in sys.modules"
    )
    path = ROOT / "examples/dev/recorded/loop.jsonl.gz"
    subprocess.run([sys.executable, "-c", code, path], check=True)
