"""What recording costs a program: emit.Recorder against the official SDK, and fastotel beside it.

Every span has five attributes, as an instrumented web framework gives them. Processor time of
the whole process: a batch processor's thread takes it from the program as well.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from measuring import Ratio, cpu, row

AT_ONCE = 20_000
ATTRIBUTES = {
    "http.request.method": "GET",
    "http.route": "/api/cart/get",
    "http.response.status_code": 200,
    "server.port": 8080,
    "user.known": True,
}
# Reads requests and says OK: what a batch processor of native code sends to.
DISCARDING = """
from http.server import BaseHTTPRequestHandler, HTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()
    def log_message(self, *args):
        pass
server = HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
"""


def spans(tracer, n: int) -> None:
    start = tracer.start_span
    for _ in range(n):
        start("GET /api/cart/get", attributes=ATTRIBUTES).end()


def current_spans(tracer, n: int) -> None:
    start = tracer.start_as_current_span
    for _ in range(n):
        with start("GET /api/cart/get", attributes=ATTRIBUTES):
            pass


@contextmanager
def official(processor) -> Iterator:
    """A tracer of the official SDK whose spans go there."""
    from opentelemetry.sdk.trace import TracerProvider

    provider = TracerProvider()
    provider.add_span_processor(processor)
    yield provider.get_tracer("benchmark")
    provider.shutdown()


def _batching():
    """The SDK's batch processor, before an exporter that costs nothing."""
    from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter, SpanExportResult

    class Nowhere(SpanExporter):
        def export(self, _spans):
            return SpanExportResult.SUCCESS

    return BatchSpanProcessor(Nowhere())


def recording(n_spans: int, repeats: int) -> None:
    n = min(n_spans, AT_ONCE)
    for what, work in (
        ("a span with five attributes, started and ended", spans),
        ("the same as the current span, by `with`", current_spans),
    ):
        with official(_batching()) as theirs:
            _compare(what, work, theirs, n, repeats)


def _compare(what: str, work: Callable, theirs, n: int, repeats: int) -> None:
    from spanproof.runtime.recorder import Recorder

    recorder = Recorder(spans_max=n)
    tracer = recorder.get_tracer("benchmark")

    def ours() -> float:
        recorder.clear()
        taken = cpu(lambda: work(tracer, n))
        assert len(recorder.table()) == n
        return taken

    r = Ratio(ours, lambda: cpu(lambda: work(theirs, n)), repeats)
    row(
        what,
        f"{r.piece / n * 1e6:.2f} µs; baseline {r.baseline / n * 1e6:.1f} µs",
        f"{r.of(lambda a, b: b / a)} × the SDK with a batch processor",
        "≥ 8" if work is spans else "",
    )


def encoding(n_spans: int, repeats: int) -> None:
    from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor
    from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

    from spanproof.runtime.recorder import Recorder

    n = min(n_spans, AT_ONCE)
    recorder, exporter = Recorder(spans_max=n), InMemorySpanExporter()
    spans(recorder.get_tracer("benchmark"), n)
    with official(SimpleSpanProcessor(exporter)) as tracer:
        spans(tracer, n)
        theirs = exporter.get_finished_spans()
    r = Ratio(
        lambda: cpu(recorder.otlp),
        lambda: cpu(lambda: encode_spans(theirs).SerializeToString()),
        repeats,
    )
    row(
        "recorded spans → OTLP protobuf",
        f"{n / r.piece / 1e3:.0f} k spans/s; baseline {n / r.baseline / 1e3:.0f} k",
        f"{r.of(lambda a, b: b / a)} × the SDK's encoder",
        "≥ 10",
    )


def fastotel(n_spans: int, repeats: int) -> None:
    """Until the request has left, for both: fastotel encodes and sends as spans come."""
    try:
        from fastotel import OTLPSpanProcessor
    except ImportError:
        row("fastotel", "not installed: `pip install fastotel`", "", "")
        return
    from spanproof.runtime.recorder import Recorder

    n = min(n_spans, AT_ONCE)
    receiver = subprocess.Popen([sys.executable, "-c", DISCARDING], stdout=subprocess.PIPE)
    assert receiver.stdout is not None
    url = f"http://127.0.0.1:{int(receiver.stdout.readline())}"
    recorder = Recorder(endpoint=url, spans_max=4 * n, flush_every=3600, compression="none")
    tracer = recorder.get_tracer("benchmark")
    native = OTLPSpanProcessor(endpoint=f"{url}/v1/traces", max_queue_size=4 * n)

    def ours() -> None:
        spans(tracer, n)
        recorder.flush()

    with official(native) as theirs:

        def sent() -> None:
            spans(theirs, n)
            native.force_flush()

        r = Ratio(lambda: cpu(ours), lambda: cpu(sent), repeats)
    assert recorder.dropped == 0
    recorder.shutdown()
    receiver.terminate()
    receiver.wait()
    row(
        "the same spans, recorded, encoded and posted",
        f"{r.piece / n * 1e6:.2f} µs; baseline {r.baseline / n * 1e6:.1f} µs",
        f"{r.of(lambda a, b: b / a)} × the SDK with fastotel's processor",
        "",
    )


PARTS = {"recording": recording, "encoding": encoding, "fastotel": fastotel}
