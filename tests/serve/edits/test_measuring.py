"""What is read from the spans of a request, so that it can be compared after an edit."""

import json
from dataclasses import replace

import pytest
from tests.support.edited_code import EDITED, KEPT_LINE, MS, ROUTE
from tests.support.field_worlds import CLIENT, INTERNAL
from tests.support.marked_requests import WEB, Window, make_checked_query, make_loop, make_query

from spanproof.findings import Harm
from spanproof.findings.fixes import Fix
from spanproof.findings.spans import SourceLine
from spanproof.serve.edits.doubts import name_index
from spanproof.serve.edits.measuring import Measurements
from spanproof.serve.edits.records import CodeLine

BOOKS = make_query("SELECT title FROM book", 1)
FIRST_OF = "spanproof.request.first_of"


def list_requests(project, window, positions=None):
    measurements = Measurements(window.open(), project, window.version)
    listed = measurements.list_requests(window.list_positions() if positions is None else positions)
    return [request for _row, _position, request in listed]


def measure(project, queries=(), **more):
    window = Window()
    window.request(queries, **more)
    [request] = list_requests(project, window)
    return request


def list_cases(project, window, code, **changes):
    """Return the case of the window's finding in each request, as if it had these changes."""
    recording = window.open()
    [finding] = (found for found in window.check(project, recording).findings if found.code == code)
    finding, measurements = replace(finding, **changes), Measurements(recording, project, EDITED)
    requests = measurements.list_requests(window.list_positions())
    return [measurements.describe_case(finding, request) for _row, _position, request in requests]


def test_a_request_has_its_url_its_figures_and_the_lengths_of_its_lists(project):
    request = measure(project, [BOOKS], url="/books?page=2", rows="Book=20 Tag=3 Book=0 bad=x")
    assert (request.name, request.route) == ("GET /books?page=2", ROUTE)
    assert (request.status, request.has_failed, request.version) == (200, False, EDITED)
    assert (request.n_queries, request.duration_ns) == (1, 3 * MS)
    assert request.rows == {"Book": [20, 0], "Tag": [3]}


@pytest.mark.parametrize("missing", ["http.target", "http.request.method"])
def test_without_a_method_or_a_url_a_request_is_named_after_its_route(project, missing):
    request = measure(project, url="/books?page=2", more={missing: None})
    assert request.route == f"web · {request.name}"


def test_only_new_requests_with_a_version_are_listed_in_the_order_of_their_ends(project):
    window = Window()
    slow, old = window.request(url="/slow"), window.request(url="/old")
    window.request(url="/fast")
    window.request(url="/unmarked", more={"spanproof.code.version": None})
    slow.end += 900 * MS
    positions = window.list_positions(0)
    del positions[old.trace.hex()]
    listed = list_requests(project, window, positions)
    assert [request.name for request in listed] == ["GET /fast", "GET /slow"]
    assert list_requests(project, window, {}) == []


def test_calls_are_counted_without_their_values_and_lines_but_by_function(project):
    elsewhere = make_loop(2, more={"code.function.name": "log_in"})
    window = Window()
    entry = window.request([BOOKS, *make_loop(3), *make_loop(1, line=7), *elsewhere])
    window.add(WEB, "render", INTERNAL, 1, 1, entry)
    window.add(WEB, "SELECT", CLIENT, 50, 1, None, BOOKS)  # outside any request
    window.request(make_loop(5), url="/other")
    request, _other = list_requests(project, window)
    assert {(call.tables, call.function): n for call, n in request.calls.items()} == {
        (("book",), "views.py view"): 1,
        (("author",), "views.py view"): 4,
        (("author",), "views.py log_in"): 2,
    }


def test_a_call_says_whether_it_is_a_batch_or_a_lazy_load(project):
    batch = make_query("INSERT INTO book VALUES (?)", more={"db.operation.batch.size": 9})
    lazy_loads = make_loop(1, more={"spanproof.orm.relation": "Book.author"})
    calls = measure(project, [batch, *lazy_loads]).calls
    assert {(call.is_batch, call.relation) for call in calls} == {
        (True, ""),
        (False, "Book.author"),
    }


@pytest.mark.parametrize(
    ("line", "expected"),
    [(2, KEPT_LINE), (3, CodeLine("views.py", 3, 0))],  # the file has two lines
)
def test_the_case_of_a_loop_has_its_calls_with_their_lines(project, line, expected):
    window = Window()
    window.request([BOOKS, *make_loop(9, line=line)])
    [case] = list_cases(project, window, "pattern.n_plus_one")
    [loop] = case.loops
    assert (loop.tables, case.loops[loop]) == (("author",), expected)
    assert case.signature == {loop.statement}


def test_a_line_outside_the_project_or_none_at_all_has_no_text(project):
    for place in ({"code.file.path": "other.py"}, {"code.file.path": "", "code.line.number": 0}):
        window = Window()
        window.request(make_loop(9, more=place))
        [case] = list_cases(project, window, "pattern.n_plus_one")
        assert [line.text for line in case.loops.values()] == [0]


@pytest.mark.parametrize(
    ("n_in_loop", "n_elsewhere", "n_counted"), [(9, 4, 9), (9, 5, 14), (5, 4, 5), (4, 4, 8)]
)
def test_a_few_calls_from_another_line_are_no_part_of_a_loop(
    project, n_in_loop, n_elsewhere, n_counted
):
    window = Window()
    window.request(make_loop(n_in_loop) + make_loop(n_elsewhere, line=1))
    [case] = list_cases(project, window, "pattern.n_plus_one")
    assert [case.request.calls[loop] for loop in case.loops] == [n_counted]


