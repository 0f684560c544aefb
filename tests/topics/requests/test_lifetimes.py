"""What happens only while a server starts or stops is minor, and a job is neither."""

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.trace import SpanKind, StatusCode
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL
from tests.support.parts import differences
from tests.support.request_worlds import asks
from tests.support.rule_scenes import API, WEB, Scene

import spanproof
from spanproof import Harm

CODE = "status.origin"
MISSING = 'relation "versions" does not exist'
S = 1000  # milliseconds


def fail(scene, start, message=MISSING, *, length=10, name="migrate", kind=INTERNAL):
    return scene.add(WEB, name, kind, start, length, error=message)


def serve(scene, start, n=3, **more):
    return [scene.serve(start + nth * S, 20, **more) for nth in range(n)]


def is_minor(scene):
    return scene.find().impact.harm is Harm.MINOR


def test_an_error_of_the_start_is_minor_and_keeps_its_identity():
    scene = Scene(CODE)
    fail(scene, 0)
    alone = scene.find()
    scene = Scene(CODE)
    fail(scene, 0)
    serve(scene, S)
    finding = scene.find()
    assert (alone.impact.harm, finding.impact.harm) == (Harm.FAILURE, Harm.MINOR)
    assert any("only while the server starts" in text for text in finding.details)
    assert (finding.identity, finding.subject) == (alone.identity, alone.subject)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("errors", "first_request", "n_requests", "expected"),
    [
        ([0], 10, 3, True),
        ([0], 9, 3, False),  # it ends during a request
        ([0, 1500], S, 3, False),
        ([300 * S - 10], 301 * S, 3, True),
        ([300 * S], 301 * S, 3, False),  # long after the first span
        ([0], 60 * S, 3, True),
        ([0], 61 * S, 19, False),  # an idle server
        ([0], 61 * S, 20, True),
        ([0, 30 * S], 31 * S, 31, True),
        ([0, 30 * S], 31 * S, 29, False),  # the recording ends before a third run is due
    ],
)
def test_the_times_of_a_start(errors, first_request, n_requests, expected):
    scene = Scene(CODE)
    scene.add(WEB, "connect", CLIENT, 0, 1)
    for start in errors:
        fail(scene, start)
    serve(scene, first_request, n_requests)
    assert is_minor(scene) == expected
    assert not differences(scene.table, 3)


def test_the_probe_says_by_itself_what_belongs_to_a_start():
    scene = Scene(CODE)
    fail(scene, 0).library = "spanproof.probe"
    serve(scene, S)
    assert not is_minor(scene)


@pytest.mark.parametrize(("kind", "expected"), [(INTERNAL, False), (CLIENT, True)])
def test_a_task_that_runs_again_is_a_job_but_a_call_is_no_task(kind, expected):
    scene = Scene(CODE)
    fail(scene, 0, kind=kind)
    serve(scene, S)
    scene.add(WEB, "migrate", kind, 9 * S, 10)
    assert is_minor(scene) == expected


def test_only_the_requests_of_its_own_process_count():
    scene = Scene(CODE)
    fail(scene, 0)
    serve(scene, S, on=API)
    assert not is_minor(scene)


def test_a_message_is_a_request():
    scene = Scene(CODE)
    fail(scene, 0, kind=CONSUMER)
    serve(scene, S)
    assert not is_minor(scene)


@pytest.mark.parametrize(
    ("message", "n_failed", "expected"),
    [(f"cannot load: {MISSING}", 1, False), ("no stock", 1, True), ("no stock", 2, False)],
)
def test_a_start_may_have_broken_the_requests(message, n_failed, expected):
    scene = Scene(CODE)
    fail(scene, 0)
    serve(scene, S, 2)
    serve(scene, 5 * S, n_failed, status=500, error=message)
    [finding] = [one for one in scene.find_all() if "migrate" in one.message]
    assert (finding.impact.harm is Harm.MINOR) == expected


