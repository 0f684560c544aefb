"""Advice for lazy loads that an eager load alone does not cure ("What is advised", fixes.md).

tests/probe/test_fixes.py applies such advice to real applications.
"""

import pytest
from msgspec.structs import replace
from tests.support.lazy_loads import (
    AUTHOR,
    BLURB,
    EXPIRED,
    PRIZES,
    REVIEWS,
    TAGS,
    VOTES,
    find_loop,
    load,
    loop,
    make_origin,
    relate,
    select,
)

OF_BOOK = 'Review.objects.filter(book=OuterRef("pk"))'
SOME_OF_BOOK = 'Review.objects.filter(book=OuterRef("pk"), …)'
COUNTED = f'Coalesce(Subquery({OF_BOOK}.values("book").annotate(n=Count("pk")).values("n")), 0)'


def ask(methods, *path, **origin_fields):
    """Return the finding of a request that calls these methods on a relation of each book."""
    origin = make_origin(**origin_fields)
    return find_loop(loop(load(*path, methods=methods, origin=origin), origin=origin))


@pytest.mark.parametrize(
    ("methods", "name", "value"),
    [
        ("count", "n_review", 'Count("review")'),
        ("all.count", "n_review", 'Count("review")'),
        ("filter.count", "n_review", 'Count("review", filter=Q(review__…))'),
        ("exists", "has_review", f"Exists({OF_BOOK})"),
        ("exclude.exists", "has_review", f"Exists({SOME_OF_BOOK})"),
        (
            "aggregate",
            "total_review",
            f'Subquery({OF_BOOK}.values("book").annotate(value=…).values("value"))',
        ),
    ],
)
def test_a_summary_of_a_collection_becomes_an_annotation(methods, name, value):
    finding, method = ask(methods, REVIEWS), methods.split(".")[-1]
    assert finding.advice == (
        f"add .annotate({name}={value}); then replace the {method}() at views.py:20 with {name}"
    )
    assert finding.evidence["fix"] == f"annotate({name}={value})"
    assert (finding.fix.edit, finding.fix.n_expected) == (None, 1)


@pytest.mark.parametrize(
    ("step", "traits", "value"),
    [
        pytest.param(REVIEWS, ("several_tables",), COUNTED, id="a filter's join"),
        pytest.param(replace(REVIEWS, has_own_manager=True), (), COUNTED, id="own manager"),
        pytest.param(
            replace(REVIEWS, back_name=""),
            ("several_tables",),
            'Count("review", distinct=True)',
            id="no way back for a subquery",
        ),
    ],
)
def test_a_count_that_a_join_would_falsify_is_a_subquery_or_distinct(step, traits, value):
    assert ask("count", step, traits=traits).evidence["fix"] == f"annotate(n_review={value})"


def test_the_counts_of_two_collections_must_not_multiply_each_other():
    reviews = load(REVIEWS, methods="count")
    advice = find_loop(loop(reviews, load(TAGS, methods="count"))).advice
    assert 'Count("review", distinct=True)' in advice
    assert 'Count("tags", distinct=True)' in advice
    assert "distinct" not in find_loop(loop(reviews, load(TAGS, methods="exists"))).advice


@pytest.mark.parametrize(
    ("methods", "ordering", "ending"),
    [
        ("count", ("-year", "title"), 'Count("review")).order_by("-year", "title")'),
        ("count", ("",), 'Count("review")).order_by(…)'),
        ("exists", ("title",), f"Exists({OF_BOOK}))"),
    ],
)
def test_the_order_that_count_drops_is_restored(methods, ordering, ending):
    assert ask(methods, REVIEWS, ordering=ordering).evidence["fix"].endswith(ending)


def test_a_summary_below_a_key_is_annotated_in_a_prefetch_that_replaces_the_join():
    finding = find_loop(loop(load(AUTHOR), load(AUTHOR, PRIZES, methods="count")))
    query = 'Author.objects.annotate(n_prizes=Count("prizes"))'
    assert finding.advice == (
        f'add .prefetch_related(Prefetch("author", {query})), as the only eager load of author; '
        "then replace the count() at views.py:20 with n_prizes"
    )
    assert (finding.fix.edit, finding.fix.n_expected) == (None, 2)


@pytest.mark.parametrize(("methods", "drops_order"), [("count", True), ("exists", False)])
def test_a_count_below_a_collection_drops_that_collection_s_order(methods, drops_order):
    finding = find_loop(loop(load(REVIEWS), load(REVIEWS, VOTES, methods=methods)))
    assert 'Prefetch("review_set", Review.objects.annotate(' in finding.advice
    assert ("order_by(), if Review has a default order" in finding.advice) == drops_order
    assert finding.fix.n_expected == 2


@pytest.mark.parametrize(
    ("methods", "query"),
    [
        ("filter", ".filter(…)"),
        ("get", ".filter(…)"),
        ("first", ".all()"),
        ("latest", ".order_by(…)"),
        ("filter.filter.order_by.__getitem__", ".filter(…).order_by(…)"),
        ("filter.values", ".filter(…)"),
        ("distinct.count", ".distinct(…)"),
    ],
)
def test_a_part_of_a_collection_is_prefetched_into_a_list(methods, query):
    finding = ask(methods, TAGS)
    assert finding.advice == (
        f'add .prefetch_related(Prefetch("tags", Tag.objects{query}, to_attr="chosen_tags")); '
        "then replace the query at views.py:20 with the list chosen_tags"
    )
    assert (finding.fix.edit, finding.fix.n_expected) == (None, 2)


