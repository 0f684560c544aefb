"""Advice for a loop whose objects have no known origin. Its statement and its ORM choose it."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.lazy_loads import TAGS, find_loop, find_loops_in, load, send
from tests.support.request_worlds import Script, asks

LOOKUP, SELECT = "SELECT a FROM t WHERE id = ?", "SELECT a FROM t WHERE b = ?"
COUNT, SUM = "SELECT count(*) FROM t WHERE b = ?", "SELECT sum(a) FROM t WHERE b = ?"
INSERT, DELETE = "INSERT INTO u VALUES (?)", "DELETE FROM u WHERE id = ?"
UPDATE = "UPDATE u SET a = ? WHERE id = ?"
GENERAL = "load all rows with one JOIN or IN (…)"


def advise(*queries, language="python"):
    """Return the advice for a loop that makes these queries for each of 12 items."""
    return find_loop([*queries] * 12, language=language).advice


@pytest.mark.parametrize(
    ("orm", "statement", "words"),
    [
        ("django", LOOKUP, "in_bulk(ids)"),
        ("django", SELECT, "move the query out of the loop"),
        ("django", COUNT, "values(…).annotate(Count(…))"),
        ("django", INSERT, "bulk_create() after the loop; this skips save()"),
        ("django", UPDATE, "bulk_update() after the loop; this skips save()"),
        ("django", DELETE, "this skips the model's own delete()"),
        ("sqlalchemy", LOOKUP, "id.in_(ids)"),
        ("sqlalchemy", COUNT, "before the loop, with func.count() and group_by()"),
        ("sqlalchemy", INSERT, "flush or commit once after the loop"),
        ("sqlalchemy", DELETE, "delete all rows with one statement"),
    ],
)
def test_an_orm_of_python_is_told_its_own_call_for_all_items(orm, statement, words):
    assert words in advise(send(statement, orm=orm))


def test_eager_loading_is_suggested_only_if_no_probe_has_seen_that_there_is_no_orm():
    assert "select_related (Django)" in advise(send(SELECT, orm=""))
    seen = {"spanproof.db.connection": 1, "spanproof.loop.line": "app/views.py:19"}
    assert advise(send(LOOKUP, orm="") | seen) == GENERAL


@pytest.mark.parametrize(
    ("orm", "statement", "words"),
    [
        ("prisma", LOOKUP, "with include: { … }; or load all rows at once, with where: {"),
        ("drizzle", SELECT, "where(inArray(…, ids))"),
        ("kysely", DELETE, 'call deleteFrom(…) once, with where(…, "in", ids)'),
        ("knex", UPDATE, "call update(…) once, with whereIn(…, ids)"),
        ("typeorm", COUNT, "createQueryBuilder() and groupBy(…)"),
        ("sequelize", INSERT, "call bulkCreate(rows) after the loop"),
        ("prisma", SUM, "aggregate for all items in one query with GROUP BY"),
        ("other", INSERT, "insert all rows with one statement"),
        ("other", f"WITH d AS ({DELETE} RETURNING *) SELECT count(*) FROM d", "delete all rows"),
        ("other", f"WITH s AS ({SELECT}) {INSERT}", "insert all rows"),
        ("other", f"WITH s AS ({SELECT} FOR UPDATE) SELECT a FROM s WHERE c = ?", "load all rows"),
    ],
)
def test_an_orm_of_node_is_told_its_own_call_for_all_items(orm, statement, words):
    assert words in advise(send(statement, orm=orm), language="nodejs")


@pytest.mark.parametrize(
    ("orm", "statement", "is_warned"),
    [
        ("sequelize", UPDATE, True),
        ("typeorm", DELETE, True),
        ("sequelize", SELECT, False),
        ("knex", UPDATE, False),
    ],
)
def test_a_write_of_many_rows_may_skip_hooks_or_cascades(orm, statement, is_warned):
    assert ("this skips" in advise(send(statement, orm=orm), language="nodejs")) == is_warned


def test_the_orms_of_node_are_suggested_only_if_no_probe_has_seen_that_there_is_none():
    query = send(LOOKUP, orm="")
    assert "include (Prisma, Sequelize)" in advise(query, language="nodejs")
    assert advise(query | {"spanproof.db.connection": 1}, language="nodejs") == GENERAL


@pytest.mark.parametrize(
    ("orm", "statement", "words"),
    [
        ("knex", LOOKUP, "with whereIn(…, ids); in a resolver, let a DataLoader collect the ids"),
        ("", SELECT, "with IN (…); in a resolver, let a DataLoader collect the ids"),
        ("knex", INSERT, "call insert(rows) after the loop"),
    ],
)
def test_a_resolver_of_graphql_has_no_loop_and_needs_a_data_loader(orm, statement, words):
    queries = [send(statement, orm=orm) | {"spanproof.db.connection": 1}] * 12
    finding = find_loop(queries, language="nodejs", request={"graphql.operation.name": "Books"})
    assert finding.advice.endswith(words)


@pytest.mark.parametrize(
    ("kind", "attributes", "step", "ending"),
    [
        pytest.param(CLIENT, asks("api/users/{}"), 10, "at the same time", id="in turn"),
        pytest.param(CLIENT, asks("api/users/{}"), 0, "that accepts a list", id="at once"),
        pytest.param(INTERNAL, {}, 10, "if it waits, trace what it calls", id="no call"),
        pytest.param(CLIENT, {"db.system": "mysql"}, 10, "which statements repeat", id="no text"),
    ],
)
def test_without_a_statement_the_advice_fits_what_the_spans_show(kind, attributes, step, ending):
    world, web = Script(), host("web")
    entry = world.add(web, "GET /", SERVER, 0, 240)
    for nth in range(24):
        values = {key: str(value).format(nth) for key, value in attributes.items()}
        world.add(web, "loadUser", kind, nth * step, 10, entry, values)
    [finding] = find_loops_in(world)
    assert finding.advice.endswith(ending)


@pytest.mark.parametrize(
    ("statement", "orm", "n_values", "advice"),
    [
        (LOOKUP, "", 1, "run it once and pass the result on, or cache it"),
        (LOOKUP, "", 8, f"cache each result for the rest of the request, or {GENERAL}"),
        (LOOKUP, "", 9, GENERAL),
        (SELECT, "django", 5, "move the query out of the loop"),  # a cache would leave an N+1
    ],
)
def test_a_result_is_kept_if_a_third_of_the_queries_repeat_one(statement, orm, n_values, advice):
    assert advise_for_values(send(statement, orm=orm), n_values).startswith(advice)


def advise_for_values(query, n_values):
    hashes = (f"{nth % n_values}" for nth in range(12))
    return find_loop([query | {"spanproof.query.values_hash": value} for value in hashes]).advice


def test_a_cache_is_all_that_a_few_distinct_queries_of_an_orm_need():
    assert advise_for_values(send(SELECT), 4) == "cache each result for the rest of the request"


def test_a_loop_that_reads_and_writes_is_told_about_both():
    first, second = advise(send(LOOKUP), send(LOOKUP), send(UPDATE)).split("; then ")
    assert "in_bulk(ids)" in first
    assert "bulk_update()" in second
    assert "; then " not in advise(send(LOOKUP), send(UPDATE), send(UPDATE))


def test_advice_for_a_write_replaces_the_vague_one_for_a_read():
    assert advise(send(SELECT), send(SELECT), send(INSERT)) == advise(send(INSERT))
    same = send(SELECT) | {"spanproof.query.values_hash": "1"}
    assert advise(same, same, send(INSERT)).startswith("run it once")


def load_copy(relation, fix, statement="", orm="django", declaration="attribute"):
    """Return a lazy load for an object without an origin, such as one from a cache."""
    statement = statement or f"SELECT a FROM {relation.split('.')[1]} WHERE id = ?"
    facts = {"relation": relation, "fix": fix, "declaration": declaration}
    return send(statement, orm=orm) | {f"spanproof.orm.{key}": facts[key] for key in facts}


def test_a_lazy_load_without_an_origin_is_told_how_to_load_that_relation():
    author, tags = load_copy("Book.author", "one()"), load_copy("Book.tags", "two()")
    assert advise(author) == "Book.author is loaded lazily: add one() to the query for Book"
    assert advise(author, author, tags) == (
        "Book.author, Book.tags are loaded lazily: add one().two() to the query for Book"
    )


def test_no_eager_load_is_advised_where_the_origin_shows_that_it_may_not_help():
    locking = load(TAGS, methods="select_for_update") | {"spanproof.orm.fix": "one()"}
    assert advise(locking).startswith("no eager load is sure to help")
    assert advise(locking | {"db.query.text": COUNT}).startswith("count for all items")


def test_a_count_of_a_relation_needs_no_rows():
    assert advise(load_copy("Book.tags", "one()", COUNT)).startswith("count for all items")


def test_expired_objects_explain_the_lazy_loads_of_their_loop():
    author, book = load_copy("Book.author", "one()"), load_copy("Book.a", "expire_on_commit=False")
    assert advise(author, author, book).startswith("a commit has expired the objects")


@pytest.mark.parametrize(
    ("option", "declaration", "ending"),
    [
        ("selectinload", "backref", "; since Book.tags is a backref, call configure_mappers()"),
        ("joinedload", "", "; if Book.tags is a backref, call configure_mappers()"),
        ("selectinload", "attribute", ""),
        ("undefer", "", ""),
    ],
)
def test_an_option_that_may_name_a_backref_needs_configured_mappers(option, declaration, ending):
    fix = f"options({option}(Book.tags))"
    advice = advise(load_copy("Book.tags", fix, orm="sqlalchemy", declaration=declaration))
    assert advice.removesuffix(" before the query is built").endswith(f"query for Book{ending}")


def test_a_relation_that_the_advice_has_no_room_for_is_not_named_as_a_backref():
    named = [load_copy(f"Book.{name}", "options(selectinload(…))") for name in "abc"]
    fourth = load_copy("Book.d", "options(selectinload(…))", declaration="backref")
    assert "Book.d" not in advise(*named, fourth, *named)
