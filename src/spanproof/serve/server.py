"""Puts the server together: its workspace, the open files and both doors."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from typing import Self

from starlette.types import ASGIApp

from spanproof.errors import UsageError
from spanproof.serve.access import Access, Address, join_host_port
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.grpc import GrpcDoor
from spanproof.serve.http import HttpDoor
from spanproof.serve.judge.messages import Served
from spanproof.serve.listening import listen
from spanproof.serve.open_files import FileRoutes
from spanproof.serve.replies import JSON
from spanproof.serve.routing import build_router
from spanproof.serve.status import Mode, Status
from spanproof.serve.workers import Workers
from spanproof.serve.workspace import Workspace, WorkspaceOptions


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerOptions(WorkspaceOptions):
    """Those of the server's own workspace, and of the doors.

    `preferred_port` is tried before that of `http`, unless it is 0.
    """

    http: Address
    grpc: Address
    access: Access
    mode: Mode = "serve"
    preferred_port: int = 0


class Server:
    """Serves from entering it to leaving it. Entering raises UsageError if it cannot start.

    `on_finding` gets each new finding, `on_change` each whose state has changed, and `notify` each
    warning, all from other threads. Under `dev`, `on_request` gets each checked request.
    """

    def __init__(
        self,
        options: ServerOptions,
        on_finding: Callable[[StoredFinding], None],
        notify: Callable[[str], None],
        on_change: Callable[[StoredFinding], None] = lambda _finding: None,
        on_request: Callable[[Served], None] = lambda _served: None,
    ) -> None:
        self.options, self._workers = options, Workers()
        self._own = Workspace(
            options, options.mode, self._workers, on_finding, notify, on_change, on_request
        )

    def __enter__(self) -> Self:
        options = self.options
        for address in (options.http, options.grpc):  # before the directory is made or changed
            options.access.check_address(address)
            for listener in listen(address):
                listener.close()
        with ExitStack() as stack:
            own = stack.enter_context(self._own)
            files = stack.enter_context(FileRoutes(options, self._workers))
            self.routes = own.list_routes(files.list_routes())
            self.http = self._open_http(build_router(self.routes, files.mount))
            stack.callback(self.http.stop)
            stack.callback(self._workers.close)  # before the door waits for its requests
            self.grpc = GrpcDoor(options.grpc, own.receiver, options.access)
            stack.callback(self.grpc.stop)
            stack.enter_context(own.kept_checked())
            self.http.start()
            self.grpc.start()
            self.http_url = self._locate(options.http, self.http.port)
            self.grpc_url = self._locate(options.grpc, self.grpc.port)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stack.close()

    def receive(self, signal: str, body: bytes) -> None:
        """Store a probe's OTLP/JSON as if it had been sent, and wait. A refusal is counted."""
        with self._own.receiver.reserve() as reservation:
            self._own.receiver.receive(signal, body, reservation, JSON, is_masked=True).result()

    def stop_awaiting_tests(self) -> None:
        """Let the live checks catch up with a test suite that has ended."""
        self._own.stop_awaiting_tests()

    @property
    def has_skipped_requests(self) -> bool:
        """Whether a live check of `dev` has given up on a request."""
        return self._own.has_skipped_requests

    def _open_http(self, site: ASGIApp) -> HttpDoor:
        options, receiver = self.options, self._own.receiver
        if options.preferred_port:
            with suppress(UsageError):
                preferred = replace(options.http, port=options.preferred_port)
                return HttpDoor(preferred, receiver, site, options.access)
        return HttpDoor(options.http, receiver, site, options.access)

    def _locate(self, address: Address, port: int) -> str:
        """The URL by which a client on this machine reaches a door."""
        host = address.hosts[0]
        if address.is_everywhere:
            host = "::1" if ":" in host else "127.0.0.1"
        return f"{'https' if self.options.access.tls else 'http'}://{join_host_port(host, port)}"

    def read_status(self) -> Status:
        return self._own.read_status()
