"""Context that leaks into timers, pollers and consumers, and long traces that are meant."""

import asyncio
import contextvars
import itertools
import random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS, PRODUCER, T0, S, host
from tests.support.parts import differences
from tests.support.rule_scenes import API, WEB, Scene

import spanproof
from spanproof import Harm
from spanproof.calls.recurring import is_often_idle
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire

CODE = "propagation.leaked"
SECOND, MINUTE, HOUR = 1000, 60_000, 3_600_000
ORDERS = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


def tick(scene, parent, n=20, period=MINUTE, name="sweep", kind=INTERNAL, length=20, **more):
    """Runs below the parent, the first one period after its start."""
    on, since = more.pop("on", parent.on), (parent.start - T0) // MS
    starts = (since + nth * period for nth in range(1, n + 1))
    return [scene.add(on, name, kind, start, length, parent, **more) for start in starts]


def timer(*arguments, **options):
    scene = Scene(CODE)
    tick(scene, scene.serve(0, 25, "/start"), *arguments, **options)
    return scene


def check(scene):
    """Return the findings, which must be the same in parts."""
    assert differences(scene.table, 3, only=CODE) == []
    return spanproof.check(scene.table, only=CODE).findings


def test_a_timer_is_named_with_the_request_that_started_it():
    (finding,) = check(timer(72, HOUR))
    assert finding.message == (
        "72 runs of web · sweep join the trace of GET /start, which had ended before they began"
    )
    assert finding.details == ("One trace has grown for 2 d 23 h.",)
    assert finding.harm is Harm.BROKEN_TRACE


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n", "period", "harm"),
    [
        (10, HOUR, Harm.BROKEN_TRACE),
        (9, HOUR, None),
        (11, 30 * SECOND, Harm.BROKEN_TRACE),
        (11, 30 * SECOND - 1, None),
        (30, 10 * SECOND, Harm.MINOR),
        (29, 10 * SECOND, None),
        (61, SECOND, Harm.MINOR),
        (60, SECOND, None),
        (3001, 100, Harm.BROKEN_TRACE),
    ],
)
def test_a_series_needs_enough_runs_and_time(n, period, harm):
    assert [one.harm for one in check(timer(n, period))] == ([harm] if harm else [])


def test_the_runs_may_lie_deeper_or_be_bare_calls():
    scene = Scene(CODE)
    setup = scene.add(WEB, "set up", INTERNAL, 500, 5, scene.serve(0, 25, "/start"))
    tick(scene, scene.add(WEB, "connect", CLIENT, 501, 2, setup), kind=CLIENT)
    (finding,) = check(scene)
    assert "20 runs of web · sweep join the trace of GET /start" in finding.message


@pytest.mark.integration
@pytest.mark.parametrize(("has_query", "how"), [(True, "timer"), (False, "chain")])
def test_a_run_that_schedules_the_next_is_one_finding(has_query, how):
    scene = Scene(CODE)
    parent = scene.serve(0, 25)
    for start in range(MINUTE, 20 * MINUTE, MINUTE):
        parent = scene.add(WEB, "sweep", INTERNAL, start, 20, parent)
        parent = scene.query(parent, start, 10, "DELETE FROM t") if has_query else parent
    assert [one.evidence["how"] for one in check(scene)] == [how]


def test_each_timer_of_a_service_is_a_finding():
    scene = timer()
    tick(scene, scene.serve(0, 25, "/cache"), name="refresh")
    assert sorted(one.evidence["operation"] for one in check(scene)) == ["refresh", "sweep"]


