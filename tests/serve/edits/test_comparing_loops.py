"""When an N+1 is fixed, better or worse: the promises of docs/edits.md, on each of their sides."""

import pytest
from tests.support.edited_code import (
    ALL_AUTHORS,
    AUTHOR,
    BOOKS,
    COVER,
    EDITED,
    HTTP,
    JOIN,
    KEPT_LINE,
    REWRITTEN_LINE,
    UNEDITED,
    make_case,
    make_request,
)

from spanproof.serve.edits.comparing import compare_cases
from spanproof.serve.edits.loops import doubt_loops
from spanproof.serve.edits.signs import Doubt

FIXED = None
LAZY_AUTHOR = AUTHOR._replace(relation="Book.author")
MOVED_AUTHOR = AUTHOR._replace(function="helpers.py name_author")


def make_loop(rows=20, *, loop=AUTHOR, name="GET /books", version=EDITED, status=200, **more):
    """Return the case of a request that selects books, and then makes 20 calls."""
    request = make_request({BOOKS: 1, loop: 20}, rows, name=name, version=version, status=status)
    return make_case(request, loop, **more)


@pytest.fixture
def judge(project):
    def judge(old, calls, rows=None, *, taken=(), **more):
        return doubt_loops(old, make_request(calls, rows, **more), project, taken)

    return judge


def test_a_new_query_on_the_table_of_the_loop_is_a_sign_of_a_fix(judge):
    old = make_loop(rows=None)
    assert judge(old, {JOIN: 1}) is FIXED
    assert judge(old, {BOOKS: 1, ALL_AUTHORS: 1}) is FIXED
    assert judge(old, {BOOKS: 1, COVER: 1}) is Doubt.NO_SIGN
    assert judge(old, {BOOKS: 1}) is Doubt.NO_SIGN


def test_a_query_on_that_table_is_no_sign_if_it_was_there_before(judge):
    old = make_case(make_request({ALL_AUTHORS: 1, AUTHOR: 20}), AUTHOR)
    assert judge(old, {ALL_AUTHORS: 1}) is Doubt.NO_SIGN


def test_a_new_query_is_no_sign_if_the_list_was_not_selected(judge):
    assert judge(make_loop(), {ALL_AUTHORS: 1}, {"Author": [3]}) is Doubt.NO_SIGN
    assert judge(make_loop(line=REWRITTEN_LINE), {ALL_AUTHORS: 1}, {"Author": [3]}) is FIXED


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ({"line": REWRITTEN_LINE}, FIXED),
        ({"lines": [KEPT_LINE, REWRITTEN_LINE]}, FIXED),
        ({"line": KEPT_LINE._replace(line=70)}, Doubt.NO_SIGN),  # it has only moved
        ({"line": KEPT_LINE._replace(text=0)}, Doubt.NO_SIGN),  # it could not be read
        ({"line": REWRITTEN_LINE._replace(path="deleted.py")}, Doubt.NO_SIGN),
    ],
)
def test_a_change_to_the_line_of_the_loop_is_a_sign(judge, lines, expected):
    assert judge(make_loop(rows=None, **lines), {BOOKS: 1}) is expected


def test_a_list_as_long_as_before_is_a_sign_if_a_file_of_the_finding_was_edited(judge):
    assert judge(make_loop(), {BOOKS: 1}, 20) is FIXED
    assert judge(make_loop(), {BOOKS: 1}, 21) is FIXED
    assert judge(make_loop(), {BOOKS: 1}, 19) is Doubt.FEWER_ROWS
    assert judge(make_loop(version=UNEDITED), {BOOKS: 1}, 20) is Doubt.NO_SIGN
    assert judge(make_loop(files=["deleted.py"]), {BOOKS: 1}, 20) is Doubt.NO_SIGN


def test_a_shorter_list_confirms_a_fix_only_with_a_new_query(judge):
    assert judge(make_loop(), {JOIN: 1}, 1) is FIXED
    assert judge(make_loop(line=REWRITTEN_LINE), {BOOKS: 1}, 1) is Doubt.FEWER_ROWS


