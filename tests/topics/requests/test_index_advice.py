"""The line that adds a missing index, in each database and ORM, and the finding around it.

test_missing_index.py runs such lines in real databases.
"""

import re

import pytest
from tests.support.catalogs import BRIN, COLUMNS, HASH, find_flaws, index, make_table, partition
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.request_worlds import Script

from spanproof import Harm
from spanproof.calls.catalog import BY_HASH, Catalog, Key, Model, encode_catalog

DJANGO, SQLALCHEMY = (Model(orm, "Post", "models.py", 7) for orm in ("django", "sqlalchemy"))
TEXT = {"long_types": {"slug": "text"}}
MYSQL_TEXT = {"system": "mysql", "columns": COLUMNS | {"slug": "long"}}
TRIGRAMS = index("slug", method="gist", details=(Key(lacks=("=", "range", "order")),))
NULLS_LAST = "ORDER BY slug DESC NULLS LAST LIMIT 5"


def examine(clause, *indexes, system="postgresql", **fields):
    """Return the facts of the one index that a query of `post` lacks."""
    table = make_table(*indexes, **fields)
    [flaw] = find_flaws(f"SELECT * FROM {table.name} {clause}", table, system=system)
    return flaw.facts


def write_key(clause, *indexes, **options):
    """Return the part of CREATE INDEX that follows the table."""
    return re.sub(
        r'^CREATE INDEX \w+ ON ["`]post["`] ', "", examine(clause, *indexes, **options)["sql"]
    )


def test_a_table_without_a_model_gets_sql():
    facts = examine("WHERE slug = ?", schema="blog")
    assert facts["sql"] == 'CREATE INDEX ix_post_slug ON "blog"."post" ("slug")'
    assert facts["advice"] == f"run in a migration: {facts['sql']}"
    sql = examine("WHERE slug = ?", system="mariadb")["sql"]
    assert sql == "CREATE INDEX ix_post_slug ON `post` (`slug`)"


@pytest.mark.parametrize(
    ("clause", "collation", "key"),
    [
        ("WHERE lower(slug) = ?", "", '(lower("slug"))'),
        ('WHERE slug = ? COLLATE "C"', "", '("slug" COLLATE "C")'),
        ('WHERE slug = ? COLLATE "C"', "c", '("slug")'),
        ('WHERE lower(slug) = ? COLLATE "C"', "c", '(lower("slug") COLLATE "C")'),
        (NULLS_LAST, "", '("slug" DESC NULLS LAST)'),
        (f"WHERE slug > ? {NULLS_LAST}", "", '("slug" DESC NULLS LAST)'),
        (f"WHERE made > ? {NULLS_LAST}", "", '("made")'),
    ],
)
def test_the_key_has_the_function_collation_and_order_of_the_query(clause, collation, key):
    assert write_key(clause, collations={"slug": collation} if collation else {}) == key


def test_a_join_of_columns_with_different_collations_gets_a_plain_index():
    statement = "SELECT * FROM person JOIN post ON post.slug = person.slug WHERE person.id = ?"
    [flaw] = find_flaws(
        statement, make_table(), make_table(name="person", collations={"slug": "c"})
    )
    assert flaw.facts["sql"] == 'CREATE INDEX ix_post_slug ON "post" ("slug")'


@pytest.mark.parametrize(
    ("clause", "indexes", "foreign_keys", "key"),
    [
        ("WHERE slug = ?", [], (), 'USING hash ("slug")'),
        ("WHERE lower(slug) IN (?, ?)", [], (), 'USING hash (lower("slug"))'),
        ("WHERE title = ?", [], (), '("title")'),
        ("WHERE slug = ?", [], ("slug",), '("slug")'),
        ("WHERE slug = ?", [index("title slug")], (), '("slug")'),
        ("WHERE slug = ?", [TRIGRAMS], (), 'USING hash ("slug")'),
        ("WHERE slug = ?", [index("slug", missing_in=(0,))], (), 'USING hash ("slug")'),
        ("WHERE slug = ?", [index("slug", predicate=("title",))], (), 'USING hash ("slug")'),
        ("WHERE slug > ?", [], (), '(substr("slug", 1, 600))'),
        ("ORDER BY slug LIMIT 5", [], (), '(substr("slug", 1, 600))'),
    ],
)
def test_no_b_tree_is_advised_that_could_refuse_a_long_value(clause, indexes, foreign_keys, key):
    assert write_key(clause, *indexes, foreign_keys=foreign_keys, **TEXT) == key


