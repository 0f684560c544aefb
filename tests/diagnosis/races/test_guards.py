"""Guards that are passed twice although the rows are right, and races beyond the database."""

import ast

import pytest
from tests.support.race_worlds import make_answer
from tests.support.staged_races import make_visit, stage

from spanproof.diagnosis.races.proofs import write_proof
from spanproof.diagnosis.races.text import describe_race
from spanproof.findings.races import GUARD_PASSED_TWICE, HARMLESS, OVERWRITTEN_COLUMN, WRONG_ROWS
from spanproof.findings.replays import Proof
from spanproof.probe.races.answers import has_credential
from spanproof.probe.races.model import CACHE, NOTIFICATION, RESULT, Answer, Ending

ENDED = Answer((Ending(RESULT, ""),))
CHARGES = "pay.example/v1/charges"


def prove(race, route="POST /a", other=None, **of_other) -> Proof:
    first = make_visit(route, writes=("UPDATE",))
    return write_proof(race, None, (first, make_visit(other, **of_other) if other else first))


def take(db, success=200, refusal=409):
    kayak = db.get("kayak")
    if not kayak.free:
        return refusal
    kayak.free -= 1
    kayak.save()
    return success


def consume(db, table, success=200, sessions=0):
    if not db.get(table):
        return 410
    db.delete(table)
    for _ in range(sessions):
        db.insert("django_session", guest=1)
    return success


# Right rows


@pytest.mark.parametrize(
    ("success", "refusal", "code"),
    [
        (200, 409, GUARD_PASSED_TWICE),
        (302, 200, GUARD_PASSED_TWICE),  # a form with errors
        (make_answer(302, "/done"), make_answer(302, "/sold-out"), GUARD_PASSED_TWICE),
        (201, 200, HARMLESS),
    ],
)
def test_the_last_item_is_shown_in_full_if_the_second_is_turned_away(success, refusal, code):
    proof = prove(stage({"kayak": {"free": 1}}, lambda db: take(db, success, refusal)))
    assert proof.code == code
    assert ("although the rows look right" in proof.gist) == (code == GUARD_PASSED_TWICE)


@pytest.mark.parametrize(
    ("route", "other", "code"),
    [
        ("DELETE /kayaks", None, HARMLESS),
        ("POST /kayaks/1/delete", None, HARMLESS),
        ("POST /kayaks/1/cancel_booking", None, HARMLESS),
        ("POST /kayaks/1/undelete", None, GUARD_PASSED_TWICE),
        ("POST /kayaks/1/cancel", "POST /kayaks/1/confirm", GUARD_PASSED_TWICE),
    ],
)
def test_it_does_no_harm_if_both_want_something_gone(route, other, code):
    assert prove(stage({"kayak": {"free": 1}}, take), route, other).code == code


@pytest.mark.parametrize(
    ("table", "how", "code"),
    [
        ("note", {}, HARMLESS),
        ("gift_voucher", {}, GUARD_PASSED_TWICE),
        ("note", {"sessions": 1}, GUARD_PASSED_TWICE),
        ("note", {"success": make_answer(has_credential=True)}, GUARD_PASSED_TWICE),
    ],
)
def test_a_deleted_row_counts_only_if_it_has_granted_something(table, how, code):
    race = stage({table: {"guest": 1}}, lambda db: consume(db, table, **how))
    assert prove(race).code == code
    assert prove(race, "DELETE /a").code == HARMLESS


def test_a_code_that_logs_in_twice_is_not_blamed_on_the_time_of_the_login():
    def log_in(db):
        db.get("user")
        device = db.get("device")
        if device.last_code == 7:
            return db.update("device", failures=1) and 200
        db.update("device", last_code=7)
        db.update("user", last_login="2030-01-02 10:00:00")
        return 302

    rows = {"user": {"last_login": None}, "device": {"last_code": 6, "failures": 0}}
    proof = prove(stage(rows, log_in, pause=2))
    assert (proof.code, proof.table) == (GUARD_PASSED_TWICE, "device")


def test_a_guard_that_is_only_about_a_session_is_harmless():
    race = stage({"django_session": {"guest": 1}}, lambda db: consume(db, "django_session"))
    assert prove(race).code == HARMLESS


@pytest.mark.parametrize(
    ("cookie", "body", "is_credential"),
    [
        ("sessionid=abc; Path=/", b"", True),
        ('sessionid=""; Max-Age=0', b"", False),
        ("session=; Max-Age=0", b"", False),
        ("csrftoken=abc", b'{"csrf_token": "abc"}', False),
        ("messages=abc; Path=/auth", b'{"token": null}', False),
        ("theme=dark", b'{"access_token": "abc"}', True),
    ],
)
def test_what_counts_as_a_credential(cookie, body, is_credential):
    assert has_credential([("Set-Cookie", cookie)], body) is is_credential


