"""Each kind of backend on loopback, filled with given spans. Each yields its `KIND=URL`.

Jaeger, ClickHouse's engine and `spanproof serve` are the real programs.
"""

from __future__ import annotations

import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import contextmanager
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path

import pytest
import urllib3
from tests.support import jaeger, stand_ins
from tests.support.otlp_spans import get_service, read_attributes, read_times, to_request
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import running_server
from tests.support.web import serving

from spanproof.formats.readers import read_bytes
from spanproof.formats.writers import write
from spanproof.sources.clickhouse import ClickHouse
from spanproof.sources.jaeger import Jaeger
from spanproof.sources.tempo import Tempo
from spanproof.sources.zipkin import Zipkin

_PATIENCE_S = 120
_TEXTS = "Map(LowCardinality(String), String)"
# The columns and the order of the table of the Collector's exporter.
_TABLE = f"""CREATE TABLE otel_traces (
    Timestamp DateTime64(9), TraceId String, SpanId String, ParentSpanId String, TraceState String,
    SpanName LowCardinality(String), SpanKind LowCardinality(String),
    ServiceName LowCardinality(String), ResourceAttributes {_TEXTS}, ScopeName String,
    ScopeVersion String, SpanAttributes {_TEXTS}, Duration UInt64,
    StatusCode LowCardinality(String), StatusMessage String,
    Events Nested (Timestamp DateTime64(9), Name LowCardinality(String), Attributes {_TEXTS}),
    Links Nested (TraceId String, SpanId String, TraceState String, Attributes {_TEXTS})
) ENGINE = MergeTree ORDER BY (ServiceName, SpanName, toDateTime(Timestamp))"""
_KINDS = ("Unspecified", "Internal", "Server", "Client", "Producer", "Consumer")


def _encode_requests(spans):
    for at in range(0, len(spans), 2000):
        read = read_bytes("spans", json.dumps(to_request(spans[at : at + 2000])).encode())
        write(read.mixed, "otlp-protobuf", out := io.BytesIO())
        yield out.getvalue()


@contextmanager
def running_serve(spans):
    with (
        tempfile.TemporaryDirectory() as folder,
        running_server(Path(folder), "--no-check") as server,
    ):
        for request in _encode_requests(spans):
            assert server.post("/v1/traces", request)[0] == 200
        yield f"jaeger=http://127.0.0.1:{server.http}"


@contextmanager
def running_jaeger(spans):
    """It is told to move spans that start before their parents, so tests notice if it may."""
    import grpc

    if not shutil.which(jaeger.PROGRAM):
        pytest.skip(f"needs Jaeger: {jaeger.ADVICE} to the PATH")
    ports = {name: reserve_port() for name in jaeger.TCP_FLAGS}
    command = [*jaeger.build_command(ports, len(spans)), "--query.max-clock-skew-adjustment=9h"]
    pipes = {"stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, env=jaeger.ENVIRONMENT, **pipes) as process:
        draining = threading.Thread(target=process.stderr.read)
        try:
            assert any('"status":"ready"' in line for line in process.stderr), "Jaeger has ended"
            draining.start()
            options = [("grpc.enable_http_proxy", 0)]
            with grpc.insecure_channel(f"{jaeger.HOST}:{ports['gRPC']}", options) as channel:
                for request in map(jaeger.translate_request, _encode_requests(spans)):
                    post = channel.unary_unary(jaeger.POST_SPANS)
                    post(request, timeout=_PATIENCE_S, wait_for_ready=True)
            deadline = time.monotonic() + _PATIENCE_S
            while _count_saved(ports["admin"]) < len(spans):  # it answers before it stores them
                assert time.monotonic() < deadline
            yield f"jaeger=http://{jaeger.HOST}:{ports['HTTP']}"
        finally:
            process.kill()
            if draining.ident:
                draining.join()


def _count_saved(port):
    lines = urllib3.request(
        "GET", f"http://{jaeger.HOST}:{port}/metrics", timeout=_PATIENCE_S
    ).data.splitlines()
    saved = (line for line in lines if line.startswith(b"jaeger_spans_saved_by_svc"))
    return sum(float(line.split()[-1]) for line in saved)


@contextmanager
def running_clickhouse(spans):
    """Its zone is not UTC."""
    if not (folder := os.environ.get("SPANPROOF_CHDB", "")) and not find_spec("chdb"):
        pytest.skip("needs chdb: pip install --no-deps --target DIR chdb-core; SPANPROOF_CHDB=DIR")
    with subprocess.Popen(
        [sys.executable, "-m", "tests.support.chdb_server"],
        cwd=ROOT,
        env=os.environ | {"PYTHONPATH": folder, "TZ": "Asia/Tokyo"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        source = f"clickhouse={process.stdout.readline().strip()}"
        run_sql(source, _TABLE)
        rows = "\n".join(json.dumps(_to_row(each)) for each in spans)
        run_sql(source, f"INSERT INTO otel_traces FORMAT JSONEachRow\n{rows}")
        yield source


def run_sql(source, statement):
    url = source.partition("=")[2]
    answer = urllib3.request("POST", url, body=statement.encode(), timeout=_PATIENCE_S)
    assert answer.status == 200, answer.data
    return answer.data


def _to_row(each):
    span, (start_ns, end_ns) = each.span, read_times(each)
    events, links, status = span.get("events", ()), span.get("links", ()), span.get("status", {})
    return {
        "Timestamp": _spell_time(start_ns),
        "TraceId": span["traceId"],
        "SpanId": span["spanId"],
        "ParentSpanId": span.get("parentSpanId", ""),
        "SpanName": span["name"],
        "SpanKind": _KINDS[span.get("kind", 0)],
        "ServiceName": get_service(each),
        "ResourceAttributes": read_attributes(each.resource),
        "ScopeName": each.scope.get("name", ""),
        "ScopeVersion": each.scope.get("version", ""),
        "SpanAttributes": read_attributes(span),
        "Duration": (end_ns - start_ns) % 2**64,
        "StatusCode": ("Unset", "Ok", "Error")[status.get("code", 0)],
        "StatusMessage": status.get("message", ""),
        "Events.Timestamp": [_spell_time(int(event["timeUnixNano"])) for event in events],
        "Events.Name": [event["name"] for event in events],
        "Events.Attributes": [*map(read_attributes, events)],
        "Links.TraceId": [link["traceId"] for link in links],
        "Links.SpanId": [link["spanId"] for link in links],
        "Links.TraceState": [link.get("traceState", "") for link in links],
        "Links.Attributes": [*map(read_attributes, links)],
    }


def _spell_time(time_ns):
    return f"{time_ns // 10**9}.{time_ns % 10**9:09}"


@contextmanager
def running_stand_in(kind, spans, **options):
    with serving(getattr(stand_ins, kind.title())(spans, **options)) as site:
        yield f"{kind}={site.url}"


BACKENDS = {
    "serve": running_serve,
    "jaeger": running_jaeger,
    "clickhouse": running_clickhouse,
    "zipkin": lambda spans: running_stand_in("zipkin", spans),
    "tempo": lambda spans: running_stand_in("tempo", spans),
}


def set_limits(monkeypatch, **changes):
    """For every kind of backend, so that few traces reach them."""
    for kind in (ClickHouse, Jaeger, Tempo, Zipkin):
        monkeypatch.setattr(kind, "limits", replace(kind.limits, **changes))
