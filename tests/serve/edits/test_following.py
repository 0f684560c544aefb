"""What a series of requests and edits makes of the faults of a route."""

from collections import defaultdict
from types import SimpleNamespace

import pytest
from tests.support.edited_code import (
    AUTHOR,
    BOOKS,
    COVER,
    CRASH,
    DUPLICATE,
    EDITED,
    JOIN,
    N_PLUS_ONE,
    ROUTE,
    SLOW_CODE,
    UNEDITED,
    make_case,
    make_finding,
    make_request,
)

from spanproof.findings.spans import SourceLine
from spanproof.serve.edits import remarks
from spanproof.serve.edits.following import CheckedRequest, Follower
from spanproof.serve.edits.history import Edit, History
from spanproof.serve.edits.records import Outcome, RouteState

RENAMED = AUTHOR._replace(function="views.py show_books")
LOOPS = {"authors": AUTHOR, "covers": COVER, "renamed": RENAMED}
CODES = dict.fromkeys(LOOPS, N_PLUS_ONE) | {
    "crash": CRASH,
    "twice": DUPLICATE,
    "slow": SLOW_CODE,
    "race": "replay.lasting_damage",
}
LOOPING = {BOOKS: 1, AUTHOR: 20}


class Session:
    """A follower with its database. The faults are those of `CODES`, and there is one route."""

    def __init__(self, project):
        self.version, self.states, self.position = EDITED, defaultdict(dict), 0
        self._follower, self.last_edit = Follower(self, project), Edit.UNSEEN

    def list_route_states(self, route):
        return dict(self.states[route])

    def store_route_state(self, fault, route, state, _n_max):
        self.states[route][fault] = state

    def find_fault(self, fault):
        description = SimpleNamespace(code=CODES[fault])
        return SimpleNamespace(summary=SimpleNamespace(description=description))

    def __getitem__(self, fault):
        return self.states[ROUTE][fault]

    @property
    def visit(self):
        return self._follower.visits[-1]

    def edit(self, kind=Edit.AT_FAULT):
        self.version, self.last_edit = self.version + 10, kind

    def send(self, calls, *faults, rows=20, accepted=(), is_checked=True, is_first=False, **more):
        """Return the changes that a request with these faults has made."""
        request = make_request(calls, rows, **{"version": self.version} | more)
        findings = {fault: make_finding(CODES[fault], is_after_start=is_first) for fault in faults}
        cases = {
            fault: make_case(request, LOOPS[fault]) if fault in LOOPS else make_case(request)
            for fault in faults
        }
        comments = dict.fromkeys(accepted, make_finding(source=SourceLine("views.py", 2)))
        self.position += 1
        checked = CheckedRequest(request, self.position, findings, cases, set(faults), comments)
        self._follower.follow_request(checked, lambda _code: is_checked)
        return {fault: outcome.change for fault, outcome in self.visit.outcomes.items()}


@pytest.fixture
def dev(project, monkeypatch):
    session = Session(project)
    monkeypatch.setattr(History, "find_edit", lambda *_: session.last_edit)
    return session


@pytest.fixture
def edited(dev):
    """A session in which a request has had a loop, and the code has been edited since."""
    dev.send(LOOPING, "authors")
    dev.edit()
    return dev


def test_one_request_confirms_a_fix_and_a_later_case_brings_it_back(edited):
    assert edited.send({JOIN: 1}) == {"authors": "fixed"}
    assert edited["authors"].outcome.text == "21 → 1 query"
    assert edited["authors"].position == edited.position
    assert edited.send({BOOKS: 1}, rows=0) == {}
    edited.edit()
    assert edited.send(LOOPING, "authors") == {"authors": "back"}


def test_without_an_edit_nothing_is_fixed_or_unchanged(dev):
    assert dev.send(LOOPING, "authors") == {}
    assert dev.send({BOOKS: 1, AUTHOR: 40}, "authors") == {}
    assert dev.send({JOIN: 1}) == {}
    assert dev["authors"].outcome == Outcome()


