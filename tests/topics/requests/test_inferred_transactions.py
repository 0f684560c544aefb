"""Calls and messages within transactions whose BEGIN has no span, and their look-alikes."""

import pytest
from tests.support.connection_scenes import JDBC, SQLX, Connections

CALL, SEND = "pattern.call_in_transaction", "pattern.sent_before_commit"


def play(code, steps, driver=JDBC):
    scene = Connections(code)
    scene.play(steps, driver=driver)
    return scene


@pytest.mark.integration
@pytest.mark.parametrize(
    ("steps", "is_found"),
    [
        ("method( W ) call commit", True),
        ("query( L ) call commit", True),
        ("persist call commit( W )", True),
        ("findById( find( R ) ) call commit( W )", True),
        ("acquire method( W ) call commit( COMMIT COMMIT )", True),
        ("query( W ) call ROLLBACK COMMIT", True),
        ("query( W ) method( query( R ) commit ) call commit", True),
        ("query( R ) call commit( W )", False),
        ("method( find( R ) ) call commit( W )", False),
        ("findById( find( R ) commit ) call commit( W )", False),
        ("W call commit", False),
        ("mapper( W ) call commit", False),
        ("query( W ) commit call commit", False),
        ("query( W ) call", False),
        ("query( W ) call method( query( R ) commit )", False),
        ("persist( W! ) call commit( W )", False),
        ("query( W@1 ) call commit@2", False),
        ("acquire R commit( W COMMIT COMMIT ) call R commit( COMMIT COMMIT )", False),
        # Without an ORM
        ("acquire W call W COMMIT COMMIT", True),
        ("acquire R call W COMMIT", False),
        ("acquire W call acquire W COMMIT", False),
        ("acquire:100 W call W COMMIT", False),
        ("acquire W COMMIT call COMMIT", False),
    ],
)
def test_a_call_is_in_a_transaction_only_if_a_span_before_it_proves_one(steps, is_found):
    assert play(CALL, steps).is_found() == is_found


@pytest.mark.parametrize(
    ("steps", "driver", "is_found"),
    [
        ("W call COMMIT", SQLX, True),
        ("L call W COMMIT", SQLX, True),
        ("W call W COMMIT", SQLX, False),
        ("R call COMMIT", SQLX, False),
        ("W call BEGIN COMMIT", SQLX, False),
        ("W call COMMIT", "another library", False),
    ],
)
def test_a_bare_commit_proves_only_its_last_write_and_locks(steps, driver, is_found):
    assert play(CALL, steps, driver).is_found() == is_found


@pytest.mark.parametrize("code", [CALL, SEND])
@pytest.mark.parametrize(("commit", "is_found"), [(300, True), (15, False)])
def test_a_commit_may_be_an_event_of_the_connection(code, commit, is_found):
    scene = Connections(code)
    request = scene.serve(0, 400)
    scene.hold(request, 1, 390, acquired=2, commit=commit)
    scene.run(request, 10, "W")
    scene.add_step("call" if code == CALL else "send", request, 20, 200, JDBC)
    assert scene.is_found() == is_found


def test_a_write_on_another_connection_is_not_in_the_transaction():
    scene = Connections(CALL)
    request = scene.serve(0, 400)
    scene.hold(request, 1, 390, acquired=2, commit=300)
    scene.hold(request, 5, 10, acquired=6)
    scene.run(request, 10, "W")
    scene.get(request, 20, 200)
    assert not scene.is_found()


@pytest.mark.parametrize(
    ("steps", "is_found"),
    [
        ("persist( W ) send commit", True),
        ("persist send commit( W )", True),
        ("BEGIN persist send commit( W COMMIT )", True),
        ("acquire W send COMMIT COMMIT", True),
        ("persist send commit", False),
        ("persist send commit!( W )", False),
        ("persist( W ) send ROLLBACK COMMIT", False),
        ("send persist commit( W )", False),
        ("method( persist commit( W ) ) send commit", False),
        ("BEGIN persist COMMIT BEGIN send W COMMIT", False),
        # Plain JDBC under an ORM's transaction manager
        ("acquire W send commit( COMMIT COMMIT )", True),
        ("acquire:200 W send W commit", True),
        ("acquire query( R ) commit W send R commit", True),
        ("acquire query( R ) commit acquire W send commit", True),
        ("acquire W commit( COMMIT COMMIT ) send", False),
        ("acquire W send", False),
        ("acquire R send commit", False),
        ("W send commit", False),
        ("acquire W send acquire W commit( COMMIT COMMIT )", False),
        ("acquire query( R ) acquire W send commit", False),
        ("acquire query( R ) commit acquire W send query( R ) commit", False),
        ("acquire W send method( query( R ) commit )", False),
    ],
)
def test_a_message_is_early_after_a_write_or_a_delayed_save(steps, is_found):
    assert play(SEND, steps).is_found() == is_found


@pytest.mark.parametrize(("code", "step"), [(CALL, "call"), (SEND, "send")])
def test_only_a_write_that_joins_an_orms_transaction_is_newer_than_the_release(code, step):
    assert play(code, f"query( W ) {step} commit").find().impact.revision == 1
    assert play(code, f"BEGIN W {step} COMMIT").find().impact.revision == 1
    assert play(code, f"acquire W {step} commit").find().impact.revision == 3
    assert play(code, f"acquire W {step} commit( W )").find().impact.revision == 3
    assert play(code, f"acquire W query( W ) {step} commit").find().impact.revision == 1


def test_advice_names_spring_only_if_the_request_shows_it():
    assert "@TransactionalEventListener" in play(SEND, "method( W ) send commit").find().advice
    advice = play(SEND, "persist( W ) send commit").find().advice
    assert advice == "send it after the transaction has committed"
