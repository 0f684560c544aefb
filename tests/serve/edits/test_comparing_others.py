"""When a fault that is no N+1 is fixed, better or worse, as docs/edits.md and growth.md promise."""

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
    MS,
    REWRITTEN_LINE,
    UNEDITED,
    make_case,
    make_request,
)

from spanproof.serve.edits.comparing import compare_cases, judge_absence
from spanproof.serve.edits.signs import Doubt, Sign

OTHER_URL = "GET /books?page=2"


@pytest.fixture
def judge(project):
    def judge(measure, old, calls=None, rows=None, **more):
        return judge_absence(measure, old, make_request(calls, rows, **more), project)

    return judge


def make_crash(calls=None, rows=None, **more):
    return make_case(make_request(calls, rows, status=500, **more))


def make_query_case(line=KEPT_LINE, **more):
    """Return the case of a fault in the query for the books."""
    return make_case(make_request({BOOKS: 1, COVER: 1}), queries={BOOKS: line}, **more)


@pytest.mark.parametrize(
    "measure", ["repeats", "time", "presence", "shape", "size", "stream", "pool", "connection"]
)
def test_another_kind_of_status_confirms_nothing(judge, measure):
    old = make_case(make_request({BOOKS: 3}), cost_ns=80 * MS)
    answers = {
        status: judge(measure, old, {BOOKS: 1}, ms=9, status=status)
        for status in (200, 201, 302, 404, 500)
    }
    assert [status for status in answers if isinstance(answers[status], Sign)] == [200, 201]
    assert answers[302] is answers[404] is answers[500] is Doubt.ENDED_EARLY


@pytest.mark.parametrize("status", [200, 400, 404])
def test_a_crash_may_become_any_answer_of_the_view(judge, status):
    assert judge("error", make_crash({BOOKS: 1}), status=status) is Sign.NO_ERROR


@pytest.mark.parametrize("status", [401, 403, 405, 429, 503])
def test_a_refusal_or_another_failure_does_not_fix_a_crash(judge, status):
    assert judge("error", make_crash(), status=status) is Doubt.ENDED_EARLY


@pytest.mark.parametrize(
    ("name", "before", "version", "expected"),
    [
        ("POST /books", {COVER: 1}, UNEDITED, Sign.NO_ERROR),
        ("GET /books", {BOOKS: 1}, EDITED, Sign.NO_ERROR),
        ("GET /books", {}, EDITED, Sign.NO_ERROR),
        ("GET /books", {BOOKS: 1, COVER: 1}, EDITED, Doubt.ENDED_EARLY),
        ("GET /books", {BOOKS: 1}, UNEDITED, Doubt.ENDED_EARLY),
    ],
)
def test_a_redirect_fixes_a_crash_after_a_form_or_if_edited_code_got_as_far(
    judge, name, before, version, expected
):
    old = make_crash(before, name=name, version=version)
    assert judge("error", old, {BOOKS: 1}, name=name, status=302) is expected


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        (9, 0, Doubt.FEWER_ROWS),
        (9, 1, Sign.NO_ERROR),
        (0, 0, Sign.NO_ERROR),
        (9, None, Sign.NO_ERROR),
    ],
)
def test_an_emptied_list_does_not_fix_a_crash(judge, before, now, expected):
    assert judge("error", make_crash(rows=before), rows=now) is expected


@pytest.mark.parametrize("measure", ["error", "time"])
def test_a_crash_or_a_slow_request_must_be_repeated_with_the_same_url(judge, measure):
    old = make_case(make_request({BOOKS: 1}), cost_ns=80 * MS)
    assert isinstance(judge(measure, old, {BOOKS: 1}, ms=9), Sign)
    assert judge(measure, old, {BOOKS: 1}, ms=9, name=OTHER_URL) is Doubt.OTHER_URL


def test_another_url_confirms_other_fixes_if_it_makes_the_same_queries(judge):
    old = make_case(make_request({BOOKS: 1, COVER: 1}))
    assert judge("presence", old, {BOOKS: 1, COVER: 1}, name=OTHER_URL) is Sign.ABSENT
    assert judge("presence", old, {BOOKS: 1}, name=OTHER_URL) is Doubt.OTHER_URL
    assert judge("presence", old, {BOOKS: 1}) is Sign.ABSENT
    assert judge("presence", make_case(make_request()), name=OTHER_URL) is Doubt.OTHER_URL


def test_a_duplicate_query_is_fixed_only_if_some_query_runs_less_often(judge):
    old, moved = make_case(make_request({AUTHOR: 3})), AUTHOR._replace(function="other.py load")
    assert judge("repeats", old, {AUTHOR: 2, BOOKS: 5}) is Sign.FEWER_QUERIES
    assert judge("repeats", old, {AUTHOR: 3}) is Doubt.NO_QUERY_LESS
    assert judge("repeats", old, {AUTHOR: 2, moved: 1}) is Doubt.NO_QUERY_LESS
    assert judge("repeats", make_case(make_request())) is Sign.FEWER_QUERIES


@pytest.mark.parametrize(("ms", "expected"), [(60, Sign.FASTER), (61, Doubt.HARDLY_FASTER)])
def test_a_slow_request_must_gain_half_of_the_time_that_it_lost(judge, ms, expected):
    assert judge("time", make_case(make_request(ms=100), cost_ns=80 * MS), ms=ms) is expected


