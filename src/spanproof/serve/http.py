"""The HTTP door: uvicorn's HTTP/1.1 connections in a thread, with limits that uvicorn lacks.

The door accepts connections itself, so that those in a TLS handshake are counted too.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import threading
from contextlib import suppress
from typing import Final

import httptools
from starlette.types import ASGIApp
from uvicorn import Config
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol
from uvicorn.server import ServerState

from spanproof.serve.access import Access, Address
from spanproof.serve.asgi import OVER_LIMIT, Application
from spanproof.serve.listening import listen
from spanproof.serve.protocol import Receiver
from spanproof.serve.replies import Reason

_HEADER_BYTES_MAX: Final = 64 << 10
_BUFFER_BYTES_MAX: Final = 256 << 10  # of a body, until the application takes them
_PIPELINED_MAX: Final = 16
_SPARE_CONNECTIONS: Final = 32  # beyond the limit, these get a 503; any more are closed at once
_STOP_SECONDS: Final = 5
_TLS_HANDSHAKE: Final = b"\x16\x03"  # a record's type and major version: RFC 8446, section 5.1
_TRIED_TLS: Final = (
    "a client tried TLS on the plain HTTP port; begin its endpoint with http://, "
    "or run spanproof serve with --tls-cert and --tls-key"
)


class HttpDoor:
    """OTLP/HTTP and the site. Binds at once, and raises UsageError if it cannot or must not."""

    def __init__(self, address: Address, receiver: Receiver, site: ASGIApp, access: Access) -> None:
        access.check_address(address)
        self._tls = access.tls.create_context() if access.tls else None
        self._receiver = receiver
        self._application = Application(receiver, site, access)
        self._config = Config(
            self._application,
            http=_Connection,
            ws="none",
            lifespan="off",
            interface="asgi3",
            proxy_headers=False,
            log_config=None,
            access_log=False,
            log_level=logging.CRITICAL,
        )
        self._config.load()
        self._state = ServerState()
        self._connections: dict[asyncio.Task[None], _Connection] = {}
        self._listeners = listen(address)
        self.port: int = self._listeners[0].getsockname()[1]
        self._loop = asyncio.new_event_loop()
        self._loop.set_exception_handler(self._report_failure)
        self._stopping = asyncio.Event()
        self._thread = threading.Thread(target=self._run, name="http", daemon=True)

    def start(self) -> None:
        """Serve in a thread. The sockets already listen, so clients may connect from now on."""
        self._thread.start()

    def stop(self) -> None:
        """Give the requests under way a few seconds to finish, and free the port."""
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._stopping.set)
            self._thread.join()
        self._close_listeners()
        self._application.close()
        self._loop.close()

    def _close_listeners(self) -> None:
        for listener in self._listeners:
            listener.close()

    def _report_failure(self, _loop: object, context: dict[str, object]) -> None:
        """An OSError here is a client's broken connection."""
        error = context.get("exception")
        if isinstance(error, Exception) and not isinstance(error, OSError):
            self._receiver.report_failure(error)

    def _run(self) -> None:
        self._loop.run_until_complete(self._serve())

    async def _serve(self) -> None:
        accepting = [asyncio.create_task(self._accept(one)) for one in self._listeners]
        await self._stopping.wait()
        await _cancel(accepting)
        self._close_listeners()
        for connection in list(self._state.connections):
            connection.shutdown()
        if self._connections:
            await asyncio.wait(self._connections, timeout=_STOP_SECONDS)
        await _cancel([*self._connections, *self._state.tasks])

    async def _accept(self, listener: socket.socket) -> None:
        listener.setblocking(False)
        while True:
            try:
                client, _ = await self._loop.sock_accept(listener)
            except OSError:  # out of file descriptors, or the client has already left
                await asyncio.sleep(0.05)
                continue
            excess = len(self._connections) - self._receiver.limits.max_connections
            if excess >= _SPARE_CONNECTIONS:
                self._receiver.refuse(Reason.OVERLOADED, "too many connections are open")
                client.close()
            else:
                connection = _Connection(self._config, self._state, self._receiver, excess >= 0)
                task = asyncio.create_task(self._hold(client, connection))
                self._connections[task] = connection
                task.add_done_callback(self._connections.pop)
            await asyncio.sleep(0)  # `sock_accept` does not yield while clients are waiting

    async def _hold(self, client: socket.socket, connection: _Connection) -> None:
        """Last as long as the connection does."""
        seconds = self._receiver.limits.header_seconds if self._tls else None
        with client, suppress(OSError):
            # Headers and body are written separately; Nagle's algorithm would delay the body.
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transport, _ = await self._loop.connect_accepted_socket(
                lambda: connection,
                client,
                ssl=self._tls,
                ssl_handshake_timeout=seconds,
                ssl_shutdown_timeout=1 if self._tls else None,
            )
            try:
                await connection.closed.wait()
            finally:
                if not connection.closed.is_set():  # asyncio cannot abort it after its last write
                    transport.abort()
                await connection.closed.wait()


