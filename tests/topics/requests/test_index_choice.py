"""Which column needs an index, for catalogs as any database may have them.

The promises are on the page of `pattern.missing_index`. test_missing_index.py asks real planners.
"""

import pytest
from tests.support.catalogs import BRIN, HASH, find_flaws, index, make_table

from spanproof.calls.catalog import Index, Key, Model

pytestmark = pytest.mark.every_case

PERSON = make_table(name="person")


def list_needs(statement, *indexes, system="postgresql", **fields):
    """Return the columns that need an index, if `post` has these beside its primary key."""
    flaws = find_flaws(statement, make_table(*indexes, **fields), PERSON, system=system)
    return " ".join(sorted(flaw.facts["column"] for flaw in flaws))


def where(clause, *indexes, **options):
    return list_needs(f"SELECT * FROM post WHERE {clause}", *indexes, **options)


@pytest.mark.parametrize(
    ("clause", "keys", "needs"),
    [
        ("slug = ?", "slug title", ""),
        ("slug = ?", "title slug", "slug"),
        ("status = ? AND made > ?", "status made", ""),
        ("status IN (?, ?) AND slug = ?", "status slug", ""),
        ("featured AND made > ?", "featured made", ""),
        ("status > ? AND made > ?", "status made", "made"),
        ("lower(slug) = ?", "lower(slug)", ""),
        ("lower(slug) = ?", "slug", "lower(slug)"),
        ("slug = ?", "lower(slug)", "slug"),
        ("slug LIKE ? AND title = ?", "slug", ""),  # a prefix may be searched
        ("date(made) = ? AND title = ?", "date(made)", ""),
        ("date(made) = ? AND title = ?", "made", "title"),
        ("slug <> ? AND title = ?", "slug", "title"),
        ("ctid = ? AND title = ?", "made", ""),  # the catalog does not list such a column
    ],
)
def test_an_index_serves_its_first_key_and_one_after_fixed_keys(clause, keys, needs):
    assert where(clause, index(keys)) == needs


@pytest.mark.parametrize(("method", "needs"), [("gin", ""), ("brin", ""), ("", "slug")])
def test_in_gin_and_brin_any_column_serves(method, needs):
    assert where("slug = ?", index("title slug", method=method)) == needs


NOCASE = index("slug", details=(Key("nocase"),))
NULLS_FIRST = index("slug", details=(Key(order="NULLS FIRST"),))


@pytest.mark.parametrize(
    ("clause", "existing", "mismatch"),
    [
        ("WHERE slug = ?", HASH, None),
        ("WHERE slug IN (?, ?)", HASH, None),
        ("WHERE slug > ?", HASH, "method"),
        ("WHERE slug > ?", BRIN, None),
        ("ORDER BY slug LIMIT 5", BRIN, "method"),
        ("WHERE slug = ?", NOCASE, "collation"),
        ("WHERE slug = ? COLLATE NOCASE", NOCASE, None),
        ("WHERE slug = ? COLLATE NOCASE", index("slug"), "collation"),
        ("ORDER BY slug DESC LIMIT 5", index("slug"), None),
        ("ORDER BY slug DESC NULLS LAST LIMIT 5", index("slug"), "nulls"),
        ("ORDER BY slug DESC NULLS LAST LIMIT 5", NULLS_FIRST, None),
        ("ORDER BY slug LIMIT 5", NULLS_FIRST, "nulls"),
        ("WHERE slug > ?", NULLS_FIRST, None),
        ("WHERE slug = ?", index("slug", is_invisible=True), "invisible"),
        ("WHERE slug = ?", index("title", is_invisible=True), ""),
    ],
)
def test_an_index_of_the_wrong_kind_does_not_serve(clause, existing, mismatch):
    flaws = find_flaws(f"SELECT * FROM post {clause}", make_table(existing))
    found = [flaw.facts.get("mismatch", "") for flaw in flaws]
    assert found == ([] if mismatch is None else [mismatch])


def test_a_hash_index_serves_no_like_but_any_other_index_may():
    assert where("slug LIKE ? AND title = ?", HASH) == "title"
    assert where("slug LIKE ? AND title = ?", NOCASE) == ""


@pytest.mark.parametrize(
    ("clause", "existing", "needs"),
    [
        ("slug = ?", NOCASE, ""),
        ("slug = ?", index("slug"), "slug"),
        ("lower(slug) = ?", index("lower(slug)"), ""),  # as in SQLite
        ("lower(slug) = ?", index("lower(slug)", details=(Key("nocase"),)), ""),  # PostgreSQL
        ("lower(slug) = ?", index("lower(slug)", details=(Key("rtrim"),)), "lower(slug)"),
        ("slug IS NULL AND made > ?", index("slug made"), ""),
    ],
)
def test_a_condition_has_the_collation_of_its_column(clause, existing, needs):
    assert where(clause, existing, collations={"slug": "nocase"}) == needs


def test_sqlite_s_rowid_serves_any_collation():
    rowid = Index(("slug",), is_unique=True, method="rowid")
    assert where("slug = ? COLLATE NOCASE", rowid, system="sqlite") == ""