def test_each_edit_is_reported_as_unchanged_once(edited):
    assert edited.send(LOOPING, "authors") == {"authors": "same"}
    assert edited.send(LOOPING, "authors") == {}
    assert edited["authors"].outcome == remarks.UNCHANGED
    edited.edit()
    assert edited.send(LOOPING, "authors") == {"authors": "same"}


def test_each_doubt_is_reported_once_and_a_fix_can_follow(edited):
    assert edited.send({JOIN: 1}, rows=0) == {"authors": "unconfirmed"}
    assert edited.send({JOIN: 1}, rows=0) == {}
    assert edited.send({}, status=302) == {"authors": "unconfirmed"}
    assert edited.send({JOIN: 1}) == {"authors": "fixed"}


def test_a_doubt_is_not_reported_if_nobody_has_touched_the_file(dev):
    dev.version = UNEDITED
    dev.send(LOOPING, "authors")
    dev.edit()
    assert dev.send({BOOKS: 1}, rows=0) == {}
    assert dev["authors"].outcome.change == "unconfirmed"
    assert dev.send({JOIN: 1}) == {"authors": "fixed"}


def test_a_process_with_older_code_changes_nothing(edited):
    edited.send({JOIN: 1})
    assert edited.send(LOOPING, "authors", version=EDITED) == {}
    edited.edit()
    edited.send(LOOPING, "authors")
    assert edited.send({JOIN: 1}, version=edited.version - 10) == {}
    assert edited["authors"].outcome.change == "back"


def test_a_template_that_may_not_be_reloaded_yet_is_not_called_unchanged(edited):
    assert edited.send(LOOPING, "authors", version=edited.version - 1) == {}
    assert edited.send(LOOPING, "authors") == {"authors": "same"}


def test_a_version_that_becomes_certain_is_no_second_edit(edited):
    assert edited.send({AUTHOR: 40}, "authors", version=edited.version - 1) == {"authors": "worse"}
    assert edited.send({AUTHOR: 40}, "authors") == {}
    assert edited["authors"].outcome.change == "worse"


def test_a_doubt_ends_if_the_same_code_keeps_having_the_fault(edited):
    assert edited.send({}, status=302) == {"authors": "unconfirmed"}
    edited.send(LOOPING, "authors")
    edited.send(LOOPING, "authors")
    assert edited["authors"].outcome.change != "unconfirmed"


def test_a_loop_over_a_short_list_is_unchanged_and_a_long_list_adds_no_news(edited):
    assert edited.send({BOOKS: 1, AUTHOR: 2}, rows=2) == {"authors": "same"}
    assert edited["authors"].outcome.lacks_rows
    assert edited.send(LOOPING, "authors") == {}  # that this edit changed nothing is no news


@pytest.mark.parametrize(
    ("calls", "more", "lacks_rows"),
    [
        ({BOOKS: 1, AUTHOR: 2}, {"rows": 2}, True),
        ({BOOKS: 1}, {"rows": 0}, True),
        ({BOOKS: 1}, {"rows": None}, False),
        ({BOOKS: 1}, {"status": 302}, False),
    ],
)
def test_short_lists_do_not_count_as_clean_requests(dev, calls, more, lacks_rows):
    dev.send(LOOPING, "authors")
    dev.send(calls, **more)
    assert dev["authors"].outcome == Outcome(lacks_rows=lacks_rows)
    dev.send(LOOPING, "authors")
    assert dev["authors"].outcome == Outcome()


def test_a_check_without_an_answer_fixes_nothing(edited):
    assert edited.send({JOIN: 1}, is_checked=False) == {}


def test_no_request_fixes_a_race(dev):
    dev.states[ROUTE]["race"] = RouteState({"": make_case(make_request())}, {}, version=EDITED)
    dev.edit()
    assert dev.send({}, name="GET /books") == {}


def test_a_comment_ignores_a_finding_until_it_is_removed(dev):
    dev.send(LOOPING, "authors")
    assert dev.send(LOOPING, accepted=["authors"]) == {"authors": "ignored"}
    assert dev["authors"].outcome.text == "by the comment at views.py:2"
    assert dev.send(LOOPING, "authors") == {"authors": "back"}


