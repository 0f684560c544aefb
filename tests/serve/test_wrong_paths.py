"""An export to a wrong path is counted, and its sender and the user learn the right one."""

import json

import grpc
import pytest
from google.protobuf import json_format
from google.rpc.status_pb2 import Status
from tests.support.doors import PATIENCE, list_own_routes, make_body, method_of, open_doors

from spanproof.serve.replies import JSON, NDJSON, PROTOBUF

pytestmark = pytest.mark.integration

BODY = make_body()


@pytest.fixture
def doors():
    with open_doors(routes=list_own_routes()) as opened:
        yield opened


def test_http_names_the_right_path_in_the_encoding_of_the_request(doors):
    cases = [
        ("/", 405, "/v1/traces, /v1/metrics or /v1/logs"),
        ("/metrics", 405, "/v1/metrics"),
        ("//v1/traces", 404, "/v1/traces"),
        ("/v1/traces/", 404, "/v1/traces"),
        ("/v1/traces/v1/logs", 404, "/v1/logs"),
        ("/api/v2/spans", 404, "/v1/traces"),
    ]
    for path, status, right in cases:
        for media_type in (PROTOBUF, JSON, NDJSON):
            answer = doors.ask("POST", path, BODY, Content_Type=media_type, Host="container:4318")
            assert (answer.status, answer.getheader("content-type")) == (status, media_type)
            parse = Status.FromString if media_type == PROTOBUF else json_status
            assert f"at {path}: send OTLP to {right}." in parse(answer.body).message
    assert doors.receiver.counts.refused == {"wrong_path": 3 * len(cases)}
    assert len(doors.lines) == len({right for *_, right in cases})


def json_status(body):
    return json_format.Parse(body, Status())


def test_paths_that_the_sender_invents_give_one_short_warning(doors):
    for n in range(5):
        doors.ask("POST", f"/{n}" + "x" * 5000, BODY, Content_Type=PROTOBUF)
    (line,) = doors.lines
    assert len(line) < 500
    assert "/v1/traces" in line


def test_the_api_keeps_its_answer_and_only_exports_are_counted(doors):
    assert doors.ask("GET", "/v1/trace", Content_Type=JSON).status == 404
    assert doors.ask("POST", "/login", b"a=b").status == 404
    assert doors.ask("POST", "/healthz", b"{}", Content_Type=JSON).status == 405
    assert (doors.receiver.counts.refused, doors.lines) == ({}, [])
    answer = doors.ask("POST", "/api/status", BODY, Content_Type=PROTOBUF)
    assert json.loads(answer.body)["error"]["httpCode"] == answer.status == 405
    assert doors.receiver.counts.refused == {"wrong_path": 1}


def call(doors, method):
    with doors.channel() as channel, pytest.raises(grpc.RpcError) as raised:
        channel.unary_unary(method)(BODY, timeout=PATIENCE)
    assert raised.value.code() is grpc.StatusCode.UNIMPLEMENTED
    return raised.value.details()


def test_grpc_names_the_right_method_and_counts_no_health_check(doors):
    call(doors, "/grpc.health.v1.Health/Check")
    assert doors.lines == []
    assert call(doors, "/v1/traces" + method_of("logs")).endswith(f"calls {method_of('logs')}")
    assert call(doors, "/jaeger.api_v2.CollectorService/PostSpans").endswith(method_of("traces"))
    assert (doors.receiver.counts.refused, len(doors.lines)) == ({"wrong_path": 2}, 2)


def test_profiles_are_refused_as_such(doors):
    answer = doors.ask("POST", "/v1development/profiles", b"", Content_Type=PROTOBUF)
    method = "/opentelemetry.proto.collector.profiles.v1development.ProfilesService/Export"
    assert Status.FromString(answer.body).message == call(doors, method)
    assert (answer.status, doors.receiver.counts.refused) == (404, {"profiles": 2})
    assert ["profiles are not stored" in line for line in doors.lines] == [True]
