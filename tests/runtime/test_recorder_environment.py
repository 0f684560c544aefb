"""`OTEL_…` variables mean what OpenTelemetry's specification says; arguments come first."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest
from tests.support.receiver import receiver, record, recording

import spanproof
from spanproof.runtime.recorder.settings import resource_of, route_of

pytestmark = pytest.mark.integration

BASE = "http://receiver.invalid"  # of routes that are looked at, and never used


def otlp(**variables):
    return {f"OTEL_EXPORTER_OTLP_{name}": value for name, value in variables.items()}


@pytest.mark.parametrize(
    ("variables", "endpoint", "paths"),
    [
        (otlp(ENDPOINT=BASE), None, ["/v1/traces", "/v1/logs"]),
        (otlp(ENDPOINT=f" {BASE}/my/ "), None, ["/my/v1/traces", "/my/v1/logs"]),
        (otlp(ENDPOINT=BASE, TRACES_ENDPOINT=f"{BASE}/t/"), None, ["/t/", "/v1/logs"]),
        (otlp(ENDPOINT=BASE, TRACES_ENDPOINT=""), None, ["/v1/traces", "/v1/logs"]),
        (otlp(TRACES_ENDPOINT=BASE, LOGS_ENDPOINT=f"{BASE}/l"), None, ["/", "/l"]),
        (otlp(TRACES_ENDPOINT=BASE), None, ["/", None]),
        (otlp(ENDPOINT=BASE, TRACES_ENDPOINT="wrong"), None, [None, "/v1/logs"]),
        (otlp(ENDPOINT=BASE) | {"OTEL_LOGS_EXPORTER": "none"}, None, ["/v1/traces", None]),
        (otlp(ENDPOINT=BASE) | {"OTEL_TRACES_EXPORTER": "console"}, None, [None, "/v1/logs"]),
        (otlp(ENDPOINT=BASE) | {"OTEL_SDK_DISABLED": "True"}, None, [None, None]),
        (otlp(HEADERS="a=b"), None, [None, None]),
        (
            otlp(TRACES_ENDPOINT=BASE, LOGS_ENDPOINT=BASE, PROTOCOL="grpc"),
            f"{BASE}/my/v1/traces",
            ["/my/v1/traces", "/my/v1/logs"],
        ),
    ],
)
def test_addresses(variables, endpoint, paths):
    routes = [route_of(signal, variables, endpoint=endpoint) for signal in ("traces", "logs")]
    assert [route and route.url.path for route in routes] == paths


def test_an_argument_comes_before_the_signal_s_variable_and_that_before_the_general_one():
    variables = otlp(ENDPOINT=BASE, HEADERS="a=1", TIMEOUT="2500", COMPRESSION="NONE")
    variables |= otlp(TRACES_HEADERS="b=2,c=3", TRACES_TIMEOUT="0", TRACES_COMPRESSION="gzip")
    routes = [
        route_of("logs", variables),
        route_of("traces", variables),
        route_of("traces", variables, headers={"C": "4"}, timeout_s=1, compression="none"),
    ]
    assert [(route.headers, route.timeout_s, route.gzip) for route in routes] == [
        ({"a": "1"}, 2.5, False),
        ({"b": "2", "c": "3"}, 2147483.647, True),
        ({"b": "2", "c": "4"}, 1, False),
    ]


def test_values_are_percent_encoded():
    text = " A = Basic%20YQ== , b=1%2C2+3;4,c=%C3%A9,d=,"
    headers = route_of("traces", otlp(ENDPOINT=BASE, HEADERS=text)).headers
    assert headers == {"a": "Basic YQ==", "b": "1,2+3;4", "c": "Ã©", "d": ""}  # UTF-8 on the wire
    resource = resource_of({}, {"OTEL_RESOURCE_ATTRIBUTES": text})
    assert [resource[key] for key in "Abcd"] == ["Basic YQ==", "1,2+3;4", "é", ""]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("OTEL_EXPORTER_OTLP_HEADERS", "a=secret%0D%0Ab:%20c"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "a=1,Authorization: secret"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "a=secret\udcff"),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "-1"),
        ("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "5s"),
        ("OTEL_EXPORTER_OTLP_COMPRESSION", "zstd"),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "udp"),
        ("OTEL_RESOURCE_ATTRIBUTES", "a=1,b"),
        ("OTEL_RESOURCE_ATTRIBUTES", "a=%FF"),
        ("OTEL_SERVICE_NAME", "\udcff"),
    ],
)
def test_a_wrong_variable_is_reported_and_ignored(name, value, capsys):
    right = otlp(ENDPOINT=BASE)
    wrong = right | {name: value}
    assert route_of("traces", wrong) == route_of("traces", right)
    assert resource_of({}, wrong) == resource_of({}, right)
    said = capsys.readouterr().err
    assert said.startswith(f"spanproof: {name} is ignored: ")
    assert "secret" not in said


def test_the_service():
    variables = {"OTEL_RESOURCE_ATTRIBUTES": "service.name=third"}
    assert resource_of({}, variables | {"OTEL_SERVICE_NAME": ""})["service.name"] == "third"
    variables["OTEL_SERVICE_NAME"] = "second"
    assert resource_of({}, variables)["service.name"] == "second"
    assert resource_of({"service.name": "first"}, variables)["service.name"] == "first"


@pytest.mark.parametrize(("send", "sent", "kept"), [(False, [], ["a"]), (True, ["a"], [])])
def test_spans_go_to_the_environment_s_receiver_only_if_asked(send, sent, kept, monkeypatch):
    with receiver() as (url, got):
        for name, value in otlp(ENDPOINT=url, HEADERS="x-key=green,content-length=1").items():
            monkeypatch.setenv(name, value)
        with recording(send=send) as recorder:
            record(recorder, "a")
    assert [(r.names, r.headers["X-Key"]) for r in got] == [([name], "green") for name in sent]
    assert (recorder.table().spans["name"].to_pylist(), recorder.dropped) == (kept, 0)


def test_spans_stay_in_memory_if_the_environment_names_no_receiver():
    with recording(send=True, environment={}) as recorder:
        record(recorder, "a")
    assert len(recorder.table()) == 1


def test_spans_that_the_environment_s_receiver_refuses_are_dropped():
    with receiver(then=lambda _request: (400, {}, b"")) as (url, _got):
        with recording(send=True, environment=otlp(ENDPOINT=url)) as recorder:
            record(recorder, "a", "b")
            assert not recorder.force_flush()
        assert recorder.dropped == 2


def test_json_where_it_is_asked_for():
    partial = (200, {}, b'{"partialSuccess": {"rejectedSpans": "1"}}')
    with receiver(partial) as (url, got):
        with recording(send=True, environment=otlp(ENDPOINT=url, PROTOCOL="http/json")) as recorder:
            record(recorder, "a", "b")
            recorder.get_tracer("a").start_span("open")
        assert {request.headers["Content-Type"] for request in got} == {"application/json"}
    traces, _dropped, logs = (json.loads(request.body) for request in got)
    assert [s["name"] for s in traces["resourceSpans"][0]["scopeSpans"][0]["spans"]] == ["a", "b"]
    assert (list(logs), recorder.dropped) == (["resourceLogs"], 1)


def test_grpc_is_refused(capsys):
    with (
        receiver() as (url, got),
        recording(send=True, environment=otlp(ENDPOINT=url, PROTOCOL="grpc")) as r,
    ):
        record(r, "a")
    assert (got, len(r.table())) == ([], 1)
    assert "no traces are sent: OTEL_EXPORTER_OTLP_PROTOCOL is grpc" in capsys.readouterr().err


def test_open_spans_without_an_address_for_logs_are_reported(capsys):
    with (
        receiver() as (url, got),
        recording(send=True, environment=otlp(TRACES_ENDPOINT=url)) as recorder,
    ):
        recorder.get_tracer("a").start_span("open")
    assert not got
    assert "set OTEL_EXPORTER_OTLP_LOGS_ENDPOINT" in capsys.readouterr().err


@pytest.mark.extended
def test_record_takes_the_names_and_sends_nothing(tmp_path):
    (tmp_path / "a.py").write_text("import threading\nwith threading.Lock(): pass\n")
    names = {"OTEL_SERVICE_NAME": "chairs", "OTEL_RESOURCE_ATTRIBUTES": "room=attic"}
    with receiver() as (url, got):
        command = [sys.executable, "-m", "spanproof", "record", "a.py"]
        variables = os.environ | names | otlp(ENDPOINT=url)
        subprocess.run(command, cwd=tmp_path, env=variables, check=True, capture_output=True)
    table = spanproof.read(tmp_path / "a.spans.jsonl")
    said = [set(table.attribute("resources", key)) for key in ("service.name", "room")]
    assert (said, got) == ([{"chairs"}, {"attic"}], [])
