"""The eager load that an origin gets, the queries to expect, and when it has no diff (fixes.md)."""

import pytest
from msgspec.structs import replace
from tests.support.lazy_loads import (
    AUTHOR,
    BLURB,
    BOOKS,
    COUNTRY,
    CRITIC,
    EDITOR,
    EXPIRED,
    PRIZES,
    REVIEWS,
    TAGS,
    VOTES,
    find_loop,
    find_loops,
    load,
    loop,
    make_origin,
    make_site,
    relate,
    select,
    send,
)

IN_SQLALCHEMY = make_origin(orm="sqlalchemy")
JOIN, PREFETCH = '.select_related("author")', '.prefetch_related("author")'
COMMIT = {"db.operation.name": "COMMIT", "spanproof.orm.name": "django"}


def read(*paths, origin=BOOKS):
    """Return the finding of a request that reads these paths for each object of the origin."""
    return find_loop(loop(*(load(*path, origin=origin) for path in paths), origin=origin))


def write_edit(finding):
    return "".join(map(str, finding.fix.edit.calls))


def has_detail(finding, words):
    return any(words in detail for detail in finding.details)


def test_the_finding_names_the_origin_s_line_and_each_line_that_loads():
    queries = load(AUTHOR, line=19), load(EDITOR, line=19), load(AUTHOR, COUNTRY, line=35)
    finding = find_loop(loop(*queries))
    assert finding.message == "GET /1: 37 queries, of which 36 load a relation of Book"
    assert str(finding.fix) == (
        "fix at app/views.py:10, where the Book objects are selected; expect 1 query"
    )
    assert finding.advice == 'add .select_related("author__country", "editor") to that query'
    assert [(str(frame.place), frame.label) for frame in finding.frames] == [
        ("app/views.py:19", "12 queries for Book.author, 12 queries for Book.editor"),
        ("app/views.py:35", "12 queries for Book.author.country"),
    ]
    assert finding.evidence["queries"] == 37
    assert finding.evidence["lazy_loads"] == {"author": 12, "author.country": 12, "editor": 12}
    assert finding.evidence["fix"] == 'select_related("author__country", "editor")'
    assert {series.evidence["fix"] for series in finding.series} == {finding.evidence["fix"]}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("paths", "code", "n_expected"),
    [
        ([[AUTHOR]], JOIN, 1),
        ([[replace(AUTHOR, kind="one")]], PREFETCH, 2),  # its key has no constraint
        ([[TAGS]], '.prefetch_related("tags")', 2),
        ([[REVIEWS], [REVIEWS, CRITIC]], '.prefetch_related("review_set__critic")', 3),
        ([[AUTHOR], [AUTHOR, PRIZES]], f'{JOIN}.prefetch_related("author__prizes")', 2),
        ([[replace(AUTHOR, is_eager=True), COUNTRY]], '.select_related("author__country")', 1),
        ([[replace(REVIEWS, is_eager=True), CRITIC]], '.prefetch_related("review_set__critic")', 2),
        ([[replace(AUTHOR, is_eager=True), PRIZES]], '.prefetch_related("author__prizes")', 2),
        ([[replace(AUTHOR, query_name="writer")]], '.select_related("writer")', 1),
    ],
)
def test_django_joins_keys_and_prefetches_all_else_with_one_query_each(paths, code, n_expected):
    finding = read(*paths)
    assert (write_edit(finding), finding.fix.n_expected) == (code, n_expected)


def test_a_generic_key_keeps_one_query_for_each_table():
    subject = relate("Book", "subject", "generic", "")
    finding = find_loop(loop(load(subject, table="person"), load(subject, table="place")))
    assert (write_edit(finding), finding.fix.n_expected) == ('.prefetch_related("subject")', 3)


@pytest.mark.integration
@pytest.mark.parametrize(
    "origin",
    [
        *(
            pytest.param(make_origin(traits=(trait,)), id=trait)
            for trait in ("all_joins", "combined", "deferring", "locking", "unordered_page")
        ),
        pytest.param(make_origin(make_site("extra")), id="raw SQL"),
        pytest.param(make_origin(make_site(nearby=("only",))), id="only() in another branch"),
    ],
)
def test_where_a_join_could_fail_or_change_the_result_a_key_is_prefetched(origin):
    finding = read([AUTHOR], origin=origin)
    assert (write_edit(finding), finding.fix.n_expected) == (PREFETCH, 2)


