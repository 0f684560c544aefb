"""Notices a client that tries TLS on a port without it.

Such a client begins with a handshake record: type 22, and 3 as the major version.
grpcio drops its connection without a word, and takes no sockets that were accepted elsewhere.
So a relay stands before the plain gRPC door. The door's own limits and deadlines still apply, since
a connection ends when the door ends it.
"""

from __future__ import annotations

import selectors
import socket
import sys
import threading
import time
from contextlib import suppress
from typing import Final

from spanproof.serve.protocol import Receiver
from spanproof.serve.replies import Reason

INNER_HOST: Final = "127.0.0.1"
_HANDSHAKE: Final = b"\x16\x03"
_CHUNK_BYTES: Final = 256 << 10
_STOP_SECONDS: Final = 1
_MANY_CONNECTIONS: Final = 16
_OTHER_FILES: Final = 256


def refuse_tls(receiver: Receiver, first_bytes: bytes, protocol: str) -> bool:
    """Return whether a connection begins with TLS. If so, count it, and report the first."""
    if not first_bytes.startswith(_HANDSHAKE):
        return False
    insecure = " or set OTEL_EXPORTER_OTLP_INSECURE=true (in a Collector, tls.insecure: true)"
    message = (
        f"a client tried TLS on the plain {protocol} port; begin its endpoint with http://"
        f"{insecure * (protocol == 'gRPC')}, or run spanproof serve with --tls-cert and --tls-key"
    )
    receiver.refuse(Reason.MALFORMED, message, f"TLS for {protocol}")
    return True


def _allow_descriptors(n_wanted: int) -> None:
    """Raise the soft limit on open files, which is often 1,024, as far as the hard one allows."""
    if sys.platform != "win32":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        allowed = n_wanted if hard == resource.RLIM_INFINITY else min(n_wanted, hard)
        if 0 <= soft < allowed:
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))


def copy_stream(source: socket.socket, target: socket.socket) -> None:
    """Pass on all that arrives, and then its end."""
    with suppress(OSError):
        while data := source.recv(_CHUNK_BYTES):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class GrpcRelay:
    """Passes the connections of these listeners to a port of `INNER_HOST`.

    Each connection has two threads, which take less than half the processor time of an event loop.
    """

    def __init__(self, listeners: list[socket.socket], port: int, receiver: Receiver) -> None:
        self._listeners, self._port, self._receiver = listeners, port, receiver
        self._waker, self._woken = socket.socketpair()
        self._connections: dict[socket.socket, threading.Thread] = {}
        self._thread = threading.Thread(target=self._accept, name="grpc-relay", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Pass on the last answers, and free the port. It must have been started."""
        self._waker.close()
        self._thread.join()
        for own in (self._woken, *self._listeners):
            own.close()
        deadline = time.monotonic() + _STOP_SECONDS
        for client, thread in self._connections.copy().items():
            thread.join(max(deadline - time.monotonic(), 0))
            with suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        with selectors.DefaultSelector() as selector:
            for own in (self._woken, *self._listeners):
                own.setblocking(False)
                selector.register(own, selectors.EVENT_READ, own)
            while self._woken not in (ready := [key.data for key, _ in selector.select()]):
                for listener in ready:
                    try:
                        self._admit(listener.accept()[0])
                    except OSError:  # out of file descriptors, or the client has already left
                        time.sleep(0.05)

    def _admit(self, client: socket.socket) -> None:
        # A relayed connection takes three descriptors, and one of the HTTP door takes one. The
        # limit rises only now, so that a command that the server starts does not inherit it.
        if len(self._connections) == _MANY_CONNECTIONS:
            _allow_descriptors(4 * self._receiver.limits.max_connections + _OTHER_FILES)
        if len(self._connections) < self._receiver.limits.max_connections:
            thread = threading.Thread(target=self._hold, args=[client], daemon=True)
            self._connections[client] = thread
            with suppress(RuntimeError):  # out of threads
                thread.start()
                return
            del self._connections[client]
        client.close()

    def _hold(self, client: socket.socket) -> None:
        with client, suppress(OSError, RuntimeError):
            client.settimeout(self._receiver.limits.header_seconds)
            first = client.recv(len(_HANDSHAKE), socket.MSG_PEEK)
            if first and not refuse_tls(self._receiver, first, "gRPC"):
                self._relay(client)
        del self._connections[client]

    def _relay(self, client: socket.socket) -> None:
        # The door's deadlines come first. This one ends a client that no longer reads.
        limits = self._receiver.limits
        client.settimeout(limits.body_seconds + 2 * limits.idle_seconds)
        with socket.create_connection((INNER_HOST, self._port)) as inner:
            for end in (client, inner):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sending = threading.Thread(target=copy_stream, args=[client, inner], daemon=True)
            sending.start()
            copy_stream(inner, client)
            for end in (client, inner):
                with suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)
            sending.join()
