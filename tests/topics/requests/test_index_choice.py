"""Which column needs an index, for catalogs as any database may have them.

The promises are on the page of `pattern.missing_index`. test_index_planners.py and
test_missing_index.py ask real planners.
"""

import pytest
from tests.support.catalogs import BRIN, COLUMNS, HASH, find_flaws, index, make_table, partition

from spanproof.calls.catalog import BY_HASH, BY_LIST, BY_RANGE, Index, Key, Model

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


@pytest.mark.parametrize(
    ("method", "needs"), [("gin", ""), ("brin", ""), ("gist", ""), ("", "slug")]
)
def test_in_gin_gist_and_brin_any_column_serves(method, needs):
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
        ("lower(slug) = ?", index("lower(slug)", details=(Key("rtrim"),)), "lower(slug)"),
        ("slug IS NULL AND made > ?", index("slug made"), ""),
    ],
)
def test_a_condition_has_the_collation_of_its_column(clause, existing, needs):
    assert where(clause, existing, collations={"slug": "nocase"}) == needs


@pytest.mark.parametrize(("system", "kept"), [("sqlite", ""), ("postgresql", "c")])
@pytest.mark.parametrize("collation", ["", "c"])
def test_lower_keeps_the_collation_of_its_column_only_in_postgresql(system, kept, collation):
    existing = index("lower(slug)", details=(Key(collation),))
    table = make_table(existing, collations={"slug": "c"})
    flaws = find_flaws("SELECT * FROM post WHERE lower(slug) = ?", table, system=system)
    assert len(flaws) == (collation != kept)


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
    ("clause", "existing"),
    [
        ("WHERE slug = ?", index("title")),
        ("ORDER BY slug LIMIT 5", index("title")),
        ("WHERE slug > ?", HASH),
        ("WHERE slug = ? COLLATE NOCASE", index("title")),
        ("ORDER BY slug COLLATE NOCASE LIMIT 5", index("title")),
        ("ORDER BY slug NULLS FIRST LIMIT 5", index("slug")),
    ],
)
def test_an_index_of_another_column_method_or_order_does_not_serve(clause, existing):
    [flaw] = find_flaws(f"SELECT * FROM post {clause}", make_table(existing))
    assert flaw.facts["column"] == "slug"


MONTHS, STATES = partition(BY_RANGE, "made"), partition(BY_LIST, "status")


@pytest.mark.parametrize(
    ("clause", "level", "needs"),
    [
        ("made > ?", MONTHS, ""),
        ("made > ? AND slug = ?", MONTHS, ""),
        ("made > ? OR made < ?", MONTHS, ""),
        ("made > ? OR id = ?", MONTHS, "made"),
        ("slug = ?", MONTHS, "slug"),
        ("featured ORDER BY made LIMIT 5", MONTHS, "made"),
        ("made > ?", partition(BY_RANGE, "slug made"), "made"),
        ("made > ?", partition(BY_RANGE, "made", missing_in=(0,)), "made"),
        ("slug = ?", partition(BY_LIST, "slug"), ""),
        ("slug = ?", partition(BY_HASH, "slug"), "slug"),
        ("status = ? AND made < ?", STATES, ""),
        ("status = ? AND slug = ?", STATES, "slug"),
    ],
)
def test_partitions_by_ranges_or_lists_serve_like_an_index(clause, level, needs):
    assert where(clause, partitionings=(level,)) == needs


@pytest.mark.parametrize(
    ("clause", "other", "needs"),
    [
        ("slug = ?", index("title"), "slug"),
        ("slug = ?", index("slug title", missing_in=(1, 2)), ""),
        ("slug = ?", index("slug title", missing_in=(0, 1)), "slug"),
        ("slug = ? AND title = ?", index("title", missing_in=(1,)), ""),
        ("slug = ? AND status = ?", index("title"), ""),  # it may choose those that have one
        ("slug = ? ORDER BY status LIMIT 5", index("title"), "slug"),
    ],
)
def test_each_partition_that_is_read_needs_some_index(clause, other, needs):
    assert where(clause, index("slug", missing_in=(0,)), other, partitionings=(STATES,)) == needs