def test_the_last_fix_of_a_request_gives_the_whole_gain(dev):
    dev.send({BOOKS: 1, AUTHOR: 20, COVER: 20}, "authors", "covers")
    dev.edit()
    dev.send({BOOKS: 1, AUTHOR: 20, COVER: 10}, "authors", "covers")
    dev.edit()
    assert dev.send({JOIN: 1, COVER: 10}, "covers") == {"authors": "fixed", "covers": "same"}
    dev.edit()
    assert dev.send({JOIN: 1}) == {"covers": "fixed"}
    assert dev["authors"].outcome.text == "31 → 11 queries"
    assert dev["covers"].outcome.text == "41 → 1 query"


def test_a_fix_on_fewer_rows_claims_no_figures(edited):
    edited.send({JOIN: 1}, rows=3)
    assert edited["authors"].outcome == Outcome("fixed", "the loop is gone")


def test_a_renamed_loop_is_neither_fixed_nor_new(edited):
    changes = edited.send({BOOKS: 1, RENAMED: 20}, "renamed")
    assert changes == {"authors": "replaced", "renamed": "same"}


def test_a_loop_on_another_table_takes_nothing_over(edited):
    assert edited.send({BOOKS: 1, COVER: 8}, "covers", rows=8) == {"authors": "unconfirmed"}


def test_a_crash_says_nothing_about_a_known_loop(edited):
    assert edited.send({AUTHOR: 60}, "authors", "crash", status=500) == {}
    assert [*edited.visit.findings] == ["crash"]
    edited.edit()
    assert edited.send({AUTHOR: 60}, "authors", "crash", status=500) == {"crash": "same"}
    edited.edit()
    assert edited.send({JOIN: 1}) == {"authors": "fixed", "crash": "fixed"}


def test_a_fixed_crash_remembers_its_other_urls_until_they_succeed(dev):
    for name in ("GET /a", "GET /b", "GET /c"):
        dev.send({}, "crash", name=name, status=500)
    dev.edit()
    assert dev.send({}, name="GET /d") == {"crash": "unconfirmed"}
    assert dev.send({}, name="GET /a") == {"crash": "fixed"}
    assert dev["crash"].unrepeated == ["GET /b", "GET /c"]
    dev.send({}, name="GET /b")
    dev.send({}, name="GET /c", status=503)
    assert dev["crash"].unrepeated == ["GET /c"]


def test_other_faults_are_fixed_for_all_their_urls(dev):
    for name in ("GET /a", "GET /b"):
        dev.send({AUTHOR: 3}, "twice", name=name)
    dev.edit()
    assert dev.send({AUTHOR: 1}, name="GET /a") == {"twice": "fixed"}
    assert dev["twice"].unrepeated == []


def test_a_route_keeps_the_cases_of_its_last_five_urls(dev):
    for name in "abcdebf":
        dev.send({}, "crash", name=name, status=500)
    assert [*dev["crash"].cases] == [*dev["crash"].first_queries] == [*"cdebf"]


@pytest.mark.parametrize(
    ("between", "expected"),
    [({}, "unconfirmed"), ({"name": "GET /other"}, "fixed"), ({"status": 403}, "fixed")],
)
def test_one_request_does_not_fix_what_came_and_went_without_an_edit(dev, between, expected):
    dev.send({}, "crash", status=500)
    dev.send({}, **between)
    dev.edit()
    assert dev.send({}) == {"crash": expected}


def test_a_url_that_only_older_code_failed_for_has_not_come_and_gone(dev):
    dev.send({}, "crash", name="GET /a", status=500)
    dev.edit()
    dev.send({}, "crash", name="GET /b", status=500)
    dev.send({}, name="GET /a")
    dev.edit()
    assert dev.send({}, name="GET /b") == {"crash": "fixed"}


def test_a_url_that_only_older_code_failed_for_confirms_no_fix(dev):
    dev.send({}, "crash", name="GET /a", status=500)
    dev.edit()
    dev.send({}, "crash", name="GET /b", status=500)
    dev.edit()
    assert dev.send({}, name="GET /a") == {"crash": "unconfirmed"}
    assert dev["crash"].outcome == ("unconfirmed", "repeat GET /b, which had it", True)