@pytest.mark.integration
@pytest.mark.parametrize("seed", range(3))
def test_a_consumer_needs_no_steady_beat(seed):
    scene, draw = Scene(CODE), random.Random(seed)
    request = scene.serve(0, 25)
    for start in draw.sample(range(SECOND, HOUR), 40):
        scene.add(WEB, "process orders", CONSUMER, start, 30, request, ORDERS)
    (finding,) = check(scene)
    assert finding.evidence["spans"] == 40


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "kind", "is_linked", "is_leak"),
    [
        ("resize", INTERNAL, False, False),
        ("process orders", CONSUMER, False, False),
        ("process orders", CONSUMER, True, True),
        ("receive orders", CLIENT, False, True),
        ("poll", INTERNAL, False, True),
    ],
)
def test_work_without_pauses_is_a_batch_unless_it_waits_for_more(name, kind, is_linked, is_leak):
    scene = Scene(CODE)
    send = scene.add(API, "send orders", PRODUCER, 0, 1, None, ORDERS) if is_linked else None
    more = {"attributes": ORDERS, "link": send}
    tick(scene, scene.serve(0, 25), 40, 20 * SECOND, name, kind, 20 * SECOND - 49, **more)
    assert bool(check(scene)) == is_leak


@pytest.mark.integration
@pytest.mark.parametrize(("length", "is_leak"), [(45 * SECOND, True), (45 * SECOND + 1, False)])
def test_a_quarter_of_the_time_must_be_idle(length, is_leak):
    assert bool(check(timer(length=length))) == is_leak


def test_a_job_with_a_span_of_its_own_is_no_leak():
    scene = Scene(CODE)
    job = scene.add(WEB, "export", INTERNAL, 20, HOUR, scene.serve(0, 25))
    tick(scene, job)
    tick(scene, scene.add(WEB, "open", INTERNAL, 21, 1, job))
    assert check(scene) == ()


@pytest.mark.integration
@pytest.mark.parametrize("how", ["child", "sibling", "fetched", "other process", "remote parent"])
def test_messages_that_the_request_has_sent_or_fetched_are_its_own(how):
    on = host("web", flags=True)
    scene = Scene(CODE)
    parent = scene.serve(0, 25, on=on)
    if how in ("child", "sibling"):
        send = scene.add(on, "send orders", PRODUCER, 1, 1, parent, ORDERS)
        parent = send if how == "child" else parent
    if how == "fetched":
        parent = scene.add(on, "orders receive", CONSUMER, 1, 1, parent, ORDERS)
    on = {"other process": API, "remote parent": host("web", flags=True)}.get(how, on)
    tick(scene, parent, name="process orders", kind=CONSUMER, attributes=ORDERS, on=on)
    assert check(scene) == ()


@pytest.mark.parametrize(("error", "is_leak"), [(None, True), ("declined", False)])
def test_a_job_that_queues_itself_again_is_a_timer_unless_it_retries(error, is_leak):
    scene, send = Scene(CODE), None
    for start in range(0, HOUR, MINUTE):
        run = scene.add(WEB, "run sweep", CONSUMER, start, 20, send, ORDERS, error=error)
        send = scene.add(WEB, "send sweep", PRODUCER, start + 10, 1, run, ORDERS)
    assert ["queue the next run" in one.advice for one in check(scene)] == [True] * is_leak


@pytest.mark.integration
@pytest.mark.parametrize(
    "more",
    [
        {"error": "refused"},
        {"exceptions": ({"exception.type": "Busy"},)},
        {"attributes": {"http.response.status_code": 429}},
        {"attributes": {"job.attempt": 2}},
        {"name": "retry webhook"},
        {"name": "StartActivity:charge", "kind": CLIENT},
        {"attributes": {"temporalWorkflowID": "order-1"}},
        {"library": "Microsoft.DurableTask"},
        {"name": "moveStalledJobsToWait mail"},
        {"on": API},
    ],
)
def test_retries_workflows_and_the_work_of_others_are_meant(more):
    assert check(timer(**more)) == ()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("path", "more", "is_leak"),
    [
        ("/a", {"http.response.status_code": 101}, False),
        ("/a", {"url.scheme": "wss"}, False),
        ("/a", {"http.response.header.content-type": ["text/event-stream"]}, False),
        ("/prices/stream", {}, False),
        ("/retry", {}, True),
    ],
)
def test_a_stream_goes_on_after_its_response(path, more, is_leak):
    scene = Scene(CODE)
    request = scene.serve(0, 25, path)
    request.attributes |= more
    tick(scene, request)
    assert bool(check(scene)) == is_leak