def test_an_empty_list_confirms_nothing(judge):
    assert judge(make_loop(line=REWRITTEN_LINE), {JOIN: 1}, 0) is Doubt.FEWER_ROWS


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        (200, 200, FIXED),
        (200, 204, FIXED),
        (302, 303, FIXED),
        (0, 0, FIXED),  # a task
        (200, 302, Doubt.ENDED_EARLY),
        (200, 404, Doubt.ENDED_EARLY),
        (302, 200, Doubt.ENDED_EARLY),
        (200, 500, Doubt.ENDED_EARLY),
        (500, 500, Doubt.ENDED_EARLY),
        (500, 200, FIXED),
        (500, 302, Doubt.ENDED_EARLY),
    ],
)
def test_another_kind_of_status_confirms_nothing(judge, before, now, expected):
    assert judge(make_loop(status=before), {JOIN: 1}, 20, status=now) is expected


def test_a_task_that_fails_confirms_nothing(judge):
    assert judge(make_loop(status=0), {JOIN: 1}, 20, status=0, has_failed=True) is Doubt.ENDED_EARLY


def test_each_loop_of_a_finding_must_be_fixed(judge):
    old = make_case(make_request({BOOKS: 1, AUTHOR: 20, COVER: 20}, 20), AUTHOR, COVER)
    assert judge(old, {JOIN: 1}, 2) is Doubt.FEWER_ROWS
    assert judge(old, {JOIN: 1, COVER: 2}, 2) is Doubt.STILL_LOOPS
    assert judge(old, {JOIN._replace(tables=("book", "author", "cover")): 1}, 2) is FIXED


def test_a_finding_whose_calls_are_not_known_is_never_fixed(judge):
    assert judge(make_case(make_request({BOOKS: 1}, 20)), {JOIN: 1}, 20) is Doubt.NO_SIGN


@pytest.mark.parametrize("rows", [4, 1, 0, {"Author": [20]}])
def test_fewer_calls_for_fewer_rows_are_no_fix_whatever_else_has_changed(judge, rows):
    old = make_loop(line=REWRITTEN_LINE, n_distinct=3)
    assert judge(old, {JOIN: 1, AUTHOR: 1}, rows) is Doubt.STILL_LOOPS


@pytest.mark.parametrize(
    ("rows", "line", "calls", "expected"),
    [
        (20, KEPT_LINE, {JOIN: 1, AUTHOR: 2}, FIXED),
        (20, REWRITTEN_LINE, {BOOKS: 1, AUTHOR: 1}, FIXED),
        (20, REWRITTEN_LINE, {BOOKS: 1, AUTHOR: 2}, Doubt.FEWER_CALLS),
        (20, KEPT_LINE, {BOOKS: 1, AUTHOR: 1}, Doubt.FEWER_CALLS),
        (20, KEPT_LINE, {JOIN: 1, AUTHOR: 10}, FIXED),
        (20, KEPT_LINE, {JOIN: 1, AUTHOR: 11}, Doubt.STILL_LOOPS),
        (None, KEPT_LINE, {JOIN: 1, AUTHOR: 1}, FIXED),
        (None, KEPT_LINE, {JOIN: 1, AUTHOR: 2}, Doubt.STILL_LOOPS),
        (None, REWRITTEN_LINE, {BOOKS: 1, AUTHOR: 1}, Doubt.STILL_LOOPS),
    ],
)
def test_a_login_may_still_make_the_query_of_a_fixed_loop(judge, rows, line, calls, expected):
    assert judge(make_loop(rows, line=line), calls, rows) is expected


def test_one_call_by_http_is_a_fix_if_the_line_was_rewritten(judge):
    rewritten = make_loop(None, loop=HTTP, line=REWRITTEN_LINE)
    assert judge(rewritten, {HTTP: 1}) is FIXED
    assert judge(rewritten, {HTTP: 2}) is Doubt.STILL_LOOPS
    assert judge(make_loop(None, loop=HTTP), {HTTP: 1}) is Doubt.STILL_LOOPS


def test_another_call_by_http_is_neither_the_loop_nor_its_replacement(judge):
    other = HTTP._replace(statement=99)
    assert judge(make_loop(None, loop=HTTP), {other: 2}) is Doubt.NO_SIGN
    assert judge(make_loop(None, loop=HTTP, line=REWRITTEN_LINE), {other: 2}) is FIXED