@pytest.mark.parametrize(
    ("before", "now", "edit", "reason"),
    [
        ("a", "a", Edit.AT_FAULT, "500 → 200"),
        ("a", "a", Edit.ELSEWHERE, "500 → 200"),
        ("a", "a", Edit.COSMETIC, "changed no code"),
        ("a", "a", Edit.UNSEEN, "changed no code"),
        ("a", "b", Edit.AT_FAULT, "the body differs"),
        ("a", "none", Edit.AT_FAULT, "the body differs"),
        ("none", "a", Edit.AT_FAULT, "the body differs"),
        ("none", "unread", Edit.AT_FAULT, "the body differs"),
        ("none", "none", Edit.ELSEWHERE, "500 → 200"),
        ("a", "unread", Edit.AT_FAULT, "ended before that code"),
        ("unread", "b", Edit.ELSEWHERE, "500 → 200"),
        ("", "", Edit.AT_FAULT, "500 → 200"),
        ("", "", Edit.ELSEWHERE, "cannot be compared"),
        ("a", "", Edit.ELSEWHERE, "cannot be compared"),
    ],
)
def test_a_crash_is_fixed_by_changed_code_and_the_same_body(dev, before, now, edit, reason):
    dev.send({}, "crash", name="POST /books", status=500, body_hash=before)
    dev.edit(edit)
    dev.send({}, name="POST /books", body_hash=now)
    change, text, proves_nothing = dev["crash"].outcome
    assert reason in text
    assert change == ("fixed" if "→" in reason else "unconfirmed")
    assert proves_nothing == ("→" not in reason and "ended" not in reason)


@pytest.mark.parametrize(("before", "expected"), [(7, "fixed"), (8, "unconfirmed"), (0, "fixed")])
def test_a_crash_needs_the_masked_values_of_its_url_too_if_they_were_stored(dev, before, expected):
    dev.send({}, "crash", status=500, url_hash=before)
    dev.edit(Edit.ELSEWHERE)
    assert dev.send({}, url_hash=7) == {"crash": expected}


def test_a_body_that_works_does_not_make_a_crash_come_and_go(dev):
    dev.send({}, "crash", status=500, body_hash="a")
    dev.send({}, body_hash="b")
    dev.edit()
    assert dev.send({}, body_hash="a") == {"crash": "fixed"}


@pytest.mark.parametrize(
    ("edit", "body", "can_end"),
    [(Edit.AT_FAULT, "a", True), (Edit.COSMETIC, "a", False), (Edit.AT_FAULT, "b", False)],
)
def test_many_requests_end_a_crash_that_came_and_went_on_the_same_terms(dev, edit, body, can_end):
    dev.send({}, "crash", status=500, body_hash="a")
    dev.send({}, body_hash="a")
    dev.edit(edit)
    assert dev.send({}, body_hash=body) == {"crash": "unconfirmed"}
    assert dev["crash"].outcome.lacks_rows != can_end


@pytest.mark.parametrize(
    ("edit", "expected"),
    [(Edit.COSMETIC, "unconfirmed"), (Edit.UNSEEN, "fixed"), (Edit.ELSEWHERE, "fixed")],
)
def test_a_comment_fixes_no_other_fault_either(dev, edit, expected):
    dev.send(LOOPING, "authors", "slow")
    dev.edit(edit)
    assert dev.send({JOIN: 1}, ms=9) == {"authors": expected, "slow": expected}


def test_a_slow_first_request_does_not_bring_a_fault_back(dev):
    dev.send({}, "slow")
    dev.edit()
    assert dev.send({}, ms=9) == {"slow": "fixed"}
    dev.edit()
    assert dev.send({}, "slow", is_first=True) == {}
    assert dev.send({}, "slow") == {"slow": "back"}


def test_a_visit_has_the_last_request_of_its_url_among_the_last_thousand_urls(dev):
    dev.send({}, name="kept", ms=1)
    dev.send({}, name="forgotten")
    dev.send({}, name="kept", ms=2)
    for number in range(999):
        dev.send({}, name=str(number))
    dev.send({}, name="kept", ms=3)
    assert dev.visit.earlier == make_request({}, 20, name="kept", ms=2)
    dev.send({}, name="forgotten")
    assert dev.visit.earlier is None
