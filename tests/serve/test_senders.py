"""Real senders deliver to both doors: the SDKs of Python and Node, and rotel as a forwarder."""

import importlib.util
import os
import shutil
import subprocess
import sysconfig
from collections import Counter
from contextlib import closing, suppress
from http.client import HTTPConnection
from importlib import import_module
from pathlib import Path

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from tests.support.doors import (
    HOME,
    PATIENCE,
    REQUESTS,
    make_body,
    make_request,
    open_doors,
    spans_of,
    wait_until,
)
from tests.support.ports import reserve_port

from spanproof.serve.access import Access
from spanproof.serve.replies import PROTOBUF, Reason

pytestmark = pytest.mark.integration

NODE = Path(__file__).with_name("node")
TOKEN = "secret"


@pytest.fixture
def doors(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with open_doors(Access(token=TOKEN)) as opened:
        yield opened


def url_of(doors, protocol):
    return f"http://{HOME}:{getattr(doors, protocol).port}"


def create_exporter(doors, protocol, module, name):
    kind = getattr(import_module(f"opentelemetry.exporter.otlp.proto.{protocol}.{module}"), name)
    signal = {"trace_exporter": "traces", "metric_exporter": "metrics", "_log_exporter": "logs"}
    endpoint = url_of(doors, protocol) + (f"/v1/{signal[module]}" if protocol == "http" else "")
    return kind(endpoint, headers={"authorization": f"Bearer {TOKEN}"}, timeout=PATIENCE)


@pytest.mark.parametrize("compression", ["", "gzip"])
@pytest.mark.parametrize("protocol", ["http", "grpc"])
def test_python_delivers_spans(doors, monkeypatch, protocol, compression):
    if compression:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_COMPRESSION", compression)
    exporter = create_exporter(doors, protocol, "trace_exporter", "OTLPSpanExporter")
    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(exporter, max_export_batch_size=8))
    sent = [provider.get_tracer("test").start_span("step") for _ in range(20)]
    for span in sent:
        span.end()
    provider.shutdown()
    ids = [span.get_span_context().span_id.to_bytes(8) for span in sent]
    assert [span.span_id for span in doors.store.spans()] == ids


@pytest.mark.parametrize("protocol", ["http", "grpc"])
def test_python_delivers_metrics_and_logs(doors, protocol):
    from opentelemetry.sdk._logs import LoggerProvider
    from opentelemetry.sdk._logs.export import SimpleLogRecordProcessor
    from opentelemetry.sdk.metrics import MeterProvider
    from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader

    exporter = create_exporter(doors, protocol, "metric_exporter", "OTLPMetricExporter")
    meters = MeterProvider([PeriodicExportingMetricReader(exporter, 10**9)])
    meters.get_meter("test").create_histogram("latency").record(3)
    meters.shutdown()
    exporter = create_exporter(doors, protocol, "_log_exporter", "OTLPLogExporter")
    loggers = LoggerProvider()
    loggers.add_log_record_processor(SimpleLogRecordProcessor(exporter))
    loggers.get_logger("test").emit(body="hello")
    loggers.shutdown()
    assert doors.receiver.counts.received == {"metrics": 1, "logs": 1}


@pytest.mark.extended
@pytest.mark.parametrize("protocol", ["http", "grpc"])
def test_python_retries_what_was_not_stored(doors, protocol):
    doors.store.error = OSError("the disk is full")
    exporter = create_exporter(doors, protocol, "trace_exporter", "OTLPSpanExporter")
    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(exporter, schedule_delay_millis=1))
    provider.get_tracer("test").start_span("step").end()
    wait_until(lambda: doors.receiver.counts.refused)
    doors.store.error = None
    wait_until(lambda: doors.receiver.counts.received)
    provider.shutdown()
    assert len(doors.store.spans()) == 1


@pytest.mark.extended
@pytest.mark.skipif(
    not (shutil.which("node") and (NODE / "node_modules").is_dir()),
    reason="needs Node and `npm install --prefix tests/serve/node`",
)
def test_node_delivers_by_grpc_protobuf_and_json(doors):
    command = ["node", NODE / "send.js", url_of(doors, "http"), url_of(doors, "grpc"), TOKEN]
    subprocess.run(command, check=True, timeout=120)
    spans = doors.store.spans()
    assert Counter(span.name for span in spans) == {"grpc": 20, "proto": 20, "http": 20}
    roots = {(span.trace_id, span.span_id) for span in spans if not span.parent_span_id}
    assert {(span.trace_id, span.parent_span_id) for span in spans if span.parent_span_id} == roots


def forward(port, signal):
    """Whether the forwarder has taken a request."""
    with suppress(ConnectionRefusedError), closing(HTTPConnection(HOME, port, PATIENCE)) as client:
        client.request("POST", f"/v1/{signal}", make_body(signal), {"Content-Type": PROTOBUF})
        return client.getresponse().status == 200
    return False


@pytest.mark.parametrize("protocol", ["http", "grpc"])
def test_rotel_forwards_every_signal(doors, protocol):
    if not (package := importlib.util.find_spec("rotel")):
        pytest.skip("needs rotel, which has wheels only for Linux on x86-64, up to Python 3.13")
    # Its program links this library, which only a system's Python puts on the loader's path.
    folder, version = sysconfig.get_config_vars("LIBDIR", "py_version_short")
    if not Path(folder, f"libpython{version}.so.1.0").exists():
        pytest.skip(f"rotel needs libpython{version}.so.1.0, which this Python comes without")
    http, grpc = reserve_port(), reserve_port()
    command = [
        Path(package.origin).with_name("rotel-agent"),
        "start",
        f"--otlp-http-endpoint={HOME}:{http}",
        f"--otlp-grpc-endpoint={HOME}:{grpc}",
        "--exporter=otlp",
        f"--otlp-exporter-endpoint={url_of(doors, protocol)}",
        f"--otlp-exporter-protocol={protocol}",
        f"--otlp-exporter-custom-headers=authorization=Bearer {TOKEN}",
        "--batch-timeout=10ms",
    ]
    with subprocess.Popen(command, env={"LD_LIBRARY_PATH": folder}) as rotel:
        try:
            for signal in REQUESTS:
                wait_until(lambda signal=signal: forward(http, signal))
            wait_until(lambda: doors.receiver.counts.received == dict.fromkeys(REQUESTS, 3))
        finally:
            rotel.kill()
    assert doors.store.spans() == spans_of(make_request())


def test_an_exporter_that_tries_tls_over_http_is_reported_once(doors):
    doors.receiver.refuse(Reason.MALFORMED, "an earlier fault")
    module = import_module("opentelemetry.exporter.otlp.proto.http.trace_exporter")
    for _ in range(2):
        exporter = module.OTLPSpanExporter(
            url_of(doors, "http").replace("http", "https"), timeout=0.5
        )
        exporter.export([])
        exporter.shutdown()
    wait_until(lambda: len(doors.lines) > 1)
    _, line = doors.lines
    assert "tried TLS on the plain HTTP port; begin its endpoint with http://" in line
