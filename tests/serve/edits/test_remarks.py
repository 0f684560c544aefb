"""The words for an outcome, and the one line that a request gets for all its faults."""

from itertools import combinations

import pytest
from tests.support.edited_code import (
    AUTHOR,
    BOOKS,
    COVER,
    CRASH,
    DUPLICATE,
    EDITED,
    KEPT_LINE,
    MISSING_INDEX,
    SLOW_CODE,
    make_case,
    make_finding,
    make_request,
)

from spanproof.findings.fixes import Fix
from spanproof.findings.frames import CodeFrame
from spanproof.findings.spans import SourceLine
from spanproof.serve.edits import remarks
from spanproof.serve.edits.records import Outcome, Visit
from spanproof.serve.edits.signs import Doubt, Sign

LINE = SourceLine("views.py", 2)
LOOP = make_finding(fix=Fix(SourceLine("views.py", 10), "", 1), source=LINE)
RAISES = CodeFrame(*LINE, error="KeyError")
KEY_ERROR = make_finding(CRASH, is_crash=True, source=LINE, frames=(RAISES,))
TWICE = make_finding(DUPLICATE, source=LINE)
NO_INDEX = make_finding(MISSING_INDEX, source=LINE)
AFTER_START = make_finding(SLOW_CODE, is_after_start=True)
NOW = make_request({BOOKS: 1, AUTHOR: 25}, version=EDITED + 2)


def describe(findings=None, changes=None, *, earlier=None, now=NOW, cases=None, muted=()):
    """Return the change and the remark of a line. The text of an outcome is its fault's name."""
    outcomes = {fault: Outcome(change, fault) for fault, change in (changes or {}).items()}
    visit = Visit(now, earlier, findings or {}, cases or {}, outcomes)
    line = remarks.describe_visit(visit, lambda fault: fault not in muted)
    return line.change, line.remark


@pytest.mark.parametrize(
    ("sign", "status", "text"),
    [
        (Sign.INDEX_SERVES, 200, "an index serves book.title"),
        (Sign.NO_ERROR, 500, "status 500 → 200"),
        (Sign.NO_ERROR, 200, "no error"),
        (Sign.FEWER_QUERIES, 200, "1,200 → 26 queries"),
        (Sign.FASTER, 200, "900 ms → 100 ms"),
        (Sign.ABSENT, 200, "no missing index any more"),
    ],
)
def test_a_fix_says_what_changed(sign, status, text):
    old = make_case(make_request({AUTHOR: 1200}, status=status, ms=900), index="book.title")
    assert remarks.describe_fix(sign, NO_INDEX.about, old, NOW) == Outcome("fixed", text)


def test_a_fixed_loop_has_figures_only_where_they_are_true():
    assert remarks.describe_fixed_loop(26, 1, is_shorter=False).text == "26 → 1 query"
    assert remarks.describe_fixed_loop(26, 0, is_shorter=False).text == "26 → 0 queries"
    assert remarks.describe_fixed_loop(26, 1, is_shorter=True).text == "the loop is gone"
    assert remarks.describe_fixed_loop(0, 0, is_shorter=False).text == "fewer calls"


def test_a_trend_has_the_figures_of_its_kind_of_fault():
    before = make_request({AUTHOR: 9}, ms=900)
    assert remarks.describe_trend("better", "time", before, NOW).text == "900 ms → 100 ms"
    assert remarks.describe_trend("worse", "loops", before, NOW).text == "9 → 26 queries"
    assert remarks.describe_trend("same", "time", before, NOW) == remarks.UNCHANGED


def test_each_doubt_has_its_reason_and_only_a_running_loop_is_unchanged():
    old, now = make_case(make_request()), make_request(doubts={"pool": "it made a pool"})
    outcomes = {doubt: remarks.describe_doubt(doubt, "pool", old, now) for doubt in Doubt}
    assert len({outcome.text for outcome in outcomes.values()}) == len(Doubt)
    assert outcomes[Doubt.OTHER_URL].text == "repeat GET /books, which had it"
    assert outcomes[Doubt.RULE_UNSURE].text == "it made a pool"
    lacking = {doubt for doubt in Doubt if outcomes[doubt].lacks_rows}
    of_rows = {Doubt.FEWER_ROWS, Doubt.STILL_LOOPS, Doubt.FEWER_CALLS, Doubt.NO_SIGN}
    of_data = {Doubt.OTHER_VALUES, Doubt.OTHER_BODY, Doubt.OTHER_CODE}
    assert lacking == of_rows | of_data | {Doubt.SAME_CODE}
    assert outcomes.pop(Doubt.STILL_LOOPS).change == "same"
    assert {outcome.change for outcome in outcomes.values()} == {"unconfirmed"}