def test_a_hash_index_comes_with_its_reason():
    assert examine("WHERE slug = ?", **TEXT)["advice"].startswith("use a hash index, since")


@pytest.mark.parametrize(
    ("clause", "change"),
    [
        ("WHERE slug > ?", 'compare substr("slug", 1, 600) as well'),
        ("ORDER BY slug LIMIT 5", 'sort by substr("slug", 1, 600) first'),
    ],
)
def test_long_values_get_a_plain_index_if_they_stay_short_or_else_one_on_their_start(
    clause, change
):
    facts = examine(clause, **TEXT)
    plain, other = facts["advice"].split("; otherwise ")
    assert plain.startswith("only if slug always has under 2,700 bytes")
    assert plain.endswith('CREATE INDEX ix_post_slug ON "post" ("slug")')
    assert other == f"{change}, and run in a migration: {facts['sql']}"


@pytest.mark.parametrize("clause", ["WHERE slug > ?", 'WHERE slug > ? COLLATE "C"'])
def test_a_long_value_without_a_start_has_no_safe_index(clause):
    facts = examine(clause, long_types={"slug": "varchar[]"})
    assert facts["sql"] == ""
    assert facts["advice"].startswith("only if slug")
    assert "otherwise" not in facts["advice"]


def test_mysql_indexes_the_prefix_of_a_text_which_no_model_can_declare():
    advice = examine("WHERE slug = ?", model=DJANGO, **MYSQL_TEXT)["advice"]
    assert advice == "run in a migration: CREATE INDEX ix_post_slug ON `post` (`slug`(191))"
    assert write_key("WHERE title = ?", **MYSQL_TEXT) == "(`title`)"
    in_sqlite = MYSQL_TEXT | {"system": "sqlite"}
    assert "models.Index" in examine("WHERE slug = ?", model=DJANGO, **in_sqlite)["advice"]


def test_mysql_must_shorten_a_text_to_sort_it():
    advice = examine("ORDER BY slug LIMIT 5", **MYSQL_TEXT)["advice"]
    assert "make slug a VARCHAR(191)" in advice
    assert advice.endswith("ON `post` (`slug`)")


@pytest.mark.parametrize(
    ("existing", "needs_index"),
    [(index("slug"), False), (index("title slug"), True), (index("slug", is_invisible=True), True)],
)
def test_mysql_should_compare_without_a_function(existing, needs_index):
    advice = examine("WHERE lower(slug) = ?", existing, system="mysql")["advice"]
    assert advice.startswith("compare slug without lower(), if its collation ignores case")
    assert advice.endswith("ON `post` (`slug`)") == needs_index


@pytest.mark.parametrize(
    ("clause", "indexes", "is_explained"),
    [
        ("WHERE slug = ?", [], True),
        ("WHERE title = ?", [], False),
        ("WHERE slug > ?", [HASH], False),
    ],
)
def test_a_foreign_key_without_any_index_is_explained(clause, indexes, is_explained):
    advice = examine(clause, *indexes, foreign_keys=("slug",))["advice"]
    assert ("index a foreign key by themselves" in advice) == is_explained


@pytest.mark.parametrize(
    ("clause", "key"),
    [
        ("WHERE slug = ?", 'fields=["slug"]'),
        ("WHERE person_id = ?", 'fields=["author"]'),
        ("WHERE upper(slug) = ?", 'models.functions.Upper("slug")'),
        ('WHERE slug = ? COLLATE "C"', 'models.functions.Collate("slug", "C")'),
        (NULLS_LAST, 'models.F("slug").desc(nulls_last=True)'),
        (
            "ORDER BY lower(slug) NULLS FIRST LIMIT 5",
            'models.functions.Lower("slug").asc(nulls_first=True)',
        ),
    ],
)
def test_django_gets_a_line_for_meta_indexes(clause, key):
    model = Model("django", "Post", "models.py", fields=(("person_id", "author"),))
    advice = examine(clause, model=model)["advice"]
    assert advice.startswith(f'add models.Index({key}, name="post_')
    assert advice.endswith("to Post.Meta.indexes, then run makemigrations and migrate")