def test_a_lock_in_memory_makes_any_race_minor_and_is_named():
    race = stage({"kayak": {"free": 1}}, take)._replace(is_locked_in_memory=True)
    proof = prove(race)
    assert proof.code == HARMLESS
    assert proof.gist.startswith("only a lock in memory")
    assert "between the processes of a server" in describe_race(race)


# Outside calls


def pay(db, key="", refusal=409, *, adds_row=False):
    if db.get("booking").paid:
        return refusal
    db.call(CHARGES, key)
    db.update("booking", paid=True)
    if adds_row:
        db.insert("payment", euros=5)
    return 200


@pytest.mark.parametrize("pause", [1, 2])
@pytest.mark.parametrize("refusal", [409, 200])
def test_a_second_charge_is_shown_in_full_whatever_the_answers(refusal, pause):
    race = stage({"booking": {"paid": False}}, lambda db: pay(db, refusal=refusal), pause=pause)
    proof = prove(race)
    assert (proof.code, proof.kind) == (GUARD_PASSED_TWICE, "check, then update")
    assert proof.gist.endswith(f"POST {CHARGES} is sent 2 times instead of 1")
    assert [row.text for row in proof.schedule].count(f"call POST {CHARGES}") == 2
    assert f"before the call POST {CHARGES}" in proof.advice
    assert "a mock for the call" in proof.test
    assert proof.database == "PostgreSQL"


@pytest.mark.parametrize(("adds_row", "code"), [(False, HARMLESS), (True, GUARD_PASSED_TWICE)])
def test_one_idempotency_key_charges_once_but_does_not_protect_rows(adds_row, code):
    proof = prove(stage({"booking": {"paid": False}}, lambda db: pay(db, "7", adds_row=adds_row)))
    assert proof.code == code
    assert "is sent" not in "".join(proof.outcomes)
    assert "idempotency" not in proof.advice


@pytest.mark.parametrize(
    ("column", "method", "code"),
    [
        ("unsent", "PUT", HARMLESS),
        ("stock", "POST", HARMLESS),
        ("stock", "PUT", GUARD_PASSED_TWICE),
    ],
)
def test_an_identical_put_does_not_excuse_that_both_get_the_last_one(column, method, code):
    def take(db):
        if not getattr(db.get("item"), column):
            return 409
        db.call(CHARGES, "the same", method)
        db.update("item", **{column: 0})
        return 200

    assert prove(stage({"item": {column: 1}}, take)).code == code


# Jobs, and routes that answer as usual


def settle(db, answer=200):
    if not db.get("top_up").settled:
        db.update("top_up", settled=True)
        db.insert("credit", euros=5)
    return answer


@pytest.mark.parametrize(
    ("other", "writes", "code"),
    [
        ("GET /return", (), GUARD_PASSED_TWICE),
        ("GET /return", ("UPDATE",), WRONG_ROWS),
        ("POST /a", (), WRONG_ROWS),
    ],
)
def test_a_silent_guard_counts_for_a_route_that_has_found_its_work_done(other, writes, code):
    race = stage({"top_up": {"settled": False}}, settle)
    proof = prove(race, "POST /a", other, writes=writes)
    assert proof.code == code


def test_a_job_against_itself_has_no_status_and_a_test_that_calls_it():
    race = stage({"top_up": {"settled": False}}, lambda db: settle(db, ENDED))
    proof = prove(race, "job billing.tasks.settle")
    assert proof.code == GUARD_PASSED_TWICE
    assert proof.message == (
        "job billing.tasks.settle twice at once: both get past the check that stops the second; "
        "credit gets 2 new rows instead of 1"
    )
    assert proof.outcomes[0] == "As in a serial order, both end without an error."
    assert 'assert_no_race(lambda: settle("FILL IN"))' in proof.test
    ast.parse(proof.test)


def test_a_job_that_undoes_a_request_is_an_overwrite():
    def count_words(db):
        listing = db.get("listing")
        listing.words = 4
        listing.save()
        return ENDED

    rows = {"listing": {"words": 0, "price": 80}}
    race = stage(rows, count_words, lambda db: db.update("listing", price=95) and 200)
    proof = prove(race, "job count_words", "POST /price")
    assert proof.code == OVERWRITTEN_COLUMN
    assert proof.outcomes[0] == "As in a serial order, A ends without an error and B answers 200."