@pytest.mark.parametrize(
    ("kind", "step", "code"),
    [
        ("admin", AUTHOR, '.select_related("author", "shelf__room")'),
        ("admin", TAGS, '.prefetch_related("tags")'),
        ("view", AUTHOR, JOIN),
    ],
)
def test_a_join_in_an_admin_repeats_those_that_the_admin_would_then_leave_out(kind, step, code):
    origin = make_origin(make_site("", 30, kind, function="Books"), joins=("shelf__room",))
    finding = read([step], origin=origin)
    assert (write_edit(finding), finding.fix.edit.name) == (code, "Books")


def test_sqlalchemy_loads_each_lazy_step_from_the_selected_class_on():
    finding = read([AUTHOR], [AUTHOR, COUNTRY], [TAGS], origin=IN_SQLALCHEMY)
    options = "selectinload(Book.author).selectinload(Author.country), selectinload(Book.tags)"
    assert write_edit(finding) == f".options({options})"
    assert finding.fix.edit.imports == (
        ("app.models", "Author"),
        ("app.models", "Book"),
        ("sqlalchemy.orm", "selectinload"),
    )


def test_sqlalchemy_leaves_an_eager_step_as_it_is():
    finding = read([replace(AUTHOR, is_eager=True), PRIZES], origin=IN_SQLALCHEMY)
    assert write_edit(finding) == ".options(defaultload(Book.author).selectinload(Author.prizes))"
    assert ("sqlalchemy.orm", "defaultload") in finding.fix.edit.imports
    assert finding.fix.n_expected == 2


@pytest.mark.parametrize(("n_loads", "is_covered"), [(1, False), (2, True)])
@pytest.mark.parametrize("step", [EDITOR, TAGS], ids=["key", "collection"])
def test_the_edit_covers_every_relation_that_is_loaded_twice(step, n_loads, is_covered):
    finding = find_loop(loop(load(AUTHOR)) + [load(step)] * n_loads)
    assert (step.name in write_edit(finding)) == is_covered


def test_a_step_that_is_loaded_once_is_saved_with_what_lies_below_it():
    finding = find_loop([select(), load(AUTHOR)] + [load(AUTHOR, COUNTRY)] * 12)
    assert finding.fix.n_expected == 1


@pytest.mark.parametrize(
    ("step", "traits", "n_per_run", "n_expected"),
    [
        (AUTHOR, (), 1, 12),
        (AUTHOR, ("locking",), 1, None),
        (TAGS, (), 1, None),
        (TAGS, (), 2, 24),
    ],
)
def test_an_origin_in_a_loop_gets_a_prefetch_only_if_that_saves_queries(
    step, traits, n_per_run, n_expected
):
    origin, queries = make_origin(traits=traits), []
    for run in range(1, 13):
        queries += [select(origin), *[load(step, origin=origin, run=run)] * n_per_run]
    fixes = [finding.fix.n_expected for finding in find_loops(queries) if finding.fix]
    assert fixes == ([n_expected] if n_expected else [])


def test_two_queries_of_one_statement_are_two_origins():
    first, second = (make_origin(make_site(end=(10, byte))) for byte in (30, 60))
    found = find_loops(loop(load(AUTHOR, origin=first), load(TAGS, origin=second)))
    assert sorted((finding.fix.edit.end, write_edit(finding)) for finding in found) == [
        ((10, 30), JOIN),
        ((10, 60), '.prefetch_related("tags")'),
    ]


def test_the_edit_names_the_manager_only_where_the_query_begins():
    edit = read([AUTHOR], origin=make_origin(manager="objects")).fix.edit
    assert (edit.position, edit.name, edit.manager) == ("after", "all", "Book.objects")
    longer = make_origin(make_site(), make_site("order_by", 11), manager="objects")
    edit = read([AUTHOR], origin=longer).fix.edit
    assert (edit.position, edit.name, edit.manager) == ("after", "order_by", "")