@pytest.mark.integration
@pytest.mark.parametrize(
    ("starts", "is_leak"),
    [
        ([2**nth for nth in range(14)], False),
        ([*range(1, 50), 5000], False),
        ([1, 2, 3, 4, 150, 250, 350, 450, 550, 1000], True),
        ([1, 2, 3, 4, 5, 250, 350, 450, 550, 1000], False),
    ],
)
def test_the_runs_must_fill_seven_tenths_of_their_time(starts, is_leak):
    scene = Scene(CODE)
    request = scene.serve(0, 25)
    for start in starts:
        scene.add(WEB, "sweep", INTERNAL, start * SECOND, 20, request)
    assert bool(check(scene)) == is_leak


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n", "period", "later", "on", "is_leak"),
    [
        (20, MINUTE, 2 * MINUTE + 10 * SECOND, WEB, True),
        (20, MINUTE, 2 * MINUTE + 10 * SECOND + 1, WEB, False),
        (20, MINUTE, HOUR, host("web", "restarted"), True),
        (25, HOUR, 100 * HOUR, WEB, True),
        (24, HOUR, 100 * HOUR, WEB, False),
    ],
)
def test_a_series_that_stops_within_a_day_was_a_job(n, period, later, on, is_leak):
    scene = timer(n, period)
    scene.serve(n * period + later, 5, on=on)
    assert bool(check(scene)) == is_leak


@pytest.mark.integration
@pytest.mark.parametrize("goes_on", [True, False])
def test_the_newest_of_many_jobs_is_no_leak(goes_on):
    scene = Scene(CODE)
    for hour in range(3):
        tick(scene, scene.serve(hour * HOUR, 25), 20 + 60 * (2 - hour) * goes_on)
    assert [one.evidence["spans"] for one in check(scene)] == [240] * goes_on


@given(st.lists(st.tuples(st.integers(0, 700), st.integers(0, 200))), st.integers(0, 99))
def test_idle_time_is_that_of_a_count_of_milliseconds(spans, since):
    spans = sorted((start, start + length + 1) for start, length in spans)
    is_busy = [any(start <= ms < end for start, end in spans) for ms in range(since, 600)]
    pauses = [len([*run]) for busy, run in itertools.groupby(is_busy) if not busy]
    starts, ends = np.array(spans, np.int64).reshape(-1, 2).T * MS
    expected = 4 * sum(pause for pause in pauses if pause >= 50) >= 600 - since
    assert is_often_idle(starts, ends, since * MS, 600 * MS) == expected


@pytest.mark.parametrize("follows_advice", [False, True])
def test_the_advice_for_python_cures_a_real_task(follows_advice):
    provider = TracerProvider(resource=Resource({"telemetry.sdk.language": "python"}))
    provider.add_span_processor(SimpleSpanProcessor(exporter := InMemorySpanExporter()))
    tracer = provider.get_tracer("app")

    async def work():
        for start in range(T0 + 60 * S, T0 + 1200 * S, 60 * S):
            tracer.start_span("sweep", start_time=start).end(start + MS)

    async def handle():
        with tracer.start_as_current_span("GET /start", start_time=T0, end_on_exit=False) as span:
            if follows_advice:
                task = contextvars.Context().run(asyncio.create_task, work())
            else:
                task = asyncio.create_task(work())
        span.end(T0 + MS)
        await task

    asyncio.run(handle())
    table = decode(Wire.of([encode_spans(exporter.get_finished_spans()).SerializeToString()]))
    advice = [one.advice for one in spanproof.check(table, only=CODE).findings]
    assert len(advice) == (not follows_advice)
    assert all("contextvars.Context().run(asyncio.create_task, work())" in one for one in advice)