def test_fewer_than_three_calls_in_a_request_are_no_loop_of_its_case(project):
    window = Window()
    for n_queries in (9, 3, 2):
        window.request(make_loop(n_queries))
    cases = list_cases(project, window, "pattern.n_plus_one")
    assert [len(case.loops) for case in cases] == [1, 1, 0]


def test_the_lines_of_a_finding_count_only_if_they_can_belong_to_just_one_loop(project):
    window = Window()
    window.request(make_loop(9))
    [plain] = list_cases(project, window, "pattern.n_plus_one")
    assert (plain.lines, plain.files) == ([KEPT_LINE], ["views.py"])
    fix = Fix(SourceLine("queries.py", 1), "", 1)
    [with_fix] = list_cases(project, window, "pattern.n_plus_one", fix=fix)
    assert (with_fix.lines, with_fix.files) == ([], ["queries.py", "views.py"])
    window, in_loop = Window(), {"spanproof.loop.line": "views.py:1"}
    pairs = zip(make_loop(9, more=in_loop), make_loop(9, "cover", more=in_loop), strict=True)
    window.request([query for pair in pairs for query in pair])
    [double] = list_cases(project, window, "pattern.n_plus_one")
    assert (len(double.loops), double.lines) == (2, [])


def test_the_case_of_a_duplicate_query_has_its_repeats_and_its_cost_in_one_request(project):
    query = make_query(
        "SELECT name FROM author WHERE id = 7", more={"spanproof.query.values_hash": "7"}
    )
    window = Window()
    window.request([query] * 3, query_ms=10)
    window.request([query] * 3, query_ms=10)
    case, _second = list_cases(project, window, "pattern.duplicate_query")
    assert (case.n_repeats, case.cost_ns, case.loops) == (3, 20 * MS, {})
    assert case.signature == {KEPT_LINE.text}


def test_the_case_of_a_missing_index_has_the_query_of_its_own_route(project):
    window = Window()
    window.request([make_checked_query("SELECT id FROM book WHERE title = ?", 1)], url="/one")
    window.request([make_checked_query("SELECT year FROM book WHERE title = ?", 2)], url="/two")
    window.request([make_checked_query("INSERT INTO book VALUES (?)")], url="/add")
    *cases, _insert = list_cases(project, window, "pattern.missing_index")
    assert [case.index for case in cases] == ["book.title"] * 2
    assert [[line.line for line in case.queries.values()] for case in cases] == [[1], [2]]


def test_the_case_of_a_large_result_has_its_query_and_its_line(project):
    window = Window()
    window.request([make_query("SELECT title FROM book", more={"db.response.returned_rows": 9000})])
    [case] = list_cases(project, window, "pattern.large_result")
    assert [*case.queries.values()] == case.lines == [KEPT_LINE]


@pytest.mark.parametrize(
    ("statement", "doubted"),
    [
        ("SELECT id FROM book WHERE year = ?", set()),
        ("SELECT id FROM book WHERE title = ?", {"book.title"}),
        ("SELECT id FROM book WHERE upper(title) = ?", {"book.title"}),
        ("SELECT id FROM book WHERE ((", {"index", "shape"}),
    ],
)
def test_a_query_without_a_known_index_casts_doubt_on_its_own_request(project, statement, doubted):
    window = Window()
    window.request([make_checked_query(statement)])
    window.request([make_query(statement)])
    assert [set(request.doubts) for request in list_requests(project, window)] == [doubted, set()]


def test_an_index_has_one_name_with_and_without_a_function():
    assert name_index("user", "upper(Email)") == name_index("user", "email") == "user.email"


@pytest.mark.parametrize(
    ("checkouts", "doubted"),
    [
        ([], set()),
        ([{"is_in_stream": True}, {}], set()),
        ([{}], {"stream"}),
        ([{"is_in_stream": True, "makers": 1}], {"pool"}),
    ],
)
def test_a_new_pool_or_a_short_response_casts_doubt(project, checkouts, doubted):
    request = measure(project, more={"spanproof.db.checkouts": json.dumps(checkouts)})
    assert set(request.doubts) == doubted


@pytest.mark.parametrize(
    ("slow", "firsts", "is_excused"),
    [
        ("query", ["process"], True),
        ("query", ["route"], False),  # no import makes a query take seconds
        ("code", ["route"], True),
        ("code", [None], False),
        ("query", ["process", None], False),
    ],
)
def test_slowness_is_minor_while_only_first_requests_have_it(project, slow, firsts, is_excused):
    window = Window()
    for first_of in firsts:
        query_ms = 2000 if slow == "query" else 1
        entry = window.request([BOOKS], query_ms=query_ms, more={FIRST_OF: first_of})
        entry.start -= 2000 * MS if slow == "code" else 0
    [finding] = window.check(project, window.open()).findings
    assert finding.is_after_start == is_excused
    assert (finding.harm is Harm.MINOR) == is_excused


def test_a_loop_in_a_first_request_is_not_excused(project):
    window = Window()
    window.request(make_loop(9), more={FIRST_OF: "process"})
    [finding] = window.check(project, window.open()).findings
    assert not finding.is_after_start


@pytest.mark.parametrize("n_kinds", [300, 301])
def test_every_kind_of_call_is_counted_since_a_missing_one_would_look_fixed(project, n_kinds):
    names = ("".join(chr(ord("a") + int(digit)) for digit in str(n)) for n in range(n_kinds))
    request = measure(project, [make_query(f"SELECT x FROM t_{name}", 1) for name in names])
    assert len(request.calls) == n_kinds