@pytest.mark.parametrize("methods", ["exists", "aggregate"])
def test_a_collection_without_a_way_back_allows_no_subquery(methods):
    assert 'to_attr="chosen_tags"' in ask(methods, replace(TAGS, back_name="")).advice


@pytest.mark.parametrize(
    ("methods", "culprit"),
    [("values", "values()"), ("all.values_list", "values_list()"), ("all", "a second all()")],
)
def test_values_must_be_read_from_the_prefetched_objects(methods, culprit):
    finding = ask(methods, TAGS)
    assert finding.advice == (
        'add .prefetch_related("tags"); then use tags.all() at views.py:20, '
        f"since {culprit} ignores a prefetch"
    )
    assert (finding.fix.edit, finding.fix.n_expected) == (None, 2)


def test_a_deferred_column_is_selected_with_its_object():
    finding = ask("", BLURB)
    assert finding.message.endswith("12 load a deferred column of Book")
    assert finding.advice == 'add "blurb" to only(), or remove it from defer()'
    assert (finding.fix.edit, finding.fix.n_expected) == (None, 1)
    assert ask("", BLURB, orm="sqlalchemy").evidence["fix"] == "options(undefer(Book.blurb))"


def test_a_deferred_column_of_a_related_object_is_named_by_its_path():
    path = AUTHOR, relate("Author", "bio", "column", "Author")
    assert '"author__bio" to only()' in ask("", *path).advice
    code = "options(defaultload(Book.author).undefer(Author.bio))"
    assert ask("", *path, orm="sqlalchemy").evidence["fix"] == code


def test_expired_objects_need_another_commit_or_session():
    finding = ask("", EXPIRED, orm="sqlalchemy")
    assert finding.message.endswith("12 load expired objects of Book again")
    assert finding.advice.startswith("a commit has expired the objects")
    assert (finding.fix.edit, finding.evidence["fix"]) == (None, "expire_on_commit=False")


@pytest.mark.parametrize("methods", ["count", "exists"])
def test_a_collection_that_is_prefetched_needs_no_annotation(methods):
    finding = find_loop(loop(load(TAGS), load(TAGS, methods=methods, line=21, table="book_tags")))
    assert finding.advice == 'add .prefetch_related("tags") to that query'
    assert finding.fix.summary.endswith("expect 2 queries")


def test_the_diff_is_the_first_of_several_steps_and_each_has_its_prediction():
    finding = find_loop(loop(load(TAGS), load(TAGS, methods="filter.count", line=21)))
    assert finding.advice.startswith(
        'add .prefetch_related("tags") to that query; then add .annotate(n_tags='
    )
    assert [call.method for call in finding.fix.edit.calls] == ["prefetch_related"]
    assert finding.evidence["fix"] == 'prefetch_related("tags")'
    assert finding.fix.n_expected == 14
    assert finding.fix.summary.endswith("after the first step below, and 2 after the last")


def test_lines_that_ask_the_same_share_one_annotation():
    finding = find_loop(loop(*(load(TAGS, methods="count", line=line) for line in (20, 21))))
    assert finding.advice == (
        'add .annotate(n_tags=Count("tags")); '
        "then replace the count() at views.py:20 and views.py:21 with n_tags"
    )
    assert finding.evidence["lazy_loads"] == {"tags.count()": 24}


def test_lines_whose_filters_may_differ_get_a_list_each():
    finding = find_loop(loop(*(load(TAGS, methods="filter", line=line) for line in (20, 21))))
    assert "the query at views.py:20 with the list chosen_tags_1" in finding.advice
    assert "the query at views.py:21 with the list chosen_tags_2" in finding.advice
    assert finding.fix.n_expected == 3


def test_without_a_line_the_advice_points_to_the_loop():
    finding = find_loop(loop(load(TAGS, methods="count", line=0)))
    assert finding.advice.endswith("replace the count() in the loop with n_tags")


def test_a_slice_is_named_as_it_is_written():
    assert ask("order_by.__getitem__", TAGS).evidence["lazy_loads"] == {"tags.order_by()[…]": 12}


@pytest.mark.parametrize(
    ("queries", "has_fix"),
    [
        pytest.param([load(TAGS, methods="select_for_update")] * 12, False, id="locks"),
        pytest.param([load(TAGS, methods="popular.count")] * 12, False, id="own method"),
        pytest.param([load(TAGS, methods="filter", n_rows=1)] * 12, False, id="one book"),
        pytest.param([load(REVIEWS, VOTES, methods="count", n_rows=1)] * 12, True, id="reviews"),
        pytest.param(
            [load(TAGS, methods="filter", run=run) for run in range(12)], False, id="once a run"
        ),
    ],
)
def test_there_is_no_fix_unless_a_change_of_the_origin_is_sure_to_help(queries, has_fix):
    finding = find_loop([select(), *queries])
    assert (finding.fix is not None) == has_fix
    assert finding.advice.startswith("no eager load is sure to help") != has_fix