def test_one_fix_serves_all_routes_and_predicts_for_the_worst_request():
    tags = [load(TAGS)] * 20
    finding = find_loop(loop(load(AUTHOR)), [select(), send("SELECT * FROM shelf"), *tags])
    assert write_edit(finding) == f'{JOIN}.prefetch_related("tags")'
    assert finding.message.startswith("GET /2: 22 queries")
    assert finding.fix.n_expected == 3
    assert "The same fix serves GET /1." in finding.details
    assert not has_detail(finding, "Other routes")
    assert has_detail(finding, "take 16 ms per request")


@pytest.mark.parametrize("origin", [BOOKS, IN_SQLALCHEMY], ids=["django", "sqlalchemy"])
def test_other_routes_that_use_the_line_are_named(origin):
    looping = loop(load(AUTHOR, origin=origin), origin=origin)
    finding = find_loop(looping, [select(origin)])
    assert finding.advice.endswith("; other routes use that line, and would load more too: GET /2")
    assert has_detail(finding, "FastAPI") == (origin is IN_SQLALCHEMY)
    alone = find_loop(looping, [select(make_origin(make_site(line=50)))])
    assert alone.details == ("author ×12 at views.py:20", "These queries take 12 ms.")


@pytest.mark.parametrize(
    ("step", "n_rows", "is_warned"),
    [(TAGS, 120, True), (TAGS, 119, False), (AUTHOR, 120, False)],  # a key may be null
)
def test_a_loop_that_uses_a_tenth_of_the_rows_should_narrow_the_query(step, n_rows, is_warned):
    advice = find_loop(loop(load(step, n_rows=n_rows))).advice
    assert ("narrow the query first" in advice) == is_warned


def update(table):
    return send(f"UPDATE {table} SET n = ?", 15)


AUTHORS = [load(AUTHOR)] * 6


@pytest.mark.integration
@pytest.mark.parametrize(
    ("queries", "is_safe"),
    [
        pytest.param([select(), *AUTHORS, update("log"), *AUTHORS], False, id="write in the loop"),
        pytest.param([select(), *AUTHORS, COMMIT, *AUTHORS], False, id="commit in the loop"),
        pytest.param([select(), update("author"), *AUTHORS * 2], False, id="loaded table"),
        pytest.param([select(), update("log"), *AUTHORS * 2], True, id="another table"),
        pytest.param([select(), COMMIT, *AUTHORS * 2], True, id="commit before the loop"),
        pytest.param([update("author"), select(), *AUTHORS * 2], True, id="before the origin"),
        pytest.param([select(), *AUTHORS * 2, update("author"), COMMIT], True, id="after the loop"),
    ],
)
def test_there_is_no_diff_if_rows_that_are_loaded_early_could_go_stale(queries, is_safe):
    finding = find_loop(queries)
    assert (finding.fix.edit is not None) == is_safe
    assert finding.advice.startswith(f"add {JOIN} to that query")
    assert ("the request writes meanwhile" not in finding.advice) == is_safe


def test_a_write_in_the_loop_of_any_request_prevents_the_diff():
    writing = [select(), *AUTHORS, update("log"), *AUTHORS]
    assert find_loop([select(), *AUTHORS * 3], writing).fix.edit is None
    assert find_loop(writing, [select(), *AUTHORS * 3]).fix.edit is None


def test_there_is_no_diff_if_a_commit_has_expired_the_objects():
    finding = read([AUTHOR], [EXPIRED], origin=IN_SQLALCHEMY)
    assert finding.fix.edit is None
    assert "goes stale" in finding.advice