@pytest.mark.parametrize(
    ("calls", "rows", "expected"),
    [
        ({BOOKS: 1}, 20, Sign.FASTER),
        ({BOOKS: 1}, 19, Doubt.FEWER_ROWS),
        ({BOOKS: 1}, {"Tag": [1]}, Sign.FASTER),
        ({JOIN: 1}, 1, Sign.FASTER),
    ],
)
def test_fewer_rows_fix_a_slow_query_only_with_another_statement(judge, calls, rows, expected):
    old = make_case(make_request({BOOKS: 1}, 30), cost_ns=80 * MS)
    assert judge("time", old, calls, rows, ms=9) is expected


def test_an_index_counts_when_its_query_is_sent_and_served(judge):
    old = make_query_case(index="book.title")
    assert judge("index", old, {BOOKS: 1}) is Sign.INDEX_SERVES
    assert judge("index", old, {BOOKS: 1}, name=OTHER_URL, status=404) is Sign.INDEX_SERVES
    assert judge("index", old, {BOOKS: 1}, status=500) is Doubt.ENDED_EARLY
    assert judge("index", old, {COVER: 1}) is Doubt.MAY_HAVE_SKIPPED
    assert judge("index", old, {JOIN: 1}) is Sign.ABSENT


@pytest.mark.parametrize(
    ("doubted", "expected"),
    [
        ("index", Doubt.RULE_UNSURE),
        ("book.title", Doubt.RULE_UNSURE),
        ("book.year", Sign.INDEX_SERVES),
        ("pool", Sign.INDEX_SERVES),
    ],
)
def test_a_rule_that_only_falls_silent_confirms_no_fix(judge, doubted, expected):
    old = make_query_case(index="book.title")
    assert judge("index", old, {BOOKS: 1}, doubts={doubted: "why"}) is expected


def test_the_same_statement_fixes_only_a_large_result_whose_line_was_rewritten(judge):
    assert judge("size", make_query_case(REWRITTEN_LINE), {BOOKS: 1}) is Sign.ABSENT
    assert judge("size", make_query_case(), {BOOKS: 1}) is Doubt.FEWER_ROWS
    assert judge("shape", make_query_case(REWRITTEN_LINE), {BOOKS: 1}) is Doubt.FEWER_ROWS


def test_a_query_at_fault_needs_a_new_one_on_its_table_or_a_rewritten_line(judge):
    assert judge("shape", make_query_case(), {JOIN: 1}) is Sign.ABSENT
    assert judge("shape", make_query_case(), {ALL_AUTHORS: 1}) is Doubt.MAY_HAVE_SKIPPED
    assert judge("shape", make_query_case(REWRITTEN_LINE)) is Sign.ABSENT
    with_second_query = make_case(make_request({BOOKS: 1, JOIN: 1}), queries={BOOKS: KEPT_LINE})
    assert judge("shape", with_second_query, {JOIN: 1}) is Doubt.MAY_HAVE_SKIPPED


def test_the_fix_of_a_pool_needs_the_same_tables_or_a_rewritten_line(judge):
    before = make_request({BOOKS: 1, COVER: 1, HTTP: 1})
    assert judge("pool", make_case(before), {BOOKS: 1, COVER: 1}) is Sign.ABSENT
    assert judge("pool", make_case(before), {BOOKS: 1}) is Doubt.MAY_HAVE_SKIPPED
    assert judge("pool", make_case(before, lines=[REWRITTEN_LINE]), {BOOKS: 1}) is Sign.ABSENT


@pytest.mark.parametrize(
    ("measure", "cost_ms", "n_repeats", "expected"),
    [
        ("time", 59, 4, "better"),
        ("time", 61, 2, "same"),
        ("time", 134, 9, "same"),
        ("time", 136, 4, "worse"),
        ("repeats", 90, 3, "better"),
        ("repeats", 9, 4, "same"),
        ("repeats", 90, 5, "worse"),
        ("presence", 9, 2, "same"),
    ],
)
def test_a_third_less_time_is_better_and_half_as_much_again_is_worse(
    project, measure, cost_ms, n_repeats, expected
):
    old = make_case(make_request(), cost_ns=90 * MS, n_repeats=4)
    new = make_case(make_request(), cost_ns=cost_ms * MS, n_repeats=n_repeats)
    assert compare_cases(measure, old, new, project) == expected


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        ((90, 0), (30, 29), "better"),
        ((90, 0), (30, 30), "same"),
        ((90, 45), (30, 0), "same"),
        ((30, 0), (90, 44), "worse"),
        ((30, 0), (90, 45), "same"),
        ((30, 30), (90, 0), "same"),
    ],
)
def test_time_that_may_be_the_machines_is_neither_better_nor_worse(project, before, now, expected):
    old, new = (
        make_case(make_request(unclear_ns=unclear_ms * MS), cost_ns=cost_ms * MS)
        for cost_ms, unclear_ms in (before, now)
    )
    assert compare_cases("time", old, new, project) == expected


def test_waiting_for_a_processor_neither_hides_a_gain_nor_makes_one(judge):
    idle = make_case(make_request(ms=100), cost_ns=80 * MS)
    busy = make_case(make_request(ms=1000, lost_ns=900 * MS), cost_ns=80 * MS)
    assert judge("time", idle, ms=1000, lost_ns=940 * MS) is Sign.FASTER
    assert judge("time", busy, ms=61) is Doubt.HARDLY_FASTER


@pytest.mark.parametrize("now", [make_request(rows=3), make_request(rows=30, name=OTHER_URL)])
def test_less_time_for_fewer_rows_or_another_url_is_not_better(project, now):
    old = make_case(make_request(rows=30), cost_ns=90 * MS)
    assert compare_cases("time", old, make_case(now, cost_ns=9 * MS), project) == "same"
