"""From the spans of a window, through the real rules and the database, to each request's line."""

import pytest
from tests.support.field_worlds import CLIENT, MS
from tests.support.marked_requests import WEB, make_checked_query, make_loop, make_query
from tests.support.request_worlds import asks

BOOKS = make_query("SELECT title FROM book", 1)
JOIN = make_query("SELECT title, name FROM book JOIN author ON author.id = author_id", 1)
LOOP_LINE = "", "N+1 at views.py:2"


def send(judging, queries, *, n_requests=1, lists_cases=True, **more):
    """Return the line of the last of these equal requests, which have a window of their own."""
    window = judging.open_window()
    for _ in range(n_requests):
        window.request(queries, **more)
    return judging.list_lines(window, lists_cases=lists_cases)[-1]


def test_each_request_of_a_window_gets_its_own_findings_and_outcome(judging):
    window = judging.open_window()
    window.request([BOOKS], url="/count")
    window.request([BOOKS, *make_loop(9)], rows="Book=9")
    assert judging.list_lines(window) == [("", ""), LOOP_LINE]
    judging.edit()
    window = judging.open_window()
    window.request([JOIN], rows="Book=9", status=302)
    window.request([JOIN], rows="Book=0")
    window.request([JOIN], rows="Book=9")
    assert judging.list_lines(window) == [
        ("unconfirmed", "this request may have ended before that code"),
        ("unconfirmed", "this request has too few rows to show it"),
        ("fixed", "10 → 1 query"),
    ]


def test_a_request_that_has_the_finding_again_is_unchanged(judging):
    for expected in (LOOP_LINE, ("same", "still N+1 at views.py:2")):
        assert send(judging, [BOOKS, *make_loop(9)], rows="Book=9") == expected
        judging.edit()


@pytest.mark.parametrize(("rows", "state"), [("Book=0", "open"), ("Book=9", "not_seen")])
def test_many_requests_close_a_finding_only_if_their_lists_are_long(judging, rows, state):
    send(judging, [BOOKS, *make_loop(9)], rows="Book=9")
    send(judging, [BOOKS], rows=rows, n_requests=12)
    assert judging.list_states() == [state]


def test_a_request_is_not_cleared_of_a_fault_whose_cases_are_not_all_listed(judging):
    send(judging, [BOOKS, *make_loop(9)], rows="Book=9")
    judging.edit()
    assert send(judging, [JOIN, *make_loop(9)], rows="Book=9", lists_cases=False) == ("", "")


def test_a_finding_that_one_request_cannot_confirm_is_not_followed(judging):
    window = judging.open_window()
    entry = window.request()
    for start in range(6):
        window.add(WEB, "GET", CLIENT, start, 1, entry, asks("stock/", 503))
    entry.end += 99 * MS
    assert judging.list_lines(window) != [("", "")]
    assert judging.list_states() == []


def test_two_routes_that_lack_one_index_name_their_own_lines(judging):
    window = judging.open_window()
    window.request([make_checked_query("SELECT id FROM book WHERE title = ?", 1)], url="/one")
    window.request([make_checked_query("SELECT year FROM book WHERE title = ?", 2)], url="/two")
    window.request([make_checked_query("INSERT INTO book VALUES (?)")], url="/add")
    remarks = [remark for _change, remark in judging.list_lines(window)]
    assert remarks == ["missing index at views.py:1", "missing index at views.py:2", ""]
