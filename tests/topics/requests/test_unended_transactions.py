"""Routes whose transactions never end, and ends that only lack their span."""

import pytest
from tests.support.connection_scenes import PGX, Connections
from tests.support.field_worlds import Machine
from tests.support.parts import differences

from spanproof.calls.unended_transactions import Sign, are_leaked
from spanproof.vocabulary.calls import UNFINISHED

GO, PG = Machine("web", {"telemetry.sdk.language": "go"}), "@opentelemetry/instrumentation-pg"
USUAL = {Sign.KNOWN, Sign.ENDS, Sign.ROUTE_ENDS, Sign.RECOVERS}


@pytest.mark.parametrize(
    ("n_unended", "n_others", "signs", "is_leaked"),
    [
        (1, 0, {Sign.KNOWN}, True),
        (1, 0, {Sign.ENDS}, True),
        (9, 0, set(), False),
        (9, 0, {Sign.KNOWN, Sign.STRAY_END}, False),
        (9, 0, {Sign.KNOWN, Sign.RECOVERS}, False),
        (9, 1, {Sign.KNOWN}, False),
        (2, 2, USUAL, True),
        (2, 3, USUAL, False),
        (1, 0, USUAL, False),
        (9, 0, USUAL - {Sign.KNOWN}, False),
    ],
)
def test_a_missing_end_needs_more_evidence(n_unended, n_others, signs, is_leaked):
    assert are_leaked(n_unended, n_others, signs) == is_leaked


def starve(steps="BEGIN W", driver=PGX, on=GO):
    """Three requests, and then a victim that waits from 500 to 1300 ms."""
    scene = Connections("pattern.pool_timeout")
    for start in (0, 20, 40):
        scene.play(steps, start, "/reserve", driver=driver, on=on)
    error = "timeout exceeded when trying to connect"
    scene.serve(500, 800, "/victim", status=500, error=error, on=on)
    return scene


def list_holders(scene):
    return [one.evidence["holder"] for one in scene.find_all()]


def test_the_leaking_route_is_named_with_its_fix():
    finding = starve().find()
    assert "GET /reserve has ended without returning 3 connections" in finding.message
    assert "defer tx.Rollback(ctx)" in finding.advice
    assert finding.impact.revision == 3


@pytest.mark.parametrize(
    ("steps", "is_found"),
    [
        ("BEGIN W COMMIT BEGIN W", True),
        ("BEGIN W!", True),
        ("BEGIN W COMMIT", False),
        ("BEGIN W ROLLBACK!", False),
        ("BEGIN!", False),
    ],
)
def test_any_end_returns_the_connection(steps, is_found):
    assert starve(steps).is_found() == is_found


def test_another_library_must_have_recorded_an_end():
    scene = starve(driver=PG, on=Machine("web"))
    assert not scene.is_found()
    scene.play("BEGIN W COMMIT", 60, "/pay", driver=PG, on=Machine("web"))
    assert "`finally`" in scene.find().advice


def test_ends_in_traces_of_their_own_excuse_the_route():
    scene = starve()
    scene.add_step("COMMIT", scene.spans[0], 10, 1, PGX).parent = None
    assert not scene.is_found()


def test_a_pool_that_recovers_had_no_leak():
    scene = starve()
    scene.play("R", 2000, driver=PGX, on=GO)
    assert not scene.is_found()
    scene.play("BEGIN W COMMIT", 60, "/reserve", driver=PGX, on=GO)
    assert list_holders(scene) == ["GET /reserve"]


def test_a_slow_holder_is_not_hidden_by_ends_without_spans():
    scene = starve()
    scene.play("BEGIN pause:2000 COMMIT", 100, "/slow", driver=PGX, on=GO)
    assert list_holders(scene) == ["GET /slow"]


@pytest.mark.parametrize("cut", ["no request", "unfinished", "lost span"])
def test_a_request_that_is_not_whole_proves_nothing(cut):
    scene = starve()
    for request in [span for span in scene.spans if span.name == "GET /reserve"]:
        if cut == "no request":
            scene.spans.remove(request)
        elif cut == "unfinished":
            request.attributes[UNFINISHED[0]] = True
        else:
            lost = scene.add_step("method", request, 1, 1, PGX)
            scene.add_step("R", lost, 1, 1, PGX)
            scene.spans.remove(lost)
    assert not scene.is_found()


@pytest.mark.extended
@pytest.mark.compiled
def test_parts_give_the_findings_of_the_whole():
    assert differences(starve().table, 3, only="pattern,status") == []