def test_a_doubt_about_an_index_gives_the_reason_for_its_column():
    old = make_case(make_request(), index="book.title")
    now = make_request(doubts={"book.year": "year", "book.title": "title"})
    assert remarks.describe_doubt(Doubt.RULE_UNSURE, "index", old, now).text == "title"


@pytest.mark.parametrize(
    ("findings", "remark"),
    [
        ([], ""),
        ([LOOP], "N+1: fix at views.py:10"),
        ([TWICE], "duplicate query at views.py:2"),
        ([make_finding(DUPLICATE, frames=(RAISES,))], "duplicate query"),
        ([KEY_ERROR, LOOP], "crash: KeyError at views.py:2, and 1 more finding"),
        ([make_finding(CRASH)], "error"),
        ([make_finding(CRASH, frames=(CodeFrame(*LINE),))], "error: the error"),
        ([make_finding(CRASH, frames=(CodeFrame(*LINE, is_caller=True),))], "error"),
    ],
)
def test_a_line_names_the_worst_finding_and_counts_the_others(findings, remark):
    assert describe(dict(zip("ab", findings, strict=False))) == ("", remark)


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ({"GET /count": 2, "GET /books": 60}, 60),
        ({"GET /count": 60}, 2),
        ({"GET /count": 2, "GET /books": None}, 2),
        ({"web · GET /books": 60, "GET /books": 2}, 2),
    ],
)
def test_a_finding_of_several_routes_names_the_line_of_this_one(lines, expected):
    series = tuple(
        make_finding(
            evidence={"operation": route}, source=line and SourceLine("/app/views.py", line)
        )
        for route, line in lines.items()
    )
    source = SourceLine("/app/views.py", 2)
    finding = make_finding(MISSING_INDEX, source=source, excerpts=(RAISES,), series=series)
    assert describe({"a": finding}) == ("", f"missing index at views.py:{expected}")


def test_a_line_has_the_most_urgent_change():
    by_urgency = "back", "worse", "fixed", "better", "ignored", "unconfirmed", "same"
    for urgent, other in combinations(by_urgency, 2):
        assert describe(None, {"a": other, "b": urgent})[0] == urgent
    assert describe(None, {"a": "same", "b": "unconfirmed"}) == ("unconfirmed", "b")


def test_all_fixes_of_one_edit_are_named():
    assert describe(None, {"b": "fixed", "a": "fixed", "c": "ignored"}) == ("fixed", "a and b")


def test_a_request_on_which_a_check_gave_up_does_not_look_clean():
    visits = (Visit(NOW, None, {}, {}, {}, stopped) for stopped in ((), ("pattern",)))
    clean, unchecked = (remarks.describe_visit(visit, bool) for visit in visits)
    assert (clean.is_fully_checked, clean.remark) == (True, "")
    assert (unchecked.is_fully_checked, "pattern" in unchecked.remark) == (False, True)


def test_muted_and_replaced_faults_are_not_mentioned():
    outcomes = {"a": Outcome("back"), "b": Outcome("replaced"), "c": Outcome("worse", "more")}
    visit = Visit(NOW, None, {"a": LOOP, "c": TWICE}, {}, outcomes)
    line = remarks.describe_visit(visit, lambda fault: fault != "a")
    assert (line.change, line.remark) == ("worse", "more; duplicate query at views.py:2")
    assert (line.faults, line.changes) == (["c"], {"c": "worse"})


@pytest.mark.parametrize(
    ("change", "findings", "remark"),
    [
        ("fixed", [LOOP], "a; still open: N+1 at views.py:10"),
        ("ignored", [KEY_ERROR], "a; still open: crash: KeyError at views.py:2"),
        ("better", [TWICE], "a; still open: duplicate query at views.py:2"),
        ("unconfirmed", [LOOP], "a; N+1: fix at views.py:10"),
        ("back", [LOOP], "N+1: fix at views.py:10"),
        ("same", [LOOP], "still N+1, fix at views.py:10"),
        ("same", [KEY_ERROR], "still crash, KeyError at views.py:2"),
        ("same", [NO_INDEX], "still missing index at views.py:2; it ends with the migration"),
        ("same", [NO_INDEX, LOOP], "still missing index at views.py:2, and 1 more finding"),
        ("same", [], "a"),
    ],
)
def test_a_line_says_what_is_left_after_a_change(change, findings, remark):
    assert describe(dict(zip("xy", findings, strict=False)), {"a": change}) == (change, remark)