@pytest.mark.integration
@pytest.mark.parametrize(
    ("message", "end", "last_span", "expected"),
    [
        ("context canceled", 4 * S, 0, True),
        ("topic has been Shutdown", 4 * S, 0, True),
        ("sql: database is closed", 4 * S, 0, True),
        ("disk full", 4 * S, 0, False),
        ("cancelled after a timeout", 4 * S, 0, False),
        ("context canceled", 3 * S + 19, 0, False),  # during the last request
        ("context canceled", 4 * S, 34 * S, True),
        ("context canceled", 4 * S, 34 * S + 1, False),  # the process goes on
    ],
)
def test_the_end_cancels_what_still_runs(message, end, last_span, expected):
    scene = Scene(CODE)
    scene.add(WEB, "flush", INTERNAL, 0, last_span)
    fail(scene, 0, message, length=end, name="receive")
    serve(scene, S)
    assert is_minor(scene) == expected
    assert any("shuts down" in text for text in scene.find().details) == expected
    assert not differences(scene.table, 3)


@pytest.mark.parametrize(
    ("missing", "minor"),
    [(None, {"migrate", "receive"}), ("before", {"receive"}), ("after", {"migrate"})],
)
def test_the_edge_of_a_window_is_no_start_or_end(missing, minor):
    scene = Scene(CODE)
    fail(scene, 0)
    serve(scene, S)
    fail(scene, 5 * S, "context canceled", name="receive")
    report = spanproof.check(spanproof.Recording(scene.table, missing=missing), only=["status"])
    found = [one for one in report.findings if one.harm is Harm.MINOR]
    assert {one.evidence["groups"][0]["operation"] for one in found} == minor


@pytest.mark.integration
@pytest.mark.parametrize("code", ["pattern.n_plus_one", "pattern.slow_query", "pattern.gap"])
@pytest.mark.parametrize(("first_request", "expected"), [(5 * S, True), (3 * S, False)])
def test_time_that_is_lost_at_the_start_is_minor(code, first_request, expected):
    scene = Scene(code)
    root = scene.add(WEB, "seed", INTERNAL, 0, 4 * S)
    if code == "pattern.n_plus_one":
        for nth in range(30):
            scene.query(root, nth * 100, 90, f"SELECT name FROM roles WHERE id = {nth}")
    elif code == "pattern.gap":
        scene.serve(0, 5, "/b", on=API)  # so the next request is not the first of its route
        scene.serve(3000, 20, "/b", on=API, parent=scene.get(root, 10, 3100))
    else:
        scene.query(root, 10, 3900, "SELECT name FROM roles")
    serve(scene, first_request, 10)
    assert is_minor(scene) == expected
    assert not differences(scene.table, 3)


def test_the_first_span_of_a_test_is_no_start():
    tracer = TracerProvider(shutdown_on_exit=False).get_tracer("test")
    job = tracer.start_span("migrate", start_time=10**18)
    job.set_status(StatusCode.ERROR, MISSING)
    job.end(10**18 + 10**6)
    request = tracer.start_span("GET /a", kind=SpanKind.SERVER, start_time=10**18 + 10**9)
    request.end(10**18 + 2 * 10**9)
    [finding] = spanproof.check([job, request], only=["status"]).findings
    assert finding.harm is Harm.FAILURE


@pytest.mark.parametrize(
    ("error", "last_error", "answers", "in_task", "expected"),
    [
        ("connection refused", 59 * S, {61 * S: "api/b"}, False, True),
        ("connection refused", 60 * S, {61 * S: "api/b"}, False, False),
        ("connection refused", 2 * S, {}, False, False),
        ("connection refused", 2 * S, {3 * S: "other/b"}, False, False),
        ("connection refused", 2 * S, {S: "api/b", 3 * S: "api/b"}, False, False),
        ("connection refused", 2 * S, {3 * S: "api/b"}, True, False),
        ("bad certificate", 2 * S, {3 * S: "api/b"}, False, False),
    ],
)
def test_a_client_may_start_before_its_server(error, last_error, answers, in_task, expected):
    scene = Scene(CODE)
    for start in (0, last_error):
        task = fail(scene, start, error) if in_task else None
        scene.add(WEB, "GET", CLIENT, start, 5, task, asks("api/b", None), error=error)
    for start, place in answers.items():
        scene.add(WEB, "GET", CLIENT, start, 5, None, asks(place, 200))
    assert is_minor(scene) is expected
    assert differences(scene.table, 3) == []
