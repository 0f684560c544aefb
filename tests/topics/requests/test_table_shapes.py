"""Which statements load a whole table that grows, and which joins multiply their rows."""

import pytest
from tests.support.growth_worlds import record_catalog
from tests.support.rule_scenes import Scene

from spanproof import Harm

SCHEMA = """
CREATE TABLE post (id INTEGER PRIMARY KEY, slug UNIQUE, title, blog_id, made DATETIME);
CREATE TABLE vote (id INTEGER PRIMARY KEY, post_id, up);
CREATE TABLE note (id INTEGER PRIMARY KEY, post_id, text);
CREATE TABLE cover (id INTEGER PRIMARY KEY, post_id UNIQUE);
"""
VOTES, NOTES = "JOIN vote v ON v.post_id = p.id", "JOIN note n ON n.post_id = p.id"


def ask(rule, statement, about=None, inserted="post", path="/new", **more):
    scene, known = Scene(f"pattern.{rule}"), {"spanproof.db.catalog": record_catalog(SCHEMA)}
    scene.query(scene.serve(0, 9), 1, 5, statement, known | (about or {}), **more)
    scene.query(scene.serve(20, 9, path), 21, 5, f"INSERT INTO {inserted} VALUES (?)")
    return scene


@pytest.mark.parametrize(
    ("ending", "rows"),
    [
        ("", "every row"),
        ("WHERE title = ?", "every matching row"),
        ("WHERE slug > ?", "every matching row"),
        ("WHERE slug = ? OR title = ?", "every matching row"),
        ("WHERE slug = ? OR id = ?", None),
        ("WHERE slug IN (?, ?)", None),
        ("WHERE blog_id = ?", None),
        ("LIMIT 50", None),
    ],
)
def test_a_read_without_a_limit_or_a_key_loads_the_whole_table(ending, rows):
    findings = ask("unbounded_result", f"SELECT * FROM post {ending}").find_all()
    assert [f"loads {rows} of post" in each.message for each in findings] == (
        [True] if rows else []
    )


@pytest.mark.parametrize(
    ("table", "options"),
    [
        ("vote", {"inserted": "vote"}),
        ("post", {"inserted": "vote"}),
        ("post", {"path": "/admin/posts"}),
        ("post", {"about": {"db.response.returned_rows": 1}}),
        ("post", {"about": {"db.namespace": "other"}}),
        ("post", {"error": "timeout"}),
    ],
)
def test_only_a_table_with_a_timestamp_that_users_add_to_grows(table, options):
    assert not ask("unbounded_result", f"SELECT * FROM {table}", **options).is_found()


@pytest.mark.parametrize(
    ("selected", "joins", "harms"),
    [
        ("count(v.id), count(n.id)", f"{VOTES} {NOTES}", [None]),
        ("count(v.id)", f"{VOTES} {NOTES}", [None]),
        ("count(v.id)", f"{VOTES} {NOTES} WHERE n.text = ?", []),
        ("count(v.id), count(n.id)", f"{VOTES} {NOTES} WHERE p.id = ?", [None]),
        ("count(v.id), count(n.id)", f"{VOTES} {NOTES} WHERE n.id > ?", [None]),
        ("count(v.id), count(n.id)", f"{VOTES} {NOTES} WHERE n.id = ?", []),
        ("count(v.id)", VOTES, []),
        ("v.up, n.text", f"{VOTES} {NOTES}", [Harm.MINOR]),
        ("v.up", f"{VOTES} {NOTES}", []),
        ("v.up, c.id", f"{VOTES} JOIN cover c ON c.post_id = p.id", []),
        ("v.up, n.text", f"{VOTES} JOIN note n ON n.post_id = v.id", []),
    ],
)
def test_two_collections_of_one_row_multiply_if_both_are_used_whole(selected, joins, harms):
    findings = ask("multiplied_rows", f"SELECT {selected} FROM post p {joins}").find_all()
    assert [finding.impact.harm for finding in findings] == harms
    for finding in findings:
        assert finding.message.endswith("note × vote")
        assert finding.advice.startswith("load each" if finding.impact.harm else "compute each")