@pytest.mark.parametrize("rows", [20, None])
def test_a_cache_is_a_fix_if_the_loop_repeated_the_same_values(judge, rows):
    assert judge(make_loop(rows, n_distinct=3), {AUTHOR: 3}, rows) is FIXED
    doubt = Doubt.FEWER_CALLS if rows else Doubt.STILL_LOOPS
    assert judge(make_loop(rows, n_distinct=3), {AUTHOR: 4}, rows) is doubt
    assert judge(make_loop(rows, n_distinct=20), {AUTHOR: 3}, rows) is doubt
    assert judge(make_loop(rows, n_distinct=0), {AUTHOR: 3}, rows) is doubt


def test_a_cache_needs_a_known_list_or_an_edit_of_its_file(judge):
    assert judge(make_loop(20, n_distinct=3, version=UNEDITED), {AUTHOR: 3}, 20) is FIXED
    assert judge(make_loop(None, n_distinct=3, version=UNEDITED), {AUTHOR: 3}) is Doubt.STILL_LOOPS


def test_fewer_lazy_loads_are_no_cache(judge):
    old = make_loop(loop=LAZY_AUTHOR, n_distinct=3)
    assert judge(old, {LAZY_AUTHOR: 3}, 20) is Doubt.FEWER_CALLS


def test_calls_of_another_finding_are_not_left_over(judge):
    assert judge(make_loop(), {BOOKS: 1, AUTHOR: 9}, 20, taken=[AUTHOR]) is FIXED
    assert judge(make_loop(), {BOOKS: 1, AUTHOR: 9}, 20, taken=[COVER]) is Doubt.FEWER_CALLS


@pytest.mark.parametrize(
    ("calls", "rows", "expected"),
    [
        ({MOVED_AUTHOR: 1}, 1, Doubt.STILL_LOOPS),
        ({MOVED_AUTHOR._replace(is_batch=True): 1}, 1, FIXED),
        ({ALL_AUTHORS: 2}, 2, Doubt.STILL_LOOPS),  # the loop selects other columns now
        ({ALL_AUTHORS: 1}, 2, FIXED),
        ({ALL_AUTHORS: 2}, 20, FIXED),
        ({ALL_AUTHORS._replace(relation="Book.author"): 1}, 1, Doubt.STILL_LOOPS),
        ({JOIN: 2}, 2, FIXED),
        ({ALL_AUTHORS: 20}, 20, Doubt.STILL_LOOPS),
        ({JOIN: 20}, 20, Doubt.STILL_LOOPS),
        ({JOIN: 1, MOVED_AUTHOR: 20}, 20, Doubt.STILL_LOOPS),
    ],
)
def test_a_loop_that_has_moved_is_still_there(judge, calls, rows, expected):
    assert judge(make_loop(), calls, rows) is expected


@pytest.mark.parametrize("rows", [20, 10])
def test_the_eager_loads_of_another_lazy_load_are_a_replacement(judge, rows):
    prefetch = ALL_AUTHORS._replace(relation="Shelf.books", is_batch=True)
    assert judge(make_loop(loop=LAZY_AUTHOR), {prefetch: 3}, rows) is FIXED
    assert judge(make_loop(loop=LAZY_AUTHOR), {prefetch: 11}, rows) is Doubt.STILL_LOOPS


def test_a_loop_may_move_into_a_function_that_made_the_same_call_before(judge):
    old = make_case(make_request({BOOKS: 1, AUTHOR: 20, MOVED_AUTHOR: 2}, 20), AUTHOR)
    assert judge(old, {BOOKS: 1, MOVED_AUTHOR: 22}, 20) is Doubt.STILL_LOOPS
    assert judge(old, {BOOKS: 1, MOVED_AUTHOR: 3}, 20) is FIXED


@pytest.mark.parametrize(
    ("origins", "expected"),
    [
        ({"login": 3, "header": 1}, FIXED),
        ({"login": 4, "header": 2}, FIXED),  # on other data
        ({"edited login": 3, "header": 1}, FIXED),
        ({"login": 3, "header": 1, "loop": 2}, Doubt.STILL_LOOPS),
        ({"login": 3, "header": 1, "edited loop": 3}, Doubt.STILL_LOOPS),
        ({"edited login": 3, "header": 1, "edited loop": 3}, Doubt.STILL_LOOPS),
        ({"login": 23, "header": 1}, Doubt.STILL_LOOPS),
    ],
)
def test_other_origins_of_the_same_call_are_not_its_loop(judge, origins, expected):
    before = make_request({AUTHOR: 20}, origins={AUTHOR: {"loop": 20, "login": 3, "header": 1}})
    old = make_case(before, AUTHOR, bystanders={AUTHOR: ["login", "header"]})
    calls = {JOIN: 1, AUTHOR: sum(origins.values())}
    assert judge(old, calls, origins={AUTHOR: origins}) is expected