def test_a_fix_does_not_hide_a_loop_over_a_short_list():
    remark = "a; still open: an earlier N+1, which is too small to be reported this time"
    assert describe(None, {"a": "fixed", "b": "same"}) == ("fixed", remark)


def test_the_last_loop_is_named_with_its_line():
    def describe_left(*loops, change="better", line=KEPT_LINE):
        return describe({"a": LOOP}, {"a": change}, cases={"a": make_case(NOW, *loops, line=line)})

    assert describe_left(AUTHOR)[1] == "a; one loop is left, at views.py:2"
    assert describe_left(AUTHOR, line=KEPT_LINE._replace(path=""))[1] == "a; one loop is left"
    assert describe_left(AUTHOR, COVER)[1] == "a; still open: N+1 at views.py:10"
    assert describe_left(AUTHOR, change="worse")[1] == "a; N+1: fix at views.py:10"


@pytest.mark.parametrize(
    ("left", "earlier", "expected"),
    [
        (LOOP, make_request({AUTHOR: 76}), "better"),
        (TWICE, make_request({AUTHOR: 76}), "fixed"),
        (LOOP, make_request({AUTHOR: 26}), "fixed"),
        (LOOP, make_request({AUTHOR: 9}), "fixed"),
        (LOOP, make_request({AUTHOR: 76}, status=404), "fixed"),
        (LOOP, make_request({AUTHOR: 76}, version=NOW.version), "fixed"),
    ],
)
def test_a_request_is_only_better_while_another_loop_is_left(left, earlier, expected):
    change, remark = describe({"b": left}, {"a": "fixed"}, earlier=earlier)
    assert (change, remark.startswith("76 → 26 queries")) == (expected, expected == "better")


@pytest.mark.parametrize(
    ("before", "changes", "expected"),
    [
        ({BOOKS: 1}, {}, ("worse", "1 → 26 queries; N+1: fix at views.py:10")),
        ({BOOKS: 26}, {}, ("", "N+1: fix at views.py:10")),
        ({BOOKS: 40}, {}, ("", "N+1: fix at views.py:10")),
        ({BOOKS: 1, AUTHOR: 2}, {}, ("", "N+1: fix at views.py:10")),  # its list has grown
        ({BOOKS: 1}, {"a": "back"}, ("back", "1 → 26 queries; N+1: fix at views.py:10")),
        ({BOOKS: 26}, {"a": "back"}, ("back", "N+1: fix at views.py:10")),
    ],
)
def test_an_edit_that_adds_a_loop_shows_its_queries(before, changes, expected):
    cases = {"a": make_case(NOW, AUTHOR)}
    assert describe({"a": LOOP}, changes, earlier=make_request(before), cases=cases) == expected


def test_a_request_with_another_number_of_queries_is_not_called_unchanged():
    still, shorter = "still N+1, fix at views.py:10", make_request({AUTHOR: 9})
    assert describe({"a": LOOP}, {"a": "same"}, earlier=NOW) == ("same", still)
    assert describe({"a": LOOP}, {"a": "same"}, earlier=shorter) == ("", still)
    assert describe(None, {"a": "same"}, earlier=shorter) == ("same", "a")


def test_a_crash_says_more_than_a_doubt_but_not_than_another_change():
    failed, crash = make_request(status=500), "crash: KeyError at views.py:2"
    assert describe({"b": KEY_ERROR}, {"a": "unconfirmed"}, now=failed) == ("", crash)
    assert describe({"b": KEY_ERROR}, {"b": "back"}, now=failed) == ("back", crash)


def test_a_slow_start_is_mentioned_only_if_there_is_nothing_else_to_say():
    slow = "slow, probably because the application has just started"
    assert describe({"a": AFTER_START}, muted="a") == ("", slow)
    assert describe({"a": make_finding(SLOW_CODE)}, muted="a") == ("", "")
    assert describe({"a": AFTER_START}, {"b": "fixed"}, muted="a") == ("fixed", "b")
    assert describe({"a": AFTER_START, "b": LOOP}, muted="a") == ("", "N+1: fix at views.py:10")
