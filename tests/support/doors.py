"""Both doors in the test's process, on loopback, before a store that is a list."""

from __future__ import annotations

import base64
import http.client
import json
import queue
import socket
import time
from concurrent.futures import Future
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace

import grpc
from google.protobuf import json_format
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from spanproof.serve.access import Access, parse_address
from spanproof.serve.grpc import GrpcDoor
from spanproof.serve.http import HttpDoor
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.replies import PROTOBUF
from spanproof.serve.routing import Answer, Route, build_router
from spanproof.serve.site import StateRoutes, list_page_routes
from spanproof.serve.web import json_response

HOME = "127.0.0.1"
PATIENCE = 30
REQUESTS = {
    "traces": ExportTraceServiceRequest,
    "metrics": ExportMetricsServiceRequest,
    "logs": ExportLogsServiceRequest,
}
SERVICES = {"traces": "trace.v1.Trace", "metrics": "metrics.v1.Metrics", "logs": "logs.v1.Logs"}
CHANNEL_OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]


def make_request(signal="traces", n=3, padding=0):
    request = REQUESTS[signal]()
    for i in range(1, n + 1):
        if signal == "traces":
            span = request.resource_spans.add().scope_spans.add().spans.add(name="x" * padding)
            span.trace_id, span.span_id, span.kind = b"\xab" * 16, i.to_bytes(8), 2
        elif signal == "logs":
            scope = request.resource_logs.add().scope_logs.add()
            scope.log_records.add(time_unix_nano=i, trace_id=b"\xab" * 16)
        else:
            metric = request.resource_metrics.add().scope_metrics.add().metrics.add(name="depth")
            metric.gauge.data_points.add(as_int=i)
    return request


def make_body(signal="traces", n=3, padding=0):
    return make_request(signal, n, padding).SerializeToString()


def spans_of(request):
    return [span for r in request.resource_spans for s in r.scope_spans for span in s.spans]


def as_json(request, spell=str.lower):
    def respell(pairs):
        return {k: spell(base64.b64decode(v).hex()) if k.endswith("Id") else v for k, v in pairs}

    text = json_format.MessageToJson(request, use_integers_for_enums=True)
    return json.dumps(json.loads(text, object_pairs_hook=respell)).encode()


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


class ListStore:
    """While `is_holding`, the test takes each future from `held` and completes it."""

    def __init__(self):
        self.records, self.held, self.is_holding, self.error = [], queue.Queue(), False, None

    def append(self, signal, data, _outline):
        if self.error:
            raise self.error
        self.records.append((signal, data))
        future = Future()
        if self.is_holding:
            self.held.put(future)
        else:
            future.set_result(None)
        return future

    def requests(self, signal="traces"):
        return [REQUESTS[signal].FromString(data) for of, data in self.records if of == signal]

    def spans(self):
        return [span for request in self.requests() for span in spans_of(request)]


def list_own_routes():
    return [*list_page_routes(), *StateRoutes(None, None, None).list_routes()]


def answer_everywhere(handler):
    """The page's and the server's own routes, but one function answers a GET of any path."""
    other = Route("/{rest:path}", handler, "", Answer("", None), ignores_unknown=True)
    return [*(replace(route, handler=handler) for route in list_own_routes()), other]


def echo(request):
    return json_response([request.method, request["path"], request.query_params.multi_items()])


class Doors:
    def __init__(self, store, receiver, lines):
        self.store, self.receiver, self.lines = store, receiver, lines
        self.http = self.grpc = None

    def ask(self, method, path, body=None, *, host=HOME, tls=None, **headers):
        kind = http.client.HTTPSConnection if tls else http.client.HTTPConnection
        more = {"context": tls} if tls else {}
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        with closing(kind(host, self.http.port, timeout=PATIENCE, **more)) as connection:
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            answer.body = answer.read()
            return answer

    def post(self, body, media_type=PROTOBUF, signal="traces", **options):
        return self.ask("POST", f"/v1/{signal}", body, Content_Type=media_type, **options)

    def connect(self, door=None):
        return socket.create_connection((HOME, (door or self.http).port), PATIENCE)

    def channel(self, host=HOME, credentials=None):
        target = f"{host}:{self.grpc.port}"
        if credentials:
            return grpc.secure_channel(target, credentials, CHANNEL_OPTIONS)
        return grpc.insecure_channel(target, CHANNEL_OPTIONS)

    def call(self, body, signal="traces", *, host=HOME, credentials=None, **options):
        """The response, or the error."""
        with self.channel(host, credentials) as channel:
            try:
                return channel.unary_unary(method_of(signal))(body, timeout=PATIENCE, **options)
            except grpc.RpcError as error:
                return error


def method_of(signal):
    return f"/opentelemetry.proto.collector.{SERVICES[signal]}Service/Export"


@contextmanager
def open_doors(access=None, routes=None, address=f"{HOME}:0", **limits):
    store, lines, access = ListStore(), [], access or Access()
    site = build_router(routes or answer_everywhere(echo))
    doors = Doors(store, Receiver(store.append, Limits(**limits), lines.append), lines)
    with ExitStack() as stack:
        doors.http = HttpDoor(parse_address(address), doors.receiver, site, access)
        stack.callback(doors.http.stop)
        doors.grpc = GrpcDoor(parse_address(address), doors.receiver, access)
        stack.callback(doors.grpc.stop)
        doors.http.start()
        doors.grpc.start()
        yield doors
    assert not [line for line in lines if line.startswith("internal error")]


def head(length, *lines, path="/v1/traces"):
    """The start of a POST, as bytes."""
    first = [f"POST {path} HTTP/1.1", f"Host: {HOME}", f"Content-Type: {PROTOBUF}"]
    sized = [] if length is None else [f"Content-Length: {length}"]
    return "\r\n".join([*first, *sized, *lines, "", ""]).encode()


def read_answer(connection):
    with http.client.HTTPResponse(connection) as answer:
        answer.begin()
        answer.body = answer.read()
        return answer


def read_to_end(connection):
    """All that comes until the server closes the connection."""
    received = b""
    try:
        while piece := connection.recv(1 << 16):
            received += piece
    except ConnectionError:
        pass
    return received


def frame(kind, flags, stream, payload=b""):
    """An HTTP/2 frame (RFC 9113, section 4.1)."""
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def raw_call(message, encoding=None):
    """All that a client sends for one small call, with headers as HPACK literals."""
    headers = {":method": "POST", ":scheme": "http", ":path": method_of("traces")}
    headers |= {":authority": HOME, "content-type": "application/grpc", "te": "trailers"}
    headers |= {"grpc-encoding": encoding} if encoding else {}
    literals = "".join(f"\0{chr(len(k))}{k}{chr(len(v))}{v}" for k, v in headers.items())
    data = bytes([bool(encoding)]) + len(message).to_bytes(4) + message
    start = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(4, 1, 0)
    return start + frame(1, 4, 1, literals.encode()) + frame(0, 1, 1, data)
