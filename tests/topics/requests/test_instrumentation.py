"""Faults of the instrumentation itself: twins, ids in names, kinds, leaks and recorded secrets."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.request_worlds import asks
from tests.support.rule_scenes import API, PYTHON, WEB, Scene

from spanproof import Harm


def call_twice(n=3, n_single=0, libraries="ab", *, is_nested=True, answered=(), **inner):
    """`answered` has 0 if the first span of each pair has a callee, and 1 if the second has."""
    scene = Scene("convention.instrumented_twice")
    for nth in range(n + n_single):
        request = scene.serve(0, 200)
        first = scene.get(request, 10, 100, library=libraries[0])
        if nth < n:
            options = {"start": 11, "length": 98, "library": libraries[1]} | inner
            pair = first, scene.get(first if is_nested else request, **options)
            for which in answered:
                scene.serve(20, 5, "/b", on=API, parent=pair[which])
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"n": 4, "n_single": 1}, True),
        ({"n": 3, "n_single": 1}, False),
        ({"place": "api/other"}, False),
        ({"length": 50}, True),
        ({"length": 49}, False),
        ({"libraries": "aa", "length": 90}, True),
        ({"libraries": "aa", "length": 89}, False),
        ({"is_nested": False}, True),
        ({"is_nested": False, "libraries": "aa"}, False),
        ({"is_nested": False, "libraries": "aa", "answered": [1]}, True),
        ({"is_nested": False, "answered": [0, 1]}, False),
    ],
)
def test_twins_are_spans_of_one_call_with_nearly_the_same_times(options, is_found):
    assert call_twice(**options).is_found() == is_found


@pytest.mark.parametrize(
    "about", [{"db.system.name": "elasticsearch"}, {"rpc.method": "GetObject"}]
)
@pytest.mark.parametrize("which", [1, 2])
def test_the_span_of_an_sdk_and_its_http_call_are_no_twins(about, which):
    scene = call_twice()
    for span in scene.spans[which::3]:
        span.attributes |= about
    assert not scene.is_found()


@pytest.mark.parametrize(
    ("options", "detail", "advice"),
    [
        ({"libraries": "aa"}, "Both are made by a.", "set up that instrumentation once"),
        ({"answered": [1]}, "They are made by a and b.", "switch off a, and keep b"),
        ({"answered": [0], "is_nested": False}, "They are made by a and b.", "switch off b"),
        ({"libraries": "ba", "is_nested": False}, "They are made by a and b.", ""),
        ({"libraries": ["", ""]}, None, ""),
        ({"libraries": ["a", ""]}, None, ""),
        ({"libraries": ["", "b"]}, None, ""),
    ],
)
def test_of_two_libraries_that_one_is_kept_which_sends_the_context(options, detail, advice):
    finding = call_twice(**options).find()
    assert finding.message.startswith("web makes two CLIENT spans for each of 3 calls")
    assert finding.details == ((detail,) if detail else ())
    assert finding.advice.startswith(advice)
    assert bool(finding.advice) == bool(advice)


@pytest.mark.parametrize(("on", "is_found"), [(WEB, True), (host("web", "second"), False)])
def test_two_server_spans_are_twins_only_in_one_process(on, is_found):
    scene = Scene("convention.instrumented_twice")
    for _ in range(3):
        scene.serve(1, 98, on=on, parent=scene.serve(0, 100))
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("library", "length", "is_found"), [("b", 98, True), ("a", 98, False), ("b", 20, False)]
)
def test_two_libraries_that_record_one_call_of_a_model_are_twins(library, length, is_found):
    scene, about = Scene("convention.instrumented_twice"), {"gen_ai.request.model": "m"}
    about["gen_ai.operation.name"] = "chat"
    for _ in range(3):
        outer = scene.add(WEB, "chat", CLIENT, 0, 100, scene.serve(0, 200), about, library="a")
        scene.add(WEB, "chat", CLIENT, 1, length, outer, about, library=library)
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("ids", "counts"), [("12345", (5, 5)), ("1234", None), ("112234", None), ("11234567", (7, 8))]
)
def test_five_names_that_differ_only_in_an_id_are_found(ids, counts):
    scene = Scene("convention.id_in_name")
    for digit in ids:
        scene.add(WEB, f"GET /grants/4821{digit}", SERVER, 0, 5)
    found = [(each.evidence["names"], each.evidence["spans"]) for each in scene.find_all()]
    assert found == ([counts] if counts else [])


@pytest.mark.parametrize(
    ("caller", "callee", "on", "has_attributes", "missing"),
    [
        (INTERNAL, SERVER, API, True, ["CLIENT"]),
        (CLIENT, INTERNAL, API, True, ["SERVER"]),
        (INTERNAL, INTERNAL, API, True, ["CLIENT", "SERVER"]),
        (CLIENT, SERVER, API, True, None),
        (INTERNAL, CONSUMER, API, True, None),
        (INTERNAL, INTERNAL, WEB, True, None),
        (INTERNAL, INTERNAL, API, False, None),
        (INTERNAL, SERVER, API, False, None),
    ],
)
@pytest.mark.parametrize("about", [asks("api/b"), {"rpc.method": "Get"}], ids=["http", "rpc"])
def test_a_remote_call_needs_the_kinds_client_and_server(
    about, caller, callee, on, has_attributes, missing
):
    scene, about = Scene("convention.span_kind"), about if has_attributes else {}
    scene.add(on, "GET", callee, 1, 5, scene.add(WEB, "GET", caller, 0, 9, None, about), about)
    found = [finding.evidence["missing_kinds"] for finding in scene.find_all()]
    assert found == ([missing] if missing else [])


def leak(starts, *, parent_ms=5, clients="aa", on=PYTHON, library=""):
    scene = Scene("propagation.leaked")
    first = scene.serve(0, parent_ms, on=PYTHON)
    for start, client in zip(starts, clients, strict=False):
        later = scene.serve(start, 3, "/b", on=on, parent=first, library=library)
        later.attributes["client.address"] = client
    return scene


@pytest.mark.parametrize(
    ("starts", "options", "how"),
    [
        ([7, 20], {}, "ended"),
        ([6, 20], {}, None),
        ([7, 20], {"on": API}, None),
        ([7, 20], {"parent_ms": 0}, None),
        ([7, 20], {"parent_ms": 99}, None),
        ([7, 20], {"parent_ms": 99, "clients": "ab"}, "clients"),
        ([7, 20], {"clients": "ab"}, "ended"),
    ],
)
def test_requests_leak_into_a_trace_that_has_ended_or_has_another_client(starts, options, how):
    found = [finding.evidence["how"] for finding in leak(starts, **options).find_all()]
    assert found == ([how] if how else [])


@pytest.mark.parametrize(
    ("library", "advice"),
    [("opentelemetry.instrumentation.fastapi", "start uvicorn"), ("", "pair each context.attach")],
)
def test_a_leak_has_the_advice_for_its_server_or_else_its_language(library, advice):
    finding = leak([7, 20], library=library).find()
    assert finding.message.startswith("2 requests join the trace of web · GET /a, which had ended")
    assert finding.advice.startswith(advice)


@pytest.mark.parametrize(
    ("n", "step_ms", "length", "names", "is_found"),
    [
        (10, 10, 5, "a", True),
        (9, 10, 5, "a", False),
        (10, 4, 5, "a", False),
        (10, 0, 0, "a", False),
        (10, 10, 5, "ab", False),
    ],
)
def test_ten_runs_that_each_follow_their_parent_are_a_chain(n, step_ms, length, names, is_found):
    scene, run = Scene("propagation.leaked"), None
    for nth in range(n):
        run = scene.add(PYTHON, names[nth % len(names)], INTERNAL, nth * step_ms, length, run)
    assert scene.is_found() == is_found
    if is_found:
        assert scene.find().advice.startswith("start each run as a new trace")


@pytest.mark.parametrize(
    ("has_parent", "detail", "n_rows"),
    [(True, "Its parent is GET /a", 3), (False, "The span has the call's trace id", 2)],
)
def test_a_callee_beside_its_call_has_a_wrong_parent_or_none(has_parent, detail, n_rows):
    scene = Scene("propagation.wrong_parent")
    request = scene.serve(0, 99)
    scene.get(request, 10, 50)
    scene.serve(11, 40, "/b", on=API, parent=request if has_parent else None).trace = request.trace
    finding = scene.find()
    assert finding.message.startswith("1 SERVER span is not a child of the call that reached it:")
    assert finding.details[0].startswith(detail)
    assert len(finding.rows) == n_rows


BY_ID = {"messaging.destination.name": "mail", "messaging.message.id": "m1"}
BY_OFFSET = {"messaging.destination.name": "mail", "messaging.kafka.offset": 5}
IN_PARTITION = "messaging.destination.partition.id"


@pytest.mark.parametrize(
    ("sent", "received", "tie", "is_lost"),
    [
        (BY_ID, BY_ID, None, True),
        (BY_ID, BY_ID, "parent", False),
        (BY_ID, BY_ID, "link", False),
        (BY_ID, BY_ID | {"messaging.message.id": "m2"}, None, False),
        (BY_ID, BY_ID | {"messaging.destination.name": "sms"}, None, False),
        (BY_ID | {IN_PARTITION: "0"}, BY_ID, None, True),
        (BY_ID | {IN_PARTITION: "0"}, BY_ID | {IN_PARTITION: "1"}, None, False),
        (BY_OFFSET | {IN_PARTITION: "0"}, BY_OFFSET | {IN_PARTITION: "0"}, None, True),
        (BY_OFFSET, BY_OFFSET, None, False),
    ],
)
def test_a_consumer_without_a_tie_to_the_producer_has_lost_its_context(
    sent, received, tie, is_lost
):
    scene = Scene("propagation.lost")
    send = scene.add(WEB, "send", PRODUCER, 0, 1, None, sent)
    scene.add(API, "process", CONSUMER, 5, 3, attributes=received, **({tie: send} if tie else {}))
    assert scene.is_found() == is_lost
    if is_lost:
        assert scene.find().message.startswith("1 message on mail starts a new trace")


@pytest.mark.parametrize(
    ("about", "ending", "advice", "harm"),
    [
        (
            {"http.request.header.authorization": "Bearer 0a1b2c3d4e5f6a7b"},
            "http.request.header.authorization",
            "set OTEL_INSTRUMENTATION_HTTP_CAPTURE_HEADERS_SANITIZE_FIELDS=authorization;",
            None,
        ),
        (asks("api/b?api_key=0a1b2c3d4e5f"), "api_key in url.full", "send it in a header", None),
        (
            {"db.query.text": "UPDATE users SET password = 'hunter2hunter2' WHERE id = 1"},
            "password in a statement",
            "pass values as parameters",
            Harm.MINOR,
        ),
    ],
)
def test_a_credential_is_named_by_its_place_with_the_way_to_stop_recording_it(
    about, ending, advice, harm
):
    scene = Scene("convention.credentials")
    scene.add(PYTHON, "call", CLIENT, 0, 5, None, about)
    finding = scene.find()
    assert finding.message == f"1 span of web holds a credential: {ending}"
    assert finding.advice.startswith(advice)
    assert finding.impact.harm is harm


def test_a_call_that_holds_two_requests_is_no_twin_of_the_first():
    scene = call_twice()
    for outer in scene.spans[1::3]:
        scene.get(outer, 109, 1, "api/next")
    assert not scene.is_found()


def test_leaks_below_several_spans_name_one_as_an_example():
    scene = leak([7, 20])
    scene.serve(107, 3, "/b", on=PYTHON, parent=scene.serve(100, 5, on=PYTHON))
    assert scene.find().message.startswith("3 requests join the trace of a span like web · GET /a")


def test_each_header_with_a_credential_is_a_finding_of_its_own():
    scene, value = Scene("convention.credentials"), "Bearer 0a1b2c3d4e5f6a7b"
    for header in ("authorization", "x-api-key"):
        scene.add(WEB, "call", CLIENT, 0, 5, None, {f"http.request.header.{header}": value})
    assert len({finding.identity for finding in scene.find_all()}) == 2


def test_a_message_id_means_nothing_without_its_queue():
    scene, about = Scene("propagation.lost"), {"messaging.message.id": "1"}
    scene.add(WEB, "send", PRODUCER, 0, 1, None, about)
    scene.add(API, "process", CONSUMER, 5, 3, None, about)
    assert not scene.is_found()
