"""Which of the lines that build a query gets the eager load ("Where the fix goes", fixes.md)."""

import pytest
from tests.support.lazy_loads import make_origin, make_site

from spanproof.topics.requests.n_plus_one.places import choose_place

INSTALLED = {"path": "site-packages/shelf/lists.py", "is_installed": True}


def choose(*sites, orm="django"):
    """Return the line of the fix, and the position of its edit, which is "" without a diff."""
    place = choose_place(make_origin(*sites, orm=orm))
    return place.site.line, place.position


def unnamed(method, line, kind="call", **fields):
    """Return a site whose statement does not name the model, such as `books.order_by(…)`."""
    return make_site(method, line, kind, is_for_model=False, **fields)


@pytest.mark.parametrize(
    ("orm", "method", "position"),
    [
        ("django", "filter", "after"),
        ("django", "get", "before"),
        ("django", "published", "before"),  # the program's own method may return anything
        ("django", "get_or_create", ""),
        ("django", "__getitem__", ""),
        ("sqlalchemy", "select", "after"),
        ("sqlalchemy", "all", "before"),
        ("sqlalchemy", "one_or_none", "before"),
        ("sqlalchemy", "published", ""),
    ],
)
def test_the_load_follows_a_call_that_builds_and_precedes_one_that_runs(orm, method, position):
    assert choose(make_site(method), orm=orm) == (10, position)


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        pytest.param(unnamed("order_by", 11), (11, "after"), id="always runs"),
        pytest.param(unnamed("order_by", 11, is_optional=True), (10, "after"), id="branch"),
        pytest.param(unnamed("first", 11), (10, "after"), id="only runs the query"),
        pytest.param(make_site("filter", 11, is_given=True), (10, "after"), id="got the query"),
        pytest.param(unnamed("order_by", 11, function="page"), (10, "after"), id="any model"),
        pytest.param(unnamed("order_by", 11, path="app/b.py"), (10, "after"), id="namesake"),
        pytest.param(make_site("filter", 11, function="b"), (11, "after"), id="this model"),
        pytest.param(make_site("get", 11, function="b"), (11, "before"), id="runs it elsewhere"),
        pytest.param(make_site("filter", 11, **INSTALLED), (10, "after"), id="in a library"),
    ],
)
def test_the_fix_is_on_the_last_line_that_always_runs_and_serves_only_this_model(later, expected):
    assert choose(make_site("filter"), later) == expected


def test_the_fix_precedes_a_union_in_django():
    assert choose(make_site(), make_site("union", 11), make_site("order_by", 12)) == (10, "after")


@pytest.mark.parametrize(
    ("helper", "method", "kind", "expected"),
    [
        pytest.param("list_books", "filter", "result", (20, "after"), id="returns the query"),
        pytest.param("list_books", "filter", "caller", (10, "after"), id="returns anything"),
        pytest.param("list_books", "get", "result", (10, "before"), id="returns an object"),
        pytest.param("Shelf.books", "filter", "result", (10, "after"), id="may be overridden"),
        pytest.param("get_queryset", "filter", "result", (10, "after"), id="get_queryset"),
    ],
)
def test_the_fix_is_at_the_caller_of_a_function_that_just_returns_the_query(
    helper, method, kind, expected
):
    assert choose(make_site(method, function=helper), unnamed("list_books", 20, kind)) == expected


@pytest.mark.parametrize("name", ["filter", "list_books"])
def test_a_caller_that_may_get_anything_has_no_edit_whatever_it_calls(name):
    assert choose(make_site(function=name), make_site(name, 20, "caller")) == (10, "after")


@pytest.mark.parametrize(("is_only_query", "line"), [(True, 20), (False, 10)])
def test_a_caller_knows_the_model_if_its_helper_has_only_one_query(is_only_query, line):
    helper = make_site(function="list_books", is_only_query=is_only_query)
    assert choose(helper, unnamed("order_by", 20)) == (line, "after")


@pytest.mark.parametrize(
    ("kind", "fields", "position"),
    [
        ("view", {}, "view"),
        ("admin", {}, "admin"),
        ("view", {"is_for_model": False}, ""),  # a base class
        ("admin", {"function": ""}, ""),  # the model is registered without a class
        ("form", {}, ""),
        ("filter", {}, ""),
    ],
)
def test_if_a_library_builds_the_query_the_place_is_the_user_s_class(kind, fields, position):
    owner = make_site("", 30, kind, **{"function": "BookList"} | fields)
    assert choose(owner, make_site("filter", **INSTALLED)) == (30, position)


@pytest.mark.parametrize(("is_for_model", "expected"), [(True, (32, "after")), (False, (30, ""))])
def test_a_method_of_a_view_has_the_edit_if_the_view_serves_one_model(is_for_model, expected):
    view = make_site("", 30, "view", function="BookList", is_for_model=is_for_model)
    assert choose(view, unnamed("filter", 32, function="BookList.get_queryset")) == expected


def test_a_helper_for_any_model_is_named_beside_the_caller_that_chooses_the_model():
    helper, caller = unnamed("all", 3, function="list_all"), make_site("list_all", 20, "caller")
    place = choose_place(make_origin(helper, caller))
    assert (place.site, place.position, place.helper) == (caller, "", helper)
    place = choose_place(make_origin(helper))
    assert (place.site, place.position, place.helper) == (helper, "", None)


def test_a_query_of_a_library_has_a_place_only_where_that_names_the_model():
    assert choose(make_site(**INSTALLED)) == (10, "after")
    assert choose_place(make_origin(unnamed("all", 10, **INSTALLED))) is None
    assert choose_place(make_origin(make_site(path=""))) is None


def test_an_origin_keeps_its_name_in_another_checkout_and_after_its_edit():
    def name(site):
        return choose_place(make_origin(site)).name

    assert name(make_site()) == name(make_site("select_related", 14, path=r"C:\b\views.py"))
    assert name(make_site()) != name(make_site(target="drafts"))
    view = make_site("", 30, "view", function="BookList")
    assert name(view) == name(make_site(function="BookList.get_queryset"))
