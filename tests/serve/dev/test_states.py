"""The state of a finding, and the line in which the terminal of `dev` says it."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from tests.support.edited_code import N_PLUS_ONE, make_case, make_request
from tests.support.summaries import make_summary

from spanproof.findings.fixes import Fix, parse_fix
from spanproof.findings.spans import SourceLine
from spanproof.serve.dev.terminal import restore_finding, summarise_card
from spanproof.serve.edits.records import Outcome, RouteState
from spanproof.serve.faults.listing import TerminalCard
from spanproof.serve.faults.states import Decision, Exposure, Watch, assess_state, find_state
from spanproof.serve.faults.summaries import Arrival

LAST_CASE = 5  # its position in the store
KNOWN = SimpleNamespace(code=N_PLUS_ONE, identity="known")
OTHER = SimpleNamespace(code=N_PLUS_ONE, identity="other")
OUTSIDE_TESTS = SimpleNamespace(code=N_PLUS_ONE, identity="outside")
SUMMARY = make_summary(
    N_PLUS_ONE, [KNOWN], last=Arrival(LAST_CASE, 0), in_tests={"known": "outside"}
)
FIX = Fix(SourceLine("shop/views.py", 10), "where the books are selected, see a.py:3, too", 0)
CARD = TerminalCard(
    **dict.fromkeys(("id", "message", "advice", "why", "ignore"), ""),
    **{name: [] for name in ("details", "services", "sketches", "instances", "explains")},
    **dict.fromkeys(("first_seen_us", "last_seen_us", "timeline", "diagram", "culprit")),
    code=N_PLUS_ONE,
    severity="warning",
    n_cases=1,
    title="Loop",
    operation="GET /books",
)


def make_watch(n_clean=0, clean_at=-1, change=None, *, lacks_rows=False, **more):
    """Ten clean requests are needed. With a `change`, which may be "", it is that of `dev`."""
    routes = {}
    if change is not None:
        outcome = Outcome(change, "26 → 2 queries", lacks_rows)
        cases = {"GET /books": make_case(make_request())}
        routes["GET /books"] = RouteState(cases, {}, outcome, position=LAST_CASE, **more)
    return Watch([Exposure([("GET /books",)], False, 1, 1, n_clean)], clean_at, routes)


@pytest.mark.parametrize(
    ("watch", "state", "change"),
    [
        (make_watch(9), "open", ""),
        (make_watch(10, LAST_CASE), "not_seen", ""),
        (make_watch(10, LAST_CASE - 1), "regressed", ""),
        (make_watch(0, 0), "regressed", ""),
        (make_watch(0, LAST_CASE), "open", ""),
        (make_watch(0, 0, "better"), "open", "better"),
        (make_watch(change="fixed"), "not_seen", "fixed"),
        (make_watch(10, LAST_CASE, "fixed"), "not_seen", "fixed"),
        (make_watch(change="ignored"), "muted", "ignored"),
        (make_watch(change="back"), "regressed", "back"),
        (make_watch(10, LAST_CASE, "back"), "not_seen", ""),
        (make_watch(10, LAST_CASE, "unconfirmed"), "not_seen", ""),
        (make_watch(10, LAST_CASE, "unconfirmed", lacks_rows=True), "open", "unconfirmed"),
        (make_watch(10, LAST_CASE, "unconfirmed", is_intermittent=True), "not_seen", "fixed"),
        (make_watch(9, -1, "unconfirmed", is_intermittent=True), "open", "unconfirmed"),
        (make_watch(10, LAST_CASE, "same", is_intermittent=True), "not_seen", ""),
    ],
)
def test_requests_and_edits_decide_the_state(watch, state, change):
    found = assess_state(SUMMARY, watch, None)
    assert (found.state, found.change) == (state, change)


@pytest.mark.parametrize(
    ("decision", "state", "is_due_to_change"),
    [
        (Decision("muted", 0, N_PLUS_ONE, [KNOWN]), "muted", True),
        (Decision("muted", 0, N_PLUS_ONE, [OUTSIDE_TESTS]), "muted", True),
        (Decision("muted", 9, N_PLUS_ONE, [OTHER]), "open", False),
        (Decision("resolved", LAST_CASE + 1, N_PLUS_ONE, []), "resolved", True),
        (Decision("resolved", LAST_CASE, N_PLUS_ONE, []), "regressed", False),
    ],
)
def test_a_decision_holds_until_a_case_contradicts_it(decision, state, is_due_to_change):
    found = assess_state(SUMMARY, make_watch(change="better"), decision)
    assert (found.state, found.is_due_to_change) == (state, is_due_to_change)


def test_a_resolved_finding_that_came_back_can_be_fixed_again():
    resolved = Decision("resolved", 0, N_PLUS_ONE, [])
    assert assess_state(SUMMARY, make_watch(change="fixed"), resolved).state == "not_seen"


def test_the_reason_begins_with_what_became_of_a_decision():
    def explain(decision):
        return find_state(SUMMARY, Watch(), decision).state_reason

    assert explain(Decision("resolved", 0, N_PLUS_ONE, [])).startswith(
        "It came back after it was resolved. No"
    )
    assert explain(Decision("muted", 0, N_PLUS_ONE, [OTHER])).startswith(
        "It was muted, but now occurs"
    )


@pytest.mark.parametrize(
    ("watch", "reason"),
    [
        (Watch(), "No request is known that could show whether it is fixed."),
        (make_watch(10), "That takes 10 requests to GET /books without it; so far: 9."),
        (make_watch(10, LAST_CASE), "Not seen in the last 10 requests to GET /books."),
        (make_watch(change=""), "Not fixed yet. Edit the code, and request GET /books again."),
        (make_watch(change="same"), "Unchanged: 26 → 2 queries."),
    ],
)
def test_the_reason_says_what_decided(watch, reason):
    assert find_state(SUMMARY, watch, None).state_reason.endswith(reason)


@pytest.mark.parametrize(
    ("state", "change", "text", "word", "reason"),
    [
        ("not_seen", "fixed", "2 queries", "fixed", "2 queries"),
        ("open", "same", "2 queries", "unchanged", "Loop; 2 queries"),
        ("open", "better", "2 in GET /books", "better", "2 in GET /books"),
        ("muted", "better", "2 queries", "muted", "Loop"),
        ("muted", "ignored", "a comment", "ignored", "Loop; a comment"),
        ("regressed", "better", None, "back", "Loop"),
        ("not_seen", "", None, "not seen lately", "Loop; 0 requests without it"),
    ],
)
def test_a_line_says_the_change_or_else_the_state(state, change, text, word, reason):
    card = replace(CARD, state=state, change=change, change_text=text)
    assert summarise_card(card).plain == f"{word}: {N_PLUS_ONE}: {reason}"


def test_a_card_keeps_its_fix():
    card = replace(CARD, fix=str(FIX), diff="a diff")
    assert restore_finding(card).fix == FIX._replace(diff="a diff")
    assert " at shop/views.py:10: " in summarise_card(card).plain
    assert restore_finding(CARD).fix is None


def test_the_fix_that_a_release_stored_is_read():
    fix = parse_fix(r"fix at C:\my shop\views.py:10, where it is; expect 1 query")
    assert fix == Fix(SourceLine(r"C:\my shop\views.py", 10), "where it is; expect 1 query", 0)