# Keys of a cache


def count_try(db, key="tries:7", *, logs=False):
    db.write_key(key, (db.read_key(key) or 0) + 1)
    if logs:
        db.insert("attempt", door=7)


@pytest.mark.parametrize("logs", [False, True])
@pytest.mark.parametrize(
    ("before", "after"), [({}, "1 instead of 2"), ({"tries:7": 4}, "5 instead of 6")]
)
def test_a_lost_count_in_a_cache_is_named_by_its_pattern(before, after, logs):
    proof = prove(stage({CACHE: before}, lambda db: count_try(db, logs=logs)))
    assert (proof.code, proof.kind) == (WRONG_ROWS, "lost update")
    assert proof.gist == f"the cache's key tries:? is {after}"
    assert [row.text for row in proof.schedule if row.role] == ["cache GET (stale)", "cache SET"]
    assert "incr()" in proof.advice
    assert proof.key.startswith("cache in ")
    assert proof.database == ("PostgreSQL" if logs else "")


def test_a_count_of_refused_requests_is_not_right_just_because_they_were_refused():
    assert prove(stage({}, lambda db: count_try(db) or 403)).code == WRONG_ROWS


def test_neither_a_key_nor_its_text_is_shown():
    def append(db):
        db.write_key("reset:ada@example.org", (db.read_key("reset:ada@example.org") or "") + "qwz")

    proof = prove(stage({}, append))
    assert proof.gist == "the cache's key reset:? has a wrong value, which is not shown"
    assert not any(text in repr(proof) for text in ("ada@", "qwz"))


@pytest.mark.parametrize(
    ("route", "address", "hit", "code"),
    [
        ("GET /places", "maps.example/find", 200, HARMLESS),
        ("POST /places", "maps.example/_search", 200, HARMLESS),
        ("POST /codes", "sms.example/messages", 200, GUARD_PASSED_TWICE),
        ("GET /codes", "sms.example/messages", 429, GUARD_PASSED_TWICE),
    ],
)
def test_a_look_up_that_fills_a_cache_twice_is_harmless(route, address, hit, code):
    def view(db):
        if db.read_key("answer:7"):
            return hit
        db.call(address)
        db.write_key("answer:7", "yes")
        return 200

    assert prove(stage({}, view), route).code == code


@pytest.mark.parametrize("opens_session", [False, True])
def test_a_code_in_a_cache_that_is_used_twice(opens_session):
    def verify(db):
        if not db.read_key("otp:7"):
            return 400
        db.write_key("otp:7", None)
        if opens_session:
            db.insert("django_session", guest=7)
        return 200

    proof = prove(stage({CACHE: {"otp:7": "123456"}}, verify))
    assert proof.code == GUARD_PASSED_TWICE
    assert "GETDEL" in proof.advice
    assert "123456" not in repr(proof)


def change_steps(race, system=None, **change):
    steps = (
        one._replace(**change) if system in (None, one.system) else one for one in race.run.steps
    )
    return race._replace(run=race.run._replace(steps=tuple(steps)))


def stage_beside_a_cache():
    def count(db):
        kayak = db.get("kayak")
        db.write_key("seen", "1")
        db.send(NOTIFICATION)
        kayak.free -= 1
        kayak.save()

    return stage({"kayak": {"free": 5}}, count)


def test_a_race_behind_a_released_lock_is_newer_than_the_release():
    race = stage_beside_a_cache()
    assert (prove(race).revision, prove(change_steps(race, takes_lock=True)).revision) == (1, 3)


def test_a_pipeline_makes_a_race_newer_than_the_release_only_if_it_takes_part():
    in_cache = stage({CACHE: {}}, lambda db: count_try(db, logs=False))
    assert prove(in_cache).revision == 1
    for race, revision in ((in_cache, 3), (stage_beside_a_cache(), 1)):
        assert prove(change_steps(race, CACHE, tables=("tries:7", "b"))).revision == revision
    assert prove(change_steps(stage_beside_a_cache(), CACHE, verb="SADD+SET")).revision == 1


def test_a_notification_makes_a_race_newer_than_the_release_only_if_it_is_repeated():
    def announce(db):
        kayak = db.get("kayak")
        if kayak.free:
            db.update("kayak", free=0)
            db.send(NOTIFICATION)

    assert prove(stage({"kayak": {"free": 1}}, announce)).revision == 3
    assert prove(stage_beside_a_cache()).revision == 1