@pytest.mark.parametrize(
    ("clause", "needs"),
    [
        ("made > ? AND slug = ?", "slug"),
        ("slug = ? AND person_id = ?", "person_id"),
        ("person_id > ? AND slug = ?", "slug"),
        ("made > ? AND person_id > ?", "person_id"),
        ("made > ? ORDER BY slug LIMIT 5", "made"),
        ("made > ? ORDER BY id LIMIT 5", ""),
        ("slug = ? ORDER BY id LIMIT 5", "slug"),
        ("status = ? ORDER BY made LIMIT 5", "made"),
        ("id = ? AND slug = ?", ""),
    ],
)
def test_one_column_is_reported_an_equality_before_a_range_and_a_foreign_key_first(clause, needs):
    assert where(clause) == needs


@pytest.mark.parametrize(
    "clause",
    ["slug IS NULL", "slug <> ?", "slug LIKE ?", "date(made) = ?", "featured = ?", "status = ?"],
)
def test_what_a_plain_index_would_not_narrow_is_left_out(clause):
    assert where(clause) == ""


def test_a_field_with_choices_has_few_values():
    model = Model("django", "Post", "models.py", enumerations=("slug",))
    assert where("slug = ?", model=model) == ""
    assert where("title = ?", model=model) == "title"


@pytest.mark.parametrize(
    ("clause", "existing", "needs"),
    [
        ("title = ? AND slug = ?", index("slug", predicate=("title",)), ""),
        ("slug = ?", index("slug", predicate=("title",)), "slug"),
        ("title > ?", index("slug", predicate=("title",)), ""),
        ("status = ? AND made < ?", index("slug", predicate=("status",)), ""),
        ("status = ? AND made < ?", index("status"), ""),  # a queue of jobs
        ("status = ? AND made < ?", index("status", predicate=("title",)), "made"),
        ("status = ? AND made < ?", index("status", is_invisible=True), "made"),
        ("status <> ? AND made < ?", index("status"), "made"),
        ("status = ? AND made < ?", index("slug"), "made"),
        ("status = ? AND slug = ?", index("status"), "slug"),
        ("status = ? AND slug = ?", index("status", is_unique=True), ""),
        ("status = ? AND slug = ?", index("status title", is_unique=True), "slug"),
    ],
)
def test_partial_indexes_and_those_on_few_values(clause, existing, needs):
    assert where(clause, existing) == needs


JOINED = "SELECT * FROM person JOIN post ON post.person_id = person.id"


@pytest.mark.parametrize(
    ("statement", "needs"),
    [
        ("SELECT * FROM post WHERE slug = ? OR title = ?", "slug title"),
        ("SELECT * FROM post WHERE id = ? OR title = ?", "title"),
        ("SELECT * FROM post WHERE id = ? OR (made > ? AND slug = ?)", "slug"),
        ("SELECT * FROM post WHERE id = ? OR id > ?", ""),
        ("SELECT * FROM post WHERE slug = ? OR title IS NULL", ""),
        (f"{JOINED} WHERE post.slug = ? OR person.title = ?", ""),
    ],
)
def test_an_or_needs_an_index_for_each_branch_within_one_table(statement, needs):
    assert list_needs(statement) == needs


LATEST = "(SELECT id FROM person LIMIT 5) latest"


@pytest.mark.parametrize(
    ("statement", "needs"),
    [
        (f"{JOINED} WHERE person.id = ?", "person_id"),
        (f"{JOINED} WHERE post.id = ?", ""),
        (f"{JOINED} WHERE person.id = ? AND post.id > ?", ""),
        (f"{JOINED} ORDER BY person.id LIMIT 5", "person_id"),
        (JOINED, ""),
        (f"SELECT * FROM {LATEST} LEFT JOIN post ON post.person_id = latest.id", "person_id"),
        (f"SELECT * FROM post LEFT JOIN {LATEST} ON latest.id = post.slug WHERE post.id = ?", ""),
        (f"{JOINED} JOIN person b ON b.id = post.title WHERE post.id = ?", ""),
    ],
)
def test_a_join_from_a_served_table_needs_an_index_too(statement, needs):
    assert list_needs(statement) == needs
    assert list_needs(statement, index("person_id")) == ""


def test_tables_that_no_join_leads_to_need_no_index():
    assert list_needs(f"{JOINED} CROSS JOIN person b WHERE b.id = ?") == ""


def test_the_index_of_a_join_may_have_the_collation_of_either_column():
    statement = "SELECT * FROM person JOIN post ON post.slug = person.slug WHERE person.id = ?"
    assert list_needs(statement, index("slug"), collations={"slug": "nocase"}) == ""
    assert list_needs(statement, NOCASE) == "slug"


@pytest.mark.parametrize(
    ("clause", "existing", "revision"),
    [
        ("WHERE slug = ?", index("title"), 1),
        ("ORDER BY slug LIMIT 5", index("title"), 1),
        ("WHERE slug > ?", HASH, 2),
        ("WHERE slug = ? COLLATE NOCASE", index("title"), 2),
        ("ORDER BY slug COLLATE NOCASE LIMIT 5", index("title"), 2),
        ("ORDER BY slug NULLS FIRST LIMIT 5", index("slug"), 2),
    ],
)
def test_what_needs_methods_or_collations_fails_no_older_baseline(clause, existing, revision):
    [flaw] = find_flaws(f"SELECT * FROM post {clause}", make_table(existing))
    assert flaw.revision == revision