def test_django_has_its_own_hash_index_but_refuses_some_collations():
    advice = examine("WHERE slug = ?", model=DJANGO, **TEXT)["advice"]
    assert 'add HashIndex(fields=["slug"], name="post_slug_hash")' in advice
    assert "INSTALLED_APPS" in advice
    advice = examine('WHERE slug = ? COLLATE "en_US.utf8"', model=DJANGO)["advice"]
    assert advice.startswith("run in a migration: CREATE INDEX")


@pytest.mark.parametrize(
    ("clause", "key"),
    [
        ("WHERE upper(slug) = ?", "func.upper(Post.slug)"),
        ('WHERE slug = ? COLLATE "C"', 'Post.slug.collate("C")'),
        (NULLS_LAST, "Post.slug.desc().nulls_last()"),
        ("ORDER BY slug NULLS FIRST LIMIT 5", "Post.slug.nulls_first()"),
        ("WHERE title = ?", 'Post.title, postgresql_using="hash"'),
    ],
)
def test_sqlalchemy_gets_an_index_below_the_class(clause, key):
    advice = examine(clause, model=SQLALCHEMY, long_types={"title": "text"})["advice"]
    assert re.search(r'add Index\("ix_post_\w+", (.*)\) below the class Post', advice)[1] == key


def test_sqlalchemy_s_index_true_suits_only_a_column_s_first_index():
    advice = examine("WHERE slug > ?", model=SQLALCHEMY)["advice"]
    assert advice.startswith("set index=True on Post.slug")
    advice = examine("WHERE slug > ?", HASH, model=SQLALCHEMY)["advice"]
    assert advice.startswith('add Index("ix_post_slug_plain", Post.slug)')


def name_index(clause, *indexes, **options):
    return examine(clause, *indexes, **options)["sql"].split()[2]


def test_each_index_of_a_column_has_a_name_of_its_own():
    names = [
        name_index("WHERE slug = ?"),
        name_index("WHERE slug > ?", HASH),
        name_index("WHERE lower(slug) = ?"),
        name_index('WHERE slug = ? COLLATE "C"', index("slug")),
        name_index('WHERE slug = ? COLLATE "a-b"'),
        name_index('WHERE slug = ? COLLATE "a_b"'),
        name_index(NULLS_LAST, BRIN),
        name_index("WHERE slug = ?", **TEXT),
        name_index("WHERE slug > ?", **TEXT),
    ]
    assert len(set(names)) == len(names)
    assert all(re.fullmatch(r"[a-z]\w+", name) for name in names)


@pytest.mark.parametrize("table", ["_post", "p" * 25, "p" * 26, "p" * 70])
def test_a_name_fits_django_and_the_database(table):
    facts = examine("WHERE slug = ?", name=table, model=DJANGO)
    assert re.search(r'name="[a-z]\w{0,29}"', facts["advice"])
    assert re.match(r"CREATE INDEX \w{1,63} ON", facts["sql"])


def find(table, *clauses):
    """Return the findings of a request with one query for each clause."""
    world, web = Script(), host("web")
    catalog = encode_catalog(Catalog("postgresql", (table,)))
    entry = world.add(web, "GET /", SERVER, 0, 50)
    for start, clause in enumerate(clauses):
        query = {"db.query.text": f"SELECT * FROM post {clause}", "spanproof.db.catalog": catalog}
        world.add(web, "query", CLIENT, start, 1, entry, query)
    return world.findings("pattern.missing_index")


