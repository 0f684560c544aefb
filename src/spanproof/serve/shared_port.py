"""One port for gRPC and HTTP, for programs whose exporter's protocol is not known.

A connection of HTTP/2, and so of gRPC, begins with "PRI " (RFC 9113, section 3.4). Each
connection is relayed to the door that fits.
"""

from __future__ import annotations

import socket
import threading
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Final
from urllib.parse import urlsplit

HOST: Final = "127.0.0.1"
_PREFACE: Final = b"PRI "
_CHUNK_BYTES: Final = 256 << 10


class SharedPort(ThreadingTCPServer):
    """Listens on a free port of 127.0.0.1 until it is stopped."""

    daemon_threads = True
    request_queue_size = socket.SOMAXCONN

    def __init__(self, http_url: str, grpc_url: str) -> None:
        super().__init__((HOST, 0), _Relay)
        self.http, self.grpc = urlsplit(http_url), urlsplit(grpc_url)
        self.port: int = self.server_address[1]
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


class _Relay(BaseRequestHandler):
    server: SharedPort
    request: socket.socket

    def handle(self) -> None:
        with suppress(OSError):
            start = self.request.recv(len(_PREFACE), socket.MSG_WAITALL)
            door = self.server.grpc if start == _PREFACE else self.server.http
            with socket.create_connection((door.hostname, door.port or 0)) as inner:
                for end in (inner, self.request):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                inner.sendall(start)
                answers = threading.Thread(
                    target=_copy_stream, args=[inner, self.request], daemon=True
                )
                answers.start()
                _copy_stream(self.request, inner)
                answers.join()


def _copy_stream(source: socket.socket, target: socket.socket) -> None:
    """Pass on all that arrives, and then its end."""
    with suppress(OSError):
        while data := source.recv(_CHUNK_BYTES):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)
