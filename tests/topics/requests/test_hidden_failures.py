"""Failures that no status shows, and errors that are only the effects of others."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, SERVER, Machine
from tests.support.parts import differences
from tests.support.rule_scenes import API, Scene

import spanproof
from spanproof import Harm
from spanproof.findings.faults import identify
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.protobuf_reader import decode_logs
from spanproof.table.mixed import Mixed

CODE = "status.origin"
GO = Machine("web", {"telemetry.sdk.language": "go"})
RUST = Machine("web", {"telemetry.sdk.language": "rust"})
PANIC = {"exception.type": "runtime.errorString", "exception.message": "index out of range"}
UNREADABLE = {"exception.type": "JMSException", "exception.message": "no body"}
WARN, ERROR = 13, 17
CANCELED, DEADLINE = "context canceled", "context deadline exceeded"
BAD = "driver: bad connection"


def add_logs(scene, *records):
    """Each record is a span, a severity, a body and attributes."""
    encoded = b"".join(
        wire.block(
            2,
            wire.number(2, severity)
            + wire.block(5, wire.text(1, body))
            + wire.attributes(6, attributes.items())
            + wire.block(9, span.trace)
            + wire.block(10, span.id),
        )
        for span, severity, body, attributes in records
    )
    logs = decode_logs(wire.Wire.of([wire.block(1, wire.block(2, encoded))]))
    return Mixed(traces=scene.table, logs=logs)


def check(source):
    """Return the findings, which must be the same in parts."""
    assert differences(source, 3, only="status") == []
    return spanproof.check(source, only="status").findings


# An exception and no response


@pytest.mark.integration
def test_a_panic_is_a_crash_of_its_route():
    scene = Scene(CODE)
    for start in (0, 10):
        scene.serve(start, 1, on=GO, status=None, exceptions=(PANIC,)).name = "GET"
    (finding,) = check(scene.table)
    assert finding.message == (
        "web · GET /a crashed without a response (2 times): index out of range"
    )
    assert finding.harm is Harm.FAILURE
    assert "panic" in finding.advice


@pytest.mark.parametrize(
    ("attributes", "has_failed"),
    [
        ({"http.request.method": "GET"}, True),
        ({"http.request.method": "GET", "http.response.status_code": 200}, False),
        ({"http.request.method": "GET", "url.scheme": "wss"}, False),
        ({"http.request.method": "GET", "http.request.header.upgrade": ["websocket"]}, False),
        ({"http.request.method": "GET", "spanproof.unfinished": 1}, False),
        ({"rpc.system": "grpc"}, True),
        ({"rpc.system": "grpc", "rpc.grpc.status_code": 0}, False),
        ({"rpc.system": "apache_dubbo"}, False),
        ({}, False),
    ],
)
def test_an_exception_fails_only_a_server_that_owes_a_status(attributes, has_failed):
    scene = Scene(CODE)
    scene.add(GO, "serve", SERVER, 0, 1, None, attributes, exceptions=(PANIC,))
    assert scene.is_found() == has_failed


def test_a_response_that_a_proxy_aborts_is_no_crash():
    scene, aborted = Scene(CODE), {"exception.message": "net/http: abort Handler"}
    scene.serve(0, 1, on=GO, status=None, exceptions=(aborted,))
    assert not scene.is_found()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("severity", "status", "n_findings"), [(ERROR, None, 1), (WARN, None, 0), (ERROR, 200, 0)]
)
def test_the_exception_may_be_in_a_log_record(severity, status, n_findings):
    scene = Scene(CODE)
    records = [(scene.serve(start, 1, status=status), severity, "", PANIC) for start in range(5)]
    messages = [finding.message for finding in check(add_logs(scene, *records))]
    crash = "web · GET /a crashed without a response (5 times): index out of range"
    assert messages == [crash] * n_findings


def test_an_earlier_error_does_not_hide_a_panic():
    scene = Scene(CODE)
    request = scene.serve(0, 9, on=GO, status=None, exceptions=(PANIC,))
    scene.query(request, 1, 2, "SELECT a FROM b", error="no rows")
    endings = {finding.message.rpartition(": ")[2] for finding in scene.find_all()}
    assert endings == {"no rows", "index out of range"}


# No status


def test_a_route_without_statuses_is_named_with_its_doubt_and_its_handler():
    scene = Scene(CODE)
    for start in range(0, 50, 10):
        request = scene.serve(start, 9, on=RUST, status=None)
        handler = scene.add(RUST, "nth", INTERNAL, start + 1, 7, request)
        handler.attributes = {"code.file.path": "src/main.rs", "code.line.number": 155}
        helper = scene.add(RUST, "list", INTERNAL, start + 2, 3, handler)
        helper.attributes = {"code.file.path": "src/main.rs", "code.line.number": 25}
    scene.serve(60, 9, "/b", on=RUST)
    (finding,) = check(scene.table)
    assert finding.message == "5 requests to web · GET /a ended without an HTTP status"
    assert "either the handler panicked, or the client left" in finding.details[0]
    assert (finding.source, finding.harm) == (("src/main.rs", 155), Harm.HYGIENE)
    assert "panicked at" in finding.advice


@pytest.mark.parametrize(
    ("peer", "is_found"),
    [
        ({}, True),
        ({"status": 299}, True),
        ({"status": 300}, False),
        ({"status": None}, False),
        ({"on": API}, False),
        ({"library": "other"}, False),
    ],
)
def test_a_peer_has_the_same_service_and_instrumentation_and_succeeds(peer, is_found):
    scene = Scene(CODE)
    scene.serve(0, 9, status=None)
    scene.serve(10, 9, "/b", **peer)
    assert scene.is_found() == is_found


@pytest.mark.parametrize(("target", "is_found"), [("otel::tracing", True), ("shop", False)])
def test_a_known_middleware_needs_no_peer(target, is_found):
    scene = Scene(CODE)
    scene.serve(0, 9, status=None).attributes["target"] = target
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("path", "status", "error", "is_named"),
    [
        ("/b", None, "connection closed before message completed", True),
        ("/b", None, "timeout", False),
        ("/b", None, CANCELED, False),
        ("/b", 200, None, False),
        ("/b/stream", None, "connection closed before message completed", False),
    ],
)
def test_a_caller_that_left_explains_a_missing_status(path, status, error, is_named):
    scene = Scene(CODE)
    call = scene.get(scene.serve(0, 99), 1, 50, status=status, error=error)
    scene.serve(2, 9, path, on=API, parent=call, status=None)
    scene.serve(100, 9, "/c", on=API)
    messages = [finding.message for finding in scene.find_all()]
    assert any("without an HTTP status" in message for message in messages) == is_named
    assert len(messages) == is_named + bool(error)  # the caller's own error stays


def test_one_layer_of_a_request_may_have_the_status():
    scene = Scene(CODE)
    scene.serve(1, 7, parent=scene.serve(0, 9, status=None))
    scene.serve(11, 7, parent=scene.serve(10, 9), status=None)
    assert not scene.is_found()


# Work that its request's end cancels


def sign_up(scene, nth, start, length, error=CANCELED, **more):
    """A request of 10 ms, and a call that begins so long after it has begun."""
    request = scene.serve(100 * nth, 10, on=GO, **more)
    status = None if error else 200
    scene.get(request, 100 * nth + start, length, "mail/send", status=status, error=error)
    return request


@pytest.mark.integration
def test_work_that_is_always_cancelled_fails_while_its_requests_succeed():
    scene = Scene(CODE)
    for nth in range(5):
        sign_up(scene, nth, 30, 1)
    (finding,) = check(scene.table)
    assert finding.harm is Harm.FAILURE
    assert "context.WithoutCancel" in finding.advice
    first_line = str(spanproof.check(scene.table)).partition("\n")[0]
    assert "background tasks fail in calls to mail, in 5 of 5 requests" in first_line


@pytest.mark.integration
@pytest.mark.parametrize(
    ("start", "length", "n_cancelled", "n_done", "harm"),
    [
        (30, 1, 1, 0, Harm.FAILURE),
        (5, 6, 1, 0, Harm.MINOR),
        (5, 6, 2, 0, Harm.FAILURE),
        (5, 4, 2, 0, Harm.MINOR),
        (30, 1, 4, 1, Harm.FAILURE),
        (30, 1, 3, 1, Harm.MINOR),
    ],
)
def test_the_end_of_the_request_must_cancel_nearly_all(start, length, n_cancelled, n_done, harm):
    scene = Scene(CODE)
    for nth in range(n_cancelled + n_done):
        sign_up(scene, nth, start, length, CANCELED if nth < n_cancelled else None)
    (finding,) = check(scene.table)
    assert finding.harm is harm


@pytest.mark.parametrize(
    ("error", "status", "is_lost"),
    [
        ("timeout: context already done: context canceled", 200, True),
        (DEADLINE, 200, False),
        (CANCELED, 499, False),
    ],
)
def test_a_timeout_or_a_client_that_left_is_another_reason(error, status, is_lost):
    scene = Scene(CODE)
    sign_up(scene, 0, 30, 1, error, status=status)
    assert ("WithoutCancel" in scene.find().advice) == is_lost


@pytest.mark.parametrize(("is_race", "harm"), [(True, Harm.MINOR), (False, Harm.FAILURE)])
def test_the_loser_of_a_race_may_end_after_its_request(is_race, harm):
    scene = Scene(CODE)
    for nth in range(5):
        request = sign_up(scene, nth, 1, 10)
        if is_race:
            scene.get(request, 100 * nth + 1, 8, "mirror/send")
        else:
            scene.query(request, 100 * nth + 1, 8, "SELECT a FROM b")
    assert scene.find().impact.harm is harm


@pytest.mark.parametrize(
    ("then", "error", "is_found"),
    [
        ("SELECT a FROM b", None, False),
        ("SELECT a FROM b", BAD, True),
        ("ROLLBACK", None, True),
    ],
)
def test_a_bad_connection_is_an_error_only_without_another_attempt(then, error, is_found):
    scene = Scene(CODE)
    request = scene.serve(0, 9)
    scene.query(
        request, 1, 1, "SELECT a FROM b", error="", exceptions=({"exception.message": BAD},)
    )
    scene.query(request, 3, 1, then, error=error)
    assert scene.is_found() == is_found


def test_the_check_of_a_connection_fails_no_request():
    scene = Scene(CODE)
    request, library = scene.serve(0, 9, on=GO, status=500), "github.com/XSAM/otelsql"
    scene.add(GO, "sql.conn.reset_session", CLIENT, 1, 1, request, error=BAD, library=library)
    assert scene.find().message.endswith("HTTP 500")


# Consumers that log


def consume(scene, n):
    return [scene.add(GO, "orders process", CONSUMER, 10 * nth, 5) for nth in range(n)]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n_logged", "n_all", "severity", "attributes", "harms"),
    [
        (2, 2, ERROR, UNREADABLE, [Harm.FAILURE]),
        (1, 1, ERROR, UNREADABLE, []),
        (9, 10, ERROR, UNREADABLE, [Harm.FAILURE]),
        (8, 10, ERROR, UNREADABLE, []),
        (2, 2, ERROR - 1, UNREADABLE, []),
        (2, 2, ERROR, {"err": "no body"}, [Harm.FAILURE]),
        (2, 2, ERROR, {}, [Harm.HYGIENE]),
    ],
)
def test_a_consumer_fails_if_it_logs_an_error_for_every_message(
    n_logged, n_all, severity, attributes, harms
):
    scene = Scene(CODE)
    records = [(span, severity, "no body", attributes) for span in consume(scene, n_all)]
    findings = check(add_logs(scene, *records[:n_logged]))
    assert [finding.harm for finding in findings] == harms
    assert all(finding.message.endswith(": no body") for finding in findings)


def test_different_exceptions_and_events_without_a_level_fail_no_consumer():
    scene = Scene(CODE)
    spans = consume(scene, 2)
    for span in spans:
        span.exceptions = (UNREADABLE,)
    records = (spans[0], ERROR, "", UNREADABLE), (spans[1], ERROR, "", PANIC)
    assert not check(add_logs(scene, *records))


@pytest.mark.integration
def test_the_call_whose_error_a_consumer_logs_is_the_origin():
    scene = Scene(CODE)
    spans = consume(scene, 3)
    for nth, span in enumerate(spans):
        scene.query(span, 10 * nth + 1, 1, "SELECT a FROM b", error="no such table")
    (handled,) = check(scene.table)
    (finding,) = check(add_logs(scene, *((span, ERROR, "", UNREADABLE) for span in spans)))
    assert (handled.harm, finding.harm) == (Harm.HYGIENE, Harm.FAILURE)
    assert identify(finding) == identify(handled)


@pytest.mark.parametrize(("level", "harm"), [("ERROR", Harm.FAILURE), ("WARN", Harm.MINOR)])
def test_an_event_of_an_inner_span_counts_by_its_level(level, harm):
    scene = Scene(CODE)
    for nth, span in enumerate(consume(scene, 3)):
        event = {"level": level, "err": "no body"}
        scene.add(GO, "decode", INTERNAL, 10 * nth + 1, 1, span, error="", exceptions=(event,))
    (finding,) = check(scene.table)
    assert (finding.harm, finding.message.endswith(": no body")) == (harm, level == "ERROR")


# Deadlines that have passed


def retry(code, n_attempts, length, pause=20):
    """The first attempt times out after 400 ms, and the others take so long."""
    scene, about = Scene(code), {"rpc.method": "Get", "rpc.grpc.status_code": 4}
    about |= {"url.full": "http://rates/Get"}
    request = scene.serve(0, 9000, status=500)
    scene.add(request.on, "Rates/Get", CLIENT, 1, 400, request, about, error="")
    for nth in range(n_attempts - 1):
        start = 401 + pause + nth * (length + pause)
        scene.add(request.on, "Rates/Get", CLIENT, start, length, request, about, error="")
    return scene


@pytest.mark.parametrize(("length", "is_shared"), [(1, True), (40, True), (41, False)])
def test_attempts_that_fail_at_once_share_a_deadline(length, is_shared):
    finding = retry(CODE, 4, length).find()
    assert finding.message.endswith("gRPC status 4 (DEADLINE_EXCEEDED)")
    assert finding.identity.endswith("gRPC status 4")
    assert ("3 of them fail at once" in finding.details[-1]) == is_shared
    assert ("stop retrying once the deadline" in finding.advice) == is_shared
    assert ("timeout after 400 ms" in finding.details[-2]) == is_shared


@pytest.mark.parametrize("code", ["pattern.retry_storm", "pattern.many_attempts"])
@pytest.mark.parametrize(("length", "is_shared"), [(1, True), (100, False)])
def test_a_pause_does_not_help_attempts_after_their_deadline(code, length, is_shared):
    finding = retry(code, 20, length, pause=1).find()
    assert finding.advice.startswith("stop retrying once the deadline") == is_shared


@pytest.mark.parametrize(
    ("first", "start", "length", "is_effect"),
    [
        (DEADLINE, 501, 4, True),
        (DEADLINE, 501, 5, False),
        (DEADLINE, 499, 4, False),
        ("no such column", 501, 4, False),
    ],
)
def test_a_rollback_after_the_deadline_is_an_effect(first, start, length, is_effect):
    scene = Scene(CODE)
    for at in (0, 1000, 2000):
        request = scene.serve(at, 600, status=500)
        scene.query(request, at + 1, 500, "SELECT a FROM b", error=first)
        scene.query(request, at + start, length, "ROLLBACK", error=f"already done: {DEADLINE}")
    findings = check(scene.table)
    assert len(findings) == 2 - is_effect
    assert findings[0].details[-1].startswith("Since the deadline has already") == is_effect


@pytest.mark.parametrize(
    ("error", "has_rival", "begins", "names_timeout"),
    [
        (DEADLINE, True, "raise", True),
        (CANCELED, True, "stop", False),
        (CANCELED, False, "stop", True),
    ],
)
def test_abandoned_work_blames_no_timeout_for_a_race(error, has_rival, begins, names_timeout):
    scene = Scene("pattern.abandoned_work")
    request = scene.serve(0, 20, on=GO)
    scene.serve(2, 300, "/b", on=API, parent=scene.get(request, 1, 15, status=None, error=error))
    if has_rival:
        scene.get(request, 1, 14, "mirror/b")
    advice = scene.find().advice
    assert (advice.split()[0], "timeout" in advice) == (begins, names_timeout)
