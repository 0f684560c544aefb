"""A race is dropped if it exists only because two calls get the id of the one real call."""

import pytest
from tests.support.staged_races import make_visit, stage

from spanproof.diagnosis.races.proofs import write_proof
from spanproof.probe.races.model import Exchange
from spanproof.probe.races.shared_answers import rests_on_shared_answer

CHARGES = "pay.example/charges"


def record(answer='{"id": "ch_81", "customer": {"id": "cus_7"}}', path=""):
    return [
        Exchange(
            "POST", f"https://{CHARGES}{path}", answer=b"HTTP/1.1 200 OK\r\n\r\n" + answer.encode()
        )
    ]


def order(db, key="", remote_id="ch_81", *, is_unique=False):
    db.call(CHARGES, key)
    if db.exists("charge", remote_id=remote_id):
        return 200
    return 200 if db.insert("charge", is_unique=is_unique, remote_id=remote_id) else 500


@pytest.mark.parametrize("is_unique", [False, True])
@pytest.mark.parametrize(
    ("how", "exchanges", "is_dropped"),
    [
        ({}, record(), True),
        ({"key": "7"}, record(), False),  # the real service would give one id too
        ({"remote_id": "cus_7"}, record(), False),
        ({}, record(path="/ch_81/capture"), False),
        ({"remote_id": "1"}, record('{"id": 1}'), False),
    ],
)
def test_two_orders_do_not_race_for_the_row_of_a_new_id(how, exchanges, is_dropped, is_unique):
    race = stage({}, lambda db: order(db, is_unique=is_unique, **how), pause=2)
    assert rests_on_shared_answer(race, exchanges) is is_dropped


def test_a_guarded_call_counts_although_another_one_is_always_repeated():
    def subscribe(db):
        db.call("pay.example/subscriptions")
        if db.exists("charge", remote_id="ch_81"):
            return 200
        db.call(CHARGES)
        return 200 if db.insert("charge", is_unique=True, remote_id="ch_81") else 500

    race = stage({}, subscribe, pause=2)
    assert not rests_on_shared_answer(race, record())
    proof = write_proof(race, None, (make_visit(), make_visit()))
    assert proof.gist.startswith("both get past the check that stops the second; ")
    assert proof.advice.startswith("first lock a row that both share")


def test_a_double_charge_is_blamed_on_its_check_and_not_on_the_id_that_clashes():
    def pay(db):
        if db.get("booking").paid:
            return 409
        db.call(CHARGES)
        if not db.insert("charge", is_unique=True, remote_id="ch_81"):
            return 500
        return db.update("booking", paid=True) and 200

    race = stage({"booking": {"paid": False}}, pay)
    assert not rests_on_shared_answer(race, record())
    proof = write_proof(race, None, (make_visit(), make_visit()))
    assert proof.code == "replay.guard_passed_twice"
    assert proof.advice.startswith("lock the row of booking at the stale read")
