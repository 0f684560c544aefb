"""What a healthy system does is minor, and its harmful twin is not: hedges, retries and streams."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER
from tests.support.parts import differences
from tests.support.rule_scenes import API, WEB, Scene

import spanproof
from spanproof import Harm, Verdict

ORIGIN, ABANDONED = "status.origin", "pattern.abandoned_work"


def judge(scene):
    assert differences(scene.table, 3) == []
    return spanproof.check(scene.table).verdict


def race(scene, start=0, *, answer_ms=198, error="context canceled", status=200, rival=200):
    """A call that is given up after 200 ms, while its callee works for 900 ms."""
    request = scene.serve(start, 205, status=status)
    scene.get(request, start, answer_ms, "near/b", status=rival)
    loser = scene.get(request, start, 200, status=None, error=error)
    scene.serve(start + 1, 900, "/b", on=API, parent=loser)
    return scene


@pytest.mark.parametrize("error", ["context canceled", "AbortError: This operation was aborted"])
def test_hedged_requests_pass(error):
    scene = Scene(ABANDONED)
    for start in range(0, 30_000, 1000):
        race(scene, start, error=error)
    assert scene.find().impact.harm is Harm.MINOR
    assert judge(scene) is Verdict.HOLDS


@pytest.mark.parametrize(
    ("change", "harm"),
    [
        ({"answer_ms": 151}, Harm.MINOR),
        ({"answer_ms": 149}, None),
        ({"error": "context deadline exceeded"}, None),
        ({"error": "connection reset"}, None),
        ({"status": 500}, None),
        ({"rival": 503}, None),
    ],
)
def test_a_call_is_hedged_only_if_an_answer_cancels_it(change, harm):
    assert race(Scene(ABANDONED), **change).find().impact.harm is harm


def test_hedges_do_not_hide_a_timeout():
    scene = race(race(Scene(ABANDONED)), 1000, error="timeout")
    assert judge(race(scene, 2000)) is Verdict.VIOLATED


def retry(scene, statuses, start=0, *, status=200, pause_ms=50, method="GET"):
    request = scene.serve(start, len(statuses) * (10 + pause_ms), status=status)
    for nth, answer in enumerate(statuses):
        call = scene.get(request, at := start + nth * (10 + pause_ms), 10, status=answer)
        served = scene.serve(at + 1, 8, "/b", on=API, parent=call, status=answer)
        for span in (call, served):
            span.attributes["http.request.method"] = method
    return scene


@pytest.mark.parametrize(
    ("statuses", "more", "harm"),
    [
        ((503, 200), {}, Harm.MINOR),
        ((503, 503, 503, 200), {"method": "POST"}, Harm.MINOR),
        ((200, 503, 200), {}, Harm.MINOR),
        ((200, 503, 200), {"method": "POST"}, Harm.HYGIENE),  # a loop that skips an item
        ((503, 503), {}, Harm.HYGIENE),
        ((200, 503), {}, Harm.HYGIENE),
        ((503, 404), {}, Harm.HYGIENE),
        ((503, 200), {"status": 500}, Harm.FAILURE),
    ],
)
def test_an_error_is_minor_if_its_retry_succeeds(statuses, more, harm):
    assert retry(Scene(ORIGIN), statuses, **more).find().impact.harm is harm


@pytest.mark.parametrize(("pause_ms", "verdict"), [(50, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_a_storm_fails_although_it_ends_well(pause_ms, verdict):
    assert judge(retry(Scene(ORIGIN), (*[503] * 5, 200), pause_ms=pause_ms)) is verdict


@pytest.mark.parametrize(("every", "verdict"), [(2, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_retries_pass_unless_the_first_attempt_never_works(every, verdict):
    scene = Scene(ORIGIN)
    for nth in range(30):
        retry(scene, (200,) if nth % every else (503, 200), nth * 1000)
    assert judge(scene) is verdict


@pytest.mark.parametrize(
    ("kind", "ids", "last_error", "harm"),
    [
        (PRODUCER, "aa", None, Harm.MINOR),
        (PRODUCER, (None, None), None, Harm.MINOR),
        (INTERNAL, "aa", None, Harm.MINOR),
        (PRODUCER, "aa", "locked", Harm.FAILURE),
        (PRODUCER, "ab", None, Harm.FAILURE),
        (INTERNAL, (None, None), None, Harm.FAILURE),
    ],
)
def test_a_job_may_succeed_at_its_next_delivery(kind, ids, last_error, harm):
    scene = Scene(ORIGIN)
    parent = scene.add(WEB, "orders", kind, 0, 1)
    for start, name, error in zip((10, 500), ids, ("locked", last_error), strict=True):
        about = {"messaging.message.id": name} if name else {}
        scene.add(API, "process", CONSUMER, start, 20, parent, about, error=error)
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("method", "kind", "length", "status", "error", "harm"),
    [
        ("LeaseKeepAlive", SERVER, 100, 14, "no leader", Harm.MINOR),
        ("LeaseKeepAlive", CLIENT, 9000, 1, "context canceled", Harm.MINOR),
        ("LeaseKeepAlive", SERVER, 99, 14, "no leader", Harm.FAILURE),
        ("LeaseKeepAlive", SERVER, 9000, 13, "corrupt", Harm.FAILURE),
        ("LeaseKeepAlive", SERVER, 9000, 14, "request timed out", Harm.FAILURE),
        ("LeaseKeepAlive", CLIENT, 9000, 14, "no leader", Harm.FAILURE),
        ("LeaseGrant", SERVER, 9000, 14, "no leader", Harm.FAILURE),
        ("Watch", SERVER, 9000, 14, "no leader", Harm.FAILURE),
        ("Watch", SERVER, 9000, 2, "write: broken pipe", Harm.MINOR),
        ("LeaseGrant", SERVER, 9000, 2, "write: broken pipe", Harm.FAILURE),
    ],
)
def test_a_stream_ends_when_its_client_leaves(method, kind, length, status, error, harm):
    scene = Scene(ORIGIN)
    about = {"rpc.system": "grpc", "rpc.method": method, "rpc.grpc.status_code": status}
    scene.add(API, f"store.Lease/{method}", kind, 0, length, None, about, error=error)
    assert scene.find().impact.harm is harm
