"""An OTLP/HTTP receiver on loopback that answers as a test tells it to, and a recorder for it."""

from __future__ import annotations

import gzip
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from email.message import Message
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer
from ssl import SSLContext
from typing import Any, NamedTuple

from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from spanproof.runtime.recorder import Recorder

FOREVER = 3600.0
Answer = tuple[int, dict[str, str], bytes]
OK: Answer = (200, {}, b"")


class Got(NamedTuple):
    """A request, its body unpacked, and the status that it was given."""

    path: str
    headers: Message
    body: bytes
    status: int = 0
    port: int = 0  # the client's

    @property
    def spans(self) -> list[Any]:
        groups = TracesData.FromString(self.body).resource_spans
        return [span for group in groups for scope in group.scope_spans for span in scope.spans]

    @property
    def names(self) -> list[str]:
        return [span.name for span in self.spans]


@contextmanager
def receiver(
    *answers: Answer,
    then: Callable[[Got], Answer] = lambda _got: OK,
    reads_max: int = 2**30,
    keeps_alive: bool = False,
    tls: SSLContext | None = None,
) -> Iterator[tuple[str, list[Got]]]:
    """(its address, what it was sent). It hangs up on a body of more than `reads_max` bytes."""
    got: list[Got] = []
    left = list(answers)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1" if keeps_alive else "HTTP/1.0"

        def do_POST(self) -> None:
            size = int(self.headers.get("Content-Length", 0))
            if size > reads_max:
                self.send_error(413)
                return
            body = self.rfile.read(size)
            packed = self.headers["Content-Encoding"] == "gzip"
            request = Got(self.path, self.headers, gzip.decompress(body) if packed else body)
            status, headers, body = left.pop(0) if left else then(request)
            got.append(request._replace(status=status, port=self.client_address[1]))
            self.send_response(status, self.headers["X-Key"])  # as a server that says too much
            for key, value in {**headers, "Content-Length": str(len(body))}.items():
                self.send_header(key, value)
            self.end_headers()
            self.wfile.write(body)
            self.close_connection |= "X-Hang-Up" in headers

        def do_GET(self) -> None:
            self.do_POST()

        def log_message(self, *_args: object) -> None:
            """Nothing is said."""

    server = (ThreadingHTTPServer if keeps_alive else HTTPServer)(("127.0.0.1", 0), Handler)
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    thread = threading.Thread(target=server.serve_forever, args=(0.002,))
    thread.start()
    try:
        yield f"http{'s' * bool(tls)}://127.0.0.1:{server.server_port}", got
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@contextmanager
def recording(*resource: Any, **more: Any) -> Iterator[Recorder]:
    """A recorder that writes when it is told to, and at the end."""
    recorder = Recorder(*resource, flush_every=FOREVER, **more)
    try:
        yield recorder
    finally:
        recorder.shutdown()


def record(recorder: Recorder, *names: str, size: int = 0) -> None:
    """An ended span of each name, with a text of that size."""
    for name in names:
        recorder.get_tracer("a").start_span(name, attributes={"text": "x" * size}).end()