async def _cancel(tasks: list[asyncio.Task[None]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


class _Connection(HttpToolsProtocol):
    """Always has a deadline, and bounds what the parser may hold."""

    def __init__(
        self, config: Config, state: ServerState, receiver: Receiver, is_over_limit: bool
    ) -> None:
        super().__init__(config, state, {OVER_LIMIT: is_over_limit})
        self.closed = asyncio.Event()
        self._receiver, self._limits = receiver, receiver.limits
        self._due, self._is_sending = 0.0, False
        self._timer: asyncio.TimerHandle | None = None
        self._header_bytes = 0

    def _allow(self, seconds: float, *, is_sending: bool = False) -> None:
        """Move the deadline. A timer that is too early stays: a new one costs more."""
        self._due, self._is_sending = self.loop.time() + seconds, is_sending
        if self._timer and self._timer.when() > self._due:
            self._cancel_timer()
        if not self._timer and not self.closed.is_set():
            self._timer = self.loop.call_at(self._due, self._check_deadline)

    def _cancel_timer(self) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer = None

    def _check_deadline(self) -> None:
        if self.loop.time() < self._due:
            self._timer = self.loop.call_at(self._due, self._check_deadline)
            return
        if self._is_sending:
            self._receiver.refuse(Reason.TOO_SLOW, "the headers did not arrive in time")
        self.transport.abort()

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override] # as in uvicorn
        super().connection_made(transport)
        self._allow(self._limits.header_seconds)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self.closed.set()
        self._cancel_timer()

    def shutdown(self) -> None:
        """Let a request finish. uvicorn 0.44 ends it with a 500, which senders do not retry."""
        if self.cycle and not self.cycle.response_complete:
            self.cycle.keep_alive = False
        else:
            self.transport.close()

    def data_received(self, data: bytes) -> None:
        self._header_bytes += len(data)
        while data:
            try:
                self.parser.feed_data(data)
                data = b""
            except httptools.HttpParserUpgrade as upgrade:
                data = self._decline_upgrade(data[upgrade.args[0] :])
            except httptools.HttpParserError:
                if self.scheme == "http" and data.startswith(_TLS_HANDSHAKE):
                    self._receiver.refuse(Reason.MALFORMED, _TRIED_TLS, "TLS")
                    self.send_400_response("this port has no TLS")
                else:
                    self._reject("the request is not valid HTTP/1.1; is this a gRPC client?")
                return
        if self._header_bytes > _HEADER_BYTES_MAX:
            self._reject("the headers are too large")

    def _reject(self, message: str) -> None:
        self._receiver.refuse(Reason.MALFORMED, message)
        self.send_400_response(message)

    def _decline_upgrade(self, rest: bytes) -> bytes:
        """Return the request without its Upgrade header, to be parsed again.

        Java's HttpClient offers HTTP/2 in this way. The parser skips the body of such a
        request, which would then be acknowledged as an empty one.
        """
        method = self.parser.get_method()
        if method == b"CONNECT":
            self._reject("this server is not a proxy")
            return b""
        lines = [b"%s %s HTTP/%s" % (method, self.url, self.parser.get_http_version().encode())]
        lines += [b"%s: %s" % header for header in self.headers if header[0].strip() != b"upgrade"]
        self.parser = httptools.HttpRequestParser(self)
        return b"\r\n".join([*lines, b"", rest])

    def on_message_begin(self) -> None:
        super().on_message_begin()
        self._allow(self._limits.header_seconds, is_sending=True)

    def on_headers_complete(self) -> None:
        if self.parser.should_upgrade():
            return
        if len(self.pipeline) >= _PIPELINED_MAX:
            raise httptools.HttpParserError
        super().on_headers_complete()
        self._header_bytes = 0
        self._allow(self._limits.body_seconds + self._limits.idle_seconds)

    def on_body(self, body: bytes) -> None:
        """As uvicorn's, which would pause and resume reading for every usual batch of spans."""
        self._header_bytes = 0
        if not self.cycle.response_complete:
            self.cycle.body += body
            if len(self.cycle.body) > _BUFFER_BYTES_MAX:
                self.flow.pause_reading()
            self.cycle.message_event.set()

    def on_message_complete(self) -> None:
        if not self.parser.should_upgrade():
            super().on_message_complete()

    def on_response_complete(self) -> None:
        super().on_response_complete()
        if self.timeout_keep_alive_task:  # uvicorn's own, which any byte would cancel
            self.timeout_keep_alive_task.cancel()
        self._allow(self._limits.idle_seconds)