@pytest.mark.parametrize(
    ("other", "obstacle"),
    [
        ([select(), update("author"), load(AUTHOR)], "reads these relations after a write"),
        ([select(), load(AUTHOR), update("author")], ""),
        ([select(), update("log"), load(AUTHOR)], ""),
        ([select(), update("editor"), load(EDITOR)], ""),
        ([select(traits="prefetch:author")], "no Prefetch of these relations"),
        ([select(traits="prefetch:tags")], ""),
        ([select(traits="deferring")], "not for the requests that use only() or defer()"),
        ([select(make_origin(model="Film"))], "but only where it selects Book"),
        ([select(make_origin(make_site(line=50), model="Film"))], ""),
    ],
)
def test_there_is_no_diff_if_it_could_break_another_request_at_that_line(other, obstacle):
    finding = find_loop(loop(load(AUTHOR)), other)
    assert (finding.fix.edit is None) == bool(obstacle)
    assert obstacle in finding.advice


@pytest.mark.parametrize(
    ("origin", "step", "obstacle"),
    [
        (make_origin(traits=("streamed",)), TAGS, "give iterator() a chunk_size"),
        (make_origin(make_site(nearby=("aiterator",))), TAGS, "give iterator() a chunk_size"),
        (make_origin(traits=("streamed",)), AUTHOR, ""),
        (
            make_origin(make_site("select", nearby=("lazyload",)), orm="sqlalchemy"),
            AUTHOR,
            "in place of any lazyload()",
        ),
    ],
)
def test_there_is_no_diff_if_another_call_must_change_too(origin, step, obstacle):
    finding = read([step], origin=origin)
    assert (finding.fix.edit is None) == bool(obstacle)
    assert obstacle in finding.advice


HELPER = make_site(line=3, path="app/tools.py", function="list_all", is_for_model=False)


@pytest.mark.parametrize(
    ("sites", "advice", "has_diff"),
    [
        (
            [make_site("", 30, "view", function="BookList")],
            f"add {JOIN} in the get_queryset() of BookList",
            True,
        ),
        (
            [make_site("", 30, "admin", function="BookAdmin")],
            f"add {JOIN} in the get_queryset() of BookAdmin",
            True,
        ),
        (
            [make_site("", 30, "view", function="Base", is_for_model=False)],
            f"add {JOIN} in the get_queryset() of Base",
            False,
        ),
        (
            [make_site("", 30, "admin", function="")],
            f"give Book a ModelAdmin of its own, whose get_queryset() adds {JOIN}",
            False,
        ),
        (
            [make_site("", 30, "form", target="book")],
            f'set self.fields["book"].queryset = self.fields["book"].queryset{JOIN}',
            False,
        ),
        (
            [make_site("", 30, "filter", target="book")],
            f'"book" a RelatedFieldListFilter whose field_choices() reads Book.objects{JOIN}',
            False,
        ),
        (
            [HELPER, make_site("list_all", 30, "caller")],
            f"here, and add {JOIN}; list_all (tools.py:3) may serve other models too",
            False,
        ),
        ([HELPER], f"add {JOIN} to that query, where it selects Book", False),
    ],
    ids=["view", "admin", "base class", "no admin", "form", "filter", "caller", "helper"],
)
def test_the_advice_fits_what_builds_the_query(sites, advice, has_diff):
    finding = read([AUTHOR], origin=make_origin(*sites))
    assert finding.advice.endswith(advice)
    assert (finding.fix.edit is not None) == has_diff


def test_a_helper_that_does_serve_other_models_has_that_warning_once():
    books, films = make_origin(HELPER), make_origin(HELPER, model="Film")
    finding = find_loop(loop(load(AUTHOR, origin=books), origin=books), [select(films)])
    assert finding.advice.count("where it selects Book") == 1


@pytest.mark.integration
@pytest.mark.parametrize(
    ("site", "traits", "step", "n_rows", "is_offered"),
    [
        pytest.param(HELPER, ("fetch_modes",), AUTHOR, 12, True, id="key"),
        pytest.param(make_site(), ("fetch_modes",), BLURB, 12, True, id="column"),
        pytest.param(HELPER, (), AUTHOR, 12, False, id="older Django"),
        pytest.param(make_site(), ("fetch_modes",), AUTHOR, 12, False, id="diff"),
        pytest.param(HELPER, ("fetch_modes",), TAGS, 12, False, id="collection"),
        pytest.param(HELPER, ("fetch_modes",), AUTHOR, 1, False, id="no peers"),
        pytest.param(HELPER, ("fetch_modes", "streamed"), AUTHOR, 12, False, id="iterator"),
    ],
)
def test_a_finding_without_a_diff_mentions_the_fetch_mode_where_it_works(
    site, traits, step, n_rows, is_offered
):
    origin = make_origin(site, traits=traits)
    finding = find_loop(loop(load(step, origin=origin, n_rows=n_rows), origin=origin))
    assert has_detail(finding, "FETCH_PEERS") == is_offered