def test_the_list_of_an_origin_is_known_better_than_by_its_length(judge):
    lists, selected = {"Book": [8], "Tag": [20]}, ("Book", 8)
    assert judge(make_loop(lists), {JOIN: 1}, {"Book": [8]}) is Doubt.NO_SIGN
    assert judge(make_loop(lists, selected=selected), {JOIN: 1}, {"Book": [8]}) is FIXED
    for now in ({"Book": [0], "Tag": [20]}, {"Book": [8], "Tag": [0]}):
        assert judge(make_loop(lists, selected=selected), {JOIN: 1}, now) is Doubt.FEWER_ROWS


@pytest.mark.parametrize(
    ("route", "function", "expected"),
    [
        ("/api/:name", JOIN.function, FIXED),
        ("/api/:name", "views.py count_books", Doubt.OTHER_URL),
        ("/api/*rest", JOIN.function, Doubt.OTHER_URL),
        ("/api/<path:rest>", JOIN.function, Doubt.OTHER_URL),
        ("/api/{rest:path}", JOIN.function, Doubt.OTHER_URL),
        ("/api/[[...rest]]", JOIN.function, Doubt.OTHER_URL),
    ],
)
def test_another_endpoint_of_the_same_route_confirms_nothing(judge, route, function, expected):
    old, calls = make_loop(name="GET /api/shelf?n=1"), {JOIN._replace(function=function): 1}
    assert judge(old, calls, 1, name="GET /api/count?n=1", route=route) is expected
    assert judge(old, {JOIN: 1}, 1, name="GET /api/shelf?n=2", route=route) is FIXED


def test_batches_without_a_table_can_be_a_loop_too(judge):
    old, batch = make_loop(None, loop=HTTP, line=REWRITTEN_LINE), HTTP._replace(is_batch=True)
    assert judge(old, {batch: 1}) is FIXED
    assert judge(old, {batch: 2}) is Doubt.STILL_LOOPS


@pytest.mark.parametrize(
    ("url", "old", "calls", "rows", "expected"),
    [
        ("/books?page=2", {}, {JOIN: 1}, 20, FIXED),
        ("/books?page=2", {}, {JOIN: 1}, 5, FIXED),
        ("/books?page=2", {"line": REWRITTEN_LINE}, {JOIN: 1}, None, FIXED),
        ("/books?page=2", {}, {JOIN: 1}, None, Doubt.OTHER_URL),
        ("/books?page=2", {"version": UNEDITED}, {JOIN: 1}, 20, Doubt.OTHER_URL),
        ("/books?page=2", {"line": REWRITTEN_LINE}, {BOOKS: 1}, 20, Doubt.OTHER_URL),
        ("/books?page=2", {}, {JOIN: 1, AUTHOR: 1}, 20, Doubt.STILL_LOOPS),
        ("/books?page=1&brief=1", {}, {JOIN: 1}, 20, Doubt.OTHER_URL),
        ("/books", {}, {JOIN: 1}, 20, Doubt.OTHER_URL),
    ],
)
def test_another_url_needs_the_same_parameters_and_all_signs(
    judge, url, old, calls, rows, expected
):
    case = make_loop(name="GET /books?page=1", **old)
    assert judge(case, calls, rows, name=f"GET {url}") is expected


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        # Of the lists that fit the 20 calls, the nearest in length drove them.
        ({"Book": [20], "Tag": [50]}, {"Book": [20], "Tag": [0]}, FIXED),
        ({"Book": [20], "Tag": [50]}, {"Book": [0], "Tag": [50]}, Doubt.FEWER_ROWS),
        ({"Book": [25], "Tag": [19]}, {"Book": [25], "Tag": [0]}, FIXED),
        ({"Book": [25], "Tag": [2]}, {"Book": [25], "Tag": [0]}, FIXED),
        ({"Book": [10], "Tag": [50]}, {"Book": [10], "Tag": [0]}, FIXED),  # two calls for each
        ({"User": [1]}, {"User": [1]}, Doubt.NO_SIGN),
        ({"Book": [7]}, {"Book": [7]}, Doubt.NO_SIGN),
        # Lists of equal length count together.
        ({"Book": [20], "Tag": [20]}, {"Book": [20], "Tag": [19]}, Doubt.FEWER_ROWS),
        # A loop can go through several lists.
        ({"Book": [13, 7]}, {"Book": [13, 7]}, FIXED),
        ({"Book": [13, 6]}, {"Book": [13, 6]}, Doubt.NO_SIGN),
        # The list that is empty now may be the one that drove the loop.
        ({"Book": [20, 30]}, {"Book": [0, 30]}, Doubt.FEWER_ROWS),
        ({"Book": [20, 0]}, {"Book": [20, 0]}, FIXED),
    ],
)
def test_only_the_list_that_drove_the_loop_counts(judge, before, now, expected):
    assert judge(make_loop(before), {BOOKS: 1}, now) is expected