@pytest.mark.parametrize(
    ("clause", "revisions"),
    [
        ("made > ? OR slug = ?", {"made": 4, "slug": 4}),
        ("made > ? OR (made < ? AND slug = ?)", {}),
        ("slug = ? OR slug > ?", {}),
        ("made > ? OR title = ?", {"made": 1, "title": 1}),
    ],
)
def test_an_or_skips_partitions_only_by_one_level(clause, revisions):
    table = make_table(partitionings=(MONTHS, partition(BY_RANGE, "slug")))
    flaws = find_flaws(f"SELECT * FROM {table.name} WHERE {clause}", table)
    assert {flaw.facts["column"]: flaw.revision for flaw in flaws} == revisions


def test_a_join_from_a_partition_needs_an_index():
    person = make_table(name="person", partitionings=(MONTHS,))
    [flaw] = find_flaws(f"{JOINED} WHERE person.made > ?", make_table(), person)
    assert flaw.facts["column"] == "person_id"


PRIMARY = index("id", is_unique=True, is_primary=True)
MADE_AGAINST_SLUG = index("made slug", details=(Key(order="DESC"), Key()))


@pytest.mark.parametrize(
    ("clause", "existing", "is_served"),
    [
        ("ORDER BY made, slug", index("made"), False),
        ("ORDER BY made, made DESC", index("made"), True),
        ("ORDER BY made DESC, slug DESC", index("made slug"), True),
        ("ORDER BY made, slug DESC", index("made slug"), False),
        ("ORDER BY made, slug DESC", MADE_AGAINST_SLUG, True),
        ("ORDER BY made, slug", MADE_AGAINST_SLUG, False),
        ("ORDER BY made, slug", index("made slug", details=(Key(), Key(lacks=("order",)))), False),
        ("ORDER BY made DESC, id DESC", index("made"), True),
        ("ORDER BY made DESC, id", index("made"), False),
        ("ORDER BY made, id", index("made slug"), False),
        ("ORDER BY made, id", index("made", is_unique=True, lacks_primary=True), False),
        ("WHERE featured = ? ORDER BY made, featured, id", index("made"), True),
        ("WHERE featured = ? ORDER BY made, id", index("made featured"), True),
    ],
)
def test_mysql_takes_only_a_whole_order_from_an_index(clause, existing, is_served):
    statement, table = f"SELECT * FROM post {clause} LIMIT 5", make_table(existing, PRIMARY)
    flaws = find_flaws(statement, table, system="mysql")
    assert len(flaws) == (not is_served)
    assert not find_flaws(statement, table, system="postgresql")


@pytest.mark.parametrize(("later", "needs"), [("slug", ""), ("title", "made")])
def test_without_a_marked_primary_key_any_unique_index_may_be_one(later, needs):
    indexes = index("made"), index("slug", is_unique=True)
    assert where(f"featured ORDER BY made, {later} LIMIT 5", *indexes, system="mysql") == needs


@pytest.mark.parametrize("later", ["lower(post.slug)", "person.slug", "post.title", "rand()"])
def test_an_order_that_no_index_of_mysql_can_give_is_left_out(later):
    statement = f"{JOINED} ORDER BY post.made, {later} LIMIT 5"
    columns = COLUMNS | {"title": "long"}
    assert list_needs(statement, system="mysql", columns=columns) == ""
    assert list_needs(statement, columns=columns) == "made"


def test_mysql_may_use_an_index_in_spite_of_collate():
    clause = "slug = ? COLLATE utf8mb4_bin AND title = ?"
    assert where(clause, index("slug"), system="mariadb") == ""
    assert where(clause, system="mariadb") == "title"
