"""The outcome of a whole fault, from those of its routes."""

import pytest
from tests.support.edited_code import AUTHOR, COVER, make_case, make_request

from spanproof.serve.edits.records import BACK, Outcome, RouteState, join_routes

OLD, NEW = 1, 3  # versions


def make_state(change="", *, loop=AUTHOR, last_seen=OLD, position=5, lacks_rows=False, **more):
    """Return a state whose outcome is of the new code, and has the text "why"."""
    cases = {"GET /books": make_case(make_request(version=last_seen), loop)}
    outcome = Outcome(change, "why" if change else "", lacks_rows)
    return RouteState(cases, {}, outcome, NEW if change else last_seen, position, **more)


def join(last_case=1, **routes):
    return join_routes(routes, last_case)


def test_without_an_outcome_only_a_lack_of_rows_is_passed_on():
    assert join() == join(a=make_state()) == Outcome()
    assert join(a=make_state(), b=make_state(lacks_rows=True)) == Outcome(lacks_rows=True)


@pytest.mark.parametrize("change", ["same", "better", "worse", "back", "unconfirmed", "replaced"])
def test_an_outcome_names_its_route_if_there_are_several(change):
    assert join(a=make_state(change)) == Outcome(change, "why")
    assert join(a=make_state(change), b=make_state()) == Outcome(change, "why (a)")


def test_the_latest_outcome_counts_unless_it_is_a_doubt():
    assert join(a=make_state("worse", position=6), b=make_state("same")).change == "worse"
    assert join(a=make_state("worse", position=4), b=make_state("same")).change == "same"
    assert join(a=make_state("unconfirmed", position=6), b=make_state("same")).change == "same"


def test_a_fix_names_the_routes_and_urls_that_were_not_requested_again():
    fixed = make_state("fixed")
    assert join(a=fixed) == Outcome("fixed", "why in a")
    assert join(a=fixed, b=fixed) == Outcome("fixed", "why in a, why in b")
    assert join(a=fixed, b=make_state("ignored", position=4)) == Outcome("fixed", "why in a")
    assert join(a=fixed, b=make_state()) == Outcome("fixed", "why in a; not requested again: b")
    crashed = make_state("fixed", unrepeated=["u", "v", "w"])
    assert join(a=crashed).text == "why in a; not requested again: u, v, w"
    assert (
        join(a=crashed, b=make_state()).text == "why in a; not requested again: b, u, v and 1 more"
    )


def test_a_fix_in_only_some_routes_is_better():
    fixed = make_state("fixed")
    still = Outcome("better", "why in a, but it still occurs in b")
    assert join(a=fixed, b=make_state(last_seen=NEW)) == still
    assert join(a=fixed, b=make_state(loop=COVER)) == Outcome("better", "why in a; request b too")
    assert (
        join(a=fixed, b=make_state(loop=COVER), c=make_state("fixed", loop=COVER)).change == "fixed"
    )


@pytest.mark.parametrize("change", ["fixed", "ignored"])
def test_a_case_after_the_fix_brings_the_fault_back(change):
    assert join(last_case=5, a=make_state(change, position=5)).change == change
    assert join(last_case=6, a=make_state(change, position=5)) == BACK


def test_a_comment_needs_no_request_to_the_other_routes():
    assert join(a=make_state("ignored"), b=make_state(loop=COVER)) == Outcome("ignored", "why")
