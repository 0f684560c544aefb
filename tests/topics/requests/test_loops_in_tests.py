"""What counts as an N+1 during a test, whose fixtures have only a few rows (pytest.md)."""

import pytest
from tests.support.lazy_loads import (
    AUTHOR,
    BLURB,
    EXPIRED,
    REVIEWS,
    TAGS,
    VOTES,
    find_loops,
    load,
    make_origin,
    make_site,
    select,
    send,
)

IN_TEST = {"test.case.name": "test_books"}
USER = "SELECT name FROM person WHERE id = ?"


def for_objects(*queries):
    """Return these lazy loads, each for another object."""
    return [query | {"spanproof.orm.owner": number} for number, query in enumerate(queries, 1)]


def find_in_test(queries, n_rows_min=None):
    limits = {} if n_rows_min is None else {"n_plus_one_in_tests": n_rows_min}
    return find_loops([select(), *queries], request=IN_TEST, **limits)


def has_loop(queries, n_rows_min=None):
    return bool(find_in_test(queries, n_rows_min))


@pytest.mark.parametrize(
    ("n_per_line", "is_in_loop", "is_found"),
    [(3, False, True), (2, False, False), (2, True, True), (1, True, False)],
)
def test_a_call_counts_if_its_line_repeats_it_three_times_or_twice_in_a_loop(
    n_per_line, is_in_loop, is_found
):
    loop = {"spanproof.loop.line": "app/views.py:19"} if is_in_loop else {}
    queries = [send(USER, 20 + nth // n_per_line) | loop for nth in range(12)]
    assert has_loop(queries, n_rows_min=0) == is_found


@pytest.mark.parametrize(("n_at_one_line", "is_found"), [(5, True), (4, False)])
def test_five_calls_must_remain(n_at_one_line, is_found):
    queries = [send(USER)] * n_at_one_line + [send(USER, line) for line in range(30, 38)]
    assert has_loop(queries) == is_found


def test_a_request_outside_the_tests_of_a_recording_has_the_usual_rule():
    in_test = [send("SELECT a FROM b") | {"test.case.name": "test_other"}]
    assert find_loops([send(USER, line) for line in range(20, 32)], in_test)
    assert not find_loops(for_objects(load(AUTHOR), load(AUTHOR)), in_test)


def test_eager_loads_of_different_relations_are_no_repetitions():
    assert not has_loop([send(USER) | {"spanproof.orm.eager_path": f"r{nth}"} for nth in range(12)])


@pytest.mark.parametrize(
    ("n_loads", "n_rows_min", "is_found"),
    [(2, 2, True), (1, 2, False), (2, 3, False), (3, 3, True), (4, 0, False), (12, 0, True)],
)
def test_the_threshold_says_for_how_many_rows_a_relation_is_loaded(n_loads, n_rows_min, is_found):
    assert has_loop(for_objects(*[load(AUTHOR)] * n_loads), n_rows_min=n_rows_min) == is_found


def test_a_loop_over_a_large_fixture_is_counted_once():
    [finding] = find_in_test(for_objects(*[load(AUTHOR)] * 12))
    assert (finding.evidence["calls"], finding.evidence["all_calls"]) == (12, 12)


@pytest.mark.parametrize(
    ("n_loads", "n_rows_min", "is_new"), [(2, None, True), (12, None, False), (2, 2, False)]
)
def test_a_loop_is_new_if_it_needs_the_default_for_small_fixtures(n_loads, n_rows_min, is_new):
    [finding] = find_in_test(for_objects(*[load(AUTHOR)] * n_loads), n_rows_min)
    assert (finding.impact.revision == 6) == is_new


OF_LIBRARY = make_origin(make_site(is_installed=True, is_for_model=False))


@pytest.mark.parametrize(
    ("queries", "is_found"),
    [
        pytest.param([load(BLURB)] * 2, True, id="deferred column"),
        pytest.param([load(TAGS, methods="count")] * 2, True, id="count"),
        pytest.param([load(REVIEWS, VOTES, n_rows=1)] * 2, True, id="collection of one row"),
        pytest.param([load(AUTHOR, n_rows=0)] * 2, True, id="rows not counted"),
        pytest.param([load(AUTHOR, n_rows=1)] * 2, False, id="fixture of one row"),
        pytest.param([load(AUTHOR), load(AUTHOR, line=21)], False, id="two lines"),
        pytest.param([load(AUTHOR), load(AUTHOR, run=2)], False, id="two queries"),
        pytest.param([load(EXPIRED)] * 2, False, id="expired"),
        pytest.param([load(TAGS, methods="popular")] * 2, False, id="no sure advice"),
        pytest.param([load(AUTHOR, origin=OF_LIBRARY)] * 2, False, id="a library's query"),
        pytest.param([load(AUTHOR) | {"spanproof.orm.load": "{"}] * 2, False, id="damaged"),
    ],
)
def test_two_loads_are_enough_if_one_line_makes_them_for_rows_of_one_query(queries, is_found):
    assert has_loop(for_objects(*queries)) == is_found


def test_two_loads_for_one_object_are_no_loop():
    assert not has_loop(for_objects(load(TAGS)) * 2)
