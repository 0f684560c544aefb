"""What the records of replays make of a race after an edit."""

import pytest
from tests.support.field_worlds import INTERNAL
from tests.support.marked_requests import WEB
from tests.support.race_plans import make_proof

from spanproof.findings.races import LASTING_DAMAGE
from spanproof.findings.replays import RECORD, SPAN, Record, encode_record
from spanproof.serve.edits import remarks
from spanproof.serve.edits.records import BACK, Outcome

ROUTE = "POST /redeem"
PROOF = make_proof((ROUTE, ROUTE), LASTING_DAMAGE, "card.balance")


def send(judging, text, **options):
    window = judging.open_window()
    window.add(WEB, SPAN, INTERNAL, 0, 1, None, {RECORD: text})
    return judging.list_replayed(window, **options)


def prove(judging, route=ROUTE, **options):
    return send(judging, encode_record(Record(route, judging.version, PROOF)), **options)


def decide(judging, verdict, key=PROOF.key, **options):
    decided = PROOF.code, key, verdict, "the reason"
    return send(judging, encode_record(Record(ROUTE, judging.version, decided=decided)), **options)


def read_state(judging, route=ROUTE):
    [state] = judging.database.list_route_states(route).values()
    return state


@pytest.fixture
def raced(judging):
    """A race has been proved, and the code has been edited since."""
    assert prove(judging) == []
    judging.edit()
    return judging


def test_a_second_proof_is_news_only_in_newer_code(raced):
    assert prove(raced) == ["same"]
    assert prove(raced) == []


@pytest.mark.parametrize("verdict", ["fixed", "unconfirmed"])
def test_the_replay_decides_and_gives_its_reason(raced, verdict):
    assert decide(raced, verdict) == [verdict]
    assert read_state(raced).outcome == Outcome(verdict, "the reason")


def test_a_race_whose_fix_was_not_confirmed_is_unchanged_when_it_is_proved_again(raced):
    decide(raced, "unconfirmed")
    assert prove(raced) == ["same"]


@pytest.mark.parametrize(
    ("route", "outcome"), [(ROUTE, BACK), ("POST /refund", remarks.BACK_IN_OTHER_ROUTE)]
)
def test_a_fixed_race_is_back_when_any_route_reaches_its_write(raced, route, outcome):
    decide(raced, "fixed")
    assert prove(raced, route) == ["back"]
    assert read_state(raced, route).outcome == outcome


def test_a_race_that_a_milder_one_replaced_has_never_been_gone(raced):
    decide(raced, "replaced")
    assert prove(raced) == ["same"]


def test_a_comment_ignores_a_race(raced):
    assert prove(raced, accepts=True) == ["ignored"]


def test_only_a_new_and_readable_record_of_this_race_changes_it(raced):
    assert decide(raced, "fixed", is_new=False) == []
    assert decide(raced, "fixed", key="card.owner") == []
    assert send(raced, encode_record(Record(ROUTE, raced.version, skipped="it has no rows"))) == []
    assert send(raced, '{"format": 999}') == []
    assert read_state(raced).outcome == Outcome()
