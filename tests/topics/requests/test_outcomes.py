"""Which failed spans are origins, and which of them a request's answer excuses."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER
from tests.support.parts import differences
from tests.support.rule_scenes import API, WEB, Scene

from spanproof import Harm

CODE = "status.origin"
DUPLICATE = 'duplicate key value violates unique constraint "tag_name_key"'
STACK = 'Traceback (most recent call last):\n  File "/app/views.py", line 7, in show\nKeyError'


@pytest.mark.parametrize(
    ("kind", "message", "status", "harm"),
    [
        (CLIENT, "bad token", None, Harm.MINOR),
        (CLIENT, "connection refused", None, Harm.HYGIENE),
        (CLIENT, "timeout", None, Harm.HYGIENE),
        (CLIENT, "bad token", 503, Harm.HYGIENE),
        (INTERNAL, "timeout", None, Harm.MINOR),
    ],
)
def test_a_401_excuses_its_errors_but_not_a_callee_that_is_down(kind, message, status, harm):
    scene = Scene(CODE)
    scene.get(scene.serve(0, 99, status=401), 1, 5, status=status, error=message).kind = kind
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("message", "harm"), [("code = NotFound desc = no item", Harm.MINOR), ("no item", Harm.HYGIENE)]
)
def test_a_call_may_be_refused_only_in_its_words(message, harm):
    scene = Scene(CODE)
    scene.get(scene.serve(0, 99), 1, 5, status=None, error=message)
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("status", "then", "harm"),
    [
        (403, None, Harm.HYGIENE),
        (404, None, Harm.MINOR),
        (401, (200, "api/b"), Harm.MINOR),
        (401, (200, "api/c"), Harm.HYGIENE),
    ],
)
def test_a_refusal_in_every_request_is_minor_if_it_is_an_answer_or_is_then_met(status, then, harm):
    scene = Scene(CODE)
    for start in range(0, 10_000, 1000):
        request = scene.serve(start, 99)
        scene.get(request, start + 1, 5, status=status, error="")
        if then:
            scene.get(request, start + 9, 5, then[1], status=then[0])
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("path", "method", "harm"),
    [
        ("/healthz", "GET", Harm.MINOR),
        ("/healthz", "POST", Harm.FAILURE),
        ("/a", "GET", Harm.FAILURE),
    ],
)
def test_only_a_read_is_a_health_check(path, method, harm):
    scene = Scene(CODE)
    scene.serve(0, 9, path, status=503).attributes["http.request.method"] = method
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(("kind", "harm"), [(CONSUMER, Harm.FAILURE), (CLIENT, Harm.HYGIENE)])
def test_a_request_that_succeeds_handles_its_calls_but_not_the_jobs_that_it_queues(kind, harm):
    scene = Scene(CODE)
    sent = scene.add(WEB, "send", PRODUCER, 1, 5, scene.serve(0, 99))
    scene.add(WEB, "mail", kind, 2, 3, sent, error="no address")
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("message", "server_ms", "of_caller", "service"),
    [
        ("context canceled", 90, "timeout", "web"),
        ("context canceled", 89, "timeout", "api"),
        ("context canceled", 90, None, "api"),
        ("no price", 90, "timeout", "api"),
    ],
)
def test_work_that_is_cancelled_when_its_caller_gives_up_is_no_origin(
    message, server_ms, of_caller, service
):
    scene = Scene(CODE)
    call = scene.get(scene.serve(0, 200), 1, 100, status=None, error=of_caller)
    scene.serve(2, server_ms, "/b", on=API, parent=call, status=None, error=message)
    assert scene.find().evidence["callers"] == [service]


@pytest.mark.parametrize(
    ("status", "start", "is_found"),
    [(200, 1, False), (409, 1, False), (500, 1, True), (200, 150, True)],
)
def test_a_duplicate_key_is_handled_if_the_request_answers_well_after_it(status, start, is_found):
    scene = Scene(CODE)
    request = scene.serve(0, 99, status=status)
    scene.query(request, start, 1, "INSERT INTO tag VALUES (?)", error=DUPLICATE)
    assert scene.is_found() == is_found


@pytest.mark.parametrize(("has_line", "is_crash"), [(True, True), (False, False)])
def test_a_failed_call_is_a_crash_only_with_the_line_that_made_it(has_line, is_crash):
    scene = Scene(CODE)
    call = scene.get(scene.serve(0, 99, status=500), 1, 5, status=None, error="bad item")
    call.exceptions = ({"exception.type": "KeyError", "exception.stacktrace": STACK},)
    if has_line:
        call.attributes |= {"code.file.path": "/app/views.py", "code.line.number": 7}
    assert scene.find().is_crash == is_crash


@pytest.mark.parametrize(
    ("start", "on", "n_findings"), [(50, WEB, 1), (150, WEB, 2), (-5, WEB, 2), (50, API, 2)]
)
def test_a_new_trace_is_below_the_running_span_of_its_service_that_it_links_to(
    start, on, n_findings
):
    scene = Scene(CODE)
    outer = scene.serve(0, 99, error="no answer")
    scene.serve(start, 9, "/b", on=on, link=outer, error="no price")
    assert len(scene.find_all()) == n_findings


def test_parts_follow_a_long_chain_of_links_to_its_only_origin():
    scene, request = Scene(CODE), None
    for nth in range(12):
        request = scene.serve(
            nth, 99 - 2 * nth, link=request, status=500 if nth in (0, 11) else 200
        )
    assert scene.find().evidence["spans"] == 1
    assert differences(scene.table, 3, only=CODE) == []


def test_the_brief_of_a_timeout_is_its_limit():
    scene = Scene(CODE)
    scene.get(scene.serve(0, 200), 1, 100, status=None, error="timeout")
    assert scene.find().brief == "web hits a timeout after 100 ms in GET api/b"


@pytest.mark.parametrize(("status", "harm"), [(5, Harm.MINOR), (13, Harm.HYGIENE)])
def test_an_rpc_is_refused_by_its_status(status, harm):
    scene, about = Scene(CODE), {"rpc.method": "shop.Cart/Get", "rpc.grpc.status_code": status}
    scene.add(WEB, "Get", CLIENT, 1, 5, scene.serve(0, 99), about, error="")
    assert scene.find().impact.harm is harm


def test_a_request_whose_caller_is_missing_has_still_handled_its_error():
    scene = Scene(CODE)
    request = scene.serve(0, 99, parent=scene.serve(0, 200, on=API))
    scene.get(request, 1, 5, status=503)
    del scene.spans[0]
    assert scene.find().details[-1] == "No request fails because of it."