BACKREF = replace(TAGS, declaration="backref")


@pytest.mark.parametrize(
    ("method", "step", "first_step"),
    [
        ("select", BACKREF, "since Book.tags is a backref, call configure_mappers()"),
        ("get", BACKREF, "since Book.tags is a backref, call configure_mappers()"),
        ("select", replace(TAGS, declaration=""), "if Book.tags is a backref, call configure_"),
        ("select", TAGS, ""),
        ("query", BACKREF, ""),
        ("__get__", BACKREF, ""),
    ],
)
def test_the_diff_configures_the_mappers_if_a_backref_may_not_exist_yet(method, step, first_step):
    finding = read([step], origin=make_origin(make_site(method), orm="sqlalchemy"))
    edit = finding.fix.edit
    assert finding.advice.startswith(first_step or "add .options(")
    assert edit.setup == ("configure_mappers()" if first_step else "")
    assert (("sqlalchemy.orm", "configure_mappers") in edit.imports) == bool(first_step)


@pytest.mark.parametrize(
    "origin",
    [
        make_origin(make_site("select", function="<module>"), orm="sqlalchemy"),
        make_origin(make_site("select"), orm="sqlalchemy", traits=("prebuilt",)),
        make_origin(make_site("query"), orm="sqlalchemy", traits=("prebuilt",)),
    ],
)
def test_a_query_that_is_begun_outside_a_request_cannot_name_a_backref(origin):
    finding = read([BACKREF], origin=origin)
    assert finding.fix.edit is None
    assert "build the query in the request" in finding.advice
    assert read([TAGS], origin=origin).fix.edit


@pytest.mark.parametrize(
    ("origin", "step"), [(BOOKS, TAGS), (IN_SQLALCHEMY, BLURB), (IN_SQLALCHEMY, EXPIRED)]
)
def test_only_a_relationship_of_sqlalchemy_can_be_a_backref(origin, step):
    assert "backref" not in read([replace(step, declaration="")], origin=origin).advice


@pytest.mark.parametrize(
    "query",
    [
        pytest.param(load(AUTHOR) | {"spanproof.orm.origin": "{"}, id="damaged origin"),
        pytest.param(load(AUTHOR) | {"spanproof.orm.load": "{"}, id="damaged load"),
        pytest.param(load(AUTHOR, origin=make_origin(make_site(path=""))), id="a library's query"),
    ],
)
def test_without_a_line_to_edit_the_finding_is_at_the_line_that_loads(query):
    finding = find_loop([query] * 12)
    assert (finding.fix, finding.source.line) == (None, 20)


@pytest.mark.parametrize(
    ("is_called", "n_reviews", "has_edit"), [(True, 3, False), (True, 4, True), (False, 3, True)]
)
def test_a_helper_gets_no_prefetches_that_cost_as_much_as_they_save(is_called, n_reviews, has_edit):
    """Two prefetches save 2 or 3 queries. The loads of another origin make the series long."""
    caller = make_site("find_book", 30, "caller", function="show", is_for_model=False)
    origin = make_origin(make_site("get", function="find_book"), *[caller] * is_called)
    votes = [load(REVIEWS, VOTES, origin=origin, n_rows=1)] * n_reviews
    other = make_origin(make_site(line=50, function="other"))
    queries = [
        load(REVIEWS, origin=origin, n_rows=1),
        *votes,
        *[load(REVIEWS, VOTES, origin=other)] * 12,
    ]
    (finding,) = (one for one in find_loops(queries) if one.fix.place.line == 10)
    assert bool(finding.fix.edit) == has_edit
    assert ("other callers" in finding.advice) != has_edit