@pytest.mark.parametrize(
    ("has_inserts", "made", "harm", "doubts"),
    [
        (True, "time", Harm.TIME_LOST, []),
        (True, "", Harm.MINOR, ["The table may stay small: it has no timestamp column."]),
        (False, "time", Harm.MINOR, ["The table may stay small: no user has added to it."]),
    ],
)
def test_with_one_sign_of_growth_the_finding_is_minor(has_inserts, made, harm, doubts):
    table = make_table(has_inserts=has_inserts, columns=COLUMNS | {"made": made})
    [finding] = find(table, "WHERE slug = ?")
    assert (finding.harm, [*finding.details[1:]]) == (harm, doubts)


def test_a_table_with_no_sign_of_growth_needs_no_index():
    table = make_table(has_inserts=False, columns=COLUMNS | {"made": ""})
    assert find_flaws("SELECT * FROM post WHERE slug = ?", table) == []


def test_the_finding_shows_the_model_and_why_the_present_index_does_not_serve():
    table = make_table(index("slug", details=(Key("c"),)), model=DJANGO)
    [finding] = find(table, "WHERE slug = ?")
    assert "The index on slug has another collation than this query." in finding.details
    assert [str(frame.place) for frame in finding.frames] == ["models.py:7"]
    assert examine("WHERE slug = ?", model=Model("django", "Post", "models.py"))["model_at"] == ""


@pytest.mark.parametrize(
    ("demanding", "fields", "key"),
    [(NULLS_LAST, {}, "DESC NULLS LAST"), ("WHERE slug > ?", TEXT, "substr")],
)
def test_of_several_queries_on_a_column_the_most_demanding_chooses_the_index(
    demanding, fields, key
):
    for clauses in (("WHERE slug = ?", demanding), (demanding, "WHERE slug = ?")):
        [finding] = find(make_table(**fields), *clauses)
        assert key in finding.evidence["sql"]


@pytest.mark.parametrize(
    ("order", "model", "line"),
    [
        ("made DESC, id DESC", None, "ix_post_made ON `post` (`made`)"),
        ("made DESC, id", None, "ix_post_made_id_desc ON `post` (`made`, `id` DESC)"),
        ("made, slug DESC", DJANGO, 'Index(fields=["made", "-slug"], name="post_made_slug_desc")'),
        ("made, slug DESC", SQLALCHEMY, '("ix_post_made_slug_desc", Post.made, Post.slug.desc())'),
    ],
)
def test_mysql_gets_all_columns_of_an_order_but_for_the_primary_key(order, model, line):
    primary = index("id", is_unique=True, is_primary=True)
    facts = examine(f"ORDER BY {order} LIMIT 5", primary, system="mysql", model=model)
    assert line in facts["advice"]


@pytest.mark.parametrize(
    ("other", "has_remark"), [("title LIKE ?", True), ("title = ?", False), ("id = ?", False)]
)
def test_the_advice_for_an_or_says_if_another_branch_is_in_doubt(other, has_remark):
    advice = examine(f"WHERE slug = ? OR {other}", index("title"))["advice"]
    assert advice.endswith("an index for the rest of the OR too") == has_remark


BY_SLUG = {"partitionings": (partition(BY_HASH, "slug"),)}


@pytest.mark.parametrize(
    ("existing", "fields", "has_remark"),
    [("slug", BY_SLUG, True), ("slug title", BY_SLUG, False), ("slug", {}, False)],
)
def test_the_advice_warns_of_an_index_that_a_partition_would_keep(existing, fields, has_remark):
    advice = examine(NULLS_LAST, index(existing), **fields)["advice"]
    assert ("PostgreSQL would reuse the old one" in advice) == has_remark


@pytest.mark.parametrize(
    ("clause", "existing", "extent", "reason"),
    [
        ("slug = ?", index("made"), "whole partitions", None),
        ("slug > ?", index("made"), "all", None),
        ("title = ?", index("title", missing_in=(0,)), "whole partitions", "is missing on some"),
        ("title = ?", index("title", predicate=("status",)), "all", "is partial"),
    ],
)
def test_the_finding_says_how_much_is_read(clause, existing, extent, reason):
    [finding] = find(make_table(existing, **BY_SLUG), f"WHERE {clause}")
    assert f"reads {extent} of post" in finding.message
    assert [reason in line for line in finding.details[1:]] == ([True] if reason else [])