def test_lists_that_are_all_empty_confirm_nothing_even_if_one_was_before(judge):
    assert judge(make_loop({"Book": [20, 0]}), {JOIN: 1}, {"Book": [0, 0]}) is Doubt.FEWER_ROWS


@pytest.fixture
def compare(project):
    def compare(old, loops, rows=None, **more):
        new = make_case(make_request({BOOKS: 1, **loops}, rows, **more), *loops)
        return compare_cases("loops", old, new, project)

    return compare


@pytest.mark.parametrize(
    ("n_calls", "expected"),
    [(17, "better"), (18, "same"), (20, "same"), (29, "same"), (30, "worse")],
)
def test_on_the_same_data_the_number_of_calls_decides(compare, n_calls, expected):
    assert compare(make_loop(), {AUTHOR: n_calls}, 20) == expected


@pytest.mark.parametrize("n_calls", [8, 40])
def test_on_other_data_the_number_of_calls_says_nothing(compare, n_calls):
    assert compare(make_loop(), {AUTHOR: n_calls}, n_calls) == "same"
    assert compare(make_loop(), {AUTHOR: n_calls}, 20, name="GET /books?all=1") == "same"
    assert compare(make_loop(None), {AUTHOR: n_calls}) == "same"


def test_fewer_calls_are_not_better_without_an_edit_of_the_file(compare):
    assert compare(make_loop(version=UNEDITED), {AUTHOR: 10}, 20) == "same"


def test_a_loop_as_long_as_before_shows_that_the_data_is_the_same(compare):
    old = make_case(make_request({AUTHOR: 20, COVER: 20}), AUTHOR, COVER)
    assert compare(old, {AUTHOR: 20, COVER: 40}) == "worse"
    assert compare(old, {AUTHOR: 21, COVER: 40}) == "same"


def test_a_new_loop_is_worse_unless_its_query_was_there_before(compare):
    assert compare(make_loop(), {AUTHOR: 8, COVER: 8}, 8) == "worse"
    assert compare(make_loop(), {COVER: 8, AUTHOR._replace(statement=99): 8}, 8) == "worse"
    short_second_loop = make_case(make_request({AUTHOR: 20, COVER: 2}, 20), AUTHOR)
    assert compare(short_second_loop, {AUTHOR: 40, COVER: 8}, 40) == "same"


def test_a_loop_that_selects_other_columns_is_not_a_new_one(compare):
    assert compare(make_loop(), {ALL_AUTHORS: 8}, 8) == "same"


def test_a_finding_is_better_if_one_of_its_loops_is_fixed(compare):
    old = make_case(make_request({BOOKS: 1, AUTHOR: 20, COVER: 20}, 20), AUTHOR, COVER)
    assert compare(old, {COVER: 45}, 45) == "better"
    assert compare(old, {COVER: 15}, 15) == "same"


def test_calls_that_are_only_too_few_to_be_reported_make_it_no_better(project):
    old = make_case(make_request({BOOKS: 1, AUTHOR: 8, COVER: 2}, 8), AUTHOR, COVER)
    of_other_fix = JOIN._replace(tables=("shelf", "cover"))
    new = make_case(make_request({**old.request.calls, of_other_fix: 1}, 8), AUTHOR)
    assert compare_cases("loops", old, new, project) == "same"


def test_a_case_whose_calls_are_not_known_has_not_grown(compare):
    assert compare(make_case(make_request({AUTHOR: 2}, 20)), {AUTHOR: 20}, 20) == "same"
